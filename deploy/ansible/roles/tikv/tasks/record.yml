---
- name: Record what the server runs with
  ansible.builtin.lineinfile:
    path: "{{ tikv_state_file }}"
    regexp: ^
    line: "{{ tikv_revision }}"
    create: true
    mode: "0644"
