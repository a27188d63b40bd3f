//! `/trefoil/api/v1/noise`: how often rules have rung, and how often they would have rung with other settings.

use crate::alerts::{alertmanager, json_response, object};
use crate::context::Context;
use crate::error::{HttpError, HttpResult};
use crate::params::Params;
use crate::tenant::Tenants;
use ::alertmanager::tenant::{Alertmanager, PastAlert, PastMessage};
use axum::extract::{RawQuery, State};
use base::unit::DAY_NS;
use bytes::Bytes;
use http::StatusCode;
use model::time::rfc3339;
use model::{Tenant, TimeRange};
use rules::file::parse_group;
use rules::history::AlertPeriod;
use rules::noise::SHORT_NS;
use rules::{GroupKey, Origin};
use serde::Deserialize;
use serde_json::{Value, json};

/// Time that answers cover without another range.
const SINCE_DEFAULT_NS: i64 = 30 * DAY_NS;

/// Most groups in a question.
const GROUPS_MAX: usize = 10;

/// Question for a replay.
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
    match params.get("start").is_empty() && params.get("since").is_empty() && params.get("end").is_empty() {
        true => Ok(TimeRange::new(now_ns - SINCE_DEFAULT_NS, now_ns)),
        false => params.range(now_ns),
    }
}

/// `GET /trefoil/api/v1/noise`: counts alerts and messages of each rule.
pub async fn list(State(context): State<Context>, tenants: Tenants, params: Params) -> HttpResult {
    let (range, tenant) = (range(&context, &params)?, tenants.single()?);
    let rules = rules::noise::noise(&*context.stores().logs.select, tenant, range).await?;
    let alertmanager = alertmanager(&context, &tenants).await?;
    let (messages, acknowledged) =
        (alertmanager.messages_by_rule(range).await?, alertmanager.acknowledgements_by_rule(range));
    let rules = rules.iter().map(|rule| {
        json!({
            "name": rule.name,
            "alerts": rule.alerts,
            "short": rule.short,
            "acknowledged": acknowledged.get(&rule.name).unwrap_or(&0),
            "messages": messages.get(&rule.name).unwrap_or(&0),
            "firingSeconds": rule.firing_ns / 1_000_000_000,
            "last": rfc3339(rule.last_ns),
        })
    });
    Ok(json_response(&json!({
        "start": rfc3339(range.start_ns),
        "end": rfc3339(range.end_ns),
        "shortSeconds": SHORT_NS / 1_000_000_000,
        "rules": rules.collect::<Value>(),
    })))
}

/// `POST /trefoil/api/v1/noise/replay`: the alerts and messages that groups of rules would have made.
pub async fn replay(
    State(context): State<Context>,
    tenants: Tenants,
    RawQuery(query): RawQuery,
    body: Bytes,
) -> HttpResult {
    let params = Params::parse(&query.unwrap_or_default())?;
    let ReplayBody { groups, source } = serde_json::from_slice(&body)
        .map_err(|error| HttpError::bad_request(format!("cannot read the body as JSON: {error}")))?;
    if groups.len() > GROUPS_MAX {
        let text =
            format!("the body has {} groups, but a replay compares {GROUPS_MAX} at most", groups.len());
        return Err(HttpError::bad_request(text));
    }
    let range = range(&context, &params)?;
    let missing = || HttpError::new(StatusCode::NOT_FOUND, "this process evaluates no rules");
    let services = context.services().rules.as_ref().ok_or_else(missing)?;
    let (alertmanager, tenant) = (alertmanager(&context, &tenants).await?, tenants.single()?);
    let mut outcomes = Vec::new();
    for group in groups {
        let definition = parse_group(&group.to_string())?;
        if let Some(other) = definition.source_tenants.iter().find(|name| *name != tenant.as_str()) {
            let text =
                format!("a replay reads only the data of its own tenant, but source_tenants names {other:?}");
            return Err(HttpError::bad_request(text));
        }
        let group = services.ruler.parse(key(tenant, &source, &definition.name)?, definition)?;
        let periods = services.ruler.replay(&group, range).await?;
        outcomes.push(outcome_json(&alertmanager, &periods, range.end_ns)?);
    }
    Ok(json_response(&json!({
        "start": rfc3339(range.start_ns),
        "end": rfc3339(range.end_ns),
        "groups": outcomes,
    })))
}

fn key(tenant: &Tenant, source: &str, name: &str) -> HttpResult<GroupKey> {
    let origin = match source {
        "" | "file" => Origin::File,
        "loki" => Origin::LokiApi,
        "prometheus" => Origin::PrometheusApi,
        other => {
            let text = format!("source is {other:?}, but must be file, loki or prometheus");
            return Err(HttpError::bad_request(text));
        }
    };
    Ok(GroupKey { tenant: tenant.clone(), origin, namespace: String::new(), name: name.to_owned() })
}

fn outcome_json(alertmanager: &Alertmanager, periods: &[AlertPeriod], until_ns: i64) -> HttpResult<Value> {
    let fired = periods.iter().filter_map(|period| {
        let (labels, starts_ns) = (period.labels.clone(), period.fired_ns?);
        Some(PastAlert { labels, starts_ns, ends_ns: period.resolved_ns })
    });
    let fired: Vec<PastAlert> = fired.collect();
    let messages = alertmanager.replay(&fired, until_ns)?;
    let is_short =
        |alert: &&PastAlert| alert.ends_ns.is_some_and(|ends_ns| ends_ns - alert.starts_ns <= SHORT_NS);
    let alerts = fired.iter().map(|alert| {
        json!({
            "labels": object(&alert.labels),
            "start": rfc3339(alert.starts_ns),
            "end": alert.ends_ns.map(rfc3339),
        })
    });
    Ok(json!({
        "short": fired.iter().filter(is_short).count(),
        "alerts": alerts.collect::<Value>(),
        "messages": messages.iter().map(message_json).collect::<Value>(),
    }))
}

fn message_json(message: &PastMessage) -> Value {
    json!({
        "time": rfc3339(message.sent_ns),
        "receiver": message.receiver,
        "integration": message.integration,
        "reason": message.reason.name(),
    })
}
