//! `GET /trefoil/api/v1/notifications`: who was told of which alerts, when, and what came back.

use super::active::matchers;
use super::{alertmanager, json_response, object};
use crate::context::Context;
use crate::error::{HttpError, HttpResult};
use crate::params::{Params, timestamp};
use crate::tenant::Tenants;
use ::alertmanager::tenant::{HISTORY_LIMIT_MAX, HistoryEntry, HistoryFilter};
use axum::extract::State;
use model::Labels;
use model::time::rfc3339;
use serde_json::{Value, json};

/// Most alerts of a notification that are listed. Their number is always right.
const ALERTS_MAX: usize = 20;

/// Lists the newest notifications, the newest first.
pub async fn list(State(context): State<Context>, tenants: Tenants, params: Params) -> HttpResult {
    let limit = params.limit()?;
    if limit > HISTORY_LIMIT_MAX {
        let text = format!(
            "limit is {limit}, but an answer has {HISTORY_LIMIT_MAX} notifications at most; ask with end for older ones"
        );
        return Err(HttpError::bad_request(text));
    }
    let until_ns = match params.get("end") {
        "" => None,
        text => Some(timestamp(text, 0)?),
    };
    let filter = HistoryFilter {
        receiver: params.get("receiver").to_owned(),
        alert: matchers(&params)?,
        until_ns,
        limit,
    };
    let entries = alertmanager(&context, &tenants).await?.history(&filter).await?;
    Ok(json_response(&json!({ "notifications": entries.iter().map(entry_json).collect::<Value>() })))
}

fn entry_json(entry: &HistoryEntry) -> Value {
    let labels = |alerts: &[Labels]| alerts.iter().take(ALERTS_MAX).map(object).collect::<Vec<_>>();
    json!({
        "time": rfc3339(entry.sent_ns),
        "receiver": entry.receiver,
        "integration": entry.integration,
        "status": entry.status,
        "reason": entry.reason,
        "alerts": entry.alerts,
        "firing": labels(&entry.firing),
        "resolved": labels(&entry.resolved),
        "answer": entry.answer,
        "error": entry.error,
    })
}
