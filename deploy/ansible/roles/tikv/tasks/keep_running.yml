---
- name: Update the servers that are part of the cluster
  vars:
    tikv_existing: "{{ tikv_status | dict2items | rejectattr('value', 'eq', 'new') | map(attribute='key') }}"
  block:
    - name: Update the addresses of PD
      ansible.builtin.template:
        src: server.env.j2
        dest: /etc/tikv/{{ tikv_unit }}.env
        mode: "0644"
      loop: "{{ tikv_existing }}"
      loop_control:
        loop_var: tikv_server

    - name: Start the servers
      ansible.builtin.systemd_service:
        name: "{{ item }}-server"
        state: started
        enabled: true
      loop: "{{ tikv_existing }}"
