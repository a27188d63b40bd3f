//! `series`, `labels` and `label/{name}/values`.

use crate::prometheus::TRUNCATED_WARNING;
use crate::{QueryRequest, StreamList};
use api_common::error::{HttpError, HttpResult};
use api_common::params::prometheus as params;
use api_common::response::json_response;
use axum::extract::Path;
use base::Lease;
use model::{Labels, Matcher, Signal, TimeRange};
use std::collections::BTreeSet;
use wire::response::prometheus::{Annotations, put_label_sets, put_strings, success};

/// Prefix of escaped label names, which Prometheus uses in paths for names that are not plain identifiers.
const ESCAPED_PREFIX: &str = "U__";

/// Returns the label sets of the series that match any selector in `match[]`.
pub async fn series(request: QueryRequest) -> HttpResult {
    let selectors = params::selectors(&request.params)?;
    if selectors.is_empty() {
        return Err(HttpError::bad_request("no match[] parameter provided"));
    }
    let bounds =
        ListBounds::new(&request, "max_series_query_limit", request.limits().max_series_query_limit)?;
    let series = matching_series(&request, bounds.range, selectors).await?;
    let warnings = request.missing.tell();
    let reply = request.encode_streams(series, move |series| {
        let label_sets: BTreeSet<&Labels> = series.iter().map(|stats| &stats.stream.labels).collect();
        let (label_sets, annotations) = bounds.truncate(label_sets, warnings);
        success(&annotations, |out| put_label_sets(out, label_sets.iter().map(|labels| labels.as_ref())))
    });
    Ok(json_response(reply.await?))
}

/// Returns the label names of the selected series.
pub async fn label_names(request: QueryRequest) -> HttpResult {
    let bounds = ListBounds::new(&request, "max_label_names_limit", request.limits().max_label_names_limit)?;
    let mut names = TextList::new(&request)?;
    for matchers in selectors_or_all(&request)? {
        names.extend(request.label_names(Signal::Sample, bounds.range, &matchers).await?)?;
    }
    names.into_response(&request, bounds).await
}

/// Returns the values of one label in the selected series.
pub async fn label_values(Path(name): Path<String>, request: QueryRequest) -> HttpResult {
    let name = unescape(&name);
    if name.is_empty() {
        return Err(HttpError::bad_request("invalid label name: \"\""));
    }
    let bounds =
        ListBounds::new(&request, "max_label_values_limit", request.limits().max_label_values_limit)?;
    let mut values = TextList::new(&request)?;
    for matchers in selectors_or_all(&request)? {
        values.extend(request.label_values(Signal::Sample, bounds.range, &matchers, &name).await?)?;
    }
    values.into_response(&request, bounds).await
}

/// Selectors in `match[]`; without any, one that selects all series.
fn selectors_or_all(request: &QueryRequest) -> HttpResult<Vec<Vec<Matcher>>> {
    let selectors = params::selectors(&request.params)?;
    Ok(if selectors.is_empty() { vec![Vec::new()] } else { selectors })
}

/// Approximate memory overhead per string in a [`TextList`]: entries in two lists, plus one allocation.
const TEXT_BYTES: usize = 64;

/// Distinct texts with the lease on their memory.
struct TextList {
    texts: BTreeSet<String>,
    lease: Lease,
}

impl TextList {
    fn new(request: &QueryRequest) -> HttpResult<Self> {
        Ok(Self { texts: BTreeSet::new(), lease: request.resources.memory.lease(0)? })
    }

    /// Adds `texts`, unless they exceed the memory of the query.
    fn extend(&mut self, texts: Vec<String>) -> HttpResult<()> {
        self.lease.grow(texts.iter().map(|text| (TEXT_BYTES + text.len()) as u64).sum())?;
        self.texts.extend(texts);
        Ok(())
    }

    /// Response with the first texts in order.
    async fn into_response(self, request: &QueryRequest, bounds: ListBounds) -> HttpResult {
        let Self { texts, lease } = self;
        let warnings = request.missing.tell();
        let reply = request.encode(lease.bytes(), move || {
            let (texts, annotations) = bounds.truncate(texts, warnings);
            let reply = success(&annotations, |out| put_strings(out, &texts));
            drop(lease);
            reply
        });
        Ok(json_response(reply.await?))
    }
}

