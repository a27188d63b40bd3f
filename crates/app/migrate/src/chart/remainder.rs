//! Handles the values that are not translated. Such a value is harmless only if it is known by name or turns nothing on. Any other value
//! needs attention.

use super::{TranslatedValues, empty};
use crate::effect::{Effects, KeyEffect, ignored, not_needed, refused};
use crate::review::is_unset;
use crate::tree;
use crate::walk::{Table, Translation, Walk, paths_of};
use serde_json::Value;

/// Effect of a value that is in no table.
pub const UNKNOWN: KeyEffect = ignored("not translated; see whether Trefoil's chart has a value for it");

/// Names of values, at any depth, that only describe how the other chart packages and runs its programs.
const PACKAGING: &str = "image|imageRegistry|registry|repository|tag|pullPolicy|imagePullPolicy|version|command|kind|name|nameOverride|\
    fullnameOverride|namespaceOverride|livenessProbe|readinessProbe|startupProbe|securityContext|podSecurityContext|\
    containerSecurityContext|terminationGracePeriodSeconds|updateStrategy|strategy|deploymentStrategy|podManagementPolicy|\
    revisionHistoryLimit|maxUnavailable|maxSurge|podDisruptionBudget|enableServiceLinks|labels|annotations|serviceLabels|\
    serviceAnnotations|selectorLabels|appProtocol|rbac|logLevel|logFormat|verboseLogging|accessModes|walCompression|portName|\
    containerPort|configStorageType|reportingEnabled|memBallastSizeMbs|test_pod|smoke_test|minReadySeconds|statefulSet|statefulStrategy|\
    rollingUpdate|apiVersion|targetModule|kubectlImage|thanosImage|externalConfigSecretName|externalRuntimeConfigName|\
    podAntiAffinityTopologyKey|searchEnabled|watchMethod|watchClientTimeout|watchServerTimeout";

/// Names of pod values that are meaningless without these pods.
const OF_PODS: &str = "enabled|replicas|replicaCount|resources|autoscaling|nodeSelector|tolerations|affinity|\
    topologySpreadConstraints|priorityClassName|podLabels|podAnnotations|podMetadata|persistence|persistentVolume|storage|\
    statefulSet|zoneAwareReplication|service|serviceAccount|serviceMonitor";

/// Returns a table row for the pods at `place`, which Trefoil's chart omits for `reason`. `more` lists additional values of these pods.
pub fn replaced_pods(place: &str, more: &str, reason: &'static str) -> (String, KeyEffect) {
    let names = if more.is_empty() { OF_PODS.to_owned() } else { format!("{OF_PODS}|{more}") };
    (tree::joined(place, &names), not_needed(reason))
}

/// Translates `file` with `table` and `rows`, and adds the result to `translated`. Entries of `table` take precedence over
/// `rows`.
pub fn walk(
    table: &Table<'_>,
    rows: &[(String, KeyEffect)],
    file: &Value,
    translated: &mut TranslatedValues,
) {
    let rows = rows.iter().map(|(path, effect)| (path.as_str(), effect.clone()));
    let table: Vec<_> = table.iter().cloned().chain(rows).collect();
    for (entry, effect) in &table {
        let KeyEffect::UsedAs(target) = effect else { continue };
        translated.targets.extend(paths_of(entry).map(|path| (path, target.to_string())));
    }
    let mut file = file.clone();
    empty::remove(&mut file);
    let walk = Walk { table: &table, schema: &tree::empty(), others: &[], unknown: UNKNOWN };
    let Translation { file: mut values, effects } = walk.translate(&file);
    // Values that earlier steps have set win over those from the table.
    tree::merge(&mut values, translated.values.take());
    translated.values = values;
    translated.effects.extend(effects);
}

/// Whether `section` has `enabled: false`, or `enabled: 0`, which a Helm template also treats as false.
pub fn is_disabled(section: &Value) -> bool {
    section.get("enabled").is_some_and(|enabled| !tree::is_empty(enabled) && is_unset(enabled))
}

/// Whether the value at `path`, or a section around it, has `enabled: false`.
pub fn is_in_disabled(file: &Value, path: &str) -> bool {
    let ends = path.match_indices('.').map(|(end, _)| end).chain([path.len()]);
    ends.filter_map(|end| tree::at(file, &path[..end])).any(is_disabled)
}

/// Removes the values from disabled top-level sections in `file`, so that they do not take effect here.
pub fn take_disabled(file: &mut Value, translated: &mut TranslatedValues) {
    for (name, section) in
        file.as_object_mut().into_iter().flatten().filter(|(_, section)| is_disabled(section))
    {
        let Value::Object(keys) = section else { continue };
        for key in keys.keys().filter(|key| *key != "enabled") {
            translated.report(tree::joined(name, key), not_needed("its section is off"));
        }
        keys.retain(|key, _| key == "enabled");
    }
}

/// Marks the ignored values of `file` that need no attention.
pub fn find_harmless(file: &Value, effects: &mut Effects) {
    for (path, effect) in effects.iter_mut().filter(|(_, effect)| matches!(effect, KeyEffect::Ignored(_))) {
        let name = path.rsplit('.').next().unwrap_or_default();
        if is_in_disabled(file, path) || *effect == UNKNOWN && tree::at(file, path).is_some_and(is_unset) {
            *effect = not_needed("it is off");
        } else if *effect == UNKNOWN && PACKAGING.split('|').any(|known| known == name) {
            *effect = not_needed("Trefoil's chart decides it");
        }
    }
}

/// Rejects untranslated values in `file` that contain a retention period, which would otherwise be dropped with only a warning.
pub fn refuse_lost_retention(file: &Value, effects: &mut Effects) {
    let is_period = |path: &String| {
        ["retention_period", "block_retention", "retention_stream"].iter().any(|key| path.ends_with(key))
    };
    for (path, effect) in effects.iter_mut().filter(|(_, effect)| *effect == UNKNOWN) {
        if is_period(path)
            || tree::at(file, path).is_some_and(|value| tree::paths(value).iter().any(is_period))
        {
            *effect = refused(
                "a retention at this place is not translated, so data would not be kept as intended; move it to the limits of the \
                 configuration or to the runtime overrides, or remove it",
            );
        }
    }
}
