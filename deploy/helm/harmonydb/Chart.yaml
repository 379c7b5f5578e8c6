apiVersion: v2
name: harmonydb
description: A replicated key-value database with etcd's v3 API
type: application
version: 0.11.0
appVersion: "0.11.0"
kubeVersion: ">=1.25.0-0"
