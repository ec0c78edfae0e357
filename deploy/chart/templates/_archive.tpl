{{/* What the archiver and the job that verifies its archive share: how they reach the bucket. */}}

{{- define "synod.archive.account" -}}
{{- $archive := .Values.archive }}
{{- if $archive.serviceAccountAnnotations }}
{{- include "synod.name" . }}-archiver
{{- else }}
{{- $archive.existingServiceAccount | default "" }}
{{- end }}
{{- end }}

{{- define "synod.archive.pod" -}}
{{ include "synod.pod" . }}
{{- with include "synod.archive.account" . }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "synod.archive.env" -}}
{{- $env := dict "TMPDIR" "/tmp" }}
{{- if .existingSecret }}
{{- $_ := set $env "AWS_SHARED_CREDENTIALS_FILE" "/etc/synod/aws/credentials" }}
{{- $_ := set $env "AWS_CONFIG_FILE" "/etc/synod/aws/config" }}
{{- end }}
{{- range $name, $value := mergeOverwrite $env (.env | default dict) }}
- { name: {{ quote $name }}, value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }} }
{{- end }}
{{- end }}

{{- define "synod.archive.mounts" -}}
- { name: tmp, mountPath: /tmp }
{{- if .existingSecret }}
- { name: aws, mountPath: /etc/synod/aws, readOnly: true }
{{- end }}
{{- if hasPrefix "/" .url }}
- { name: archive, mountPath: {{ quote .url }}, readOnly: {{ .isReadOnly | default false }} }
{{- end }}
{{- end }}

{{- define "synod.archive.volumes" -}}
- { name: tmp, emptyDir: {} }
{{- with .existingSecret }}
- { name: aws, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
{{- end }}
{{- if hasPrefix "/" .url }}
- { name: archive, persistentVolumeClaim: { claimName: {{ quote .existingClaim }} } }
{{- end }}
{{- end }}

{{/* Empty if nothing is to be verified. */}}
{{- define "synod.archive.verifySchedule" -}}
{{- if (.Values.archive).url }}
{{- dig "schedule" "17 5 * * *" (.Values.archive.verify | default dict) }}
{{- end }}
{{- end }}
