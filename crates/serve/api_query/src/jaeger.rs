//! Jaeger's query API, used by the Jaeger UI and Grafana's Jaeger data source. Service dependencies are computed from span metrics.

mod search;
pub mod v3;

pub use search::{search, trace};

use crate::prometheus::instant_values;
use crate::{QueryRequest, envelope, span_search};
use api_common::error::{HttpError, HttpResult};
use api_common::response::json_response;
use axum::extract::{Path, Request};
use axum::middleware::Next;
use axum::response::Response;
use base::unit::{DAY_NS, SECOND_NS};
use model::TimeRange;
use wire::jaeger::response::{self, Dependency, Operation};

/// Default of `lookback`, the time range for service dependencies.
const CALLS_LOOKBACK_NS: i64 = DAY_NS;

/// `/api/services`: names of all services.
pub async fn services(request: QueryRequest) -> HttpResult {
    let names = span_search::services(&request).await?;
    Ok(json_response(response::names(&names, &request.missing.tell())))
}

/// `/api/services/{service}/operations`: names of the operations of a service.
pub async fn operation_names(Path(service): Path<String>, request: QueryRequest) -> HttpResult {
    let names = span_search::span_names(&request, &service, None).await?;
    Ok(json_response(response::names(&names, &request.missing.tell())))
}

/// `/api/operations`: operations of a service with the kinds of their spans.
pub async fn operations(request: QueryRequest) -> HttpResult {
    let operations = operations_of(&request, request.params.get("spanKind")).await?;
    Ok(json_response(response::operations(&operations, &request.missing.tell())))
}

/// Operations of the service in the parameter `service`, sorted. An empty `kind` means all.
async fn operations_of(request: &QueryRequest, kind: &str) -> HttpResult<Vec<Operation>> {
    let service = request.params.get("service");
    if service.is_empty() {
        return Err(HttpError::bad_request("parameter 'service' is required"));
    }
    let names = span_search::span_names_by_kind(request, service, kind).await?;
    let operation = |kind: &str, name| Operation { name, span_kind: kind.to_owned() };
    let operations =
        names.into_iter().flat_map(|(kind, names)| names.into_iter().map(move |name| operation(kind, name)));
    let mut operations: Vec<_> = operations.collect();
    operations.sort_unstable();
    Ok(operations)
}

/// `/api/dependencies`: calls between services in the time `lookback` before `endTs`, both in milliseconds.
pub async fn dependencies(request: QueryRequest) -> HttpResult {
    let number = |name: &str, default_ns: i64| match request.params.get(name) {
        "" => Ok(default_ns),
        text => match text.parse::<i64>() {
            Ok(ms) => Ok(ms.saturating_mul(1_000_000)),
            Err(_) => Err(HttpError::bad_request(format!("unable to parse param '{name}': {text:?}"))),
        },
    };
    let end_ns = number("endTs", request.now_ns)?;
    let lookback_ns = number("lookback", CALLS_LOOKBACK_NS)?;
    let range = TimeRange::new(end_ns.saturating_sub(lookback_ns), end_ns);
    let calls = calls(&request, range).await?;
    Ok(json_response(response::dependencies(&calls, &request.missing.tell())))
}

/// Calls between services in `range`, sorted.
pub(crate) async fn calls(request: &QueryRequest, range: TimeRange) -> HttpResult<Vec<Dependency>> {
    let seconds = (range.length_ns() / SECOND_NS).max(1);
    // `anchored` turns off extrapolation, but keeps all samples in memory. Over a long range that is
    // expensive and hardly changes the result.
    let modifier = if range.length_ns() <= DAY_NS { " anchored" } else { "" };
    let text = format!(
        "sum by (client, server) (increase(traces_service_graph_request_total[{seconds}s]{modifier}))"
    );
    let calls = instant_values(request, text, range.end_ns).await?.into_iter().map(|(labels, calls)| {
        let label = |name: &str| labels.get(name).unwrap_or_default().to_owned();
        Dependency { parent: label("client"), child: label("server"), call_count: calls.round() as u64 }
    });
    let mut calls: Vec<_> = calls.filter(|calls| calls.call_count > 0).collect();
    calls.sort_unstable();
    Ok(calls)
}

/// Middleware that puts errors into Jaeger's envelope.
pub async fn error_envelope(request: Request, next: Next) -> Response {
    envelope::errors(request, next, |status, text| (status, response::error(status.as_u16(), text))).await
}
