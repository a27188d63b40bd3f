{{- /* Kinds of the Prometheus operator that Trefoil reads, with their versions. */}}
{{- define "trefoil.operatorKinds" -}}
{ServiceMonitor: v1, PodMonitor: v1, Probe: v1, PrometheusRule: v1, ScrapeConfig: v1alpha1, AlertmanagerConfig: v1alpha1}
{{- end }}

{{- define "trefoil.definitionName" -}}{{ lower . }}s.monitoring.coreos.com{{- end }}

{{- /* Kinds whose CRDs the chart creates now, with their versions. */}}
{{- define "trefoil.missingKinds" -}}{{ include "trefoil.once" (list . "trefoil.findMissingKinds") }}{{- end }}
{{- define "trefoil.findMissingKinds" -}}
{{- $missing := dict }}
{{- if and (include "trefoil.hasAgent" .) .Values.agent.operator.enabled }}
{{- $wish := include "trefoil.agent.value" (list . "operator.crds") }}
{{- if or (eq $wish "true") (and (eq $wish "auto") (include "trefoil.seesCluster" .)) }}
{{- range $kind, $version := include "trefoil.operatorKinds" . | fromYaml }}
{{- if not (lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" (include "trefoil.definitionName" $kind)) }}
{{- $_ := set $missing $kind $version }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- toYaml $missing }}
{{- end }}

{{- /*
Annotations of an object whose CRD is created by the same command; empty for others. Expects root and kind. Helm rejects a release
with an unknown kind, so the object is a hook this once. It names its release, so that the next upgrade adopts it.
*/}}
{{- define "trefoil.afterDefinition" -}}
{{- if and (hasKey (include "trefoil.missingKinds" .root | fromYaml) .kind) (include "trefoil.seesCluster" .root) -}}
helm.sh/hook: post-install,post-upgrade,post-rollback
meta.helm.sh/release-name: {{ quote .root.Release.Name }}
meta.helm.sh/release-namespace: {{ quote .root.Release.Namespace }}
{{- end }}
{{- end }}
