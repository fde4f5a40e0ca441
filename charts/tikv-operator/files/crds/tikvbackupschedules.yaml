apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tikvbackupschedules.tikv.org
spec:
  group: tikv.org
  scope: Namespaced
  names:
    kind: TikvBackupSchedule
    listKind: TikvBackupScheduleList
    plural: tikvbackupschedules
    singular: tikvbackupschedule
    shortNames: [tkbs]
    categories: [tikv]
  versions:
    - name: v1alpha2
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Schedule, type: string, jsonPath: .spec.schedule}
        - {name: Suspend, type: boolean, jsonPath: .spec.suspend}
        - {name: Last success, type: date, jsonPath: .status.lastSuccessTime}
        - {name: Last full, type: date, jsonPath: .status.lastFullSuccessTime}
        - {name: Lag, type: integer, jsonPath: .status.continuous.lagSeconds}
        - {name: Next, type: string, jsonPath: .status.nextScheduleTime}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Message, type: string, jsonPath: .status.message}
      schema:
        openAPIV3Schema:
          description: Regular backups of a TikvCluster. The first starts at once. A cluster follows one schedule.
          x-kubernetes-validations:
            - {rule: size(self.metadata.name) <= 63, message: the name is longer than 63 characters}
          type: object
          required: [spec]
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              description: When to back up, and what to keep.
              type: object
              required: [cluster, schedule]
              x-kubernetes-validations:
                - {rule: self.cluster == oldSelf.cluster, message: the cluster cannot be changed}
                - {rule: "!has(self.incrementalEvery) || duration(self.incrementalEvery) >= duration('10s')", message: incrementalEvery must be at least 10s}
              properties:
                cluster: {type: string, pattern: '^[a-z0-9][-.a-z0-9]*$', maxLength: 30, description: 'Name of the TikvCluster, whose spec.backup says where backups go.'}
                schedule: {type: string, maxLength: 256, pattern: '^\s*((\S+\s+){4}\S+|@(hourly|daily|midnight|weekly|monthly|yearly|annually))\s*$', description: 'When full backups start: five cron fields, or @daily and the like.'}
                timeZone: {type: string, maxLength: 64, description: 'Time zone of the schedule, such as Europe/Berlin. By default UTC.'}
                suspend: {type: boolean, default: false, description: 'If true, no more backups start. A continuous one goes on.'}
                incrementalEvery: {type: string, maxLength: 21, pattern: '^([0-9]{1,6}[hms]){1,3}$', description: 'Time between increments. With them, any moment can be restored.'}
                continuous: {type: boolean, description: 'Also writes a log of all commits, so that a restore loses only seconds and a standby can follow. Needs version 0.2.0.'}
                retention:
                  description: Applied to all of the cluster's backups in the storage after each success. A backup stays if either rule keeps it; by default all do.
                  type: object
                  properties:
                    keepLast: {type: integer, format: int64, minimum: 1, maximum: 1000000, description: 'Number of full backups, with their increments.'}
                    keepFor: {type: string, pattern: '^[1-9][0-9]{0,3}[dhm]$', description: 'How far back a restore must be able to go, such as 30d.'}
                deadline: {type: string, pattern: '^([0-9]{1,6}[hms]){1,3}$', default: 24h, description: A backup fails if it is not complete this long after its creation.}
            status:
              description: Observed state. Written by the operator.
              type: object
              properties:
                message: {type: string, description: 'What is wrong with the schedule, its latest full backup or its latest increment.'}
                lastScheduleTime: {type: string, format: date-time, description: When the latest backup was created.}
                lastFullScheduleTime: {type: string, format: date-time, description: When the latest full backup was created.}
                nextScheduleTime: {type: string, format: date-time, description: When the next backup is due.}
                lastSuccessTime: {type: string, format: date-time, description: When a backup last completed.}
                lastFullSuccessTime: {type: string, format: date-time, description: When a scheduled full backup last completed.}
                restorableFrom: {type: string, description: Start of the latest window in which any time can be restored.}
                restorableTo: {type: string, description: 'End of that window, as of the latest backup. A continuous backup extends it to continuous.time.'}
                continuous:
                  description: State of spec.continuous.
                  type: object
                  properties:
                    phase: {type: string, description: Pending or Running.}
                    message: {type: string, description: Why its pod has failed or cannot start.}
                    progress: {type: string, description: 'What it waits for or, while it is behind, its latest report.'}
                    time: {type: string, format: date-time, description: The time up to which it has all commits.}
                    lagSeconds: {type: integer, format: int64, description: The age of that time when it was recorded. Both are refreshed about twice a minute.}
