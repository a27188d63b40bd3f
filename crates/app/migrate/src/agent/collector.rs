//! Configuration files of the OpenTelemetry Collector, translated into the keys of the agent.

pub mod exporters;
mod operators;
pub mod providers;
pub mod servers;
pub mod sources;

use super::network::{BUFFER, Kind, LOCAL, Network, OF_SPANS, STEP, missing};
use super::translation::{Endpoint, Translation};
use super::{kafka, memory_limiter};
use crate::effect::{KeyEffect, ignored, refused, used_as};
use crate::tree;
use model::{PerSignal, Signal};
use serde_json::{Value, json};
use servers::client_options;
use sources::{file_effect, file_job, journal_job, syslog_job};
use std::collections::BTreeSet;

/// Exporters that send nothing to a server.
const LOCAL_EXPORTERS: &[&str] = &["debug", "logging", "nop", "file"];

/// Processors of the agent, with their other names.
const PROCESSORS: &[(&str, &str)] = &[
    ("attributes", "attributes"),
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

/// Translates the components that pipelines use.
pub fn translate(file: &Value) -> Translation {
    let (mut translation, mut network) = (Translation::default(), Network::default());
    for name in in_use(file, "receivers").into_iter().filter(|name| !is_connector(file, name)) {
        let effect = receiver(&mut translation, &mut network, name, file);
        translation.note(format!("receivers.{name}"), effect);
    }
    for name in in_use(file, "processors") {
        let effect = processor(&mut network, file, name);
        translation.note(format!("processors.{name}"), effect);
    }
    for name in in_use(file, "exporters") {
        let effect = match is_connector(file, name) {
            true => connector(&mut network, name),
            false => exporter(&mut network, name, component(file, "exporters", name), file),
        };
        translation.note(format!("exporters.{name}"), effect);
    }
    for (name, pipeline) in pipelines(file) {
        connect(&mut network, file, name, pipeline);
    }
    network.write(&mut translation);
    translation.settings.iter_mut().for_each(|(_, value)| rename_variables(value));
    translation
}

/// Folders in which receivers keep positions of files.
pub fn storages(file: &Value) -> Vec<String> {
    const DEFAULT: &str = "/var/lib/otelcol/file_storage";
    let receivers = in_use(file, "receivers").into_iter();
    let names = receivers.filter_map(|name| component(file, "receivers", name).get("storage")?.as_str());
    let folder = |name: &str| {
        let folder = component(file, "extensions", name).get("directory").and_then(Value::as_str);
        folder.unwrap_or(DEFAULT).replace("${env:", "${")
    };
    names.map(folder).collect::<BTreeSet<_>>().into_iter().collect()
}

/// A pipeline with its name.
type Pipeline<'f> = (&'f str, &'f Value);

fn pipelines(file: &Value) -> impl Iterator<Item = Pipeline<'_>> {
    let pipelines = file.pointer("/service/pipelines").and_then(Value::as_object).into_iter().flatten();
    pipelines.map(|(name, pipeline)| (name.as_str(), pipeline))
}

/// Kind of a component or pipeline: the part before the slash in `otlphttp/provider` or `logs/audit`.
fn kind_of(name: &str) -> &str {
    name.split('/').next().unwrap_or(name)
}

/// Signal of a pipeline; `None` for profiles.
fn signal_of(pipeline: &str) -> Option<Signal> {
    Signal::ALL.into_iter().find(|signal| signal.name() == kind_of(pipeline))
}

/// Components of a kind in a pipeline.
fn components<'f>(pipeline: &'f Value, kind: &str) -> impl Iterator<Item = &'f str> {
    pipeline.get(kind).and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str)
}

/// Components of a kind that pipelines use.
fn in_use<'f>(file: &'f Value, kind: &str) -> BTreeSet<&'f str> {
    pipelines(file).flat_map(|(_, pipeline)| components(pipeline, kind)).collect()
}

/// The settings of a component.
fn component<'f>(file: &'f Value, kind: &str, name: &str) -> &'f Value {
    file.get(kind).and_then(|all| all.get(name)).unwrap_or(&Value::Null)
}

fn is_connector(file: &Value, name: &str) -> bool {
    file.get("connectors").is_some_and(|all| all.get(name).is_some())
}

/// Name of a processor in one of the pipelines that have it.
fn processor_name(file: &Value, name: &str, pipeline: &str) -> String {
    let mut others = pipelines(file).filter(|(other, _)| *other != pipeline);
    match others.any(|(_, pipeline)| components(pipeline, "processors").any(|other| other == name)) {
        true => format!("processors.{name} in {pipeline}"),
        false => format!("processors.{name}"),
    }
}

