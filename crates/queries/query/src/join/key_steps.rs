//! Chooses the steps at which a joined metric query is evaluated to collect its label values. The step does not grow with the time range,
//! so a one-week range finds every value that its individual hours would find.

use super::metric_query;
use base::unit::{MS_NS, SECOND_NS, go_duration_text};
use base::{Error, Result};
use logql::plan::Plan;
use model::TimeRange;
use promql::parse::ast::{AtModifier, Expr, Modifiers};
use query_shared::eval::window::Steps;
use query_shared::join::{JoinScope, JoinedQuery, Language};

/// Step for queries whose windows are at least this long.
const STEP_NS: i64 = 15 * SECOND_NS;

/// Maximum number of steps that are evaluated at once. The memory of a join grows with this number, not with its range.
const PART_STEPS: i64 = 1000;

/// Maximum number of steps of a join: more than a year at [`STEP_NS`].
const STEPS_MAX: i64 = 2_500_000;

/// Chooses steps within `range`, counting back from its last nanosecond. The step is the shortest window of
/// `query`, clamped to between 1 ms and `STEP_NS`.
///
/// # Errors
/// Syntax errors of `query`; [`base::ErrorKind::Limit`] for too many steps.
pub(super) fn steps(query: &JoinedQuery, range: TimeRange, scope: &JoinScope<'_>) -> Result<Steps> {
    let length_ns = range.length_ns().max(1);
    let end_ns = range.end_ns.saturating_sub(1);
    let at_end = Steps { start_ns: end_ns, end_ns, step_ns: STEP_NS };
    let step_ns = shortest_window_ns(query, at_end, scope)?.clamp(MS_NS, STEP_NS);
    if length_ns / step_ns > STEPS_MAX {
        return Err(Error::limit(format!(
            "it needs a step of {} over {}, which is more than {STEPS_MAX} steps; choose a shorter time range",
            go_duration_text(step_ns),
            go_duration_text(length_ns)
        )));
    }
    Ok(Steps { start_ns: end_ns - (length_ns - 1) / step_ns * step_ns, end_ns, step_ns })
}

/// Length of the shortest window of `query`. A longer step would skip rows.
fn shortest_window_ns(query: &JoinedQuery, steps: Steps, scope: &JoinScope<'_>) -> Result<i64> {
    let mut windows_ns = Vec::new();
    match query.language {
        Language::LogQl => {
            if let Plan::Metric(plan) = Plan::new(logql::parse(&query.text)?)? {
                windows_ns.extend(plan.leaves.iter().map(|leaf| leaf.range.range_ns));
            }
        }
        Language::PromQl => {
            let plan = promql::plan::plan(&metric_query(&query.text, steps, scope)?)?;
            windows_ns.extend(plan.scans.iter().map(|scan| scan.window_ns));
            for joined in &plan.joined {
                windows_ns.push(shortest_window_ns(&joined.query, steps, scope)?);
            }
        }
        Language::TraceQl => {}
    }
    Ok(windows_ns.into_iter().min().unwrap_or(STEP_NS))
}

/// Splits `steps` into consecutive parts of at most `PART_STEPS` steps.
pub(super) fn parts(steps: Steps) -> Vec<Steps> {
    let part_ns = PART_STEPS * steps.step_ns;
    let part = |at: i64| {
        let start_ns = steps.start_ns + at * part_ns;
        Steps {
            start_ns,
            end_ns: start_ns.saturating_add(part_ns - steps.step_ns).min(steps.end_ns),
            ..steps
        }
    };
    (0..=(steps.end_ns - steps.start_ns) / part_ns).map(part).collect()
}

/// Replaces `@ start()` and `@ end()` by the times of `steps`, so that they mean the same in every part.
///
/// # Errors
/// Syntax errors of `query`.
pub(super) fn with_fixed_times(query: &JoinedQuery, steps: Steps) -> Result<JoinedQuery> {
    if query.language != Language::PromQl || !query.text.contains('@') {
        return Ok(query.clone());
    }
    let fix = |modifiers: &mut Modifiers| match modifiers.at {
        Some(AtModifier::Start) => modifiers.at = Some(AtModifier::Time(steps.start_ns / MS_NS)),
        Some(AtModifier::End) => modifiers.at = Some(AtModifier::Time(steps.end_ns / MS_NS)),
        Some(AtModifier::Time(_)) | None => {}
    };
    let mut root = promql::parse(&query.text)?;
    let mut waiting = vec![&mut root];
    while let Some(expr) = waiting.pop() {
        match expr {
            Expr::Number(_) | Expr::String(_) => {}
            Expr::Selector(selector) => fix(&mut selector.modifiers),
            Expr::Range(range) => fix(&mut range.selector.modifiers),
            Expr::Subquery(subquery) => {
                fix(&mut subquery.modifiers);
                waiting.push(&mut subquery.expr);
            }
            Expr::Call(call) => waiting.extend(&mut call.args),
            Expr::Aggregation(aggregation) => {
                waiting.extend(aggregation.parameter.iter_mut().chain([&mut aggregation.inner]));
            }
            Expr::Unary(unary) => waiting.push(&mut unary.expr),
            Expr::Paren(paren) => waiting.push(&mut paren.expr),
            Expr::Binary(binary) => waiting.extend([&mut binary.left, &mut binary.right]),
        }
    }
    Ok(JoinedQuery { text: promql::print(&root), ..query.clone() })
}
