//! Service level indicators: the PromQL expressions that count all requests of an SLO, and the bad ones.
//!
//! This module has the indicators that come from spans, and `counters` those that come from a user's own
//! counters.

mod counters;

pub(crate) use counters::{counter_rates, uncertain_counters};

use crate::expression::Expression;
use base::unit::Period;
use model::{MatchOp, Tenant};
use serde::{Deserialize, Serialize};
use template::go::quote;

/// Metric in which each SLO records its requests per second.
pub(crate) const REQUEST_RATE: &str = "slo:requests:rate5m";

/// Counters that the span metrics have for each [`SpanSli`].
const REQUESTS: &str = "traces_slo_requests_total";
const BAD_REQUESTS: &str = "traces_slo_bad_requests_total";

/// A service level indicator that is counted when spans are ingested.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SpanSli {
    /// Owner of the spans.
    pub tenant: Tenant,
    pub service: String,
    /// Slower requests are bad. With `None`, failed requests are bad.
    pub latency_ns: Option<i64>,
}

impl SpanSli {
    /// Finds the indicator in the expression of [`REQUEST_RATE`]. Stored groups have the rules of an SLO, but not the SLO itself.
    pub(crate) fn find(tenant: &Tenant, expression: &Expression) -> Option<Self> {
        let mut found = None;
        expression.any_named_selector(&mut |name, matchers| {
            let value = |label: &str| {
                matchers
                    .iter()
                    .find(|one| one.name == label && matches!(one.op, MatchOp::Equal))
                    .map(|one| one.value.as_str())
            };
            let seconds = value("latency").and_then(|text| text.parse::<f64>().ok());
            let latency_ns = seconds.map(|seconds| (seconds * 1e9).round() as i64);
            let service = value("service").filter(|_| name.value == REQUESTS);
            found = service.map(|service| Self {
                tenant: tenant.clone(),
                service: service.to_owned(),
                latency_ns,
            });
            found.is_some()
        });
        found
    }
}

/// Expressions for all requests of `service` and for the bad ones, each per second over `range`.
///
/// The SLO's own counters are missing for the time before it existed, and if another program makes the span metrics. Then the
/// general span metrics are used instead, and a request is slow only if its whole bucket is above the threshold.
pub(crate) fn span_rates(service: &str, latency: Option<Period>, range: Period) -> (String, String) {
    let service = quote(service);
    let range = range.prometheus_text();
    let seconds = latency.map(|latency| (latency.ns() as f64 / 1e9).to_string()).unwrap_or_default();
    let slo_counter =
        |metric: &str| format!("sum(rate({metric}{{service={service}, latency=\"{seconds}\"}}[{range}]))");
    let span_metric = |suffix: &str, more_matchers: &str| {
        let kinds = "span_kind=~\"SPAN_KIND_(SERVER|CONSUMER)\"";
        format!("rate(traces_spanmetrics_{suffix}{{service={service}, {kinds}{more_matchers}}}[{range}])")
    };
    let count_suffix = if latency.is_some() { "latency_count" } else { "calls_total" };
    let all = format!("sum({})", span_metric(count_suffix, ""));
    let bad = match latency {
        // Buckets are cumulative, so the smallest of those at or above the threshold counts the fast requests.
        Some(_) => {
            let buckets = span_metric("latency_bucket", &format!(", le=~\"{}\"", at_least(&seconds)));
            format!("clamp_min({all} - sum(min without (le) ({buckets})), 0)")
        }
        // The error counter exists only after the first error, so it defaults to 0.
        None => {
            let failed = span_metric("calls_total", ", status_code=\"STATUS_CODE_ERROR\"");
            format!("sum({failed}) or 0 * {all}")
        }
    };
    (format!("({} or {all})", slo_counter(REQUESTS)), format!("({} or {bad})", slo_counter(BAD_REQUESTS)))
}

/// Returns a regular expression for the bucket bounds that are at least `number`, a decimal without trailing
/// zeros in its fraction. PromQL cannot compare the label `le` as a number.
///
/// For `2.5`, a bound must be `+Inf`, or begin with `2.5`, with two digits, with `[3-9]` or with `2.[6-9]`.
fn at_least(number: &str) -> String {
    let integer_digits = number.find('.').unwrap_or(number.len());
    let longer_integer = "[0-9]".repeat(integer_digits + 1);
    let mut prefixes = vec![number.to_owned(), longer_integer];
    // The other bounds equal `number` up to some digit, and have a higher digit there.
    for (at, digit) in number.bytes().enumerate().filter(|(_, digit)| (b'0'..=b'8').contains(digit)) {
        let rest_of_integer = "[0-9]".repeat(integer_digits.saturating_sub(at + 1));
        prefixes.push(format!("{}[{}-9]{rest_of_integer}", &number[..at], char::from(digit + 1)));
    }
    format!("({})[0-9.]*|[+]Inf", prefixes.join("|").replace('.', "[.]"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::expression::Ambiguous;

    #[test]
    fn the_expressions_select_the_threshold_and_the_bounds_from_it_on() {
        let milliseconds =
            [1, 2, 9, 10, 99, 256, 300, 500, 512, 999, 1000, 1024, 9000, 10_000, 16_384, 60_000, 100_000];
        for threshold_ms in milliseconds {
            let latency = Period(threshold_ms * 1_000_000);
            let (all, bad) = span_rates("a", Some(latency), Period::seconds(300));
            let [all, bad] = [all, bad].map(|text| Expression::parse(&text, Ambiguous::PromQl).unwrap());
            assert_eq!(SpanSli::find(&Tenant::single(), &all).unwrap().latency_ns, Some(latency.ns()));
            let selects =
                |bound: &str| bad.names_metric("traces_spanmetrics_latency_bucket", Some(("le", bound)));
            assert!(selects("+Inf"));
            for bound_ms in milliseconds {
                let bound = bound_ms as f64 / 1e3;
                for text in [format!("{bound}"), format!("{bound:?}")] {
                    assert_eq!(selects(&text), bound_ms >= threshold_ms, "{text} for {threshold_ms} ms");
                }
            }
        }
    }
}
