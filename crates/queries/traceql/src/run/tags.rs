//! Lists of tags: names of attributes, and the values of one field.
//!
//! Attributes of resources and instrumentation scopes are labels of streams, so they are listed without
//! reading rows. Span, event and link attributes come from the pages' dictionaries. Only a condition needs
//! the spans themselves.

use super::fetch::{PrefilteredRun, SpanFetcher, SpanRun};
use super::needed_columns::NeededColumns;
use super::pipeline::{OriginSpan, Trace, Value};
use super::run_filter::{Decisive, RunFilter};
use super::{TraceEngine, TraceQueryStats};
use base::{Lease, Result};
use hashbrown::HashSet;
use limits::Limits;
use model::span::{Attributes, Origin};
use model::{
    BoxFuture, Completeness, Signal, SpanColumns, SpanRef, SpanRows, StreamQuery, Tenant, TimeRange,
};
use query_shared::go;
use std::collections::BTreeSet;
use std::sync::Arc;
use traceql_syntax::ast::{Attribute, Field, FieldExpr, Intrinsic, Scope, SpanKind, Status};
use traceql_syntax::lenient;
use traceql_syntax::prefilter::{self, Prefilter};

/// Names of tags in each scope.
pub type TagNames = Vec<(TagScope, Vec<String>)>;

/// Maximum number of names per scope in the result. One extra name is collected, to detect that the limit was
/// exceeded.
const NAMES_MAX: usize = 10_000;

/// Estimated memory of a decoded origin for each byte of its labels.
const ORIGIN_BYTES_PER_LABEL_BYTE: u64 = 6;

/// Scope of an attribute.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TagScope {
    /// Attributes of the resource.
    Resource,
    /// Attributes of the span.
    Span,
    /// Attributes of events.
    Event,
    /// Attributes of links.
    Link,
    /// Attributes of the instrumentation scope.
    Instrumentation,
}

impl TagScope {
    /// All scopes, in the order of responses.
    pub const ALL: [Self; 5] = [Self::Resource, Self::Span, Self::Event, Self::Link, Self::Instrumentation];

    /// Name of the scope in requests and responses.
    pub fn name(self) -> &'static str {
        match self {
            Self::Resource => "resource",
            Self::Span => "span",
            Self::Event => "event",
            Self::Link => "link",
            Self::Instrumentation => "instrumentation",
        }
    }

    /// Whether attributes of this scope are labels of streams.
    fn is_stored_in_streams(self) -> bool {
        matches!(self, Self::Resource | Self::Instrumentation)
    }
}

/// Selection of the spans whose tags are listed.
#[derive(Clone, Debug)]
pub struct TagsRequest {
    /// Tenants whose spans are read.
    pub tenants: Vec<Tenant>,
    /// Time range in which the spans must start.
    pub range: TimeRange,
    /// TraceQL query, which may be unfinished. Spans must fulfil the condition that [`lenient::condition`] finds in it,
    /// except for its parts that depend on other spans of their trace.
    pub query: String,
    /// Maximum number of names or values in the result; 0 means no limit.
    pub limit: usize,
    /// Receives the reason if names or values are omitted before `limit` is reached.
    pub completeness: Completeness,
}

