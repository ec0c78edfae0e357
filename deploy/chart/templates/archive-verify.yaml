{{- if include "synod.archive.verifySchedule" . }}
{{- $archive := .Values.archive }}
{{- $verify := $archive.verify | default dict -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "synod.name" . }}-verify
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  schedule: {{ include "synod.archive.verifySchedule" . | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 43200 # or a job that hangs would hold back all later ones
      backoffLimit: 1 # retention may delete an object while the first attempt reads
      template:
        metadata:
          labels: {{- include "synod.labels" . | nindent 12 }}
          annotations: {{ toJson .Values.podAnnotations }}
        spec:
          {{- include "synod.archive.pod" . | nindent 10 }}
          restartPolicy: Never
          {{- if hasPrefix "/" $archive.url }}
          affinity: # most volumes are attached to one node at a time
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector:
                    matchLabels: {{- include "synod.archiver" . | nindent 22 }}
          {{- end }}
          containers:
            - name: verify
              {{- $resources := $verify.resources | default .Values.resources }}
              {{- include "synod.container" (dict "Values" (dict "image" .Values.image "resources" $resources)) | nindent 14 }}
              command:
                - synod
                - archive
                - verify
                - {{ quote $archive.url }}
                {{- if $verify.identitySecret }}
                - --identity=/etc/synod/identity/key.txt
                {{- end }}
              env: {{- include "synod.archive.env" $archive | trim | nindent 16 }}
              {{- with $archive.existingSecret }}
              envFrom:
                - secretRef: { name: {{ quote . }} }
              {{- end }}
              volumeMounts:
                {{- include "synod.archive.mounts" (merge (dict "isReadOnly" true) $archive) | nindent 16 }}
                {{- if $verify.identitySecret }}
                - { name: identity, mountPath: /etc/synod/identity, readOnly: true }
                {{- end }}
          volumes:
            {{- include "synod.archive.volumes" $archive | nindent 12 }}
            {{- with $verify.identitySecret }}
            - { name: identity, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
            {{- end }}
{{- end }}
