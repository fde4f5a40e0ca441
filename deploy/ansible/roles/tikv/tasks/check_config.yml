---
- name: Refuse settings that the playbooks manage
  ansible.builtin.assert:
    that:
      - tikv_config | combine(tikv_user_config, recursive=true) == tikv_config
      - tikv_user_config.keys() | select('in', ['join', 'initial-cluster', 'initial-cluster-state', 'path']) | length == 0
      - tikv_user_config.pd.endpoints is undefined
    fail_msg: >-
      The configuration of {{ tikv_unit }} must not set names, addresses, membership, force-new-cluster,
      the data folder or TLS files.
    quiet: true

# The program would check the installed TLS files, which this run may be about to replace.
- name: Check the configuration with the new program
  ansible.builtin.copy:
    content: "{{ tikv_config_text | regex_replace('/etc/tikv/(?=ca[.]crt|tls[.]crt|tls[.]key)', tikv_cache ~ '/') }}"
    dest: "{{ tikv_tidb_cache if tikv_server == 'tidb' else tikv_cache }}/{{ tikv_server }}.toml"
    mode: "0644"
    validate: "{{ tikv_config_check }} --config %s"
