---
- name: Move PD's leadership away from this member
  when: tikv_api_host != inventory_hostname
  delegate_to: "{{ tikv_api_host }}"
  block:
    - name: Ask for the leader
      ansible.builtin.uri:
        url: "{{ tikv_api }}/leader"
      register: tikv_leader
      until: tikv_leader is succeeded
      retries: "{{ tikv_wait_seconds }}"
      delay: 1

    # PD answers when the transfer is complete.
    - name: Transfer the leadership
      ansible.builtin.uri:
        url: "{{ tikv_api }}/leader/transfer/{{ tikv_api_host | urlencode }}"
        method: POST
      when: tikv_peer_url in tikv_leader.json.peer_urls
      changed_when: true
      register: tikv_reply
      until: tikv_reply is succeeded
      retries: "{{ tikv_wait_seconds }}"
      delay: 1
