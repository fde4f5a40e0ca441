apiVersion: v2
name: tikv-cluster
description: A TiKV cluster, run by the tikv-operator
type: application
version: 0.3.0
appVersion: 0.3.0
kubeVersion: ">=1.30.0-0"
keywords: [tikv, database, key-value]
annotations:
  artifacthub.io/license: Apache-2.0
