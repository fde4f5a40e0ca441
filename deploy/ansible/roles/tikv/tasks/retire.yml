---
# A dead host gets no mark.  If it returns, deploy.yml refuses it because PD no longer lists it.
- name: See whether the host has the server
  ansible.builtin.stat:
    path: "{{ tikv_state_file }}"
  register: tikv_deployed
  ignore_unreachable: true

- name: Mark the server as decommissioned
  ansible.builtin.lineinfile:
    path: "{{ tikv_state_file }}"
    regexp: ^
    line: decommissioned
    create: true
    mode: "0644"
  when: tikv_deployed.stat.exists | default(false)

- name: Stop and disable the server
  ansible.builtin.systemd_service:
    name: "{{ tikv_unit }}"
    state: stopped
    enabled: false
  when: tikv_deployed.stat.exists | default(false)
