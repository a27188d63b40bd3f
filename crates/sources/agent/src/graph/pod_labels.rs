//! The `pod_labels` step, which adds a pod's labels and annotations to its series. The series labels
//! `namespace` and `pod` identify the pod.

use super::SeriesRow;
use base::{Error, Result};
use model::LabelsBuilder;
use otel_processors::steps::pods::{PodTable, label_name};
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct PodLabelSettings {
    /// Maps the name of a new series label to the pod label that supplies its value.
    labels: BTreeMap<String, String>,
    /// Maps the name of a new series label to the pod annotation that supplies its value.
    annotations: BTreeMap<String, String>,
    /// Whether to drop a pod's series until the pod is known. Otherwise sums would count the pod twice for
    /// some minutes: with and without the labels.
    wait_for_pod: bool,
}

/// Adds the configured pod labels and annotations to series.
#[derive(Debug)]
pub struct PodLabels {
    pods: PodTable,
    /// Pairs of a series label and the discovery label that supplies its value.
    names: Vec<(String, String)>,
    waits_for_pod: bool,
}

impl PodLabels {
    /// Reads the settings.
    ///
    /// # Errors
    /// A key that the step does not have.
    pub fn new(settings: &Value, pods: PodTable) -> Result<Self> {
        let settings: Option<PodLabelSettings> =
            config::yaml::read(settings.clone()).map_err(|error| Error::invalid(error.to_string()))?;
        let PodLabelSettings { labels, annotations, wait_for_pod } = settings.unwrap_or_default();
        let names = [("label", labels), ("annotation", annotations)].into_iter().flat_map(|(kind, names)| {
            let of_discovery = move |key: &str| format!("__meta_kubernetes_pod_{kind}_{}", label_name(key));
            names.into_iter().map(move |(name, key)| (name, of_discovery(&key)))
        });
        Ok(Self { pods, names: names.collect(), waits_for_pod: wait_for_pod })
    }

    /// Adds the labels of its pod to each series. Existing labels are not overwritten.
    pub fn apply(&self, mut rows: Vec<SeriesRow>) -> Vec<SeriesRow> {
        rows.retain_mut(|row| {
            let Some((namespace, pod)) = row.labels.get("namespace").zip(row.labels.get("pod")) else {
                return true;
            };
            let Some(pod) = self.pods.named(namespace, pod) else { return !self.waits_for_pod };
            let mut labels = LabelsBuilder::from(row.labels.as_ref());
            for (name, fact) in &self.names {
                if let (None, Some(value)) = (row.labels.get(name), pod.get(fact)) {
                    labels.set(name, value);
                }
            }
            row.labels = labels.build();
            true
        });
        rows
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::Labels;
    use serde_json::json;

    fn labels(prefix: &str, pairs: &[(&str, &str)]) -> Labels {
        let mut labels = LabelsBuilder::default();
        for (name, value) in pairs {
            labels.set(&format!("{prefix}{name}"), value);
        }
        labels.build()
    }

    #[test]
    fn series_keep_the_labels_of_a_pod_that_has_just_gone() {
        let pods = PodTable::default();
        let facts =
            [("namespace", "shop"), ("pod_name", "web"), ("pod_uid", "u"), ("pod_label_a_io_team", "pay")];
        pods.replace(vec![labels("__meta_kubernetes_", &facts)]);
        pods.replace(Vec::new());
        let step =
            PodLabels::new(&json!({"labels": {"team": "a.io/team"}, "wait_for_pod": true}), pods).unwrap();
        let row = |pairs: &[(&str, &str)]| SeriesRow { labels: labels("", pairs), ..SeriesRow::default() };
        let web = [("namespace", "shop"), ("pod", "web")];
        let node = [("node", "a")];
        let own = [web[0], web[1], ("team", "own")];
        let rows = vec![row(&web), row(&own), row(&[web[0], ("pod", "new")]), row(&node)];
        assert_eq!(step.apply(rows), [row(&[web[0], web[1], ("team", "pay")]), row(&own), row(&node)]);
        assert!(PodLabels::new(&json!({"label": {}}), PodTable::default()).is_err());
    }
}
