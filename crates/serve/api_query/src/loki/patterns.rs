//! `/loki/api/v1/patterns`: patterns of stored lines.

use crate::loki::query::engine;
use crate::loki::selector;
use crate::{QueryRequest, limits};
use api_common::error::HttpResult;
use api_common::response::json_response;
use base::unit::SECOND_NS;
use model::TimeRange;
use query::logql::run::{PatternOutcome, PatternQuery};
use wire::response::metadata::{Pattern, patterns as encode};
use wire::response::missing_data::add_warnings;

const DISABLED_WARNING: &str = "patterns are turned off; set pattern_ingester.enabled to true to get them";

/// Returns the patterns in the selected streams; none when `pattern_ingester` is disabled.
pub async fn patterns(request: QueryRequest) -> HttpResult {
    let range = request.params.forward_range(request.now_ns)?;
    let limits = request.limits();
    let step_ns = request.params.step_ns(range)?;
    let matchers = selector::matchers(request.params.get("query"))?;
    let range = limits::clamp_range(range, &limits, request.now_ns)?;
    let range = TimeRange::new(range.start_ns, range.end_ns.saturating_add(1));
    let PatternOutcome { patterns, mut warnings } = if request.context.config().pattern_ingester.enabled {
        let query = PatternQuery { tenants: request.tenants.all().to_vec(), matchers, range, step_ns };
        engine(&request).patterns(query, &limits).await?
    } else {
        PatternOutcome { patterns: Vec::new(), warnings: vec![DISABLED_WARNING.to_owned()] }
    };
    let patterns = patterns.into_iter().map(|pattern| Pattern {
        pattern: pattern.text,
        level: pattern.level,
        samples: pattern.samples.iter().map(|(ts_ns, lines)| (ts_ns / SECOND_NS, *lines)).collect(),
    });
    let mut body = encode(&patterns.collect::<Vec<_>>());
    warnings.extend(request.missing.tell());
    add_warnings(&mut body, &warnings);
    Ok(json_response(body))
}
