---
# The member that is about to be added or repaired may be down, and has no name until it has joined.
- name: Wait until the other PD members are healthy
  vars:
    tikv_exempt: "{{ tikv_own_members | map(attribute='member_id') if tikv_server == 'pd' else [] }}"
  ansible.builtin.uri:
    url: "{{ tikv_api }}/health"
  delegate_to: "{{ tikv_api_host }}"
  register: tikv_reply
  until: >-
    tikv_reply.status == 200 and
    tikv_reply.json | rejectattr('health') | rejectattr('member_id', 'in', tikv_exempt) | length == 0
  retries: "{{ tikv_wait_seconds }}"
  delay: 1
