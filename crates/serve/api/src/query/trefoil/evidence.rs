//! `/trefoil/api/v1/evidence`: what the errors of a service say since it fails, and whether it runs a new version. Alerts carry the
//! same.

use crate::error::{HttpError, HttpResult};
use crate::query::{QueryRequest, json_text};
use base::unit::MS_NS;
use model::PerSignal;
use rules::engines::{Engines, Scope};
use rules::service::message::Message;
use rules::service::versions::VersionChange;
use rules::service::{FailureTimes, Service, deployments, message};
use serde_json::{Value, json};

/// Returns what is known about `service`, which fails in the range.
pub async fn evidence(request: QueryRequest) -> HttpResult {
    let range = request.params.forward_range(request.now_ns)?;
    let service = match request.params.get("service") {
        "" => return Err(HttpError::bad_request("service is missing; name one, as in service=cart")),
        name => Service::named(name),
    };
    let engines = engines(&request);
    let scope = Scope { tenants: request.tenants.all().to_vec(), window_ns: range.length_ns() };
    let times = FailureTimes { since_ns: range.start_ns, until_ns: range.end_ns };
    let message =
        message::most_frequent(&engines, &scope, &service.lines, times.during(), times.before()).await?;
    let deployment = deployments::near(&engines, &scope, &service.name, times).await?;
    let body = json!({"message": message.map(message_json), "deployment": deployment.map(deployment_json)});
    request.json_with_warnings(json_text(&body)?)
}

/// Engines of rules that read with the rights and the memory of `request`.
pub(super) fn engines(request: &QueryRequest) -> Engines {
    let (context, resources) = (&request.context, &request.resources);
    let stores = PerSignal::new(|signal| request.store(signal));
    Engines::new(stores, context.limits().clone(), resources.pool.clone(), context.clock().clone())
        .with_memory(resources.memory.clone())
}

fn message_json(Message { text, query, share, before }: Message) -> Value {
    json!({"text": text, "query": query, "share": share, "before": before})
}

fn deployment_json(VersionChange { version, previous, at_ns, .. }: VersionChange) -> Value {
    json!({"version": version, "previous": previous, "timeMs": at_ns / MS_NS})
}

#[cfg(test)]
mod tests;
