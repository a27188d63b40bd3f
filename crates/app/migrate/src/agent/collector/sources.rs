//! Receivers of lines as jobs of the agent.

use super::super::network::{OF_PODS, STATEMENTS};
use super::super::translation::address;
use super::operators::statements;
use crate::effect::{KeyEffect, used_as};
use serde_json::{Map, Value, json};

/// Keys for TLS of a receiver that the agent has, too.
const SERVER_TLS_KEYS: &[&str] = &["cert_file", "key_file", "client_ca_file"];

/// The job of a receiver for the journal, with all its choices of entries.
pub fn journal_job(name: &str, settings: &Value) -> Value {
    const PRIORITIES: [&str; 8] = ["emerg", "alert", "crit", "err", "warning", "notice", "info", "debug"];
    let texts = |key: &str, field: &str| -> Vec<String> {
        let list = settings.get(key).and_then(Value::as_array).into_iter().flatten();
        list.filter_map(Value::as_str).map(|text| format!("{field}={text}")).collect()
    };
    let fields = |fields: &Value| -> String {
        let pairs = fields.as_object().into_iter().flatten();
        let pairs: Vec<_> =
            pairs.filter_map(|(name, value)| Some(format!("{name}={}", value.as_str()?))).collect();
        pairs.join(" ")
    };
    let groups = settings.get("matches").and_then(Value::as_array).into_iter().flatten().map(fields);
    // All fields of a group must match, and one of the groups.
    let groups = groups.collect::<Vec<_>>().join(" + ");
    let chosen =
        [texts("units", "_SYSTEMD_UNIT"), texts("identifiers", "SYSLOG_IDENTIFIER"), vec![groups]].concat();
    let path = settings.get("directory").and_then(Value::as_str).unwrap_or_default();
    let journal = json!({"labels": {"job": name}, "matches": chosen.join(" ").trim(), "path": path});
    let mut rules = vec![json!({"source_labels": ["__journal__systemd_unit"], "target_label": "unit"})];
    let lowest = settings.get("priority").and_then(Value::as_str);
    if let Some(at) = PRIORITIES.iter().position(|name| Some(*name) == lowest) {
        let regex = PRIORITIES[..=at].join("|");
        rules
            .push(json!({"source_labels": ["__journal_priority_keyword"], "regex": regex, "action": "keep"}));
    }
    json!({"journal": journal, "relabel_configs": rules})
}

pub fn syslog_job(name: &str, settings: &Value) -> Value {
    let (protocol, settings) = match settings.get("udp") {
        Some(udp) => ("udp", udp),
        None => ("tcp", settings.get("tcp").unwrap_or(&Value::Null)),
    };
    let (host, port) = address(settings.get("listen_address"), "localhost", 514);
    let mut syslog = json!({
        "listen_address": format!("{host}:{port}"), "listen_protocol": protocol,
        "use_incoming_timestamp": true, "labels": {"job": name},
    });
    if let Some(tls) = settings.get("tls").and_then(Value::as_object) {
        let is_known = |(key, _): &(&String, &Value)| SERVER_TLS_KEYS.contains(&key.as_str());
        let tls = tls.iter().filter(is_known).map(|(key, value)| (key.clone(), value.clone()));
        syslog["tls_config"] = Value::Object(tls.collect());
    }
    let rule = json!({"source_labels": ["__syslog_message_hostname"], "target_label": "host"});
    json!({"syslog": syslog, "relabel_configs": [rule]})
}

/// Effect of a receiver for files. The agent does not have the operators `missing`.
pub fn file_effect(settings: &Value, missing: &[&str]) -> KeyEffect {
    const CHOICES: &[&str] = &["filter", "remove", "retain", "router"];
    let keys = ["exclude_older_than", "ordering_criteria"];
    let choice = missing.iter().find(|kind| CHOICES.contains(kind)).copied();
    match choice.or_else(|| keys.into_iter().find(|key| settings.get(*key).is_some())) {
        Some(choice) => KeyEffect::Refused(
            format!("the agent does not have {choice:?}, and would send more than the file says").into(),
        ),
        None if missing.is_empty() => used_as("scrape_configs.static_configs"),
        None => KeyEffect::UsedAs(
            format!(
                "scrape_configs.static_configs, without the operators {}; lines are parsed by `pipeline_stages`",
                missing.join(", ")
            )
            .into(),
        ),
    }
}

