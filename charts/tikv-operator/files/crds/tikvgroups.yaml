apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tikvgroups.tikv.org
spec:
  group: tikv.org
  scope: Namespaced
  names:
    kind: TiKVGroup
    listKind: TiKVGroupList
    plural: tikvgroups
    singular: tikvgroup
    shortNames: [kvg]
    categories: [tikv]
  versions:
    - name: v1alpha2
      served: true
      storage: true
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.replicas
          statusReplicasPath: .status.replicas
          labelSelectorPath: .status.selector
      selectableFields:
        - jsonPath: .spec.cluster
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: '.spec.cluster'}
        - {name: Wanted, type: integer, jsonPath: '.spec.replicas'}
        - {name: Ready, type: integer, jsonPath: '.status.readyReplicas'}
        - {name: Updated, type: integer, jsonPath: '.status.updatedReplicas'}
        - {name: Leaving, type: integer, jsonPath: '.status.leavingReplicas'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          description: A group of identically configured stores.
          type: object
          required: [spec]
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              description: Desired state. The operator derives it from the TikvCluster; only replicas may be changed directly.
              type: object
              required: [cluster]
              properties:
                cluster:
                  description: Name of the owning TikvCluster.
                  type: string
                  maxLength: 63
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: a group cannot move to another cluster}
                replicas:
                  description: Number of instances.
                  type: integer
                  format: int64
                  minimum: 0
                  maximum: 1000
                  default: 3
                image:
                  description: 'Image with its tag. Default: the cluster''s registry and version.'
                  type: string
                  maxLength: 512
                config:
                  description: Contents of the server's TOML configuration file. Changes are applied online where possible, and otherwise by a rolling restart. Changes to comments and key order are ignored.
                  type: string
                  maxLength: 65536
                resources:
                  description: Requests and limits of the container, as in any pod.
                  type: object
                  properties:
                    requests: {type: object, description: Resource requests., additionalProperties: {x-kubernetes-preserve-unknown-fields: true}}
                    limits: {type: object, description: Resource limits., additionalProperties: {x-kubernetes-preserve-unknown-fields: true}}
                storage:
                  description: The persistent volume of each instance.
                  type: object
                  default: {}
                  properties:
                    size:
                      description: Volume size. Existing volumes grow if their storage class allows expansion. A smaller size applies only to new instances.
                      type: string
                      default: 10Gi
                      maxLength: 32
                      pattern: '^[0-9]+(\.[0-9]+)?([KMGTPE]i?|m|k)?$'
                    className:
                      description: Storage class of new instances. If unset, the default storage class is used.
                      type: string
                      maxLength: 253
                raftLogStorage:
                  description: A second volume for the Raft log of each store. A group with data cannot gain or lose it.
                  type: object
                  properties:
                    size: {type: string, default: 10Gi, maxLength: 32, pattern: '^[0-9]+(\.[0-9]+)?([KMGTPE]i?|m|k)?$', description: Volume size.}
                    className: {type: string, maxLength: 253, description: 'Storage class. If unset, the default storage class is used.'}
                podTemplate:
                  description: Pod metadata and spec to merge into the generated pods, such as a nodeSelector, tolerations or extra containers.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
            status:
              description: Observed state. Written by the operator.
              type: object
              properties:
                replicas: {type: integer, format: int64, description: 'Number of instances, excluding those being removed.'}
                readyReplicas: {type: integer, format: int64, description: Number of ready instances.}
                updatedReplicas: {type: integer, format: int64, description: Number of instances that match the current spec.}
                leavingReplicas: {type: integer, format: int64, description: Number of instances being removed.}
                lastOrdinal: {type: integer, format: int64, description: Highest ordinal used in an instance name so far.}
                selector: {type: string, description: Label selector for the pods.}
                leader: {type: string, description: Name of the leader. PD only.}
                config:
                  description: Cluster-wide settings that have been applied to PD. PD only.
                  type: object
                  properties:
                    process: {type: string, description: 'The process that was configured: pod UID and restart count.'}
                    asked: {type: string, description: Configuration that is currently being applied.}
                    taken: {type: string, description: Configuration that was last applied.}
                    refused: {type: string, description: Configuration that was rejected.}
                    why: {type: string, description: The server's reason for rejecting it.}
                    needsRestart: {type: boolean, description: Whether the server would take it after a restart.}
                sharedKeys: {type: array, items: {type: string}, description: The cluster-wide settings that are reset once they leave the spec. PD only.}
                observedGeneration: {type: integer, format: int64, description: Generation of the spec that this status reflects.}
