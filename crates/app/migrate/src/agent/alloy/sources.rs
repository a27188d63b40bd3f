//! Sources of Alloy as jobs of the agent.

use super::super::network::{DIVIDED, Kind, Network, missing};
use super::components::{TLS_KEYS, renamed};
use super::id;
use super::syntax::Block;
use super::values::{Targets, Values};
use crate::effect::{KeyEffect, refused, used_as};
use config::scrape::ScrapeConfig;
use model::PerSignal;
use serde_json::{Map, Value, json};

type Next = PerSignal<Vec<String>>;

/// Places where files of this machine are found.
const FOUND_FILES: &[&str] = &["kubernetes_sd_configs", "docker_sd_configs", "file_sd_configs"];

/// Keys for TLS of a listener.
const SERVER_TLS_KEYS: &[&str] = &[
    "cert_file",
    "cert_pem=cert",
    "key_file",
    "key_pem=key",
    "ca_file=client_ca_file",
    "ca_pem=client_ca",
    "client_auth_type",
];

/// Settings that the agent's `syslog` has of a `listener`, as `theirs=ours` or the name that both have.
const SYSLOG_KEYS: &[&str] = &[
    "address=listen_address",
    "protocol=listen_protocol",
    "idle_timeout",
    "label_structured_data",
    "labels",
    "use_incoming_timestamp",
    "use_rfc5424_message",
    "max_message_length",
    "syslog_format",
];

/// Adds a component `loki.source.KIND`.
pub fn lines(block: &Block, values: &Values<'_>, next: Next, network: &mut Network) -> KeyEffect {
    let kind = block.name.strip_prefix("loki.source.").unwrap_or_default();
    let settings = values.object(block);
    let rules = values.referenced_rules(block.attribute("relabel_rules"));
    let (key, mut jobs) = match kind {
        "file" | "docker" | "kubernetes" => ("scrape_configs", files(kind, block, &settings, values)),
        "journal" => {
            let journal =
                renamed(&settings, &["max_age", "path", "matches", "labels", "format_as_json=json"]);
            ("journal", vec![json!({"journal": journal})])
        }
        "syslog" => {
            let listeners = block.inner("listener").map(|listener| {
                let listener = values.object(listener);
                let mut syslog = renamed(&listener, SYSLOG_KEYS);
                if let Some(Value::Object(tls)) = listener.get("tls_config") {
                    syslog["tls_config"] = renamed(tls, SERVER_TLS_KEYS);
                }
                json!({"syslog": syslog})
            });
            ("syslog", listeners.collect())
        }
        "api" => {
            let http = block.inner("http").next().map(|http| values.object(http)).unwrap_or_default();
            if http.contains_key("tls") {
                return refused(
                    "the agent's port has no TLS, and would be open to everybody; remove the block",
                );
            }
            let mut push = renamed(&settings, &["labels", "use_incoming_timestamp"]);
            let keys = ["listen_address=http_listen_address", "listen_port=http_listen_port"];
            push["server"] = renamed(&http, &keys);
            ("loki_push_api", vec![json!({"loki_push_api": push})])
        }
        "kafka" => match kafka(&settings) {
            Some(kafka) => ("kafka", vec![json!({"kafka": kafka})]),
            None => {
                return refused(
                    "the agent has no oauth_config; give it sasl_config.oauth2 in its own keys, or a password",
                );
            }
        },
        "kubernetes_events" => {
            ("kubernetes_events", vec![json!({"kubernetes_events": events(&id(block), &settings)})])
        }
        _ => return missing("source"),
    };
    for job in &mut jobs {
        let own = job.get("relabel_configs").and_then(Value::as_array).cloned().unwrap_or_default();
        job["relabel_configs"] = own.into_iter().chain(rules.iter().cloned()).collect();
    }
    network.add(id(block), Kind::Lines(jobs), next);
    used_as(key)
}

/// The settings of `kafka`; `None` if tokens come from Azure.
fn kafka(settings: &Map<String, Value>) -> Option<Value> {
    let mut kafka =
        renamed(settings, &["brokers", "topics", "group_id", "assignor", "labels", "use_incoming_timestamp"]);
    if kafka["group_id"].is_null() {
        kafka["group_id"] = "loki.source.kafka".into();
    }
    let Some(Value::Object(theirs)) = settings.get("authentication") else { return Some(kafka) };
    let mut authentication = renamed(theirs, &["type"]);
    let mut tls = theirs.get("tls_config");
    if let Some(Value::Object(sasl)) = theirs.get("sasl_config") {
        if sasl.contains_key("oauth_config") {
            return None;
        }
        authentication["sasl_config"] =
            renamed(sasl, &["mechanism", "user", "password", "password_file", "use_tls"]);
        if authentication["type"] != "ssl" {
            tls = sasl.get("tls_config").filter(|_| sasl.get("use_tls") == Some(&Value::Bool(true)));
        }
    }
    if let Some(Value::Object(tls)) = tls {
        authentication["tls_config"] = renamed(tls, TLS_KEYS);
    }
    kafka["authentication"] = authentication;
    Some(kafka)
}

