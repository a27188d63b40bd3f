//! The write APIs of InfluxDB 1 and 2, and the calls that their clients make before writing.

use crate::TenantsResult;
use crate::upload::{Upload, with_retry_after};
use api_common::context::Context;
use api_common::params::Params;
use api_common::tenant::Tenants;
use axum::extract::{Request, State};
use axum::response::{IntoResponse as _, Response};
use http::{StatusCode, header};
use log_protocols::influx::{Options, Precision, Write};
use serde_json::{Value, json};
use std::sync::Arc;
use wire::port::PushError;

/// A release of InfluxDB that has both write APIs.
const VERSION: &str = "1.8.10";

pub async fn write_v1(State(context): State<Context>, tenants: TenantsResult, request: Request) -> Response {
    answer(write(&context, tenants, request).await.map_err(|mut error| {
        // Clients of version 1, such as Telegraf, drop their batch after any 4xx.
        if error.status == StatusCode::TOO_MANY_REQUESTS {
            error.status = StatusCode::SERVICE_UNAVAILABLE;
        }
        error
    }))
}

pub async fn write_v2(State(context): State<Context>, tenants: TenantsResult, request: Request) -> Response {
    answer(write(&context, tenants, request).await)
}

pub async fn ping(_: Tenants) -> Response {
    answer(Ok(()))
}

pub async fn health(_: Tenants) -> Response {
    let body = json!({"name": "influxdb", "message": "ready for writes", "status": "pass", "checks": [], "version": VERSION});
    json_answer(StatusCode::OK, &body)
}

pub async fn ready(_: Tenants) -> Response {
    json_answer(StatusCode::OK, &json!({"status": "ready"}))
}

/// Answers the statements with which senders prepare a database. All others fail, because an empty result would look like missing data.
pub async fn query(_: Tenants, params: Params) -> Response {
    let statement = params.get("q").trim().trim_end_matches(';').replace(';', " ; ").to_ascii_uppercase();
    let words: Vec<&str> = statement.split_whitespace().take(16).collect();
    let result = match words[..] {
        // A retention policy in the statement would not be honoured.
        ["CREATE", "DATABASE", _, ..] if !statement.contains(';') && !words.contains(&"WITH") => {
            json!({"statement_id": 0})
        }
        ["SHOW", "DATABASES"] => {
            let name = params.all("db").find(|name| !name.is_empty()).unwrap_or("_internal");
            json!({"statement_id": 0, "series": [{"name": "databases", "columns": ["name"], "values": [[name]]}]})
        }
        _ => {
            return answer(Err(PushError::bad_request(
                "only SHOW DATABASES and CREATE DATABASE without options are supported; query with PromQL and LogQL, and set \
                 retention in limits_config",
            )));
        }
    };
    json_answer(StatusCode::OK, &json!({"results": [result]}))
}

async fn write(context: &Context, tenants: TenantsResult, request: Request) -> Result<(), PushError> {
    let tenants = tenants?;
    let (parts, body) = request.into_parts();
    let mut upload = Upload::read(context, tenants.single()?, &parts, body).await?;
    let options = options(&Params::parse(parts.uri.query().unwrap_or_default())?, &upload)?;
    let write = Arc::new(upload.compute(move |message| Write::decode(message, options)).await??);
    upload.reserve(write.bytes() as u64)?;
    let mut problems = Vec::from_iter(write.problem());
    if write.sample_count() > 0 {
        let write = write.clone();
        let (outcome, ()) = upload.store_samples(move |_, visitor| write.visit_samples(visitor)).await?;
        problems.extend(outcome.error.map(|error| error.message()));
    }
    if write.has_log_lines() {
        let stored = upload.store_lines(move |message, admission| {
            write.visit_log_lines(message, &mut |push| {
                admission.add(push, None);
                Ok(())
            })
        });
        let (outcome, ()) = stored.await?;
        push_pipeline::lines::check_burst(&outcome)?;
        match outcome.error {
            Some(error) if outcome.rate_limited_bytes > 0 || error.status.is_server_error() => {
                return Err(error);
            }
            // Do not ask for a retry at the stream limit, because it would hold up all the sender's later metrics.
            error => problems.extend(error.map(|error| error.message())),
        }
    }
    if problems.is_empty() {
        Ok(())
    } else {
        // Clients recognize from these words that the rest was stored.
        Err(PushError::bad_request(format!("partial write: {}", problems.join("; "))))
    }
}

fn options(params: &Params, upload: &Upload) -> Result<Options, PushError> {
    let limits = &upload.limits;
    let database =
        params.all("db").chain(params.all("bucket")).find(|name| !name.is_empty()).unwrap_or_default();
    if database.len() > limits.label_value_bytes_max() {
        return Err(PushError::bad_request(format!(
            "the name of the database has {} bytes, but max_label_value_length is {}; shorten it",
            database.len(),
            limits.label_value_bytes_max()
        )));
    }
    let stream_tags = params.all("_stream_fields").flat_map(|list| list.split(',')).map(str::trim);
    let unless_zero = |limit: usize| if limit == 0 { usize::MAX } else { limit };
    let metadata_count_max = unless_zero(limits.max_structured_metadata_entries_count);
    Ok(Options {
        precision: Precision::parse(params.get("precision"))?,
        database: database.to_owned(),
        stream_tags: stream_tags.map(str::to_owned).collect(),
        received_ns: upload.received_ns,
        metadata_count_max: if limits.allow_structured_metadata { metadata_count_max } else { 0 },
        metadata_bytes_max: unless_zero(limits.max_structured_metadata_size.0 as usize),
        bytes_max: usize::try_from(upload.decoded_bytes_max()).unwrap_or(usize::MAX),
    })
}

fn answer(result: Result<(), PushError>) -> Response {
    let Err(error) = result else {
        return (StatusCode::NO_CONTENT, [("x-influxdb-version", VERSION), ("x-influxdb-build", "Trefoil")])
            .into_response();
    };
    let code = match error.status.as_u16() {
        401 => "unauthorized",
        403 => "forbidden",
        413 => "request too large",
        429 => "too many requests",
        503 => "unavailable",
        500.. => "internal error",
        _ => "invalid",
    };
    if error.status.is_server_error() {
        tracing::warn!(status = error.status.as_u16(), error = error.message(), "push failed");
    }
    // Version 1 has the text in `error`, and version 2 in `message`.
    let body = json!({"code": code, "message": error.message(), "error": error.message()});
    with_retry_after(json_answer(error.status, &body))
}

fn json_answer(status: StatusCode, body: &Value) -> Response {
    (status, [(header::CONTENT_TYPE, "application/json")], body.to_string()).into_response()
}
