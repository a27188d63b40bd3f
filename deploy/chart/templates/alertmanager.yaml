{{- if include "trefoil.hasServer" . }}
{{- with .Values.alertmanager }}
{{- $config := deepCopy . }}
{{- /* Watchdog always fires. Unless a route names it, it must reach neither the default receiver nor a catch-all route. */}}
{{- if and .route (contains "general-alerts.yaml" (include "trefoil.clusterRuleFiles" $)) (not (contains "Watchdog" (toJson .route))) }}
{{- $route := dict "receiver" "trefoil-unrouted-watchdog" "matchers" (list `alertname="Watchdog"` `severity="none"`) }}
{{- $routes := .route.routes | default list }}
{{- /* A route for severity="none" may be meant for it, and so comes first. */}}
{{- $namesSeverity := regexMatch `severity[^,]*\bnone\b` (toJson $routes) }}
{{- $_ := set $config.route "routes" (ternary (append $routes $route) (prepend $routes $route) $namesSeverity) }}
{{- $_ := set $config "receivers" (append (.receivers | default list) (dict "name" $route.receiver)) }}
{{- end }}
# A secret, because receivers have passwords.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "trefoil.name" $ }}-alertmanager
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "trefoil.labels" $ | nindent 4 }}
type: Opaque
stringData:
  alertmanager.yml: | {{ toYaml $config | nindent 4 }}
{{- end }}
{{- end }}
