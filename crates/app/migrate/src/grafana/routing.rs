//! Translates Grafana's notification policies and mute timings into an Alertmanager configuration.

use super::{Report, list, scalar_text, text};
use serde_json::{Value, json};

/// Keys that policies and routes have in common.
const ROUTE_KEYS: [&str; 11] = [
    "receiver",
    "group_by",
    "match",
    "match_re",
    "matchers",
    "continue",
    "group_wait",
    "group_interval",
    "repeat_interval",
    "mute_time_intervals",
    "active_time_intervals",
];

/// Parts of the configuration.
pub struct Parts<'a> {
    pub receivers: Vec<Value>,
    /// Root of the policies.
    pub policy: Option<&'a Value>,
    /// Routes for rules that name a contact point. They go before all policies.
    pub direct_routes: Vec<Value>,
    pub mute_times: Vec<&'a Value>,
    /// The translated groups of rules.
    pub groups: &'a [Value],
}

/// The whole configuration.
pub fn config(parts: Parts<'_>, report: &mut Report) -> Value {
    let Parts { mut receivers, policy, direct_routes, mute_times, groups } = parts;
    let mut root = policy.map(route).unwrap_or_else(|| {
        let first = receivers.first().map_or("", |first| text(first, "name"));
        report.changed.push(format!("the files have no notification policy, so alerts go to {first:?}"));
        json!({"receiver": first, "group_by": ["grafana_folder", "alertname"]})
    });
    if !direct_routes.is_empty() {
        root["routes"] =
            direct_routes.iter().map(route).chain(list(&root, "routes").iter().cloned()).collect();
    }
    let interval =
        |time: &&Value| json!({"name": time["name"], "time_intervals": list(time, "time_intervals")});
    let mut intervals: Vec<Value> = mute_times.iter().map(interval).collect();
    add_missing(&root, &mut receivers, &mut intervals, report);
    report_internal_labels(&root, groups, report);
    let mut config = json!({});
    if receivers.iter().any(|receiver| receiver.get("email_configs").is_some()) {
        config["global"] = json!({"smtp_smarthost": "localhost:25", "smtp_from": "trefoil@localhost"});
        report.changed.push(
            "the mail server is in grafana.ini; write it into global.smtp_smarthost and its neighbours"
                .to_owned(),
        );
    }
    (config["route"], config["receivers"]) = (root, receivers.into());
    if !intervals.is_empty() {
        config["time_intervals"] = intervals.into();
    }
    config
}

/// Translates a policy and its children into a route. An object matcher such as `["team", "=", "shop"]`
/// becomes `team="shop"`.
fn route(policy: &Value) -> Value {
    let kept = ROUTE_KEYS.iter().filter_map(|key| Some(((*key).to_owned(), policy.get(key)?.clone())));
    let mut route = Value::Object(kept.filter(|(_, value)| !value.is_null() && value != "").collect());
    let matcher = |parts: &Value| {
        let [name, operator, value] = [0, 1, 2].map(|at| scalar_text(&parts[at]));
        let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let name = if is_plain { name } else { Value::from(name).to_string() };
        Value::from(format!("{name}{operator}{}", Value::from(value)))
    };
    if let own @ [_, ..] = list(policy, "object_matchers") {
        route["matchers"] = list(policy, "matchers").iter().cloned().chain(own.iter().map(matcher)).collect();
    }
    if let children @ [_, ..] = list(policy, "routes") {
        route["routes"] = children.iter().map(self::route).collect();
    }
    route
}

/// Reports the matchers of `route` and its children on labels that only Grafana sets, such as `__alert_rule_uid__`. Rules
/// that come from Grafana's legacy alerting have such names among their own labels, and keep them.
fn report_internal_labels(route: &Value, groups: &[Value], report: &mut Report) {
    let is_label_of_rule = |name: &str| {
        groups.iter().flat_map(|group| list(group, "rules")).any(|rule| !rule["labels"][name].is_null())
    };
    let matchers = list(route, "matchers").iter().filter_map(Value::as_str).flat_map(|all| all.split(','));
    let of_matchers = matchers.filter_map(|matcher| Some(matcher.split_once(['=', '!'])?.0));
    let of_maps = ["match", "match_re"].into_iter().filter_map(|key| route[key].as_object());
    for name in of_matchers.chain(of_maps.flat_map(|map| map.keys().map(String::as_str))) {
        let name = name.trim_matches([' ', '{', '"']);
        if name.starts_with("__") && name.ends_with("__") && !is_label_of_rule(name) {
            report.left_out.push(format!(
                "a policy matches Grafana's internal label {name}, which imported alerts lack, so they may go to another \
                 receiver; match alertname, grafana_folder or a label of the rule instead"
            ));
        }
    }
    list(route, "routes").iter().for_each(|child| report_internal_labels(child, groups, report));
}

/// Adds empty receivers and intervals for the names in `route` that the files do not define.
fn add_missing(route: &Value, receivers: &mut Vec<Value>, intervals: &mut Vec<Value>, report: &mut Report) {
    let lacks = |all: &[Value], name: &Value| !name.is_null() && all.iter().all(|one| one["name"] != *name);
    if lacks(receivers, &route["receiver"]) {
        report.left_out.push(format!(
            "the contact point {} is in none of the files, so it notifies nobody",
            route["receiver"]
        ));
        receivers.push(json!({"name": route["receiver"]}));
    }
    for name in list(route, "mute_time_intervals").iter().chain(list(route, "active_time_intervals")) {
        if lacks(intervals, name) {
            report
                .left_out
                .push(format!("the mute timing {name} is in none of the files, so it has no times"));
            intervals.push(json!({"name": name, "time_intervals": []}));
        }
    }
    list(route, "routes").iter().for_each(|child| add_missing(child, receivers, intervals, report));
}
