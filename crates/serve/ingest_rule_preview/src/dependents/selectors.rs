//! The data that a query reads: its selectors, each with the labels that the query needs from it.

use super::needs::Needs;
use super::spans;
use super::variables::UNKNOWN;
use base::{Error, Result};
use model::{Matcher, Signal};
use query::join::Language;
use query::logql::parse::ast::{self as log, LabelFilter, LogExpr, MetricExpr, Stage};
use query::logql::run::pipeline::{Pipeline, PipelineOutput};
use query::promql::parse::ast::{AggregateOp, Binary, BinaryOp, Call, Expr, METRIC_NAME, ValueType};
use query::promql::parse::functions::Function;
use query::shared::operators::{self, Matching, RangeOp, VectorOp};
use query::traceql::SpanFilter;
use query::{logql, promql};

/// One selector in a query. Conditions that contain variables are dropped, so it matches the data for all their values.
pub struct Selector {
    pub signal: Signal,
    pub matchers: Vec<Matcher>,
    /// Names of the stream labels in matchers, including those with variables.
    pub matched_labels: Vec<String>,
    /// Labels for groupings, vector matchings, filters on rows and the result.
    pub needs: Needs,
    pub filter: RowFilter,
    /// Whether the query measures the length of lines.
    pub counts_bytes: bool,
}

pub enum RowFilter {
    All,
    Lines(Pipeline),
    Spans(SpanFilter),
    RootSpans,
}

impl Selector {
    pub fn new(signal: Signal, matchers: &[Matcher], needs: Needs, filter: RowFilter) -> Self {
        let is_known =
            |matcher: &&Matcher| !matcher.name.contains(UNKNOWN) && !matcher.value.contains(UNKNOWN);
        Self {
            signal,
            matchers: matchers.iter().filter(is_known).cloned().collect(),
            matched_labels: matchers.iter().map(|matcher| matcher.name.clone()).collect(),
            needs,
            filter,
            counts_bytes: false,
        }
    }
}

/// Returns the selectors of a query, including those in the queries that it joins. `result` holds the labels that are needed from the
/// query's result.
pub fn parse(language: Language, text: &str, result: &Needs) -> Result<Vec<Selector>> {
    let mut out = Vec::new();
    match language {
        Language::PromQl => of_promql(&promql::parse(text)?, result, &mut out)?,
        Language::TraceQl => spans::of_traceql(text, &mut out)?,
        Language::LogQl => {
            let (lines, named) = match logql::parse(text)? {
                log::Expr::Metric(expr) => return of_logql(&expr, result, &mut out).map(|()| out),
                log::Expr::Log(lines) => (lines, Vec::new()),
                log::Expr::Table(table) => {
                    let measured = table.statistics.iter().filter_map(|statistic| statistic.label.clone());
                    (table.log.clone(), measured.chain(table.by.clone()).collect())
                }
            };
            let selector = of_lines(&lines, Needs::named(named), &mut out)?;
            out.push(selector);
        }
    }
    Ok(out)
}

fn of_promql(expr: &Expr, needs: &Needs, out: &mut Vec<Selector>) -> Result<()> {
    let matchers = match expr {
        Expr::Selector(selector) => &selector.matchers,
        Expr::Range(range) => &range.selector.matchers,
        Expr::Number(_) | Expr::String(_) => return Ok(()),
        Expr::Subquery(subquery) => return of_promql(&subquery.expr, needs, out),
        Expr::Unary(unary) => return of_promql(&unary.expr, needs, out),
        Expr::Paren(paren) => return of_promql(&paren.expr, needs, out),
        Expr::Call(call) => return of_call(call, needs, out),
        Expr::Binary(binary) => return of_binary(binary, needs, out),
        Expr::Aggregation(aggregation) => {
            use AggregateOp::{Bottomk, LimitRatio, Limitk, Topk};
            aggregation
                .parameter
                .iter()
                .try_for_each(|parameter| of_promql(parameter, &Needs::default(), out))?;
            let keeps_series = matches!(aggregation.op, Topk | Bottomk | Limitk | LimitRatio);
            let needs = needs.of_aggregated(aggregation.grouping.as_ref(), keeps_series);
            return of_promql(&aggregation.inner, &needs, out);
        }
    };
    out.push(Selector::new(Signal::Sample, matchers, needs.clone(), RowFilter::All));
    Ok(())
}

fn of_binary(binary: &Binary, needs: &Needs, out: &mut Vec<Selector>) -> Result<()> {
    let has_scalar = [&binary.left, &binary.right].iter().any(|side| side.value_type() == ValueType::Scalar);
    let [left, right] = if has_scalar {
        [needs.clone(), needs.clone()]
    } else {
        let written = binary.matching.clone().unwrap_or_default();
        let matching = Matching { on: written.on, labels: written.labels, group: written.group };
        needs.of_operands(&matching, binary.op.is_set_operator().then_some([true, binary.op == BinaryOp::Or]))
    };
    of_promql(&binary.left, &left, out)?;
    of_promql(&binary.right, &right, out)
}

