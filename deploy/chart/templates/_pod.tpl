{{- /* Values that hold for all pods, and that a role may have, too. Those of the role win. */}}
{{- define "trefoil.ownOrCommon" -}}
nodeSelector tolerations affinity priorityClassName topologySpreadConstraints minReadySeconds terminationGracePeriodSeconds lifecycle
{{- end }}

{{- /* Lists and maps of which the pods of a role have those for all pods and their own. */}}
{{- define "trefoil.ownAndCommon" -}}
extraArgs extraEnv extraEnvFrom extraVolumes extraVolumeMounts initContainers extraContainers
{{- end }}

{{- /* Adds the values for all pods to the dictionary of a role, which has `root`. */}}
{{- define "trefoil.addCommon" -}}
{{- range include "trefoil.ownOrCommon" . | splitList " " }}
{{- $_ := set $ . (get $ . | default (get $.root.Values .)) }}
{{- end }}
{{- range include "trefoil.ownAndCommon" . | splitList " " }}
{{- $_ := set $ . (concat (get $.root.Values . | default list) (get $ . | default list)) }}
{{- end }}
{{- range list "podLabels" "podAnnotations" }}
{{- $_ := set $ . (mustMergeOverwrite (deepCopy (get $.root.Values . | default dict)) (get $ . | default dict)) }}
{{- end }}
{{- end }}

{{- /*
Probe of the path `path`, with the fields in `fields` and then those of the user in `own`. A handler of the user replaces ours.
*/}}
{{- define "trefoil.probe" -}}
{{- $own := .own | default dict }}
{{- $probe := deepCopy .fields }}
{{- if not (or (hasKey $own "exec") (hasKey $own "tcpSocket") (hasKey $own "grpc")) }}
{{- $http := dict "path" .path "port" "http" }}
{{- if .isTls }}{{ $_ := set $http "scheme" "HTTPS" }}{{ end }}
{{- $_ := set $probe "httpGet" $http }}
{{- end }}
{{- mustMergeOverwrite $probe (deepCopy $own) | toYaml }}
{{- end }}

{{- define "trefoil.spread" -}}
- {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway}
- {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway}
{{- end }}

{{- /*
Hooks of a pod, with those of the user. Deleting a pod bypasses the PodDisruptionBudget. So a pod with data stays until the
others can do without it, for two minutes at most: then it ends in order all the same. Expects own, isNeeded, isTls, prefix and
graceSeconds.
*/}}
{{- define "trefoil.lifecycle" -}}
{{- $hooks := deepCopy (.own | default dict) }}
{{- if and .isNeeded (not $hooks.preStop) }}
{{- $timeout := printf "--timeout=%ds" (min 120 (div .graceSeconds 4)) }}
{{- $command := list "/usr/bin/trefoil" "cluster" "status" "--wait" "--allow-warnings" $timeout }}
{{- if .isTls }}
{{- /* The pod asks itself, and its certificate has the name of the service. */}}
{{- $command = concat $command (list (print "--addr=https://127.0.0.1:3100" .prefix) "--tls-skip-verify") }}
{{- else }}
{{- $command = append $command (print "--addr=http://127.0.0.1:3100" .prefix) }}
{{- end }}
{{- $_ := set $hooks "preStop" (dict "exec" (dict "command" $command)) }}
{{- end }}
{{- if $hooks }}{{ toYaml $hooks }}{{ end }}
{{- end }}

{{- /* Container that writes the rules of all ConfigMaps with a label into the folder of their tenant. */}}
{{- define "trefoil.rulesSidecar" -}}
{{- with .Values.sidecar }}
name: rules
image: {{ include "trefoil.imageName" (dict "image" .image "root" $) | quote }}
imagePullPolicy: {{ $.Values.image.pullPolicy }}
env:
  - {name: METHOD, value: WATCH}
  - {name: RESOURCE, value: configmap}
  - {name: LABEL, value: {{ .rules.label | quote }}}
  - {name: LABEL_VALUE, value: {{ .rules.labelValue | quote }}}
  - {name: NAMESPACE, value: {{ .rules.searchNamespace | default $.Release.Namespace | quote }}}
  # The annotation k8s-sidecar-target-directory chooses the folder of another tenant.
  - {name: FOLDER, value: {{ include "trefoil.rulesFolder" $ }}/fake}
  - {name: UNIQUE_FILENAMES, value: "true"}
