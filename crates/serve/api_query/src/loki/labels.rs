//! `/loki/api/v1/labels` and `/loki/api/v1/label/{name}/values`.

use crate::loki::selector;
use crate::{QueryRequest, limits};
use api_common::error::HttpResult;
use axum::extract::Path;
use base::unit::DAY_NS;
use model::{Signal, TimeRange};
use wire::response::metadata::strings;

/// Time before and after the range from which labels are included, in nanoseconds. Loki has one index per day, so its
/// lists of labels do not change while somebody zooms in.
const MARGIN_NS: i64 = DAY_NS;

/// `/loki/api/v1/labels`
pub async fn names(request: QueryRequest) -> HttpResult {
    respond(&request, None, strings).await
}

/// `/loki/api/v1/label/{name}/values`
pub async fn values(Path(name): Path<String>, request: QueryRequest) -> HttpResult {
    respond(&request, Some(&name), strings).await
}

/// Answers with the sorted values of the label `name`, or with the names of all labels.
pub(crate) async fn respond(
    request: &QueryRequest,
    name: Option<&str>,
    encode: fn(&[String]) -> Vec<u8>,
) -> HttpResult {
    let mut texts = texts(request, name).await?;
    let bytes = texts.iter().map(|text| (2 * text.len() + size_of::<String>()) as u64).sum();
    let encode = move || {
        texts.sort_unstable();
        encode(&texts)
    };
    request.json_with_warnings(request.encode(bytes, encode).await?)
}

/// Returns the label names, or the values of the label `name`, from streams with lines in the range or within [`MARGIN_NS`] of it. The
/// result is empty if no stream has lines in the range itself.
async fn texts(request: &QueryRequest, name: Option<&str>) -> HttpResult<Vec<String>> {
    let range = request.params.range(request.now_ns)?;
    let matchers = match request.params.get("query") {
        "" => Vec::new(),
        query => selector::matchers(query)?,
    };
    let range = limits::clamp_range(range, &request.limits(), request.now_ns)?;
    // Label names come from whole blocks that overlap the range. A short range may fall between the lines of
    // such a block, so listing streams is needed to tell whether it is empty.
    let is_empty = if range.length_ns() < MARGIN_NS {
        request.streams(Signal::Line, range, &matchers).await?.is_empty()
    } else {
        request.label_names(Signal::Line, range, &matchers).await?.is_empty()
    };
    let with_margin =
        TimeRange::new(range.start_ns.saturating_sub(MARGIN_NS), range.end_ns.saturating_add(MARGIN_NS));
    match name {
        _ if is_empty => Ok(Vec::new()),
        Some(name) => request.label_values(Signal::Line, with_margin, &matchers, name).await,
        None => request.label_names(Signal::Line, with_margin, &matchers).await,
    }
}
