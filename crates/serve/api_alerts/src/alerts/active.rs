//! Current alerts, their groups, receivers, and the state of the Alertmanager.

use super::{alertmanager, json_response, posted, write_json};
use ::alertmanager::matchers::Matchers;
use ::alertmanager::tenant::{
    AcceptedAlerts, AlertFilter, AlertStatus, Alertmanager, GroupStatus, ReceiverAccess,
};
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::list_reply::ListReply;
use api_common::ownership::policy_of;
use api_common::params::Params;
use api_common::tenant::Tenants;
use axum::extract::{Path, State};
use axum::response::{IntoResponse as _, Redirect};
use base::Error;
use bytes::Bytes;
use http::{HeaderMap, StatusCode};
use model::Labels;
use model::go_regex::GoRegex;
use model::time::rfc3339;
use serde::Serialize;
use serde_json::json;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::fmt::Display;

/// Version of Alertmanager whose API and configuration are implemented. `amtool` compares it with its own.
const ALERTMANAGER_VERSION: &str = "0.34.0";

/// Maximum number of a request's alerts that stay parsed between validation and admission. Any further alerts are parsed twice, because a
/// small parsed alert takes ten times the size of its JSON.
const PARSED_ALERTS_MAX: usize = 10_000;

/// Configuration in the status for restricted callers. Clients parse it, so it must be valid.
const HIDDEN_CONFIG: &str = "route:\n  receiver: hidden\nreceivers:\n- name: hidden\n";

/// `POST /api/v2/alerts`: receives alerts from a client.
pub async fn post(State(context): State<Context>, tenants: Tenants, body: Bytes) -> HttpResult {
    let alertmanager = alertmanager(&context, &tenants).await?;
    let receiver = alertmanager.clone();
    let mut accepted = AcceptedAlerts::default();
    let (result, accepted) =
        base::task::run_blocking(move || (put(&receiver, &body, &mut accepted), accepted)).await;
    // A script posts an alert only once, so it must survive a restart or a takeover.
    alertmanager.share_posted(accepted).await;
    result?;
    Ok(StatusCode::OK.into_response())
}

/// Gives the alerts in `body` to `alertmanager`, unless any is malformed.
fn put(alertmanager: &Alertmanager, body: &[u8], accepted: &mut AcceptedAlerts) -> HttpResult<()> {
    let malformed =
        |error: &dyn Display| HttpError::bad_request(format!("parsing alerts body failed: {error}"));
    let parse = |json: &&RawValue| posted::alert(json).map_err(|error| malformed(&error));
    let all: Vec<&RawValue> = serde_json::from_slice(body).map_err(|error| malformed(&error))?;
    let (first, further) = all.split_at(all.len().min(PARSED_ALERTS_MAX));
    let first = first.iter().map(parse).collect::<HttpResult<Vec<_>>>()?;
    further.iter().try_for_each(|json| parse(json).map(drop))?;
    Ok(alertmanager.put_all(&mut first.into_iter().chain(further.iter().flat_map(parse)), accepted)?)
}

/// `GET /api/v2/alerts`
pub async fn alerts(State(context): State<Context>, tenants: Tenants, params: Params) -> HttpResult {
    let alertmanager = alertmanager(&context, &tenants).await?;
    let alerts = alertmanager.list_alerts(filter(&params, &tenants)?).map(ListedAlert);
    ListReply::new(&context, tenants.single()?, alertmanager.list_memory_bytes())?
        .json("[", alerts, "]")
        .await
}