/// The requested time range and list length, cut to the tenant's limits.
struct ListBounds {
    range: TimeRange,
    /// Warning that `range` was truncated to the most recent part of the requested range.
    range_warning: Option<String>,
    limit: Option<usize>,
    /// Name of the tenant's limit, if `limit` comes from it.
    setting: Option<&'static str>,
}

impl ListBounds {
    /// `items_max` is the value of the tenant's limit `setting`; 0 means none.
    fn new(request: &QueryRequest, setting: &'static str, items_max: usize) -> HttpResult<Self> {
        let limit = params::limit(&request.params)?;
        let range = params::range(&request.params)?;
        let mut bounds = Self { range, range_warning: None, limit, setting: None };
        if items_max > 0 && limit.is_none_or(|limit| limit > items_max) {
            (bounds.limit, bounds.setting) = (Some(items_max), Some(setting));
        }
        let length_max = request.limits().max_labels_query_length;
        // Measure back from now if the end is later, because a range without `end` reaches far into the
        // future.
        let earliest_ns = range.end_ns.min(request.now_ns).saturating_sub(length_max.ns());
        if !length_max.is_zero() && range.start_ns < earliest_ns {
            bounds.range = TimeRange::new(earliest_ns, range.end_ns);
            bounds.range_warning = Some(format!(
                "only the last {} of the time range were read, the limit max_labels_query_length",
                length_max.prometheus_text()
            ));
        }
        Ok(bounds)
    }

    /// Truncates `items` to the limit. Returns them with the store's `warnings`, plus warnings about any truncation.
    fn truncate<T: Ord>(self, items: BTreeSet<T>, mut warnings: Vec<String>) -> (Vec<T>, Annotations) {
        warnings.extend(self.range_warning);
        if let (Some(limit), Some(setting)) = (self.limit, self.setting)
            && items.len() > limit
        {
            warnings.push(format!("the list has {} entries, more than {setting} ({limit})", items.len()));
        }
        truncate(items, self.limit, warnings)
    }
}

/// The first `limit` items, with the `warnings` of the store and one more when items are left out.
fn truncate<T: Ord>(
    items: BTreeSet<T>,
    limit: Option<usize>,
    mut warnings: Vec<String>,
) -> (Vec<T>, Annotations) {
    let limit = limit.unwrap_or(usize::MAX);
    warnings.extend((items.len() > limit).then(|| TRUNCATED_WARNING.to_owned()));
    (items.into_iter().take(limit).collect(), Annotations { warnings, infos: Vec::new() })
}

/// Series with samples in `range` that match any selector; a series that matches several may repeat.
async fn matching_series(
    request: &QueryRequest,
    range: TimeRange,
    selectors: Vec<Vec<Matcher>>,
) -> HttpResult<StreamList> {
    let included = TimeRange::new(range.start_ns, range.end_ns.saturating_add(1));
    let mut matching =
        request.streams(Signal::Sample, range, selectors.first().unwrap_or(&Vec::new())).await?;
    for matchers in selectors.iter().skip(1) {
        matching.append(request.streams(Signal::Sample, range, matchers).await?)?;
    }
    matching.retain(|stats| stats.runs.iter().any(|run| included.overlaps(run.min_ns, run.max_ns)));
    Ok(matching)
}

/// Resolves an escaped label name: `U__http_2e_status` is `http.status`. Returns other names unchanged.
fn unescape(name: &str) -> String {
    let Some(escaped) = name.strip_prefix(ESCAPED_PREFIX) else { return name.to_owned() };
    let mut out = String::new();
    let mut rest = escaped;
    while let Some((before, after)) = rest.split_once('_') {
        out.push_str(before);
        if let Some(after) = after.strip_prefix('_') {
            out.push('_');
            rest = after;
            continue;
        }
        let code = after
            .split_once('_')
            .and_then(|(code, after)| Some((char::from_u32(u32::from_str_radix(code, 16).ok()?)?, after)));
        let Some((c, after)) = code else { return name.to_owned() };
        out.push(c);
        rest = after;
    }
    out + rest
}

#[cfg(test)]
mod tests;