fn of_call(call: &Call, needs: &Needs, out: &mut Vec<Selector>) -> Result<()> {
    let text = |arg: &Expr| if let Expr::String(text) = arg { Some(text.value.clone()) } else { None };
    let mut texts = call.args.iter().filter_map(text);
    if let Some(language) = call.function.joined_language() {
        out.extend(parse(language, &texts.next().unwrap_or_default(), needs)?);
        return Ok(());
    }
    let needs = match call.function {
        Function::HistogramQuantile | Function::HistogramQuantiles | Function::HistogramFraction => {
            needs.with(["le".to_owned()])
        }
        // The string arguments are the destination, the replacement or separator, and then the source labels.
        Function::LabelReplace => needs.with(texts.nth(2)),
        Function::LabelJoin => needs.with(texts.skip(2)),
        Function::Absent | Function::AbsentOverTime | Function::ToScalar => Needs::default(),
        Function::Info => {
            let needs = needs.with(["instance", "job"].map(str::to_owned));
            let info = promql::plan::info_selection(call)?.selector;
            out.push(Selector::new(Signal::Sample, &info.matchers, needs.clone(), RowFilter::All));
            return call.args.iter().take(1).try_for_each(|series| of_promql(series, &needs, out));
        }
        _ => needs.clone(),
    };
    call.args.iter().try_for_each(|arg| of_promql(arg, &needs, out))
}

fn of_logql(expr: &MetricExpr, needs: &Needs, out: &mut Vec<Selector>) -> Result<()> {
    match expr {
        MetricExpr::Range(range) => {
            let keeps_series = range.grouping.is_none() && range.op != RangeOp::AbsentOverTime;
            let needs = needs.of_aggregated(range.grouping.as_ref(), keeps_series);
            let unwrapped = range.unwrap.iter().map(|unwrap| unwrap.label.clone());
            let selector = of_lines(&range.log, needs.with(unwrapped), out)?;
            let counts_bytes = matches!(range.op, RangeOp::BytesOverTime | RangeOp::BytesRate);
            out.push(Selector { counts_bytes, ..selector });
            Ok(())
        }
        MetricExpr::Vector(vector) => {
            use VectorOp::{ApproxTopk, Bottomk, Sort, SortDesc, Topk};
            let keeps_series = matches!(vector.op, Topk | Bottomk | ApproxTopk | Sort | SortDesc);
            of_logql(&vector.inner, &needs.of_aggregated(vector.grouping.as_ref(), keeps_series), out)
        }
        MetricExpr::Binary(binary) => {
            use operators::BinaryOp::{And, Or, Unless};
            let [left, right] = if is_number(&binary.left) || is_number(&binary.right) {
                [needs.clone(), needs.clone()]
            } else {
                let set_sides = matches!(binary.op, And | Or | Unless).then_some([true, binary.op == Or]);
                needs.of_operands(&binary.matching.clone().unwrap_or_default(), set_sides)
            };
            of_logql(&binary.left, &left, out)?;
            of_logql(&binary.right, &right, out)
        }
        MetricExpr::LabelReplace(replace) => {
            of_logql(&replace.inner, &needs.with([replace.src.clone()]), out)
        }
        MetricExpr::Subquery(subquery) => of_logql(&subquery.inner, needs, out),
        MetricExpr::VectorFn(_) | MetricExpr::Literal(_) => Ok(()),
    }
}

fn is_number(expr: &MetricExpr) -> bool {
    match expr {
        MetricExpr::Binary(binary) => is_number(&binary.right) && is_number(&binary.left),
        _ => matches!(expr, MetricExpr::Literal(_)),
    }
}

/// Returns the selector of `lines`, and adds those of its joins to `out`.
fn of_lines(lines: &LogExpr, mut needs: Needs, out: &mut Vec<Selector>) -> Result<Selector> {
    let mut stages = Vec::new();
    for stage in &lines.stages {
        match stage {
            Stage::Join(line) => {
                out.extend(parse(line.join.query.language, &line.join.query.text, &Needs::default())?);
            }
            Stage::Distinct(_) | Stage::Sort(_) => {}
            // Stages without a dashboard variable are kept. Filters with a variable are dropped, so that the
            // selector covers all its values.
            _ if !stage.to_string().contains(UNKNOWN) => stages.push(stage.clone()),
            Stage::LabelFilter(LabelFilter::Text(matcher)) => needs.named.push(matcher.name.clone()),
            Stage::LineFilter(_) | Stage::LabelFilter(_) | Stage::Search(_) => {}
            // Any other stage with a variable has an unknown output, so the later stages cannot be evaluated.
            _ => break,
        }
    }
    let filter = RowFilter::Lines(Pipeline::compile(&stages, PipelineOutput::Lines)?);
    Ok(Selector::new(Signal::Line, &lines.matchers, needs, filter))
}

/// Fails for a selector whose metric is a variable. It would match all metrics, and so seem affected by every rule.
pub fn check_metric_is_known(selector: &Selector) -> Result<()> {
    let is_named = selector.matched_labels.iter().any(|name| name == METRIC_NAME);
    if is_named && selector.matchers.iter().all(|matcher| matcher.name != METRIC_NAME) {
        Err(Error::invalid("the name of its metric is a variable"))
    } else {
        Ok(())
    }
}
