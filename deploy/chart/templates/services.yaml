{{- if include "trefoil.hasServer" . }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "trefoil.name" . }}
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
  selector:
    {{- include "trefoil.selector" . | nindent 4 }}
    app.kubernetes.io/component: {{ ternary "trefoil" "gateway" (eq .Values.mode "single") }}
  ports:
    {{- /* Gateways and ingress controllers read from it that pods speak TLS. */}}
    {{- $protocol := ternary ", appProtocol: https" "" (eq "true" (include "trefoil.isTls" .)) }}
    - {name: http, port: 3100, targetPort: http{{ $protocol }}}
    - {name: otlp-http, port: 4318, targetPort: otlp-http{{ $protocol }}}
    - {name: otlp-grpc, port: 4317, targetPort: otlp-grpc}
---
# Names and addresses of the pods. Pods that are not ready must find each other, too.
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
    - {name: http, port: 3100, targetPort: http}
    {{- if include "trefoil.isCluster" . }}
    - {name: grpc, port: 9095, targetPort: grpc}
    - {name: gossip, port: 7946, targetPort: gossip}
    {{- end }}
{{- end }}
