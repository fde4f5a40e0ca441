# What `helm install` gives to PD members and stores whose values set no resources.  See values.yaml.
pd:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 1Gi}
tikv:
  requests: {cpu: 250m, memory: 1Gi}
  limits: {memory: 2Gi}
