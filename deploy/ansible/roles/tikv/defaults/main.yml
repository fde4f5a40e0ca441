---
# The inventory must set:
#   tikv_package  the .deb file on the control node, the same for all hosts
#   tikv_address  the DNS name or IPv4 address at which clients and other hosts reach a host

tikv_listen_address: 0.0.0.0

# The contents of pd.toml, tikv.toml and tidb.toml as nested mappings, without addresses, data folders and TLS files.
tikv_pd_config: {}
tikv_store_config: {}
tikv_tidb_config: {}

# For the optional group tidb: tidb-server on the control node, by default where `tiup install tidb:VERSION` puts it.
tikv_tidb_version: v8.5.3
tikv_tidb_program: >-
  {{ lookup('ansible.builtin.env', 'TIUP_HOME') or '~/.tiup' | expanduser }}/components/tidb/{{ tikv_tidb_version }}/tidb-server

# The password of TiDB's root.  It may be empty only if you allow that, and then the playbooks leave the account alone.
tikv_tidb_root_password: ""
tikv_tidb_allow_empty_password: false

# The labels of a host's store, such as {zone: a}.
tikv_labels: {}

# An existing group that may write in the folders of backup.allowed-locations.  The stores join it.
tikv_backup_group: ""

# PEM files on the control node.  Set all three for mutual TLS.
tikv_tls_ca: ""
tikv_tls_cert: ""
tikv_tls_key: ""

# How long to wait, at least: for health, readiness or leader eviction; and for a store's data to move away.
tikv_wait_seconds: 300
tikv_drain_seconds: 86400
