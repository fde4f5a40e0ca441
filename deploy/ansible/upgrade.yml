---
# Applies a new package, configuration or certificate, one server at a time.  The first failure ends the run.
- name: Inspect the hosts
  hosts: pd:tikv:tidb
  gather_facts: false
  any_errors_fatal: true
  roles:
    - {role: tikv, tikv_steps: [inspect]}

# With fewer than three members, PD has no leader to ask until this member is back.
- name: Repair a small PD cluster after a failed upgrade
  hosts: pd
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: tikv
      tikv_steps: [stage, check_config, configure, restart]
      tikv_server: pd
      when: groups.pd | length < 3 and tikv_host.pd.state == 'changing'

- name: Compare the cluster with the inventory
  hosts: pd:tikv:tidb
  gather_facts: false
  any_errors_fatal: true
  roles:
    - {role: tikv, tikv_steps: [discover, tidb_inspect, plan, preflight], tikv_statuses: [interrupted, outdated]}

# An interrupted server goes first: it may be down, and then no other can restart.
- name: Upgrade PD
  hosts: pd_interrupted:pd:!pd_current:!pd_new
  gather_facts: false
  serial: 1
  roles:
    - {role: tikv, tikv_steps: [pd_health, store_health, configure, pd_resign, restart, record], tikv_server: pd}

- name: Upgrade the stores
  hosts: tikv_interrupted:tikv:!tikv_current:!tikv_new
  gather_facts: false
  serial: 1
  roles:
    - {role: tikv, tikv_steps: [pd_health, store_health, configure, store_restart, record], tikv_server: tikv}

- name: Apply the cluster-wide settings
  hosts: pd
  gather_facts: false
  any_errors_fatal: true
  roles:
    - {role: tikv, tikv_steps: [read_replaced, cluster_settings], tikv_server: pd}

# After the settings, because PD may insist on a label for as long as location-labels names it.
- name: Remove store labels
  hosts: tikv:!tikv_new
  gather_facts: false
  any_errors_fatal: true
  roles:
    - {role: tikv, tikv_steps: [read_replaced, store_labels], tikv_server: tikv}

- name: Upgrade TiDB
  hosts: tidb_interrupted:tidb:!tidb_current:!tidb_new
  gather_facts: false
  serial: 1
  roles:
    - {role: tikv, tikv_steps: [pd_health, tidb_health, configure, restart, record], tikv_server: tidb}

- name: Check the password of TiDB's root
  hosts: tidb:!tidb_new
  gather_facts: false
  any_errors_fatal: true
  roles:
    - {role: tikv, tikv_steps: [tidb_password], tikv_server: tidb}
