{{- $archive := .Values.archive | default dict }}
{{- if $archive.url }}
{{- $name := include "synod.name" . }}
{{- if not (hasPrefix "s3://" $archive.url) }}
{{- if not (hasPrefix "/" $archive.url) }}{{ fail "archive.url must be s3://BUCKET/PATH or an absolute path" }}{{ end }}
{{- $_ := required "a directory as archive.url needs archive.existingClaim" $archive.existingClaim }}
{{- else if regexMatch "^s3://[^/]*[:@]|[?]" $archive.url }}
{{- fail "archive.url takes no credentials or options: put them into archive.existingSecret" }}
{{- end }}
{{- if and $archive.serviceAccountAnnotations $archive.existingServiceAccount }}
{{- fail "set only one of archive.serviceAccountAnnotations and archive.existingServiceAccount" }}
{{- end }}
{{- /* Not the Service: the archiver itself moves on from a server that is cut off. */}}
{{- $endpoints := list }}
{{- range until (min 3 .Values.replicas | max 1 | int) }}
{{- $endpoints = append $endpoints (printf "%s-%d.%s:2379" $name . (include "synod.domain" $)) }}
{{- end }}
{{- $resources := $archive.resources | default (fromYaml "{ requests: { cpu: 100m, memory: 512Mi }, limits: { memory: 512Mi } }") -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-archiver
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  replicas: {{ min 1 .Values.replicas }}
  strategy: { type: Recreate } # most volumes are attached to one node at a time
  selector:
    matchLabels: {{- include "synod.archiver" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "synod.archiver" . | nindent 8 }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- include "synod.archive.pod" . | nindent 6 }}
      containers:
        - name: archiver
          {{- include "synod.container" (dict "Values" (dict "image" .Values.image "resources" $resources)) | nindent 10 }}
          command:
            - synod
            - archive
            - run
            - {{ quote $archive.url }}
            - --secret-file=/etc/synod/secret/secret # it counts as root, and needs no certificate
            - --metrics={{ .Values.listenHost }}:2381
            {{- range $archive.flags }}
            - {{ quote . }}
            {{- end }}
          env:
            - { name: SYNOD_ENDPOINTS, value: {{ join "," $endpoints | quote }} }
            {{- include "synod.archive.env" $archive | trim | nindent 12 }}
          {{- with $archive.existingSecret }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          ports:
            - { name: metrics, containerPort: 2381 }
          volumeMounts:
            - { name: secret, mountPath: /etc/synod/secret, readOnly: true }
            {{- include "synod.archive.mounts" $archive | nindent 12 }}
      volumes:
        - { name: secret, secret: { secretName: {{ include "synod.secret" . | quote }}, defaultMode: 0440 } }
        {{- include "synod.archive.volumes" $archive | nindent 8 }}
{{- with $archive.serviceAccountAnnotations }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "synod.archive.account" $ }}
  labels: {{- include "synod.labels" $ | nindent 4 }}
  annotations: {{ toJson . }}
{{- end }}
{{- end }}
