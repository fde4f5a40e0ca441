---
# Asks every PD host of the inventory, whatever --limit says.
- name: Check the inventory
  ansible.builtin.assert:
    that:
      - not ansible_check_mode
      - groups.pd | default([]) | length > 0 and groups.tikv is defined
      - (groups.pd + groups.tikv + groups.tidb | default([])) | map('extract', hostvars) | selectattr('tikv_address', 'undefined') | length == 0
      - ([tikv_tls_ca, tikv_tls_cert, tikv_tls_key] | select | length) in [0, 3]
    fail_msg: >-
      The playbooks need the groups pd and tikv, tikv_address for every host, and all three TLS files or none.
      They do not support --check.
    quiet: true
  run_once: true

- name: Ask each PD host for the members
  ansible.builtin.uri:
    url: "{{ tikv_scheme }}://{{ hostvars[item].tikv_address }}:2379/pd/api/v1/members"
    timeout: 10
  loop: "{{ groups.pd }}"
  delegate_to: "{{ item }}"
  run_once: true
  register: tikv_answers
  failed_when: false
  ignore_unreachable: true
  ignore_errors: true  # Without it, run_once ends the play at an unreachable host.

# A cluster is founded only if every host was inspected and none has ever been part of one.
- name: Remember the members
  vars:
    tikv_led: "{{ tikv_answers.results | selectattr('json.leader', 'defined') }}"
    tikv_all: "{{ groups.pd | union(groups.tikv) | map('extract', hostvars) }}"
    tikv_seen: "{{ tikv_all | selectattr('tikv_host', 'defined') | map(attribute='tikv_host') }}"
  ansible.builtin.set_fact:
    tikv_live_pd: "{{ tikv_led | map(attribute='item') or groups.pd }}"
    tikv_cluster_ids: "{{ tikv_led | map(attribute='json.header.cluster_id') | list | unique }}"
    tikv_members: "{{ tikv_led[0].json.members if tikv_led else [] }}"
    tikv_stores: []
    tikv_founding: >-
      {{ 'founding' in tikv_statuses | default([]) and tikv_seen | length == tikv_all | length
         and tikv_seen | rejectattr('pd.state', 'in', ['', 'new']) | length == 0
         and tikv_seen | selectattr('tikv.state') | length == 0
         and tikv_seen | selectattr('tikv.has_data') | length == 0 }}
  run_once: true

- name: Require exactly one cluster
  ansible.builtin.assert:
    that: tikv_cluster_ids | length == 1 or (tikv_founding and tikv_cluster_ids | length == 0)
    fail_msg: >-
      {{ 'The PD hosts belong to different clusters.' if tikv_cluster_ids else
         'No PD host reports a leader. If the cluster exists, start a majority of its PD members. deploy.yml creates a
         cluster only if it reaches every host of the inventory, without --limit, and none has been part of one.' }}
    quiet: true
  run_once: true

- name: Read the stores
  when: tikv_cluster_ids | length == 1
  run_once: true
  block:
    - name: Ask PD for the stores and the number of replicas
      ansible.builtin.uri:
        url: "{{ tikv_api }}/{{ item }}"
        status_code: [200, 500]
        return_content: true
      loop: [cluster, "stores?state=0&state=1&state=2"]
      delegate_to: "{{ tikv_api_host }}"
      register: tikv_reply
      until: tikv_reply.status == 200 or 'ErrNotBootstrapped' in tikv_reply.content | default('')
      retries: "{{ tikv_wait_seconds }}"
      delay: 1

    - name: Remember the stores
      ansible.builtin.set_fact:
        tikv_max_replicas: "{{ tikv_reply.results[0].json.max_peer_count }}"
        tikv_stores: "{{ tikv_reply.results[1].json.stores | default([]) | map(attribute='store') }}"
