{{- $archive := .Values.archive | default dict }}
{{- if $archive.url }}
{{- $name := include "synod.name" . }}
{{- if not (hasPrefix "s3://" $archive.url) }}
{{- if not (hasPrefix "/" $archive.url) }}{{ fail "archive.url must be s3://BUCKET/PATH or an absolute path" }}{{ end }}
{{- $_ := required "a directory as archive.url needs archive.existingClaim" $archive.existingClaim }}
{{- else if regexMatch "^s3://[^/]*[:@]|[?]" $archive.url }}
{{- fail "archive.url takes no credentials or options: put them into archive.existingSecret" }}
{{- else }}
{{- $_ := required "S3 needs archive.existingSecret" $archive.existingSecret }}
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
      {{- include "synod.pod" . | nindent 6 }}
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
          {{- with $archive.existingSecret }}
            - { name: AWS_SHARED_CREDENTIALS_FILE, value: /etc/synod/aws/credentials }
            - { name: AWS_CONFIG_FILE, value: /etc/synod/aws/config }
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          ports:
            - { name: metrics, containerPort: 2381 }
          volumeMounts:
            - { name: secret, mountPath: /etc/synod/secret, readOnly: true }
            {{- if $archive.existingSecret }}
            - { name: aws, mountPath: /etc/synod/aws, readOnly: true }
            {{- end }}
            {{- if hasPrefix "/" $archive.url }}
            - { name: archive, mountPath: {{ quote $archive.url }} }
            {{- end }}
      volumes:
        - { name: secret, secret: { secretName: {{ include "synod.secret" . | quote }}, defaultMode: 0440 } }
        {{- with $archive.existingSecret }}
        - { name: aws, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
        {{- end }}
        {{- if hasPrefix "/" $archive.url }}
        - { name: archive, persistentVolumeClaim: { claimName: {{ quote $archive.existingClaim }} } }
        {{- end }}
{{- end }}
