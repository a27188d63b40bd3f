//! Plans which samples an expression reads: one scan for each combination of matchers and time range, however often the
//! expression uses it.

mod duration;
mod info;
mod windows;

use super::query::{MetricQuery, SUBQUERY_STEP_NS};
use base::{Error, Result};
pub use duration::{duration_ns, positive_duration_ns};
pub use info::{InfoSelection, info_selection};
use model::{Matcher, TimeRange};
use promql_syntax::ast::{
    AtModifier, Call, Expr, ExtendedRange, Modifiers, RangeSelector, Selector, Subquery,
};
use promql_syntax::functions::Function;
use query_shared::eval::window::Steps;
use query_shared::join::JoinedQuery;
use std::sync::Arc;
pub use windows::{Need, Windows};

/// An instant selector needs only one sample at each step. It is therefore planned like a window that is this many times as long
/// as the lookback.
const INSTANT_WINDOWS: i64 = 4;

/// Maximum number of steps of a subquery. It is far above the 11,000 points of a range query, as subqueries may cover long
/// ranges.
const SUBQUERY_STEPS_MAX: i64 = 1_000_000;

/// Scan of the stored series that match a selector.
#[derive(Clone, Debug, PartialEq)]
pub struct SeriesScan {
    /// Matchers of the selector.
    pub matchers: Vec<Matcher>,
    /// Time range of the samples.
    pub range: TimeRange,
    /// Length of the shortest window that needs many samples.
    pub window_ns: i64,
    /// Windows of all places at which the selector occurs.
    pub windows: Vec<Windows>,
}

/// Evaluation of the query in `logql(…)` or `traceql(…)`.
#[derive(Clone, Debug, PartialEq)]
pub struct JoinedScan {
    pub query: JoinedQuery,
    pub steps: Steps,
}

/// An expression with the steps at which it is evaluated.
#[derive(Clone, Debug, PartialEq)]
pub struct Evaluation {
    pub expr: Arc<Expr>,
    pub steps: Steps,
    /// Whether the function around the expression sees the reset hints of histograms, see [`sees_resets`].
    pub sees_resets: bool,
}

/// Identifies a syntax tree node by its address, so the tree must not move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeId(usize);

impl NodeId {
    /// The identity of `node`.
    pub fn of<T>(node: &T) -> Self {
        Self(std::ptr::from_ref(node).addr())
    }
}

/// Subquery, whose result is read like stored series.
#[derive(Clone, Debug, PartialEq)]
pub struct SubqueryScan {
    pub node: NodeId,
    pub inner: Evaluation,
    pub windows: Windows,
}

/// The leaves that must be read or computed before an expression is evaluated.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    pub scans: Vec<SeriesScan>,
    pub joined: Vec<JoinedScan>,
    pub subqueries: Vec<SubqueryScan>,
    /// Calls that are evaluated one shard of series at a time.
    pub sharded_calls: Vec<(NodeId, Evaluation)>,
}

impl Plan {
    /// Length of the longest window.
    pub fn longest_window_ns(&self) -> i64 {
        let of_scans = self.scans.iter().flat_map(|scan| &scan.windows);
        let all = of_scans.chain(self.subqueries.iter().map(|subquery| &subquery.windows));
        all.map(|windows| windows.range_ns).max().unwrap_or(0)
    }
}

/// How functions of range selectors are planned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RangeCalls {
    /// Reads their selectors together with all others.
    Scanned,
    /// Adds a call to [`Plan::sharded_calls`] if its result for a series depends on no other series.
    Sharded,
}

/// The query that `call` joins, if it is such a function.
pub fn joined_query(call: &Call) -> Option<JoinedQuery> {
    let (language, [Expr::String(text)]) = (call.function.joined_language()?, call.args.as_slice()) else {
        return None;
    };
    Some(JoinedQuery { language, text: text.value.clone(), is_by_trace: false })
}

/// Whether the argument of `function` sees the counter reset hints of histograms. `None` means that it depends on the enclosing expression.
pub fn sees_resets(function: Function) -> Option<bool> {
    match function {
        Function::HistogramCount | Function::HistogramSum | Function::HistogramAvg => Some(true),
        Function::HistogramStddev | Function::HistogramStdvar => Some(false),
        _ => None,
    }
}

