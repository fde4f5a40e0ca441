---
- name: Checksum the package
  ansible.builtin.stat:
    path: "{{ tikv_package }}"
    follow: true
    get_mime: false
    get_attributes: false
  delegate_to: localhost
  become: false
  run_once: true
  register: tikv_package_file
  failed_when: tikv_package_file.stat.checksum is undefined

- name: Read the state of the host
  ansible.builtin.script: inspect.sh
  register: tikv_inspection
  changed_when: false
  check_mode: false

- name: Remember the state of the host
  ansible.builtin.set_fact:
    tikv_host: "{{ tikv_inspection.stdout_lines | last | from_json }}"
