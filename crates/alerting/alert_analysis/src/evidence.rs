//! Evidence of alerts on logs and traces: the newest lines or the slowest traces behind an alert, and a link to exactly these.

mod past_alert;

pub use past_alert::{EvidenceReader, PastAlert};

use crate::service::page_url;
use crate::service::shared_labels::SharedLabels;
use base::Result;
use base::unit::SECOND_NS;
use model::labels::GoQuoted;
use model::trace::TraceMatch;
use model::{Labels, Matcher, PerSignal, ResultStream, Signal, TimeRange};
use query::logql::parse::ast::{Expr as LogExpr, MetricExpr, RangeAggregation};
use query::traceql::parse::ast::{Field, FirstStage, Intrinsic, MetricsAggregate};
use rules::engines::{Engines, Scope};
use rules::expand::ALERT_NAME;
use rules::expression::{Expression, Syntax, plain_name};
use rules::group::ParsedRule;

/// Annotation with the lines or traces.
pub const EVIDENCE: &str = "evidence";

/// Annotation with the link to them.
pub const EVIDENCE_URL: &str = "evidence_url";

/// Characters of a line that an annotation shows.
const LINE_CHARS_MAX: usize = 500;

/// Query for the rows behind an alert.
#[derive(Clone, Debug, PartialEq)]
pub struct Question {
    /// Lines for LogQL, spans for TraceQL.
    signal: Signal,
    pub query: String,
    /// Time before the alert within which its rows lie.
    pub window_ns: i64,
    /// Matchers of the streams of its lines.
    streams: Vec<Matcher>,
    /// The labels that the rule adds to its results. The query does not test them.
    rule_labels: SharedLabels,
}

impl Question {
    /// The evidence query for an alert of `rule` with `labels`. TraceQL metrics cover `interval_ns`. `None`
    /// for rules on metrics.
    pub fn new(rule: &ParsedRule, labels: &Labels, interval_ns: i64) -> Option<Self> {
        Self::of_expression(&rule.expression, &Self::result_labels(rule, labels), labels, interval_ns)
    }

    /// The `labels` of an alert of `rule` that come from the result of its expression.
    pub(crate) fn result_labels(rule: &ParsedRule, labels: &Labels) -> Labels {
        // The other labels were set by the rule or its policy, so the rows need not have them.
        let is_fixed = |name: &str| rule.provenance.policy.fixed_labels().any(|(fixed, _)| fixed == name);
        let is_result = |(name, _): &(&str, &str)| {
            *name != ALERT_NAME && !rule.definition.labels.contains_key(*name) && !is_fixed(name)
        };
        Labels::from_pairs(labels.iter().filter(is_result))
    }

    /// The query for the rows behind the result of `expression` with `labels`, whose alert has the labels `all`.
    fn of_expression(
        expression: &Expression,
        labels: &Labels,
        all: &Labels,
        interval_ns: i64,
    ) -> Option<Self> {
        let Expression { text, syntax } = expression;
        let added = Labels::from_pairs(all.iter().filter(|(name, _)| labels.get(name).is_none()));
        let rule_labels = SharedLabels::new(&added, None);
        let (signal, query, window_ns, streams) = match syntax {
            Syntax::PromQl(_) => return None,
            Syntax::LogQl => {
                let Ok(LogExpr::Metric(expr)) = query::logql::parse(text) else { return None };
                let range = first_range(&expr)?;
                let filters = labels.iter().map(|(name, value)| format!(" | {name}={}", GoQuoted(value)));
                let query = format!("{}{}", range.log, filters.collect::<String>());
                (Signal::Line, query, range.range_ns, range.log.matchers.clone())
            }
            Syntax::TraceQl(expr) => {
                let aggregate = *query::traceql::run::aggregates(expr).first()?;
                let conditions = conditions(aggregate, labels);
                let query = if conditions.is_empty() {
                    aggregate.spans.to_string()
                } else {
                    format!("{} | {{ {} }}", aggregate.spans, conditions.join(" && "))
                };
                (Signal::Span, query, interval_ns, Vec::new())
            }
        };
        Some(Self { signal, query, window_ns, streams, rule_labels })
    }

    /// Text about the newest `count` lines or slowest traces in `range`; empty without any.
    ///
    /// # Errors
    /// The errors of [`Engines::instant`].
    pub(crate) async fn answer(
        &self,
        engines: &Engines,
        scope: &Scope,
        range: TimeRange,
        count: usize,
    ) -> Result<String> {
        let streams = PerSignal { logs: self.streams.clone(), metrics: Vec::new(), traces: Vec::new() };
        let narrowing = self.rule_labels.narrowing(engines, scope, &streams, range).await?;
        let text = self.read(&narrowing.engines(engines), scope, range, count).await?;
        let may_have_others = text.is_empty() && self.rule_labels != SharedLabels::default();
        if may_have_others && !self.read(engines, scope, range, 1).await?.is_empty() {
            return Ok("the matching data is left out, because it contradicts a label of the rule".to_owned());
        }
        Ok(text)
    }

