//! Translates the pods of the Loki, Mimir and Tempo charts: their replica counts, and which Trefoil pods get their settings.

use super::remainder::replaced_pods;
use super::tables::{NO_PODS, POD, PODS};
use super::{Chart, TranslatedValues, items};
use crate::effect::{KeyEffect, ignored, not_needed, refused};
use crate::tree::{self, joined, take};
use serde_json::Value;

/// The pod settings that are lists and get concatenated. Each entry has the name in the original chart, the
/// name in Trefoil's chart, and the key that identifies an item (empty if there is none).
const LISTS: [(&str, &str, &str); 5] = [
    ("env", "extraEnv", "name"),
    ("extraEnv", "extraEnv", "name"),
    ("extraEnvFrom", "extraEnvFrom", ""),
    ("extraVolumes", "extraVolumes", "name"),
    ("extraVolumeMounts", "extraVolumeMounts", "mountPath"),
];

/// Environment variables that only tune the Go runtime.
const GO_VARIABLES: [&str; 3] = ["GOMEMLIMIT", "GOMAXPROCS", "GOGC"];

/// The kinds of pod that each mode of Loki's chart runs in addition to its gateway.
const SINGLE_BINARY: &[&str] = &["singleBinary"];
const SIMPLE_SCALABLE: &[&str] = &["write", "read", "backend"];

/// The pods that the original release runs. Each has its path in the values and the Trefoil role that does its work. An empty role means
/// all roles.
pub struct Pods(Vec<(&'static str, &'static str)>);

impl Pods {
    /// Sets `mode` or `replicas` in the translated values, and removes the pods that the original does not
    /// run from `file`. Returns the pods that it does run.
    pub fn take_mode(file: &mut Value, translated: &mut TranslatedValues) -> Self {
        let of_modes = |pods: &str| SINGLE_BINARY.contains(&pods) || SIMPLE_SCALABLE.contains(&pods);
        let kinds = match translated.chart {
            Chart::Tempo => return Self::equal(vec![("", ""), ("tempo", "")], 1, file, translated),
            Chart::LokiStack => return Self::equal(vec![("loki", "")], 1, file, translated),
            Chart::Loki => take_loki_mode(file, translated),
            _ => None,
        };
        let is_running =
            |pods: &str| kinds.map_or(!of_modes(pods), |kinds| pods == "gateway" || kinds.contains(&pods));
        let (running, idle): (Vec<_>, Vec<_>) = PODS.iter().copied().partition(|(pods, _)| is_running(pods));
        for (pods, _) in idle.into_iter().filter(|_| translated.chart == Chart::Loki).collect::<Vec<_>>() {
            if take(file, pods).is_some() {
                translated.report(pods, not_needed("the original runs no such pods in its deploymentMode"));
            }
        }
        let Some(kinds) = kinds else {
            tree::set(&mut translated.values, "mode", "distributed".into());
            return Self(running);
        };
        // Outside the distributed mode, the pods that run all roles do the work of the others too.
        let pods =
            running.into_iter().map(|(pods, role)| (pods, if role.is_empty() { role } else { NO_PODS }));
        Self::equal(pods.collect(), if kinds == SIMPLE_SCALABLE { 3 } else { 1 }, file, translated)
    }

    /// Translates `pods` into pods that each run all roles. `replicas` is taken from the first kind in `pods`, or else is
    /// `default`.
    fn equal(
        pods: Vec<(&'static str, &'static str)>,
        default: u64,
        file: &Value,
        translated: &mut TranslatedValues,
    ) -> Self {
        let path = joined(pods.first().map_or("", |(place, _)| *place), "replicas");
        let replicas = tree::at(file, &path);
        if replicas.is_some_and(|replicas| *replicas == 0) {
            translated.notes.push(format!(
                "{path} is 0, but the translation has {default}, because the server needs a pod."
            ));
        }
        let replicas = replicas.filter(|replicas| **replicas != 0).cloned();
        tree::set(&mut translated.values, "replicas", replicas.unwrap_or_else(|| default.into()));
        Self(pods)
    }

    /// Returns the paths in the values that can have an Ingress or a Service, starting with the top level.
    pub fn owners(&self) -> Vec<&'static str> {
        std::iter::once("")
            .chain(self.0.iter().map(|(pods, _)| *pods).filter(|pods| !pods.is_empty()))
            .collect()
    }

    /// Joins the variables and volumes of all pods that read the product's configuration. Every role of Trefoil reads all of it, so
    /// the variables go to all pods.
    pub fn take_lists(&self, file: &mut Value, translated: &mut TranslatedValues) {
        let programs = self.0.iter().copied().filter(|(pods, _)| !["gateway", "nginx"].contains(pods));
        for (pods, role) in [("global", ""), ("defaults", "")].into_iter().chain(programs) {
            for (key, list, identity) in LISTS {
                let path = joined(pods, key);
                let own = items(file, &path).to_vec();
                if own.is_empty() {
                    continue;
                }
                take(file, &path);
                let is_common = list.starts_with("extraEnv") || ["", NO_PODS].contains(&role);
                let target = if is_common { list.to_owned() } else { format!("roles.{role}.{list}") };
                let effect = join(own, &target, identity, translated);
                translated.report(path, effect);
            }
        }
    }

    /// Translates the size and storage class in `persistence.claims`. Some charts have this list of volumes instead of a single
    /// one, and the claim `data` holds the stored data.
    pub fn take_claims(&self, file: &mut Value, translated: &mut TranslatedValues) {
        for (pods, _) in self.0.iter().filter(|(_, role)| ["", "ingester"].contains(role)) {
            let path = joined(pods, "persistence.claims");
            let Some(Value::Array(claims)) = take(file, &path) else { continue };
            let data = claims.iter().find(|claim| claim["name"] == "data").or(claims.first());
            for key in ["size", "storageClass"] {
                if let Some(value) = data.and_then(|claim| claim.get(key)) {
                    translated.keep(&path, &format!("persistence.{key}"), value.clone());
                }
            }
        }
    }

    /// Returns the translation table for the settings of these pods: each path in the values with its effect.
    pub fn rows(&self) -> Vec<(String, KeyEffect)> {
        let mut rows = Vec::new();
        for (pods, role) in &self.0 {
            if *role == NO_PODS {
                rows.push(replaced_pods(pods, "", "other pods do this work"));
                continue;
            }
            if !["", "ingester"].contains(role) {
                rows.push((
                    joined(pods, "persistence|persistentVolume"),
                    not_needed("these pods have no volume"),
                ));
            }
            rows.extend(
                POD.iter().filter_map(|(key, effect)| Some((joined(pods, key), of_role(role, key, effect)?))),
            );
        }
        rows
    }
}

