---
- name: Work out the status of each server
  ansible.builtin.set_fact:
    tikv_status: "{{ tikv_status | default({}) | combine({tikv_server: lookup('ansible.builtin.template', 'status.j2') | trim}) }}"
  loop: "{{ tikv_servers }}"
  loop_control:
    loop_var: tikv_server

- name: Refuse servers that need a decision
  vars:
    tikv_reuse: >-
      Remove it from the group {{ tikv_server }}. To deploy it afresh instead, delete {{ tikv_state_file }} and
      the contents of /var/lib/private/{{ tikv_server }}.
    tikv_decommission: decommission.yml -e {{ 'member' if tikv_server == 'pd' else 'store' }}={{ inventory_hostname }}
    tikv_problems:
      decommissioned: was decommissioned. {{ tikv_reuse }}
      removed: is no longer part of the cluster, or its address has changed. {{ tikv_reuse }}
      foreign: has data in /var/lib/{{ tikv_server }} that these playbooks did not deploy.
      lost: is part of the cluster but has no data. Mount its disk, or run {{ tikv_decommission }}.
      leaving: is being removed. Finish that with {{ tikv_decommission }}.
  ansible.builtin.fail:
    msg: "{{ tikv_unit }} on {{ inventory_hostname }} {{ tikv_problems[tikv_status[tikv_server]] }}"
  when: tikv_status[tikv_server] in tikv_problems
  loop: "{{ tikv_servers }}"
  loop_control:
    loop_var: tikv_server

- name: Group the hosts by status
  ansible.builtin.group_by:
    key: "{{ item.key }}_{{ item.value }}"
  loop: "{{ tikv_status | dict2items }}"
  changed_when: false

- name: Report the servers that this playbook leaves to the other
  ansible.builtin.debug:
    msg: "{{ item.key }}-server is {{ item.value }}: run {{ 'deploy.yml' if item.value == 'new' else 'upgrade.yml' }}."
  loop: "{{ tikv_status | dict2items | rejectattr('value', 'in', tikv_statuses + ['current']) }}"
