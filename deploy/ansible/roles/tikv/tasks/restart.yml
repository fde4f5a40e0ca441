---
- name: Restart the server
  ansible.builtin.systemd_service:
    name: "{{ tikv_unit }}"
    state: restarted
    enabled: true
    daemon_reload: true
  register: tikv_restart

- name: Wait until the server is ready; if it fails, see journalctl -u {{ tikv_unit }}
  ansible.builtin.uri:
    url: "{{ tikv_ready_url[tikv_server] }}"
  delegate_to: "{{ tikv_api_host if tikv_server == 'tikv' else inventory_hostname }}"
  when: tikv_restart is reachable
  register: tikv_reply
  until: tikv_reply is succeeded
  retries: "{{ tikv_wait_seconds }}"
  delay: 1

# For store_restart.yml, which ignores unreachable hosts.
- name: Stop if a host was lost
  ansible.builtin.fail:
    msg: A host became unreachable during the restart.
  when: tikv_restart is unreachable or tikv_reply is unreachable
