---
- name: Configure the server
  ansible.builtin.import_tasks: configure.yml

# Wherever the run stops, root is not open to the network.  TiDB's --initialize-sql-file cannot promise that: it runs only
# after the first bootstrap, and only logs a failure.
- name: Keep SQL on loopback until root has its password
  ansible.builtin.include_tasks: "{{ item }}"
  loop: [start.yml, tidb_password.yml]
  vars:
    tikv_on_loopback: true
  when: tikv_server == 'tidb' and tikv_tidb_root_password | length > 0

- name: Start the server
  ansible.builtin.import_tasks: start.yml

- name: Record the server
  ansible.builtin.import_tasks: record.yml
