//! Selectors of all three languages as lists of conditions, which can be left out one by one.

use crate::expression::operands;
use base::Result;
use base::unit::SECOND_NS;
use model::labels::GoQuoted;
use model::{MatchOp, Matcher, Signal};
use query::join::{Language, joined_queries};
use query::logql::parse::ast::{LabelFilter, LogExpr, RangeOp, Stage};
use query::logql::plan::Plan;
use query::promql::parse::ast::{Expr, METRIC_NAME};
use query::traceql::parse::ast::{
    Expr as TraceExpr, FieldExpr, FieldOp, Pipeline, SpansetExpr, Stage as SpanStage,
};
use query::{logql, promql, traceql};
use std::fmt;

/// Most selectors of a query that are checked.
const SELECTORS_MAX: usize = 16;

/// Window of [`Selector::presence`].
pub(super) const WINDOW_NS: i64 = 30 * SECOND_NS;

/// Name under which the text of a log line stands among its fields.
pub(super) const TEXT: &str = "__line__";

pub(super) const SPAN_SERVICE: &str = "resource.service.name";

/// Fields that name a service, the surest first.
pub(super) fn service_fields() -> impl Iterator<Item = &'static str> {
    [SPAN_SERVICE].into_iter().chain(crate::failure::name_labels())
}

