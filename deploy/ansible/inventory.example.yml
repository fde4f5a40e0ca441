---
# Three hosts, each with a PD member and a store.  roles/tikv/defaults/main.yml lists all variables.
all:
  hosts:
    kv-1: {ansible_host: 10.0.0.1, tikv_labels: {zone: a}}
    kv-2: {ansible_host: 10.0.0.2, tikv_labels: {zone: b}}
    kv-3: {ansible_host: 10.0.0.3, tikv_labels: {zone: c}}
  vars:
    tikv_address: "{{ ansible_host }}"
    tikv_package: ../../build/optimized/packages/tikv-cpp_0.3.0_amd64.deb
    tikv_pd_config:
      replication:
        location-labels: [zone]
    tikv_store_config:
      log:
        level: info
    # tikv_tls_ca: tls/ca.crt
    # tikv_tls_cert: tls/{{ inventory_hostname }}.crt
    # tikv_tls_key: tls/{{ inventory_hostname }}.key

pd:
  hosts:
    kv-1:
    kv-2:
    kv-3:

tikv:
  hosts:
    kv-1:
    kv-2:
    kv-3:

# For SQL:
# tidb:
#   hosts:
#     kv-1:
#     kv-2:
#   vars:
#     tikv_tidb_root_password: "{{ lookup('ansible.builtin.env', 'TIDB_ROOT_PASSWORD') }}"