    /// Link to the page of the UI below `external_url` that shows the answer for `range`.
    pub fn url(&self, external_url: &str, range: TimeRange) -> String {
        let page = if self.signal == Signal::Line { "logs" } else { "traces" };
        page_url(external_url, page, &self.query, range)
    }

    async fn read(&self, engines: &Engines, scope: &Scope, range: TimeRange, count: usize) -> Result<String> {
        Ok(match self.signal {
            Signal::Line => lines_text(&engines.newest_lines(scope, &self.query, range, count).await?, count),
            _ => traces_text(&engines.slowest_traces(scope, &self.query, range).await?, count),
        })
    }
}

/// The annotations with the sentences about a service and with the rows behind an alert. Each part comes with its link.
pub(crate) fn annotations(about_service: (String, String), rows: (String, String)) -> Vec<(String, String)> {
    let ((sentences, service_url), (rows, rows_url)) = (about_service, rows);
    let url = if rows.is_empty() || rows_url.is_empty() { service_url } else { rows_url };
    let texts: Vec<_> = [sentences, rows].into_iter().filter(|text| !text.is_empty()).collect();
    if texts.is_empty() {
        return Vec::new();
    }
    vec![(EVIDENCE.to_owned(), texts.join("\n")), (EVIDENCE_URL.to_owned(), url)]
}

/// The first window of lines in an expression.
fn first_range(expr: &MetricExpr) -> Option<&RangeAggregation> {
    match expr {
        MetricExpr::Range(range) => Some(range),
        MetricExpr::Vector(vector) => first_range(&vector.inner),
        MetricExpr::Binary(binary) => first_range(&binary.left).or_else(|| first_range(&binary.right)),
        MetricExpr::LabelReplace(replace) => first_range(&replace.inner),
        MetricExpr::Subquery(subquery) => first_range(&subquery.inner),
        MetricExpr::VectorFn(_) | MetricExpr::Literal(_) => None,
    }
}

/// Conditions on the fields by which spans are grouped, for the group with `labels`.
fn conditions(aggregate: &MetricsAggregate, labels: &Labels) -> Vec<String> {
    let FirstStage::Range { by, .. } = &aggregate.stage else { return Vec::new() };
    let texts =
        by.iter().filter(|field| matches!(field, Field::Attribute(_) | Field::Intrinsic(Intrinsic::Name)));
    let conditions = texts.filter_map(|field| {
        let name = field.to_string();
        let value = labels.get(&plain_name(&name))?;
        // Labels do not tell the type of the attribute.
        let is_number = value.parse::<f64>().is_ok() || matches!(value, "true" | "false");
        Some(if is_number {
            format!("({name} = {} || {name} = {value})", GoQuoted(value))
        } else {
            format!("{name} = {}", GoQuoted(value))
        })
    });
    conditions.collect()
}

/// The newest `count` lines, oldest first.
fn lines_text(streams: &[ResultStream], count: usize) -> String {
    let mut lines: Vec<_> = streams.iter().flat_map(|stream| &stream.lines).collect();
    lines.sort_by_key(|line| std::cmp::Reverse(line.ts_ns));
    lines.truncate(count);
    let texts = lines.iter().rev().map(|line| {
        let text = String::from_utf8_lossy(&line.text).trim_end().to_owned();
        match text.char_indices().nth(LINE_CHARS_MAX) {
            Some((end, _)) => format!("{}…", text.get(..end).unwrap_or_default()),
            None => text,
        }
    });
    texts.collect::<Vec<_>>().join("\n")
}

/// The first `count` of `traces` with their durations.
fn traces_text(traces: &[TraceMatch], count: usize) -> String {
    let texts = traces.iter().take(count).map(|trace| {
        let id = base::hex::encode(&trace.id);
        let duration = match trace.duration_ns {
            ns if ns < SECOND_NS => format!("{} ms", ns / 1_000_000),
            ns => format!("{:.1} s", ns as f64 / SECOND_NS as f64),
        };
        let names = [&trace.root_service, &trace.root_name].into_iter().flatten();
        let names: String = names.map(|name| format!(" {name}")).collect();
        format!("{id}{names} {duration}")
    });
    texts.collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests;