/// Whether the values of Loki's chart in `file` run all roles in each pod.
pub fn is_single_binary(file: &Value) -> bool {
    take_loki_mode(&mut file.clone(), &mut TranslatedValues::new(Chart::Loki)) == Some(SINGLE_BINARY)
}

/// Returns the kinds of pod in the deployment mode of Loki's chart, or `None` if each role has its own pods. During a migration the chart
/// has two modes, as in `SingleBinary<->SimpleScalable`, and old versions have no mode.
fn take_loki_mode(file: &mut Value, translated: &mut TranslatedValues) -> Option<&'static [&'static str]> {
    let place = "deploymentMode";
    let Some(mode) = take(file, place).filter(|mode| !tree::is_empty(mode)) else {
        let has_single_pods = tree::at(file, "singleBinary.replicas").is_some_and(|replicas| replicas != 0);
        let is_single = has_single_pods || tree::text(file, "loki.storage.type") == Some("filesystem");
        return Some(if is_single { SINGLE_BINARY } else { SIMPLE_SCALABLE });
    };
    let (kinds, effect) = match mode.as_str().unwrap_or_default() {
        "SingleBinary" | "Monolithic" => (Some(SINGLE_BINARY), KeyEffect::Used),
        "Distributed" => (None, KeyEffect::Used),
        mode if mode.split("<->").any(|mode| mode == "SimpleScalable") => {
            (Some(SIMPLE_SCALABLE), KeyEffect::Used)
        }
        _ => (
            Some(SINGLE_BINARY),
            refused("the mode is unknown; use SingleBinary, SimpleScalable or Distributed"),
        ),
    };
    translated.report(place, effect);
    kinds
}

/// Appends `own` to the list `target`, without the variables that tune Go. If two different items have the
/// same value under the key `identity`, the earlier one is kept and the conflict is reported.
fn join(own: Vec<Value>, target: &str, identity: &str, translated: &mut TranslatedValues) -> KeyEffect {
    let mut effect = not_needed("these variables tune programs in Go");
    let mut conflicts = Vec::new();
    for item in own.into_iter().filter(|item| !GO_VARIABLES.iter().any(|name| item["name"] == *name)) {
        let is_other =
            |other: &Value| !identity.is_empty() && other[identity] == item[identity] && *other != item;
        if items(&translated.values, target).iter().any(is_other) {
            conflicts.push(item[identity].to_string());
        } else {
            translated.append(target, item);
        }
        effect = KeyEffect::UsedAs(target.to_owned().into());
    }
    if conflicts.is_empty() {
        return effect;
    }
    KeyEffect::Ignored(
        format!("other pods define {} differently, and {target} has theirs", conflicts.join(", ")).into(),
    )
}

/// Returns the effect of the setting `key` for the pods of `role`, which is empty for pods with all roles. Returns `None` for a volume that
/// these pods lack.
fn of_role(role: &str, key: &str, effect: &KeyEffect) -> Option<KeyEffect> {
    // This prefix covers both `persistence` and `persistentVolume`.
    if key.starts_with("persisten") {
        // All volumes have one size.
        return ["", "ingester"].contains(&role).then(|| effect.clone());
    }
    let KeyEffect::UsedAs(target) = effect else { return Some(effect.clone()) };
    Some(match role {
        // Replicas are counted when the deployment mode is decided.
        "" if target == "replicas" => KeyEffect::Used,
        "" | "ingester" | "compactor" | "ruler" if target.starts_with("autoscaling.") => {
            ignored("these pods are not scaled automatically")
        }
        "" => effect.clone(),
        role => KeyEffect::UsedAs(format!("roles.{role}.{target}").into()),
    })
}

/// Removes a replica count of 0, which the other charts use to turn a role off.
pub fn remove_switched_off(translated: &mut TranslatedValues) {
    for (_, effect) in &mut translated.effects {
        let KeyEffect::UsedAs(target) = effect else { continue };
        if target.starts_with("roles.") && tree::at(&translated.values, target) == Some(&0.into()) {
            take(&mut translated.values, target);
            *effect = not_needed("each role needs a pod");
        }
    }
}
