//! Values for the Helm charts of Loki, Mimir and Tempo, and for those that watch a cluster, translated into values for the chart of Trefoil.
//!
//! Such a file contains keys of the product's configuration, which go the way of a configuration file, and settings of pods.

mod exposure;
mod stacks;
mod tables;
pub mod umbrella;

use crate::effect::{Effects, KeyEffect, ignored, not_needed, refused, used_as};
use crate::product::{self, Product};
use crate::tree::{self, is_empty, merge, take};
use crate::walk::{Translation, Walk};
use config::Config;
use serde_json::Value;
use std::fmt;
use tables::{CHART_SETS, COMMON, LIFTED, OLD_STORES, POD, PODS, STORES};

/// Chart that a file has values for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Chart {
    /// `grafana/loki`
    Loki,
    /// `grafana/loki-distributed`
    LokiDistributed,
    /// `grafana/mimir-distributed`
    Mimir,
    /// `grafana/tempo-distributed`
    Tempo,
    /// `prometheus-community/kube-prometheus-stack`
    PrometheusStack,
    /// `grafana/k8s-monitoring`
    K8sMonitoring,
}

/// Values in the names of Trefoil's chart.
pub struct TranslatedValues {
    /// Chart that the file was written for.
    pub chart: Chart,
    /// Values for the chart of Trefoil.
    pub values: Value,
    /// Effect of each value under its original name. [`KeyEffect::UsedAs`] names a value of Trefoil's chart.
    pub effects: Effects,
}

impl TranslatedValues {
    /// Whether the values name no bucket, although several pods need one or its kind is set. The chart rejects that.
    pub fn lacks_bucket(&self) -> bool {
        let replicas = tree::at(&self.values, "replicas").and_then(Value::as_u64).unwrap_or(1);
        let has_several_pods = tree::at(&self.values, "mode").is_some() || replicas > 1;
        (has_several_pods || tree::at(&self.values, "bucket.type").is_some())
            && tree::at(&self.values, "bucket.name").is_none()
    }
}

impl fmt::Display for Chart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Loki => "loki",
            Self::LokiDistributed => "loki-distributed",
            Self::Mimir => "mimir-distributed",
            Self::Tempo => "tempo-distributed",
            Self::PrometheusStack => "kube-prometheus-stack",
            Self::K8sMonitoring => "k8s-monitoring",
        })
    }
}

impl Chart {
    /// The chart that `file` has values for; `None` if it is a configuration.
    pub fn of(file: &Value) -> Option<Self> {
        let has = |paths: &[&str]| paths.iter().any(|path| file.pointer(path).is_some());
        if let Some(chart) = stacks::chart_of(file) {
            Some(chart)
        } else if has(&["/mimir"]) {
            Some(Self::Mimir)
        } else if has(&["/tempo", "/traces", "/metricsGenerator"]) {
            Some(Self::Tempo)
        } else if has(&["/deploymentMode", "/singleBinary", "/write", "/loki/storage", "/loki/commonConfig"])
        {
            Some(Self::Loki)
        } else if has(&["/loki"]) {
            // Both charts have `loki`, but only the older one these values.
            let is_older = has(&["/loki/storageConfig", "/memcachedChunks", "/ingester"]);
            Some(if is_older { Self::LokiDistributed } else { Self::Loki })
        } else if !has_pods(file) {
            None
        } else if has(&["/storage/trace", "/multitenancyEnabled", "/blockBuilder", "/liveStore"]) {
            Some(Self::Tempo)
        } else if has(&[
            "/query_frontend",
            "/store_gateway",
            "/alertmanager",
            "/ingester/persistentVolume",
            "/nginx",
        ]) {
            Some(Self::Mimir)
        } else {
            Some(Self::LokiDistributed)
        }
    }

    fn product(self) -> Product {
        match self {
            Self::Loki | Self::LokiDistributed => Product::Loki,
            Self::Mimir => Product::Mimir,
            Self::Tempo => Product::Tempo,
            Self::PrometheusStack | Self::K8sMonitoring => Product::Prometheus,
        }
    }

    /// Places of the product's configuration in the values, each with its section. A later one wins.
    fn sections(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Self::Loki | Self::LokiDistributed => tables::LOKI_SECTIONS,
            Self::Mimir => tables::MIMIR_SECTIONS,
            Self::Tempo => tables::TEMPO_SECTIONS,
            Self::PrometheusStack | Self::K8sMonitoring => &[],
        }
    }

    /// Configuration that the chart sets unless the values say otherwise.
    fn defaults(self) -> Value {
        match self {
            Self::Loki => serde_json::json!({"auth_enabled": true}),
            Self::LokiDistributed | Self::Tempo | Self::PrometheusStack | Self::K8sMonitoring => {
                tree::empty()
            }
            Self::Mimir => serde_json::json!({"blocks_storage": {"backend": "s3"}}),
        }
    }
}

