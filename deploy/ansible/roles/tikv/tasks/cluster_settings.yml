---
# PD reads these sections from its file only when the cluster is created.
- name: Apply the cluster-wide settings through PD's API
  vars:
    tikv_settings: "{{ tikv_pd_config | tikv_cluster_settings }}"
    tikv_history: >-
      {{ ansible_play_hosts | map('extract', hostvars, 'tikv_replaced') | map(attribute='content', default='') | map('b64decode') | join }}
  when: tikv_settings | length > 0 or tikv_history | length > 0
  delegate_to: "{{ tikv_api_host }}"
  run_once: true
  block:
    - name: Read the settings and their defaults
      ansible.builtin.uri:
        url: "{{ tikv_api }}/{{ item }}"
      loop: [config, config/default]
      register: tikv_before

    # In one request, because PD checks settings against each other.
    - name: Send the settings, and reset those that have left the inventory
      vars:
        tikv_removed: "{{ tikv_history | tikv_removed_settings(tikv_pd_config, tikv_before.results[0].json, tikv_before.results[1].json) }}"
      ansible.builtin.uri:
        url: "{{ tikv_api }}/config?reset={{ tikv_removed | join(',') }}"
        method: POST
        body_format: json
        body: "{{ tikv_settings }}"

    - name: See whether the settings changed
      ansible.builtin.uri:
        url: "{{ tikv_api }}/config"
      register: tikv_after
      changed_when: tikv_after.json | tikv_cluster_settings != tikv_before.results[0].json | tikv_cluster_settings

    - name: Require that the removed settings are reset
      vars:
        tikv_left: "{{ tikv_history | tikv_removed_settings(tikv_pd_config, tikv_after.json, tikv_before.results[1].json) }}"
      ansible.builtin.assert:
        that: tikv_left | length == 0
        fail_msg: PD did not reset {{ tikv_left | join(', ') }}. Releases before 0.3.0 cannot, so give the values in tikv_pd_config.
        quiet: true

- name: Forget the replaced configurations
  ansible.builtin.file:
    path: "{{ tikv_replaced_file }}"
    state: absent
  when: tikv_replaced.content is defined
