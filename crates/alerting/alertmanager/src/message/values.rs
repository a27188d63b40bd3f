//! Data of templates, with the types and methods of Alertmanager.

use super::{Markup, Message};
use crate::alert::Alert;
use model::Labels;
use template::{Function, TEXT_BYTES_MAX, Value, function, time_value};

/// Annotations that Trefoil writes from log lines, spans and the names of services. No user has written their markup.
const DATA_ANNOTATIONS: [&str; 3] = ["evidence", "affected", ERROR_TITLE];

/// Annotation with the title of a new error. The summary quotes it, as it may quote a label.
const ERROR_TITLE: &str = "error_title";

/// The smallest value that rounds to five digits, and so is written with a prefix such as `k`.
const PREFIX_FROM: f64 = 9999.5;

/// Go type names of the template's root value (`.`) and of an alert.
pub const DATA_TYPE: &str = "*template.Data";
pub const ALERT_TYPE: &str = "template.Alert";

/// The name that a field of these types has in JSON, as in a webhook. Fields that Alertmanager lacks have none.
pub fn json_name(field: &str) -> Option<String> {
    match field {
        "Value" | "FiringCount" | "ResolvedCount" | "TruncatedAlerts" => None,
        "NotificationReason" => Some("notification_reason".to_owned()),
        _ => field.split_at_checked(1).map(|(first, rest)| first.to_lowercase() + rest),
    }
}

/// The root value (`.`) with which templates format `message`.
pub fn data(message: &Message, markup: Markup) -> Value<'static> {
    let alerts = message.alerts.iter().map(|alert| alert_value(alert, message.now_ns, markup));
    let firing = message.firing_count();
    let count = |count: usize| Value::Int(i64::try_from(count).unwrap_or(i64::MAX));
    // A common annotation has the same text in all alerts.
    let no_labels = Labels::default();
    let first_labels = message.alerts.first().map_or(&no_labels, |alert| &alert.labels);
    Value::structure(
        DATA_TYPE,
        &[],
        [
            ("Receiver", Value::text(message.receiver.clone())),
            ("Status", Value::text(message.status())),
            ("Alerts", Value::list("template.Alerts", ALERTS, alerts)),
            ("FiringCount", count(firing)),
            ("ResolvedCount", count(message.alerts_count() - firing)),
            ("TruncatedAlerts", count(message.alerts_count() - message.alerts.len())),
            ("GroupLabels", pairs(&message.group_labels)),
            ("CommonLabels", pairs(&message.common_labels())),
            ("CommonAnnotations", annotations(&message.common_annotations(), first_labels, markup)),
            ("RouteLabels", pairs(&message.route_labels)),
            ("NotificationReason", Value::text(message.reason.name())),
            ("ExternalURL", Value::text(message.external_url.clone())),
        ],
    )
}

fn alert_value(alert: &Alert, now_ns: i64, markup: Markup) -> Value<'static> {
    let is_resolved = alert.is_resolved(now_ns);
    // Go's zero time stands for an end that is not known yet.
    let ends = if is_resolved { time_value(alert.ends_ns) } else { template::zero_time_value() };
    Value::structure(
        ALERT_TYPE,
        &[],
        [
            ("Status", Value::text(if is_resolved { "resolved" } else { "firing" })),
            ("Labels", pairs(&alert.labels)),
            ("Annotations", annotations(&alert.annotations, &alert.labels, markup)),
            ("StartsAt", time_value(alert.starts_ns)),
            ("EndsAt", ends),
            ("GeneratorURL", Value::text(alert.generator_url.clone())),
            ("Value", Value::text(alert.value.filter(|_| !is_resolved).map(readable).unwrap_or_default())),
            ("Fingerprint", Value::text(format!("{:016x}", alert.fingerprint()))),
        ],
    )
}

/// Formats `value` with four significant digits. Small numbers get no SI prefix, because a ratio of 0.648 is
/// hard to recognise as `648m`.
fn readable(value: f64) -> String {
    if value.abs() < PREFIX_FROM {
        template::go::format_float(value, b'g', 4)
    } else {
        template::humanize::number(value)
    }
}

