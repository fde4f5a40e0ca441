---
- name: Upload the package
  ansible.builtin.copy:
    src: "{{ tikv_package }}"
    dest: "{{ tikv_cache }}.deb"
    checksum: "{{ tikv_package_file.stat.checksum }}"
    mode: "0644"

- name: Unpack the package and install its dependencies
  ansible.builtin.script:
    cmd: stage.sh {{ tikv_cache }} {{ tikv_package_file.stat.checksum }}
    creates: "{{ tikv_cache }}/{{ tikv_package_file.stat.checksum }}"
