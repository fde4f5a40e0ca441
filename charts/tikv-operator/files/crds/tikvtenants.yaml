apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tikvtenants.tikv.org
spec:
  group: tikv.org
  scope: Namespaced
  names:
    kind: TikvTenant
    listKind: TikvTenantList
    plural: tikvtenants
    singular: tikvtenant
    shortNames: [tkt]
    categories: [tikv]
  versions:
    - name: v1alpha2
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
        - {name: Used, type: string, jsonPath: .status.usage.storage}
        - {name: Quota, type: string, jsonPath: .spec.storageQuota}
        - {name: Rate, type: integer, jsonPath: .status.usage.rate}
        - {name: Limit, type: integer, jsonPath: .spec.rate}
        - {name: Secret, type: string, jsonPath: .status.secretName}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Message, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].message', priority: 1}
      schema:
        openAPIV3Schema:
          description: One application's keys in a TikvCluster, its limits and its certificate. Deleting it revokes the access.
          x-kubernetes-validations:
            - {rule: size(self.metadata.name) <= 40, message: the name is longer than 40 characters}
            - {rule: "!self.metadata.name.contains('.')", message: the name must have no dots}
          type: object
          required: [spec]
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              description: What the tenant gets.
              type: object
              required: [cluster]
              x-kubernetes-validations:
                - rule: has(self.prefix) || has(self.rawPrefix) || has(self.keyspace) || has(self.etcdPrefix)
                  message: a tenant needs a prefix, rawPrefix, keyspace or etcdPrefix
                - rule: '!has(self.keyspace) || !(has(self.prefix) || has(self.rawPrefix))'
                  message: set either a keyspace or a key prefix
                - rule: "!has(self.keyspace) || self.keyspace != 'DEFAULT' || self.deletionPolicy != 'Delete'"
                  message: the keyspace DEFAULT cannot be deleted
                - rule: "!self.readOnly || (!has(self.storageQuota) && self.deletionPolicy != 'Delete')"
                  message: a read-only tenant has no storageQuota, and its deletionPolicy must be Retain
                - rule: >-
                    self.cluster == oldSelf.cluster &&
                    has(self.keyspace) == has(oldSelf.keyspace) && (!has(self.keyspace) || self.keyspace == oldSelf.keyspace) &&
                    has(self.prefix) == has(oldSelf.prefix) && (!has(self.prefix) || self.prefix == oldSelf.prefix) &&
                    has(self.rawPrefix) == has(oldSelf.rawPrefix) && (!has(self.rawPrefix) || self.rawPrefix == oldSelf.rawPrefix) &&
                    has(self.etcdPrefix) == has(oldSelf.etcdPrefix) && (!has(self.etcdPrefix) || self.etcdPrefix == oldSelf.etcdPrefix)
                  message: 'the cluster, keyspace and prefixes cannot be changed: create another TikvTenant'
              properties:
                cluster: {type: string, pattern: '^[a-z0-9][-.a-z0-9]*$', maxLength: 30, description: Name of a TikvCluster in this namespace.}
                prefix: {type: string, pattern: '^([^%]|%[0-9a-fA-F]{2})+$', maxLength: 768, description: 'Prefix of its transactional keys. %FD is a byte, and %25 a percent sign.'}
                rawPrefix: {type: string, pattern: '^([^%]|%[0-9a-fA-F]{2})+$', maxLength: 768, description: 'Prefix of its raw keys, written like prefix. Not with API V2.'}
                etcdPrefix: {type: string, pattern: '^([^%]|%[0-9a-fA-F]{2})+$', maxLength: 768, description: "Prefix of its keys in PD's etcd API, written like prefix."}
                keyspace: {type: string, pattern: '^[-_a-zA-Z0-9]+$', maxLength: 256, description: 'Name of its keyspace, which is created if it is missing. Needs API V2.'}
                openScans: {type: boolean, default: false, description: 'A scan that runs past its keys finds nothing there, instead of failing.'}
                readOnly: {type: boolean, default: false, description: 'It may only read and watch its keys. Needs version 0.3.0.'}
                rate: {type: integer, format: int64, minimum: 1, maximum: 1000000000, description: 'Request units a second, on all stores together. No limit if unset.'}
                storageQuota: {type: string, pattern: '^[1-9][0-9]{0,5}(\.[0-9]{1,3})?[MGT]i?$', description: 'Size of one replica of its data above which writes are refused, such as 10Gi. No limit if unset.'}
                deletionPolicy: {type: string, enum: [Retain, Delete], default: Retain, description: Whether deleting the tenant also deletes the data that no other grant has.}
            status:
              description: Observed state. Written by the operator.
              type: object
              properties:
                commonName: {type: string, description: "The name in its certificate, and in tikv-ctl, logs and metrics."}
                secretName: {type: string, description: 'The secret with ca.crt, tls.crt, tls.key and pd-endpoints.'}
                clusterID: {type: string, description: ID of the cluster in which it got its grant.}
                keyspaceID: {type: integer, format: int64, description: ID of its keyspace in that cluster.}
                usage:
                  description: 'A sample of its use. A change shows within ten minutes, and a large change of its size within about one.'
                  type: object
                  properties:
                    bytes: {type: integer, format: int64, description: Approximate size of one replica of its data.}
                    storage: {type: string, description: The same with a unit.}
                    rate: {type: integer, format: int64, description: Request units a second.}
                    overQuota: {type: boolean, description: Whether it has exceeded its storage quota.}
                    time: {type: string, format: date-time, description: When the sample was taken.}
                conditions:
                  description: Current conditions.
                  type: array
                  maxItems: 32
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: {type: string, description: Name of the condition.}
                      status: {type: string, enum: ["True", "False", "Unknown"], description: Status of the condition.}
                      reason: {type: string, description: Machine-readable reason.}
                      message: {type: string, description: Human-readable explanation.}
                      observedGeneration: {type: integer, format: int64, description: Generation of the spec that this condition reflects.}
                      lastTransitionTime: {type: string, format: date-time, description: When the status last changed.}
