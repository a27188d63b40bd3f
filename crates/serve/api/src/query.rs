//! Endpoints that answer queries: a folder for each product whose API is spoken.

mod envelope;
pub mod grafana;
pub mod jaeger;
pub mod limits;
pub mod loki;
pub(crate) mod outline;
pub mod prometheus;
mod querier;
pub mod queue;
mod reader;
pub mod reply;
mod request;
mod resources;
mod span_search;
pub mod tempo;
pub mod trefoil;
mod turns;
pub mod zipkin;

pub use request::{QueryRequest, StreamList};

use crate::error::HttpResult;
use axum::response::{IntoResponse, Response};
use base::Error;
use http::header;
use serde::Serialize;

/// Response with a body of JSON.
pub(crate) fn json_response(body: impl IntoResponse) -> Response {
    ([(header::CONTENT_TYPE, "application/json; charset=UTF-8")], body).into_response()
}

/// Response with `value` as JSON.
pub(crate) fn json_of(value: &impl Serialize) -> HttpResult {
    Ok(json_response(json_text(value)?))
}

/// `value` as JSON.
pub(crate) fn json_text(value: &impl Serialize) -> base::Result<Vec<u8>> {
    serde_json::to_vec(value).map_err(|e| Error::bug("a response cannot be written as JSON").with_source(e))
}
