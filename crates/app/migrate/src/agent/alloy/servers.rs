//! `loki.write` and `prometheus.remote_write` as clients of the agent.

use super::super::collector::label_rules;
use super::super::network::{Kind, LOCAL, Network};
use super::super::translation::Endpoint;
use super::{NO_SETTING, client, harmless, targets};
use crate::effect::KeyEffect;
use config::keys::Keys;
use model::{PerSignal, Signal};
use serde_json::{Map, Value};

/// Takes the URL and the options that both kinds of `endpoint` have.
fn common(endpoint: &Keys) -> (String, Map<String, Value>) {
    let mut options = client::http(endpoint);
    options.extend(endpoint.renamed(&["name", "headers", "remote_timeout=timeout"]));
    options.retain(|_, value| !value.as_object().is_some_and(Map::is_empty));
    (endpoint.text("url").unwrap_or_default(), options)
}

/// Adds the servers of `loki.write`.
pub fn logs(keys: &Keys, network: &mut Network) -> KeyEffect {
    keys.only("max_streams", &0.into(), "the agent does not limit streams; set the limit in the server");
    let labels = keys.renamed(&["external_labels"]);
    let endpoints = keys.items("endpoint").into_iter().map(|endpoint| {
        let (url, mut options) = common(&endpoint);
        options.extend(labels.clone());
        options.extend(endpoint.renamed(&["tenant_id", "batch_wait=batchwait", "batch_size=batchsize"]));
        if let Some(Value::String(size)) = options.get_mut("batchsize") {
            *size = size.replace("iB", "B");
        }
        let backoff = endpoint.renamed(&["min_backoff_period=min_period", "max_backoff_period=max_period"]);
        if !backoff.is_empty() {
            options.insert("backoff_config".to_owned(), backoff.into());
        }
        if endpoint.flag("retry_on_http_429") == Some(false) {
            options.insert("drop_rate_limited_batches".to_owned(), true.into());
        }
        endpoint.allow(harmless::LOGS_ENDPOINT);
        Endpoint::of_signal(Signal::Line, &url, options)
    });
    add(keys.path(), endpoints.collect(), network)
}

/// Adds the server `name`.
pub fn add(name: &str, endpoints: Vec<Endpoint>, network: &mut Network) -> KeyEffect {
    let effect = endpoints.first().map_or(LOCAL, Endpoint::effect);
    network.add(name, Kind::Server(endpoints), PerSignal::default());
    effect
}

/// Adds the servers of `prometheus.remote_write`. Their external labels and relabel rules become processing steps in front of them.
pub fn metrics(keys: &Keys, network: &mut Network) -> KeyEffect {
    let labels = keys.take("external_labels").unwrap_or_default();
    let mut effect = LOCAL;
    let mut entries = Vec::new();
    for (at, endpoint) in keys.items("endpoint").iter().enumerate() {
        let mut rules = label_rules(&labels);
        rules.extend(targets::rules(endpoint, "write_relabel_config"));
        let (url, mut options) = common(endpoint);
        options
            .extend(["sigv4", "azuread", "google_iam"].iter().filter_map(|key| client::entry(endpoint, key)));
        options.extend(endpoint.renamed(&["protobuf_message"]));
        endpoint.only("send_exemplars", &true.into(), NO_SETTING);
        endpoint.allow(harmless::METRICS_ENDPOINT);
        let server = format!("{}.{}", keys.path(), at + 1);
        effect = add(&server, vec![Endpoint::of_signal(Signal::Sample, &url, options)], network);
        if rules.is_empty() {
            entries.push(server);
        } else {
            let step = format!("labels for {server}");
            let next = PerSignal { metrics: vec![server], ..PerSignal::default() };
            network.add(step.clone(), Kind::Step("relabel", rules.into()), next);
            entries.push(step);
        }
    }
    network.add(keys.path(), Kind::Link, PerSignal { metrics: entries, ..PerSignal::default() });
    effect
}