/// Whether `file` says something about pods. Configurations have sections of the same names, but none of these keys in them.
fn has_pods(file: &Value) -> bool {
    let keys = ["replicas", "resources", "persistence", "persistentVolume", "zoneAwareReplication"];
    PODS.iter().any(|(pods, _)| keys.iter().any(|key| file[pods].get(key).is_some()))
}

/// Translates `file`, which has values for `chart`.
pub fn translate(chart: Chart, file: &Value) -> TranslatedValues {
    match chart {
        Chart::PrometheusStack => stacks::prometheus_stack(file),
        Chart::K8sMonitoring => stacks::k8s_monitoring(file),
        Chart::Loki | Chart::LokiDistributed | Chart::Mimir | Chart::Tempo => translate_store(chart, file),
    }
}

/// Translates the values for a chart of Loki, Mimir or Tempo.
fn translate_store(chart: Chart, file: &Value) -> TranslatedValues {
    let mut values = tree::empty();
    let is_distributed = add_mode(chart, file, &mut values);
    let (configuration, mut texts) = configuration(chart, file);
    // The configuration goes another way.
    let mut rest = file.clone();
    for (place, _) in chart.sections() {
        take(&mut rest, place);
    }
    flatten_claims(&mut rest);
    texts.extend(add_receivers(&mut rest, &mut values));
    texts.extend(take_unknown_mode(&mut rest));
    texts.extend(take_own_zones(&mut rest));
    tree::remove_empty(&mut rest);
    texts.extend(exposure::take_all(&mut rest, &mut values));
    // The steps above may have taken the only key of a section.
    tree::remove_empty(&mut rest);
    let pods = pods(is_distributed);
    let pods = pods.iter().map(|(path, effect)| (path.as_str(), effect.clone()));
    let table: Vec<_> = COMMON.iter().cloned().chain(pods).collect();
    let unknown = ignored("Trefoil's chart has no such value");
    let walk = Walk { table: &table, schema: &tree::empty(), others: &[], unknown };
    let Translation { file: translated, mut effects } = walk.translate(&rest);
    merge(&mut values, translated);
    remove_switched_off(&mut values, &mut effects);
    for (path, _) in &mut effects {
        if let Some((pods, _)) = path.split_once(".persistence.").filter(|_| tree::at(file, path).is_none()) {
            *path = format!("{pods}.persistence.claims");
        }
    }
    effects.append(&mut texts);
    let mut translated = TranslatedValues { chart, values, effects };
    translated.add_configuration(file, &configuration);
    translated.complete_bucket();
    translated
}

/// Puts size and class of a volume where other charts have them. Some have a list of volumes, and `data` is the one with rows.
fn flatten_claims(values: &mut Value) {
    for (pods, _) in PODS {
        let Some(Value::Array(claims)) = take(values, &format!("{pods}.persistence.claims")) else {
            continue;
        };
        let data = claims.iter().find(|claim| claim["name"] == "data").or(claims.first());
        for key in ["size", "storageClass"] {
            if let Some(value) = data.and_then(|claim| claim.get(key)) {
                tree::set(values, &format!("{pods}.persistence.{key}"), value.clone());
            }
        }
    }
}

/// Moves the routes and receivers of alerts, which are a text in the chart of Mimir, from `file` into `values`.
fn add_receivers(file: &mut Value, values: &mut Value) -> Option<(String, KeyEffect)> {
    let place = "alertmanager.fallbackConfig";
    let text = take(file, place)?;
    let effect = match config::yaml::parse(text.as_str().unwrap_or_default()) {
        Ok(receivers @ Value::Object(_)) => {
            tree::set(values, "alertmanager", receivers);
            used_as("alertmanager")
        }
        _ if is_empty(&text) => not_needed("it is empty"),
        _ => refused(
            "the text is no configuration of Alertmanager, so nobody would be notified; write it into the value alertmanager",
        ),
    };
    Some((place.to_owned(), effect))
}

