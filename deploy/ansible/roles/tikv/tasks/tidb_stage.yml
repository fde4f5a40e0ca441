---
- name: Create the folders for TiDB
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    mode: "0755"
  loop: ["{{ tikv_tidb_cache }}", /etc/tikv, /etc/systemd/system/tidb-server.service.d]

- name: Upload TiDB
  ansible.builtin.copy:
    src: "{{ tikv_tidb_program }}"
    dest: "{{ tikv_tidb_cache }}/tidb-server"
    checksum: "{{ tikv_tidb_file.stat.checksum }}"
    mode: "0755"

- name: Install the MySQL driver that sets root's password
  ansible.builtin.apt:
    name: python3-pymysql
    install_recommends: false
    cache_valid_time: 3600
    lock_timeout: 300
