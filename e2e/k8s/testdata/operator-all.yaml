---
# Source: tikv-operator/templates/budget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: release-tikv-operator
  namespace: here
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: tikv-operator
      app.kubernetes.io/instance: "release"
---
# Source: tikv-operator/templates/rbac.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: release-tikv-operator
  namespace: here
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
---
# Source: tikv-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: release-tikv-operator-edit
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [tikv.org]
    resources: [tikvclusters, tikvclusters/scale, pdgroups, pdgroups/scale, tikvgroups, tikvgroups/scale, pdmembers, pdmembers/scale, tikvstores, tikvstores/scale, tikvbackups, tikvbackups/scale, tikvbackupschedules, tikvbackupschedules/scale, tikvtenants, tikvtenants/scale, tikvclusters/status]
    verbs: ["get","list","watch","create","update","patch","delete"]
---
# Source: tikv-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: release-tikv-operator-view
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [tikv.org]
    resources: [tikvclusters, tikvclusters/scale, pdgroups, pdgroups/scale, tikvgroups, tikvgroups/scale, pdmembers, pdmembers/scale, tikvstores, tikvstores/scale, tikvbackups, tikvbackups/scale, tikvbackupschedules, tikvbackupschedules/scale, tikvtenants, tikvtenants/scale, tikvclusters/status]
    verbs: ["get","list","watch"]
---
# Source: tikv-operator/templates/rbac.yaml
# Leader election.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: release-tikv-operator-lease
  namespace: here
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
rules:
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [tikv-operator], verbs: [get, update, patch]}
  - {apiGroups: [""], resources: [events], verbs: [create, patch]}
---
# Source: tikv-operator/templates/rbac.yaml
# Clusters and the resources that they own.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: release-tikv-operator
  namespace: a
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
rules:
  - apiGroups: [tikv.org]
    resources: ["tikvclusters","pdgroups","tikvgroups","pdmembers","tikvstores","tikvbackups","tikvbackupschedules","tikvtenants"]
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [tikv.org]
    resources: [tikvclusters/status, tikvclusters/finalizers, pdgroups/status, pdgroups/finalizers, tikvgroups/status, tikvgroups/finalizers, pdmembers/status, pdmembers/finalizers, tikvstores/status, tikvstores/finalizers, tikvbackups/status, tikvbackups/finalizers, tikvbackupschedules/status, tikvbackupschedules/finalizers, tikvtenants/status, tikvtenants/finalizers]
    verbs: [get, update, patch]
  - apiGroups: [""]
    resources: [pods, configmaps, services, persistentvolumeclaims]
    verbs: [get, list, watch, create, update, patch, delete]
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
  # The progress of backups, restores and recoveries.
  - {apiGroups: [""], resources: [pods/log], verbs: [get]}
  # The secrets that clusters name, the certificates that the operator issues, and its copy of TiDB's password.
  - {apiGroups: [""], resources: [secrets], verbs: [get, create, patch, delete]}
  # Whether those that pods name exist.
  - {apiGroups: [""], resources: [serviceaccounts], verbs: [get]}
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, watch, create, update, patch, delete]
  - {apiGroups: ["", events.k8s.io], resources: [events], verbs: [create, patch]}
  # For `kubectl-tikv status` in the operator's pod.
  - {apiGroups: [""], resources: [events], verbs: [list]}
