//! `/loki/api/v1/series`: label sets of streams.

use crate::loki::selector;
use crate::{QueryRequest, limits};
use api_common::error::HttpResult;
use model::go_regex::within_total;
use model::{Labels, Signal};
use std::collections::BTreeSet;

/// Returns the label sets of the streams that match any selector in `match[]`; without a selector those of all streams.
pub async fn series(request: QueryRequest) -> HttpResult {
    let params = &request.params;
    let range = params.range(request.now_ns)?;
    let texts: BTreeSet<_> = params.all("match").chain(params.all("match[]")).collect();
    let parse_all = || texts.into_iter().map(selector::matchers_or_all).collect::<HttpResult<Vec<_>>>();
    let selectors = within_total(parse_all)?;
    let range = limits::clamp_range(range, &request.limits(), request.now_ns)?;
    let mut streams = request.streams(Signal::Line, range, selectors.first().unwrap_or(&Vec::new())).await?;
    for matchers in selectors.iter().skip(1) {
        streams.append(request.streams(Signal::Line, range, matchers).await?)?;
    }
    let reply = request.encode_streams(streams, |streams| {
        let label_sets: BTreeSet<&Labels> = streams.iter().map(|stats| &stats.stream.labels).collect();
        wire::response::metadata::series(label_sets.into_iter().map(Labels::as_ref))
    });
    request.json_with_warnings(reply.await?)
}
