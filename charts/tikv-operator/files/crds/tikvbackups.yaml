apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tikvbackups.tikv.org
spec:
  group: tikv.org
  scope: Namespaced
  names:
    kind: TikvBackup
    listKind: TikvBackupList
    plural: tikvbackups
    singular: tikvbackup
    shortNames: [tkb]
    categories: [tikv]
  versions:
    - name: v1alpha2
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Phase, type: string, jsonPath: .status.phase}
        - {name: Type, type: string, jsonPath: .status.type}
        - {name: Bytes, type: integer, jsonPath: .status.bytes}
        - {name: Progress, type: string, jsonPath: .status.progress}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Message, type: string, jsonPath: .status.message}
      schema:
        openAPIV3Schema:
          description: One backup of a TikvCluster. Deleting it cancels the backup, but removes no files.
          x-kubernetes-validations:
            - {rule: size(self.metadata.name) <= 100, message: the name is longer than 100 characters}
          type: object
          required: [spec]
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              description: What to back up.
              type: object
              required: [cluster]
              x-kubernetes-validations:
                - {rule: self.cluster == oldSelf.cluster && self.incremental == oldSelf.incremental, message: only the deadline can be changed}
              properties:
                cluster: {type: string, pattern: '^[a-z0-9][-.a-z0-9]*$', maxLength: 30, description: 'Name of the TikvCluster, whose spec.backup says where backups go.'}
                incremental: {type: boolean, default: false, description: 'Only the changes since the latest backup, if that is possible.'}
                deadline: {type: string, pattern: '^([0-9]{1,6}[hms]){1,3}$', default: 24h, description: A backup fails if it is not complete this long after its creation.}
            status:
              description: Observed state. Written by the operator.
              type: object
              properties:
                phase: {type: string, description: 'Pending, Running, Complete or Failed.'}
                message: {type: string, description: 'What it waits for, or how it ended.'}
                progress: {type: string, description: Its latest report of progress.}
                url: {type: string, description: Where it is stored.}
                name: {type: string, description: Its name in the storage.}
                failures: {type: integer, format: int64, description: Attempts that have failed. The third is final.}
                type: {type: string, description: Whether it is full or incremental.}
                clusterID: {type: string, description: ID of the cluster that was backed up.}
                timestamp: {type: string, description: The PD timestamp of its data.}
                time: {type: string, description: The same as a time.}
                bytes: {type: integer, format: int64, description: Size of its files.}
                restorableFrom: {type: string, description: 'When it completed, any time from this one to its own could be restored.'}
                oldestBackupTime: {type: string, description: Time of the oldest backup in the storage when it completed.}
                completionTime: {type: string, format: date-time, description: When it completed or failed.}
