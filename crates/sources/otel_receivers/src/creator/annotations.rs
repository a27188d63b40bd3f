//! Receivers that pods request through `io.opentelemetry.discovery.*` annotations.
//!
//! Anyone who can create a pod can write these settings. So they can access only that pod's port and log files, and not the agent's
//! credentials or environment.

use super::{Instance, TextAttributes};
use crate::json::{items, text};
use base::unit::{Period, SECOND_NS};
use base::{Error, Result};
use config::keys::Keys;
use serde_json::{Map, Value, json};

const PREFIX: &str = "io.opentelemetry.discovery";
/// The keys of `prometheus_simple`, and of a job of `prometheus`, that a pod may set.
const SCRAPE_KEYS: &[&str] = &[
    "collection_interval",
    "endpoint",
    "job_name",
    "labels",
    "metric_relabel_configs",
    "metrics_path",
    "params",
    "sample_limit",
    "scheme",
    "scrape_interval",
    "scrape_timeout",
    "static_configs",
    "targets",
];

/// The section `discovery`.
pub struct Discovery {
    signals: Vec<&'static str>,
    ignored: Vec<String>,
    defaults: TextAttributes,
}

impl Discovery {
    pub fn read(keys: &Keys, signals: &[&'static str]) -> Option<Self> {
        let ignored = keys.texts("ignore_receivers");
        let defaults = keys.read("default_annotations").unwrap_or_default();
        keys.flag("enabled")?.then(|| Self { signals: signals.to_vec(), ignored, defaults })
    }

    /// The receiver that the annotations ask for at an endpoint, if any.
    pub fn instance(&self, endpoint: &Value) -> Option<Result<Instance>> {
        let (signal, scope) = match text(&endpoint["type"]) {
            "port" => ("metrics", endpoint["port"].to_string()),
            "pod.container" => ("logs", text(&endpoint["container_name"]).to_owned()),
            _ => return None,
        };
        // An annotation for this port or container takes precedence over one for the whole pod.
        let hint = |key: &str| {
            let names = [format!("{PREFIX}.{signal}.{scope}/{key}"), format!("{PREFIX}.{signal}/{key}")];
            names.iter().find_map(|name| {
                endpoint["pod"]["annotations"][name].as_str().or(self.defaults.get(name).map(String::as_str))
            })
        };
        let kind = if signal == "logs" { "filelog" } else { hint("scraper")? };
        if !self.signals.contains(&signal)
            || hint("enabled")? != "true"
            || self.ignored.iter().any(|name| name.replace("file_log", "filelog") == kind)
        {
            return None;
        }
        Some(parse(hint("config").unwrap_or_default()).and_then(|settings| {
            let (kind, settings) = if signal == "logs" {
                ("filelog", log_settings(settings))
            } else {
                scraper(kind, settings, text(&endpoint["endpoint"]))?
            };
            Ok(Instance { kind, settings, resource: TextAttributes::new() })
        }))
    }
}

fn parse(annotation: &str) -> Result<Map<String, Value>> {
    let invalid = |reason: &str| Error::invalid(format!("the annotation config {reason}"));
    match config::yaml::parse(annotation).map_err(|error| invalid(&format!("is not valid YAML: {error}")))? {
        Value::Null => Ok(Map::new()),
        settings if has_text(&settings, &is_unsafe) => {
            Err(invalid("must not call env(), or have more than the name of a variable between backticks"))
        }
        Value::Object(settings) => Ok(settings),
        _ => Err(invalid("must be a section with keys")),
    }
}

/// Whether a text could read the environment, either by calling `env` or by assembling that call from the
/// results of expressions in backticks.
fn is_unsafe(text: &str) -> bool {
    let is_variable = |part: &str| {
        ["endpoint", "host", "port", "name", "container_name", "pod.name", "pod.namespace", "pod.uid"]
            .contains(&part)
    };
    // A comment may stand between the name of a function and its arguments.
    let is_call = |rest: &str| ["(", "//", "/*"].iter().any(|start| rest.trim_start().starts_with(start));
    text.split("env").skip(1).any(is_call)
        || (text.contains('`') && text.contains('('))
        || !text.split('`').skip(1).step_by(2).all(is_variable)
        || text.contains("\\`")
}

fn has_text(value: &Value, matches: &dyn Fn(&str) -> bool) -> bool {
    match value {
        Value::String(text) => matches(text),
        Value::Array(items) => items.iter().any(|item| has_text(item, matches)),
        Value::Object(fields) => fields.values().any(|item| has_text(item, matches)),
        _ => false,
    }
}

/// Returns the `filelog` settings for a container: the defaults, overridden by the annotation's `own`.
/// `include` is always replaced, so that only this container's logs are read.
fn log_settings(own: Map<String, Value>) -> Value {
    let operators = json!([{"id": "container-parser", "type": "container"}]);
    let mut settings = json!({"include_file_path": true, "include_file_name": false, "operators": operators});
    own.into_iter().for_each(|(key, value)| settings[key] = value);
    settings["include"] =
        json!(["/var/log/pods/`pod.namespace`_`pod.name`_`pod.uid`/`container_name`/*.log"]);
    settings
}

/// Checks the scrape settings of an annotation, and returns the receiver's name with its final settings.
/// Redirects are switched off, because they would let the pod choose any other address.
fn scraper(kind: &str, mut settings: Map<String, Value>, address: &str) -> Result<(&'static str, Value)> {
    match kind {
        "prometheus_simple" => {
            settings.entry("endpoint").or_insert_with(|| address.into());
            let mut settings = Value::from(settings);
            check_job(&settings, address)?;
            settings["follow_redirects"] = false.into();
            Ok(("prometheus_simple", settings))
        }
        "prometheus" => {
            let settings = Value::from(settings);
            let mut jobs = items(&settings["config"]["scrape_configs"]).to_vec();
            if settings != json!({"config": {"scrape_configs": jobs}}) {
                return Err(Error::invalid(
                    "an annotation for prometheus must have only the list config.scrape_configs",
                ));
            }
            for job in &mut jobs {
                check_job(job, address)?;
                job["follow_redirects"] = false.into();
            }
            Ok(("prometheus", json!({"config": {"scrape_configs": jobs}})))
        }
        _ => Err(Error::invalid(format!(
            "annotations can start prometheus and prometheus_simple, but not {kind:?}; run a Collector for it, and add it to discovery.ignore_receivers"
        ))),
    }
}

/// Checks that a job, or one of its groups of targets, scrapes nothing but `address`.
fn check_job(job: &Value, address: &str) -> Result<()> {
    let is_own = |target: &Value| target == address || target == "`endpoint`";
    for (key, value) in
        job.as_object().ok_or_else(|| Error::invalid("a section with keys is expected for a job"))?
    {
        let is_allowed = match (key.as_str(), value) {
            ("endpoint", _) => is_own(value),
            ("targets", Value::Array(targets)) => targets.iter().all(is_own),
            ("static_configs", Value::Array(groups)) => {
                groups.iter().try_for_each(|group| check_job(group, address)).map(|()| true)?
            }
            ("labels", Value::Object(labels)) => !labels.keys().any(|name| name.starts_with("__")),
            ("targets" | "static_configs" | "labels", _) => false,
            ("collection_interval" | "scrape_interval", _) if !is_valid_interval(value) => {
                return Err(Error::invalid(format!("{key}: in an annotation, set it to 1s or longer")));
            }
            ("metrics_path", _) => text(value).starts_with('/'),
            ("scheme", _) => value == "http" || value == "https",
            (key, _) => SCRAPE_KEYS.contains(&key),
        };
        if !is_allowed {
            return Err(Error::invalid(format!(
                "{key}: an annotation may only scrape the pod's own `endpoint`, with the keys {}; use a template in `receivers`",
                SCRAPE_KEYS.join(", ")
            )));
        }
    }
    Ok(())
}

fn is_valid_interval(value: &Value) -> bool {
    config::yaml::read::<Period>(value.clone()).is_ok_and(|interval| interval.ns() >= SECOND_NS)
}
