apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tikvstores.tikv.org
spec:
  group: tikv.org
  scope: Namespaced
  names:
    kind: TikvStore
    listKind: TikvStoreList
    plural: tikvstores
    singular: tikvstore
    shortNames: [kvs]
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
        - {name: ID, type: string, jsonPath: '.status.id'}
        - {name: State, type: string, jsonPath: '.status.state'}
        - {name: Leaders, type: integer, jsonPath: '.status.leaders'}
        - {name: Regions, type: integer, jsonPath: '.status.regions'}
        - {name: Leaving, type: boolean, jsonPath: '.spec.offline'}
        - {name: Moved, type: integer, jsonPath: '.status.removal.percent'}
        - {name: Progress, type: string, jsonPath: '.status.progress'}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          description: A TiKV store. Deleting it first moves its data to other stores.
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
                address: {type: string, description: Address for clients and other stores.}
                leaders: {type: integer, format: int64, description: Number of regions that the store leads.}
                regions: {type: integer, format: int64, description: Number of regions with a replica on the store.}
                eviction:
                  description: Present while leaders are evicted before a restart or removal.
                  type: object
                  properties:
                    since: {type: string, format: date-time, description: Start time.}
                    leaders: {type: integer, format: int64, description: Number of leaders when the eviction started.}
                    released: {type: string, format: date-time, description: When leaders were allowed to return.}
                drain:
                  description: Present while leaders are kept off the store, because its node is cordoned or on request.
                  type: object
                  properties:
                    node: {type: string, description: 'The cordoned node, or "*" if the eviction was requested.'}
                    since: {type: string, format: date-time, description: Start time.}
                progress: {type: string, description: 'How far filling, draining or repair has come, and the time left.'}
                topologyLabels: {type: array, items: {type: string}, description: Names of the labels that the store has from spec.topology.}
                removal:
                  description: Present while the store's data is moving to other stores.
                  type: object
                  properties:
                    since: {type: string, format: date-time, description: Start time.}
                    percent: {type: integer, format: int64, description: Percentage of the data that has moved.}
                    leftSeconds: {type: integer, format: int64, description: Estimated seconds remaining; 0 if unknown.}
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
