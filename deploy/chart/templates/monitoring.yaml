{{- $name := include "synod.name" . }}
{{- $labels := merge (include "synod.labels" . | fromYaml) .Values.monitoring.labels }}
{{- if .Values.monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{- include "synod.servers" . | nindent 6 }}
  endpoints:
    - port: metrics
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ $name }}-etcd } # etcd's dashboards and alerts look for "etcd"
{{- if (.Values.archive).url }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}-archiver
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{- include "synod.archiver" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ $name }}-archiver }
{{- end }}
{{- end }}
{{- if .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
{{- $rules := .Files.Get "alerts.yaml" }}
{{- if (.Values.archive).url }}
{{- $rules = print $rules (.Files.Get "archive-alerts.yaml" | splitList "groups:\n" | last) }}
{{- if not (include "synod.archive.verifySchedule" .) }}
{{- $rules = splitList "  - name: synod-archive-verify\n" $rules | first }}
{{- end }}
{{- $rules = replace `cronjob=~".*synod.*-verify"` (printf `cronjob="%s-verify",namespace="%s"` $name .Release.Namespace) $rules }}
{{- $rules = replace "> 50 * 3600" (printf "> %v * 3600" ((.Values.archive.verify).alertAfterHours | default 50)) $rules }}
{{- end }}
{{- if .Values.monitoring.serviceMonitor }}
{{- /* The pods of another release must not hide that these are gone. */}}
{{- $rules = replace `absent(up{job=~".*synod.*",job!~".*archiver"})` (printf `absent(up{job="%s-etcd",namespace="%s"})` $name .Release.Namespace) $rules }}
{{- $rules = replace `absent(up{job=~".*archiver"})` (printf `absent(up{job="%s-archiver",namespace="%s"})` $name .Release.Namespace) $rules }}
{{- end }}
spec: {{- $rules | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{ merge dict $labels (dict "grafana_dashboard" "1") | toJson }}
data:
  synod.json: {{ .Files.Get "dashboard.json" | toJson }}
{{- end }}