---
# Source: tikv-operator/templates/rbac.yaml
# Clusters and the resources that they own.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: release-tikv-operator
  namespace: b
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
rules:
  - apiGroups: [tikv.org]
    resources: ["tikvclusters","pdgroups","tikvgroups","pdmembers","tikvstores","tikvbackups","tikvbackupschedules","tikvtenants"]
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [tikv.org]
    resources: [tikvclusters/status, tikvclusters/finalizers, pdgroups/status, pdgroups/finalizers, tikvgroups/status, tikvgroups/finalizers, pdmembers/status, pdmembers/finalizers, tikvstores/status, tikvstores/finalizers, tikvbackups/status, tikvbackups/finalizers, tikvbackupschedules/status, tikvbackupschedules/finalizers, tikvtenants/status, tikvtenants/finalizers]
    verbs: [get, update, patch]
  - apiGroups: [""]
    resources: [pods, configmaps, services, persistentvolumeclaims]
    verbs: [get, list, watch, create, update, patch, delete]
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
  # The progress of backups, restores and recoveries.
  - {apiGroups: [""], resources: [pods/log], verbs: [get]}
  # The secrets that clusters name, the certificates that the operator issues, and its copy of TiDB's password.
  - {apiGroups: [""], resources: [secrets], verbs: [get, create, patch, delete]}
  # Whether those that pods name exist.
  - {apiGroups: [""], resources: [serviceaccounts], verbs: [get]}
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, watch, create, update, patch, delete]
  - {apiGroups: ["", events.k8s.io], resources: [events], verbs: [create, patch]}
  # For `kubectl-tikv status` in the operator's pod.
  - {apiGroups: [""], resources: [events], verbs: [list]}
---
# Source: tikv-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: release-tikv-operator-lease
  namespace: here
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: release-tikv-operator-lease}
subjects:
  - kind: ServiceAccount
    name: release-tikv-operator
    namespace: here
---
# Source: tikv-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: release-tikv-operator
  namespace: a
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: release-tikv-operator}
subjects:
  - kind: ServiceAccount
    name: release-tikv-operator
    namespace: here
---
# Source: tikv-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: release-tikv-operator
  namespace: b
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: release-tikv-operator}
subjects:
  - kind: ServiceAccount
    name: release-tikv-operator
    namespace: here
---
# Source: tikv-operator/templates/metrics.yaml
apiVersion: v1
kind: Service
metadata:
  name: release-tikv-operator-metrics
  namespace: here
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
spec:
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/instance: "release"
  ports:
    - {name: http, port: 8080, targetPort: http}
---
# Source: tikv-operator/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: release-tikv-operator
  namespace: here
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: tikv-operator
      app.kubernetes.io/instance: "release"
  template:
    metadata:
      labels:
        app.kubernetes.io/component: operator
        app.kubernetes.io/instance: release
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: tikv-operator
        app.kubernetes.io/part-of: tikv
        app.kubernetes.io/version: VERSION
        helm.sh/chart: tikv-operator-VERSION
    spec:
      serviceAccountName: release-tikv-operator
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      imagePullSecrets:
        - name: key
      priorityClassName: high
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: tikv-operator
              app.kubernetes.io/instance: "release"
      containers:
        - name: operator
          image: localhost/tikv-operator:VERSION
          imagePullPolicy: IfNotPresent
          args:
            - --http-addr=[::]:8080  # IPv4 too.
            - --log-level=info
            - --namespaces=a,b
          env:
            - name: A
              value: b
          ports:
            - {name: http, containerPort: 8080}
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
          resources:
            limits:
              memory: 128Mi
            requests:
              cpu: 20m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
---
# Source: tikv-operator/templates/metrics.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: release-tikv-operator
  namespace: here
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: tikv-operator
      app.kubernetes.io/instance: "release"
  podMetricsEndpoints:
    - port: http
      interval: 30s
      honorLabels: true  # Its metrics name the namespace of the cluster that they are about.
