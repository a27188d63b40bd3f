//! `/trefoil/api/v1/newest`: the time of the newest line, sample or span of a selector, at any age.

use crate::QueryRequest;
use api_common::error::{HttpError, HttpResult};
use api_common::params::prometheus as params;
use api_common::response::json_text;
use base::unit::{HOUR_NS, MS_NS};
use futures_util::StreamExt as _;
use model::{Direction, Projection, Selection, Signal, TimeRange};
use serde_json::json;

/// How far into the future to search, to find data from senders whose clocks are ahead.
const AHEAD_NS: i64 = HOUR_NS;

/// Reads backward until it finds a row, so `max_query_length` does not apply. `max_query_lookback` does.
pub async fn newest(request: QueryRequest) -> HttpResult {
    let name = request.params.get("signal");
    let signals = [Signal::Line, Signal::Sample, Signal::Span];
    let Some(signal) = signals.into_iter().find(|signal| signal.name() == name) else {
        return Err(HttpError::bad_request(format!(
            "signal is {name:?}; it must be logs, metrics or traces"
        )));
    };
    let matchers = match request.params.get("selector") {
        "" => Vec::new(),
        text => query::promql::parse_selector(text).map_err(|error| params::invalid("selector", error))?,
    };
    let range = TimeRange::new(0, request.now_ns.saturating_add(AHEAD_NS));
    let store = request.store(signal);
    let mut newest_ns = None;
    for selection in request.selections(signal, range, &matchers) {
        let mut runs = store.select(Selection {
            projection: Projection { body: false, metadata: false },
            direction: Direction::Backward,
            limit_hint: Some(1),
            row_limit: Some(1),
            ..selection
        });
        while let Some(run) = runs.next().await.transpose()? {
            newest_ns = newest_ns.max(run.rows.ts_ns().last().copied());
            // No later run has a row that is newer than `bound_ns`.
            if newest_ns >= Some(run.bound_ns) {
                break;
            }
        }
    }
    request.json_with_warnings(json_text(&json!({"timeMs": newest_ns.map(|ns| ns / MS_NS)}))?)
}
