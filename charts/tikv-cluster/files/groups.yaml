# The default of cluster.tikv in values.yaml, which templates cannot read once --set has replaced the list.
- name: tikv
  replicas: 3
  storage: {size: 100Gi}