/// Values of a tag as pairs of type and text.
pub type TagValues = BTreeSet<(&'static str, String)>;

impl TraceEngine {
    /// Lists the names of attributes in each of `scopes`.
    ///
    /// # Errors
    /// Errors of the store; [`base::ErrorKind::Limit`] beyond `max_query_memory`.
    pub fn tag_names<'a>(
        &'a self,
        request: &'a TagsRequest,
        scopes: &'a [TagScope],
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<(TagNames, TraceQueryStats)>> {
        Box::pin(async move {
            let fetcher = self.fetcher(&request.tenants, limits);
            let mut names: Vec<_> = scopes.iter().map(|scope| (*scope, BTreeSet::new())).collect();
            let condition = span_condition(&request.query);
            if condition.is_none() && scopes.iter().any(|scope| scope.is_stored_in_streams()) {
                let (origins, _lease) = origins(&fetcher, request.range).await?;
                for origin in origins {
                    names.iter_mut().for_each(|(scope, names)| add_origin_names(*scope, &origin, names));
                }
            }
            if condition.is_some() || !scopes.iter().all(|scope| scope.is_stored_in_streams()) {
                let has_details =
                    scopes.iter().any(|scope| matches!(scope, TagScope::Event | TagScope::Link));
                let columns = match condition {
                    Some(_) => NeededColumns::all(),
                    None => NeededColumns::attribute_names(has_details),
                };
                let visit = |run: &SpanRun, rows: &[u32]| {
                    for (scope, names) in &mut names {
                        add_origin_names(*scope, &run.origin, names);
                        add_span_names(*scope, &run.spans, rows, names);
                    }
                    true
                };
                visit_spans(&fetcher, request.range, condition.as_ref(), columns, visit).await?;
            }
            let wanted = if request.limit == 0 { usize::MAX } else { request.limit };
            for (scope, _) in names.iter().filter(|(_, names)| names.len().min(wanted) > NAMES_MAX) {
                request.completeness.report_missing(format!(
                    "only {NAMES_MAX} names of {} attributes are listed; choose a shorter time range, or add a condition",
                    scope.name()
                ))?;
            }
            let limit = wanted.min(NAMES_MAX);
            let names =
                names.into_iter().map(|(scope, names)| (scope, names.into_iter().take(limit).collect()));
            Ok((names.collect(), fetcher.stats()))
        })
    }

    /// Lists the values of `field`, at most `max_bytes_per_tag_values_query` bytes of text.
    ///
    /// # Errors
    /// See [`TraceEngine::tag_names`].
    pub fn tag_values<'a>(
        &'a self,
        request: &'a TagsRequest,
        field: &'a Field,
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<(TagValues, TraceQueryStats)>> {
        Box::pin(async move {
            let fetcher = self.fetcher(&request.tenants, limits);
            if let Some(keywords) = keywords(field) {
                let values = keywords.into_iter().map(|keyword| ("keyword", keyword.to_owned()));
                return Ok((values.collect(), fetcher.stats()));
            }
            let max_bytes = usize::try_from(limits.max_bytes_per_tag_values_query.0).unwrap_or(usize::MAX);
            let mut values = BoundedTagValues {
                values: TagValues::new(),
                free_bytes: if max_bytes == 0 { usize::MAX } else { max_bytes },
                limit: if request.limit == 0 { usize::MAX } else { request.limit },
                exceeds_bytes: false,
            };
            let condition = span_condition(&request.query);
            if condition.is_none() && can_be_in_streams(field) {
                let (origins, _lease) = origins(&fetcher, request.range).await?;
                // These values depend only on the origin, so the field is evaluated on a dummy span.
                let any_span = SpanColumns { starts_ns: Arc::new(vec![0]), ..SpanColumns::default() };
                for origin in origins {
                    if !values.add_field(field, &origin, &any_span, &[0]) {
                        break;
                    }
                }
            }
            if condition.is_some() || !is_only_in_streams(field) {
                let fields: Vec<Field> =
                    condition.iter().flat_map(FieldExpr::fields).chain([field.clone()]).collect();
                let columns = if condition.is_none() && is_in_dictionaries(field) {
                    NeededColumns::of(&fields).with_distinct_values()
                } else {
                    NeededColumns::of(&fields).with_relations()
                };
                let visit = |run: &SpanRun, rows: &[u32]| {
                    values.add_field(field, &run.origin, &run.spans.columns, rows)
                };
                visit_spans(&fetcher, request.range, condition.as_ref(), columns, visit).await?;
            }
            if values.exceeds_bytes {
                request.completeness.report_missing(format!(
                    "only {} values of {field} are listed, because the rest exceeds max_bytes_per_tag_values_query ({}); \
                     raise the limit, choose a shorter time range, or add a condition",
                    values.values.len(),
                    limits.max_bytes_per_tag_values_query
                ))?;
            }
            Ok((values.values, fetcher.stats()))
        })
    }
}

/// Extracts the per-span condition from a possibly unfinished query. Returns `None` if all spans qualify.
fn span_condition(query: &str) -> Option<FieldExpr> {
    prefilter::span_local_part(&lenient::condition(query)?)
}

/// Returns the fixed list of values of a field that is listed without reading spans, or `None` for any other
/// field.
fn keywords(field: &Field) -> Option<Vec<&'static str>> {
    match field {
        Field::Intrinsic(Intrinsic::Status) => Some(Status::ALL.iter().map(|status| status.text()).collect()),
        Field::Intrinsic(Intrinsic::Kind) => Some(SpanKind::ALL.iter().map(|kind| kind.text()).collect()),
        // A list of durations is of no use to users, and the other numeric fields would need whole traces.
        Field::Intrinsic(
            Intrinsic::Duration
            | Intrinsic::TraceDuration
            | Intrinsic::NestedSetLeft
            | Intrinsic::NestedSetRight
            | Intrinsic::NestedSetParent
            | Intrinsic::ChildCount,
        ) => Some(Vec::new()),
        _ => None,
    }
}

