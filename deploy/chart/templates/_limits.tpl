{{- /* A quantity of Kubernetes, such as 1.5Gi, 4G or 4e9, in MiB. */}}
{{- define "trefoil.mebibytes" -}}
{{- $text := toString . }}
{{- $unit := regexFind "[a-zA-Z]*$" $text }}
{{- $units := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- if not (hasKey $units $unit) }}{{ fail (printf "resources: %q is no amount of memory; write it as 4Gi or 512Mi" $text) }}{{ end }}
{{- divf (mulf (trimSuffix $unit $text) (get $units $unit)) 1048576 | int64 }}
{{- end }}

{{- /* Resources of a pod that stores data. */}}
{{- define "trefoil.storeResources" -}}
{{- if eq .Values.mode "distributed" }}{{ dig "ingester" "resources" dict .Values.roles | default dict | toYaml }}
{{- else }}{{ .Values.resources | default dict | toYaml }}
{{- end }}
{{- end }}

{{- /*
`trefoil.head_memory` for the series of a whole cluster; empty for the program's default, a quarter of the memory up to 3 GiB. Metrics
are flushed at a third of it, and a series takes about 650 bytes. If the active series alone take more, every scrape causes a flush.
Below 4 GiB, a larger share would leave no room for the caches and the rows of a pod that is down.
*/}}
{{- define "trefoil.headMemory" -}}
{{- $mebibytes := include "trefoil.mebibytes" (((include "trefoil.storeResources" . | fromYaml).limits).memory | default 0) | int64 }}
{{- if and (include "trefoil.hasAgent" .) (or .Values.agent.state.enabled .Values.agent.containers.enabled .Values.agent.operator.enabled) (ge $mebibytes 4096) }}{{ min 3072 (div (mul 3 $mebibytes) 8) }}MiB{{ end }}
{{- end }}

{{- /*
Limits of a tenant that follow the memory of one pod that stores data. They do not grow with the number of pods: the others take
over the series of a pod that is down, and scaling must not restart them. A limit is never set below the program's lowest default.
The program derives the first four limits in the same way (`config::DerivedLimit`), but knows neither the memory of another role, nor
the request of a pod without a limit, nor the tenant of the agents.
*/}}
{{- define "trefoil.limits" -}}
{{- $resources := include "trefoil.storeResources" . | fromYaml }}
{{- $mebibytes := max 4096 (include "trefoil.mebibytes" (($resources.requests).memory | default 0)) }}
{{- with ($resources.limits).memory }}{{ $mebibytes = include "trefoil.mebibytes" . | int64 }}{{ end }}
{{- range $name, $limit := include "trefoil.limitTable" . | fromYaml }}
{{- $value := div (mul $limit.perGiB $mebibytes) 1024 }}
{{- if and (gt $value (int64 $limit.default)) (not (hasKey (($.Values.config).limits_config | default dict) $name)) }}
{{ $name }}: {{ $value }}{{ $limit.unit }}
{{- end }}
{{- end }}
{{- end }}

{{- define "trefoil.limitTable" -}}
max_global_series_per_user: {perGiB: {{ if include "trefoil.headMemory" . }}200000{{ else }}125000{{ end }}, default: 150000}
max_global_streams_per_user: {perGiB: 25000, default: 5000}
ingestion_rate_mb: {perGiB: 8, default: 4}
ingestion_burst_size_mb: {perGiB: 16, default: 6}
max_query_series: {perGiB: 2500, default: 500}
max_query_memory: {perGiB: 256, default: 1024, unit: MiB}
{{- end }}

{{- /* Limits of single tenants. Where tenants share the memory, only the agents' tenant gets limits for a whole cluster. */}}
{{- define "trefoil.runtimeConfig" -}}
{{- $own := dict }}
{{- if and .Values.multiTenant (include "trefoil.hasAgent" .) }}
{{- $own = dict "overrides" (dict (toString .Values.agent.tenant) (include "trefoil.limits" . | fromYaml)) }}
{{- end }}
{{- mustMergeOverwrite $own (deepCopy (.Values.runtimeConfig | default dict)) | toYaml }}
{{- end }}
