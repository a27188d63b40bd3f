{{- include "trefoil.checkRenamed" . }}
{{- if include "trefoil.hasServer" . }}
{{- include "trefoil.check" . }}
{{- if eq .Values.mode "single" }}
{{ include "trefoil.workload" (dict "root" . "role" "trefoil" "targets" "" "replicas" .Values.replicas "resources" .Values.resources "isStored" true) }}
{{- else }}
{{- range $role, $pods := .Values.roles }}
---
{{ include "trefoil.workload" (merge (dict "root" $ "role" $role "targets" $role "isStored" (eq $role "ingester")) (deepCopy $pods)) }}
{{- end }}
{{- end }}
{{- end }}
{{- if not (or (include "trefoil.hasServer" .) (include "trefoil.hasAgent" .)) }}
{{- fail "server.enabled and agent.enabled are both false; turn one of them on" }}
{{- end }}
