//! `/trefoil/api/v1/noise`: how often rules have fired, and how often they would have fired with other settings.

use crate::alerts::{alertmanager, parse_body};
use ::alertmanager::tenant::{Alertmanager, PastAlert, PastMessage};
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::list_reply::ListReply;
use api_common::params::Params;
use api_common::tenant::Tenants;
use axum::extract::{RawQuery, State};
use base::unit::DAY_NS;
use bytes::Bytes;
use futures_util::stream::{self, StreamExt as _};
use http::StatusCode;
use label_access::HiddenFields;
use model::TimeRange;
use model::time::rfc3339;
use rules::Origin;
use rules::history::AlertPeriod;
use rules::noise::SHORT_NS;
use rules::owner::Caller;
use serde::Deserialize;
use serde_json::{Value, json};

/// Default length of the time range.
const SINCE_DEFAULT_NS: i64 = 30 * DAY_NS;

/// Maximum number of groups in a replay request.
const GROUPS_MAX: usize = 10;

/// Request for a replay.
#[derive(Deserialize)]
struct ReplayBody {
    /// Groups to compare, as they are written in files. Each is replayed on its own.
    groups: Vec<Value>,
    /// Origin of the groups, which decides on the language of ambiguous expressions.
    #[serde(default)]
    source: String,
}

fn range(context: &Context, params: &Params) -> HttpResult<TimeRange> {
    let now_ns = context.clock().now_ns();
    if params.get("start").is_empty() && params.get("since").is_empty() && params.get("end").is_empty() {
        Ok(TimeRange::new(now_ns - SINCE_DEFAULT_NS, now_ns))
    } else {
        params.range(now_ns)
    }
}