fn pairs(labels: &Labels) -> Value<'static> {
    key_values(labels.iter().map(|(name, value)| (name.to_owned(), value.to_owned())))
}

fn annotations(annotations: &Labels, labels: &Labels, markup: Markup) -> Value<'static> {
    let values: Vec<&str> =
        labels.iter().map(|(_, value)| value).chain(annotations.get(ERROR_TITLE)).collect();
    key_values(annotations.iter().map(|(name, value)| {
        if DATA_ANNOTATIONS.contains(&name) {
            (name.to_owned(), markup.escape(value))
        } else {
            (name.to_owned(), markup.of_annotation(value, &values))
        }
    }))
}

fn key_values<'a>(pairs: impl Iterator<Item = (String, String)>) -> Value<'a> {
    Value::text_map("template.KV", PAIRS, pairs)
}

/// Methods of a list of alerts.
const ALERTS: &[Function] = &[
    function("Firing", &[], None, |_, args| Ok(alerts_with(args, "firing"))),
    function("Resolved", &[], None, |_, args| Ok(alerts_with(args, "resolved"))),
];

fn alerts_with<'a>(args: &[Value<'a>], status: &str) -> Value<'a> {
    let Some(Value::List(alerts)) = args.first().map(Value::underlying) else { return Value::Nil };
    let has_status =
        |alert: &&Value<'a>| matches!(alert.entry("Status"), Some(Value::Text(text)) if text == status);
    Value::list("template.Alerts", ALERTS, alerts.iter().filter(has_status).cloned())
}

/// Methods of labels and annotations.
const PAIRS: &[Function] = &[
    function("SortedPairs", &[], None, |_, args| {
        let pair = |(name, value): (String, String)| {
            Value::structure(
                "template.Pair",
                &[],
                [("Name", Value::text(name)), ("Value", Value::text(value))],
            )
        };
        Ok(Value::list("template.Pairs", SORTED_PAIRS, sorted(args).into_iter().map(pair)))
    }),
    function("Names", &[], None, |_, args| Ok(names(sorted(args).into_iter().map(|(name, _)| name)))),
    function("Values", &[], None, |_, args| Ok(names(sorted(args).into_iter().map(|(_, value)| value)))),
    function("Remove", &[template::Type::Any], None, |_, args| {
        let removed = list_texts(args.get(1));
        Ok(key_values(sorted(args).into_iter().filter(|(name, _)| !removed.contains(name))))
    }),
];

/// Methods of sorted pairs.
const SORTED_PAIRS: &[Function] = &[
    function("Names", &[], None, |_, args| Ok(names(fields(args, "Name")))),
    function("Values", &[], None, |_, args| Ok(names(fields(args, "Value")))),
];

fn names<'a>(texts: impl IntoIterator<Item = String>) -> Value<'a> {
    Value::list("[]string", &[], texts.into_iter().map(Value::text))
}

/// Pairs of a map, the name of the alert first.
fn sorted(args: &[Value<'_>]) -> Vec<(String, String)> {
    let Some(Value::Map(pairs)) = args.first().map(Value::underlying) else { return Vec::new() };
    let mut pairs: Vec<_> = pairs.iter().map(|(name, value)| (name.clone(), value.to_text())).collect();
    pairs.sort_by_key(|(name, _)| name != "alertname");
    pairs
}

fn fields(args: &[Value<'_>], name: &str) -> Vec<String> {
    let Some(Value::List(pairs)) = args.first().map(Value::underlying) else { return Vec::new() };
    pairs.iter().filter_map(|pair| Some(pair.entry(name)?.to_text())).collect()
}

pub fn list_texts(value: Option<&Value<'_>>) -> Vec<String> {
    let mut bytes = 0;
    match value.map(Value::underlying) {
        Some(Value::List(items)) => {
            let texts = items.iter().map_while(|item| {
                // A template can build a list that repeats a long value many times. Stop just beyond the size limit, so that the
                // caller still rejects the result.
                let text = (bytes <= TEXT_BYTES_MAX).then(|| item.to_text())?;
                bytes += text.len();
                Some(text)
            });
            texts.collect()
        }
        _ => Vec::new(),
    }
}
