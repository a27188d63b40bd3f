//! Receivers of the Collector as sources of the agent.

use super::super::kafka;
use super::super::network::Kind;
use super::super::ports::{self, Dialect};
use super::super::translation::Translation;
use super::{File, extensions, kind_of, known, sources};
use crate::effect::{KeyEffect, not_needed, refused, used_as};
use crate::{scraping, tree};
use config::keys::{Harmless, Keys};
use model::Signal;
use serde_json::{Value, json};

/// The types of the agent's `sources`, each with its alternative name.
const SOURCES: &[(&str, &str)] = &[
    ("hostmetrics", "host_metrics"),
    ("k8s_cluster", "k8s_cluster"),
    ("k8s_objects", "k8sobjects"),
    ("kubeletstats", "kubelet_stats"),
    ("receiver_creator", "receiver_creator"),
];

const MISSING: KeyEffect = refused(
    "the agent has no such receiver; run a Collector with this receiver beside the agent, and let it send to the receiver otlp",
);

const NO_RULES: &str = "the receiver evaluates no rules and no queries";
const GLOBAL: Harmless =
    &[("evaluation_interval", NO_RULES), ("query_log_file", NO_RULES), ("rule_query_offset", NO_RULES)];

/// Translates the receiver `name`.
pub(super) fn translate(file: &File, name: &str, translation: &mut Translation) -> (Kind, KeyEffect) {
    let keys = file.component("receivers", name);
    let extensions = file.keys.section("extensions");
    let authenticator = |port: &Keys| {
        let name = port.section("auth").text("authenticator").filter(|name| extensions.has(name))?;
        Some((kind_of(&name).to_owned(), extensions.section(&name)))
    };
    match kind_of(name) {
        kind @ ("otlp" | "zipkin" | "jaeger") => {
            ports::receiver(kind, &keys, Dialect::Collector, &authenticator)
        }
        "kafka" => kafka::receiver(&keys, &extensions),
        "prometheus" => (Kind::Samples(prometheus(file, &keys, translation)), used_as("prometheus")),
        "nop" => (Kind::Link, not_needed("it receives nothing")),
        kind => match known(SOURCES, kind) {
            Some(kind) => (Kind::Source(kind, source(file, kind, name)), used_as("sources")),
            None => sources::log_receiver(kind, name, &keys).unwrap_or_else(|| {
                keys.take_all();
                (Kind::End, MISSING)
            }),
        },
    }
}

/// Takes all settings of a source, replacing each extension name with that extension's settings. The agent checks the keys.
fn source(file: &File, kind: &str, name: &str) -> Value {
    let keys = file.component("receivers", name);
    let all = file.keys.section("extensions");
    let extension = |key: &str, kind: &str, name: &str| {
        let settings = all.take(name).unwrap_or_else(tree::empty);
        if !all.has(name) {
            keys.refuse(key, &extensions::undefined(name));
        } else if kind_of(name) != kind {
            keys.refuse(key, &format!("the agent has only {kind} here, not {name:?}"));
            return tree::empty();
        }
        settings
    };
    let mut settings = Value::from(keys.take_rest());
    if let Some(name) = keys.text("k8s_leader_elector") {
        settings["k8s_leader_elector"] = extension("k8s_leader_elector", "k8s_leader_elector", &name);
    }
    if keys.has("watch_observers") {
        let observer = |name: &String| extension("watch_observers", "k8s_observer", name);
        settings["watch_observers"] = keys.texts("watch_observers").iter().map(observer).collect();
    }
    if ["hostmetrics", "k8s_cluster", "receiver_creator"].contains(&kind) {
        let is_used = |signal: &Signal| file.receiving_from(name).any(|pipeline| pipeline.signal == *signal);
        settings["signals"] = Signal::ALL.into_iter().filter(is_used).map(|signal| signal.name()).collect();
    }
    settings
}

/// Takes the receiver `prometheus`, and returns its jobs. The agent checks their keys.
fn prometheus(file: &File, keys: &Keys, translation: &mut Translation) -> Vec<Value> {
    let off = json!(false);
    keys.only(
        "trim_metric_suffixes",
        &off,
        "the agent keeps the scraped names; rename metrics with metric_relabel_configs",
    );
    keys.only("use_start_time_metric", &off, "the agent takes no start times from a metric; remove the key");
    keys.only("report_extra_scrape_metrics", &off, "the agent does not have this key; remove it");
    keys.allow(&[
        ("start_time_metric_regex", "it has no effect without use_start_time_metric"),
        ("api_server", "it debugs the Collector itself; see `trefoil agent status`"),
    ]);
    if keys.take("target_allocator").is_some_and(|allocator| !tree::is_empty(&allocator)) {
        keys.refuse(
            "target_allocator",
            "the agent does not query a target allocator; write the jobs into `config`",
        );
    }
    let config = keys.section("config");
    let own: Vec<Value> = config.items("scrape_configs").iter().map(Keys::take_all).collect();
    let mut all = json!({"scrape_configs": own, "scrape_config_files": config.texts("scrape_config_files")});
    if let Err(error) = scraping::prepare(&mut all) {
        config.refuse("scrape_configs", &format!("{error:#}"));
    }
    let mut jobs = all["scrape_configs"].as_array().cloned().unwrap_or_default();
    if !jobs.iter().all(Value::is_object) {
        config.refuse("scrape_configs", "each job must be a section with keys");
        jobs.clear();
    }
    let global = config.section("global");
    global.allow(GLOBAL);
    // If all `prometheus` receivers have the same `global` section, it becomes the agent's. Otherwise it is
    // copied into the jobs.
    let mut others =
        file.in_use(|pipeline| &pipeline.receivers).into_iter().filter(|name| kind_of(name) == "prometheus");
    if others.any(|name| file.keys.peek()["receivers"][name]["config"]["global"] != *global.peek()) {
        add_defaults(&global, &mut jobs);
    } else if !global.peek().is_null() {
        translation.settings.insert("prometheus".to_owned(), json!({"global": global.take_rest()}));
    }
    jobs
}

/// Writes `global` into each job, because the agent has only one such section for all receivers.
fn add_defaults(global: &Keys, jobs: &mut [Value]) {
    let period =
        |value: &Value| config::yaml::read::<base::unit::Period>(value.clone()).ok().map(|period| period.0);
    let labels = super::label_rules(&global.take("external_labels").unwrap_or_default());
    let defaults = global.take_rest();
    for job in jobs.iter_mut().filter_map(Value::as_object_mut) {
        for (key, value) in &defaults {
            // The default timeout is capped at the job's interval.
            let interval = job
                .get("scrape_interval")
                .filter(|own| key == "scrape_timeout" && period(own) < period(value));
            let value = interval.unwrap_or(value).clone();
            job.entry(key).or_insert(value);
        }
        for rule in &labels {
            super::super::translation::push(job, "metric_relabel_configs", rule.clone());
        }
    }
}
