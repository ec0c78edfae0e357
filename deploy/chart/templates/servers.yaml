{{- $name := include "synod.name" . }}
{{- $domain := include "synod.domain" . }}
{{- /* The first three pods found the cluster, and only together: one that lost its volume joins the others. */}}
{{- $founders := list }}
{{- range until (min 3 .Values.replicas | int) }}
{{- $founders = append $founders (printf "%s-%d.%s:2380" $name . $domain) }}
{{- end }}
{{- $service := printf "%s.%s" $name .Release.Namespace }}
{{- $settings := dict
  "quorum" "majority"
  "name" "$(POD)"
  "my_addr" (print "$(POD)." $domain ":2379")
  "my_paxos" (print "$(POD)." $domain ":2380")
  "client_listen" (print .Values.listenHost ":2379")
  "paxos_listen" (print .Values.listenHost ":2380")
  "metrics_listen" (print .Values.listenHost ":2381")
  "allowed_hosts" (list "localhost" $name $service (print $service ".svc") (print $service ".svc." .Values.clusterDomain))
  "data_dir" "/var/lib/synod/data"
  "secret_file" "/etc/synod/secret/secret"
}}
{{- if .Values.users }}
{{- $_ := set $settings "root_password_file" "/etc/synod/secret/root-password" }}
{{- else if not .Values.tls.clientCertificates }}
{{- $_ := set $settings "open_to_all" "true" }}
{{- end }}
{{- if .Values.tls.secretName }}
{{- $_ := merge $settings (dict "cert" "/etc/synod/tls/tls.crt" "key" "/etc/synod/tls/tls.key") }}
{{- end }}
{{- if .Values.tls.clientCertificates }}
{{- $_ := required "tls.clientCertificates needs tls.secretName" .Values.tls.secretName }}
{{- $_ := set $settings "client_ca" "/etc/synod/tls/ca.crt" }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-peers
  podManagementPolicy: Parallel # no pod is ready alone
  updateStrategy:
    type: {{ include "synod.updateType" . }}
    {{- /* OnDelete forbids this field, and Helm can remove only what it has set. */}}
    {{- $rolling := merge dict ((.Values.updateStrategy).rollingUpdate | default dict) (dict "partition" 0) }}
    rollingUpdate: {{ eq (include "synod.updateType" .) "OnDelete" | ternary "null" (toJson $rolling) }}
  selector:
    matchLabels: {{- include "synod.servers" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "synod.servers" . | nindent 8 }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- include "synod.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 35 # preStop, and the usual 30
      affinity: {{ include "synod.affinity" . }}
      topologySpreadConstraints:
        {{- range $key, $otherwise := dict "kubernetes.io/hostname" "DoNotSchedule" "topology.kubernetes.io/zone" "ScheduleAnyway" }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ $otherwise }}
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{- include "synod.servers" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: synod
          {{- include "synod.container" . | nindent 10 }}
          command:
            - sh
            - -c
            - |
              {{- range $pod, $priority := .Values.coordinatorPriorities }}
              case $POD in *-{{ $pod }}) export SYNOD_COORDINATOR_PRIORITY={{ toString $priority | squote }} ;; esac
              {{- end }}
              mark=/etc/synod/founded/founded # see founded.yaml
              if [ ! -e $mark ] && [ -e ${mark%/*}/kept ]; then mark=${mark%/*}/kept; fi
              if [ -e $mark ]; then export SYNOD_FOUNDED_FILE=$mark; fi
              {{- if not .Values.skipFoundedMark }}
              export SYNOD_FOUNDED_FILE="${SYNOD_FOUNDED_FILE:-$mark}" # so that `synod status` tells of a missing mark
              {{- end }}
              case $POD in
                *-0) exec synod server --replica "$FOUNDERS" ;;
                {{- /* With join they help to found the cluster as well, and can also enter one that began with fewer pods. */}}
                {{- range $index, $own := rest $founders }}
                *-{{ add1 $index }}) exec synod server --join {{ without $founders $own | join "," | quote }} ;;
                {{- end }}
                *) exec synod server --join "$FOUNDERS" ;;
              esac
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: FOUNDERS, value: {{ join "," $founders | quote }} }
            - { name: ETCDCTL_ENDPOINTS, value: "localhost:2379" } # for kubectl exec
            {{- range $setting, $value := mergeOverwrite $settings .Values.settings }}
            - name: SYNOD_{{ snakecase $setting | upper }}
              value: {{ kindIs "float64" $value | ternary (toJson $value) (join "," $value) | quote }}
            {{- end }}
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          # Half an hour to read the data. Later only a hung process is restarted: that helps none that waits for a quorum or for data.
          {{- $alive := dict "path" "/livez?exclude=serializable_read" "port" "metrics" | toJson }}
          startupProbe: { httpGet: {{ $alive }}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 900 }
          livenessProbe: { httpGet: {{ $alive }}, periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: metrics }, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 3 }
          # The Service still sends clients to a pod for a moment after its deletion, and a stopped server would refuse them.
          lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
          volumeMounts:
            - { name: data, mountPath: /var/lib/synod }
            - { name: secret, mountPath: /etc/synod/secret, readOnly: true }
            - { name: founded, mountPath: /etc/synod/founded, readOnly: true }
            {{- if .Values.tls.secretName }}
            - { name: tls, mountPath: /etc/synod/tls, readOnly: true }
            {{- end }}
      volumes:
        - { name: secret, secret: { secretName: {{ include "synod.secret" . | quote }}, defaultMode: 0440 } }
        - { name: founded, configMap: { name: {{ $name }}-founded, optional: true } }
        {{- with .Values.tls.secretName }}
        - { name: tls, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: {{- include "synod.claim" .Values.storage | nindent 8 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "synod.servers" . | nindent 6 }}
