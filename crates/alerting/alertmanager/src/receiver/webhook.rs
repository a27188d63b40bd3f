//! Webhooks: the notification as JSON, version 4 of Alertmanager's format.

use super::request::Request;
use super::texts::Formatter;
use super::{Receiver, require_one, secret, settings};
use crate::global::GlobalConfig;
use crate::message::Markup;
use base::Result;
use config::{LocalPath, Secret};
use model::time::rfc3339;
use serde_json::{Value, json};

/// Go's zero time, which stands for an end that is not known yet.
const NO_TIME: &str = "0001-01-01T00:00:00Z";

settings! {
    /// Any HTTP server that reads JSON.
    WebhookConfig, resolved: true, {
        url: Secret = Secret::default(),
        url_file: LocalPath = LocalPath::default(),
        max_alerts: usize = 0,
        /// Replaces the usual JSON. All texts in it are templates.
        payload: Option<Value> = None,
    }
}

impl Receiver for WebhookConfig {
    fn markup(&self) -> Markup {
        Markup::Plain
    }

    fn complete(&mut self, _global: &GlobalConfig) -> Result<()> {
        require_one("url", &self.url, &self.url_file)
    }

    fn requests(&self, format: &Formatter<'_>) -> Result<Vec<Request>> {
        let url = format.text(&secret(&self.url, &self.url_file)?)?;
        let body = match &self.payload {
            Some(payload) => format.value(payload, parsed)?,
            None => body(format, "4", self.max_alerts),
        };
        Ok(vec![Request::json(url, &body)])
    }
}

/// A text of a payload that is JSON after formatting becomes that value. Alertmanager reads it as YAML, which turns a summary with
/// a colon into an object.
fn parsed(text: String) -> Value {
    serde_json::from_str(&text).unwrap_or(Value::String(text))
}

/// The notification with at most `max_alerts` alerts; with all of them for 0.
pub fn body(format: &Formatter<'_>, version: &str, max_alerts: usize) -> Value {
    let message = format.message;
    let limit = if max_alerts == 0 { usize::MAX } else { max_alerts };
    let alerts = message.alerts.iter().take(limit).map(|alert| {
        let is_resolved = alert.is_resolved(message.now_ns);
        json!({
            "status": if is_resolved { "resolved" } else { "firing" },
            "labels": alert.labels,
            "annotations": alert.annotations,
            "startsAt": rfc3339(alert.starts_ns),
            "endsAt": if is_resolved { rfc3339(alert.ends_ns) } else { NO_TIME.to_owned() },
            "generatorURL": alert.generator_url,
            "fingerprint": format!("{:016x}", alert.fingerprint()),
        })
    });
    let alerts: Vec<_> = alerts.collect();
    json!({
        "receiver": message.receiver,
        "status": message.status(),
        "truncatedAlerts": message.alerts_count() - alerts.len(),
        "alerts": alerts,
        "notification_reason": message.reason.name(),
        "groupLabels": message.group_labels,
        "commonLabels": message.common_labels(),
        "commonAnnotations": message.common_annotations(),
        "routeLabels": message.route_labels,
        "externalURL": message.external_url,
        "version": version,
        "groupKey": message.group_key,
    })
}
