{{- /*
Values below `agent` that have an alias. Their defaults are here and not in values.yaml, because a template cannot tell a default
from a value that the user has set, and would miss a conflict. deploy/tests/schema.py reads this table.
*/}}
{{- define "trefoil.agent.aliases" -}}
diskBuffer.sizeMiB: {alias: outbox.sizeMiB, default: 1024}
diskBuffer.hostPath: {alias: outbox.hostPath, default: /var/lib/trefoil-agent}
hostMetrics.enabled: {alias: machine.enabled, default: true}
operator.crds: {alias: operator.definitions, default: auto}
{{- end }}

{{- /* A value of that table as text, under either name. Expects a list of the root and the standard name. */}}
{{- define "trefoil.agent.value" -}}
{{- $agent := (first .).Values.agent | default dict }}
{{- $name := last . }}
{{- $entry := get (include "trefoil.agent.aliases" . | fromYaml) $name }}
{{- $texts := dict }}
{{- range $path := list $name $entry.alias }}
{{- $keys := splitList "." $path }}
{{- $section := get $agent (first $keys) | default dict }}
{{- if hasKey $section (last $keys) }}{{ $_ := set $texts $path (get $section (last $keys) | toJson | trimAll "\"") }}{{ end }}
{{- end }}
{{- $standard := dig $name "null" $texts }}
{{- $alias := dig $entry.alias "null" $texts }}
{{- if eq $standard "null" }}
{{- ternary $entry.default $alias (eq $alias "null") }}
{{- else if has $alias (list "null" $standard) }}
{{- $standard }}
{{- else }}
{{- fail (printf "agent.%s is an alias of agent.%s, which has a different value: set only one of them; with --reuse-values, set the alias to null" $entry.alias $name) }}
{{- end }}
{{- end }}

{{- /* `agent.config` with `disk_buffer` under its alias `outbox`, which the chart sets, too, and which agents of every release know. */}}
{{- define "trefoil.agent.userConfig" -}}
{{- $config := deepCopy (.Values.agent.config | default dict) }}
{{- $outbox := $config.outbox | default dict }}
{{- range $key, $value := $config.disk_buffer }}
{{- if and (hasKey $outbox $key) (ne (toJson $value) (get $outbox $key | toJson)) }}
{{- fail (printf "agent.config.outbox.%s is an alias of agent.config.disk_buffer.%s, which has a different value: set only one of them" $key $key) }}
{{- end }}
{{- $_ := set $config "outbox" (set $outbox $key $value) }}
{{- end }}
{{- omit $config "disk_buffer" | toYaml }}
{{- end }}
