//! Current alerts, their groups, receivers, and the state of the Alertmanager.

use super::{alertmanager, json_response, object};
use crate::context::Context;
use crate::error::{HttpError, HttpResult};
use crate::params::Params;
use crate::tenant::Tenants;
use ::alertmanager::matchers::Matchers;
use ::alertmanager::tenant::{AlertFilter, AlertStatus, PostedAlert};
use axum::extract::{Path, State};
use axum::response::{IntoResponse as _, Redirect};
use base::Error;
use bytes::Bytes;
use http::StatusCode;
use model::Labels;
use model::go_regex::GoRegex;
use model::time::{parse_rfc3339, rfc3339};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Start of Go's zero time, which stands for a missing one.
const NO_TIME: &str = "0001-01-01";

/// Alert as senders write it.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct AlertBody {
    labels: BTreeMap<String, String>,
    #[serde(default)]
    annotations: BTreeMap<String, String>,
    #[serde(default)]
    starts_at: String,
    #[serde(default)]
    ends_at: String,
    #[serde(default, rename = "generatorURL")]
    generator_url: String,
}

impl AlertBody {
    fn into_posted(self) -> HttpResult<PostedAlert> {
        let labels = |pairs: &BTreeMap<String, String>| {
            Labels::from_pairs(pairs.iter().map(|(name, value)| (name.as_str(), value.as_str())))
        };
        let time = |text: &str| match text {
            "" => Ok(None),
            text if text.starts_with(NO_TIME) => Ok(None),
            text => parse_rfc3339(text).map(Some),
        };
        Ok(PostedAlert {
            labels: labels(&self.labels),
            annotations: labels(&self.annotations),
            starts_ns: time(&self.starts_at)?,
            ends_ns: time(&self.ends_at)?,
            generator_url: self.generator_url,
            failure: None,
        })
    }
}

/// `POST /api/v2/alerts`: takes messages about alerts.
pub async fn post(State(context): State<Context>, tenants: Tenants, body: Bytes) -> HttpResult {
    let alerts: Vec<AlertBody> = serde_json::from_slice(&body)
        .map_err(|error| HttpError::bad_request(format!("parsing alerts body failed: {error}")))?;
    let alerts = alerts.into_iter().map(AlertBody::into_posted).collect::<HttpResult<_>>()?;
    alertmanager(&context, &tenants).await?.put(alerts)?;
    Ok(StatusCode::OK.into_response())
}

/// `GET /api/v2/alerts`
pub async fn alerts(State(context): State<Context>, tenants: Tenants, params: Params) -> HttpResult {
    let alerts = alertmanager(&context, &tenants).await?.alerts(&filter(&params)?);
    Ok(json_response(&alerts.iter().map(alert_json).collect()))
}

/// `GET /api/v2/alerts/groups`
pub async fn groups(State(context): State<Context>, tenants: Tenants, params: Params) -> HttpResult {
    let groups = alertmanager(&context, &tenants).await?.groups(&filter(&params)?);
    let groups = groups.iter().map(|group| {
        json!({
            "labels": object(&group.labels),
            "receiver": {"name": group.receiver},
            "routeLabels": object(&group.route_labels),
            "alerts": group.alerts.iter().map(alert_json).collect::<Value>(),
        })
    });
    Ok(json_response(&groups.collect()))
}

/// `GET /api/v2/receivers`
pub async fn receivers(State(context): State<Context>, tenants: Tenants) -> HttpResult {
    let setup = alertmanager(&context, &tenants).await?.setup();
    Ok(json_response(&setup.config.receivers.keys().map(|name| json!({ "name": name })).collect()))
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

/// `GET /api/v2/status`
pub async fn status(State(context): State<Context>, tenants: Tenants) -> HttpResult {
    let setup = alertmanager(&context, &tenants).await?.setup();
    let build = &context.process().build;
    let started_ns = context.services().alertmanager.as_ref().map_or(0, |service| service.started_ns);
    Ok(json_response(&json!({
        "cluster": {"status": "disabled", "peers": []},
        "config": {"original": setup.config.masked_text},
        "uptime": rfc3339(started_ns),
        "versionInfo": {
            "version": build.version,
            "revision": build.revision,
            "branch": build.branch,
            "buildDate": build.date,
            "buildUser": build.user,
            "goVersion": build.compiler,
        },
    })))
}

fn filter(params: &Params) -> HttpResult<AlertFilter> {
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

fn alert_json(status: &AlertStatus) -> Value {
    let alert = &status.alert;
    let fingerprint = |fingerprint: &u64| format!("{fingerprint:016x}");
    let mut json = json!({
        "labels": object(&alert.labels),
        "annotations": object(&alert.annotations),
        "startsAt": rfc3339(alert.starts_ns),
        "endsAt": rfc3339(alert.ends_ns),
        "updatedAt": rfc3339(alert.updated_ns),
        "generatorURL": alert.generator_url,
        "fingerprint": fingerprint(&alert.fingerprint()),
        "receivers": status.receivers.iter().map(|name| json!({ "name": name })).collect::<Value>(),
        "status": {
            "state": if status.is_active() { "active" } else { "suppressed" },
            "silencedBy": status.silenced_by,
            "inhibitedBy": status.inhibited_by.iter().map(fingerprint).collect::<Vec<_>>(),
            "mutedBy": [],
        },
    });
    if let Some(acknowledgement) = &status.acknowledgement {
        json["acknowledgement"] = json!({"by": acknowledgement.by, "time": rfc3339(acknowledgement.time_ns)});
    }
    json
}

/// `GET /alertmanager`: links in notifications lead to the list of alerts in the web application.
pub async fn page() -> Redirect {
    Redirect::temporary("ui/alerts")
}

/// `GET /alertmanager/`
pub async fn page_of_folder() -> Redirect {
    Redirect::temporary("../ui/alerts")
}
