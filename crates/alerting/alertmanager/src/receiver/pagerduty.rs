//! PagerDuty's events API.

use super::request::{Failure, Request};
use super::texts::{Formatter, structured, truncated};
use super::{Receiver, is_set, named, require, secret, settings};
use crate::global::GlobalConfig;
use crate::message::{ACKNOWLEDGE_URL, Markup};
use base::Result;
use config::{LocalPath, Secret};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// URL for version 1. Only that for version 2 can be set.
const VERSION_1_URL: &str = "https://events.pagerduty.com/generic/2010-04-15/create_event.json";

/// Longest summary of version 2, and longest description of version 1.
const SUMMARY_CHARS_MAX: usize = 1024;

/// Largest event that the service accepts.
const EVENT_BYTES_MAX: usize = 512_000;

/// Status by which version 1 says that too many events have come.
const VERSION_1_BUSY: u16 = 403;

/// Severities of version 2. An event with another one is rejected.
const SEVERITIES: [&str; 4] = ["critical", "error", "warning", "info"];
const DEFAULT_SEVERITY: &str = SEVERITIES[1];

const DEFAULT_DETAILS: [(&str, &str); 4] = [
    ("firing", "{{ template \"pagerduty.default.instances\" .Alerts.Firing }}"),
    ("resolved", "{{ template \"pagerduty.default.instances\" .Alerts.Resolved }}"),
    ("num_firing", "{{ .FiringCount }}"),
    ("num_resolved", "{{ .ResolvedCount }}"),
];

settings! {
    /// PagerDuty, with version 2 of its events (`routing_key`) or version 1 (`service_key`).
    PagerdutyConfig, resolved: true, {
        routing_key: Secret = Secret::default(),
        routing_key_file: LocalPath = LocalPath::default(),
        service_key: Secret = Secret::default(),
        service_key_file: LocalPath = LocalPath::default(),
        url: Secret = Secret::default(),
        client: String = named("pagerduty.default.client"),
        client_url: String = named("pagerduty.default.clientURL"),
        description: String = named("pagerduty.default.description"),
        severity: String = DEFAULT_SEVERITY.to_owned(),
        source: String = String::new(),
        class: String = String::new(),
        component: String = String::new(),
        group: String = String::new(),
        details: BTreeMap<String, Value> = BTreeMap::new(),
        images: Vec<BTreeMap<String, String>> = Vec::new(),
        links: Vec<BTreeMap<String, String>> = Vec::new(),
    }
}

impl PagerdutyConfig {
    fn details(&self, format: &Formatter<'_>) -> Result<Value> {
        let mut details = Map::new();
        for (name, text) in DEFAULT_DETAILS {
            if !self.details.contains_key(name) {
                details.insert(name.to_owned(), format.text(text)?.into());
            }
        }
        for (name, value) in &self.details {
            details.insert(name.clone(), format.value(value, structured)?);
        }
        Ok(Value::Object(details))
    }

    fn summary(&self, format: &Formatter<'_>) -> Result<String> {
        Ok(truncated(format.required_text(&self.description)?, SUMMARY_CHARS_MAX))
    }

    /// The severity, which is often that of the alerts. They may have different ones, or none that the service knows.
    fn severity(&self, format: &Formatter<'_>) -> Result<&'static str> {
        let severity = format.text(&self.severity)?;
        let severity = severity.trim().to_lowercase();
        Ok(SEVERITIES.into_iter().find(|known| *known == severity).unwrap_or(DEFAULT_SEVERITY))
    }

    /// The configured links, and the one for acknowledging unless it is among them.
    fn links(&self, format: &Formatter<'_>) -> Result<Vec<Value>> {
        let mut links = objects(&self.links, "href", format)?;
        let annotations = format.message.common_annotations();
        if let Some(url) = annotations.get(ACKNOWLEDGE_URL)
            && links.iter().all(|link| link["href"] != url)
        {
            links.push(json!({"href": url, "text": "Acknowledge"}));
        }
        Ok(links)
    }

    fn event_1(&self, format: &Formatter<'_>, details: &Value) -> Result<Value> {
        let service_key = secret(&self.service_key, &self.service_key_file)?;
        let is_firing = format.message.is_firing();
        let mut event = json!({
            "service_key": format.text(&service_key)?,
            "event_type": action(is_firing),
            "incident_key": format.message.group_hash(),
            "description": self.summary(format)?,
            "details": details,
        });
        if is_firing {
            event["client"] = format.text(&self.client)?.into();
            event["client_url"] = format.text(&self.client_url)?.into();
        }
        Ok(event)
    }

    fn event_2(&self, format: &Formatter<'_>, details: &Value) -> Result<Value> {
        let routing_key = secret(&self.routing_key, &self.routing_key_file)?;
        let source = if self.source.is_empty() { &self.client } else { &self.source };
        let payload = json!({
            "summary": self.summary(format)?,
            "source": format.required_text(source)?,
            "severity": self.severity(format)?,
            "class": format.text(&self.class)?,
            "component": format.text(&self.component)?,
            "group": format.text(&self.group)?,
            "custom_details": details,
        });
        Ok(json!({
            "routing_key": format.text(&routing_key)?,
            "event_action": action(format.message.is_firing()),
            "dedup_key": format.message.group_hash(),
            "client": format.text(&self.client)?,
            "client_url": format.text(&self.client_url)?,
            "payload": payload,
            "images": objects(&self.images, "src", format)?,
            "links": self.links(format)?,
        }))
    }
}

fn action(is_firing: bool) -> &'static str {
    if is_firing { "trigger" } else { "resolve" }
}

impl Receiver for PagerdutyConfig {
    fn markup(&self) -> Markup {
        Markup::Plain
    }

    fn complete(&mut self, global: &GlobalConfig) -> Result<()> {
        if self.url.is_empty() {
            self.url = global.pagerduty_url.clone();
        }
        let has_key = is_set(&self.routing_key, &self.routing_key_file)
            || is_set(&self.service_key, &self.service_key_file);
        require(has_key, "missing service or routing key in PagerDuty config")
    }

    fn requests(&self, format: &Formatter<'_>) -> Result<Vec<Request>> {
        let is_version_1 = is_set(&self.service_key, &self.service_key_file);
        let request = |details: &Value| -> Result<Request> {
            Ok(if is_version_1 {
                Request {
                    find_failure: Some(|status, _| (status == VERSION_1_BUSY).then_some(Failure::Busy)),
                    ..Request::json(VERSION_1_URL.to_owned(), &self.event_1(format, details)?)
                }
            } else {
                Request::json(self.url.reveal().to_owned(), &self.event_2(format, details)?)
            })
        };
        let whole = request(&self.details(format)?)?;
        if whole.body.len() <= EVENT_BYTES_MAX {
            return Ok(vec![whole]);
        }
        let reason =
            format!("the details of {} alerts are too large for PagerDuty", format.message.alerts_count());
        Ok(vec![request(&json!({"error": reason}))?])
    }
}

/// Formats the texts of images and links. Those without the address at `key` are left out.
fn objects(objects: &[BTreeMap<String, String>], key: &str, format: &Formatter<'_>) -> Result<Vec<Value>> {
    let mut formatted = Vec::new();
    for object in objects {
        let pairs = object.iter().map(|(name, text)| Ok((name.clone(), format.text(text)?.into())));
        let object = pairs.collect::<Result<Map<String, Value>>>()?;
        if object.get(key).is_some_and(|address| address != "") {
            formatted.push(Value::Object(object));
        }
    }
    Ok(formatted)
}