---
# Source: tikv-operator/templates/metrics.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: release-tikv-operator-clusters
  namespace: here
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
spec:
  namespaceSelector: {matchNames: ["a","b"]}
  selector:
    matchExpressions:
      - {key: tikv.org/cluster, operator: Exists}
      - {key: app.kubernetes.io/component, operator: NotIn, values: [preflight]}
      - {key: tikv.org/tls, operator: DoesNotExist}  # Those want a certificate, each cluster another one.
  podMetricsEndpoints:
    - port: client
      interval: 15s
      relabelings:
        - sourceLabels: [__meta_kubernetes_namespace, __meta_kubernetes_pod_label_tikv_org_cluster]
          separator: "-"
          targetLabel: tidb_cluster
        - sourceLabels: [tidb_cluster, __meta_kubernetes_pod_label_app_kubernetes_io_component]
          separator: "-"
          targetLabel: job
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
    - port: status
      interval: 15s
      relabelings:
        - sourceLabels: [__meta_kubernetes_namespace, __meta_kubernetes_pod_label_tikv_org_cluster]
          separator: "-"
          targetLabel: tidb_cluster
        - sourceLabels: [tidb_cluster, __meta_kubernetes_pod_label_app_kubernetes_io_component]
          separator: "-"
          targetLabel: job
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
---
# Source: tikv-operator/templates/deletion.yaml
# A finalizer alone would come too late: a deletion cannot be undone, and Kubernetes deletes the pods
# first when a namespace is deleted or with --cascade=foreground.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: release-tikv-operator-deletion
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [tikv.org], apiVersions: ["*"], resources: [tikvclusters], operations: [DELETE]}
  validations:
    - expression: oldObject.?status.?clusterID.orValue('') == '' || oldObject.spec.deletionPolicy == 'Delete'
      message: 'the cluster has data: set spec.deletionPolicy to "Delete" first'
      reason: Forbidden
---
# Source: tikv-operator/templates/deletion.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: release-tikv-operator-deletion-of-namespaces
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
spec:
  failurePolicy: Ignore  # Without the definition of TikvClusters, namespaces can still be deleted.
  paramKind: {apiVersion: tikv.org/v1alpha2, kind: TikvCluster}
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: ["*"], resources: [namespaces], operations: [DELETE]}
  validations:
    - expression: params.?status.?clusterID.orValue('') == '' || params.spec.deletionPolicy == 'Delete'
      messageExpression: >-
        'TikvCluster ' + params.metadata.name + ' has data: set its spec.deletionPolicy to "Delete" first'
      reason: Forbidden
---
# Source: tikv-operator/templates/deletion.yaml
# The deletion of a claim cannot be undone either: its volume goes as soon as the pod restarts.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: release-tikv-operator-deletion-of-claims
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
spec:
  failurePolicy: Ignore  # Without the definition of TikvClusters, claims can still be deleted.
  paramKind: {apiVersion: tikv.org/v1alpha2, kind: TikvCluster}
  matchConstraints:
    objectSelector:
      matchLabels: {app.kubernetes.io/managed-by: tikv-operator}
    resourceRules:
      - {apiGroups: [""], apiVersions: ["*"], resources: [persistentvolumeclaims], operations: [DELETE]}
  variables:
    - name: guarded
      expression: >-
        oldObject.metadata.labels[?'tikv.org/cluster'].orValue('') == params.metadata.name &&
        params.?status.?clusterID.orValue('') != '' && params.spec.deletionPolicy != 'Delete'
    - name: exempt
      expression: >-
        request.userInfo.username == 'system:serviceaccount:here:release-tikv-operator' ||
        oldObject.?status.?phase.orValue('') != 'Bound' ||
        oldObject.metadata.?annotations[?'tikv.org/retired'].hasValue() ||
        oldObject.metadata.?annotations[?'tikv.org/allow-deletion'].orValue('') == 'true'
  validations:
    - expression: "!variables.guarded || variables.exempt"
      messageExpression: >-
        'this claim holds data of TikvCluster ' + params.metadata.name +
        ': remove its instance with `kubectl tikv decommission`, or, to give up the data, first run `kubectl annotate -n ' +
        oldObject.metadata.namespace + ' pvc/' + oldObject.metadata.name + ' tikv.org/allow-deletion=true`'
      reason: Forbidden
---
# Source: tikv-operator/templates/deletion.yaml
# Deleting a CRD deletes its objects without asking any policy.  This one cannot look for clusters first, because a
# request without a namespace gets no parameters from namespaces.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: release-tikv-operator-deletion-of-crds
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [apiextensions.k8s.io], apiVersions: ["*"], resources: [customresourcedefinitions], operations: [DELETE]}
  matchConditions:
    - {name: ours, expression: oldObject.spec.group == 'tikv.org'}
  validations:
    - expression: oldObject.metadata.?annotations[?'tikv.org/allow-deletion'].orValue('') == 'true'
      messageExpression: >-
        'this would delete every ' + oldObject.spec.names.kind + ': once `kubectl get tikv -A` shows nothing, uninstall ' +
        'the operator or run `kubectl annotate crd/' + oldObject.metadata.name + ' tikv.org/allow-deletion=true`'
      reason: Forbidden
