//! The parts of a configuration that detectors look at.
//!
//! | kind | keys |
//! |---|---|
//! | `job`, `scrape`, `client` | an entry of `scrape_configs`, `prometheus.scrape_configs` or `clients`, with its defaults |
//! | `stage.NAME`, `operator.TYPE`, `processor.TYPE`, `source.TYPE`, `filelog`, `syslog`, `journald` | its settings |
//! | a component of Alloy, such as `loki.write` | its attributes and blocks |
//! | `receivers.TYPE`, `exporters.TYPE`, `service` | that section of a Collector's file |
//! | `promtail`, and `expanded` with `-config.expand-env` | a whole file of Promtail |
//! | `bare_variable`, `nested_variable` | none |
//!
//! Parts of the first two rows come from the translated configuration, so they look the same for every
//! original collector. The other parts come from the files as they were written, and still have the keys that
//! the translation leaves out.

use super::stages::{self, Flow};
use crate::tree;
use agent_config::AgentConfig;
use serde_json::Value;
use std::collections::BTreeSet;

/// A component, stage or section that is in use.
pub struct Part {
    pub(super) kind: String,
    /// The name under which the part is shown to the user.
    pub(super) place: String,
    pub(super) keys: Value,
    /// The relation of a stage to the other stages of its pipeline.
    pub(super) flow: Vec<Flow>,
}

impl Part {
    pub(crate) fn new(kind: impl Into<String>, place: impl Into<String>, keys: Value) -> Self {
        Self { kind: kind.into(), place: place.into(), keys, flow: Vec::new() }
    }

    /// Whether the part's kind is one of `kinds`, which are separated by spaces.
    pub(super) fn is(&self, kinds: &str) -> bool {
        kinds.split_whitespace().any(|kind| kind == self.kind)
    }

    pub(super) fn at(&self, path: &str) -> &Value {
        tree::at(&self.keys, path).unwrap_or(&Value::Null)
    }

    /// Whether the value at `path` is neither empty nor false.
    pub(super) fn has(&self, path: &str) -> bool {
        !tree::is_off(self.at(path))
    }

    pub(super) fn text(&self, path: &str) -> &str {
        self.at(path).as_str().unwrap_or_default()
    }

    /// Returns the items of the list at `path`. An Alloy block that occurs once counts as a list of one item.
    pub(super) fn items(&self, path: &str) -> &[Value] {
        match self.at(path) {
            Value::Null => &[],
            Value::Array(items) => items,
            one => std::slice::from_ref(one),
        }
    }

    /// Whether any key or value contains `text`.
    pub(super) fn mentions(&self, text: &str) -> bool {
        self.keys.to_string().contains(text)
    }
}

/// Splits the translated configuration into parts.
pub fn of_config(config: &AgentConfig) -> Vec<Part> {
    let file = Part::new("", "", serde_json::to_value(config).unwrap_or_default());
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let mut parts = Vec::new();
    for (job, keys) in config.scrape_configs.iter().zip(file.items("scrape_configs")) {
        let place = format!("job {:?}", job.job_name);
        let fixed = job.static_configs.iter().flat_map(|group| group.labels.0.keys());
        let labels = fixed.chain(job.relabel_configs.iter().map(|rule| &rule.target_label));
        parts.extend(stages::parts(&place, &job.pipeline_stages, labels.cloned().collect()));
        if let Some(receiver) = &job.receiver {
            for operator in receiver.settings["operators"].as_array().into_iter().flatten() {
                parts.push(Part::new(
                    format!("operator.{}", text(&operator["type"])),
                    &place,
                    operator.clone(),
                ));
            }
            parts.push(Part::new(&receiver.r#type, &place, receiver.settings.clone()));
        }
        parts.push(Part::new("job", place, keys.clone()));
    }
    for step in &config.processors {
        let place = format!("processor {:?}", step.name);
        if let Some(all) = step.settings.as_array().filter(|_| step.r#type == "stages") {
            parts.extend(stages::parts(&place, all, BTreeSet::new()));
        }
        parts.push(Part::new(format!("processor.{}", step.r#type), place, step.settings.clone()));
    }
    for source in &config.sources {
        let place = format!("receiver {:?}", source.name);
        parts.push(Part::new(format!("source.{}", source.r#type), place, source.settings.clone()));
    }
    for job in file.items("prometheus.scrape_configs") {
        parts.push(Part::new("scrape", format!("job {:?}", text(&job["job_name"])), job.clone()));
    }
    // The name of a client can be a URL with a password.
    parts.extend(file.items("clients").iter().map(|client| Part::new("client", "clients", client.clone())));
    parts
}
