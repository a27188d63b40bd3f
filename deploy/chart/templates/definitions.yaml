{{- /*
CRDs that the cluster lacks. They take any fields: the agent and the server check what they read.

For Helm they are hooks, which belong to no revision, so no upgrade, rollback or uninstall touches them or their successors. For
tools that only render the chart they are plain objects, because Argo CD deletes a hook before each sync, and with a CRD go all its
objects. The folder `crds` is no alternative: it has no conditions, so such tools would overwrite the operator's own CRDs.
*/}}
{{- range $kind, $version := include "trefoil.missingKinds" . | fromYaml }}
{{- $schema := dict "openAPIV3Schema" (dict "type" "object" "x-kubernetes-preserve-unknown-fields" true) }}
{{- $spec := dict "group" "monitoring.coreos.com" "scope" "Namespaced" "names" (dict "kind" $kind "plural" (print (lower $kind) "s")) }}
{{- $_ := set $spec "versions" (list (dict "name" $version "served" true "storage" true "schema" $schema)) }}
{{- $metadata := dict "name" (include "trefoil.definitionName" $kind) }}
{{- $definition := dict "apiVersion" "apiextensions.k8s.io/v1" "kind" "CustomResourceDefinition" "metadata" $metadata "spec" $spec }}
{{- $annotations := dict "helm.sh/resource-policy" "keep" }}
{{- if include "trefoil.seesCluster" $ }}
{{- $_ := set $annotations "helm.sh/hook" "pre-install,pre-upgrade" }}
{{- /* `kubectl apply --server-side` replaces the fields in this annotation without a conflict. */}}
{{- $_ := set $annotations "kubectl.kubernetes.io/last-applied-configuration" (toJson $definition) }}
{{- else }}
{{- $_ := set $annotations "argocd.argoproj.io/sync-options" "Prune=false,Delete=false" }}
{{- end }}
{{- $_ := set $metadata "annotations" $annotations }}
{{- $_ := set $metadata "labels" (include "trefoil.labels" $ | fromYaml) }}
---
{{ toYaml $definition }}
{{- end }}
