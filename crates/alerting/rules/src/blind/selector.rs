//! Represents the selectors of PromQL, LogQL and TraceQL queries as lists of conditions, which can be left
//! out one by one.
//!
//! `all_of` extracts the selectors from a query, and `Display` turns one back into query text. For example,
//! `{service_name="api"} | json | status>=500` consists of a `Matcher`, a `Transformation` and a
//! `LabelFilter`. `Selector::broad` and `Selector::with_any_values` derive wider selectors.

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

/// At most this many selectors are checked in one query.
const SELECTORS_MAX: usize = 16;

/// Window of [`Selector::presence`].
pub(super) const WINDOW_NS: i64 = 30 * SECOND_NS;

/// Name of the pseudo-field that holds the text of a log line.
pub(super) const TEXT: &str = "__line__";

pub(super) const SPAN_SERVICE: &str = "resource.service.name";

/// Fields that name a service, the most reliable first.
pub(super) fn service_fields() -> impl Iterator<Item = &'static str> {
    [SPAN_SERVICE].into_iter().chain(crate::failure::name_labels())
}

/// Labels of metrics that say where a process runs.
fn location_fields() -> impl Iterator<Item = &'static str> {
    let of_places = model::service::PlacePart::ALL.into_iter().flat_map(|part| part.labels().iter().copied());
    of_places.chain(["instance", "pod", "node", "host"])
}

/// The part of a query that chooses its data. Leaving conditions out shows which of them no longer matches.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Selector {
    pub signal: Signal,
    pub conditions: Vec<Condition>,
}

/// A part of a selector. Filters and stages are only kept or left out as a whole, so they are held as their language prints them.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Condition {
    /// Selects series or log streams by a label.
    Matcher(Matcher),
    /// Tests the text of log lines, such as `|= "timeout"`.
    LineFilter(String),
    /// Tests a label in a log pipeline, such as `status>=500`.
    LabelFilter { label: String, filter: String },
    /// Tests nothing, but prepares log lines for later filters, such as `| json`.
    Transformation(String),
    /// Tests a field of spans, such as `status = error`.
    SpanFilter { field: String, filter: String },
}

impl Condition {
    /// Requires `value` for a label of streams, or for an attribute of resources.
    pub fn equal(signal: Signal, field: &str, value: &str) -> Result<Self> {
        Ok(match signal {
            Signal::Span => {
                Self::SpanFilter { field: field.to_owned(), filter: format!("{field} = {}", GoQuoted(value)) }
            }
            Signal::Line | Signal::Sample => Self::Matcher(Matcher::new(field, MatchOp::Equal, value)?),
        })
    }

