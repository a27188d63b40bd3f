//! Chooses the values of `$__rate_interval` and `$__interval` in a PromQL query, by its step and by the
//! samples that it selects.
//!
//! `add_selectors` finds the selectors whose window is a variable, and `measure` reads how far apart their
//! samples are.
//!
//! - `$__rate_interval` is the step plus one sample interval, and at least four sample intervals.
//! - `$__interval` is the smallest multiple of the step that holds two samples, or one sample for
//!   `…_over_time` functions.
//!
//! With a step of 15 s and a sample every 60 s, `$__rate_interval` is 240 s, and `$__interval` in
//! `rate(x[$__interval])` is 120 s.

use super::sample_interval::{self, SAMPLE_INTERVAL_MAX_NS};
use crate::QueryRequest;
use api_common::error::HttpResult;
use api_common::params::prometheus as params;
use base::unit::{MINUTE_NS, SECOND_NS};
use mcp::variables::{self, Variable};
use model::{Signal, TimeRange};
use query::promql::parse::ast::{Expr, Selector};
use query::promql::plan::selector_time_ns;
use query::promql::query::{LOOKBACK_NS, MetricQuery};
use query::shared::eval::window::Steps;
use serde_json::{Value, json};

/// Minimum sample interval used to size the rate window. It applies if the samples are closer together, or if there are none.
const SAMPLE_INTERVAL_MIN_NS: i64 = 15 * SECOND_NS;

/// Sample intervals in a rate window, so that it survives a missed scrape.
const RATE_SAMPLES: i64 = 4;

/// Longest window that the samples can require.
const REQUIRED_MAX_NS: i64 = RATE_SAMPLES * SAMPLE_INTERVAL_MAX_NS;

/// Shortest window of a query without a step.
const INSTANT_WINDOW_NS: i64 = 5 * MINUTE_NS;

/// Values of the variables, in nanoseconds.
#[derive(Clone, Copy, Debug)]
pub struct Windows {
    interval_ns: i64,
    rate_interval_ns: i64,
}

impl Windows {
    /// Chooses the windows of the parameter `query`; `None` if it has no variables.
    ///
    /// # Errors
    /// 400 for an invalid query or parameter, and errors of the store.
    pub async fn choose(
        request: &QueryRequest,
        steps: Steps,
        step_ns: Option<i64>,
    ) -> HttpResult<Option<Self>> {
        let text = request.params.get("query");
        if variables::used(text).is_empty() {
            return Ok(None);
        }
        let expr = query::promql::parse(&variables::with_placeholders(text))
            .map_err(|error| params::invalid("query", error))?;
        let tenants = Vec::new();
        let lookback_ns = LOOKBACK_NS;
        let query = MetricQuery { tenants, text: text.to_owned(), expr, steps, instant: false, lookback_ns };
        let mut selectors = Vec::new();
        // A step this long already covers enough samples of any series.
        if step_ns.is_none_or(|step_ns| step_ns < REQUIRED_MAX_NS) {
            add_selectors(&query.expr, text, Surroundings::default(), &mut selectors);
        }
        let scrape_ns = params::duration(&request.params, "scrape_interval")?.unwrap_or(0);
        let mut slowest_ns = scrape_ns.max(SAMPLE_INTERVAL_MIN_NS);
        let mut interval_min_ns = 1;
        for WindowedSelector { selector, interval_samples } in selectors {
            let sample_interval_ns = measure(request, &query, selector).await?;
            slowest_ns = slowest_ns.max(sample_interval_ns);
            interval_min_ns = interval_min_ns.max(interval_samples * sample_interval_ns);
        }
        // A window of the step plus one sample interval ensures that no increase falls between the windows of adjacent points.
        let rate_min_ns = step_ns.map_or(INSTANT_WINDOW_NS, |step_ns| step_ns.saturating_add(slowest_ns));
        let step_ns = step_ns.unwrap_or(INSTANT_WINDOW_NS);
        Ok(Some(Self {
            // Round up to whole steps, so that a client can keep only the points whose windows do not overlap.
            interval_ns: ((interval_min_ns - 1) / step_ns + 1) * step_ns,
            rate_interval_ns: rate_min_ns.max(slowest_ns.saturating_mul(RATE_SAMPLES)),
        }))
    }

