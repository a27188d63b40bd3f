//! Silences.

use super::active::matchers;
use super::{alertmanager, json_response};
use crate::context::Context;
use crate::error::{HttpError, HttpResult};
use crate::params::Params;
use crate::tenant::Tenants;
use ::alertmanager::silence::{Silence, SilenceState};
use auth::audit::Change;
use axum::Extension;
use axum::extract::{Path, State};
use axum::response::IntoResponse as _;
use bytes::Bytes;
use http::StatusCode;
use model::Labels;
use model::time::rfc3339;
use serde_json::{Value, json};

/// `GET /api/v2/silences`: active ones first, the next to end at the top.
pub async fn all(State(context): State<Context>, tenants: Tenants, params: Params) -> HttpResult {
    let (now_ns, matchers) = (context.clock().now_ns(), matchers(&params)?);
    let mut silences = alertmanager(&context, &tenants).await?.silences()?;
    silences.retain(|silence| {
        let pairs = silence.matchers.iter().map(|matcher| (matcher.name.as_str(), matcher.value.as_str()));
        matchers.matches(&Labels::from_pairs(pairs)) && params.get(silence.state(now_ns).name()) != "false"
    });
    silences.sort_by_key(|silence| match silence.state(now_ns) {
        state @ SilenceState::Active => (state, silence.times(now_ns).1),
        state @ SilenceState::Pending => (state, silence.times(now_ns).0),
        state @ SilenceState::Expired => (state, -silence.ends_at),
    });
    Ok(json_response(&silences.iter().map(|silence| silence_json(silence, now_ns)).collect()))
}

/// `POST /api/v2/silences`: creates a silence, or changes the one with the same `id`.
pub async fn set(State(context): State<Context>, tenants: Tenants, body: Bytes) -> HttpResult {
    let silence: Silence = serde_json::from_slice(&body)
        .map_err(|error| HttpError::bad_request(format!("parsing silence body failed: {error}")))?;
    let description = json!(silence).to_string();
    let id = alertmanager(&context, &tenants).await?.set_silence(silence).await?;
    let change = Change(format!("set the silence {id}: {description}"));
    Ok((Extension(change), json_response(&json!({ "silenceID": id }))).into_response())
}

/// `GET /api/v2/silence/{id}`
pub async fn get(State(context): State<Context>, tenants: Tenants, Path(id): Path<String>) -> HttpResult {
    let silences = alertmanager(&context, &tenants).await?.silences()?;
    let silence = silences.iter().find(|silence| silence.id == id);
    let silence =
        silence.ok_or_else(|| HttpError::new(StatusCode::NOT_FOUND, format!("silence {id} not found")))?;
    Ok(json_response(&silence_json(silence, context.clock().now_ns())))
}

/// `DELETE /api/v2/silence/{id}`: ends a silence.
pub async fn expire(State(context): State<Context>, tenants: Tenants, Path(id): Path<String>) -> HttpResult {
    alertmanager(&context, &tenants).await?.expire_silence(&id).await?;
    Ok(StatusCode::OK.into_response())
}

fn silence_json(silence: &Silence, now_ns: i64) -> Value {
    let mut value = json!(silence);
    if let Value::Object(fields) = &mut value {
        fields.insert("status".to_owned(), json!({"state": silence.state(now_ns).name()}));
        if silence.repeats.is_some() {
            let (starts_at, ends_at) = silence.times(now_ns);
            let occurrence = json!({"startsAt": rfc3339(starts_at), "endsAt": rfc3339(ends_at)});
            fields.insert("occurrence".to_owned(), occurrence);
        }
    }
    value
}
