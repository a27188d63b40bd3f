//! The `evidence` tool, which explains why an alert fired or why a service fails. `run` works in these steps:
//!
//! - `alerts` collects the active alerts, and the past ones if a name is given. Past alerts come from the
//!   `ALERTS` metric (`past_alerts`), and their annotations from the alert history (`add_history`,
//!   `resolve_evidence`).
//! - The service is taken from the arguments, or else from the labels of an alert (`service_of`).
//! - `of_service` fetches the finding, errors, failed traces and deployment of that service.

use super::overview::{active_alerts, alert_fields, alert_json};
use super::{Fields, Tool, ask, errors, findings, namesakes, search};
use crate::answer::{self, VALUE_CHARS_MAX, cut, fields, integer_of, items, number_of, rounded, second_text};
use crate::answer::{series, text_of, traces};
use crate::call::{Call, ToolError, ToolResult};
use crate::parameter::{END, SINCE, START, optional};
use crate::schema::{list, number, number_or_null, object, text};
use base::unit::{MINUTE_NS, MS_NS, SECOND_NS};
use model::labels::GoQuoted;
use model::service::{Place, PlacePart};
use model::time::parse_rfc3339;
use model::{OwnStream, TimeRange};
use serde_json::{Value, json};
use std::collections::HashSet;

const ALERTS_MAX: usize = 5;
const ERRORS_MAX: usize = 5;
const TRACES_MAX: usize = 3;
const EVIDENCE_CHARS_MAX: usize = 1200;

/// Temporary field of a past alert. It holds the alert's history entry until `resolve_evidence` fetches the
/// evidence.
const HISTORY_LINE: &str = "historyLine";

/// The search for evidence starts this long before an alert began. Rules evaluate the last few minutes, so
/// the failure probably began earlier than the alert.
const EARLIER_NS: i64 = 2 * MINUTE_NS;

/// Alert labels that name a service, most reliable first.
const SERVICE_LABELS: [&str; 6] =
    ["service_name", "service", "resource_service_name", "app", "container", "job"];

pub const TOOL: Tool = Tool {
    name: "evidence",
    description: "Tells why an alert fires or fired, or why a service fails: the finding that names the cause, the message \
        that is new in its errors, its exceptions and most frequent errors, failed traces, and a deployment shortly before. \
        Give alert, service or both.",
    parameters: &[
        optional("alert", "Name of an alert that is active, or that fired in the range."),
        optional("service", "Name of a service. Default: that of the alert."),
        SINCE,
        START,
        END,
    ],
    fields: answer_fields,
    run: |call| Box::pin(run(call)),
};

fn answer_fields() -> Fields {
    let more = [("until?", text("")), ("evidence?", text("What its notifications say about it."))];
    let message = object([
        ("text", text("")),
        ("query", text("Finds these lines.")),
        ("share", number("Share of the service's lines, from 0 to 1.")),
        ("shareBefore", number_or_null("The same before the failure; null without lines.")),
    ]);
    vec![
        ("alerts", list(object(alert_fields().into_iter().chain(more)), "")),
        ("service?", text("Service that the other fields are about.")),
        ("start?", text("Start of the time that they are about.")),
        ("end?", text("")),
        ("finding?", findings::schema()),
        ("exceptions?", list(errors::schema(), "The most frequent first.")),
        ("message?", message),
        ("deployment?", object([("time", text("")), ("version", text("")), ("previous", text(""))])),
        ("errors?", list(search::group_schema(), "Groups of lines with errors, the largest first.")),
        ("failedTraces?", list(traces::schema(), "")),
    ]
}

async fn run(call: &Call<'_>) -> ToolResult {
    let name = call.text("alert");
    let chosen = call.text("service");
    let range = call.range()?;
    if name.is_empty() && chosen.is_empty() {
        return Err(ToolError::invalid("give alert or service; the tool overview lists both"));
    }
    let resolved = namesakes::resolve(call, chosen, range).await?;
    let chosen = resolved.name.as_str();
    let chosen_place = &resolved.place;
    let mut alerts = alerts(call, name, range).await?;
    alerts.retain(|alert| !namesakes::place_of(&alert["labels"]).contradicts(chosen_place));
    // Keep the alerts of the requested service, or of any service if none was requested. An alert without a
    // service is kept only if it was requested by name.
    alerts.retain(|alert| match service_of(alert) {
        Some(service) => chosen.is_empty() || service == chosen,
        None => !name.is_empty(),
    });
    if alerts.is_empty() && chosen.is_empty() {
        let text = format!("no alert {:?} is active or fired in the range; try a longer one", cut(name, 80));
        return Err(ToolError::new(404, &text));
    }
    if alerts.is_empty() && !name.is_empty() {
        call.note("no alert of this name is active or fired in the range for this service");
    }
    call.keep(&mut alerts, ALERTS_MAX, "alerts");
    for alert in &mut alerts {
        call.part("the evidence of an alert", resolve_evidence(call, alert).await)?;
    }
    let first = alerts.iter().find(|alert| service_of(alert).is_some()).or(alerts.first());
    let Some(service) = Some(chosen).filter(|name| !name.is_empty()).or_else(|| service_of(first?)) else {
        call.note("the alert names no service; give one to see its errors");
        return Ok(json!({"alerts": alerts}));
    };
    // If an alert was requested by name, examine the period in which it fired instead of the whole range.
    let time = |field: &str| parse_rfc3339(text_of(&first.filter(|_| !name.is_empty())?[field])).ok();
    let end_ns = time("until").unwrap_or(range.end_ns);
    let start_ns =
        time("since").map(|ns| ns - EARLIER_NS).filter(|ns| *ns < end_ns).unwrap_or(range.start_ns);
    let place = match first {
        Some(alert) if !name.is_empty() && *chosen_place == Place::default() => {
            namesakes::place_of(&alert["labels"])
        }
        _ => chosen_place.clone(),
    };
    let mut answer = of_service(call, service, place, TimeRange::new(start_ns, end_ns)).await?;
    answer["alerts"] = alerts.clone().into();
    Ok(answer)
}

