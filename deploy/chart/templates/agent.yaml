{{- if include "trefoil.hasAgent" . }}
{{- include "trefoil.agent.check" . }}
{{- $agent := .Values.agent }}
{{- $name := include "trefoil.agent.name" . }}
{{- $hasHost := include "trefoil.agent.hasHost" . }}
{{- $hasHostMetrics := eq "true" (include "trefoil.agent.value" (list . "hostMetrics.enabled")) }}
{{- $bufferPath := include "trefoil.agent.value" (list . "diskBuffer.hostPath") }}
{{- $config := include "trefoil.agent.config" . }}
{{- $ports := (include "trefoil.agent.ports" . | fromYaml).ports }}
{{- $tokens := dict "token" (include "trefoil.agent.tokenSecret" .) "metrics-token" (include "trefoil.tokenSecret" (list . "metrics")) }}
{{- /* Folders of the node that are read, by the name of their volume: where they are, and where the agent sees them. */}}
{{- $folders := dict }}
{{- if $hasHost }}
{{- if $agent.logs.enabled }}{{ $_ := set $folders "logs" (list "/var/log/pods" "/var/log/pods") }}{{ end }}
{{- with and $agent.logs.enabled $agent.logs.dockerDirectory }}{{ $_ := set $folders "docker-logs" (list . .) }}{{ end }}
{{- if $hasHostMetrics }}{{ $_ := set $folders "root" (list "/" "/host/root") }}{{ end }}
{{- if or $hasHostMetrics $agent.containers.enabled }}
{{- $_ := set $folders "proc" (list "/proc" "/host/proc") }}
{{- $_ := set $folders "sys" (list "/sys" "/host/sys") }}
{{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "trefoil.agent.labels" . | nindent 4 }}
data:
  agent.yaml: | {{ $config | nindent 4 }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "trefoil.agent.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{ include "trefoil.agent.selector" . | nindent 6 }}
  # The old agent ends before the new one starts: they have one disk buffer, and one name in their group.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: {{ $agent.maxUnavailable }}}
  template:
    metadata:
      labels:
        {{- include "trefoil.agent.labels" . | nindent 8 }}
        {{- with $agent.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        checksum/config: {{ sha256sum $config }}
        {{- with $agent.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      serviceAccountName: {{ include "trefoil.agent.serviceAccount" . | quote }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      {{- if $agent.podSecurityContext }}
      securityContext: {{ toYaml $agent.podSecurityContext | nindent 8 }}
      {{- else if $hasHost }}
      # Only root may read the logs of pods.
      securityContext: {runAsUser: 0, runAsGroup: 0, seccompProfile: {type: RuntimeDefault}}
      {{- else }}
      securityContext: {{ include "trefoil.podSecurityContext" . | nindent 8 }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{ toYaml . | nindent 8 }}
      {{- end }}
      nodeSelector: {{ merge (deepCopy ($agent.nodeSelector | default dict)) (dict "kubernetes.io/os" "linux") | toYaml | nindent 8 }}
      affinity: {{ include "trefoil.agent.affinity" . | nindent 8 }}
      {{- range $key := list "priorityClassName" "tolerations" }}
      {{- with get $agent $key }}
      {{- dict $key . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      containers:
        - name: agent
          image: {{ include "trefoil.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [agent, -config.file=/etc/trefoil/agent.yaml, -config.expand-env=true]
          env:
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            {{- with $agent.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with $agent.extraEnvFrom }}
          envFrom: {{ toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - {name: http, containerPort: 9080}
            {{- range $ports }}
            {{- $isOnHost := and $agent.otlp.enabled $agent.otlp.hostPorts (has .name (list "otlp-grpc" "otlp-http")) }}
            - {name: {{ quote .name }}, containerPort: {{ .port }}{{ include "trefoil.protocol" . }}{{ if $isOnHost }}, hostPort: {{ .port }}{{ end }}}
            {{- end }}
          startupProbe: {httpGet: {path: /ready, port: http}, periodSeconds: 2, failureThreshold: 150}
          readinessProbe: {httpGet: {path: /ready, port: http}, periodSeconds: 10, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /ready, port: http}, periodSeconds: 20, timeoutSeconds: 10, failureThreshold: 6}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          resources: {{ toYaml $agent.resources | nindent 12 }}
          volumeMounts:
            - {name: config, mountPath: /etc/trefoil, readOnly: true}
            - {name: data, mountPath: /data}
            {{- range $volume, $paths := $folders }}
            {{- /* Disks and cgroups are mounted below these while the agent runs. */}}
            {{- $propagation := ternary ($agent.mountPropagation | default "HostToContainer") "None" (has $volume (list "root" "sys")) }}
            - {name: {{ $volume }}, mountPath: {{ last $paths }}, readOnly: true, mountPropagation: {{ $propagation }}}
            {{- end }}
            {{- range $volume, $secret := $tokens }}
            {{- if $secret }}
            - {name: {{ $volume }}, mountPath: /etc/trefoil-{{ $volume }}, readOnly: true}
            {{- end }}
            {{- end }}
            {{- with $agent.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        - name: data
          {{- if $hasHost }}
          hostPath: {path: {{ $bufferPath }}/{{ include "trefoil.agent.clusterName" . }}, type: DirectoryOrCreate}
          {{- else }}
          emptyDir: {}
          {{- end }}
        {{- range $volume, $paths := $folders }}
        - name: {{ $volume }}
          hostPath: {path: {{ first $paths }}}
        {{- end }}
        {{- range $volume, $secret := $tokens }}
        {{- if $secret }}
        - name: {{ $volume }}
          secret: {secretName: {{ $secret }}}
        {{- end }}
        {{- end }}
        {{- with $agent.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- if $ports }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "trefoil.agent.labels" . | nindent 4 }}
spec:
  # Only the agent of its own node knows the pod that sends, and only by the pod's first address. So there is one IP family.
  internalTrafficPolicy: Local
  selector: {{ include "trefoil.agent.selector" . | nindent 4 }}
  ports:
    {{- range $ports }}
    - {name: {{ quote .name }}, port: {{ .port }}, targetPort: {{ quote .name }}{{ include "trefoil.protocol" . }}}
    {{- end }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
# The agent sends with credentials of its own, so it admits those whom the server admits. Its port 9080 is for its node alone.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "trefoil.agent.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{ include "trefoil.agent.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{ include "trefoil.agent.selector" . | nindent 14 }}
    {{- /* A rule without ports would open all of them. */}}
    {{- if $ports }}
    - ports:
        {{- range $ports }}
        - {port: {{ .port }}{{ include "trefoil.protocol" . }}}
        {{- end }}
      {{- with .Values.networkPolicy.clients }}
      from: {{ toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
{{- end }}
{{- if and (hasPrefix "system-" ($agent.priorityClassName | default "")) (ne .Release.Namespace "kube-system") }}
---
# Some clusters, such as those of Google, allow this class only where a quota names it.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "trefoil.agent.labels" . | nindent 4 }}
spec:
  hard: {pods: 100k}
  scopeSelector:
    matchExpressions: [{scopeName: PriorityClass, operator: In, values: [{{ $agent.priorityClassName }}]}]
{{- end }}
{{- with include "trefoil.clusterRuleFiles" . }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "trefoil.name" $ }}-cluster-rules
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "trefoil.labels" $ | nindent 4 }}
data:
  {{- range splitList " " . }}
  {{ . }}: {{ $.Files.Get (print "monitoring/" .) | toYaml | indent 2 | trim }}
  {{- end }}
{{- end }}
{{- end }}
