{{- /*
The pods expand variables in their configuration, for the chart's own and for secrets from the environment. This template escapes
every other dollar sign, so that passwords, patterns and replacements stay as the user wrote them. docs/internals/design/compatibility.md#the-helm-chart has the rule.

Expects config, env (entries of a container's `env`) and hasEnvFrom, which is true if the pods have variables whose names the chart
cannot see. Returns YAML.
*/}}
{{- define "trefoil.escapeDollars" -}}
{{- /* JSON has no line breaks within a text. */}}
{{- $text := toRawJson .config }}
{{- $declared := list "HOSTNAME" }}
{{- range .env }}{{ $declared = append $declared .name }}{{ end }}
{{- $reference := `\$\$\{|\$\{[\w.-]+(:([^}"\\]|\\.)*)?\}|\$\w*` }}
{{- $between := regexSplit $reference $text -1 }}
{{- $parts := list (first $between) }}
{{- range $index, $found := regexFindAll $reference $text -1 }}
{{- $name := regexFind `[\w.-]+` $found }}
{{- $isUpperCase := regexMatch `^[A-Z_][A-Z0-9_]*$` $name }}
{{- $isGroup := or (contains (print "?P<" $name ">") $text) (contains (print "(?<" $name ">") $text) }}
{{- $isInWord := regexMatch `[[:alnum:]]$` (index $between $index) }}
{{- $mayExist := ternary (or $isUpperCase $.hasEnvFrom) (and $isUpperCase $.hasEnvFrom (not $isInWord)) (hasPrefix "${" $found) }}
{{- $isKept := or (eq $found "$${") (has $name $declared) (and $mayExist (not $isGroup)) }}
{{- $parts = append $parts (print (ternary $found (replace "$" "$$" $found) $isKept) (index $between (add1 $index))) }}
{{- end }}
{{- join "" $parts | mustFromJson | toYaml }}
{{- end }}

{{- /* The server's configuration with its dollar signs escaped. All roles share it. Expects a list of the root and the configuration. */}}
{{- define "trefoil.escapeForServer" -}}
{{- $values := (first .).Values }}
{{- $env := list }}
{{- $hasEnvFrom := not (empty $values.bucket.existingSecret) }}
{{- range append (values ($values.roles | default dict) | compact) $values }}
{{- $env = concat $env (.extraEnv | default list) }}
{{- if .extraEnvFrom }}{{ $hasEnvFrom = true }}{{ end }}
{{- end }}
{{- if include "trefoil.isCluster" (first .) }}{{ $env = concat $env (include "trefoil.clusterEnv" (first .) | fromYamlArray) }}{{ end }}
{{- include "trefoil.escapeDollars" (dict "config" (last .) "env" $env "hasEnvFrom" $hasEnvFrom) }}
{{- end }}
