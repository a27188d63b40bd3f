//! Plans which samples a query reads: one scan for each combination of matchers and time range, however often the query
//! uses it.

mod duration;
mod info;

use super::query::{MetricQuery, SUBQUERY_STEP_NS};
use base::Result;
pub use duration::{duration_ns, positive_duration_ns};
pub use info::{InfoSelection, info_selection};
use model::{Matcher, TimeRange};
use promql_syntax::ast::{
    AtModifier, Call, Expr, ExtendedRange, Modifiers, RangeSelector, Selector, Subquery,
};
use promql_syntax::functions::Function;
use query_shared::eval::window::Steps;
use query_shared::join::JoinedQuery;

/// An instant selector needs as many samples as a window of this many lookbacks: one of them at each time.
const INSTANT_WINDOWS: i64 = 4;

/// Scan of the stored series that match a selector.
#[derive(Clone, Debug, PartialEq)]
pub struct SeriesScan {
    /// Matchers of the selector.
    pub matchers: Vec<Matcher>,
    /// Time range of the samples.
    pub range: TimeRange,
    /// Length of the shortest window that needs many samples.
    pub window_ns: i64,
}

/// Evaluation of the query in `logql(…)` or `traceql(…)`.
#[derive(Clone, Debug, PartialEq)]
pub struct JoinedScan {
    pub query: JoinedQuery,
    pub steps: Steps,
}

/// Scans and joined queries of a query.
#[derive(Clone, Debug, PartialEq)]
pub struct Plan {
    pub scans: Vec<SeriesScan>,
    pub joined: Vec<JoinedScan>,
}

/// The query that `call` joins, if it is such a function.
pub fn joined_query(call: &Call) -> Option<JoinedQuery> {
    let (language, [Expr::String(text)]) = (call.function.joined_language()?, call.args.as_slice()) else {
        return None;
    };
    Some(JoinedQuery { language, text: text.value.clone(), is_by_trace: false })
}

/// Plans the scans of `query`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a range or offset that is out of bounds.
pub fn plan(query: &MetricQuery) -> Result<Plan> {
    let mut planner = Planner { query, scans: Vec::new(), joined: Vec::new(), subqueries: Vec::new() };
    let steps = &query.steps;
    if steps.count() > 0 {
        let last_ns = steps.ts_ns(steps.count() - 1);
        planner.expr(&query.expr, (steps.start_ns, last_ns))?;
    }
    Ok(Plan { scans: planner.scans, joined: planner.joined })
}

/// Applies `@` and `offset`: returns the time that a selector reads when it is evaluated at `ts_ns`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for an offset that is out of bounds.
pub fn selector_time_ns(modifiers: &Modifiers, query: &MetricQuery, ts_ns: i64) -> Result<i64> {
    let at_ns = match modifiers.at {
        None => ts_ns,
        Some(AtModifier::Time(ms)) => ms.saturating_mul(1_000_000),
        Some(AtModifier::Start) => query.steps.start_ns,
        Some(AtModifier::End) => query.steps.end_ns,
    };
    let offset_ns = modifiers.offset.as_ref().map_or(Ok(0), |offset| duration_ns(offset, query))?;
    Ok(at_ns.saturating_sub(offset_ns))
}

/// Returns the time range `(before_ns, end_ns]`.
pub fn left_open_range(before_ns: i64, end_ns: i64) -> TimeRange {
    TimeRange::new(before_ns.saturating_add(1), end_ns.saturating_add(1))
}

/// Nanoseconds that a selector reads before and after its range: `anchored` and `smoothed` need the samples next to it.
pub fn extension_ns(selector: &Selector, query: &MetricQuery) -> (i64, i64) {
    match selector.extended_range {
        None => (0, 0),
        Some(ExtendedRange::Anchored) => (query.lookback_ns, 0),
        Some(ExtendedRange::Smoothed) => (query.lookback_ns, query.lookback_ns),
    }
}

struct Planner<'a> {
    query: &'a MetricQuery,
    scans: Vec<SeriesScan>,
    joined: Vec<JoinedScan>,
    /// Subqueries around the current expression, the innermost last.
    subqueries: Vec<&'a Subquery>,
}

