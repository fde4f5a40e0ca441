---
- name: Apply root's password
  when: tikv_tidb_root_password | length > 0
  block:
    - name: Log in as root, and set the password if there is none
      ansible.builtin.command:
        argv: [/usr/bin/python3, -c, "{{ lookup('ansible.builtin.file', 'root_password.py') }}", "{{ tikv_managed_configs.tidb.socket }}"]
        stdin: "{{ tikv_tidb_root_password }}"
        stdin_add_newline: false
      no_log: true
      throttle: 1
      register: tikv_login
      until: tikv_login.stdout | default('') != 'unreachable'
      retries: "{{ tikv_wait_seconds }}"
      delay: 1
      changed_when: tikv_login.stdout | default('') == 'changed'
      ignore_errors: true  # no_log hides the reason, so the next task gives it.

    - name: Require that root has the password
      ansible.builtin.assert:
        that: tikv_login is succeeded
        fail_msg: "tikv_tidb_root_password is not confirmed: {{ tikv_login.stderr | default('the check did not run') }}"
        quiet: true