    fn label_exists(label: &str) -> Self {
        Self::LabelFilter { label: label.to_owned(), filter: format!(r#"{label}!="""#) }
    }

    fn attribute_exists(field: &str) -> Self {
        Self::SpanFilter { field: field.to_owned(), filter: format!("{field} != nil") }
    }

    /// Returns the label or attribute that the condition tests, or the first one if it tests several.
    pub fn field(&self) -> Option<&str> {
        match self {
            Self::Matcher(matcher) => Some(&matcher.name),
            Self::LineFilter(_) => Some(TEXT),
            Self::LabelFilter { label, .. } => Some(label),
            Self::SpanFilter { field, .. } => Some(field),
            Self::Transformation(_) => None,
        }
    }

    fn matcher(&self) -> Option<&Matcher> {
        match self {
            Self::Matcher(matcher) => Some(matcher),
            _ => None,
        }
    }

    pub fn is_transformation(&self) -> bool {
        matches!(self, Self::Transformation(_))
    }

    fn selects_metric(&self) -> bool {
        self.field() == Some(METRIC_NAME)
    }

    /// Whether the condition selects the sender, such as a service or a host, rather than the content of the data.
    pub fn selects_sender(&self) -> bool {
        let Some(field) = self.field() else { return false };
        field.starts_with("resource.")
            || self.matcher().is_some() && service_fields().chain(location_fields()).any(|name| name == field)
    }

    /// Returns what replaces this condition in [`Selector::with_any_values`]; `None` if it is left out.
    fn with_any_value(&self, signal: Signal) -> Option<Self> {
        let Some(field) = self.field() else { return Some(self.clone()) };
        let is_reserved = field.starts_with("__");
        match self {
            _ if field == TEXT => None,
            // The metric name, other reserved labels and the sender keep their values.
            _ if is_reserved || self.selects_sender() => Some(self.clone()),
            Self::Matcher(matcher) => match signal {
                Signal::Line => Some(self.clone()),
                Signal::Sample | Signal::Span if matcher.matches_empty() => None,
                Signal::Sample | Signal::Span => {
                    Matcher::new(field, MatchOp::NotEqual, "").ok().map(Self::Matcher)
                }
            },
            Self::LabelFilter { .. } => Some(Self::label_exists(field)),
            Self::SpanFilter { .. } if field.starts_with("span.") => Some(Self::attribute_exists(field)),
            _ => None,
        }
    }
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_plain = |name: &str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        match self {
            Self::Matcher(matcher) if is_plain(&matcher.name) => write!(f, "{matcher}"),
            Self::Matcher(matcher) => {
                write!(f, "{}{}{}", GoQuoted(&matcher.name), matcher.op.text(), GoQuoted(&matcher.value))
            }
            Self::LineFilter(stage) | Self::Transformation(stage) => f.write_str(stage),
            Self::LabelFilter { filter, .. } => write!(f, "| {filter}"),
            Self::SpanFilter { filter, .. } => f.write_str(filter),
        }
    }
}

impl Selector {
    pub fn matchers(&self) -> Vec<Matcher> {
        self.conditions.iter().filter_map(Condition::matcher).cloned().collect()
    }

    pub fn filtered(&self, keep: &dyn Fn(&Condition) -> bool) -> Self {
        Self {
            signal: self.signal,
            conditions: self.conditions.iter().filter(|one| keep(one)).cloned().collect(),
        }
    }

    /// Whether the engines accept the selector. They reject a selector that matches all streams.
    pub fn is_valid(&self) -> bool {
        match self.signal {
            Signal::Line | Signal::Sample => self.matchers().iter().any(|matcher| !matcher.matches_empty()),
            Signal::Span => true,
        }
    }

    /// Returns the selector reduced to its metric, stream or service; `None` if that changes nothing.
    pub fn broad(&self) -> Option<Self> {
        let broad = self.filtered(&|condition| condition.selects_sender() || condition.selects_metric());
        let has_conditions = !broad.conditions.is_empty() && broad.is_valid();
        (has_conditions && broad != *self).then_some(broad)
    }

    /// Returns a selector for the rows that have the tested fields, with any values and any text; `None` if it equals this
    /// selector or its broad form. A log query keeps its stream selector.
    pub fn with_any_values(&self) -> Option<Self> {
        let conditions = self.conditions.iter().filter_map(|one| one.with_any_value(self.signal)).collect();
        let wide = Self { signal: self.signal, conditions };
        let is_new = wide != *self && self.broad().as_ref() != Some(&wide);
        (is_new && !wide.conditions.is_empty() && wide.is_valid()).then_some(wide)
    }

