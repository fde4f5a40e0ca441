---
- name: Check what TiDB needs
  when: "'tidb' in tikv_servers"
  block:
    - name: Checksum TiDB
      ansible.builtin.stat:
        path: "{{ tikv_tidb_program }}"
        follow: true
        get_mime: false
        get_attributes: false
      delegate_to: localhost
      become: false
      register: tikv_tidb_file

    - name: Require TiDB's program
      ansible.builtin.assert:
        that: tikv_tidb_file.stat.checksum is defined
        fail_msg: >-
          The control node has no readable file {{ tikv_tidb_program }}. Get it with PingCAP's installer,
          `tiup install tidb:{{ tikv_tidb_version }}`, or set tikv_tidb_program to a tidb-server that runs on the hosts.
        quiet: true

    - name: Require a decision about root's password
      ansible.builtin.assert:
        that:
          - tikv_tidb_root_password is string
          - tikv_tidb_root_password | length > 0 or tikv_tidb_allow_empty_password | bool
        fail_msg: >-
          Set tikv_tidb_root_password to a string. To let anyone who reaches port 4000 of a new cluster log in as root instead,
          set tikv_tidb_allow_empty_password to true.
        quiet: true

    - name: Require a decision about the status port
      ansible.builtin.assert:
        that: not tikv_tls or tikv_tidb_config.security['cluster-verify-cn'] is defined
        fail_msg: >-
          Set security.cluster-verify-cn in tikv_tidb_config to the common names of the TiDB hosts and of Prometheus.
          Without it, TiDB serves rows and settings on port 10080 to clients without a certificate. To accept that, set it to [].
        quiet: true
