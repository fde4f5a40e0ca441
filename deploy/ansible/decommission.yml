---
# Removes the store (-e store=HOST), the PD member (-e member=HOST) or the TiDB (-e tidb=HOST) of a host, which may be dead.
- name: Check the arguments
  hosts: pd:tikv:tidb
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Require hosts of the inventory
      ansible.builtin.assert:
        that:
          - store is defined or member is defined or tidb is defined
          - store is undefined or store in groups.tikv | intersect(ansible_play_hosts)
          - member is undefined or member in groups.pd | intersect(ansible_play_hosts)
          - tidb is undefined or tidb in groups.tidb | default([]) | intersect(ansible_play_hosts)
        fail_msg: >-
          Pass -e store=HOST with a host of the group tikv, -e member=HOST with one of pd, or -e tidb=HOST with one of tidb,
          within any --limit.
        quiet: true

- name: Decommission a TiDB server
  hosts: "{{ tidb | default('!all') }}"
  gather_facts: false
  roles:
    - {role: tikv, tikv_steps: [retire], tikv_server: tidb}

- name: Decommission a store
  hosts: "{{ store | default('!all') }}"
  gather_facts: false
  roles:
    - {role: tikv, tikv_steps: [discover, store_remove, retire], tikv_server: tikv}

- name: Decommission a PD member
  hosts: "{{ member | default('!all') }}"
  gather_facts: false
  roles:
    - {role: tikv, tikv_steps: [discover, pd_remove, retire], tikv_server: pd}
