---
- name: Read the configurations that were replaced
  ansible.builtin.slurp:
    src: "{{ tikv_replaced_file }}"
  register: tikv_replaced
  failed_when: tikv_replaced.content is undefined and 'not found' not in tikv_replaced.msg
