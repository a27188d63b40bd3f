{{- /* The section common.storage. Expects the value `bucket`. */}}
{{- define "trefoil.storage" -}}
{{- $storage := dict }}
{{- with . }}
{{- $name := include "trefoil.text" .name }}
{{- $region := include "trefoil.text" (.region | default "") }}
{{- $keys := dict }}
{{- if eq .type "s3" }}
{{- $keys = dict "bucketnames" $name "region" $region "endpoint" .endpoint }}
{{- else if eq .type "azure" }}
{{- /* The whole address of the account is accepted, too. */}}
{{- $suffix := .endpoint | default "" | trimPrefix "https://" | trimPrefix (print $region ".") | trimSuffix "/" }}
{{- $keys = dict "container_name" $name "account_name" $region "endpoint_suffix" $suffix }}
{{- else if eq .type "gcs" }}
{{- $keys = dict "bucket_name" $name }}
{{- end }}
{{- range $key, $value := $keys }}
{{- if not $value }}{{ $_ := unset $keys $key }}{{ end }}
{{- end }}
{{- if .type }}{{ $_ := set $storage .type $keys }}{{ end }}
{{- with .prefix }}
{{- $_ := set $storage "object_store" (dict "storage_prefix" (include "trefoil.text" .)) }}
{{- end }}
{{- end }}
{{- toYaml $storage }}
{{- end }}

{{- /* The values of the bucket that the pods copy, as YAML. It is empty if `copiedFrom` is a text. */}}
{{- define "trefoil.previousBucket" -}}
{{- if kindIs "map" .Values.bucket.copiedFrom }}{{ toYaml .Values.bucket.copiedFrom }}{{ end }}
{{- end }}

{{- /* The section trefoil.previous_storage. The variables of its Secret have a prefix, because the new bucket's have the same names. */}}
{{- define "trefoil.previousStorage" -}}
{{- with include "trefoil.previousBucket" . | fromYaml }}
{{- $storage := include "trefoil.storage" . | fromYaml }}
{{- if .existingSecret }}
{{- $variables := dict "access_key_id" "AWS_ACCESS_KEY_ID" "secret_access_key" "AWS_SECRET_ACCESS_KEY" "session_token" "AWS_SESSION_TOKEN" }}
{{- if eq .type "azure" }}
{{- $variables = dict "account_key" "AZURE_STORAGE_ACCOUNT_KEY" "tenant_id" "AZURE_TENANT_ID" "client_id" "AZURE_CLIENT_ID" "client_secret" "AZURE_CLIENT_SECRET" }}
{{- end }}
{{- $keys := get $storage .type }}
{{- range $key, $variable := $variables }}{{ $_ := set $keys $key (printf "${PREVIOUS_%s:-''}" $variable) }}{{ end }}
{{- end }}
{{- toYaml $storage }}
{{- end }}
{{- end }}

{{- /* URL of the Ingress or HTTPRoute; empty if neither names one host. A route does not tell whether its gateway has TLS. */}}
{{- define "trefoil.externalUrl" -}}
{{- $urls := list }}
{{- with .Values.ingress }}
{{- if and .enabled .host }}{{ $urls = append $urls (printf "%s://%s" (ternary "http" "https" (empty .tlsSecret)) .host) }}{{ end }}
{{- end }}
{{- if .Values.httpRoute.enabled }}
{{- range .Values.httpRoute.hostnames }}{{ $urls = append $urls (print "https://" .) }}{{ end }}
{{- end }}
{{- $url := "" }}
{{- range $urls }}{{ if not (or $url (contains "*" .)) }}{{ $url = . }}{{ end }}{{ end }}
{{- with $url }}{{ . }}{{ include "trefoil.pathPrefix" $ }}{{ end }}
{{- end }}

{{- /* Prefix of all paths of the main port, without a slash at its end. */}}
{{- define "trefoil.pathPrefix" -}}
{{- ((.Values.config).server).http_path_prefix | default "" | trimSuffix "/" }}
{{- end }}

