//! Counters of all requests and of the bad ones for each SLO.
//!
//! A latency threshold is not added to the bounds of the histogram: `sum by (le)` over services or times with different bounds
//! would give wrong quantiles.

use crate::attributes::set;
use crate::overflow::Subject;
use crate::series::{Family, SeriesTable};
use crate::spans::{ResourceLabels, set_access};
use hashbrown::HashMap;
use model::span::{SPAN_KINDS, STATUS_CODES, SpanHead};
use model::varint;
use std::collections::BTreeSet;

/// Counter of the requests that a service answers.
pub const REQUESTS: &str = "traces_slo_requests_total";
/// Counter of the requests that failed or, with the label `latency`, took longer than that many seconds.
pub const BAD_REQUESTS: &str = "traces_slo_bad_requests_total";

/// First byte of the keys of these counters.
const SLO_KEY: u8 = u8::MAX;

/// Positions of the counters in [`FAMILY`].
const REQUESTS_INDEX: usize = 0;
const BAD_REQUESTS_INDEX: usize = 1;

const FAMILY: Family<'static> = Family {
    counters: &[REQUESTS, BAD_REQUESTS],
    histograms: &[],
    bounds: &[],
    is_gauge: false,
    subject: Subject::Slo,
};

/// Latency thresholds of each service of a tenant, in nanoseconds. `None` stands for an SLO on failures.
pub type Thresholds = HashMap<String, BTreeSet<Option<i64>>>;

/// Counts a span of `resource` as `weight` requests for one SLO, if the span answers a request. `key` is a buffer.
pub fn observe(
    table: &mut SeriesTable,
    max_series: usize,
    resource: &ResourceLabels<'_>,
    latency_ns: Option<i64>,
    (span, weight): (&SpanHead<'_>, f64),
    now_ns: i64,
    key: &mut Vec<u8>,
) {
    let kind = SPAN_KINDS.get(usize::from(span.kind)).copied();
    if !matches!(kind, Some("SPAN_KIND_SERVER" | "SPAN_KIND_CONSUMER")) {
        return;
    }
    let is_bad = match latency_ns {
        Some(latency_ns) => span.duration_ns > latency_ns,
        None => STATUS_CODES.get(usize::from(span.status)) == Some(&"STATUS_CODE_ERROR"),
    };
    key.clear();
    key.push(SLO_KEY);
    key.extend_from_slice(&latency_ns.unwrap_or(-1).to_le_bytes());
    let service = resource.service;
    varint::put_bytes(key, service.as_bytes());
    key.extend_from_slice(resource.access.bytes());
    // The limits on rules bound the number of SLO series. Senders choose the values of access labels, though, so series with such
    // labels need a bound of their own.
    let max_series = if resource.access.is_empty() { usize::MAX } else { max_series.saturating_mul(2) };
    let group = table.group(key, &FAMILY, service, max_series, now_ns, |labels| {
        set_access(labels, &resource.access);
        set(labels, "service", service);
        if let Some(latency_ns) = latency_ns {
            set(labels, "latency", &(latency_ns as f64 / 1e9).to_string());
        }
    });
    group.add(REQUESTS_INDEX, weight);
    group.add(BAD_REQUESTS_INDEX, if is_bad { weight } else { 0.0 });
}
