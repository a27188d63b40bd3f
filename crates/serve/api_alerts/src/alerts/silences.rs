//! Silences.

use super::active::matchers;
use super::{alertmanager, json_response, posted};
use ::alertmanager::silence::{Silence, SilenceState};
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::list_reply::ListReply;
use api_common::ownership::{author, policy_of};
use api_common::params::Params;
use api_common::tenant::Tenants;
use auth::audit::Change;
use axum::Extension;
use axum::extract::{Path, State};
use axum::response::IntoResponse as _;
use bytes::Bytes;
use http::StatusCode;
use label_access::Policy;
use model::Labels;
use model::time::rfc3339;
use serde::Serialize;
use serde_json::json;
use std::sync::Arc;

/// Memory that a list holds for each silence.
const LISTED_BYTES: u64 = 96;

/// `GET /api/v2/silences`: active ones first, the next to end at the top.
pub async fn all(State(context): State<Context>, tenants: Tenants, params: Params) -> HttpResult {
    let now_ns = context.clock().now_ns();
    let matchers = matchers(&params)?;
    let alertmanager = alertmanager(&context, &tenants).await?;
    let policy = policy_of(&tenants)?.clone();
    let tenant = tenants.single()?.clone();
    let streams = policy.without_hidden_fields();
    let mut silences = alertmanager.silences(&streams)?;
    silences.retain(|silence| tenants.may_see(&tenant, &silence.policy));
    let reply = ListReply::new(&context, &tenant, silences.len() as u64 * LISTED_BYTES)?;
    // Keep only the ids, so that a slow client does not hold on to silences that have since changed.
    let ids: Vec<String> = base::task::run_blocking(move || {
        silences.retain(|silence| {
            let pairs =
                silence.matchers.iter().map(|matcher| (matcher.name.as_str(), matcher.value.as_str()));
            matchers.matches(&Labels::from_pairs(pairs))
                && params.get(silence.state(now_ns).name()) != "false"
        });
        // Sort by state. Within a state, active silences go by their end, pending ones by their start, and
        // expired ones by their end, latest first.
        silences.sort_by_cached_key(|silence| match silence.state(now_ns) {
            state @ SilenceState::Active => (state, silence.times(now_ns).1),
            state @ SilenceState::Pending => (state, silence.times(now_ns).0),
            state @ SilenceState::Expired => (state, silence.ends_ns.saturating_neg()),
        });
        silences.iter().map(|silence| silence.id.clone()).collect()
    })
    .await;
    let silences = ids.into_iter().filter_map(move |id| {
        let silence = alertmanager.silence(&id, &streams).ok()?;
        tenants.may_see(&tenant, &silence.policy).then(|| SilenceJson::new(silence, &policy, now_ns))
    });
    reply.json("[", silences, "]").await
}

/// `POST /api/v2/silences`: creates a silence, or changes the one with the same `id`.
pub async fn set(State(context): State<Context>, tenants: Tenants, body: Bytes) -> HttpResult {
    let mut silence = posted::silence(&body)
        .map_err(|error| HttpError::bad_request(format!("parsing silence body failed: {error}")))?;
    silence.created_by = author(&tenants, silence.created_by);
    if tenants.is_restricted() {
        silence.policy = policy_of(&tenants)?.clone();
    }
    let description = json!(silence).to_string();
    let id = alertmanager(&context, &tenants).await?.set_silence(silence).await?;
    let change = Change(format!("set the silence {id}: {description}"));
    Ok((Extension(change), json_response(&json!({ "silenceID": id }))).into_response())
}

/// `GET /api/v2/silence/{id}`
pub async fn get(State(context): State<Context>, tenants: Tenants, Path(id): Path<String>) -> HttpResult {
    let tenant = tenants.single()?;
    let policy = policy_of(&tenants)?;
    let alertmanager = alertmanager(&context, &tenants).await?;
    let silence = match alertmanager.silence(&id, &policy.without_hidden_fields()) {
        Ok(silence) if tenants.may_see(tenant, &silence.policy) => silence,
        // This fails in the same way for a silence that is withheld and for one that does not exist.
        _ => alertmanager.silence(&id, policy)?,
    };
    Ok(json_response(&json!(SilenceJson::new(silence, policy, context.clock().now_ns()))))
}

/// `DELETE /api/v2/silence/{id}`: ends a silence.
pub async fn expire(State(context): State<Context>, tenants: Tenants, Path(id): Path<String>) -> HttpResult {
    alertmanager(&context, &tenants).await?.expire_silence(&id, policy_of(&tenants)?).await?;
    Ok(StatusCode::OK.into_response())
}

#[derive(Serialize)]
struct SilenceJson {
    #[serde(flatten)]
    silence: Arc<Silence>,
    status: StatusJson,
    /// Selectors of the policy that limits the silence.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    selectors: Vec<String>,
    /// The current or next occurrence of a recurring silence.
    #[serde(skip_serializing_if = "Option::is_none")]
    occurrence: Option<OccurrenceJson>,
}

#[derive(Serialize)]
struct StatusJson {
    state: &'static str,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct OccurrenceJson {
    ends_at: String,
    starts_at: String,
}

impl SilenceJson {
    fn new(mut silence: Arc<Silence>, reader: &Policy, now_ns: i64) -> Self {
        if !reader.hidden().is_empty() {
            let Silence { created_by, comment, annotations, .. } = Arc::make_mut(&mut silence);
            for text in annotations.values_mut().chain([created_by, comment]) {
                *text = reader.hidden().mask_text(text).into_owned();
            }
        }
        let selectors = silence.policy.selectors().to_vec();
        let occurrence = silence.repeats.as_ref().map(|_| {
            let (starts_ns, ends_ns) = silence.times(now_ns);
            OccurrenceJson { ends_at: rfc3339(ends_ns), starts_at: rfc3339(starts_ns) }
        });
        Self { status: StatusJson { state: silence.state(now_ns).name() }, selectors, occurrence, silence }
    }
}
