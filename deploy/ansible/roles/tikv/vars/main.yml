---
# Ansible evaluates these where they are used, so most describe the server that tikv_server names: pd, tikv or tidb.
tikv_servers: "{{ ['pd', 'tikv', 'tidb'] | select('in', group_names) }}"
tikv_unit: "{{ tikv_server }}-server"
tikv_state_file: /etc/tikv/{{ tikv_unit }}.state
tikv_replaced_file: /etc/tikv/{{ tikv_server }}.toml.replaced
tikv_cache: /var/cache/tikv-cpp
tikv_tidb_cache: /var/cache/tikv-cpp-tidb
tikv_program: "{{ '/usr/local/bin' if tikv_server == 'tidb' else '/usr/bin' }}/{{ tikv_unit }}"

# Addresses.
tikv_tls: "{{ tikv_tls_ca | length > 0 }}"
tikv_scheme: "{{ 'https' if tikv_tls else 'http' }}"
tikv_client_url: "{{ tikv_scheme }}://{{ tikv_address }}:2379"
tikv_peer_url: "{{ tikv_scheme }}://{{ tikv_address }}:2380"
tikv_ready_url:
  pd: "{{ tikv_client_url }}/pd/api/v1/leader"
  tikv: "{{ tikv_scheme }}://{{ tikv_address }}:20180/ready"
  tidb: "{{ tikv_scheme }}://{{ tikv_address }}:10080/status"

# Requests run on a live PD host, so the control node needs only SSH.  A member that is being changed is the last choice.
tikv_api_host: "{{ (tikv_live_pd | reject('eq', inventory_hostname if tikv_server | default('') == 'pd' else '') + tikv_live_pd) | first }}"
tikv_api: "{{ tikv_scheme }}://{{ hostvars[tikv_api_host].tikv_address }}:2379/pd/api/v1"

# What PD knew at the start of the run.
tikv_live_stores: "{{ tikv_stores | rejectattr('state_name', 'eq', 'Tombstone') }}"
tikv_own_stores: "{{ tikv_live_stores | selectattr('address', 'eq', tikv_address ~ ':20160') }}"
tikv_store_id: "{{ tikv_own_stores[0].id }}"
tikv_own_members: "{{ tikv_members | selectattr('peer_urls', 'contains', tikv_peer_url) }}"

# The configuration.
tikv_user_config: "{{ tikv_pd_config if tikv_server == 'pd' else tikv_store_config if tikv_server == 'tikv' else tikv_tidb_config }}"
tikv_managed_configs:
  pd:
    name: "{{ inventory_hostname }}"
    data-dir: /var/lib/pd
    client-urls: "{{ tikv_scheme }}://{{ tikv_listen_address }}:2379"
    peer-urls: "{{ tikv_scheme }}://{{ tikv_listen_address }}:2380"
    advertise-client-urls: "{{ tikv_client_url }}"
    advertise-peer-urls: "{{ tikv_peer_url }}"
    force-new-cluster: false
    security: "{{ {'cacert-path': '/etc/tikv/ca.crt'} | combine(tikv_tls_paths) if tikv_tls else {} }}"
  tikv:
    server:
      addr: "{{ tikv_listen_address }}:20160"
      status-addr: "{{ tikv_listen_address }}:20180"
      advertise-addr: "{{ tikv_address }}:20160"
      advertise-status-addr: "{{ tikv_address }}:20180"
      labels: "{{ tikv_labels }}"
    storage:
      data-dir: /var/lib/tikv
    security: "{{ {'ca-path': '/etc/tikv/ca.crt'} | combine(tikv_tls_paths) if tikv_tls else {} }}"
  tidb:
    store: tikv
    host: "{{ tikv_listen_address }}"
    port: 4000
    advertise-address: "{{ tikv_address }}"
    socket: /run/tidb/tidb.sock
    status:
      report-status: true
      status-host: "{{ tikv_listen_address }}"
      status-port: 10080
    security: "{{ tikv_tidb_tls_paths if tikv_tls else {} }}"
tikv_tidb_tls_paths: {cluster-ssl-ca: /etc/tikv/ca.crt, cluster-ssl-cert: /etc/tikv/tls.crt, cluster-ssl-key: /etc/tikv/tls.key}
tikv_tls_paths: {cert-path: /etc/tikv/tls.crt, key-path: /etc/tikv/tls.key}
tikv_tls_files: "{{ {'ca.crt': tikv_tls_ca, 'tls.crt': tikv_tls_cert, 'tls.key': tikv_tls_key} if tikv_tls else {} }}"
tikv_config: "{{ tikv_user_config | combine(tikv_managed_configs[tikv_server], recursive=true) }}"
tikv_backup_folders: >-
  {{ tikv_store_config.backup['allowed-locations'] | default([]) | map('regex_replace', '^(local|file)://', '') | select('match', '/') | list }}
tikv_config_text: "{{ lookup('ansible.builtin.template', 'config.toml.j2') }}"

# TiDB's --config-check passes unknown keys and values of the wrong type.  With -V it loads the file as for a start, and exits.
tikv_config_check: >-
  {{ tikv_tidb_cache ~ '/tidb-server --config-strict -V' if tikv_server == 'tidb' else tikv_cache ~ '/usr/bin/' ~ tikv_unit ~ ' --config-check' }}

# A digest of everything that takes a restart to apply.
tikv_revision: >-
  {{ [tikv_program_revision, tikv_config_text, lookup('ansible.builtin.template', 'override.conf.j2'),
      query('ansible.builtin.file', *tikv_tls_files.values()) | join] | join | hash('sha256') }}
tikv_program_revision: >-
  {{ tikv_tidb_file.stat.checksum ~ lookup('ansible.builtin.file', 'tidb-server.service') if tikv_server == 'tidb'
     else tikv_package_file.stat.checksum }}
