---
# Removes the store (-e store=HOST) or the PD member (-e member=HOST) of a host, which may be dead.
- name: Check the arguments
  hosts: pd:tikv
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Require hosts of the inventory
      ansible.builtin.assert:
        that:
          - store is defined or member is defined
          - store is undefined or store in groups.tikv | intersect(ansible_play_hosts)
          - member is undefined or member in groups.pd | intersect(ansible_play_hosts)
        fail_msg: Pass -e store=HOST with a host of the group tikv, or -e member=HOST with one of pd, within any --limit.
        quiet: true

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
