apiVersion: v2
name: synod
description: A replicated, durable, linearizable key-value store that speaks etcd's API
version: 0.10.0
appVersion: 0.10.0
