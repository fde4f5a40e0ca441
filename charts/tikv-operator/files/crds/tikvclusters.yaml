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
        - {name: Access, type: string, jsonPath: '.status.access.mode', priority: 1}
        - {name: Standby, type: string, jsonPath: '.status.standby.phase', priority: 1}
        - {name: Lag, type: integer, jsonPath: '.status.standby.lagSeconds', priority: 1}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          description: A TiKV cluster. Only spec.version is required.
          x-kubernetes-validations:
            - {rule: size(self.metadata.name) <= 30, message: the name is longer than 30 characters}
            - rule: >-
                has(self.spec.bootstrap) || !has(oldSelf.spec.bootstrap) || oldSelf.?status.?restore.?phase.orValue('') == 'Complete' ||
                oldSelf.?status.?standby.?phase.orValue('') == 'Promoted' || oldSelf.?status.?standby.?demotedAt.hasValue()
              message: spec.bootstrap cannot be removed before the restore has finished or the standby is promoted
            - rule: >-
                has(self.spec.tls) == has(oldSelf.spec.tls) || (oldSelf.spec.stopped &&
                has(oldSelf.status) && has(oldSelf.status.conditions) &&
                oldSelf.status.conditions.exists(c, c.type == 'Ready' && has(c.reason) && c.reason == 'Stopped'))
              message: 'TLS cannot be enabled or disabled while pods run: set spec.stopped, and wait until they are gone'
            - rule: >-
                has(self.spec.tls) || !has(oldSelf.spec.tls) ||
                !(oldSelf.?status.?access.?mode.hasValue() || oldSelf.?status.?access.?pending.hasValue())
              message: 'without TLS the cluster would refuse everybody: first set spec.access.mode to Disabled while it runs'
            - rule: oldSelf.hasValue() || self.metadata.name.matches('^[a-z][-a-z0-9]*$')
              optionalOldSelf: true
              message: the name must start with a letter and have no dots, because services are named after it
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
                - {rule: '!has(self.bootstrap) || has(oldSelf.bootstrap)', message: only a new cluster can be restored from a backup or become a standby}
                - {rule: "!has(self.access) || self.access.mode == 'Disabled' || has(self.tls)", message: access control needs tls}
                - rule: >-
                    !has(self.externalAccess) || has(self.tls) || self.externalAccess.serviceType == 'ClusterIP' ||
                    has(self.externalAccess.sourceRanges) || has(self.externalAccess.annotations)
                  message: 'without TLS, a public load balancer would open the database to anybody: set externalAccess.sourceRanges, or annotations for an internal one'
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
                imagePullSecrets:
                  description: Secrets with the credentials of a private registry.
                  type: array
                  maxItems: 16
                  items:
                    type: object
                    required: [name]
                    properties:
                      name: {type: string, minLength: 1, maxLength: 253, description: Name of the secret.}
                stopped:
                  description: If true, the operator removes all pods and keeps the volumes.
                  type: boolean
                  default: false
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
                placement:
                  description: The zones of replicas and leaders, which the operator writes to PD as placement rules. The condition PlacementMet reports on them.
                  type: object
                  x-kubernetes-validations:
                    - {rule: has(self.zones) || (has(self.ranges) && !has(self.learners)), message: zones is required unless there are only ranges}
                    - &leaderInZones {rule: '!has(self.leaderZone) || (has(self.zones) && self.leaderZone in self.zones)', message: leaderZone must be one of zones}
                  properties:
                    zones: &zones
                      description: Zones over which the voting replicas are spread evenly.
                      type: array
                      minItems: 1
                      maxItems: 16
                      items: {type: string, maxLength: 63, pattern: &zoneName '^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$'}
                      x-kubernetes-validations:
                        - {rule: 'self.all(a, self.exists_one(b, a == b))', message: a zone is listed twice}
                    leaderZone: &leaderZone
                      description: The zone that has the leaders while it is up. If unset, leaders are balanced over all zones.
                      type: string
                      maxLength: 63
                      pattern: *zoneName
                    learners: &learners
                      description: Additional read-only replicas, which neither vote nor lead.
                      type: array
                      maxItems: 8
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [zone]
                      items:
                        type: object
                        required: [zone]
                        properties:
                          zone:
                            description: Zone of these learners.
                            type: string
                            maxLength: 63
                            pattern: *zoneName
                          replicas: {type: integer, format: int64, minimum: 1, maximum: 9, default: 1, description: Number of learners of each region.}
                    ranges:
                      description: Key ranges with their own placement. They must not overlap, and do not inherit zones, leaderZone or learners.
                      type: array
                      maxItems: 32
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [name]
                      items:
                        type: object
                        required: [name, zones]
                        x-kubernetes-validations:
                          - *leaderInZones
                          - {rule: has(self.startKey) || has(self.endKey), message: a range needs a startKey or an endKey}
                          - {rule: self.name != 'default', message: the name default is reserved for the keys outside all ranges}
                        properties:
                          name: {type: string, maxLength: 40, pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$', description: Name of the range. The IDs of its rules start with it.}
                          startKey: {type: string, maxLength: 512, pattern: '^([0-9a-fA-F]{2})*$', description: 'First key, in hex and encoded like a region boundary. If unset, there is no lower bound.'}
                          endKey: {type: string, maxLength: 512, pattern: '^([0-9a-fA-F]{2})*$', description: 'First key after the range, in the same form. If unset, there is no upper bound.'}
                          replicas: {type: integer, format: int64, minimum: 1, maximum: 9, description: 'Number of voting replicas. Default: maxReplicas.'}
                          zones: *zones
                          leaderZone: *leaderZone
                          learners: *learners
                evictTimeout:
                  description: Maximum time to wait for a store's leaders to move away before it is restarted or removed.
                  type: string
                  default: 10m
                  pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$'
                gc:
                  description: Garbage collection of old versions by PD. Changes apply without a restart.
                  type: object
                  properties:
                    lifetime:
                      description: How long old versions stay readable, at least 10m; it must exceed the longest transaction. 0s or removing the field turns collection off.
                      type: string
                      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$'
                encryption:
                  description: Encryption at rest for PD and the stores. A change restarts them.
                  type: object
                  required: [secretName]
                  properties:
                    secretName: {type: string, minLength: 1, maxLength: 253, description: 'Secret whose entry "key", 64 hex digits, is the master key. Never edit it; rotate to a new secret.'}
                    previousSecretName: {type: string, maxLength: 253, description: 'During a rotation, the secret with the key that is being replaced.'}
                    method: {type: string, enum: [aes128-ctr, aes192-ctr, aes256-ctr, sm4-ctr, plaintext], default: aes256-ctr, description: Cipher for new files.}
                backup:
                  description: Where this cluster's TikvBackups go. A new location restarts the stores.
                  type: object
                  required: [url]
                  properties:
                    url: &storageUrl {type: string, minLength: 1, maxLength: 1024, description: 's3://BUCKET/PREFIX, or a folder that the stores and the container "ctl" share.'}
                    endpoint: &storageEndpoint {type: string, maxLength: 255, description: URL of an S3 server other than AWS.}
                    region: &storageRegion {type: string, maxLength: 63, description: Region of the bucket.}
                    secretName: &storageSecretName {type: string, maxLength: 253, description: Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.}
                    serviceAccountName: &storageServiceAccountName {type: string, maxLength: 253, description: Service account with a web identity. The stores run as this account too.}
                    encryptionSecretName: &storageEncryptionSecretName {type: string, maxLength: 253, description: 'Secret whose entry "key", 64 hex digits, encrypts the backups.'}
                    previousEncryptionSecretName: &storagePreviousSecretName {type: string, maxLength: 253, description: 'While the key changes, the secret with the old one, so that every moment stays restorable. Needs version 0.2.0.'}
                    allowPlain: &storageAllowPlain {type: boolean, description: Allows unencrypted backups beside encrypted ones. Needs version 0.2.0.}
                    only: {type: string, enum: [txn, raw], description: 'Backs up only this kind of data, and leaves the other out.'}
                    rateLimit: &storageRateLimit {type: string, pattern: '^(0|[0-9]{1,6}[KMG]iB)$', description: 'Bytes of files per second and store; "0" is no limit. By default 64MiB for backups and none for a restore.'}
                    podTemplate: &storagePodTemplate {type: object, x-kubernetes-preserve-unknown-fields: true, description: 'Merged into the pods that run tikv-ctl, whose container is "ctl".'}
                bootstrap:
                  description: How a new cluster gets its data.
                  type: object
                  x-kubernetes-validations:
                    - {rule: has(self.restore) != has(self.standby), message: give either restore or standby}
                    - {rule: has(self.restore) == has(oldSelf.restore), message: restore and standby cannot replace each other}
                  properties:
                    restore:
                      description: The backups to restore, once. The cluster is not Ready before that has succeeded.
                      type: object
                      required: [url]
                      x-kubernetes-validations:
                        - {rule: '!has(self.backup) || !has(self.time)', message: give either backup or time}
                      properties:
                        url: *storageUrl
                        endpoint: *storageEndpoint
                        region: *storageRegion
                        secretName: *storageSecretName
                        serviceAccountName: *storageServiceAccountName
                        encryptionSecretName: *storageEncryptionSecretName
                        previousEncryptionSecretName: *storagePreviousSecretName
                        allowPlain: *storageAllowPlain
                        rateLimit: *storageRateLimit
                        podTemplate: *storagePodTemplate
                        backup: {type: string, minLength: 1, maxLength: 128, description: "A backup's name in the storage (status.name of its TikvBackup). By default the latest."}
                        time: {type: string, minLength: 1, maxLength: 64, description: 'The time to restore, such as 2026-01-02T15:04:05Z.'}
                        clusterID: {type: string, pattern: '^[0-9]{1,20}$', description: 'The cluster that was backed up, if the storage has several.'}
                        withoutAccessControl: {type: boolean, description: "Leaves out the backup's grants and access mode, as a cluster without TLS must."}
                    standby:
                      description: The continuous backup to follow. The cluster serves reads, and refuses writes until it is promoted. Needs version 0.2.0.
                      type: object
                      required: [url]
                      x-kubernetes-validations:
                        - {rule: '!self.?detach.orValue(false) || self.?promote.orValue(false)', message: detach applies only together with promote}
                      properties:
                        url: *storageUrl
                        endpoint: *storageEndpoint
                        region: *storageRegion
                        secretName: *storageSecretName
                        serviceAccountName: *storageServiceAccountName
                        encryptionSecretName: *storageEncryptionSecretName
                        previousEncryptionSecretName: *storagePreviousSecretName
                        allowPlain: *storageAllowPlain
                        rateLimit: *storageRateLimit
                        podTemplate: *storagePodTemplate
                        clusterID: {type: string, pattern: '^[0-9]{1,20}$', description: 'The primary, if the storage has backups of several clusters.'}
                        withoutAccessControl: {type: boolean, description: "Leaves out the backup's grants and access mode, as a cluster without TLS must."}
                        promote: {type: boolean, description: "Promotes it for the first time, as spec.promotion does. Removing the field afterwards undoes nothing."}
                        detach: {type: boolean, description: "Makes the promotion leave the storage and the primary's backups alone, for a drill or a lost bucket."}
                promotion:
                  description: Makes a standby or a former primary the primary. A primary that is alive hands over, and nothing is lost.
                  type: object
                  required: [number]
                  x-kubernetes-validations:
                    - {rule: '!(self.?acceptLoss.orValue(false) && self.?detach.orValue(false))', message: give either acceptLoss or detach}
                  properties:
                    number: {type: integer, format: int64, minimum: 1, maximum: 1000000000000000, description: Raise it above status.standby.promotion to ask for a promotion.}
                    acceptLoss: {type: boolean, description: Does not ask the primary to hand over. The commits that its log lacks are lost.}
                    detach: {type: boolean, description: "Leaves the storage and the primary alone, for a drill or a lost bucket."}
                failover:
                  description: Automatic replacement of stores and PD members.
                  type: object
                  default: {}
                  properties:
                    enabled: {type: boolean, default: true, description: Whether those that stay down are replaced.}
                    moveOnDrain: {type: boolean, description: 'Whether an instance with a local volume is replaced when its node is cordoned. The drain waits until its data has moved.'}
                    repairColocation: {type: boolean, default: true, description: 'Whether an instance is replaced when one host or zone holds a majority of the replicas and a free one exists.'}
                    after:
                      description: Time to wait after PD marks a store Down, which by default takes 30 minutes. A PD member gets as long.
                      type: string
                      default: 5m
                      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$'
                tls:
                  description: Enables TLS for all connections, both within the cluster and from clients. Can be added or removed only while the cluster is stopped.
                  type: object
                  x-kubernetes-validations:
                    - {rule: has(self.secretName) == has(oldSelf.secretName), message: secretName cannot be added or removed after the cluster is created}
                    - {rule: '!has(self.secretName) || !(has(self.clients) || has(self.lifetime) || has(self.caLifetime))', message: 'clients, lifetime and caLifetime apply only without secretName'}
                  properties:
                    secretName: {type: string, minLength: 1, maxLength: 253, description: 'Secret with ca.crt, tls.crt and tls.key, as written by cert-manager. If unset, the operator issues and renews the certificates. Renewed certificates are reloaded automatically.'}
                    clients:
                      description: Names of clients that get their own certificate, in the secret <cluster>-client-<name>.
                      type: array
                      maxItems: 64
                      x-kubernetes-list-type: set
                      items: {type: string, maxLength: 40, pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'}
                    lifetime:
                      description: 'Lifetime of the certificates that the operator issues. Default: 2160h (90 days).'
                      type: string
                      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$'
                    caLifetime:
                      description: 'Lifetime of the operator''s CA for this cluster. Default: 87600h (10 years).'
                      type: string
                      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$'
                access:
                  description: Access control, which TikvTenants need. If unset, the operator changes neither the mode nor roles.
                  type: object
                  required: [mode]
                  properties:
                    mode: {type: string, enum: [Disabled, Log, Enforce], description: 'Log only records what Enforce would refuse. It changes without a restart.'}
                    roles:
                      description: 'Roles by common name. The issued certificates client, client-<name> and tidb default to Admin, and monitor to Monitor.'
                      type: object
                      maxProperties: 256
                      additionalProperties: {type: string, enum: [Admin, Monitor, None]}
                clusterDomain:
                  description: DNS domain of the Kubernetes cluster, such as cluster.local. If set, instances advertise fully qualified names.
                  type: string
                  maxLength: 128
                  pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                ipFamilyPolicy:
                  description: IP family policy of all services. IPv6-only clusters need no setting.
                  type: string
                  enum: [SingleStack, PreferDualStack, RequireDualStack]
                externalAccess:
                  description: Gives each PD member and store a service for clients outside Kubernetes.
                  type: object
                  required: [domain]
                  x-kubernetes-validations:
                    - {rule: self.serviceType == 'LoadBalancer' || !has(self.sourceRanges), message: sourceRanges applies only to load balancers}
                  properties:
                    domain:
                      description: Instances advertise <instance>.<domain>. These names must also resolve inside Kubernetes.
                      type: string
                      maxLength: 180
                      pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                    serviceType: {type: string, enum: [LoadBalancer, ClusterIP], default: LoadBalancer, description: Type of these services.}
                    annotations: {type: object, additionalProperties: {type: string}, description: 'Annotations of these services, for example to ask for an internal load balancer.'}
                    sourceRanges: {type: array, maxItems: 64, items: {type: string, maxLength: 64}, description: 'Client addresses that the load balancers admit, in CIDR notation. They must include the pods and nodes, which use these names too.'}
                claims:
                  description: Labels and annotations for the volume claims.
                  type: object
                  properties:
                    labels: {type: object, maxProperties: 64, additionalProperties: {type: string, maxLength: 63}, description: Labels to add.}
                    annotations: {type: object, maxProperties: 64, additionalProperties: {type: string, maxLength: 1024}, description: Annotations to add.}
                services:
                  description: Labels and annotations for the services inside Kubernetes.
                  type: object
                  properties:
                    labels: {type: object, maxProperties: 64, additionalProperties: {type: string, maxLength: 63}, description: Labels to add.}
                    annotations: {type: object, maxProperties: 64, additionalProperties: {type: string, maxLength: 1024}, description: Annotations to add.}
                arbitraryUID:
                  description: If true, pods have no fixed user or group ID, as OpenShift requires.
                  type: boolean
                  default: false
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
                      x-kubernetes-preserve-unknown-fields: true  # So that a map is refused for its type.
                    resources: &resources
                      description: Requests and limits of the container, as in any pod.
                      type: object
                      properties:
                        requests: {type: object, description: Resource requests., additionalProperties: {x-kubernetes-preserve-unknown-fields: true, pattern: '^[+]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$'}}
                        limits: {type: object, description: Resource limits., additionalProperties: {x-kubernetes-preserve-unknown-fields: true, pattern: '^[+]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$'}}
                    storage: &storage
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
                      raftLogStorage:
                        description: A second volume for the Raft log of each store. A group with data cannot gain or lose it.
                        type: object
                        properties:
                          size: {type: string, default: 10Gi, maxLength: 32, pattern: '^[0-9]+(\.[0-9]+)?([KMGTPE]i?|m|k)?$', description: Volume size.}
                          className: {type: string, maxLength: 253, description: 'Storage class. If unset, the default storage class is used.'}
                      autoscaling:
                        description: Lets the operator enlarge the group as it fills, volumes first. It never shrinks the group.
                        type: object
                        x-kubernetes-validations:
                          - {rule: has(self.maxVolumeSize) || has(self.maxStores), message: 'set maxVolumeSize, maxStores or both'}
                        properties:
                          maxVolumeSize: {type: string, maxLength: 32, pattern: '^[0-9]+(\.[0-9]+)?([KMGTPE]i?|m|k)?$', description: The size up to which each volume may grow. Its class must allow expansion.}
                          maxStores: {type: integer, format: int64, minimum: 1, maximum: 1000, description: The number of stores up to which the group may grow.}
                          usedPercent: {type: integer, format: int64, minimum: 10, maximum: 95, default: 80, description: 'When to grow, where 100 is the point at which a store refuses writes.'}
                      podTemplate: *podTemplate
                tidb:
                  description: TiDB servers, behind the service <cluster>-tidb on port 4000. If unset, there are none.
                  type: object
                  properties:
                    replicas: {type: integer, format: int64, minimum: 0, maximum: 100, default: 2, description: Number of TiDB servers.}
                    image: {type: string, minLength: 1, maxLength: 512, default: 'pingcap/tidb:v8.5.3', description: 'Image with its tag, whose entrypoint is tidb-server.'}
                    rootPasswordSecretName: {type: string, minLength: 1, maxLength: 253, description: Secret whose entry "password" the operator makes the password of root.}
                    externalService:
                      description: Adds the service <cluster>-tidb-external for SQL clients outside Kubernetes. It needs rootPasswordSecretName.
                      type: object
                      x-kubernetes-validations:
                        - {rule: self.type == 'LoadBalancer' || !has(self.sourceRanges), message: sourceRanges applies only to load balancers}
                      properties:
                        type: {type: string, enum: [LoadBalancer, NodePort], default: LoadBalancer, description: Type of the service.}
                        annotations: {type: object, additionalProperties: {type: string}, description: 'Its annotations, for example to ask for an internal load balancer.'}
                        sourceRanges: {type: array, maxItems: 64, items: {type: string, maxLength: 64}, description: 'Client addresses that the load balancer admits, in CIDR notation.'}
                    config: {type: string, maxLength: 65536, description: Contents of TiDB's TOML configuration file. Any change replaces the pods.}
                    resources: *resources
                    podTemplate: *podTemplate
            status:
              description: Observed state. Written by the operator.
              type: object
              properties:
                clusterID: {type: string, description: Cluster ID assigned by PD.}
                pdAddress: {type: string, description: PD address for clients.}
                externalAddress: {type: string, description: PD address for clients outside Kubernetes.}
                version: {type: string, description: Version that all instances are running.}
                clusterFormat: {type: integer, description: Cluster format that PD last reported. Versions that do not understand it are refused.}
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
                rootPasswordVersion: {type: string, description: Version of the secret whose password TiDB has accepted for root.}
                masterKeys: {type: array, items: {type: string}, description: Fingerprints of the master keys that the volumes need.}
                guardedSecrets: {type: array, items: {type: string}, description: Secrets that the operator's chart keeps from being deleted.}
                fieldsRecorded: {type: boolean, description: Tells the operator that no older CRD has erased fields since it last looked.}
                gcLifetime: {type: string, description: The GC lifetime that the operator maintains in PD. It is Suspended after PD was rebuilt.}
                access:
                  description: State of access control.
                  type: object
                  properties:
                    mode: {type: string, description: 'Log or Enforce, as PD last reported it. Unset while it is disabled.'}
                    pending: {type: boolean, description: Set until the stores have confirmed the mode.}
                    roles: {type: object, additionalProperties: {type: string}, description: The roles that the operator maintains in PD.}
                restore:
                  description: State of spec.bootstrap.restore.
                  type: object
                  properties:
                    phase: {type: string, description: 'Pending, Running, Complete or Failed.'}
                    message: {type: string, description: 'What it waits for, or how it ended.'}
                    progress: {type: string, description: Its latest report of progress.}
                    time: {type: string, description: The time that was restored.}
                standby:
                  description: State of a standby or of a former primary.
                  type: object
                  properties:
                    phase: {type: string, description: 'Pending, Loading, Following, Promoting or Promoted.'}
                    message: {type: string, description: "Why its pod has failed or cannot start, or the promotion's warning."}
                    progress: {type: string, description: 'What it waits for or, while it is behind, its latest report.'}
                    time: {type: string, format: date-time, description: The time up to which it has all commits.}
                    lagSeconds: {type: integer, format: int64, description: The age of that time when it was recorded. Both are refreshed about twice a minute.}
                    detached: {type: boolean, description: The promotion leaves the storage alone.}
                    demotedAt: {type: string, description: When it last handed over to a standby.}
                    promotion: {type: integer, format: int64, description: The highest spec.promotion.number that it has had as the primary.}
                continuousBackup: {type: string, description: The schedule for which the operator keeps a continuous backup.}
                recovery:
                  description: State of the latest `kubectl tikv recover-quorum` or `rebuild-pd`.
                  type: object
                  properties:
                    phase: {type: string, description: 'Pending, Running, Complete or Failed.'}
                    message: {type: string, description: 'What it waits for, or how it ended.'}
                    progress: {type: string, description: Its latest report of progress.}
                    request: {type: string, description: The value of the annotation tikv.org/recover that asked for it.}
                    args: {type: array, items: {type: string}, description: Arguments of tikv-ctl.}
                    pod: {type: string, description: The pod whose log has the report. It is kept for a day.}
                    founders: {type: array, items: {type: string}, description: The members that PD is rebuilt on.}
                currentStep:
                  description: The step that the operator is currently performing.
                  type: object
                  properties:
                    name: {type: string, description: Name of the step.}
                    target: {type: string, description: Object that the step acts on.}
                    waitingFor: {type: string, description: What the step is waiting for.}
                    waitingSince: {type: string, format: date-time, description: When waitingFor last changed.}
                    since: {type: string, format: date-time, description: When the step started.}
                    deadline: {type: string, format: date-time, description: When the operator stops waiting and proceeds anyway.}
                observedGeneration: {type: integer, format: int64, description: Generation of the spec that this status reflects.}
                rollout:
                  description: The spec that pods are created from, which lags behind while a change is checked or refused.
                  type: object
                  properties:
                    accepted: {type: string, description: 'The latest spec that passed its checks, as JSON.'}
                    previous: {type: string, description: 'The spec to roll back to if the first new pod fails, as JSON.'}
                    failed: {type: string, description: Hash of the change that was rolled back.}
                    why: {type: string, description: Why it was rolled back.}
                colocationRepair:
                  description: The latest attempt to move an instance out of a crowded host or zone.
                  type: object
                  properties:
                    nodeLabel: {type: string, description: Node label of that kind of failure domain.}
                    notBefore: {type: string, format: date-time, description: When the next attempt may start.}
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