{{- /* URL of the server within the cluster. */}}
{{- define "trefoil.url" -}}
{{- if include "trefoil.isTls" . }}https{{ else }}http{{ end }}://{{ include "trefoil.name" . }}.{{ .Release.Namespace }}.svc:3100
{{- include "trefoil.pathPrefix" . }}
{{- end }}

{{- /* URL for agents. They take a path for that of the push API, and send other signals below the prefix before it. */}}
{{- define "trefoil.pushUrl" -}}
{{- include "trefoil.url" . }}{{ if include "trefoil.pathPrefix" . }}/loki/api/v1/push{{ end }}
{{- end }}

{{- /* The section `ruler`: links and labels of alerts. With several tenants, not every alert is about the agents' cluster. */}}
{{- define "trefoil.ruler" -}}
{{- $config := .Values.config | default dict }}
{{- with or (.Values.signIn).externalUrl (include "trefoil.externalUrl" .) }}
external_url: {{ quote . }}
{{- end }}
{{- if and (include "trefoil.hasAgent" .) (not .Values.multiTenant) (not (hasKey ($config.ruler | default dict) "external_labels")) }}
{{- $labels := dict }}
{{- with .Values.agent.cluster }}{{ $_ := set $labels "cluster" (toString .) }}{{ end }}
{{- range $name, $value := dig "prometheus" "global" "external_labels" dict (.Values.agent.config | default dict) }}
{{- /* The server lacks the environment variables of the agents. */}}
{{- $written := dig "prometheus" "global" "external_labels" $name "" (include "trefoil.agent.config" $ | fromYaml) }}
{{- if not (toString $written | replace "$$" "" | contains "$") }}{{ $_ := set $labels $name $value }}{{ end }}
{{- end }}
{{- if $labels }}
external_labels: {{ mustMergeOverwrite $labels (dig "global" "external_labels" dict $config) | toJson }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Trefoil's configuration: what the chart knows, then the user's keys. */}}
{{- define "trefoil.config" -}}{{ include "trefoil.once" (list . "trefoil.makeConfig") }}{{- end }}
{{- define "trefoil.makeConfig" -}}
{{- $cluster := include "trefoil.isCluster" . }}
{{- $own := dict "auth_enabled" .Values.multiTenant }}
{{- $common := dict "path_prefix" "/data" }}
{{- $trefoil := include "trefoil.accessConfig" . | fromYaml }}
{{- with include "trefoil.storage" .Values.bucket | fromYaml }}{{ $_ := set $common "storage" . }}{{ end }}
{{- with include "trefoil.previousStorage" . | fromYaml }}{{ $_ := set $trefoil "previous_storage" . }}{{ end }}
{{- with (.Values.backup).destination }}
{{- if not (contains "://" (toString .)) }}
{{- fail (printf "backup.destination is %q, but a directory of a pod would be lost with it: name a bucket, such as s3://BUCKET/PREFIX, or set config.trefoil.backup.destination to a volume that all pods share" (toString .)) }}
{{- end }}
{{- $_ := set $trefoil "backup" (deepCopy $.Values.backup) }}
{{- end }}
{{- if $cluster }}
{{- $_ := set $common "replication_factor" (int .Values.replicationFactor) }}
{{- /* Copies of a row are in different zones, where Kubernetes tells pods their zone. */}}
{{- $_ := set $common "ring" (dict "instance_availability_zone" "${AVAILABILITY_ZONE}") }}
{{- /* The address of the default route may be useless to others, such as the IPv4 address that EKS gives to pods with IPv6. */}}
{{- $_ := set $common "instance_addr" "${MEMBER_ADDRESS}" }}
{{- $gossip := printf "dns+%s-members.%s.svc:7946" (include "trefoil.name" .) .Release.Namespace }}
{{- $_ := set $own "memberlist" (dict "join_members" (list $gossip)) }}
{{- $_ := set $trefoil "cluster_secret" "${CLUSTER_SECRET}" }}
{{- /* A service sends requests to a pod for some seconds after its end began. */}}
{{- $_ := set $own "shutdown_delay" "5s" }}
{{- /* The volume of a pod may never be used again, as after a change of `mode`. */}}
{{- $_ := set $own "ingester" (dict "wal" (dict "flush_on_shutdown" true)) }}
{{- end }}
{{- $_ := set $own "common" $common }}
{{- $_ := set $own "runtime_config" (dict "file" "/etc/trefoil/runtime.yaml") }}
{{- if or (include "trefoil.rulesByTenant" . | fromYaml) (include "trefoil.collectsRules" .) }}
{{- $_ := set $own "ruler_storage" (dict "local" (dict "directory" (include "trefoil.rulesFolder" .))) }}
{{- end }}
{{- if .Values.alertmanager }}
{{- $_ := set $own "alertmanager" (dict "fallback_config_file" (include "trefoil.alertmanagerFile" .)) }}
{{- end }}
{{- if .Values.dashboards }}{{ $_ := set $trefoil "dashboards_directory" (include "trefoil.dashboardsFolder" .) }}{{ end }}
{{- with include "trefoil.followed" . | fromYaml }}{{ $_ := set $trefoil "kubernetes" . }}{{ end }}
{{- with include "trefoil.headMemory" . }}{{ $_ := set $trefoil "head_memory" . }}{{ end }}
{{- $limits := ternary dict (include "trefoil.limits" . | fromYaml) (not (empty .Values.multiTenant)) }}
{{- if and (include "trefoil.hasAgent" .) .Values.agent.otlp.enabled }}
{{- /* Otherwise only the series `target_info` would say which pod has sent a metric in OTLP. */}}
{{- $names := list "k8s.cluster.name" "k8s.namespace.name" "k8s.pod.name" }}
{{- range .Values.agent.fromPods }}{{ $names = concat $names (keys (. | default dict) | sortAlpha) }}{{ end }}
{{- $_ := set $limits "promote_otel_resource_attributes" (join "," $names) }}
{{- end }}
{{- with $limits }}{{ $_ := set $own "limits_config" . }}{{ end }}
{{- with include "trefoil.ruler" . | fromYaml }}{{ $_ := set $own "ruler" . }}{{ end }}
{{- if $trefoil }}{{ $_ := set $own "trefoil" $trefoil }}{{ end }}
{{- $config := mustMergeOverwrite $own (deepCopy .Values.config) }}
{{- with include "trefoil.clusterRulesFolder" . }}
{{- $_ := set $config "rule_files" (append ($config.rule_files | default list) (print . "/*.yaml")) }}
{{- end }}
{{- $config = include "trefoil.escapeForServer" (list . $config) | fromYaml }}
{{- with include "trefoil.literalConfig" . | replace "$" "$$" | fromYaml }}
{{- $_ := set $config "trefoil" (merge ($config.trefoil | default dict) .) }}
{{- end }}
{{- /* With quotes, because clusters without zones have an empty text there, and an IPv6 address may end with a colon. */}}
{{- regexReplaceAll `(?m): (\$\{(AVAILABILITY_ZONE|MEMBER_ADDRESS)\})$` (toYaml $config) `: "${1}"` }}
{{- end }}

{{- /* Places of the files in `rules`, `dashboards` and `alertmanager`. ConfigMaps for Loki's chart may name the first one in an annotation. */}}
{{- define "trefoil.rulesFolder" -}}/rules{{- end }}
{{- define "trefoil.dashboardsFolder" -}}/boards{{- end }}
{{- define "trefoil.alertmanagerFile" -}}/alertmanager/alertmanager.yml{{- end }}

{{- /* "true" when a sidecar collects rules. */}}
{{- define "trefoil.collectsRules" -}}
{{- if dig "rules" "enabled" false (.Values.sidecar | default dict) }}true{{ end }}
{{- end }}

{{- /* "true" when the ports for clients speak TLS. */}}
{{- define "trefoil.isTls" -}}
{{- $tls := ((.Values.config).server).http_tls_config | default dict }}
{{- if or $tls.cert_file $tls.cert }}true{{ end }}
{{- end }}
