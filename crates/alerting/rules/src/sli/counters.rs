//! Indicators from a user's counters of requests and errors.
//!
//! `rate` ignores the first sample of a series. But libraries create `requests_total{status="500"}` with the
//! first error, so a series that appears with the value 7 usually stands for seven errors that `rate` misses.
//! The expressions therefore add the first samples of the series that appeared in the last five minutes.
//!
//! An old counter can appear too, when it is relabelled or scraped for the first time, and its value must not
//! be added. For a scraped target, the scraper's own series tell the two cases apart
//! ([`reported_first_samples`]). For a pushed one, the expression has to estimate ([`estimated_first_samples`]).
//! A *target* is a pair of `job` and `instance`.

use crate::expression::Expression;

/// A counter series is not new if it has a sample within this time before the last five minutes.
const GAP_MAX: &str = "1h";

/// Longest usual time between two samples, in seconds. A counter that is really new has only the requests of that time.
const SAMPLE_SECONDS_MAX: u32 = 60;

/// Value that a new counter may have even on an idle target.
const FIRST_VALUE_ALLOWED: u32 = 100;

/// Matches each series on the left of an operator with the one value of its target on the right.
const OF_TARGET: &str = "on (job, instance) group_left ()";

/// Returns the expressions for all requests and for the errors, each per second over five minutes. Both
/// arguments are selectors of counters.
pub(crate) fn counter_rates(requests: &str, errors: &str) -> (String, String) {
    let rate = |selector: &str| format!("sum(rate({selector}[5m]))");
    let targets = target_matchers(requests);
    let rate_of_first_samples = |selector: &str| {
        let reported = reported_first_samples(selector, requests, &targets);
        let estimated = estimated_first_samples(selector, requests);
        let is_scraped = format!("on (job, instance) scrape_series_added{targets}");
        format!("(sum(({reported}) or ({estimated} unless {is_scraped})) / 300 or vector(0))")
    };
    let all = rate(requests);
    (
        format!("{all} + {}", rate_of_first_samples(requests)),
        format!("({} or 0 * {all}) + {}", rate(errors), rate_of_first_samples(errors)),
    )
}

/// Returns a query for the pushed error counters that have just appeared above 0. Nothing stored tells whether
/// those errors are new. Returns `None` unless `errors` was made by [`counter_rates`].
pub(crate) fn uncertain_counters(errors: &Expression) -> Option<String> {
    // A stored group has only the expression, so the selector is recovered from its text.
    let (selector, rest) = errors.text.strip_prefix("(sum(rate(")?.split_once("[5m])) or 0 * ")?;
    let has_estimate = rest.contains("min_over_time(");
    has_estimate.then(|| {
        format!(
            "min_over_time({selector}[5m]) > 0 unless last_over_time({selector}[{GAP_MAX}] offset 5m) \
             unless on (job, instance) scrape_series_added{}",
            target_matchers(selector)
        )
    })
}

/// Returns the matchers of `selector` on `job` and `instance`, so that an SLO reads the scraper's series of
/// its own targets only.
fn target_matchers(selector: &str) -> String {
    // The check of the rules reports an invalid selector.
    let matchers = query::promql::parse_selector(selector).unwrap_or_default();
    let of_target = matchers.iter().filter(|one| one.name == "job" || one.name == "instance");
    format!("{{{}}}", Vec::from_iter(of_target.map(ToString::to_string)).join(", "))
}

/// Returns an expression for the first samples of the series that a scraped target has really created.
///
/// The target must have had `requests` five minutes ago, and `scrape_series_added` must account for all series
/// that have appeared since. If more have appeared, something between the scraper and the store has
/// relabelled them.
fn reported_first_samples(selector: &str, requests: &str, targets: &str) -> String {
    let appeared = |selector: &str| format!("(first_over_time({selector}[5m]) unless {selector} offset 5m)");
    let first = appeared(selector);
    let first_requests = appeared(requests);
    // A series that returns after a gap continues from its last value. As in `rate`, a lower value is a reset.
    let increase = format!("{first} - last_over_time({selector}[{GAP_MAX}] offset 5m) >= 0 or {first}");
    // A scraper that starts, or whose relabelling changes, reports all series as added. That report is ignored.
    let added = format!(
        "sum_over_time(scrape_series_added{targets}[5m]) < scrape_samples_post_metric_relabeling{targets}"
    );
    let is_reported =
        format!("count by (job, instance) ({first} or {first_requests}) <= sum by (job, instance) ({added})");
    format!("({increase}) and on (job, instance) {requests} offset 5m and on (job, instance) {is_reported}")
}

/// Returns an expression for the first samples of the pushed series that are probably new.
///
/// A series counts if it has appeared while an older series of its target still gets samples. It does not count
/// if it may be a renamed series, or if it looks like an old counter.
fn estimated_first_samples(selector: &str, requests: &str) -> String {
    // The times are compared because a series that ends without a stale marker has a value for five more minutes.
    let newest_time_of_older =
        format!("max by (job, instance) (timestamp({requests}) and {requests} offset 5m)");
    let is_beside_older = format!("timestamp({selector}) <= {OF_TARGET} {newest_time_of_older}");
    // A renamed series continues from the value of one that has just ended.
    let lowest_ended = format!("min by (job, instance) ({selector} offset 5m unless {selector})");
    let may_be_renamed = format!("{selector} >= {OF_TARGET} {lowest_ended}");
    let mut new = format!("{} and {is_beside_older} unless {may_be_renamed}", without_history(selector));
    // Excludes the whole target. Excluding only its large series would count a few old errors without the
    // many old requests that they belong to.
    new += &format!(" unless on (job, instance) {}", old_counters(requests, requests));
    if selector != requests {
        new += &format!(" unless {}", old_counters(selector, requests));
    }
    new
}

/// Returns an expression for the lowest value of each series that has samples only in the last five minutes.
fn without_history(selector: &str) -> String {
    format!("(min_over_time({selector}[5m]) unless last_over_time({selector}[{GAP_MAX}] offset 5m))")
}

/// Returns an expression for the series that have just appeared with a value that is too high for the current
/// traffic of their target, but fits the number of `requests` that it had counted before.
fn old_counters(selector: &str, requests: &str) -> String {
    let current_traffic = format!(
        "clamp_min({SAMPLE_SECONDS_MAX} * sum by (job, instance) (rate({requests}[5m])), {FIRST_VALUE_ALLOWED})"
    );
    let earlier_total = format!("sum by (job, instance) ({requests} offset 5m)");
    format!("{} > {OF_TARGET} {current_traffic} <= {OF_TARGET} {earlier_total}", without_history(selector))
}
