---
# First, so that the next run finds this server wherever this run is interrupted.
- name: Mark the server as unfinished
  ansible.builtin.lineinfile:
    path: "{{ tikv_state_file }}"
    regexp: ^
    line: "{{ 'new' if 'add' in tikv_steps else 'changing' }}"
    create: true
    mode: "0644"

# The apt module would skip a different build that has the same version number.
- name: Install the package
  ansible.builtin.shell:
    cmd: dpkg --install {{ tikv_cache }}.deb && touch {{ tikv_cache }}/installed
    creates: "{{ tikv_cache }}/installed"
  when: tikv_server != 'tidb'
  register: tikv_dpkg
  until: tikv_dpkg is succeeded or 'lock' not in tikv_dpkg.stderr
  retries: "{{ tikv_wait_seconds }}"
  delay: 1

- name: Install TiDB and its unit
  ansible.builtin.copy:
    src: "{{ item.src }}"
    remote_src: "{{ item.src is abs }}"
    dest: "{{ item.dest }}"
    mode: "{{ item.mode }}"
  loop:
    - {src: "{{ tikv_tidb_cache }}/tidb-server", dest: "{{ tikv_program }}", mode: "0755"}
    - {src: tidb-server.service, dest: /etc/systemd/system/tidb-server.service, mode: "0644"}
  loop_control:
    label: "{{ item.dest }}"
  when: tikv_server == 'tidb'

- name: Create the group that may read the TLS files
  ansible.builtin.group:
    name: tikv-tls
    system: true
  when: tikv_tls

- name: Install the TLS files
  ansible.builtin.copy:
    src: "{{ item.value }}"
    dest: /etc/tikv/{{ item.key }}
    group: tikv-tls
    mode: "0640"
  loop: "{{ tikv_tls_files | dict2items }}"
  diff: false

# PD keeps settings and labels that a file no longer has.  This copy stays until upgrade.yml has reset them, in whichever run.
- name: Keep the configuration that is replaced
  ansible.builtin.shell: (printf '\f'; cat /etc/tikv/{{ tikv_server }}.toml) >>{{ tikv_replaced_file }}
  when: tikv_server != 'tidb' and tikv_host[tikv_server].config not in ['', tikv_config_text | hash('sha1')]
  changed_when: true

- name: Write the configuration and the unit's settings
  ansible.builtin.template:
    src: "{{ item.src }}"
    dest: "{{ item.dest }}"
    mode: "0644"
  loop:
    - {src: config.toml.j2, dest: "/etc/tikv/{{ tikv_server }}.toml"}
    - {src: override.conf.j2, dest: "/etc/systemd/system/{{ tikv_unit }}.service.d/ansible.conf"}
  loop_control:
    label: "{{ item.dest }}"