/// The job of a receiver for files, and the operators that it does not have. Times are found without them.
pub fn file_job(settings: &Value) -> (Value, Vec<&str>) {
    let texts = |key: &str| -> Vec<String> {
        let list = settings.get(key).and_then(Value::as_array).into_iter().flatten();
        list.filter_map(Value::as_str).map(str::to_owned).collect()
    };
    let exclude = match texts("exclude").as_slice() {
        [] => String::new(),
        [one] => one.clone(),
        many => format!("{{{}}}", many.join(",")),
    };
    let mut labels = Map::from_iter([("job".to_owned(), "filelog".into())]);
    for (name, value) in
        ["resource", "attributes"].into_iter().filter_map(|key| settings.get(key)?.as_object()).flatten()
    {
        labels.insert(name.replace(['.', '-', '/'], "_"), value.clone());
    }
    labels.insert("__path_exclude__".to_owned(), exclude.into());
    let group = |path: String| {
        let mut labels = labels.clone();
        labels.insert("__path__".to_owned(), path.into());
        json!({ "labels": labels })
    };
    let groups: Vec<Value> = texts("include").into_iter().map(group).collect();
    let operators = settings.get("operators").and_then(Value::as_array).into_iter().flatten();
    let (mut stages, mut filters, mut missing) = (Vec::new(), Vec::new(), Vec::new());
    let mut all: Vec<String> = Vec::new();
    let changes_body = |all: &[String]| all.iter().any(|statement| statement.starts_with("set(log.body"));
    for operator in operators {
        match operator.get("type").and_then(Value::as_str).unwrap_or_default() {
            // Each leaves lines of the other format as they are.
            "container" => stages.extend([json!({"cri": {}}), json!({"docker": {}})]),
            // Filters are stages, which see a line before any statement.
            "filter" => match dropping_stage(operator).filter(|_| !changes_body(&all)) {
                Some(stage) => filters.push(stage),
                None => missing.push("filter"),
            },
            other => match statements(operator) {
                Some(own) => all.extend(own),
                // Times and levels are found without them.
                None if ["time_parser", "severity_parser"].contains(&other) => {}
                None => missing.push(other),
            },
        }
    }
    let is_container = !stages.is_empty();
    if let Some(first) = settings.pointer("/multiline/line_start_pattern") {
        stages.push(json!({"multiline": {"firstline": first}}));
    }
    // Filters see whole entries: a stack trace stays with its first line.
    stages.append(&mut filters);
    let starts_at_end = settings.get("start_at").and_then(Value::as_str) != Some("beginning");
    let mut job = json!({
        "static_configs": groups, "find_times": !is_container, "pipeline_stages": stages, "start_at_end": starts_at_end,
    });
    if let Some(encoding) = settings.get("encoding") {
        job["encoding"] = encoding.clone();
    }
    if is_container {
        job[OF_PODS] = true.into();
    }
    if !all.is_empty() {
        job[STATEMENTS] = all.into();
    }
    (job, missing)
}

/// The stage for an operator `filter`, which drops the lines for which its expression is true. `None` for expressions that do more than
/// match the text, and for operators that drop only some of these lines.
pub fn dropping_stage(operator: &Value) -> Option<Value> {
    const KEYS: [&str; 4] = ["type", "id", "expr", "on_error"];
    if operator.as_object()?.keys().any(|key| !KEYS.contains(&key.as_str())) {
        return None;
    }
    let condition = operator.get("expr")?.as_str()?.trim().strip_prefix("body")?.trim_start();
    let (selector, rest) = match condition.strip_prefix("not ") {
        Some(rest) => ("!~", rest),
        None => ("|~", condition),
    };
    // Strings of the expression language are quoted as in JSON and in LogQL.
    let pattern = rest.trim_start().strip_prefix("matches")?.trim();
    serde_json::from_str::<String>(pattern).ok()?;
    Some(json!({"match": {"selector": format!("{{job=~\".+\"}} {selector} {pattern}"), "action": "drop"}}))
}