fn service_of(alert: &Value) -> Option<&str> {
    let value = SERVICE_LABELS.iter().find_map(|label| alert["labels"][label].as_str())?;
    // For OpenTelemetry metrics, `job` has the form `namespace/service`.
    if alert["labels"]["job"] == value { value.rsplit('/').next() } else { Some(value) }
}

/// Returns the active alerts called `name`, followed by the past alerts of that name that fired in `range`. An empty `name`
/// selects all active alerts.
async fn alerts(call: &Call<'_>, name: &str, range: TimeRange) -> ToolResult<Vec<Value>> {
    let mut active = active_alerts(call).await?;
    active.retain(|alert| {
        let began_ns = parse_rfc3339(text_of(&alert["activeAt"])).unwrap_or(0);
        (name.is_empty() || alert["labels"]["alertname"] == name) && began_ns <= range.end_ns
    });
    let mut alerts: Vec<Value> = active.iter().map(with_evidence).collect();
    if name.is_empty() {
        return Ok(alerts);
    }
    let past = past_alerts(call, name, range).await;
    // If there are active alerts to show, the past ones are optional, and most errors become a note.
    let mut past = if alerts.is_empty() { past? } else { call.part("past alerts", past)? };
    let firing = alerts.iter().filter(|alert| alert["state"] == "firing");
    let firing: HashSet<String> = firing.map(|alert| alert["labels"].to_string()).collect();
    past.retain(|alert| !firing.contains(&alert["labels"].to_string()));
    if !past.is_empty() {
        call.part("the history of alerts", add_history(call, name, range, &mut past).await)?;
    }
    alerts.extend(past);
    Ok(alerts)
}

/// Returns, for each alert called `name`, the last period in `range` during which it fired, accurate to one step. The newest comes first.
async fn past_alerts(call: &Call<'_>, name: &str, range: TimeRange) -> ToolResult<Vec<Value>> {
    let step = (series::step_seconds(range) / 4).max(15);
    let window = step.max(60);
    let selector = format!("ALERTS{{alertname={}, alertstate=\"firing\"}}", GoQuoted(name));
    let query =
        format!("max without (alertstate, alertname) ({selector} or max_over_time({selector}[{window}s]))");
    let params = [("query", query), ("step", step.to_string())];
    let answer = call.get_in("/prometheus/api/v1/query_range", range, &params).await?;
    let alert = |series: &Value| {
        let times = items(&series["values"]).iter().filter_map(|pair| number_of(&pair[0]));
        let times: Vec<i64> = times.map(|seconds| seconds as i64).collect();
        // A gap of more than one step separates two periods of firing.
        let last = times.chunk_by(|a, b| b - a <= step + 1).last()?;
        let since_ns = last.first()? * SECOND_NS;
        let until_ns = last.last()? * SECOND_NS;
        let has_ended = until_ns + (step + 1) * SECOND_NS < range.end_ns;
        let mut alert = json!({
            "name": cut(name, VALUE_CHARS_MAX),
            "state": if has_ended { "resolved" } else { "firing" },
            "since": second_text(since_ns),
            "labels": answer::labels(fields(&series["metric"])),
        });
        if has_ended {
            alert["until"] = second_text(until_ns).into();
        }
        Some(alert)
    };
    let mut alerts: Vec<_> = items(&answer["data"]["result"]).iter().filter_map(alert).collect();
    alerts.sort_by(|a, b| text_of(&b["since"]).cmp(text_of(&a["since"])));
    Ok(alerts)
}