/// Takes zones with hosts of their own out of `file`, and rejects them: all ingesters are one set of pods.
fn take_own_zones(file: &mut Value) -> Option<(String, KeyEffect)> {
    let place = "ingester.zoneAwareReplication";
    let section =
        tree::at(file, place).filter(|section| !section.get("enabled").is_some_and(tree::is_off))?;
    let mut zones = section["zones"].as_array().into_iter().flatten().chain(section.as_object()?.values());
    zones.any(|zone| tree::is_section(&zone["nodeSelector"])).then_some(())?;
    take(file, place);
    let reason = "zones with a nodeSelector of their own are not kept: ingesters are spread over all zones; choose their nodes with \
                  roles.ingester.affinity, and remove the key";
    Some((place.to_owned(), refused(reason)))
}

/// Takes a mode that Loki's chart does not have out of `file`. During a migration it has two, as in `SingleBinary<->SimpleScalable`.
fn take_unknown_mode(file: &mut Value) -> Option<(String, KeyEffect)> {
    let place = "deploymentMode";
    tree::text(file, place)?
        .split("<->")
        .find(|mode| !["SingleBinary", "SimpleScalable", "Distributed"].contains(mode))?;
    take(file, place);
    Some((
        place.to_owned(),
        ignored("an unknown mode is read as SimpleScalable; the others are SingleBinary and Distributed"),
    ))
}

/// Decides between equal pods and pods for each role, and tells whether it is the latter.
fn add_mode(chart: Chart, file: &Value, values: &mut Value) -> bool {
    let pods = match (chart, tree::text(file, "deploymentMode")) {
        (Chart::Loki, Some("SingleBinary")) => "singleBinary",
        (Chart::Loki, mode) if mode != Some("Distributed") => "write",
        _ => {
            tree::set(values, "mode", "distributed".into());
            return true;
        }
    };
    let default = if pods == "write" { 3 } else { 1 };
    let replicas = tree::at(file, &format!("{pods}.replicas")).cloned();
    tree::set(values, "replicas", replicas.unwrap_or_else(|| default.into()));
    false
}

/// The configuration of the product, as its chart makes it of the values, and the effects of values that are a whole file.
fn configuration(chart: Chart, file: &Value) -> (Value, Effects) {
    let (mut merged, mut effects) = (chart.defaults(), Vec::new());
    for (place, section) in chart.sections() {
        let value = match tree::at(file, place) {
            None => continue,
            Some(Value::String(text)) if section.is_empty() => match parse_text(text) {
                Ok(file) => file,
                Err(reason) => {
                    effects.push(((*place).to_owned(), ignored(reason)));
                    continue;
                }
            },
            Some(value) => value.clone(),
        };
        let mut nested = value;
        if !section.is_empty() {
            let inner = std::mem::replace(&mut nested, tree::empty());
            tree::set(&mut nested, section, inner);
        }
        merge(&mut merged, nested);
    }
    (merged, effects)
}

/// Effects of the settings of pods. With `is_distributed`, each role has pods of its own.
fn pods(is_distributed: bool) -> Vec<(String, KeyEffect)> {
    let mut table = Vec::new();
    for (pods, role) in PODS {
        let other = match *role {
            tables::NO_PODS => not_needed("other pods do this work"),
            role if role.is_empty() == is_distributed => not_needed("each pod has all roles"),
            role => {
                table
                    .extend(POD.iter().map(|(key, effect)| (format!("{pods}.{key}"), of_role(role, effect))));
                not_needed("Trefoil's chart decides it")
            }
        };
        table.push(((*pods).to_owned(), other));
    }
    table
}

/// Effect of a setting for the pods of `role`, which is empty for pods with all roles.
fn of_role(role: &str, effect: &KeyEffect) -> KeyEffect {
    let KeyEffect::UsedAs(target) = effect else { return effect.clone() };
    match role {
        // They are counted when the mode is decided.
        "" if target == "replicas" => KeyEffect::Used,
        "" | "ingester" | "compactor" | "ruler" if target.starts_with("autoscaling.") => {
            ignored("these pods are not scaled automatically")
        }
        // All volumes have one size.
        "" | "ingester" if target.starts_with("persistence.") => effect.clone(),
        "" => effect.clone(),
        _ if target.starts_with("persistence.") => not_needed("these pods have no volume"),
        role => KeyEffect::UsedAs(format!("roles.{role}.{target}").into()),
    }
}

/// Removes roles without pods, which other charts use to switch them off.
fn remove_switched_off(values: &mut Value, effects: &mut Effects) {
    for (_, effect) in effects {
        let KeyEffect::UsedAs(target) = effect else { continue };
        if target.starts_with("roles.") && tree::at(values, target) == Some(&0.into()) {
            take(values, target);
            *effect = ignored("each role needs a pod");
        }
    }
}