    /// Returns a query for the matching rows. It excludes lines with a parse error, which numeric filters
    /// would let through.
    pub fn matches(&self) -> String {
        let has_parser = self.conditions.iter().any(Condition::is_transformation);
        format!("{self}{}", if has_parser { r#" | __error__="""# } else { "" })
    }

    /// Returns a query that is above zero at each time at which the selector has matched within the preceding [`WINDOW_NS`].
    pub fn presence(&self) -> (Language, String) {
        let rows = self.matches();
        let seconds = WINDOW_NS / SECOND_NS;
        match self.signal {
            Signal::Line => (Language::LogQl, format!("sum(count_over_time({rows} [{seconds}s]))")),
            Signal::Span => (Language::TraceQl, format!("{rows} | count_over_time()")),
            Signal::Sample => (Language::PromQl, format!("count(last_over_time({rows}[{seconds}s]))")),
        }
    }

    /// Returns a query that is above zero while the counter increases; `None` if the selector names no
    /// counter.
    pub fn increase(&self) -> Option<(Language, String)> {
        let name = self.metric_name()?;
        let is_counter = model::sample::has_counter_suffix(name);
        is_counter.then(|| (Language::PromQl, format!("count({self} > {self} offset 1m)")))
    }

    fn metric_name(&self) -> Option<&str> {
        let mut matchers = self.conditions.iter().filter_map(Condition::matcher);
        let named = matchers.find(|matcher| matcher.name == METRIC_NAME && matcher.op == MatchOp::Equal)?;
        self.signal.has_series().then_some(named.value.as_str())
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let texts = |keep: &dyn Fn(&Condition) -> bool| -> Vec<String> {
            self.conditions.iter().filter(|one| keep(one)).map(Condition::to_string).collect()
        };
        match self.signal {
            Signal::Span => return write!(f, "{{ {} }}", texts(&|_| true).join(" && ")),
            Signal::Line | Signal::Sample => {}
        }
        // A name that is a keyword or has special characters must stay inside the braces.
        let name = self
            .metric_name()
            .filter(|name| matches!(promql::parse(name), Ok(Expr::Selector(plain)) if plain.name == *name));
        let matchers = texts(&|one| one.matcher().is_some() && (name.is_none() || !one.selects_metric()));
        f.write_str(name.unwrap_or(""))?;
        if !matchers.is_empty() {
            write!(f, "{{{}}}", matchers.join(", "))?;
        }
        texts(&|one| one.matcher().is_none()).iter().try_for_each(|stage| write!(f, " {stage}"))
    }
}

/// Returns the selectors of `query` and of the queries that it joins, except those inside `absent` functions.
///
/// # Errors
/// Syntax errors.
pub(super) fn all_of(language: Language, query: &str) -> Result<Vec<Selector>> {
    query::join::check(language, query)?;
    let mut found = Vec::new();
    match language {
        Language::PromQl => add_series(&promql::parse(query)?, &mut found),
        Language::LogQl => add_lines(&Plan::new(logql::parse(query)?)?, &mut found),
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
            let conditions = matchers.iter().cloned().map(Condition::Matcher).collect();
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

fn add_lines(plan: &Plan, found: &mut Vec<Selector>) {
    match plan {
        Plan::Log(log) => found.push(of_lines(log, None)),
        Plan::Table(table) => found.push(of_lines(&table.log, None)),
        Plan::Metric(plan) => {
            let ranges = plan.leaves.iter().map(|leaf| &leaf.range);
            for range in ranges.filter(|range| range.op != RangeOp::AbsentOverTime) {
                found.push(of_lines(&range.log, range.unwrap.as_ref().map(|unwrap| &*unwrap.label)));
            }
        }
    }
}

fn of_lines(log: &LogExpr, unwrapped: Option<&str>) -> Selector {
    let mut conditions: Vec<_> = log.matchers.iter().cloned().map(Condition::Matcher).collect();
    for stage in &log.stages {
        match stage {
            Stage::Join(_) | Stage::Distinct(_) | Stage::Sort(_) => {}
            Stage::LineFilter(_) | Stage::Search(_) => {
                conditions.push(Condition::LineFilter(stage.to_string()))
            }
            Stage::LabelFilter(filter) => add_label_filter(filter, &mut conditions),
            _ => conditions.push(Condition::Transformation(stage.to_string())),
        }
    }
    conditions.extend(unwrapped.map(Condition::label_exists));
    Selector { signal: Signal::Line, conditions }
}

fn add_label_filter(filter: &LabelFilter, conditions: &mut Vec<Condition>) {
    match filter {
        LabelFilter::And(left, right) => {
            [left, right].into_iter().for_each(|side| add_label_filter(side, conditions));
        }
        _ => conditions.push(Condition::LabelFilter {
            label: first_label(filter).to_owned(),
            filter: filter.to_string(),
        }),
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
    if let Some(field) = filter.fields().first() {
        conditions.push(Condition::SpanFilter { field: field.to_string(), filter: text });
    }
}