/// `GET /trefoil/api/v1/noise`: counts alerts and messages of each rule.
pub async fn list(State(context): State<Context>, tenants: Tenants, params: Params) -> HttpResult {
    let range = range(&context, &params)?;
    let tenant = tenants.single()?;
    let resources = context.request_resources(tenant);
    let policy = tenants.policy(tenant).clone();
    let past = TimeRange::new(range.start_ns, range.end_ns.min(context.clock().now_ns()).max(range.start_ns));
    // One stream has the alerts of all teams, so the policy applies to each alert.
    let logs = context.stores().logs.select(&label_access::Policy::unrestricted(), context.pool());
    let rules = rules::noise::noise(&*logs, tenant, past, &resources.memory, &policy).await?;
    let alertmanager = alertmanager(&context, &tenants).await?;
    let messages = alertmanager.messages_by_rule(range, &policy).await?;
    let acknowledged = alertmanager.acknowledgements_by_rule(range, &policy);
    let firing = base::task::run_blocking(move || alertmanager.firing_rules(&policy)).await;
    let held_bytes = rules.iter().map(|rule| (size_of_val(rule) + rule.name.len()) as u64).sum();
    let rules = rules.into_iter().map(move |rule| {
        // An alert that ended while no server was running stays open in the history. So the time of open
        // alerts counts only if the rule is firing now.
        let open_ns = if firing.contains(&rule.name) { rule.open_ns } else { 0 };
        json!({
            "name": rule.name,
            "alerts": rule.alerts,
            "short": rule.short,
            "acknowledged": acknowledged.get(&rule.name).unwrap_or(&0),
            "messages": messages.get(&rule.name).unwrap_or(&0),
            "firingSeconds": rule.firing_ns.saturating_add(open_ns) / 1_000_000_000,
            "last": rfc3339(rule.last_ns),
        })
    });
    let start = rfc3339(range.start_ns);
    let end = rfc3339(range.end_ns);
    let short_s = SHORT_NS / 1_000_000_000;
    let open = format!(r#"{{"end":"{end}","start":"{start}","shortSeconds":{short_s},"rules":["#);
    ListReply::new(&context, tenant, held_bytes)?.json(open, rules, "]}").await
}

/// `POST /trefoil/api/v1/noise/replay`: the alerts and messages that groups of rules would have made.
pub async fn replay(
    State(context): State<Context>,
    tenants: Tenants,
    RawQuery(query): RawQuery,
    body: Bytes,
) -> HttpResult {
    let params = Params::parse(&query.unwrap_or_default())?;
    let (source, groups) = base::task::run_blocking(move || read_body(&body)).await?;
    let range = range(&context, &params)?;
    let missing = || HttpError::new(StatusCode::NOT_FOUND, "this process evaluates no rules");
    let services = context.services().rules.as_ref().ok_or_else(missing)?;
    let alertmanager = alertmanager(&context, &tenants).await?;
    let tenant = tenants.single()?;
    let origin = origin(&source)?;
    let resources = context.request_resources(tenant);
    let mut outcomes = Vec::new();
    let mut held = resources.memory.lease(0)?;
    let caller = Caller { name: "", policy: tenants.policy(tenant).clone(), may_federate: &|_| false };
    for text in groups {
        let (group, _parsed) =
            services.ruler.parse_for_replay(tenant, origin, text, &caller, &resources.memory).await?;
        if let Some(other) = group.definition.source_tenants.iter().find(|name| *name != tenant.as_str()) {
            let text =
                format!("a replay reads only the data of its own tenant, but source_tenants names {other:?}");
            return Err(HttpError::bad_request(text));
        }
        let (periods, leases) = services.ruler.replay(&group, range, &resources.memory).await?;
        let alertmanager = alertmanager.clone();
        let hidden = caller.policy.hidden().clone();
        let outcome = base::task::run_blocking(move || {
            let _held = leases;
            outcome_json(&alertmanager, &periods, range.end_ns, &hidden).map(|outcome| outcome.to_string())
        })
        .await?;
        held.grow(outcome.len() as u64)?;
        outcomes.push(outcome);
    }
    let start = rfc3339(range.start_ns);
    let end = rfc3339(range.end_ns);
    let mut pieces = vec![format!(r#"{{"end":"{end}","start":"{start}","groups":["#)];
    for (at, outcome) in outcomes.into_iter().enumerate() {
        pieces.extend((at > 0).then(|| ",".to_owned()).into_iter().chain([outcome]));
    }
    pieces.push("]}".to_owned());
    let pieces = stream::iter(pieces).map(move |piece| {
        let _held = &held;
        Ok(Bytes::from(piece))
    });
    ListReply::new(&context, tenant, 0)?.pieces("application/json", pieces.boxed()).await
}

/// The source of the groups in a request for a replay, and their texts.
fn read_body(body: &[u8]) -> HttpResult<(String, Vec<String>)> {
    let ReplayBody { groups, source } = parse_body(body)?;
    if groups.len() > GROUPS_MAX {
        let text =
            format!("the body has {} groups, but a replay compares {GROUPS_MAX} at most", groups.len());
        return Err(HttpError::bad_request(text));
    }
    Ok((source, groups.iter().map(Value::to_string).collect()))
}

fn origin(source: &str) -> HttpResult<Origin> {
    Ok(match source {
        "" | "file" => Origin::File,
        "loki" => Origin::LokiApi,
        "prometheus" => Origin::PrometheusApi,
        other => {
            let text = format!("source is {other:?}, but must be file, loki or prometheus");
            return Err(HttpError::bad_request(text));
        }
    })
}

fn outcome_json(
    alertmanager: &Alertmanager,
    periods: &[AlertPeriod],
    until_ns: i64,
    hidden: &HiddenFields,
) -> HttpResult<Value> {
    let fired = periods.iter().filter_map(|period| {
        let labels = period.labels.clone();
        let starts_ns = period.fired_ns?;
        Some(PastAlert { labels, starts_ns, ends_ns: period.resolved_ns })
    });
    let fired: Vec<PastAlert> = fired.collect();
    let messages = alertmanager.replay(&fired, until_ns)?;
    let is_short =
        |alert: &&PastAlert| alert.ends_ns.is_some_and(|ends_ns| ends_ns - alert.starts_ns <= SHORT_NS);
    let alerts = fired.iter().map(|alert| {
        json!({
            "labels": alert.labels,
            "start": rfc3339(alert.starts_ns),
            "end": alert.ends_ns.map(rfc3339),
        })
    });
    Ok(json!({
        "short": fired.iter().filter(is_short).count(),
        "alerts": alerts.collect::<Value>(),
        "messages": messages.iter().map(|message| message_json(message, hidden)).collect::<Value>(),
    }))
}

fn message_json(message: &PastMessage, hidden: &HiddenFields) -> Value {
    json!({
        "time": rfc3339(message.sent_ns),
        "receiver": hidden.mask_text(&message.receiver),
        "integration": message.integration,
        "reason": message.reason.name(),
    })
}