/// Labels of metrics that say where a process runs.
fn location_fields() -> impl Iterator<Item = &'static str> {
    let of_places = model::service::PlacePart::ALL.into_iter().flat_map(|part| part.labels().iter().copied());
    of_places.chain(["instance", "pod", "node", "host"])
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Selector {
    pub signal: Signal,
    pub conditions: Vec<Condition>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Condition {
    /// Label or attribute that it tests; empty for a stage that tests none.
    pub field: String,
    /// The condition in the language of the signal.
    text: String,
    /// The same, if it selects streams.
    matcher: Option<Matcher>,
}

impl Condition {
    fn new(field: &str, text: String) -> Self {
        Self { field: field.to_owned(), text, matcher: None }
    }

    pub fn of_matcher(matcher: &Matcher) -> Self {
        let is_plain = matcher.name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        let text = if is_plain {
            matcher.to_string()
        } else {
            format!("{}{}{}", GoQuoted(&matcher.name), matcher.op.text(), GoQuoted(&matcher.value))
        };
        Self { field: matcher.name.clone(), text, matcher: Some(matcher.clone()) }
    }

    /// Requires `value` for a label of streams, or for an attribute of resources.
    pub fn equal(signal: Signal, field: &str, value: &str) -> Result<Self> {
        Ok(match signal {
            Signal::Span => Self::new(field, format!("{field} = {}", GoQuoted(value))),
            _ => Self::of_matcher(&Matcher::new(field, MatchOp::Equal, value)?),
        })
    }

    /// Whether the condition selects the sender, such as a service or a host, rather than the content of the data.
    pub fn selects_sender(&self) -> bool {
        let field = self.field.as_str();
        field.starts_with("resource.")
            || self.matcher.is_some() && service_fields().chain(location_fields()).any(|name| name == field)
    }
}

impl Selector {
    pub fn matchers(&self) -> Vec<Matcher> {
        self.conditions.iter().filter_map(|condition| condition.matcher.clone()).collect()
    }

    pub fn filtered(&self, keep: &dyn Fn(&Condition) -> bool) -> Self {
        Self {
            signal: self.signal,
            conditions: self.conditions.iter().filter(|one| keep(one)).cloned().collect(),
        }
    }

    /// Whether the engines accept it: they reject selectors of all streams.
    pub fn is_valid(&self) -> bool {
        self.signal == Signal::Span || self.matchers().iter().any(|matcher| !matcher.matches_empty())
    }

    /// Returns the selector reduced to its metric, stream or service; `None` if that changes nothing.
    pub fn broad(&self) -> Option<Self> {
        let broad = self.filtered(&|condition| condition.selects_sender() || condition.field == METRIC_NAME);
        let has_conditions = !broad.conditions.is_empty() && broad.is_valid();
        (has_conditions && broad != *self).then_some(broad)
    }

    /// Returns a selector for the rows that have the tested fields, with any values and any text; `None` if it equals this
    /// selector or its broad form. A log query keeps its stream selector.
    pub fn with_any_values(&self) -> Option<Self> {
        let mut conditions = Vec::new();
        for condition in self.conditions.iter().filter(|one| one.field != TEXT) {
            let field = condition.field.as_str();
            let is_kept = field.is_empty() || field.starts_with("__") || condition.selects_sender();
            conditions.push(match (self.signal, &condition.matcher) {
                _ if is_kept => condition.clone(),
                (Signal::Line, Some(_)) => condition.clone(),
                (Signal::Line, None) => Condition::new(field, format!(r#"| {field}!="""#)),
                (_, Some(matcher)) if !matcher.matches_empty() => {
                    Condition::of_matcher(&Matcher::new(field, MatchOp::NotEqual, "").ok()?)
                }
                (Signal::Span, _) if field.starts_with("span.") => {
                    Condition::new(field, format!("{field} != nil"))
                }
                _ => continue,
            });
        }
        let wide = Self { signal: self.signal, conditions };
        let is_new = wide != *self && self.broad().as_ref() != Some(&wide);
        (is_new && !wide.conditions.is_empty() && wide.is_valid()).then_some(wide)
    }

    /// Query for the rows that match. Filters on numbers pass the lines that they cannot parse, which are no matches.
    pub fn matches(&self) -> String {
        let has_parser =
            self.signal == Signal::Line && self.conditions.iter().any(|one| one.field.is_empty());
        format!("{self}{}", if has_parser { r#" | __error__="""# } else { "" })
    }

    /// Returns a query that is above zero at each time at which the selector has matched within the preceding [`WINDOW_NS`].
    pub fn presence(&self) -> (Language, String) {
        let (rows, seconds) = (self.matches(), WINDOW_NS / SECOND_NS);
        match self.signal {
            Signal::Line => (Language::LogQl, format!("sum(count_over_time({rows} [{seconds}s]))")),
            Signal::Span => (Language::TraceQl, format!("{rows} | count_over_time()")),
            _ => (Language::PromQl, format!("count(last_over_time({rows}[{seconds}s]))")),
        }
    }

    /// Query that is above zero while a counter counts; `None` if the selector has no counter.
    pub fn increase(&self) -> Option<(Language, String)> {
        let name = self.metric_name()?;
        let is_counter = ["_total", "_count", "_sum", "_bucket"].iter().any(|suffix| name.ends_with(suffix));
        is_counter.then(|| (Language::PromQl, format!("count({self} > {self} offset 1m)")))
    }

    fn metric_name(&self) -> Option<&str> {
        let mut matchers = self.conditions.iter().filter_map(|condition| condition.matcher.as_ref());
        let named = matchers.find(|matcher| matcher.name == METRIC_NAME && matcher.op == MatchOp::Equal)?;
        (self.signal == Signal::Sample).then_some(named.value.as_str())
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let texts = |keep: &dyn Fn(&Condition) -> bool| -> Vec<&str> {
            self.conditions.iter().filter(|one| keep(one)).map(|one| one.text.as_str()).collect()
        };
        if self.signal == Signal::Span {
            return write!(f, "{{ {} }}", texts(&|_| true).join(" && "));
        }
        let name = self
            .metric_name()
            .filter(|name| matches!(promql::parse(name), Ok(Expr::Selector(plain)) if plain.name == *name));
        let matchers = texts(&|one| one.matcher.is_some() && (name.is_none() || one.field != METRIC_NAME));
        f.write_str(name.unwrap_or(""))?;
        if !matchers.is_empty() {
            write!(f, "{{{}}}", matchers.join(", "))?;
        }
        texts(&|one| one.matcher.is_none()).iter().try_for_each(|stage| write!(f, " {stage}"))
    }
}

/// Selectors of `query` and of the queries that it joins, except those whose absence it tests itself.
///
/// # Errors
/// Syntax errors.
pub(super) fn all_of(language: Language, query: &str) -> Result<Vec<Selector>> {
    query::join::check(language, query)?;
    let mut found = Vec::new();
    match language {
        Language::PromQl => add_series(&promql::parse(query)?, &mut found),
        Language::LogQl => {
            match Plan::new(logql::parse(query)?)? {
                Plan::Log(log) => found.push(of_lines(&log, None)),
                Plan::Table(table) => found.push(of_lines(&table.log, None)),
                Plan::Metric(plan) => {
                    let ranges = plan
                        .leaves
                        .iter()
                        .map(|leaf| &leaf.range)
                        .filter(|range| range.op != RangeOp::AbsentOverTime);
                    found.extend(ranges.map(|range| {
                        of_lines(&range.log, range.unwrap.as_ref().map(|unwrap| &*unwrap.label))
                    }));
                }
            }
        }
        Language::TraceQl => match traceql::parse(query)?.expr {
            TraceExpr::Spans(spans) => add_spans(&spans, &mut found),
            TraceExpr::Metrics(expr) => {
                traceql::run::aggregates(&expr)
                    .iter()
                    .for_each(|aggregate| add_spans(&aggregate.spans, &mut found));
            }
        },
    }
    for joined in joined_queries(language, query)? {
        found.extend(all_of(joined.language, &joined.text)?);
    }
    let mut distinct = Vec::new();
    for selector in found {
        if distinct.len() < SELECTORS_MAX && selector.is_valid() && !distinct.contains(&selector) {
            distinct.push(selector);
        }
    }
    Ok(distinct)
}

fn add_series(root: &Expr, found: &mut Vec<Selector>) {
    let mut waiting = vec![root];
    while let Some(expr) = waiting.pop() {
        let mut add = |matchers: &[Matcher]| {
            let conditions = matchers.iter().map(Condition::of_matcher).collect();
            let selector = Selector { signal: Signal::Sample, conditions };
            // The series of an alert end when it is resolved.
            if !selector.metric_name().is_some_and(|name| name.starts_with("ALERTS")) {
                found.push(selector);
            }
        };
        match expr {
            Expr::Selector(selector) => add(&selector.matchers),
            Expr::Range(range) => add(&range.selector.matchers),
            Expr::Call(call) if call.function.signature().name.starts_with("absent") => {}
            Expr::Binary(binary) => waiting.extend([&binary.right, &binary.left]),
            _ => waiting.extend(operands(expr)),
        }
    }
}

fn of_lines(log: &LogExpr, unwrapped: Option<&str>) -> Selector {
    let mut conditions: Vec<_> = log.matchers.iter().map(Condition::of_matcher).collect();
    for stage in &log.stages {
        match stage {
            Stage::Join(_) | Stage::Distinct(_) | Stage::Sort(_) => {}
            Stage::LineFilter(_) => conditions.push(Condition::new(TEXT, stage.to_string())),
            Stage::LabelFilter(filter) => add_label_filter(filter, &mut conditions),
            _ => conditions.push(Condition::new("", stage.to_string())),
        }
    }
    conditions.extend(unwrapped.map(|label| Condition::new(label, format!(r#"| {label}!="""#))));
    Selector { signal: Signal::Line, conditions }
}

fn add_label_filter(filter: &LabelFilter, conditions: &mut Vec<Condition>) {
    match filter {
        LabelFilter::And(left, right) => {
            [left, right].into_iter().for_each(|side| add_label_filter(side, conditions));
        }
        _ => conditions.push(Condition::new(first_label(filter), format!("| {filter}"))),
    }
}

fn first_label(filter: &LabelFilter) -> &str {
    match filter {
        LabelFilter::And(left, _) | LabelFilter::Or(left, _) => first_label(left),
        LabelFilter::Text(matcher) => &matcher.name,
        LabelFilter::Number { name, .. }
        | LabelFilter::Duration { name, .. }
        | LabelFilter::Bytes { name, .. }
        | LabelFilter::Ip { name, .. } => name,
    }
}

fn add_spans(pipeline: &Pipeline, found: &mut Vec<Selector>) {
    let Some(SpanStage::Spansets(first)) = pipeline.stages.first() else { return };
    let mut waiting = vec![first];
    while let Some(expr) = waiting.pop() {
        match expr {
            SpansetExpr::Pipeline(pipeline) => add_spans(pipeline, found),
            SpansetExpr::Binary(binary) => waiting.extend([&binary.right, &binary.left]),
            SpansetExpr::Filter(filter) => {
                let mut conditions = Vec::new();
                add_span_filter(filter, &mut conditions);
                found.extend(
                    (!conditions.is_empty()).then_some(Selector { signal: Signal::Span, conditions }),
                );
            }
        }
    }
}

fn add_span_filter(filter: &FieldExpr, conditions: &mut Vec<Condition>) {
    let text = match filter {
        FieldExpr::Binary(both) if both.op == FieldOp::And => {
            return [&both.left, &both.right].into_iter().for_each(|side| add_span_filter(side, conditions));
        }
        FieldExpr::Join(..) => return,
        FieldExpr::Binary(either) if either.op == FieldOp::Or => format!("({filter})"),
        _ => filter.to_string(),
    };
    conditions.extend(filter.fields().first().map(|field| Condition::new(&field.to_string(), text)));
}
