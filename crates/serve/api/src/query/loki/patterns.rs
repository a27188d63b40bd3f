//! `/loki/api/v1/patterns`: patterns of recently pushed lines.

use crate::error::HttpResult;
use crate::query::loki::selector;
use crate::query::{QueryRequest, json_response, limits};
use base::unit::SECOND_NS;
use model::TimeRange;
use wire::response::metadata::{Pattern, patterns as encode};
use wire::response::missing_data::add_warnings;

/// Warning in a cluster, whose nodes do not exchange patterns.
const LOCAL_WARNING: &str = "patterns count only the lines that were pushed through the node that answers";

/// Returns the patterns in the selected streams; none when `pattern_ingester` is disabled.
pub async fn patterns(request: QueryRequest) -> HttpResult {
    let range = request.params.forward_range(request.now_ns)?;
    let step_ns = request.params.step(range)?;
    let matchers = selector::matchers(request.params.get("query"))?;
    let range = limits::clamp_range(range, &request.limits(), request.now_ns)?;
    let range = TimeRange::new(range.start_ns, range.end_ns.saturating_add(1));
    let mut patterns = Vec::new();
    if let Some(miners) = &request.context.services().patterns {
        for tenant in request.tenants.all() {
            patterns.extend(miners.find(tenant, &matchers, range, step_ns));
        }
    }
    let patterns = patterns.into_iter().map(|pattern| Pattern {
        pattern: pattern.text,
        level: pattern.level,
        samples: pattern.samples.iter().map(|(ts_ns, lines)| (ts_ns / SECOND_NS, *lines)).collect(),
    });
    let mut body = encode(&patterns.collect::<Vec<_>>());
    if !request.context.cluster().is_alone() {
        add_warnings(&mut body, &[LOCAL_WARNING.to_owned()]);
    }
    Ok(json_response(body))
}
