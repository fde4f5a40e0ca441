---
- name: Restart the store while it leads no region
  vars:
    tikv_can_evict: "{{ tikv_live_stores | length > 1 and tikv_max_replicas > 1 }}"
  # Ansible skips `always` for an unreachable host, so the tasks turn that into an ordinary failure.
  ignore_unreachable: true
  block:
    - name: Evict the leaders
      ansible.builtin.uri:
        url: "{{ tikv_api }}/schedulers"
        method: POST
        body_format: json
        body: {name: evict-leader-scheduler, store_id: "{{ tikv_store_id }}"}
      delegate_to: "{{ tikv_api_host }}"
      when: tikv_can_evict
      changed_when: true
      register: tikv_reply
      until: tikv_reply.status | default(0) == 200
      retries: "{{ tikv_wait_seconds }}"
      delay: 1

    - name: Wait until the store leads no region
      ansible.builtin.uri:
        url: "{{ tikv_api }}/store/{{ tikv_store_id }}"
      delegate_to: "{{ tikv_api_host }}"
      when: tikv_can_evict
      register: tikv_reply
      until: tikv_reply.status == 200 and tikv_reply.json.status.leader_count == 0
      retries: "{{ tikv_wait_seconds }}"
      delay: 1

    # A PD of 0.1.0 does not know the route.
    - name: Wait until every region keeps its quorum without the store
      ansible.builtin.uri:
        url: "{{ tikv_api }}/stores/ok-to-stop?ids={{ tikv_store_id }}&ignore-unreplicated=true"
        status_code: [200, 404]
      delegate_to: "{{ tikv_api_host }}"
      register: tikv_stop
      until: tikv_stop.status | default(0) == 404 or tikv_stop.json.ok | default(false)
      retries: "{{ tikv_wait_seconds }}"
      delay: 1

    # PD refuses this while somebody else may stop a store. Releases before 0.3.0 cannot reserve.
    - name: Reserve the restart
      ansible.builtin.uri:
        url: >-
          {{ tikv_api }}/stores/ok-to-stop?ids={{ tikv_store_id }}&ignore-unreplicated=true&ttl=300&holder=ansible-{{ tikv_store_id }}
        method: POST
        status_code: [200, 404, 405]
      delegate_to: "{{ tikv_api_host }}"
      register: tikv_reserved
      until: tikv_reserved.status | default(0) in [200, 404, 405]
      retries: "{{ tikv_wait_seconds }}"
      delay: 1

    - name: Stop if the PD host was lost
      ansible.builtin.fail:
        msg: "{{ tikv_api_host }} became unreachable."
      when: tikv_reply is unreachable or tikv_stop is unreachable or tikv_reserved is unreachable

    - name: Restart the store
      ansible.builtin.import_tasks: restart.yml

  always:
    # Through any member that answers: the failure may have been the loss of a PD host.
    - name: End the eviction
      ansible.builtin.uri:
        url: "{{ tikv_scheme }}://{{ hostvars[item].tikv_address }}:2379/pd/api/v1/schedulers/evict-leader-scheduler-{{ tikv_store_id }}"
        method: DELETE
      loop: "{{ tikv_live_pd }}"
      delegate_to: "{{ item }}"
      register: tikv_ended
      loop_control:
        break_when: tikv_ended.status | default(0) in [200, 404]
      changed_when: tikv_ended.status | default(0) == 200
      failed_when: false

    - name: Require that the eviction has ended
      ansible.builtin.assert:
        that: tikv_ended.results | map(attribute='status', default=0) | select('in', [200, 404]) | length > 0
        fail_msg: PD still evicts the leaders of store {{ tikv_store_id }}. Run upgrade.yml again when PD is back.
        quiet: true
