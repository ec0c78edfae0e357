{{- if .Values.backup.schedule }}
{{- $name := include "synod.name" . }}
{{- if lt (int .Values.backup.keep) 1 }}{{ fail "backup.keep must be 1 or more" }}{{ end -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 3600 # or a job that hangs would hold back all later ones
      template:
        metadata:
          labels: {{- include "synod.labels" . | nindent 12 }}
        spec:
          {{- include "synod.pod" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "synod.container" . | nindent 14 }}
              command: [synod, backup, /backups, --name={{ $name }}, --keep={{ int .Values.backup.keep }}]
              env:
                - { name: SYNOD_ENDPOINTS, value: "{{ $name }}:2379" }
                - { name: SYNOD_SECRET_FILE, value: /etc/synod/secret/secret }
              volumeMounts:
                - { name: backups, mountPath: /backups }
                - { name: secret, mountPath: /etc/synod/secret, readOnly: true }
          volumes:
            - { name: backups, persistentVolumeClaim: { claimName: {{ .Values.backup.existingClaim | default (print $name "-backups") | quote }} } }
            - { name: secret, secret: { secretName: {{ include "synod.secret" . | quote }}, defaultMode: 0440 } }
{{- if not .Values.backup.existingClaim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}-backups
  labels: {{- include "synod.labels" . | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
spec: {{- include "synod.claim" .Values.backup | nindent 2 }}
---
{{- $bind := include "synod.bind" . }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-bind-{{ sha256sum $bind | trunc 8 }} # a Job cannot be changed, only replaced
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  template: {{- $bind | nindent 4 }}
{{- end }}
{{- end }}

{{- /* Most storage classes bind a claim only once a pod uses it, and `helm --wait` would wait for the first backup. */}}
{{- define "synod.bind" -}}
metadata:
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  {{- include "synod.pod" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: bind
      {{- include "synod.container" . | nindent 6 }}
      command: [sh, -c, test -w /backups]
      volumeMounts:
        - { name: backups, mountPath: /backups }
  volumes:
    - { name: backups, persistentVolumeClaim: { claimName: {{ include "synod.name" . }}-backups } }
{{- end }}