    /// Returns `text` without variables.
    pub fn expand(self, text: &str) -> String {
        variables::expand(text, |variable| match variable {
            Variable::Interval => self.interval_ns,
            Variable::RateInterval => self.rate_interval_ns,
        })
    }

    /// The field `windows` of the response to the query `text`.
    pub fn to_json(self, text: &str) -> Value {
        let seconds = |ns: i64| ns as f64 / SECOND_NS as f64;
        json!({
            "query": self.expand(text),
            "intervalSeconds": seconds(self.interval_ns),
            "rateIntervalSeconds": seconds(self.rate_interval_ns),
        })
    }
}

/// A selector whose window is a variable.
#[derive(PartialEq)]
struct WindowedSelector<'a> {
    selector: &'a Selector,
    /// Samples that `$__interval` must hold; 0 if the window is another variable.
    interval_samples: i64,
}

/// Facts about the expressions that enclose a selector.
#[derive(Clone, Copy, Default)]
struct Surroundings {
    /// Whether the innermost function returns a value for a single sample, which `rate` and `delta` do not.
    takes_one_sample: bool,
    /// Whether a subquery over `$__rate_interval` encloses the expression.
    is_in_rate_window: bool,
}

/// Collects the selectors in `expr` whose window is a variable, or that lie in a subquery over
/// `$__rate_interval`. The parser limits the depth of queries, which bounds the recursion.
fn add_selectors<'a>(
    expr: &'a Expr,
    text: &str,
    around: Surroundings,
    found: &mut Vec<WindowedSelector<'a>>,
) {
    let mut add = |selector: &'a Selector, used: &[Variable]| {
        let samples = if around.takes_one_sample { 1 } else { 2 };
        let interval_samples = if used.contains(&Variable::Interval) { samples } else { 0 };
        let windowed = WindowedSelector { selector, interval_samples };
        if (around.is_in_rate_window || !used.is_empty()) && !found.contains(&windowed) {
            found.push(windowed);
        }
    };
    match expr {
        Expr::Number(_) | Expr::String(_) => {}
        Expr::Selector(selector) => add(selector, &[]),
        Expr::Range(range) => add(&range.selector, &variables::used(range.span.of(text))),
        Expr::Subquery(subquery) => {
            let brackets = text.get(subquery.expr.span().end as usize..subquery.span.end as usize);
            let is_in_rate_window = around.is_in_rate_window
                || variables::used(brackets.unwrap_or_default()).contains(&Variable::RateInterval);
            add_selectors(&subquery.expr, text, Surroundings { is_in_rate_window, ..around }, found);
        }
        Expr::Call(call) => {
            let takes_one_sample = call.function.signature().name.ends_with("_over_time");
            for arg in &call.args {
                add_selectors(arg, text, Surroundings { takes_one_sample, ..around }, found);
            }
        }
        Expr::Aggregation(aggregation) => {
            for inner in aggregation.parameter.iter().chain([&aggregation.inner]) {
                add_selectors(inner, text, around, found);
            }
        }
        Expr::Unary(unary) => add_selectors(&unary.expr, text, around, found),
        Expr::Paren(paren) => add_selectors(&paren.expr, text, around, found),
        Expr::Binary(binary) => {
            add_selectors(&binary.left, text, around, found);
            add_selectors(&binary.right, text, around, found);
        }
    }
}

/// Measures the longest sample interval of `selector` across all tenants, within the time range that `query` can read.
async fn measure(request: &QueryRequest, query: &MetricQuery, selector: &Selector) -> HttpResult<i64> {
    let start_ns = selector_time_ns(&selector.modifiers, query, query.steps.start_ns)?;
    let end_ns = selector_time_ns(&selector.modifiers, query, query.steps.end_ns)?;
    let range = TimeRange::new(start_ns.saturating_sub(2 * SAMPLE_INTERVAL_MAX_NS), end_ns.saturating_add(1));
    let store = request.unrecorded_store(Signal::Sample);
    let mut interval_ns = 0;
    for selection in request.selections(Signal::Sample, range, &selector.matchers) {
        interval_ns = interval_ns.max(sample_interval::measure(&*store, selection).await?);
    }
    Ok(interval_ns)
}
