//! Grafana's HTTP API for dashboards and their folders, which Terraform and other tools use. `objects.rs` has the API of Grafana 12
//! and newer, whose objects are like those of Kubernetes; the other files have the older one.

mod catalogue;
pub mod dashboards;
pub mod folders;
pub mod objects;
pub mod search;
pub mod server;

use crate::error::{HttpError, HttpResult};
use crate::query::json_response;
use crate::query::trefoil::documents::object;
use axum::body::Body;
use serde_json::Value;

/// Response with a body of JSON.
fn json(body: &Value) -> HttpResult {
    Ok(json_response(body.to_string()))
}

/// Reads a body that must be a JSON object.
async fn read_json(body: Body) -> HttpResult<Value> {
    let content = object(body).await?;
    serde_json::from_slice(&content)
        .map_err(|error| HttpError::bad_request(format!("the JSON cannot be read: {error}")))
}

#[cfg(test)]
mod tests;
