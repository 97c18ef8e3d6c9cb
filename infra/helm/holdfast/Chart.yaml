apiVersion: v2
name: holdfast
description: A distributed, fault-tolerant key-value store for plain HTTP and JSON
type: application
version: 0.2.0
appVersion: 0.2.0
kubeVersion: '>=1.29.0-0'
keywords: [database, key-value, raft]
annotations:
  artifacthub.io/license: Apache-2.0
