apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tikvclusters.tikv.org
spec:
  group: tikv.org
  scope: Namespaced
  names:
    kind: TikvCluster
    listKind: TikvClusterList
    plural: tikvclusters
    singular: tikvcluster
    shortNames: [tkc]
    categories: [tikv]
  versions:
    - name: v1alpha2
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: PD, type: string, jsonPath: '.status.pd.shown'}
        - {name: Stores, type: string, jsonPath: '.status.stores.shown'}
        - {name: Version, type: string, jsonPath: '.status.version'}
        - {name: Step, type: string, jsonPath: '.status.currentStep.name'}
        - {name: Waiting, type: string, jsonPath: '.status.currentStep.waitingFor', priority: 1}
        - {name: Address, type: string, jsonPath: '.status.pdAddress', priority: 1}
        - {name: TiDB, type: string, jsonPath: '.status.tidb.shown', priority: 1}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          description: A TiKV cluster. Only spec.version is required.
          x-kubernetes-validations:
            - {rule: size(self.metadata.name) <= 30, message: the name is longer than 30 characters}
          type: object
          required: [spec]
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              description: Desired state of the cluster.
              type: object
              required: [version]
              x-kubernetes-validations:
                - {rule: has(self.tls) == has(oldSelf.tls), message: TLS cannot be enabled or disabled after the cluster is created}
              properties:
                version:
                  description: Image tag for PD and TiKV. Changing it starts a rolling upgrade, PD first.
                  type: string
                  minLength: 1
                  maxLength: 128
                registry:
                  description: Registry of the pd-server and tikv-server images.
                  type: string
                  default: localhost
                  maxLength: 256
                paused:
                  description: If true, the operator makes no changes to the cluster. The cluster keeps serving.
                  type: boolean
                  default: false
                deletionPolicy:
                  description: Whether the cluster may be deleted while it has data. With "Refuse" it keeps running until this is set to "Delete".
                  type: string
                  enum: [Refuse, Delete]
                  default: Refuse
                claimRetention:
                  description: What happens to PersistentVolumeClaims that are no longer needed.
                  type: object
                  default: {}
                  properties:
                    whenScaled: {type: string, enum: [Delete, Retain], default: Delete, description: 'Applies when an instance is removed, after its data has moved elsewhere.'}
                    whenDeleted: {type: string, enum: [Delete, Retain], default: Retain, description: Applies when the cluster is deleted. A new cluster with the same name reuses retained volumes.}
                maxReplicas:
                  description: Number of replicas of each region. An odd number is recommended.
                  type: integer
                  format: int64
                  minimum: 1
                  maximum: 9
                  default: 3
                topology:
                  description: Node labels by which replicas are spread, from the widest failure domain to the narrowest.
                  type: array
                  maxItems: 8
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  default:
                    - {name: zone, nodeLabel: topology.kubernetes.io/zone}
                    - {name: host, nodeLabel: kubernetes.io/hostname}
                  items:
                    type: object
                    required: [name, nodeLabel]
                    properties:
                      name: {type: string, maxLength: 63, description: Name of the store label.}
                      nodeLabel: {type: string, maxLength: 317, description: Node label that supplies the value.}
                evictTimeout:
                  description: Maximum time to wait for a store's leaders to move away before it is restarted or removed.
                  type: string
                  default: 10m
                  pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$'
                failover:
                  description: Automatic replacement of stores that stay down.
                  type: object
                  default: {}
                  properties:
                    enabled: {type: boolean, default: true, description: Whether such stores are replaced.}
                    after:
                      description: Time to wait after PD marks the store Down, which by default takes 30 minutes.
                      type: string
                      default: 5m
                      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$'
                tls:
                  description: Enables TLS for all connections, both within the cluster and from clients. Cannot be added or removed after the cluster is created.
                  type: object
                  required: [secretName]
                  properties:
                    secretName: {type: string, minLength: 1, maxLength: 253, description: 'Secret with ca.crt, tls.crt and tls.key, as written by cert-manager. Renewed certificates are reloaded automatically.'}
                maintenanceWindows:
                  description: Times at which instances may be restarted to apply changes. If empty, restarts can happen at any time. Broken instances are always repaired immediately.
                  type: array
                  maxItems: 16
                  items:
                    type: object
                    required: [start]
                    properties:
                      days:
                        description: Days of the week, in UTC. If empty, every day.
                        type: array
                        maxItems: 7
                        items: {type: string, enum: [Mon, Tue, Wed, Thu, Fri, Sat, Sun]}
                      start: {type: string, pattern: '^([01][0-9]|2[0-3]):[0-5][0-9]$', description: 'Start time in UTC, such as "22:30".'}
                      length:
                        description: Length of the window.
                        type: string
                        default: 1h
                        pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$'
                pd:
                  description: The PD members.
                  type: object
                  default: {}
                  properties:
                    replicas:
                      description: Number of PD members. Must be odd.
                      type: integer
                      format: int64
                      minimum: 1
                      maximum: 9
                      default: 3
                      x-kubernetes-validations:
                        - {rule: self % 2 == 1, message: 'choose an odd number: an even number of PD members tolerates no more failures than one fewer'}
                    image: &image
                      description: 'Image with its tag. Default: the cluster''s registry and version.'
                      type: string
                      maxLength: 512
                    config: &config
                      description: Contents of the server's TOML configuration file. Changes are applied online where possible, and otherwise by a rolling restart. Changes to comments and key order are ignored.
                      type: string
                      maxLength: 65536
                    resources: &resources
                      description: Requests and limits of the container, as in any pod.
                      type: object
                      properties:
                        requests: {type: object, description: Resource requests., additionalProperties: {x-kubernetes-int-or-string: true}}
                        limits: {type: object, description: Resource limits., additionalProperties: {x-kubernetes-int-or-string: true}}
                    storage: &storage
                      description: The persistent volume of each instance.
                      type: object
                      default: {}
                      properties:
                        size:
                          description: Volume size. It can grow if the storage class allows expansion, but cannot shrink.
                          type: string
                          default: 10Gi
                          maxLength: 32
                          pattern: '^[0-9]+(\.[0-9]+)?([KMGTPE]i?|m|k)?$'
                          x-kubernetes-validations:
                            - rule: quantity(self).compareTo(quantity(oldSelf)) >= 0
                              message: a disk cannot shrink
                        className:
                          description: Storage class name. If unset, the default storage class is used.
                          type: string
                          maxLength: 253
                          x-kubernetes-validations:
                            - {rule: self == oldSelf, message: the storage class cannot change}
                    podTemplate: &podTemplate
                      description: Pod metadata and spec to merge into the generated pods, such as a nodeSelector, tolerations or extra containers.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                tikv:
                  description: Groups of stores. Most clusters need only the default group, "tikv".
                  type: array
                  maxItems: 32
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  default: [{name: tikv}]
                  items:
                    type: object
                    required: [name]
                    properties:
                      name:
                        description: Name of the group. Its stores are called <cluster>-<group>-<number>.
                        type: string
                        default: tikv
                        maxLength: 20
                        pattern: '^[a-z]([a-z0-9-]*[a-z0-9])?$'
                        x-kubernetes-validations:
                          - {rule: self != 'pd', message: the name pd is reserved for the group of PD members}
                      replicas:
                        description: Number of stores. The TiKVGroup can also be scaled directly; the last change wins.
                        type: integer
                        format: int64
                        minimum: 0
                        maximum: 1000
                        default: 3
                      image: *image
                      config: *config
                      resources: *resources
                      storage: *storage
                      podTemplate: *podTemplate
                tidb:
                  description: TiDB servers, behind the service <cluster>-tidb on port 4000. If unset, there are none.
                  type: object
                  required: [image]
                  properties:
                    replicas: {type: integer, format: int64, minimum: 0, maximum: 100, default: 2, description: Number of TiDB servers.}
                    image: {type: string, minLength: 1, maxLength: 512, description: 'Image with its tag, whose entrypoint is tidb-server.'}
                    config: {type: string, maxLength: 65536, description: Contents of TiDB's TOML configuration file. Any change replaces the pods.}
                    resources: *resources
                    podTemplate: *podTemplate
            status:
              description: Observed state. Written by the operator.
              type: object
              properties:
                clusterID: {type: string, description: Cluster ID assigned by PD.}
                pdAddress: {type: string, description: PD address for clients.}
                version: {type: string, description: Version that all instances are running.}
                pd:
                  description: The PD members.
                  type: object
                  properties:
                    ready: {type: integer, format: int64, description: Number of ready instances.}
                    total: {type: integer, format: int64, description: Desired number of instances.}
                    shown: {type: string, description: 'Ready and desired counts, for display.'}
                stores:
                  description: The stores.
                  type: object
                  properties:
                    ready: {type: integer, format: int64, description: Number of ready instances.}
                    total: {type: integer, format: int64, description: Desired number of instances.}
                    shown: {type: string, description: 'Ready and desired counts, for display.'}
                tidb:
                  description: The TiDB servers.
                  type: object
                  properties:
                    ready: {type: integer, format: int64, description: Number of ready instances.}
                    total: {type: integer, format: int64, description: Desired number of instances.}
                    shown: {type: string, description: 'Ready and desired counts, for display.'}
                tidbAddress: {type: string, description: Address for SQL clients.}
                currentStep:
                  description: The step that the operator is currently performing.
                  type: object
                  properties:
                    name: {type: string, description: Name of the step.}
                    target: {type: string, description: Object that the step acts on.}
                    waitingFor: {type: string, description: What the step is waiting for.}
                    since: {type: string, format: date-time, description: When the step started.}
                    deadline: {type: string, format: date-time, description: When the operator stops waiting and proceeds anyway.}
                observedGeneration: {type: integer, format: int64, description: Generation of the spec that this status reflects.}
                conditions:
                  description: Current conditions.
                  type: array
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
