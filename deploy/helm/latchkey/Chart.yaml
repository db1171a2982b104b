apiVersion: v2
name: latchkey
description: Distributed locks, leader election and live configuration, replicated by Raft
type: application
version: 2.0.0
appVersion: 2.0.0
kubeVersion: '>=1.25.0-0'