/// The settings of `kubernetes_events`.
fn events(name: &str, settings: &Map<String, Value>) -> Value {
    let mut events = renamed(settings, &["log_format=format", "namespaces"]);
    if let (Some(events), Some(client)) =
        (events.as_object_mut(), settings.get("client").and_then(Value::as_object))
    {
        events.extend(super::functions::without_nulls(client.clone()));
    }
    let job = settings.get("job_name").filter(|job| !job.is_null());
    events["labels"] = json!({"job": job.cloned().unwrap_or_else(|| "loki.source.kubernetes_events".into()), "instance": name});
    events
}

/// Jobs that follow the files of all targets.
fn files(kind: &str, block: &Block, settings: &Map<String, Value>, values: &Values<'_>) -> Vec<Value> {
    let jobs = values.targets(block.attribute("targets")).into_iter().map(|targets| {
        let mut job = of_targets(kind, &targets, values);
        // The API server gives lines without the format of their files.
        if kind == "kubernetes" {
            job["pipeline_stages"] = json!([{"cri": {}}]);
        }
        for (key, own) in
            [("encoding", "encoding"), ("decompression", "decompression"), ("tail_from_end", "start_at_end")]
        {
            if let Some(value) = settings.get(key).filter(|value| !value.is_null()) {
                job[own] = value.clone();
            }
        }
        job["relabel_configs"] = targets.rules.into();
        job
    });
    jobs.collect()
}

/// A job that follows the files of `targets`.
fn of_targets(kind: &str, targets: &Targets, values: &Values<'_>) -> Value {
    let fixed: Vec<Value> = targets.fixed.iter().map(|labels| json!({"labels": labels})).collect();
    let mut job = json!({"static_configs": fixed});
    for (place, settings) in &targets.found {
        if FOUND_FILES.contains(&place.as_str()) {
            let others = job.get(place).and_then(Value::as_array).cloned().unwrap_or_default();
            job[place] = others.into_iter().chain([settings.clone()]).collect();
        } else {
            values.refuse(place, refused("the agent finds files only on this machine"));
        }
    }
    let own = match kind {
        "docker" => "docker_sd_configs",
        "kubernetes" => "kubernetes_sd_configs",
        _ => return job,
    };
    if job.get(own).is_none() {
        job[own] = json!([{}]);
    }
    job
}

/// Adds `prometheus.scrape`: jobs of other programs, and metrics that the agent has itself.
pub fn samples(block: &Block, values: &Values<'_>, next: Next, network: &mut Network) -> KeyEffect {
    let name = id(block);
    let mut settings = super::functions::without_nulls(values.object(block));
    let is_divided = settings.remove("clustering").is_some_and(|clustering| clustering["enabled"] == true);
    settings.retain(|key, _| {
        let is_known = ScrapeConfig::SETTINGS.iter().any(|setting| setting.name == key);
        if !is_known {
            values.note_problem(&format!("{name}.{key}"));
        }
        is_known
    });
    settings.entry("job_name").or_insert_with(|| name.clone().into());
    let (mut jobs, mut own_key) = (Vec::new(), "host_metrics");
    for (at, targets) in values.targets(block.attribute("targets")).into_iter().enumerate() {
        let Targets { fixed, found, exporters, rules } = targets;
        let mut is_divided = is_divided;
        let mut static_configs: Vec<Value> = fixed.iter().filter_map(target_group).collect();
        for exporter in exporters {
            let component = values.find(&exporter).map(|(_, block)| block);
            if component.is_some_and(|block| block.name == "prometheus.exporter.self") {
                static_configs.push(json!({"targets": ["127.0.0.1:9080"]}));
                // The address means another agent for each member.
                is_divided = false;
                continue;
            }
            let Some((key, mut section)) =
                component.and_then(|block| super::exporters::section(block, values))
            else {
                values.refuse(&exporter, missing("exporter"));
                continue;
            };
            section["interval"] = settings.get("scrape_interval").cloned().unwrap_or_else(|| "1m".into());
            if let Some(timeout) = settings.get("scrape_timeout").filter(|_| key == "probes") {
                section["timeout"] = timeout.clone();
            }
            if !rules.is_empty() {
                section["relabel_configs"] = rules.clone().into();
            }
            network.add(format!("{name} {} {exporter}", at + 1), Kind::Exporter(key, section), next.clone());
            own_key = key;
        }
        if static_configs.is_empty() && found.is_empty() {
            continue;
        }
        let mut job = settings.clone();
        job.insert("static_configs".to_owned(), static_configs.into());
        for (place, settings) in found {
            if ScrapeConfig::SETTINGS.iter().any(|setting| setting.name == place) {
                let others = job.get(&place).and_then(Value::as_array).cloned().unwrap_or_default();
                job.insert(place, others.into_iter().chain([settings]).collect());
            } else {
                values.refuse(&place, missing("discovery"));
            }
        }
        job.insert("relabel_configs".to_owned(), rules.into());
        if is_divided {
            job.insert(DIVIDED.to_owned(), true.into());
        }
        jobs.push(Value::Object(job));
    }
    if jobs.is_empty() {
        return used_as(own_key);
    }
    network.add(name, Kind::Samples(jobs), next);
    used_as("prometheus.scrape_configs")
}

/// A target as a group of `static_configs`.
fn target_group(target: &Value) -> Option<Value> {
    let mut labels = target.as_object()?.clone();
    let address = labels.remove("__address__")?;
    Some(json!({"targets": [address], "labels": labels}))
}
