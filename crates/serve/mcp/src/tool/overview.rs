//! `overview`: services, findings, alerts and deployments.

use super::{Fields, Tool, findings};
use crate::answer::{VALUE_CHARS_MAX, cut, fields, integer_of, items, labels, second_text, text_of};
use crate::call::{Call, ToolResult};
use crate::parameter::{END, SINCE, START};
use crate::schema::{self, list, object, text, texts};
use base::unit::{MS_NS, SECOND_NS};
use model::TimeRange;
use model::time::{parse_rfc3339, rfc3339};
use serde_json::{Value, json};
use std::collections::{BTreeSet, HashMap};

const SERVICES_MAX: usize = 200;
const FINDINGS_MAX: usize = 3;
const ALERTS_MAX: usize = 30;
const DEPLOYMENTS_MAX: usize = 20;

pub const TOOL: Tool = Tool {
    name: "overview",
    description: "Begin here: the present time, the services that have log lines or traces, the alerts that are active now, and \
        the top findings and the deployments in a range.",
    parameters: &[SINCE, START, END],
    fields: answer_fields,
    run: |call| Box::pin(run(call)),
};

fn answer_fields() -> Fields {
    let deployment =
        object([("time", text("")), ("service", text("")), ("version", text("")), ("previous", text(""))]);
    vec![
        ("now", text("")),
        ("services", texts("service_name in LogQL, resource.service.name in TraceQL.")),
        (
            "findings",
            list(object(findings::headline_fields()), "The tool findings has all, with their evidence."),
        ),
        ("alerts", list(object(alert_fields()), "Those that fire come first.")),
        ("deployments", list(deployment, "The newest first.")),
        (
            "firedAlerts?",
            texts("Names of the alerts of rules that fired in the range, for the tool evidence."),
        ),
    ]
}

pub fn alert_fields() -> Fields {
    vec![
        ("name", text("")),
        ("state", text("firing, pending or resolved.")),
        ("since", text("")),
        ("labels", schema::labels("")),
        ("summary?", text("")),
        (
            "mutedBy?",
            text("silence, inhibition or time interval, if one of them holds back its notifications."),
        ),
    ]
}

/// Converts an alert in the format of the Prometheus API to its short form.
pub fn alert_json(alert: &Value) -> Value {
    let own = fields(&alert["labels"]).filter(|(name, _)| *name != "alertname");
    let mut short = json!({
        "name": cut(text_of(&alert["labels"]["alertname"]), VALUE_CHARS_MAX),
        "state": text_of(&alert["state"]),
        "since": second_text(parse_rfc3339(text_of(&alert["activeAt"])).unwrap_or(0)),
        "labels": labels(own),
    });
    if let Some(summary) = alert["annotations"]["summary"].as_str() {
        short["summary"] = cut(summary, 2 * VALUE_CHARS_MAX).into();
    }
    if let Some(reason) = alert["mutedBy"].as_str() {
        short["mutedBy"] = reason.into();
    }
    short
}

/// Returns the alerts of the tenant's rules and of its Alertmanager, with the firing alerts first.
pub async fn active_alerts(call: &Call<'_>) -> ToolResult<Vec<Value>> {
    let answer = call.part("alerts", call.get("/prometheus/api/v1/alerts", &[]).await)?;
    let received = match call.get("/alertmanager/api/v2/alerts", &[]).await {
        // The server runs no Alertmanager.
        Err(error) if error.status == 404 => Value::Null,
        result => call.part("posted alerts and silences", result)?,
    };
    let mut alerts = with_received(items(&answer["data"]["alerts"]), items(&received));
    alerts.sort_by_key(|alert| alert["state"] != "firing");
    Ok(alerts)
}

