//! `/distributor/ha_tracker`: shows the elected replica of each group of Prometheus servers that scrape the
//! same targets.

use crate::page::{escape, page};
use api_common::context::Context;
use api_common::tenant::Administrator;
use axum::extract::State;
use axum::response::Response;
use base::unit::MS_NS;
use model::time::rfc3339;
use std::fmt::Write as _;

/// `GET /distributor/ha_tracker`
pub async fn elections(_: Administrator, State(context): State<Context>) -> Response {
    let elections = context.admission().ha_tracker.elections();
    let mut content = String::new();
    if elections.is_empty() {
        content.push_str(
            "<p>No samples have come from groups of Prometheus servers whose tenant has <code>accept_ha_samples</code>.",
        );
    } else {
        content
            .push_str("<table><tr><th>Tenant<th>Cluster<th>Chosen replica<th>Chosen at<th>Last samples</tr>");
    }
    for election in &elections {
        let time = |ts_ms: i64| rfc3339(ts_ms.saturating_mul(MS_NS));
        // Writing to a string cannot fail.
        let _ = write!(
            content,
            "<tr><td>{}<td>{}<td>{}<td>{}<td>{}</tr>",
            escape(&election.tenant),
            escape(&election.cluster),
            escape(&election.replica),
            time(election.elected_ms),
            time(election.received_ms),
        );
    }
    page("Pairs of Prometheus servers", &content)
}
