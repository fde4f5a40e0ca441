---
# Every host passes this before any server changes.
- name: Check the servers that will change
  vars:
    tikv_changing: "{{ tikv_status | dict2items | selectattr('value', 'in', tikv_statuses) | map(attribute='key') }}"
  when: tikv_changing | length > 0
  block:
    - name: Stage the package
      ansible.builtin.import_tasks: stage.yml
      when: tikv_changing != ['tidb']

    - name: Stage TiDB
      ansible.builtin.include_tasks: tidb_stage.yml
      when: "'tidb' in tikv_changing"

    - name: Check each configuration
      ansible.builtin.include_tasks: check_config.yml
      loop: "{{ tikv_changing }}"
      loop_control:
        loop_var: tikv_server
