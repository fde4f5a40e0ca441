apiVersion: v2
name: tikv-operator
description: Runs TiKV clusters on Kubernetes - bootstraps, scales, upgrades and repairs them
type: application
version: 0.3.0
appVersion: 0.3.0
kubeVersion: ">=1.30.0-0"
keywords: [tikv, database, key-value, operator]
annotations:
  artifacthub.io/license: Apache-2.0
  artifacthub.io/operator: "true"
