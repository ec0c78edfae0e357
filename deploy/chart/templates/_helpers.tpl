{{/* Short enough for the names that Kubernetes derives: those of CronJobs end at 52 characters. */}}
{{- define "synod.name" -}}
{{ ternary .Release.Name (print "synod-" .Release.Name) (contains "synod" .Release.Name) | trunc 45 | trimSuffix "-" }}
{{- end }}

{{- define "synod.domain" -}}
{{ include "synod.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "synod.secret" -}}
{{ .Values.existingSecret | default (include "synod.name" .) }}
{{- end }}

{{- define "synod.labels" -}}
app.kubernetes.io/name: synod
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "synod.servers" -}}
{{ include "synod.labels" . }}
app.kubernetes.io/component: server
{{- end }}

{{/* What the pods of servers and backups share. */}}
{{- define "synod.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
  {{- range $name, $value := .Values.podSecurityContext }}
  {{ $name }}: {{ toJson $value }}
  {{- end }}
{{ pick .Values "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" | toYaml }}
{{- end }}

{{- define "synod.container" -}}
image: {{ required "Set image to the one that you built from deploy/Dockerfile" .Values.image | quote }}
resources: {{ toJson .Values.resources }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{- define "synod.claim" -}}
accessModes: [ReadWriteOnce]
resources: { requests: { storage: {{ .size }} } }
{{- with .className }}
storageClassName: {{ . | quote }}
{{- end }}
{{- end }}
