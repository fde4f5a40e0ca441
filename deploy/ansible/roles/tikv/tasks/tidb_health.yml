---
- name: See whether this TiDB server is up
  ansible.builtin.uri:
    url: "{{ tikv_ready_url.tidb }}"
  register: tikv_serving
  failed_when: false

# Restarting a server that is down costs nothing, and two such servers must not wait for each other.
- name: Wait until the other TiDB servers are ready
  ansible.builtin.uri:
    url: "{{ tikv_scheme }}://{{ hostvars[item].tikv_address }}:10080/status"
  loop: "{{ groups.tidb | difference([inventory_hostname] + groups.tidb_new | default([])) }}"
  when: tikv_serving.status == 200
  register: tikv_reply
  until: tikv_reply is succeeded
  retries: "{{ tikv_wait_seconds }}"
  delay: 1
