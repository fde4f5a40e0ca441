---
- name: Run the steps that the play names
  become: true
  module_defaults:
    ansible.builtin.uri:
      use_proxy: false
      ca_path: "{{ '/etc/tikv/ca.crt' if tikv_tls else omit }}"
      client_cert: "{{ '/etc/tikv/tls.crt' if tikv_tls else omit }}"
      client_key: "{{ '/etc/tikv/tls.key' if tikv_tls else omit }}"
  block:
    - name: Include the steps
      ansible.builtin.include_tasks: "{{ tikv_step }}.yml"
      loop: "{{ tikv_steps }}"
      loop_control:
        loop_var: tikv_step
