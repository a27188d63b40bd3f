//! Translates configuration files of the OpenTelemetry Collector into the keys of the agent.
//!
//! `translate_resolved` adds each receiver, processor, connector and exporter that a pipeline uses to a
//! `Network`, connects them in the order of the pipelines, and writes the network as the agent's settings.
//! Each key that is read is marked as taken, so that `note_rest` can report all the others.

pub mod exporters;
mod extensions;
mod pipelines;
pub mod providers;
mod receivers;
pub mod servers;
pub mod sources;

use super::differences::Part;
use super::network::{BUFFER, Kind, Network, STEP, missing};
use super::translation::Translation;
use super::{kafka, memory_limiter};
use crate::effect::{self, KeyEffect, not_needed, refused, used_as};
use config::keys::{Harmless, Keys};
use model::PerSignal;
use pipelines::Pipeline;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The agent's processors, each with its alternative name.
const PROCESSORS: &[(&str, &str)] = &[
    ("attributes", "attributes"),
    ("deltatocumulative", "delta_to_cumulative"),
    ("filter", "filter"),
    ("groupbyattrs", "group_by_attrs"),
    ("k8sattributes", "k8s_attributes"),
    ("probabilistic_sampler", "probabilisticsampler"),
    ("redaction", "redaction"),
    ("resource", "resource"),
    ("resourcedetection", "resource_detection"),
    ("tail_sampling", "tail_sampling"),
    ("transform", "transform"),
];

/// The connectors that are processors in the agent, each with its alternative name.
const CONNECTORS: &[(&str, &str)] = &[("servicegraph", "service_graph"), ("spanmetrics", "span_metrics")];

const BATCHES: &str = "the agent forms batches for each tenant when it sends from the disk buffer";
const BATCH: Harmless = &[
    ("metadata_cardinality_limit", BATCHES),
    ("metadata_keys", BATCHES),
    ("send_batch_max_size", BATCHES),
    ("send_batch_size", BATCHES),
    ("timeout", BATCHES),
];
const OWN: &str = "it is about the Collector's own telemetry; the agent logs to standard error, and has /metrics on its own port";
const OWN_METRICS: &str = "the agent has /metrics on port 9080, with other names than the Collector; change the scrape target, or \
                           keep the port with `--set server.http_listen_port=8888`";
const TELEMETRY: Harmless = &[("logs", OWN), ("metrics", OWN), ("resource", OWN), ("traces", OWN)];

/// A file with its pipelines.
struct File {
    keys: Keys,
    pipelines: Vec<Pipeline>,
}

/// Translates a file that has no variables.
pub fn translate(file: &Value) -> Translation {
    translate_resolved(file, file)
}

/// Translates the file `written`. `resolved` is the same file after [`providers`] has replaced its references.
pub fn translate_resolved(resolved: &Value, written: &Value) -> Translation {
    let keys = Keys::new("", resolved);
    let file = File { pipelines: pipelines::read(&keys), keys };
    let mut translation = Translation::default();
    let mut network = Network::default();
    let receivers = file.in_use(|pipeline| &pipeline.receivers);
    let exporters = file.in_use(|pipeline| &pipeline.exporters);
    for name in receivers.iter().filter(|name| !file.is_connector(name)) {
        let (kind, effect) = receivers::translate(&file, name, &mut translation);
        network.add(format!("receivers.{name}"), kind, PerSignal::default());
        translation.note(format!("receivers.{name}"), effect);
    }
    for name in file.in_use(|pipeline| &pipeline.processors) {
        translation.note(format!("processors.{name}"), file.add_processor(&mut network, name));
    }
    for name in receivers.union(&exporters).filter(|name| file.is_connector(name)) {
        translation.note(format!("connectors.{name}"), file.add_connector(&mut network, name));
    }
    for name in exporters.iter().filter(|name| !file.is_connector(name)) {
        let part = format!("exporters.{name}");
        let mut settings = written["exporters"][name].as_object().into_iter().flatten();
        if settings
            .any(|(key, url)| key.ends_with("endpoint") && url.as_str().is_some_and(|url| url.contains("${")))
        {
            translation.servers_with_variables.extend([format!("{part} (server)"), part.clone()]);
        }
        translation.note(part, file.add_exporter(&mut network, name));
    }
    file.pipelines.iter().for_each(|pipeline| file.connect(&mut network, pipeline));
    network.write(&mut translation);
    extensions::add(&file.keys, &mut translation);
    file.note_rest(&mut translation);
    translation.written.push(Part::new("service", "service", resolved["service"].clone()));
    for (section, names) in [("receivers", receivers), ("exporters", exporters)] {
        translation.written.extend(names.into_iter().map(|name| {
            let keys = resolved[section][name].clone();
            Part::new(format!("{section}.{}", kind_of(name)), format!("{section}.{name}"), keys)
        }));
    }
    translation
}

