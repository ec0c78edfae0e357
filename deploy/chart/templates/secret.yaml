{{- if not .Values.existingSecret }}
{{- $name := include "synod.name" . }}
{{- $kept := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "synod.labels" . | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep } # as the volumes are
data:
  secret: {{ get $kept "secret" | default (randAlphaNum 48 | b64enc) | quote }}
  root-password: {{ get $kept "root-password" | default (randAlphaNum 24 | b64enc) | quote }}
{{- end }}