impl<'a> Planner<'a> {
    /// Adds the scans of `expr`. `times` are its first and its last evaluation time.
    fn expr(&mut self, expr: &'a Expr, times: (i64, i64)) -> Result<()> {
        match expr {
            Expr::Number(_) | Expr::String(_) => Ok(()),
            Expr::Selector(selector) => self.instant_selector(selector, times),
            Expr::Range(RangeSelector { selector, range, .. }) => {
                let range_ns = positive_duration_ns(range, self.query)?;
                self.selector(selector, range_ns, range_ns, times)
            }
            Expr::Subquery(subquery) => self.subquery(subquery, times),
            Expr::Call(call) if call.function == Function::Info => {
                // The second argument chooses labels and selects no series by itself.
                call.args.first().map_or(Ok(()), |inner| self.expr(inner, times))?;
                self.instant_selector(&info_selection(call)?.selector, times)
            }
            Expr::Call(call) => match joined_query(call) {
                Some(query) => self.join(query, times),
                None => call.args.iter().try_for_each(|arg| self.expr(arg, times)),
            },
            Expr::Aggregation(aggregation) => {
                aggregation.parameter.iter().try_for_each(|parameter| self.expr(parameter, times))?;
                self.expr(&aggregation.inner, times)
            }
            Expr::Unary(unary) => self.expr(&unary.expr, times),
            Expr::Paren(paren) => self.expr(&paren.expr, times),
            Expr::Binary(binary) => {
                self.expr(&binary.left, times)?;
                self.expr(&binary.right, times)
            }
        }
    }

    fn subquery(&mut self, subquery: &'a Subquery, times: (i64, i64)) -> Result<()> {
        let range_ns = positive_duration_ns(&subquery.range, self.query)?;
        let first_ns = selector_time_ns(&subquery.modifiers, self.query, times.0)?.saturating_sub(range_ns);
        let last_ns = selector_time_ns(&subquery.modifiers, self.query, times.1)?;
        self.subqueries.push(subquery);
        self.expr(&subquery.expr, (first_ns, last_ns))?;
        self.subqueries.pop();
        Ok(())
    }

    /// Adds the evaluation of a joined query at the steps of the innermost subquery, or else of the whole query.
    fn join(&mut self, query: JoinedQuery, (first_ns, end_ns): (i64, i64)) -> Result<()> {
        let steps = match self.subqueries.last() {
            None => self.query.steps,
            Some(Subquery { step, .. }) => {
                let step_ns = step
                    .as_ref()
                    .map_or(Ok(SUBQUERY_STEP_NS), |step| positive_duration_ns(step, self.query))?;
                let start_ns = first_ns.saturating_sub(first_ns.rem_euclid(step_ns)).saturating_add(step_ns);
                Steps { start_ns, end_ns, step_ns }
            }
        };
        let scan = JoinedScan { query, steps };
        if steps.count() > 0 && !self.joined.contains(&scan) {
            self.joined.push(scan);
        }
        Ok(())
    }

    /// Adds a scan of `selector`, of which only the newest sample counts at each time.
    fn instant_selector(&mut self, selector: &Selector, times: (i64, i64)) -> Result<()> {
        let lookback_ns = self.query.lookback_ns;
        self.selector(selector, lookback_ns, lookback_ns.saturating_mul(INSTANT_WINDOWS), times)
    }

    /// Adds a scan of `selector`, which at each time reads the samples of the last `range_ns`. `window_ns` is that of the scan.
    fn selector(
        &mut self,
        selector: &Selector,
        range_ns: i64,
        mut window_ns: i64,
        times: (i64, i64),
    ) -> Result<()> {
        let extension_ns = extension_ns(selector, self.query);
        let before_ns = selector_time_ns(&selector.modifiers, self.query, times.0)?.saturating_sub(range_ns);
        let end_ns = selector_time_ns(&selector.modifiers, self.query, times.1)?;
        let (before_ns, end_ns) =
            (before_ns.saturating_sub(extension_ns.0), end_ns.saturating_add(extension_ns.1));
        let mut range = left_open_range(before_ns, end_ns);
        // Ranges that touch are read by one scan. Others stay separate, as there may be weeks between them.
        let touches = |scan: &SeriesScan, range: TimeRange| {
            scan.matchers == selector.matchers
                && scan.range.start_ns <= range.end_ns
                && range.start_ns <= scan.range.end_ns
        };
        while let Some(at) = self.scans.iter().position(|scan| touches(scan, range)) {
            let SeriesScan { range: other, window_ns: other_ns, .. } = self.scans.swap_remove(at);
            range = TimeRange::new(other.start_ns.min(range.start_ns), other.end_ns.max(range.end_ns));
            window_ns = window_ns.min(other_ns);
        }
        self.scans.push(SeriesScan { matchers: selector.matchers.clone(), range, window_ns });
        Ok(())
    }
}
