---
- name: Require a store that PD knows
  ansible.builtin.assert:
    that: tikv_stores | selectattr('address', 'eq', tikv_address ~ ':20160') | length > 0
    fail_msg: PD knows no store at {{ tikv_address }}:20160.
    quiet: true

- name: Move the data away
  when: tikv_own_stores | length > 0
  delegate_to: "{{ tikv_api_host }}"
  block:
    - name: Require enough other stores
      vars:
        tikv_remaining: "{{ tikv_live_stores | selectattr('state_name', 'eq', 'Up') | rejectattr('id', 'eq', tikv_store_id) | length }}"
      ansible.builtin.assert:
        that: tikv_remaining >= tikv_max_replicas
        fail_msg: Only {{ tikv_remaining }} stores would be up, but each region has {{ tikv_max_replicas }} replicas. Add a store first.
        quiet: true

    - name: Ask PD to remove the store
      ansible.builtin.uri:
        url: "{{ tikv_api }}/store/{{ tikv_store_id }}"
        method: DELETE
      when: tikv_own_stores[0].state_name != 'Offline'
      changed_when: true

    - name: Wait until the store is a tombstone
      ansible.builtin.uri:
        url: "{{ tikv_api }}/store/{{ tikv_store_id }}"
      register: tikv_reply
      until: tikv_reply.status == 200 and tikv_reply.json.store.state_name == 'Tombstone'
      retries: "{{ tikv_drain_seconds | int // 5 }}"
      delay: 5