/// Merges the alerts that the Alertmanager has `received` into `of_rules`, the ruler's alerts, and marks the
/// muted ones.
///
/// A received alert is the same as a firing alert of a rule if it has all of that alert's labels. If several
/// match, the one with the most labels wins. An alert without a match comes from another sender and is
/// appended.
fn with_received(of_rules: &[Value], received: &[Value]) -> Vec<Value> {
    let mut positions = HashMap::new();
    // For each alert name, the distinct sets of label names among its firing alerts.
    let mut name_lists = HashMap::<&str, BTreeSet<Vec<&str>>>::new();
    for (at, alert) in of_rules.iter().enumerate().filter(|(_, alert)| alert["state"] == "firing") {
        let names: Vec<&str> = fields(&alert["labels"]).map(|(name, _)| name).collect();
        positions.insert(label_key(alert, &names), at);
        name_lists.entry(text_of(&alert["labels"]["alertname"])).or_default().insert(names);
    }
    let mut alerts = of_rules.to_vec();
    for alert in received {
        // The ruler adds its external labels when it sends an alert, so only the labels of the rule's alert are compared.
        let same = name_lists
            .get(text_of(&alert["labels"]["alertname"]))
            .into_iter()
            .flatten()
            .filter_map(|names| Some((names.len(), *positions.get(&label_key(alert, names))?)));
        let at = same.max().map_or(alerts.len(), |(_, at)| at);
        if at == alerts.len() {
            alerts.push(json!({
                "labels": alert["labels"],
                "annotations": alert["annotations"],
                "state": "firing",
                "activeAt": alert["startsAt"],
            }));
        }
        let reasons =
            [("silencedBy", "silence"), ("inhibitedBy", "inhibition"), ("mutedBy", "time interval")];
        if let Some((_, reason)) =
            reasons.into_iter().find(|(field, _)| !items(&alert["status"][*field]).is_empty())
        {
            alerts[at]["mutedBy"] = reason.into();
        }
    }
    alerts
}

/// Returns a text that is equal for alerts whose labels with these `names` are equal.
fn label_key(alert: &Value, names: &[&str]) -> String {
    Value::from_iter(names.iter().map(|name| json!([name, alert["labels"][*name]]))).to_string()
}

/// Returns the names of the alerts that fired in `range`. An incident file has these, but no active alerts.
async fn fired_alerts(call: &Call<'_>, range: TimeRange) -> ToolResult<Vec<String>> {
    let seconds = (range.length_ns() / SECOND_NS).max(1);
    let query = format!("count by (alertname) (last_over_time(ALERTS{{alertstate=\"firing\"}}[{seconds}s]))");
    let answer =
        call.get("/prometheus/api/v1/query", &[("query", query), ("time", rfc3339(range.end_ns))]).await?;
    let names = items(&answer["data"]["result"]).iter().map(|one| text_of(&one["metric"]["alertname"]));
    Ok(names.map(|name| cut(name, VALUE_CHARS_MAX)).collect())
}

async fn run(call: &Call<'_>) -> ToolResult {
    let range = call.range()?;
    let get = async |what, path| call.part(what, call.get_in(path, range, &[]).await);
    let of_lines = get("services of lines", "/loki/api/v1/label/service_name/values").await?;
    let of_spans = get("services of spans", "/api/v2/search/tag/resource.service.name/values").await?;
    let deployments = get("deployments", "/trefoil/api/v1/deployments").await?;
    call.pass_on_notes(&deployments);
    let diagnosis = get("findings", "/trefoil/api/v1/findings").await?;
    let mut findings: Vec<_> = items(&diagnosis["findings"]).iter().map(findings::headline).collect();
    let short = |value: &Value| cut(text_of(value), VALUE_CHARS_MAX);
    let of_spans = items(&of_spans["tagValues"]).iter().map(|tag| &tag["value"]);
    let services: BTreeSet<_> = items(&of_lines["data"]).iter().chain(of_spans).map(short).collect();
    let mut services: Vec<_> = services.into_iter().collect();
    let mut alerts: Vec<_> = active_alerts(call).await?.iter().map(alert_json).collect();
    let deployments = items(&deployments["deployments"]).iter().rev().map(|one| {
        json!({
            "time": second_text(integer_of(&one["timeMs"]).saturating_mul(MS_NS)),
            "service": short(&one["service"]),
            "version": short(&one["version"]),
            "previous": short(&one["previous"]),
        })
    });
    let mut deployments: Vec<_> = deployments.collect();
    call.keep(&mut services, SERVICES_MAX, "services");
    call.keep(&mut findings, FINDINGS_MAX, "findings");
    call.keep(&mut alerts, ALERTS_MAX, "alerts");
    let mut fired = call.part("past alerts", fired_alerts(call, range).await)?;
    call.keep(&mut fired, ALERTS_MAX, "names of alerts that fired");
    call.keep(&mut deployments, DEPLOYMENTS_MAX, "deployments");
    call.pass_on_notes(&diagnosis);
    Ok(json!({
        "now": second_text(call.now_ns),
        "services": services,
        "findings": findings,
        "alerts": alerts,
        "deployments": deployments,
        "firedAlerts": fired,
    }))
}