/// Formats a float so that a query would not parse it as an integer, for example `1.0` instead of `1`.
fn float_text(number: f64) -> String {
    let text = go::format_g(number);
    if text.parse::<i64>().is_ok() { text + ".0" } else { text }
}

fn is_only_in_streams(field: &Field) -> bool {
    match field {
        Field::Attribute(attribute) => matches!(attribute.scope, Scope::Resource | Scope::Instrumentation),
        Field::Intrinsic(intrinsic) => {
            matches!(intrinsic, Intrinsic::InstrumentationName | Intrinsic::InstrumentationVersion)
        }
    }
}

fn can_be_in_streams(field: &Field) -> bool {
    is_only_in_streams(field) || matches!(field, Field::Attribute(Attribute { scope: Scope::Any, .. }))
}

/// Whether the distinct values of `field` in a page can be listed without its spans.
fn is_in_dictionaries(field: &Field) -> bool {
    match field {
        Field::Attribute(_) => true,
        Field::Intrinsic(intrinsic) => matches!(
            intrinsic,
            Intrinsic::Name
                | Intrinsic::StatusMessage
                | Intrinsic::EventName
                | Intrinsic::EventTimeSinceStart
                | Intrinsic::LinkTraceId
                | Intrinsic::LinkSpanId
        ),
    }
}

/// Origins of all streams with spans in `range`, with the lease on their memory.
async fn origins(fetcher: &SpanFetcher<'_>, range: TimeRange) -> Result<(Vec<Origin>, Lease)> {
    let mut origins = Vec::new();
    let mut lease = fetcher.budget.lease(0)?;
    for tenant in fetcher.tenants {
        let query = StreamQuery::new(tenant.clone(), Signal::Span, range, fetcher.budget.clone());
        let streams = fetcher.select.streams(query).await?;
        let label_bytes = streams.iter().map(|stats| stats.stream.labels.bytes().len() as u64).sum::<u64>();
        lease.grow(label_bytes * ORIGIN_BYTES_PER_LABEL_BYTE)?;
        origins.extend(streams.iter().map(|stats| Origin::from_labels(stats.stream.labels.as_ref())));
    }
    Ok((origins, lease))
}

/// Calls `visit` with the spans in `range` that fulfil `condition`, newest first, until it returns false.
async fn visit_spans(
    fetcher: &SpanFetcher<'_>,
    range: TimeRange,
    condition: Option<&FieldExpr>,
    columns: NeededColumns,
    mut visit: impl FnMut(&SpanRun, &[u32]) -> bool,
) -> Result<()> {
    let prefilters = condition.map_or_else(|| vec![Prefilter::default()], prefilter::filter_prefilters);
    let filter = condition.map(|condition| Arc::new(RunFilter::new(condition)));
    let mut runs = fetcher.prefiltered_runs(&prefilters, range, &columns, None);
    loop {
        let ready = fetcher.next_runs(&mut runs).await?;
        let filter = filter.clone();
        if ready.is_empty() {
            return Ok(());
        }
        let is_short = filter.is_none();
        let with_rows = move || {
            let mut tester = filter.as_deref().map(RunFilter::tester);
            let with_rows = |prefiltered: PrefilteredRun| {
                let all = || prefiltered.run.spans.range.clone().map(|row| row as u32).collect();
                let rows: Vec<u32> = tester.as_mut().map_or_else(all, |tester| tester.rows(&prefiltered.run));
                (prefiltered, rows)
            };
            ready.into_iter().map(with_rows).collect::<Vec<_>>()
        };
        let ready = fetcher.pool.run_unless_short(is_short, with_rows).await?;
        if !ready.iter().all(|(prefiltered, rows)| rows.is_empty() || visit(&prefiltered.run, rows)) {
            return Ok(());
        }
    }
}

fn add_names(attributes: &Attributes, names: &mut BTreeSet<String>) {
    for (name, _) in attributes {
        if names.len() <= NAMES_MAX && !name.is_empty() && !names.contains(name) {
            names.insert(name.clone());
        }
    }
}