/// Folders in which receivers keep positions of files.
pub fn storages(file: &Value) -> Vec<String> {
    const DEFAULT: &str = "/var/lib/otelcol/file_storage";
    let receivers = pipelines::read(&Keys::new("", file)).into_iter().flat_map(|pipeline| pipeline.receivers);
    let names = receivers.filter_map(|name| file["receivers"][name]["storage"].as_str());
    let folder = |name: &str| file["extensions"][name]["directory"].as_str().unwrap_or(DEFAULT).to_owned();
    names.map(folder).collect::<BTreeSet<_>>().into_iter().collect()
}

/// Kind of a component or pipeline: the part before the slash in `otlphttp/provider` or `logs/audit`.
fn kind_of(name: &str) -> &str {
    name.split('/').next().unwrap_or(name)
}

/// The agent's name for `kind` in a table of names.
fn known(table: &[(&'static str, &str)], kind: &str) -> Option<&'static str> {
    table.iter().find(|(name, other)| [*name, *other].contains(&kind)).map(|(name, _)| *name)
}

/// Returns the name of the step that forwards data from the `routing` connector to `pipeline`.
fn route_name(connector: &str, pipeline: &Pipeline) -> String {
    format!("connectors.{connector} to {}", pipeline.name)
}

impl File {
    fn component(&self, section: &str, name: &str) -> Keys {
        self.keys.section(section).section(name)
    }

    fn is_connector(&self, name: &str) -> bool {
        self.keys.child("connectors").has(name)
    }

    /// Returns the components that any pipeline has in the list that `list` selects.
    fn in_use(&self, list: fn(&Pipeline) -> &Vec<String>) -> BTreeSet<&str> {
        self.pipelines.iter().flat_map(list).map(String::as_str).collect()
    }

    fn receiving_from(&self, name: &str) -> impl Iterator<Item = &Pipeline> {
        self.pipelines.iter().filter(move |pipeline| pipeline.receivers.iter().any(|other| other == name))
    }

    fn processing_with(&self, name: &str) -> impl Iterator<Item = &Pipeline> {
        self.pipelines.iter().filter(move |pipeline| pipeline.processors.iter().any(|other| other == name))
    }

    /// Names a processor. If several pipelines use it, the name includes `pipeline`, as in
    /// `processors.batch in logs`.
    fn processor_name(&self, name: &str, pipeline: &Pipeline) -> String {
        match self.processing_with(name).count() {
            1 => format!("processors.{name}"),
            _ => format!("processors.{name} in {}", pipeline.name),
        }
    }

    /// Connects the components of a pipeline in order.
    fn connect(&self, network: &mut Network, pipeline: &Pipeline) {
        let part = |section: &str, name: &str| {
            format!("{}.{name}", if self.is_connector(name) { "connectors" } else { section })
        };
        let receiver = |name: &String| match kind_of(name) {
            "routing" => route_name(name, pipeline),
            _ => part("receivers", name),
        };
        let mut before: Vec<String> = pipeline.receivers.iter().map(receiver).collect();
        for processor in &pipeline.processors {
            let processor = self.processor_name(processor, pipeline);
            before.iter().for_each(|before| network.connect(before, pipeline.signal, &processor));
            before = vec![processor];
        }
        for exporter in &pipeline.exporters {
            before
                .iter()
                .for_each(|before| network.connect(before, pipeline.signal, &part("exporters", exporter)));
        }
    }

    /// Adds a processor to each pipeline that uses it. The agent checks the keys of the processors that it runs.
    fn add_processor(&self, network: &mut Network, name: &str) -> KeyEffect {
        let keys = self.component("processors", name);
        let (kind, effect) = match kind_of(name) {
            "batch" => {
                keys.allow(BATCH);
                (Kind::Link, BUFFER)
            }
            "memory_limiter" => (Kind::Link, memory_limiter::translate(&keys, &mut network.limits)),
            kind => match (known(PROCESSORS, kind), keys.take_all()) {
                (Some(kind), settings) => (Kind::Step(kind, settings), STEP),
                // The file is rejected, but the steps after this one are still checked.
                (None, _) => (Kind::Link, missing("processor")),
            },
        };
        for pipeline in self.processing_with(name) {
            network.add(self.processor_name(name, pipeline), kind.clone(), PerSignal::default());
        }
        effect
    }

    /// Adds a connector, which takes the data of one pipeline to another.
    fn add_connector(&self, network: &mut Network, name: &str) -> KeyEffect {
        let keys = self.component("connectors", name);
        let mut next = PerSignal::default();
        let (kind, effect) = match kind_of(name) {
            "forward" => (Kind::Link, used_as("a link between pipelines")),
            "routing" => {
                next = self.add_routes(network, name, &keys);
                (Kind::Link, STEP)
            }
            kind => match (known(CONNECTORS, kind), keys.take_all()) {
                (Some(kind), settings) => (Kind::Step(kind, settings), STEP),
                (None, _) => return missing("connector"),
            },
        };
        let senders =
            self.pipelines.iter().filter(|pipeline| pipeline.exporters.iter().any(|other| other == name));
        let sent: BTreeSet<_> = senders.map(|pipeline| pipeline.signal).collect();
        let received: BTreeSet<_> = self.receiving_from(name).map(|pipeline| pipeline.signal).collect();
        if sent.is_empty() || received.is_empty() || (matches!(kind, Kind::Link) && sent != received) {
            return refused(
                "a connector must be an exporter of one pipeline and a receiver of another, for each signal that it carries",
            );
        }
        network.add(format!("connectors.{name}"), kind, next);
        effect
    }

    /// Adds one step for each pipeline that the `routing` connector feeds, and returns the names of these steps.
    fn add_routes(&self, network: &mut Network, name: &str, keys: &Keys) -> PerSignal<Vec<String>> {
        let mut settings = Value::from(keys.take_rest());
        let rows = keys.items("table").into_iter().map(|row| (row, "pipelines"));
        for (section, key) in rows.chain([(keys.clone(), "default_pipelines")]) {
            for target in section.texts(key) {
                if !self.receiving_from(name).any(|pipeline| pipeline.name == target) {
                    section.refuse(key, &format!("no pipeline {target:?} has {name:?} among its receivers"));
                }
            }
        }
        let mut next = PerSignal::<Vec<String>>::default();
        for pipeline in self.receiving_from(name) {
            settings["pipeline"] = pipeline.name.as_str().into();
            network.add(
                route_name(name, pipeline),
                Kind::Step("routing", settings.clone()),
                PerSignal::default(),
            );
            next[pipeline.signal].push(route_name(name, pipeline));
        }
        next
    }

    fn add_exporter(&self, network: &mut Network, name: &str) -> KeyEffect {
        let keys = self.component("exporters", name);
        let extensions = self.keys.section("extensions");
        if kind_of(name) != "kafka" {
            return exporters::add(network, name, &keys, &extensions);
        }
        let (kind, effect) = kafka::exporter(name, &keys, &extensions);
        network.add(format!("exporters.{name}"), kind, PerSignal::default());
        effect
    }

    /// Reports every key that the translation has not consumed.
    fn note_rest(&self, translation: &mut Translation) {
        let telemetry = self.keys.section("service").section("telemetry");
        if ["address", "readers"].iter().any(|key| !telemetry.peek()["metrics"][key].is_null()) {
            telemetry.take("metrics");
            translation.note("service.telemetry.metrics".to_owned(), effect::ignored(OWN_METRICS));
        }
        telemetry.allow(TELEMETRY);
        for section in
            ["receivers", "processors", "connectors", "exporters"].map(|name| self.keys.section(name))
        {
            for name in section.take_rest().keys() {
                translation.note(section.child(name).path(), not_needed("no pipeline uses it"));
            }
        }
        translation.effects.extend(effect::of_agent_keys(&self.keys));
    }
}

/// Rules that add labels to series that do not have them.
pub fn label_rules(labels: &Value) -> Vec<Value> {
    let rule = |(name, value): (&String, &Value)| {
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        // In a replacement, `$` refers to a capture group, so it is escaped unless the value has a variable.
        let value = if value.contains("${") { value } else { value.replace('$', "$$") };
        json!({"source_labels": [name], "regex": "", "target_label": name, "replacement": value})
    };
    labels.as_object().into_iter().flatten().map(rule).collect()
}

#[cfg(test)]
mod tests;
