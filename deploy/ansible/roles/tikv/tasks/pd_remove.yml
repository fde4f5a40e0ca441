---
- name: Require that the member's name and address agree with PD
  ansible.builtin.assert:
    that: tikv_own_members | length > 0 or inventory_hostname not in tikv_members | map(attribute='name', default='')
    fail_msg: PD's member {{ inventory_hostname }} is not at {{ tikv_peer_url }}.
    quiet: true

- name: Remove the member
  when: tikv_own_members | length > 0
  block:
    - name: Require a quorum without the member
      vars:
        tikv_remaining: "{{ tikv_members | length - 1 }}"
        tikv_healthy: "{{ tikv_members | map(attribute='name', default='') | select('in', tikv_live_pd) | reject('eq', inventory_hostname) | length }}"
      ansible.builtin.assert:
        that: tikv_healthy > tikv_remaining / 2
        fail_msg: PD would lose its quorum, with {{ tikv_healthy }} of the {{ tikv_remaining }} remaining members healthy.
        quiet: true

    - name: Move the leadership away
      ansible.builtin.import_tasks: pd_resign.yml

    - name: Ask PD to remove the member
      ansible.builtin.uri:
        url: "{{ tikv_api }}/members/id/{{ tikv_own_members[0].member_id }}"
        method: DELETE
      delegate_to: "{{ tikv_api_host }}"
      changed_when: true
