{{- /* Objects of the user. Texts may be templates. */}}
{{- range .Values.extraObjects }}
{{- range regexSplit "(?m)^--- *$" (tpl (ternary . (toYaml .) (kindIs "string" .)) $) -1 }}
{{- $object := fromYaml . }}
{{- $isOperators := hasPrefix "monitoring.coreos.com/" (toString $object.apiVersion) }}
---
{{- with and $isOperators (include "trefoil.afterDefinition" (dict "root" $ "kind" (toString $object.kind))) }}
{{- $metadata := dict "annotations" (fromYaml .) "labels" (dict "app.kubernetes.io/managed-by" $.Release.Service) }}
{{ merge $object (dict "metadata" $metadata) | toYaml }}
{{- else }}
{{ . }}
{{- end }}
{{- end }}
{{- end }}
