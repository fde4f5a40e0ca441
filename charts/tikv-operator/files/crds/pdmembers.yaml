apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: pdmembers.tikv.org
spec:
  group: tikv.org
  scope: Namespaced
  names:
    kind: PDMember
    listKind: PDMemberList
    plural: pdmembers
    singular: pdmember
    shortNames: [pdm]
    categories: [tikv]
  versions:
    - name: v1alpha2
      served: true
      storage: true
      subresources:
        status: {}
      selectableFields:
        - jsonPath: .spec.cluster
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: '.spec.cluster'}
        - {name: State, type: string, jsonPath: '.status.state'}
        - {name: Leader, type: boolean, jsonPath: '.status.leader'}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: ID, type: string, jsonPath: '.status.id', priority: 1}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          description: A PD member. Deleting it makes the operator replace it.
          type: object
          required: [spec]
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              description: Desired state. Written by the operator.
              type: object
              required: [cluster, group]
              properties:
                cluster:
                  description: Name of the owning TikvCluster.
                  type: string
                  maxLength: 63
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: an instance cannot move to another cluster}
                group:
                  description: Name of the owning group.
                  type: string
                  maxLength: 63
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: an instance cannot move to another group}
                offline: {type: boolean, default: false, description: 'Whether the instance is being removed. To remove it, annotate it with tikv.org/leave=true or delete it.'}
                offlineReason: {type: string, maxLength: 63, description: Why the instance is being removed.}
                founders:
                  description: The initial members, which bootstrap the cluster.
                  type: array
                  maxItems: 9
                  items: {type: string, maxLength: 63}
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: the initial members cannot change}
            status:
              description: Observed state. Written by the operator.
              type: object
              properties:
                id: {type: string, description: ID assigned by PD.}
                state: {type: string, description: State as reported by PD.}
                claimUID: {type: string, description: UID of the PersistentVolumeClaim on which the data was last seen.}
                withoutDefaultRequests: {type: boolean, description: Whether its pod lacks the default requests because no node had room for them.}
                mayColocate: {type: boolean, description: Whether the instance may share a node because no other had room.}
                config:
                  description: State of online configuration changes.
                  type: object
                  properties:
                    process: {type: string, description: 'The process that was configured: pod UID and restart count.'}
                    asked: {type: string, description: Configuration that is currently being applied.}
                    taken: {type: string, description: Configuration that was last applied.}
                    refused: {type: string, description: Configuration that was rejected.}
                    why: {type: string, description: The server's reason for rejecting it.}
                    needsRestart: {type: boolean, description: Whether the server would take it after a restart.}
                leader: {type: boolean, description: Whether this member is the leader.}
                recovered: {type: string, description: The last value of the annotation tikv.org/force-new-cluster that was acted on.}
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
