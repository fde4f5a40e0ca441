---
# PD reads these sections from its file only when the cluster is created.
- name: Apply the cluster-wide settings through PD's API
  vars:
    # An older PD has no gc section.
    tikv_sections: "{{ ['schedule', 'replication', 'pd-server'] + (['gc'] if 'gc' in tikv_pd_config else []) }}"
    tikv_settings: >-
      {% set flat = {} %}
      {%- for section in tikv_sections %}
      {%- for key, value in tikv_pd_config.get(section, {}).items() if not key.startswith('schedulers') %}
      {%- set _ = flat.update({section ~ '.' ~ key: value}) %}
      {%- endfor %}
      {%- endfor %}{{ flat }}
  when: tikv_settings | length > 0
  delegate_to: "{{ tikv_api_host }}"
  run_once: true
  block:
    - name: Read the settings
      ansible.builtin.uri:
        url: "{{ tikv_api }}/config"
      register: tikv_before

    - name: Send the settings
      ansible.builtin.uri:
        url: "{{ tikv_api }}/config"
        method: POST
        body_format: json
        body: "{{ tikv_settings }}"

    - name: See whether the settings changed
      ansible.builtin.uri:
        url: "{{ tikv_api }}/config"
      register: tikv_after
      changed_when: tikv_sections | map('extract', tikv_after.json) | list != tikv_sections | map('extract', tikv_before.json) | list
