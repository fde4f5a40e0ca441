---
# PD merges the labels of a store that starts into those that it knows.
- name: Remove the labels that have left the inventory
  when: tikv_replaced.content is defined
  block:
    - name: Read the labels
      ansible.builtin.uri:
        url: "{{ tikv_api }}/store/{{ tikv_store_id }}"
      delegate_to: "{{ tikv_api_host }}"
      register: tikv_store

    # An empty value removes a label.  One at a time, strictly-match-label would refuse the first of two.
    - name: Remove the labels
      vars:
        tikv_removed: >-
          {{ tikv_replaced.content | b64decode
             | tikv_removed_labels(tikv_config.server.labels, tikv_store.json.store.labels | default([]) | items2dict) }}
      ansible.builtin.uri:
        url: "{{ tikv_api }}/store/{{ tikv_store_id }}/label"
        method: POST
        body_format: json
        body: "{{ dict(tikv_removed | product([''])) }}"
      delegate_to: "{{ tikv_api_host }}"
      when: tikv_removed | length > 0
      changed_when: true

    - name: Forget the replaced configurations
      ansible.builtin.file:
        path: "{{ tikv_replaced_file }}"
        state: absent