/// Leads the data of a pipeline through its components.
fn connect(network: &mut Network, file: &Value, name: &str, pipeline: &Value) {
    let Some(signal) = signal_of(name) else { return };
    let mut before: Vec<String> = components(pipeline, "receivers")
        .map(|receiver| match is_connector(file, receiver) {
            true => format!("exporters.{receiver}"),
            false => format!("receivers.{receiver}"),
        })
        .collect();
    for processor in components(pipeline, "processors") {
        let processor = processor_name(file, processor, name);
        before.iter().for_each(|before| network.connect(before, signal, &processor));
        before = vec![processor];
    }
    for exporter in components(pipeline, "exporters") {
        before.iter().for_each(|before| network.connect(before, signal, &format!("exporters.{exporter}")));
    }
}

/// Adds a connector, which takes the data of one pipeline to another.
fn connector(network: &mut Network, name: &str) -> KeyEffect {
    let (kind, effect) = match kind_of(name) {
        "forward" => (Kind::Link, used_as("a link between pipelines")),
        "spanmetrics" | "span_metrics" | "servicegraph" | "service_graph" => (Kind::End, OF_SPANS),
        _ => (Kind::End, missing("connector")),
    };
    network.add(format!("exporters.{name}"), kind, PerSignal::default());
    effect
}

/// The Collector writes variables of the environment as `${env:NAME}`, and `$$` for a dollar sign.
fn rename_variables(value: &mut Value) {
    match value {
        Value::String(text) if text.contains('$') => *text = text.replace("${env:", "${").replace("$$", "$"),
        Value::Array(items) => items.iter_mut().for_each(rename_variables),
        Value::Object(entries) => entries.values_mut().for_each(rename_variables),
        _ => {}
    }
}

/// Adds a processor to each of the pipelines that have it.
fn processor(network: &mut Network, file: &Value, name: &str) -> KeyEffect {
    let (settings, component) = (component(file, "processors", name), kind_of(name));
    let known = PROCESSORS.iter().find(|(known, other)| [*known, *other].contains(&component));
    let (kind, effect) = match component {
        "batch" => (Kind::Link, BUFFER),
        "memory_limiter" => (Kind::Link, memory_limiter::translate(settings, &mut network.limits)),
        _ => match known {
            Some((known, _)) => (Kind::Step(known, settings.clone()), STEP),
            None => (Kind::End, missing("processor")),
        },
    };
    let users =
        pipelines(file).filter(|(_, pipeline)| components(pipeline, "processors").any(|other| other == name));
    for (pipeline, _) in users {
        network.add(processor_name(file, name, pipeline), kind.clone(), PerSignal::default());
    }
    effect
}

/// Adds a receiver.
fn receiver(translation: &mut Translation, network: &mut Network, name: &str, file: &Value) -> KeyEffect {
    let settings = component(file, "receivers", name);
    let spans = |protocol| Kind::Receiver { protocol, settings: settings.clone(), default_host: "localhost" };
    let lines = |mut job: Value| {
        job["job_name"] = name.into();
        Kind::Lines(vec![job])
    };
    let (kind, effect) = match kind_of(name) {
        "otlp" => (spans("otlp"), used_as("otlp")),
        "zipkin" => (spans("zipkin"), used_as("otlp")),
        "jaeger" => (spans("jaeger"), used_as("otlp")),
        "kafka" => kafka::receiver(settings, file),
        "filelog" | "file_log" => {
            let (job, missing) = file_job(settings);
            (lines(job), file_effect(settings, &missing))
        }
        "hostmetrics" | "host_metrics" => {
            let interval = settings.get("collection_interval").cloned().unwrap_or_else(|| json!("1m"));
            (
                Kind::Exporter("host_metrics", json!({"enabled": true, "interval": interval})),
                used_as("host_metrics"),
            )
        }
        "prometheus" => {
            if let Some(global) = settings.pointer("/config/global") {
                translation.settings.insert("prometheus".to_owned(), json!({"global": global}));
            }
            let jobs = settings.pointer("/config/scrape_configs").and_then(Value::as_array).cloned();
            let effect = match settings
                .get("target_allocator")
                .is_some_and(|allocator| !tree::is_empty(allocator))
            {
                true => refused("the agent does not ask a target allocator; write the jobs into `config`"),
                false => used_as("prometheus"),
            };
            (Kind::Samples(jobs.unwrap_or_default()), effect)
        }
        "journald" => {
            let choice =
                ["grep", "dmesg", "merge", "namespace"].iter().find(|key| settings.get(**key).is_some());
            let effect = match choice {
                Some(key) => KeyEffect::Refused(format!("the agent cannot choose entries by {key:?}").into()),
                None => used_as("scrape_configs.journal"),
            };
            (lines(journal_job(name, settings)), effect)
        }
        "syslog" => (lines(syslog_job(name, settings)), used_as("scrape_configs.syslog")),
        "nop" => (Kind::Link, ignored("it receives nothing")),
        _ => (Kind::End, missing("receiver")),
    };
    network.add(format!("receivers.{name}"), kind, PerSignal::default());
    effect
}