securityContext: {{ include "trefoil.containerSecurityContext" $ | nindent 2 }}
resources: {{ .resources | toYaml | nindent 2 }}
volumeMounts:
  - {name: rules, mountPath: {{ include "trefoil.rulesFolder" $ }}}
  - {name: tmp, mountPath: /tmp}
  - {name: cluster-access, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
{{- end }}
{{- end }}

{{- /* A token of the cluster. Only containers that read its objects get it. */}}
{{- define "trefoil.clusterAccess" -}}
- name: cluster-access
  projected:
    sources:
      - serviceAccountToken: {path: token, expirationSeconds: 3600}
      - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
      - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
{{- end }}

{{- /* Environment of a pod that works together with others. */}}
{{- define "trefoil.clusterEnv" -}}
- name: CLUSTER_SECRET
  valueFrom:
    secretKeyRef: {name: {{ include "trefoil.clusterSecret" . | quote }}, key: cluster-secret}
# Empty before Kubernetes 1.35, which gives pods the zone of their node.
- name: AVAILABILITY_ZONE
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
- name: MEMBER_ADDRESS
  valueFrom: {fieldRef: {fieldPath: status.podIP}}
{{- end }}

{{- define "trefoil.podSecurityContext" -}}
{{- if .Values.podSecurityContext }}{{ toYaml .Values.podSecurityContext }}{{ else -}}
runAsNonRoot: true
{{- if not (include "trefoil.isOpenShift" .) }}
runAsUser: 10001
runAsGroup: 10001
fsGroup: 10001
{{- end }}
fsGroupChangePolicy: OnRootMismatch
seccompProfile: {type: RuntimeDefault}
{{- end }}
{{- end }}

{{- define "trefoil.containerSecurityContext" -}}
{{- if .Values.containerSecurityContext }}{{ toYaml .Values.containerSecurityContext }}{{ else -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}
{{- end }}

{{- /* Volumes with rules and dashboards that ConfigMaps of the namespace have. They may come and go while the pods run. */}}
{{- define "trefoil.projected" -}}
{{- range . }}
- configMap: {name: {{ . }}, optional: true}
{{- end }}
{{- end }}

{{- /*
Pod of one role. Expects a dictionary: root, role, targets, resources, isStored (the pod keeps data), hasVolume, and the values that
`trefoil.addCommon` adds.
*/}}
{{- define "trefoil.pod" -}}
{{- $root := .root }}
{{- $values := $root.Values }}
{{- $isCluster := include "trefoil.isCluster" $root }}
{{- $isTls := include "trefoil.isTls" $root }}
{{- $prefix := include "trefoil.pathPrefix" $root }}
{{- $collectsRules := and (include "trefoil.collectsRules" $root) (has .role (list "trefoil" "ruler")) }}
{{- $rules := include "trefoil.rulesByTenant" $root | fromYaml }}
{{- $clusterRules := include "trefoil.clusterRulesFolder" $root }}
{{- $follows := include "trefoil.followed" $root }}
{{- $dashboards := $values.dashboards | default list | uniq }}
{{- $passwords := include "trefoil.passwordEnv" $root | trim }}
{{- $signInSources := include "trefoil.signInSources" $root | trim }}
metadata:
  labels:
    {{- include "trefoil.labels" $root | nindent 4 }}
    app.kubernetes.io/component: {{ .role }}
    {{- with .podLabels }}{{ toYaml . | nindent 4 }}{{ end }}
  annotations:
    # The pod restarts when its configuration changes. Limits of tenants are reloaded without a restart.
    checksum/config: {{ include "trefoil.config" $root | sha256sum }}
    {{- with .podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  serviceAccountName: {{ include "trefoil.serviceAccount" $root | quote }}
  automountServiceAccountToken: {{ $values.serviceAccount.automountToken }}
  enableServiceLinks: false
  # Pods with data have two minutes for `preStop`, and ten for flushing to the object store: enough for 512 MB at 1 MB/s. Mostly
  # a pod ends soon.
  {{- $graceSeconds := .terminationGracePeriodSeconds | default (ternary 780 120 .isStored) | int }}
  terminationGracePeriodSeconds: {{ $graceSeconds }}
  securityContext: {{ include "trefoil.podSecurityContext" $root | nindent 4 }}
  {{- with $values.image.pullSecrets }}
  imagePullSecrets: {{ toYaml . | nindent 4 }}
  {{- end }}
  {{- with .priorityClassName }}
  priorityClassName: {{ . }}
  {{- end }}
  topologySpreadConstraints:
    {{- $selector := dict "matchLabels" (merge (dict "app.kubernetes.io/component" .role) (include "trefoil.selector" $root | fromYaml)) }}
    {{- range .topologySpreadConstraints | default (include "trefoil.spread" . | fromYamlArray) }}
    - {{ merge (deepCopy .) (dict "labelSelector" $selector) | toYaml | nindent 6 | trim }}
    {{- end }}
  {{- with .nodeSelector }}
  nodeSelector: {{ toYaml . | nindent 4 }}
  {{- end }}
  {{- with .tolerations }}
  tolerations: {{ toYaml . | nindent 4 }}
  {{- end }}
  {{- with .affinity }}
  affinity: {{ toYaml . | nindent 4 }}
  {{- end }}
  {{- with .initContainers }}
  initContainers: {{ toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: trefoil
      image: {{ include "trefoil.image" $root | quote }}
      imagePullPolicy: {{ $values.image.pullPolicy }}
      args:
        - -config.file=/etc/trefoil/trefoil.yaml
        - -config.expand-env=true
        {{- with .targets }}
        - -target={{ . }}
        {{- end }}
        {{- with .extraArgs }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- if or $isCluster $passwords .extraEnv }}
      env:
        {{- if $isCluster }}{{ include "trefoil.clusterEnv" $root | nindent 8 }}{{ end }}
        {{- with $passwords }}{{ . | nindent 8 }}{{ end }}
        {{- with .extraEnv }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- end }}
      {{- $previousSecret := (include "trefoil.previousBucket" $root | fromYaml).existingSecret }}
      {{- if or $values.bucket.existingSecret $previousSecret .extraEnvFrom }}
      envFrom:
        {{- with $previousSecret }}
        - {prefix: PREVIOUS_, secretRef: {name: {{ . }}}}
        {{- end }}
        {{- with $values.bucket.existingSecret }}
        - secretRef: {name: {{ . }}}
        {{- end }}
        {{- with .extraEnvFrom }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- end }}
      ports:
        {{- range (include "trefoil.ports" $root | fromYaml).ports }}
        - {name: {{ quote .name }}, containerPort: {{ .port }}{{ include "trefoil.protocol" . }}}
        {{- end }}
        {{- if $isCluster }}
        - {name: grpc, containerPort: 9095}
        - {name: gossip, containerPort: 7946}
        {{- end }}
      # Replaying a long WAL after a crash may take minutes. The pod is not killed for it.
      {{- $fields := dict "periodSeconds" 5 "failureThreshold" 120 }}
      startupProbe: {{ include "trefoil.probe" (dict "path" (print $prefix "/-/healthy") "fields" $fields "isTls" $isTls "own" $values.startupProbe) | nindent 8 }}
      # A new pod is ready when the loss of another one would lose nothing. So rollouts and the PodDisruptionBudget replace the
      # next pod only then. Later the probe asks whether this pod serves requests, not whether others do.
      {{- $fields := dict "periodSeconds" 5 "timeoutSeconds" 5 "failureThreshold" 3 }}
      readinessProbe: {{ include "trefoil.probe" (dict "path" (print $prefix "/ready") "fields" $fields "isTls" $isTls "own" $values.readinessProbe) | nindent 8 }}
      {{- $fields := dict "periodSeconds" 10 "timeoutSeconds" 10 "failureThreshold" 6 }}
      livenessProbe: {{ include "trefoil.probe" (dict "path" (print $prefix "/-/healthy") "fields" $fields "isTls" $isTls "own" $values.livenessProbe) | nindent 8 }}
      {{- $isNeeded := and .isStored $isCluster }}
      {{- with include "trefoil.lifecycle" (dict "own" .lifecycle "isNeeded" $isNeeded "isTls" $isTls "prefix" $prefix "graceSeconds" $graceSeconds) }}
      lifecycle: {{ . | nindent 8 }}
      {{- end }}
      securityContext: {{ include "trefoil.containerSecurityContext" $root | nindent 8 }}
      resources: {{ toYaml .resources | nindent 8 }}
      volumeMounts:
        - {name: config, mountPath: /etc/trefoil, readOnly: true}
        - {name: data, mountPath: /data}
        - {name: tmp, mountPath: /tmp}
        {{- range $tenant, $names := $rules }}
        - {name: rules-{{ sha256sum $tenant | trunc 8 }}, mountPath: {{ printf "%s/%s" (include "trefoil.rulesFolder" $) $tenant | quote }}, readOnly: true}
        {{- end }}
        {{- if $collectsRules }}
        - {name: rules, mountPath: {{ include "trefoil.rulesFolder" $ }}, readOnly: true}
        {{- end }}
        {{- with $clusterRules }}
        - {name: cluster-rules, mountPath: {{ . }}, readOnly: true}
        {{- end }}
        {{- if $follows }}
        - {name: cluster-access, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
        {{- end }}
        {{- if $values.alertmanager }}
        - {name: alertmanager, mountPath: {{ include "trefoil.alertmanagerFile" $ | dir }}, readOnly: true}
        {{- end }}
        {{- if $dashboards }}
        - {name: boards, mountPath: {{ include "trefoil.dashboardsFolder" $ }}, readOnly: true}
        {{- end }}
        {{- if $signInSources }}
        - {name: sign-in, mountPath: {{ include "trefoil.signInFolder" $ }}, readOnly: true}
        {{- end }}
        {{- with .extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
    {{- if $collectsRules }}
    - {{ include "trefoil.rulesSidecar" $root | nindent 6 | trim }}
    {{- end }}
    {{- with .extraContainers }}{{ toYaml . | nindent 4 }}{{ end }}
  volumes:
    - name: config
      configMap: {name: {{ include "trefoil.name" $root | quote }}}
    - name: tmp
      emptyDir: {}
    {{- if not .hasVolume }}
    - name: data
      emptyDir: {}
    {{- end }}
    {{- range $tenant, $names := $rules }}
    - name: rules-{{ sha256sum $tenant | trunc 8 }}
      projected:
        sources: {{ include "trefoil.projected" $names | nindent 10 }}
    {{- end }}
    {{- if $collectsRules }}
    - name: rules
      emptyDir: {}
    {{- end }}
    {{- if or $collectsRules $follows }}
    {{- include "trefoil.clusterAccess" $root | nindent 4 }}
    {{- end }}
    {{- if $clusterRules }}
    - name: cluster-rules
      configMap: {name: {{ include "trefoil.name" $root }}-cluster-rules}
    {{- end }}
    {{- if $values.alertmanager }}
    - name: alertmanager
      secret: {secretName: {{ include "trefoil.name" $root }}-alertmanager}
    {{- end }}
    {{- with $dashboards }}
    - name: boards
      projected:
        sources: {{ include "trefoil.projected" . | nindent 10 }}
    {{- end }}
    {{- with $signInSources }}
    - name: sign-in
      projected:
        sources: {{ . | nindent 10 }}
    {{- end }}
    {{- with .extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
