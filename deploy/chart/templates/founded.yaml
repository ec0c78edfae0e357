{{- /*
Lets the servers found a cluster only once. A job marks a ConfigMap when the cluster serves, and the servers take that mark as their
founded_file. The job is no hook, which would hold `helm install` until a pod is ready.

Either of two keys is a mark. Helm does not know `founded`, so a rollback keeps it. It writes `kept` itself, so `--force` keeps that.
Each revision has its own job, which sets `founded` again.
*/}}
{{- if not .Values.skipFoundedMark }}
{{- $name := print (include "synod.name" .) "-founded" }}
{{- $metadata := dict "name" $name "labels" (include "synod.labels" . | fromYaml) | toJson }}
{{- $pod := include "synod.founded" . -}}
apiVersion: v1
kind: ConfigMap
metadata: {{ $metadata }}
{{- $present := lookup "v1" "ConfigMap" .Release.Namespace $name }}
{{- if or ($present.data).founded ($present.binaryData).kept }}
# Not in `data`: a rollback removes the whole map.
binaryData: { kept: {{ b64enc "The cluster was founded before this upgrade." }} }
{{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{ $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{ $metadata }}
rules:
  - { apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}], verbs: [patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{ $metadata }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }} }
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ print $pod .Release.Revision | sha256sum | trunc 8 }} # a Job cannot be changed, only replaced
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  template: {{- $pod | nindent 4 }}
{{- end }}

{{- define "synod.founded" -}}
{{- $name := include "synod.name" . }}
{{- $resources := fromYaml "{ requests: { cpu: 10m, memory: 128Mi }, limits: { cpu: 100m, memory: 128Mi } }" -}}
metadata:
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  {{- include "synod.pod" . | nindent 2 }}
  serviceAccountName: {{ $name }}-founded
  restartPolicy: OnFailure
  containers:
    - name: mark
      {{- include "synod.container" (dict "Values" (dict "image" .Values.image "resources" $resources)) | nindent 6 }}
      command:
        - synod
        - __mark-bootstrapped
        - http://{{ $name }}-0.{{ include "synod.domain" . }}:2381/readyz
        - https://kubernetes.default.svc/api/v1/namespaces/{{ .Release.Namespace }}/configmaps/{{ $name }}-founded
        - /etc/synod/account/token
      env:
        - { name: NODE_EXTRA_CA_CERTS, value: /etc/synod/account/ca.crt }
      volumeMounts:
        - { name: account, mountPath: /etc/synod/account, readOnly: true }
  volumes:
    - name: account
      projected:
        sources: [{ serviceAccountToken: { path: token } }, { configMap: { name: kube-root-ca.crt } }]
{{- end }}