impl TranslatedValues {
    /// Adds the translated configuration of `file`, the parts of it first for which the chart has values of its own.
    fn add_configuration(&mut self, original: &Value, configuration: &Value) {
        let product = self.chart.product();
        let Translation { mut file, effects } = product::translate(product, configuration);
        let schema = Config::default_keys();
        for (path, effect) in effects {
            // Defaults of the chart have no place in the values.
            let Some(place) = self.place_of(original, &path) else { continue };
            let effect = match effect {
                KeyEffect::Used if path == "schema_config" => {
                    not_needed("blocks have one format, and the value bucket names their store")
                }
                KeyEffect::Used
                    if product == Product::Loki
                        && path.contains("storage")
                        && !tree::has_key(&schema, &path) =>
                {
                    ignored("this way to name a store is not translated; name the store in the value bucket")
                }
                // Some keys only decide how others are read.
                KeyEffect::Used if !tree::has_key(&schema, &path) => KeyEffect::Used,
                KeyEffect::Used => effect_in_chart(&path),
                KeyEffect::UsedAs(target) => effect_in_chart(&target),
                other => other,
            };
            self.effects.push((place, effect));
        }
        move_stores(&mut file);
        for (from, kind) in STORES {
            if tree::text(&file, from).is_some_and(|name| !name.is_empty()) {
                tree::set(&mut self.values, "bucket.type", (*kind).into());
            }
        }
        for (from, target) in LIFTED {
            if let Some(value) = take(&mut file, from).filter(|value| !is_empty(value)) {
                tree::set(&mut self.values, target, value);
            }
        }
        for path in CHART_SETS {
            take(&mut file, path);
        }
        tree::remove_empty(&mut file);
        if !is_empty(&file) {
            tree::set(&mut self.values, "config", file);
        }
    }

    /// Loki's chart names the bucket apart from its store, which is S3 unless it says otherwise.
    fn complete_bucket(&mut self) {
        let kind = tree::text(&self.values, "bucket.type");
        if kind == Some("filesystem") {
            take(&mut self.values, "bucket");
        } else if kind.is_none() && tree::at(&self.values, "bucket.name").is_some() {
            tree::set(&mut self.values, "bucket.type", "s3".into());
        }
    }

    /// Path among the values in `original` of the key `path` of the configuration.
    fn place_of(&self, original: &Value, path: &str) -> Option<String> {
        self.chart.sections().iter().rev().find_map(|(place, section)| {
            let rest = match *section {
                "" => path,
                section if path == section => "",
                section => path.strip_prefix(section)?.strip_prefix('.')?,
            };
            let value = tree::at(original, place)?;
            let parsed = value.as_str().and_then(|text| parse_text(text).ok());
            // A key in an item of a list is where the list is.
            let key = rest.split('[').next().unwrap_or(rest);
            let is_there = key.is_empty() || tree::at(parsed.as_ref().unwrap_or(value), key).is_some();
            is_there.then(|| tree::joined(place, rest))
        })
    }
}

/// Moves stores from the place that they have in older files, so that what the chart sets is added to them.
fn move_stores(file: &mut Value) {
    for (from, to) in OLD_STORES {
        let Some(store) = take(file, from) else { continue };
        let newer = take(file, to).unwrap_or(Value::Null);
        let mut both = store;
        merge(&mut both, newer);
        tree::set(file, to, both);
    }
}

/// Effect of a key of Trefoil's configuration that stands in the values of its chart.
fn effect_in_chart(key: &str) -> KeyEffect {
    let moved = OLD_STORES.iter().find_map(|(from, to)| {
        key.strip_prefix(from).filter(|rest| rest.starts_with('.')).map(|rest| format!("{to}{rest}"))
    });
    let key = moved.as_deref().unwrap_or(key);
    let lifted = LIFTED.iter().find(|(from, _)| *from == key);
    if let Some((_, target)) = lifted {
        used_as(target)
    } else if CHART_SETS.iter().any(|path| key == *path || is_below(key, path)) {
        not_needed("Trefoil's chart sets it")
    } else {
        KeyEffect::UsedAs(format!("config.{key}").into())
    }
}

/// Parses a configuration that stands in the values as text.
fn parse_text(text: &str) -> Result<Value, &'static str> {
    if text.contains("{{") {
        return Err("a template; run `helm template`, and check the configuration in its ConfigMap");
    }
    match config::yaml::parse(text) {
        Ok(file @ Value::Object(_)) => Ok(file),
        _ => Err("the text is no configuration"),
    }
}

fn is_below(path: &str, section: &str) -> bool {
    path.strip_prefix(section).is_some_and(|rest| rest.starts_with('.'))
}

#[cfg(test)]
mod tests;
