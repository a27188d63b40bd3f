{{- if and (include "trefoil.hasServer" .) (.Values.serviceAliases).enabled }}
{{- $own := include "trefoil.name" . }}
{{- range $name, $numbers := .Values.serviceAliases.services }}
{{- if has $name (list $own (print $own "-members") (print $own "-receivers") (include "trefoil.agent.name" $)) }}
{{- fail (printf "serviceAliases.services: the chart itself uses the name %s; remove the alias, or install the release under another name" $name) }}
{{- end }}
{{- $ports := list }}
{{- range $number := $numbers }}
{{- $same := list }}
{{- range (include "trefoil.ports" $ | fromYaml).ports }}
{{- if eq (int .port) (int $number) }}{{ $same = append $same . }}{{ end }}
{{- end }}
{{- $ports = concat $ports ($same | default (list (dict "name" (printf "http-%d" (int $number)) "port" $number "target" "http"))) }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ quote $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "trefoil.labels" $ | nindent 4 }}
    app.kubernetes.io/component: alias
spec: {{ include "trefoil.serviceTargets" (dict "root" $ "ports" $ports) | trim | nindent 2 }}
{{- end }}
{{- end }}
