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

{{- define "synod.archiver" -}}
{{ include "synod.labels" . }}
app.kubernetes.io/component: archiver
{{- end }}

{{/* `--reuse-values` leaves out the defaults that an earlier chart lacked, so no new value may rely on values.yaml. */}}
{{- define "synod.updateType" -}}
{{ (.Values.updateStrategy).type | default "RollingUpdate" }}
{{- end }}

{{/* The user's affinity, and one server at most on each node. A spread alone gives way when a node is drained. */}}
{{- define "synod.affinity" -}}
{{- $affinity := deepCopy (.Values.affinity | default dict) }}
{{- if not .Values.shareNodes }}
{{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $own := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "synod.servers" . | fromYaml)) }}
{{- $terms := append (dig "podAntiAffinity" $required list $affinity) $own }}
{{- $_ := mergeOverwrite $affinity (dict "podAntiAffinity" (dict $required $terms)) }}
{{- end }}
{{- toJson $affinity }}
{{- end }}

{{/* What the pods of servers, backups and the archiver share. */}}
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
