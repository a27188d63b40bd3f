//! Health of the cluster, for people and for scripts that replace nodes.

use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::health::{Problem, ProblemKind};
use api_common::params::Params;
use api_common::tenant::Administrator;
use axum::Json;
use axum::extract::State;
use axum::response::IntoResponse as _;
use http::StatusCode;
use serde::Serialize;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Longest time that a request waits for a healthy cluster.
const WAIT_MAX: Duration = Duration::from_secs(300);
/// Interval between health checks while a request waits.
const INTERVAL: Duration = Duration::from_millis(500);

#[derive(Serialize)]
struct Status<'a> {
    healthy: bool,
    problems: Vec<&'a str>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    only_lost_blocks: bool,
    /// Begins with the `warnings`.
    notes: Vec<&'a str>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    flush_failure: Option<&'a str>,
    findings: Vec<Finding<'a>>,
    ingesters: Vec<Ingester>,
    #[serde(skip_serializing_if = "Option::is_none")]
    format: Option<api_common::format_version::FormatInfo>,
}

/// One of the `problems` and `warnings`.
#[derive(Serialize)]
struct Finding<'a> {
    kind: ProblemKind,
    summary: String,
    text: &'a str,
    guide: &'static str,
}

impl<'a> From<&'a Problem> for Finding<'a> {
    fn from(problem: &'a Problem) -> Self {
        Self { kind: problem.kind, summary: problem.summary(), text: &problem.text, guide: problem.guide() }
    }
}

#[derive(Serialize)]
struct Ingester {
    name: String,
    state: &'static str,
    zone: String,
}

/// `GET /cluster/status`. With `wait=N` it polls for up to N seconds, until the cluster is healthy or its
/// only problem is lost blocks.
pub async fn status(State(context): State<Context>, params: Params) -> HttpResult {
    let wait = match params.get("wait") {
        "" => Duration::ZERO,
        text => match text.parse::<u64>().map(Duration::from_secs) {
            Ok(wait) if wait <= WAIT_MAX => wait,
            _ => {
                let text = format!("wait={text}: give a number of seconds, at most {}", WAIT_MAX.as_secs());
                return Err(HttpError::bad_request(text));
            }
        },
    };
    let started = Instant::now();
    loop {
        let health = context.cluster().health().await;
        if health.is_healthy() || health.has_only_lost_blocks || started.elapsed() >= wait {
            let mut members = context.cluster().members();
            members.retain(|member| member.roles.contains(&config::Role::Ingester));
            let ingester = |member: api_common::cluster::MemberInfo| Ingester {
                name: member.name,
                state: member.state,
                zone: member.zone,
            };
            let flush_failure = health.problems.iter().find(|one| one.kind == ProblemKind::BlocksNotStored);
            return Ok(Json(Status {
                healthy: health.is_healthy(),
                problems: health.texts(true),
                only_lost_blocks: health.has_only_lost_blocks,
                notes: health
                    .texts(false)
                    .into_iter()
                    .chain(health.notes.iter().map(String::as_str))
                    .collect(),
                warnings: health.texts(false),
                flush_failure: flush_failure.map(|problem| problem.text.as_str()),
                findings: health.problems.iter().map(Finding::from).collect(),
                ingesters: members.into_iter().map(ingester).collect(),
                format: context.cluster().format_info(),
            })
            .into_response());
        }
        sleep(INTERVAL).await;
    }
}

/// `GET /cluster/disks`
pub async fn disks(_: Administrator, State(context): State<Context>) -> HttpResult {
    Ok(Json(context.cluster().disks().await).into_response())
}

/// `GET /cluster/history`
pub async fn history(_: Administrator, State(context): State<Context>) -> HttpResult {
    let (mut nodes, unanswered) = context.cluster().history().await;
    nodes.sort_by(|a, b| a.node.cmp(&b.node));
    Ok(Json(serde_json::json!({"nodes": nodes, "unanswered": unanswered})).into_response())
}

/// `POST /cluster/raise-format`
pub async fn raise_format(_: Administrator, State(context): State<Context>) -> HttpResult {
    // A node that has not joined yet may not know of an older one.
    context.cluster().ready()?;
    Ok(Json(serde_json::json!({"version": context.cluster().raise_format().await?})).into_response())
}

/// `POST /cluster/forget`
pub async fn forget(_: Administrator, State(context): State<Context>, params: Params) -> HttpResult {
    match params.get("node") {
        "" => Err(HttpError::bad_request(
            "the parameter node is missing: name the member that is gone for good",
        )),
        node if context.cluster().forget(node).await? => Ok(StatusCode::NO_CONTENT.into_response()),
        // The status is not 404, because clients would conclude that the server lacks this endpoint.
        node => Err(HttpError::bad_request(format!(
            "no member is called {node:?}, or it is already forgotten; `trefoil cluster status` lists the missing ones"
        ))),
    }
}

/// `POST /cluster/confirm-time`
pub async fn confirm_time(_: Administrator, State(context): State<Context>, params: Params) -> HttpResult {
    let text = params.get("time");
    let time_ns = model::time::parse_rfc3339(text).map_err(|_| {
        HttpError::bad_request(format!("time={text}: give the present time, such as 2026-01-31T12:00:00Z"))
    })?;
    let nodes = context.cluster().confirm_time(time_ns).await;
    let status =
        if nodes.iter().all(|node| node.error.is_none()) { StatusCode::OK } else { StatusCode::CONFLICT };
    Ok((status, Json(serde_json::json!({"nodes": nodes}))).into_response())
}

/// `POST /cluster/confirm-loss`
pub async fn confirm_loss(_: Administrator, State(context): State<Context>, params: Params) -> HttpResult {
    if params.get("retention") == "true" {
        if !params.get("node").is_empty() || !params.get("all").is_empty() {
            return Err(HttpError::bad_request(
                "retention=true needs a call of its own, without node and all",
            ));
        }
        context.cluster().confirm_takeover().await?;
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    let node = match (params.get("node"), params.get("all")) {
        ("", "true") => None,
        ("", _) => {
            return Err(HttpError::bad_request(
                "the parameter node is missing: name the ingester whose data is lost, or confirm all losses with all=true",
            ));
        }
        (node, _) => Some(node.to_owned()),
    };
    match context.cluster().confirm_loss(node.clone()).await? {
        true => Ok(StatusCode::NO_CONTENT.into_response()),
        false if node.is_none() => Err(HttpError::bad_request(
            "no data is lost; a damaged block counts as lost once its object is deleted",
        )),
        // The status is not 404, because clients would conclude that the server lacks this endpoint.
        false => Err(HttpError::bad_request(format!(
            "no data of an ingester called {:?} is missing; `trefoil cluster status` lists the ingesters with missing data",
            node.unwrap_or_default()
        ))),
    }
}