/// Plans the scans and joined queries of `query`, including those of its subqueries.
///
/// # Errors
/// See [`plan_expr`].
pub fn plan(query: &MetricQuery) -> Result<Plan> {
    let mut plan = Planner::new(query, query.steps, false, RangeCalls::Scanned).plan(&query.expr)?;
    while let Some(subquery) = plan.subqueries.pop() {
        let inner = plan_expr(&subquery.inner, query, RangeCalls::Scanned)?;
        plan.scans.extend(inner.scans);
        plan.subqueries.extend(inner.subqueries);
        inner.joined.into_iter().for_each(|scan| add_new(&mut plan.joined, scan));
    }
    Ok(plan)
}

/// Plans a part of `query`, without the insides of its subqueries.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a range or offset that is out of bounds; [`base::ErrorKind::Limit`] for a subquery with too
/// many steps.
pub fn plan_expr(evaluation: &Evaluation, query: &MetricQuery, range_calls: RangeCalls) -> Result<Plan> {
    Planner::new(query, evaluation.steps, evaluation.sees_resets, range_calls).plan(&evaluation.expr)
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

fn add_new<T: PartialEq>(items: &mut Vec<T>, item: T) {
    if !items.contains(&item) {
        items.push(item);
    }
}

struct Planner<'a> {
    query: &'a MetricQuery,
    steps: Steps,
    /// See [`Evaluation::sees_resets`], for the current node.
    sees_resets: bool,
    range_calls: RangeCalls,
    plan: Plan,
}

impl<'a> Planner<'a> {
    fn new(query: &'a MetricQuery, steps: Steps, sees_resets: bool, range_calls: RangeCalls) -> Self {
        Self { query, steps, sees_resets, range_calls, plan: Plan::default() }
    }

    fn plan(mut self, expr: &Expr) -> Result<Plan> {
        if self.steps.count() > 0 {
            self.expr(expr, Need::All)?;
        }
        Ok(self.plan)
    }

    /// Adds the scans of `expr`. `need` applies if it is a range vector.
    fn expr(&mut self, expr: &Expr, need: Need) -> Result<()> {
        match expr {
            Expr::Number(_) | Expr::String(_) => Ok(()),
            Expr::Selector(selector) => self.instant_selector(selector),
            Expr::Range(RangeSelector { selector, range, .. }) => {
                let range_ns = positive_duration_ns(range, self.query)?;
                self.selector(selector, range_ns, range_ns, need)
            }
            Expr::Subquery(subquery) => self.subquery(subquery, need),
            Expr::Call(call) => self.call(call),
            Expr::Aggregation(aggregation) => {
                aggregation.parameter.iter().try_for_each(|parameter| self.expr(parameter, need))?;
                self.expr(&aggregation.inner, need)
            }
            Expr::Unary(unary) => self.expr(&unary.expr, need),
            Expr::Paren(paren) => self.expr(&paren.expr, need),
            Expr::Binary(binary) => {
                self.expr(&binary.left, need)?;
                self.expr(&binary.right, need)
            }
        }
    }

    fn call(&mut self, call: &Call) -> Result<()> {
        if call.function == Function::Info {
            // The second argument chooses labels and selects no series by itself.
            call.args.first().map_or(Ok(()), |inner| self.expr(inner, Need::All))?;
            return self.instant_selector(&info_selection(call)?.selector);
        }
        if let Some(query) = joined_query(call) {
            add_new(&mut self.plan.joined, JoinedScan { query, steps: self.steps });
            return Ok(());
        }
        if self.range_calls == RangeCalls::Sharded && is_of_single_series(call) {
            let evaluation = self.evaluation(Expr::Call(call.clone()), self.steps);
            self.plan.sharded_calls.push((NodeId::of(call), evaluation));
            return Ok(());
        }
        let saw_resets = self.sees_resets;
        self.sees_resets = sees_resets(call.function).unwrap_or(saw_resets);
        call.args.iter().try_for_each(|arg| self.expr(arg, Need::of(call.function)))?;
        self.sees_resets = saw_resets;
        Ok(())
    }

    fn evaluation(&self, expr: Expr, steps: Steps) -> Evaluation {
        Evaluation { expr: Arc::new(expr), steps, sees_resets: self.sees_resets }
    }

    /// The windows of a selector or subquery. With `@`, there is a single step at time 0, and `shift_ns` is
    /// the absolute time.
    fn windows(&self, modifiers: &Modifiers, range_ns: i64, need: Need) -> Result<Windows> {
        let steps = if modifiers.at.is_some() { Steps::instant(0) } else { self.steps };
        Ok(Windows { steps, shift_ns: selector_time_ns(modifiers, self.query, 0)?, range_ns, need })
    }

