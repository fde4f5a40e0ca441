---
# Creates the cluster, or adds the inventory's new hosts to it.  Never restarts a server that is part of the cluster.
- name: Inspect the hosts, and go on without those that are unreachable
  hosts: pd:tikv:tidb
  gather_facts: false
  roles:
    - {role: tikv, tikv_steps: [inspect]}

- name: Compare the cluster with the inventory
  hosts: pd:tikv:tidb
  gather_facts: false
  any_errors_fatal: true
  roles:
    - {role: tikv, tikv_steps: [discover, tidb_inspect, plan, preflight], tikv_statuses: [founding, new]}

- name: Create the cluster
  hosts: pd_founding
  gather_facts: false
  any_errors_fatal: true
  roles:
    - {role: tikv, tikv_steps: [add], tikv_server: pd}

- name: Keep the existing servers running
  hosts: pd:tikv:tidb
  gather_facts: false
  any_errors_fatal: true
  roles:
    - {role: tikv, tikv_steps: [keep_running]}

- name: Add PD members
  hosts: pd:&pd_new
  gather_facts: false
  serial: 1
  roles:
    - {role: tikv, tikv_steps: [pd_health, add], tikv_server: pd}

- name: Add stores
  hosts: tikv_new
  gather_facts: false
  roles:
    - {role: tikv, tikv_steps: [add], tikv_server: tikv}

- name: Add TiDB servers
  hosts: tidb:&tidb_new
  gather_facts: false
  serial: 1
  roles:
    - {role: tikv, tikv_steps: [add], tikv_server: tidb}

- name: Check the password of TiDB's root
  hosts: tidb:!tidb_new
  gather_facts: false
  any_errors_fatal: true
  roles:
    - {role: tikv, tikv_steps: [tidb_password], tikv_server: tidb}
