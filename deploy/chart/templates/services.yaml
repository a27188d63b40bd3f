{{- /* Selector and ports of a Service for clients. Expects root and ports. A port leads to its `target`, or else to its name. */}}
{{- define "trefoil.serviceTargets" -}}
{{- range $field := list "ipFamilyPolicy" "ipFamilies" }}
{{- with get $.root.Values.service $field }}
{{ dict $field . | toYaml }}
{{- end }}
{{- end }}
selector:
  {{- include "trefoil.selector" .root | nindent 2 }}
  app.kubernetes.io/component: {{ ternary "trefoil" "gateway" (eq .root.Values.mode "single") }}
ports:
  {{- range .ports }}
  {{- $target := .target | default .name }}
  {{- /* Gateways, ingress controllers and service meshes read from it that pods speak TLS. */}}
  {{- $tls := and (include "trefoil.isTls" $.root) (has $target (list "http" "otlp-http" "jaeger-http" "zipkin")) }}
  - {name: {{ quote .name }}, port: {{ .port }}, targetPort: {{ quote $target }}{{ include "trefoil.protocol" . }}{{ if $tls }}, appProtocol: https{{ end }}}
  {{- end }}
{{- end }}
{{- if include "trefoil.hasServer" . }}
{{- /* Only `extraPorts` opens further ports outside the cluster. Not every load balancer can have both TCP and UDP either. */}}
{{- $ports := list }}
{{- $internal := list }}
{{- range (include "trefoil.ports" . | fromYaml).ports }}
{{- if and .isDerived (include "trefoil.isExternal" $) }}{{ $internal = append $internal . }}{{ else }}{{ $ports = append $ports . }}{{ end }}
{{- end }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "trefoil.name" . | quote }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "trefoil.labels" . | nindent 4 }}
    app.kubernetes.io/component: clients
    {{- with .Values.service.labels }}{{ toYaml . | nindent 4 }}{{ end }}
  {{- with .Values.service.annotations }}
  annotations: {{ toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- range $field := list "loadBalancerClass" "loadBalancerIP" "loadBalancerSourceRanges" "externalTrafficPolicy" "trafficDistribution" }}
  {{- with get $.Values.service $field }}
  {{- dict $field . | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  {{- include "trefoil.serviceTargets" (dict "root" . "ports" $ports) | trim | nindent 2 }}
{{- with $internal }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "trefoil.name" $ }}-receivers
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "trefoil.labels" $ | nindent 4 }}
    app.kubernetes.io/component: receivers
spec: {{ include "trefoil.serviceTargets" (dict "root" $ "ports" .) | trim | nindent 2 }}
{{- end }}
---
# Names and addresses of the pods. Pods that are not ready must find each other, too. With two IP families, each would be listed twice.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "trefoil.name" . }}-members
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "trefoil.labels" . | nindent 4 }}
    app.kubernetes.io/component: members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "trefoil.selector" . | nindent 4 }}
  ports:
    - {name: http, port: 3100, targetPort: http{{ if include "trefoil.isTls" . }}, appProtocol: https{{ end }}}
    {{- if include "trefoil.isCluster" . }}
    # Pods encrypt these connections themselves. By its name, Istio would take the first port for HTTP/2.
    - {name: grpc, port: 9095, targetPort: grpc, appProtocol: tcp}
    - {name: gossip, port: 7946, targetPort: gossip, appProtocol: tcp}
    {{- end }}
{{- end }}