fn add_origin_names(scope: TagScope, origin: &Origin, names: &mut BTreeSet<String>) {
    match scope {
        TagScope::Resource => add_names(&origin.resource.attributes, names),
        TagScope::Instrumentation => add_names(&origin.scope.attributes, names),
        TagScope::Span | TagScope::Event | TagScope::Link => {}
    }
}

fn add_span_names(scope: TagScope, spans: &SpanRows, rows: &[u32], names: &mut BTreeSet<String>) {
    let rows = rows.iter().map(|row| *row as usize);
    if scope == TagScope::Span {
        for name in spans.columns.attributes.names(&rows) {
            if names.len() <= NAMES_MAX && !name.is_empty() && !names.contains(&*name) {
                names.insert(name.into_owned());
            }
        }
        return;
    }
    for details in rows.filter_map(|row| SpanRef::new(&spans.columns, row).details()) {
        match scope {
            TagScope::Event => details.events.iter().for_each(|event| add_names(&event.attributes, names)),
            TagScope::Link => details.links.iter().for_each(|link| add_names(&link.attributes, names)),
            TagScope::Span | TagScope::Resource | TagScope::Instrumentation => {}
        }
    }
}

/// Set of values with a limit on their number and size.
struct BoundedTagValues {
    values: TagValues,
    /// Bytes of text that still fit.
    free_bytes: usize,
    limit: usize,
    /// Whether a value was left out because of its bytes.
    exceeds_bytes: bool,
}

impl BoundedTagValues {
    /// Adds a value. Returns false if it does not fit.
    fn add(&mut self, value_type: &'static str, text: String) -> bool {
        if self.values.len() >= self.limit {
            return false;
        }
        let bytes = text.len();
        let value = (value_type, text);
        if bytes > self.free_bytes {
            self.exceeds_bytes |= !self.values.contains(&value);
            return !self.exceeds_bytes;
        }
        if self.values.insert(value) {
            self.free_bytes -= bytes;
        }
        true
    }

    /// Adds the values of `field` for `rows` of an origin. Returns false if one does not fit.
    fn add_field(&mut self, field: &Field, origin: &Origin, columns: &SpanColumns, rows: &[u32]) -> bool {
        // The root of the trace is only known if the span itself is the root.
        let is_of_root = matches!(field, Field::Intrinsic(Intrinsic::RootName | Intrinsic::RootServiceName));
        let decisive = if is_of_root { Decisive::Span } else { Decisive::of_field(field) };
        let mut known_forms = vec![false; columns.forms.values.len()];
        let own_attribute = match field {
            Field::Attribute(Attribute { scope: Scope::Span | Scope::Any, name }) => Some(name),
            _ => None,
        };
        let mut known_texts = HashSet::new();
        // Skip rows whose value must equal that of an earlier row, because they have the same form or
        // attribute text.
        let mut is_new = |row: usize| match decisive {
            Decisive::Span => {
                own_attribute.is_none_or(|name| known_texts.insert(columns.attributes.get(row, name)))
            }
            Decisive::Origin => true,
            Decisive::Form => {
                let form = columns.forms.numbers.get(row).map_or(usize::MAX, |form| *form as usize);
                known_forms.get_mut(form).is_some_and(|is_known| !std::mem::replace(is_known, true))
            }
        };
        let rows = if decisive == Decisive::Origin { rows.get(..1).unwrap_or(rows) } else { rows };
        rows.iter().map(|row| *row as usize).filter(|row| is_new(*row)).all(|row| {
            let spans = [OriginSpan { span: SpanRef::new(columns, row), origin }];
            if is_of_root && spans[0].span.parent_id() != [0; 8] {
                return true;
            }
            let trace = Trace::new(&spans);
            trace.values(field, 0).all(|value| self.add_value(value))
        })
    }

    fn add_value(&mut self, value: Value<'_>) -> bool {
        match value {
            Value::Nil | Value::Opaque => true,
            Value::Int(number) => self.add("int", number.to_string()),
            Value::Float(number) => self.add("float", float_text(number)),
            Value::Duration(ns) => self.add("duration", base::unit::go_duration_text(ns)),
            Value::Bool(flag) => self.add("bool", flag.to_string()),
            Value::Text(text) => text.is_empty() || self.add("string", text.into_owned()),
            Value::Status(status) => self.add("keyword", status.text().to_owned()),
            Value::Kind(kind) => self.add("keyword", kind.text().to_owned()),
            Value::Array(values) => values.into_iter().all(|value| self.add_value(value)),
        }
    }
}
