---
# A store does not wait for itself, and PD does not wait for the stores that this run will repair afterwards.
- name: Check the health of the other stores
  vars:
    tikv_exempt: "{{ [inventory_hostname] if tikv_server == 'tikv' else groups.tikv_interrupted | default([]) }}"
    tikv_exempt_addresses: "{{ tikv_exempt | map('extract', hostvars, 'tikv_address') | map('regex_replace', '$', ':20160') }}"
    tikv_others: "{{ tikv_live_stores | rejectattr('address', 'in', tikv_exempt_addresses) }}"
  when: tikv_others | length > 0
  delegate_to: "{{ tikv_api_host }}"
  block:
    - name: Wait until the other stores are up and none of their replicas lags
      vars:
        tikv_watched: "{{ tikv_reply.json.stores | rejectattr('store.address', 'in', tikv_exempt_addresses) }}"
      ansible.builtin.uri:
        url: "{{ tikv_api }}/stores"
      register: tikv_reply
      until: >-
        tikv_reply.status == 200 and tikv_watched | rejectattr('store.state_name', 'eq', 'Up') | length == 0 and
        tikv_watched | selectattr('status.pending_peer_count', 'defined') | length == 0
      retries: "{{ tikv_wait_seconds }}"
      delay: 1

    - name: Wait until every region has all its replicas
      ansible.builtin.uri:
        url: "{{ tikv_api }}/regions/check/miss-peer"
        return_content: true  # This route does not label its answer as JSON.
      when: tikv_server == 'tikv' and tikv_live_stores | length >= tikv_max_replicas
      register: tikv_reply
      until: tikv_reply.status == 200 and (tikv_reply.content | from_json).count == 0
      retries: "{{ tikv_wait_seconds }}"
      delay: 1

    # PD takes 20 seconds to notice a dead store.  One curl asks all stores, where uri would start a process for each.
    - name: Wait until the other stores are ready  # noqa: command-instead-of-module
      ansible.builtin.command: >-
        curl --silent --show-error --fail --fail-early --noproxy * --max-time 10
        {{ '--cacert /etc/tikv/ca.crt --cert /etc/tikv/tls.crt --key /etc/tikv/tls.key' if tikv_tls else '' }}
        {% for other in tikv_others %} {{ tikv_scheme }}://{{ other.status_address }}/ready{% endfor %}
      changed_when: false
      register: tikv_reply
      until: tikv_reply is succeeded
      retries: "{{ tikv_wait_seconds }}"
      delay: 1