    fn subquery(&mut self, subquery: &Subquery, need: Need) -> Result<()> {
        let range_ns = positive_duration_ns(&subquery.range, self.query)?;
        let windows = self.windows(&subquery.modifiers, range_ns, need)?;
        let step_ns = match &subquery.step {
            Some(step) => positive_duration_ns(step, self.query)?,
            None => SUBQUERY_STEP_NS,
        };
        // Like in Prometheus, the steps are multiples of the step length, so they do not depend on the evaluation time.
        let (before_ns, end_ns) = windows.bounds_ns();
        let mut start_ns = before_ns / step_ns * step_ns;
        if start_ns <= before_ns {
            start_ns = start_ns.saturating_add(step_ns);
        }
        let count = end_ns.saturating_sub(start_ns) / step_ns;
        if count > SUBQUERY_STEPS_MAX {
            return Err(Error::limit(format!(
                "a subquery has {count} steps, limit {SUBQUERY_STEPS_MAX}; use a longer step or a shorter range"
            )));
        }
        let inner = self.evaluation(subquery.expr.clone(), Steps { start_ns, end_ns, step_ns });
        self.plan.subqueries.push(SubqueryScan { node: NodeId::of(subquery), inner, windows });
        Ok(())
    }

    /// Adds a scan of `selector`, of which only the newest sample counts at each time.
    fn instant_selector(&mut self, selector: &Selector) -> Result<()> {
        let lookback_ns = self.query.lookback_ns;
        self.selector(selector, lookback_ns, lookback_ns.saturating_mul(INSTANT_WINDOWS), Need::Newest)
    }

    /// Adds a scan of `selector`, which at each step reads the samples of the last `range_ns`. `window_ns` is
    /// the length of the shortest window that needs many samples.
    fn selector(&mut self, selector: &Selector, range_ns: i64, window_ns: i64, need: Need) -> Result<()> {
        let mut windows = self.windows(&selector.modifiers, range_ns, need)?;
        let (before_ns, end_ns) = windows.bounds_ns();
        let (earlier_ns, later_ns) = extension_ns(selector, self.query);
        let range = left_open_range(before_ns.saturating_sub(earlier_ns), end_ns.saturating_add(later_ns));
        if selector.extended_range.is_some() {
            windows.shift_ns = windows.shift_ns.saturating_add(later_ns);
            windows.range_ns = range_ns.saturating_add(earlier_ns).saturating_add(later_ns);
            windows.need = Need::All;
        }
        self.add_scan(SeriesScan {
            matchers: selector.matchers.clone(),
            range,
            window_ns,
            windows: vec![windows],
        });
        Ok(())
    }

    /// Adds a scan, merging it with scans that have the same matchers and an overlapping or adjacent time range. Other ranges stay
    /// separate, because they may be weeks apart.
    fn add_scan(&mut self, mut scan: SeriesScan) {
        let touches = |one: &SeriesScan, other: &SeriesScan| {
            one.matchers == other.matchers
                && one.range.start_ns <= other.range.end_ns
                && other.range.start_ns <= one.range.end_ns
        };
        while let Some(at) = self.plan.scans.iter().position(|other| touches(&scan, other)) {
            let SeriesScan { range, window_ns, windows, .. } = self.plan.scans.swap_remove(at);
            scan.range =
                TimeRange::new(range.start_ns.min(scan.range.start_ns), range.end_ns.max(scan.range.end_ns));
            scan.window_ns = scan.window_ns.min(window_ns);
            windows.into_iter().for_each(|one| add_new(&mut scan.windows, one));
        }
        self.plan.scans.push(scan);
    }
}

/// Whether `call` is a function of a range selector whose result for a series depends only on that series.
pub fn is_of_single_series(call: &Call) -> bool {
    let is_range = |arg: &Expr| matches!(arg, Expr::Range(_));
    call.function != Function::AbsentOverTime
        && call.args.iter().any(is_range)
        && call.args.iter().all(|arg| is_range(arg) || is_constant(arg))
}

fn is_constant(expr: &Expr) -> bool {
    match expr {
        Expr::Number(_) => true,
        Expr::Paren(paren) => is_constant(&paren.expr),
        Expr::Unary(unary) => is_constant(&unary.expr),
        Expr::Binary(binary) => is_constant(&binary.left) && is_constant(&binary.right),
        _ => false,
    }
}
