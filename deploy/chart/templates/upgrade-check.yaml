{{- /*
Refuses an upgrade that would stop a ready pod while another is down. Kubernetes restarts the pods from the last to the
first, and waits only for those that it has restarted; no PodDisruptionBudget binds it. So pods may be down only at the
end of the list, where an upgrade mends them first. Reading the pods needs no image, certificate or login.
*/}}
{{- $isSkipped := has (toString .Values.skipUpgradeCheck) (list "true" (toString .Release.Revision)) }}
{{- if and .Release.IsUpgrade (not $isSkipped) (ne (include "synod.updateType" .) "OnDelete") }}
{{- $skip := printf "To upgrade anyway, this once: --set skipUpgradeCheck=%d" .Release.Revision }}
{{- $down := list }}
{{- $nodes := dict }}
{{- range until (int .Values.replicas) }}
  {{- $name := printf "%s-%d" (include "synod.name" $) . }}
  {{- $pod := lookup "v1" "Pod" $.Release.Namespace $name }}
  {{- $isReady := false }}
  {{- range dig "status" "conditions" list $pod }}
    {{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}{{ $isReady = true }}{{ end }}
  {{- end }}
  {{- if not $isReady }}
    {{- $down = append $down $name }}
  {{- else if $down }}
    {{- fail (printf "Not ready: %s. This upgrade would stop %s too, which can end the quorum. Mend the cluster first. If that takes this upgrade, add --set updateStrategy.type=OnDelete, and delete the pods that are down. %s" (join ", " $down) $name $skip) }}
  {{- else if and (hasKey $nodes $pod.spec.nodeName) (not $.Values.shareNodes) }}
    {{- fail (printf "%s and %s share the node %s. After this upgrade one of them would wait for a node of its own. Move it first, or add --set shareNodes=true. %s" (get $nodes $pod.spec.nodeName) $name $pod.spec.nodeName $skip) }}
  {{- else }}
    {{- $_ := set $nodes $pod.spec.nodeName $name }}
  {{- end }}
{{- end }}
{{- end }}
