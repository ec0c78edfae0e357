apiVersion: v1
kind: Service
metadata:
  name: {{ include "synod.name" . }}
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  selector: {{- include "synod.servers" . | nindent 4 }}
  ports:
    - { name: client, port: 2379 }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "synod.name" . }}-peers
  labels: {{- include "synod.servers" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # servers must find each other to become ready
  selector: {{- include "synod.servers" . | nindent 4 }}
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
    - { name: metrics, port: 2381 }
