---
- name: Tell the server how to find PD
  ansible.builtin.template:
    src: server.env.j2
    dest: /etc/tikv/{{ tikv_unit }}.env
    mode: "0644"
  vars:
    tikv_as_founder: "{{ tikv_status[tikv_server] == 'founding' }}"

- name: Start the server
  ansible.builtin.import_tasks: restart.yml
