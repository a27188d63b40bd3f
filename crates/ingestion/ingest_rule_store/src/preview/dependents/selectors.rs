//! The data that a query reads: its selectors, each with the labels that the query needs from it.

use super::spans;
use super::variables::UNKNOWN;
use base::{Error, Result};
use model::{Matcher, Signal};
use query::join::Language;
use query::logql::parse::ast::{self as log, Grouping, LabelFilter, LogExpr, MetricExpr, Stage};
use query::logql::run::pipeline::{Pipeline, PipelineOutput};
use query::promql::parse::ast::{Call, Expr, METRIC_NAME};
use query::promql::parse::functions::Function;
use query::traceql::SpanFilter;
use query::{logql, promql};

/// One read of a query. Conditions with variables are left out, so it has the data for all their values.
pub struct Selector {
    pub signal: Signal,
    pub matchers: Vec<Matcher>,
    /// Names of the stream labels in matchers, including those with variables.
    pub matched_labels: Vec<String>,
    /// Names in groupings, vector matchings and filters on rows.
    pub labels: Vec<String>,
    pub filter: RowFilter,
}

pub enum RowFilter {
    All,
    Lines(Pipeline),
    Spans(SpanFilter),
}

impl Selector {
    pub fn new(signal: Signal, matchers: &[Matcher], labels: &[String], filter: RowFilter) -> Self {
        let is_known =
            |matcher: &&Matcher| !matcher.name.contains(UNKNOWN) && !matcher.value.contains(UNKNOWN);
        Self {
            signal,
            matchers: matchers.iter().filter(is_known).cloned().collect(),
            matched_labels: matchers.iter().map(|matcher| matcher.name.clone()).collect(),
            labels: labels.to_vec(),
            filter,
        }
    }
}

/// The selectors of a query, including those of the queries that it joins.
pub fn parse(language: Language, text: &str) -> Result<Vec<Selector>> {
    let mut out = Vec::new();
    match language {
        Language::PromQl => of_promql(&promql::parse(text)?, &[], &mut out)?,
        Language::TraceQl => spans::of_traceql(text, &mut out)?,
        Language::LogQl => match logql::parse(text)? {
            log::Expr::Log(lines) => of_lines(&lines, Vec::new(), &mut out)?,
            log::Expr::Metric(expr) => of_logql(&expr, &[], &mut out)?,
            log::Expr::Table(table) => {
                let measured = table.statistics.iter().filter_map(|statistic| statistic.label.clone());
                of_lines(&table.log, measured.chain(table.by.clone()).collect(), &mut out)?;
            }
        },
    }
    Ok(out)
}

/// The labels that an aggregation needs from its operand, if `outer` are needed from its result.
fn grouped(grouping: Option<&Grouping>, outer: &[String]) -> Vec<String> {
    match grouping {
        Some(Grouping { without: false, labels }) => labels.clone(),
        Some(Grouping { labels, .. }) => {
            outer.iter().filter(|name| !labels.contains(name)).cloned().collect()
        }
        None => outer.to_vec(),
    }
}

fn of_promql(expr: &Expr, labels: &[String], out: &mut Vec<Selector>) -> Result<()> {
    let matchers = match expr {
        Expr::Selector(selector) => &selector.matchers,
        Expr::Range(range) => &range.selector.matchers,
        Expr::Number(_) | Expr::String(_) => return Ok(()),
        Expr::Subquery(subquery) => return of_promql(&subquery.expr, labels, out),
        Expr::Unary(unary) => return of_promql(&unary.expr, labels, out),
        Expr::Paren(paren) => return of_promql(&paren.expr, labels, out),
        Expr::Call(call) => return of_call(call, labels, out),
        Expr::Aggregation(aggregation) => {
            aggregation.parameter.iter().try_for_each(|parameter| of_promql(parameter, &[], out))?;
            return of_promql(&aggregation.inner, &grouped(aggregation.grouping.as_ref(), labels), out);
        }
        Expr::Binary(binary) => {
            let mut labels = labels.to_vec();
            if let Some(matching) = &binary.matching {
                labels.extend(matching.labels.iter().filter(|_| matching.on).cloned());
                labels.extend(matching.group.iter().flat_map(|(_, copied)| copied.clone()));
            }
            of_promql(&binary.left, &labels, out)?;
            return of_promql(&binary.right, &labels, out);
        }
    };
    out.push(Selector::new(Signal::Sample, matchers, labels, RowFilter::All));
    Ok(())
}

fn of_call(call: &Call, labels: &[String], out: &mut Vec<Selector>) -> Result<()> {
    let text = |arg: &Expr| if let Expr::String(text) = arg { Some(text.value.clone()) } else { None };
    let (mut texts, mut labels) = (call.args.iter().filter_map(text), labels.to_vec());
    if let Some(language) = call.function.joined_language() {
        out.extend(parse(language, &texts.next().unwrap_or_default())?);
        return Ok(());
    }
    match call.function {
        Function::HistogramQuantile | Function::HistogramQuantiles | Function::HistogramFraction => {
            labels.push("le".to_owned());
        }
        Function::LabelReplace => labels.extend(texts.nth(2)),
        Function::LabelJoin => labels.extend(texts.skip(2)),
        _ => {}
    }
    call.args.iter().try_for_each(|arg| of_promql(arg, &labels, out))
}

fn of_logql(expr: &MetricExpr, labels: &[String], out: &mut Vec<Selector>) -> Result<()> {
    match expr {
        MetricExpr::Range(range) => {
            let mut labels = grouped(range.grouping.as_ref(), labels);
            labels.extend(range.unwrap.iter().map(|unwrap| unwrap.label.clone()));
            of_lines(&range.log, labels, out)
        }
        MetricExpr::Vector(vector) => {
            of_logql(&vector.inner, &grouped(vector.grouping.as_ref(), labels), out)
        }
        MetricExpr::Binary(binary) => {
            let on =
                binary.matching.iter().filter(|matching| matching.on).flat_map(|matching| &matching.labels);
            let labels: Vec<_> = on.chain(labels).cloned().collect();
            of_logql(&binary.left, &labels, out)?;
            of_logql(&binary.right, &labels, out)
        }
        MetricExpr::LabelReplace(replace) => {
            of_logql(&replace.inner, &[labels, std::slice::from_ref(&replace.src)].concat(), out)
        }
        MetricExpr::Subquery(subquery) => of_logql(&subquery.inner, labels, out),
        MetricExpr::VectorFn(_) | MetricExpr::Literal(_) => Ok(()),
    }
}

fn of_lines(lines: &LogExpr, mut labels: Vec<String>, out: &mut Vec<Selector>) -> Result<()> {
    let mut stages = Vec::new();
    for stage in &lines.stages {
        match stage {
            Stage::Join(line) => out.extend(parse(line.join.query.language, &line.join.query.text)?),
            Stage::Distinct(_) | Stage::Sort(_) => {}
            _ if !stage.to_string().contains(UNKNOWN) => stages.push(stage.clone()),
            Stage::LabelFilter(LabelFilter::Text(matcher)) => labels.push(matcher.name.clone()),
            Stage::LineFilter(_) | Stage::LabelFilter(_) => {}
            // The input of later stages is unknown.
            _ => break,
        }
    }
    let filter = RowFilter::Lines(Pipeline::compile(&stages, PipelineOutput::Lines)?);
    out.push(Selector::new(Signal::Line, &lines.matchers, &labels, filter));
    Ok(())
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