/// Adds an exporter.
fn exporter(network: &mut Network, name: &str, settings: &Value, file: &Value) -> KeyEffect {
    let part = format!("exporters.{name}");
    if LOCAL_EXPORTERS.contains(&kind_of(name)) {
        network.add(part, Kind::End, PerSignal::default());
        return LOCAL;
    }
    if kind_of(name) == "kafka" {
        let (kind, effect) = kafka::exporter(name, settings, file);
        network.add(part, kind, PerSignal::default());
        return effect;
    }
    let options = match client_options(settings, file) {
        Ok(options) => options,
        // Without its credentials, the server would refuse everything.
        Err(authenticator) => {
            let reason = format!(
                "the agent cannot use the authenticator {authenticator:?}, and the server would get nothing"
            );
            return KeyEffect::Refused(reason.into());
        }
    };
    let endpoint = settings.get("endpoint").and_then(Value::as_str);
    let servers = match (kind_of(name), endpoint) {
        ("loki", Some(endpoint)) => vec![Endpoint::of_signal(Signal::Line, endpoint, options)],
        ("otlphttp" | "otlp_http", _) => Endpoint::of_otlp_exporter(settings, endpoint, &options),
        ("prometheusremotewrite" | "prometheus_remote_write", Some(endpoint)) => {
            let server = Endpoint::of_signal(Signal::Sample, endpoint, options);
            return series_exporter(network, part, settings, server);
        }
        ("otlp" | "otlp_grpc", Some(endpoint)) => {
            // Also `yes` and `True`.
            let is_plain = settings.pointer("/tls/insecure").cloned().map(config::yaml::read::<bool>);
            let is_plain = is_plain.is_some_and(|is_plain| is_plain.unwrap_or(false));
            vec![Endpoint::of_grpc(endpoint, is_plain, options)]
        }
        _ => {
            return refused(
                "the agent sends to Loki, remote write, OTLP and Kafka, so these data would be lost; remove the exporter from the pipelines",
            );
        }
    };
    let effect = servers.first().map_or(refused("it has no `endpoint`"), Endpoint::effect);
    network.add(part, Kind::Server(servers), PerSignal::default());
    effect
}

/// Adds an exporter that makes series of metrics.
fn series_exporter(network: &mut Network, part: String, settings: &Value, server: Endpoint) -> KeyEffect {
    let is_on =
        |path: &str, default: bool| settings.pointer(path).and_then(Value::as_bool).unwrap_or(default);
    let options = json!({
        "add_metric_suffixes": is_on("/add_metric_suffixes", true),
        "include_scope_info": is_on("/scope_info/enabled", false),
        "include_scope_labels": false,
        "include_target_info": is_on("/target_info/enabled", true),
        "resource_to_telemetry_conversion": is_on("/resource_to_telemetry_conversion/enabled", false),
    });
    let mut rules = label_rules(settings.get("external_labels").unwrap_or(&Value::Null));
    if let Some(namespace) = settings.get("namespace").and_then(Value::as_str).filter(|name| !name.is_empty())
    {
        rules.push(json!({
            "source_labels": ["__name__"], "target_label": "__name__", "replacement": format!("{namespace}_$1"),
        }));
    }
    let (effect, name) = (server.effect(), format!("{part} (server)"));
    network.add(name.clone(), Kind::Server(vec![server]), PerSignal::default());
    let to = |name: String| PerSignal { metrics: vec![name], ..PerSignal::default() };
    let next = match rules.is_empty() {
        true => name,
        false => {
            let labels = format!("labels for {part}");
            network.add(labels.clone(), Kind::Step("relabel", rules.into()), to(name));
            labels
        }
    };
    network.add(part, Kind::Step("prometheus", options), to(next));
    effect
}

/// Rules that add labels to series that do not have them.
pub fn label_rules(labels: &Value) -> Vec<Value> {
    let rule = |(name, value): (&String, &Value)| {
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        // A dollar sign stands for a group of the expression, unless it is that of a variable.
        let value = if value.contains("${") { value } else { value.replace('$', "$$") };
        json!({"source_labels": [name], "regex": "", "target_label": name, "replacement": value})
    };
    labels.as_object().into_iter().flatten().map(rule).collect()
}

#[cfg(test)]
mod tests;