/// `GET /api/v2/alerts/groups`. A single group can contain every alert, so the response is streamed one alert at a time.
pub async fn groups(State(context): State<Context>, tenants: Tenants, params: Params) -> HttpResult {
    let alertmanager = alertmanager(&context, &tenants).await?;
    let mut members = alertmanager.list_groups(filter(&params, &tenants)?);
    let mut open = None;
    let write = move |buffer: &mut Vec<u8>| -> base::Result<bool> {
        let Some((group, status)) = members.next() else {
            match &open {
                Some(last) => end_group(buffer, last)?,
                None => buffer.push(b'['),
            }
            buffer.push(b']');
            return Ok(false);
        };
        // `group` is `Some` only for the first alert of a group, and `open` is the group being written. The
        // three arms handle a further alert of the open group, the first group, and a later group.
        match group.map(|group| open.replace(group)) {
            None => buffer.push(b','),
            Some(None) => buffer.extend_from_slice(br#"[{"alerts":["#),
            Some(Some(last)) => {
                end_group(buffer, &last)?;
                buffer.extend_from_slice(br#",{"alerts":["#);
            }
        }
        write_json(buffer, &ListedAlert(status)).map(|()| true)
    };
    let reply = ListReply::new(&context, tenants.single()?, alertmanager.list_memory_bytes())?;
    reply.parts("application/json", Box::new(write)).await
}

/// Writes what follows the last alert of `group`.
fn end_group(buffer: &mut Vec<u8>, group: &GroupStatus) -> base::Result<()> {
    buffer.extend_from_slice(br#"],"labels":"#);
    write_json(buffer, &group.labels)?;
    buffer.extend_from_slice(br#","receiver":"#);
    write_json(buffer, &ReceiverJson { name: &group.receiver })?;
    buffer.extend_from_slice(br#","routeLabels":"#);
    write_json(buffer, &group.route_labels)?;
    buffer.push(b'}');
    Ok(())
}

/// `GET /api/v2/receivers`. With `labels`, only those that would get the alert of a rule with these labels.
pub async fn receivers(State(context): State<Context>, tenants: Tenants, params: Params) -> HttpResult {
    let setup = alertmanager(&context, &tenants).await?.setup();
    let policy = policy_of(&tenants)?;
    let access = ReceiverAccess::new(&setup, policy);
    let names = setup.config.receivers.keys().filter(|name| access.may_see(name));
    let shown = |name: &String| json!({ "name": policy.hidden().mask_text(name) });
    if params.get("labels").is_empty() {
        return Ok(json_response(&names.map(shown).collect()));
    }
    let own: BTreeMap<String, String> = serde_json::from_str(params.get("labels")).map_err(|error| {
        HttpError::bad_request(format!("parameter labels is no JSON object of texts: {error}"))
    })?;
    let mut labels = context.reloaded_config().ruler.external_labels.clone();
    labels.extend(own);
    let labels = Labels::from_pairs(labels.iter().map(|(name, value)| (name.as_str(), value.as_str())));
    let routes = setup.config.route.matching(&labels);
    let chosen = names.filter(|name| routes.iter().any(|route| route.receiver == **name)).map(|name| {
        let mut receiver = shown(name);
        receiver["discards"] = setup.discards(name).into();
        receiver
    });
    Ok(json_response(&chosen.collect()))
}

/// `POST /api/v2/receivers/{name}/test`: sends a test alert and returns the result of each integration.
pub async fn test_receiver(
    State(context): State<Context>,
    tenants: Tenants,
    Path(name): Path<String>,
) -> HttpResult {
    let results = alertmanager(&context, &tenants).await?.test_receiver(&name).await?;
    let results = results.iter().map(|(integration, result)| match result {
        Ok(answer) => json!({"integration": integration, "status": "ok", "answer": answer}),
        Err(error) => json!({"integration": integration, "status": "failed", "error": error.to_string()}),
    });
    Ok(json_response(&results.collect()))
}

/// `GET /api/v2/status`. Grafana's health check of a data source of the kind Mimir fails if this path answers.
pub async fn status_at_root(context: State<Context>, tenants: Tenants, headers: HeaderMap) -> HttpResult {
    if super::config::is_grafana(&headers) {
        return Err(HttpError::new(
            StatusCode::NOT_FOUND,
            "choose the implementation Mimir in this data source",
        ));
    }
    status(context, tenants).await
}

/// `GET /alertmanager/api/v2/status`
pub async fn status(State(context): State<Context>, tenants: Tenants) -> HttpResult {
    let setup = alertmanager(&context, &tenants).await?.setup();
    let config = if tenants.is_restricted() { HIDDEN_CONFIG } else { &setup.config.masked_text };
    let build = &context.process().build;
    let started_ns = context.services().alertmanager.as_ref().map_or(0, |service| service.started_ns);
    Ok(json_response(&json!({
        "cluster": {"status": "disabled", "peers": []},
        "config": {"original": config},
        "uptime": rfc3339(started_ns),
        "versionInfo": {
            "version": ALERTMANAGER_VERSION,
            "revision": build.revision,
            "branch": build.branch,
            "buildDate": build.date,
            "buildUser": build.user,
            "goVersion": build.compiler,
        },
    })))
}

fn filter(params: &Params, tenants: &Tenants) -> HttpResult<AlertFilter> {
    let flag = |name: &str| match params.get(name) {
        "" | "true" => Ok(true),
        "false" => Ok(false),
        other => {
            Err(HttpError::bad_request(format!("parameter {name}: {other:?} is neither true nor false")))
        }
    };
    let receiver = match params.get("receiver") {
        "" => None,
        text => Some(GoRegex::anchored(text)?),
    };
    Ok(AlertFilter {
        active: flag("active")?,
        silenced: flag("silenced")?,
        inhibited: flag("inhibited")?,
        matchers: matchers(params)?,
        policy: policy_of(tenants)?.clone(),
        receiver,
    })
}

/// All matchers in the parameters `filter`.
pub(super) fn matchers(params: &Params) -> Result<Matchers, Error> {
    let mut all = Matchers::default();
    for text in params.all("filter") {
        all.extend(Matchers::parse(text)?);
    }
    Ok(all)
}

/// An alert in the form of Alertmanager's API.
struct ListedAlert(AlertStatus);

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct AlertJson<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    acknowledgement: Option<AcknowledgementJson<'a>>,
    annotations: &'a Labels,
    ends_at: String,
    fingerprint: String,
    #[serde(rename = "generatorURL")]
    generator_url: &'a str,
    labels: &'a Labels,
    receivers: Vec<ReceiverJson<'a>>,
    starts_at: String,
    status: StatusJson<'a>,
    updated_at: String,
}

#[derive(Serialize)]
struct AcknowledgementJson<'a> {
    by: &'a str,
    time: String,
}

#[derive(Serialize)]
struct ReceiverJson<'a> {
    name: &'a str,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct StatusJson<'a> {
    inhibited_by: Vec<String>,
    muted_by: [&'a str; 0],
    silenced_by: Vec<&'a str>,
    state: &'a str,
}

impl Serialize for ListedAlert {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let status = &self.0;
        let alert = &self.0.alert;
        let fingerprint = |fingerprint: &u64| format!("{fingerprint:016x}");
        let acknowledgement = status.acknowledgement.as_ref();
        let json = AlertJson {
            acknowledgement: acknowledgement
                .map(|one| AcknowledgementJson { by: &one.by, time: rfc3339(one.time_ns) }),
            annotations: &alert.annotations,
            ends_at: rfc3339(alert.ends_ns),
            fingerprint: fingerprint(&alert.fingerprint()),
            generator_url: &alert.generator_url,
            labels: &alert.labels,
            receivers: status.receivers.iter().map(|name| ReceiverJson { name }).collect(),
            starts_at: rfc3339(alert.starts_ns),
            status: StatusJson {
                inhibited_by: status.inhibited_by.iter().map(fingerprint).collect(),
                muted_by: [],
                silenced_by: status.silenced_by.iter().map(|silence| silence.id.as_str()).collect(),
                state: if status.is_active() { "active" } else { "suppressed" },
            },
            updated_at: rfc3339(alert.updated_ns),
        };
        json.serialize(serializer)
    }
}

/// `GET /alertmanager`: links in notifications lead to the list of alerts in the UI.
pub async fn page() -> Redirect {
    Redirect::temporary("ui/alerts")
}

/// `GET /alertmanager/`
pub async fn page_of_folder() -> Redirect {
    Redirect::temporary("../ui/alerts")
}
