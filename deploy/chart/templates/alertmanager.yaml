{{- if include "trefoil.hasServer" . }}
{{- with .Values.alertmanager }}
{{- $config := deepCopy . }}
{{- /* Watchdog always fires. Unless a route takes it, it must not reach the default receiver, which may page somebody. */}}
{{- if and .route (contains "general-alerts.yaml" (include "trefoil.clusterRuleFiles" $)) (not (contains "Watchdog" (toJson .route))) }}
{{- $route := dict "receiver" "trefoil-unrouted-watchdog" "matchers" (list `alertname="Watchdog"` `severity="none"`) }}
{{- $_ := set $config.route "routes" (append (.route.routes | default list) $route) }}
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
