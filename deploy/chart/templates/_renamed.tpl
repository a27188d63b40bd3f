{{- /* Names that the chart rejects, each with the name to use. deploy/tests/schema.py reads this table. */}}
{{- define "trefoil.renamedValues" -}}
boards: dashboards
agent.outbox: agent.diskBuffer
agent.machine: agent.hostMetrics
agent.operator.definitions: agent.operator.crds
agent.config.outbox: agent.config.disk_buffer
config.trefoil.boards_directory: config.trefoil.dashboards_directory
config.reports.boards: config.reports.dashboards
{{- end }}

{{- /*
Rejects these names. The schema could not tell the name to use, and the program would reject a key of `config` only after its pod
has been replaced.
*/}}
{{- define "trefoil.checkRenamed" -}}
{{- range $name, $newName := include "trefoil.renamedValues" . | fromYaml }}
{{- $keys := splitList "." $name }}
{{- $section := $.Values }}
{{- range initial $keys }}{{ $section = get $section . | default dict }}{{ end }}
{{- if hasKey $section (last $keys) }}{{ include "trefoil.failRenamed" (list $name $newName) }}{{ end }}
{{- end }}
{{- range ((.Values.config).reports).dashboards }}
{{- if hasKey . "board" }}
{{- include "trefoil.failRenamed" (list "config.reports.dashboards[].board" "config.reports.dashboards[].dashboard") }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Expects a list of the rejected name and the name to use. */}}
{{- define "trefoil.failRenamed" -}}
{{- fail (printf "%s is now called %s: rename it in your file of values, which `helm get values --output yaml` prints, and upgrade with that file and without --reuse-values" (first .) (last .)) }}
{{- end }}
