---
- name: Refuse settings that the playbooks manage
  ansible.builtin.assert:
    that:
      - tikv_config | combine(tikv_user_config, recursive=true) == tikv_config
      - tikv_user_config.keys() | select('in', ['join', 'initial-cluster', 'initial-cluster-state']) | length == 0
      - tikv_user_config.pd.endpoints is undefined
    fail_msg: >-
      The configuration of {{ tikv_unit }} must not set names, addresses, membership, force-new-cluster,
      the data folder or TLS files.
    quiet: true

- name: Check the configuration with the new program
  ansible.builtin.copy:
    content: "{{ tikv_config_text }}"
    dest: "{{ tikv_cache }}/{{ tikv_server }}.toml"
    mode: "0644"
    validate: "{{ tikv_cache }}/usr/bin/{{ tikv_unit }} --config-check --config %s"