/// Copies `summary` and `evidence` into each of `alerts` from its newest entries in the alert history. If an
/// entry refers to evidence that must be fetched, a shortened entry is stored in the field `HISTORY_LINE`.
async fn add_history(call: &Call<'_>, name: &str, range: TimeRange, alerts: &mut [Value]) -> ToolResult<()> {
    let query = format!(
        "{{job={}}} |= {}",
        GoQuoted(OwnStream::AlertHistory.job()),
        GoQuoted(&Value::from(name).to_string())
    );
    let answer = call.get_in("/loki/api/v1/query_range", range, &[("query", query)]).await?;
    // Go from oldest to newest, so that newer entries overwrite older ones.
    for line in answer::lines::newest_first(&answer["data"]["result"]).iter().rev() {
        let stored: Value = serde_json::from_str(line.text).unwrap_or_default();
        let past = with_evidence(&stored);
        for alert in
            alerts.iter_mut().filter(|own| own["name"] == past["name"] && own["labels"] == past["labels"])
        {
            for (field, text) in fields(&past).filter(|(field, _)| matches!(*field, "summary" | "evidence")) {
                alert[field] = text.clone();
            }
            if stored["reference"].is_object() {
                // The line becomes part of a URL, so keep only these annotations; others may be too long.
                let annotations = ["summary", "error_url"].into_iter().filter_map(|name| {
                    Some((
                        name.to_owned(),
                        cut(stored["annotations"][name].as_str()?, EVIDENCE_CHARS_MAX).into(),
                    ))
                });
                let annotations = Value::Object(annotations.collect());
                let short = json!({"labels": stored["labels"], "annotations": annotations, "reference": stored["reference"]});
                alert[HISTORY_LINE] = short.to_string().into();
            }
        }
    }
    Ok(())
}

/// Replaces the [`HISTORY_LINE`] of `alert` by the evidence that it refers to.
async fn resolve_evidence(call: &Call<'_>, alert: &mut Value) -> ToolResult<()> {
    let Some(line) = alert.as_object_mut().and_then(|alert| alert.remove(HISTORY_LINE)) else {
        return Ok(());
    };
    let found = call.get("/trefoil/api/v1/evidence", &[("alert", text_of(&line).to_owned())]).await?;
    for (field, text) in
        fields(&with_evidence(&found)).filter(|(field, _)| matches!(*field, "summary" | "evidence"))
    {
        alert[field] = text.clone();
    }
    Ok(())
}

fn with_evidence(alert: &Value) -> Value {
    let mut short = alert_json(alert);
    if let Some(evidence) = alert["annotations"]["evidence"].as_str() {
        short["evidence"] = cut(evidence, EVIDENCE_CHARS_MAX).into();
    }
    short
}

/// Returns the evidence about `service`. `place`, its namespace and environment, is used only if several
/// services have that name.
async fn of_service(call: &Call<'_>, service: &str, place: Place, range: TimeRange) -> ToolResult {
    let mut params = vec![("service", service.to_owned())];
    let mut found = call.get_in("/trefoil/api/v1/evidence", range, &params).await?;
    let mut filters = String::new();
    if found["hasNamesakes"] == true && place != Place::default() {
        for (name, part) in [("namespace", PlacePart::Namespace), ("environment", PlacePart::Environment)] {
            params.push((name, place.get(part).unwrap_or_default().to_owned()));
        }
        found = call.get_in("/trefoil/api/v1/evidence", range, &params).await?;
        filters = namesakes::line_filters(&place);
        call.note(format!("failedTraces covers all services named {service}"));
    }
    let queries = search::queries(&search::selector(service, ""), "error", &filters);
    let errors = search::groups(call, &queries, range, ERRORS_MAX).await;
    let failed = format!("{{ resource.service.name = {} && status = error }}", GoQuoted(service));
    let failed = ask::search_traces(call, &failed, range, TRACES_MAX).await;
    let short = |value: &Value| cut(text_of(value), 3 * VALUE_CHARS_MAX);
    let mut answer = json!({
        "service": cut(service, VALUE_CHARS_MAX),
        "start": second_text(range.start_ns),
        "end": second_text(range.end_ns),
        "errors": call.part("errors", errors)?.1,
        "failedTraces": call.part("traces", failed)?,
    });
    call.pass_on_notes(&found);
    answer["exceptions"] = items(&found["exceptions"]).iter().map(errors::group).collect();
    if let finding @ Value::Object(_) = &found["finding"] {
        answer["finding"] = findings::with_evidence(call, finding);
    }
    if let message @ Value::Object(_) = &found["message"] {
        answer["message"] = json!({
            "text": short(&message["text"]),
            "query": short(&message["query"]),
            "share": rounded(number_of(&message["share"]).unwrap_or(0.0)),
            "shareBefore": number_of(&message["before"]).map(rounded),
        });
    }
    if let deployment @ Value::Object(_) = &found["deployment"] {
        answer["deployment"] = json!({
            "time": second_text(integer_of(&deployment["timeMs"]).saturating_mul(MS_NS)),
            "version": short(&deployment["version"]),
            "previous": short(&deployment["previous"]),
        });
    }
    Ok(answer)
}