---
# Source: tikv-operator/templates/secret-guard.yaml
# A master key is worth all of a cluster's volumes, and its CA all of its clients' certificates.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: release-tikv-operator-secrets
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
spec:
  failurePolicy: Ignore  # Without the definition of TikvClusters, secrets can still be changed.
  paramKind: {apiVersion: tikv.org/v1alpha2, kind: TikvCluster}
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: ["*"], resources: [secrets], operations: [DELETE, UPDATE]}
  matchConditions:
    - name: guarded
      expression: >-
        oldObject.metadata.name in params.?status.?guardedSecrets.orValue([]) &&
        oldObject.metadata.?annotations[?'tikv.org/allow-deletion'].orValue('') != 'true'
  validations:
    - expression: request.operation != 'DELETE' || params.spec.deletionPolicy == 'Delete'
      messageExpression: >-
        'TikvCluster ' + params.metadata.name + ' needs this secret: to delete it anyway, first run `kubectl annotate -n ' +
        oldObject.metadata.namespace + ' secret/' + oldObject.metadata.name + ' tikv.org/allow-deletion=true`'
      reason: Forbidden
    - expression: request.operation != 'UPDATE' || object.?data[?'key'] == oldObject.?data[?'key']
      messageExpression: >-
        'the volumes or backups of TikvCluster ' + params.metadata.name +
        ' are encrypted with this key: to rotate it, create another secret, and name this one as spec.encryption.previousSecretName' +
        ' or spec.backup.previousEncryptionSecretName'
      reason: Forbidden
---
# Source: tikv-operator/templates/deletion.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: release-tikv-operator-deletion
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
spec:
  policyName: release-tikv-operator-deletion
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: ["a","b"]}]
---
# Source: tikv-operator/templates/deletion.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: release-tikv-operator-deletion-of-claims
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
spec:
  policyName: release-tikv-operator-deletion-of-claims
  validationActions: [Deny]
  paramRef: {selector: {}, parameterNotFoundAction: Allow}  # All clusters in the namespace.
  matchResources:
    namespaceSelector:
      matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: ["a","b"]}]
---
# Source: tikv-operator/templates/deletion.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: release-tikv-operator-deletion-of-crds
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
spec:
  policyName: release-tikv-operator-deletion-of-crds
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: ["a","b"]}]
---
# Source: tikv-operator/templates/deletion.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: release-tikv-operator-deletion-of-namespaces
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
spec:
  policyName: release-tikv-operator-deletion-of-namespaces
  validationActions: [Deny]
  paramRef: {selector: {}, parameterNotFoundAction: Allow}  # All clusters in the namespace.
  matchResources:
    namespaceSelector:
      matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: ["a","b"]}]
---
# Source: tikv-operator/templates/secret-guard.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: release-tikv-operator-secrets
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
spec:
  policyName: release-tikv-operator-secrets
  validationActions: [Deny]
  paramRef: {selector: {}, parameterNotFoundAction: Allow}  # All clusters in the namespace.
  matchResources:
    namespaceSelector:
      matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: ["a","b"]}]
---
# Source: tikv-operator/templates/tests/check.yaml
apiVersion: v1
kind: Pod
metadata:
  name: release-tikv-operator-check
  namespace: here
  labels:
    app.kubernetes.io/component: test
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-operator-check
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-operator-VERSION
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation  # `helm test --logs` needs the finished pod.
spec:
  restartPolicy: Never
  serviceAccountName: release-tikv-operator
  securityContext:
    runAsNonRoot: true
    seccompProfile: {type: RuntimeDefault}
  imagePullSecrets:
    - name: key
  containers:
    - name: check
      image: localhost/tikv-operator:VERSION
      imagePullPolicy: IfNotPresent
      args:
        - check
        - --namespaces=a,b
      resources:
        limits:
          memory: 128Mi
        requests:
          cpu: 20m
          memory: 32Mi
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
