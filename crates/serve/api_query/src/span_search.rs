//! Jaeger- and Zipkin-style trace search. A trace matches if a single span meets all conditions. Each search is translated to TraceQL.

use crate::QueryRequest;
use crate::tempo::{self, engine};
use api_common::error::{HttpError, HttpResult};
use api_common::response::json_response;
use axum::response::Response;
use base::Lease;
use base::unit::{DAY_NS, SECOND_NS};
use http::StatusCode;
use model::span::TraceId;
use model::trace::{ScopeSpans, TraceMatch};
use model::{Signal, TimeRange};
use query::traceql;
use query::traceql::parse::ast::{Attribute, Expr, Field, Intrinsic, Scope};
use query::traceql::run::{SearchRequest, SpanIds, TagsRequest};
use std::collections::BTreeSet;

/// Maximum number of traces per search. It is capped because responses contain complete traces.
const LIMIT_MAX: usize = 1500;

/// How far back to look when listing services and operations, because those requests have no time range.
const NAMES_LOOKBACK_NS: i64 = 7 * DAY_NS;

/// Label of streams with the name of the service.
const SERVICE_LABEL: &str = "resource.service.name";

/// Kinds of spans in requests and responses.
const SPAN_KINDS: [&str; 5] = ["server", "client", "producer", "consumer", "internal"];

/// Tags that stand for another field of a stored span, with that field in TraceQL.
const FIELD_TAGS: [(&str, &str); 5] = [
    ("otel.scope.name", "instrumentation:name"),
    ("otel.library.name", "instrumentation:name"),
    ("otel.scope.version", "instrumentation:version"),
    ("otel.library.version", "instrumentation:version"),
    ("otel.status_description", "statusMessage"),
];

/// Attribute with the service of Zipkin's remote endpoint.
const REMOTE_SERVICE: &str = "peer.service";

/// A set of conditions that a single span must meet.
#[derive(Debug, Default)]
pub struct SpanSearch {
    /// The conditions, as TraceQL expressions.
    conditions: Vec<String>,
}

impl SpanSearch {
    /// Requires the span to belong to the service `name`. An empty `name` adds no condition.
    #[must_use]
    pub fn service(self, name: &str) -> Self {
        self.unless_empty(name, |name| format!("{SERVICE_LABEL} = {}", quoted(name)))
    }

    /// Requires the span to be called `name`. An empty `name` adds no condition.
    #[must_use]
    pub fn name(self, name: &str) -> Self {
        self.unless_empty(name, |name| format!("name = {}", quoted(name)))
    }

    /// Requires the span's duration to lie within the given inclusive bounds.
    #[must_use]
    pub fn duration(self, min_ns: Option<i64>, max_ns: Option<i64>) -> Self {
        let min = min_ns.map(|ns| format!("duration >= {ns}ns"));
        let max = max_ns.map(|ns| format!("duration <= {ns}ns"));
        [min, max].into_iter().flatten().fold(self, Self::and)
    }

    /// Requires the span's remote endpoint to belong to the service `name`. An empty `name` adds no condition.
    #[must_use]
    pub fn remote_service(self, name: &str) -> Self {
        self.unless_empty(name, |name| format!("span.{REMOTE_SERVICE} = {}", quoted(name)))
    }

    /// Requires the tag `name` to equal `value` on the span, its process or one of its logs, as in Jaeger.
    #[must_use]
    pub fn jaeger_tag(self, name: &str, value: &str) -> Self {
        let field = match name {
            // The message of a log without an event is stored as the name of the event.
            "event" | "message" => Some("event:name"),
            "hostname" => Some("resource.host.name"),
            _ => None,
        };
        self.and(condition(&["span", "resource", "event"], field, name, value))
    }

    /// Requires the tag `name` to equal `value` on the span or its resource. Events are not searched, because Zipkin annotations have no
    /// fields.
    #[must_use]
    pub fn zipkin_tag(self, name: &str, value: &str) -> Self {
        self.and(condition(&[""], (name == "error").then_some("statusMessage"), name, value))
    }

    /// Requires the span to have a tag or an event called `name`.
    #[must_use]
    pub fn has(self, name: &str) -> Self {
        let condition = match name {
            "error" => "status = error".to_owned(),
            _ => format!("(.{0} != nil || event:name = {0})", quoted(name)),
        };
        self.and(condition)
    }

    fn and(mut self, condition: String) -> Self {
        self.conditions.push(condition);
        self
    }

    fn unless_empty(self, text: &str, condition: impl Fn(&str) -> String) -> Self {
        if text.is_empty() { self } else { self.and(condition(text)) }
    }

    /// Returns the newest traces that contain a matching span. Truncation by the server's limit is reported as missing data.
    ///
    /// # Errors
    /// Errors of the query engine; 503 if no trace is found although some may exist.
    pub async fn find(
        &self,
        request: &QueryRequest,
        range: TimeRange,
        limit: usize,
    ) -> HttpResult<Vec<TraceMatch>> {
        let query = format!("{{ {} }}", self.conditions.join(" && "));
        let Expr::Spans(pipeline) = traceql::parse(&query)?.expr else {
            return Err(HttpError::bad_request("this is no search for spans"));
        };
        let search = SearchRequest {
            tenants: request.tenants.all().to_vec(),
            pipeline,
            range,
            duration_ns: i64::MIN..=i64::MAX,
            limit: limit.min(LIMIT_MAX + 1),
            spans_per_spanset: 1,
            completeness: request.missing.completeness(),
        };
        let mut traces = engine(request).search(&search, &request.limits()).await?.traces;
        if traces.len() > LIMIT_MAX {
            traces.truncate(LIMIT_MAX);
            request.missing.completeness().report_missing(format!(
                "the search asks for {limit} traces, but returns at most {LIMIT_MAX}; lower its limit or shorten its range"
            ))?;
        }
        if traces.is_empty() {
            request.missing.require_none()?;
        }
        Ok(traces)
    }
}

/// The condition for a tag: an attribute in one of `scopes`, or the text in `field`.
fn condition(scopes: &[&str], field: Option<&str>, name: &str, value: &str) -> String {
    match (name, value) {
        ("error", "true") | ("otel.status_code", "ERROR") => return "status = error".to_owned(),
        ("otel.status_code", "OK") => return "status = ok".to_owned(),
        ("span.kind", kind) if SPAN_KINDS.contains(&kind) => return format!("kind = {value}"),
        _ => {}
    }
    let field = field.or_else(|| FIELD_TAGS.iter().find(|(tag, _)| *tag == name).map(|(_, field)| *field));
    let attributes =
        scopes.iter().map(|scope| attribute_condition(&format!("{scope}.{}", quoted(name)), value));
    let alternatives = attributes.chain(field.map(|field| format!("{field} = {}", quoted(value))));
    format!("({})", alternatives.collect::<Vec<_>>().join(" || "))
}

/// Builds the condition that the attribute `name` equals `value`. Search tags are untyped, so `500` matches both the number and the string.
fn attribute_condition(name: &str, value: &str) -> String {
    let text = quoted(value);
    // Responses show an array attribute as JSON, so a searched value may be such an array. TraceQL compares
    // single elements, so the condition requires each of them.
    if let Ok(elements) = serde_json::from_str::<Vec<serde_json::Value>>(value)
        && !elements.is_empty()
        && elements.iter().all(|one| one.is_string() || one.is_boolean() || one.is_i64() || one.is_f64())
    {
        let has =
            |one: &serde_json::Value| format!("{name} = {}", one.as_str().map_or(one.to_string(), quoted));
        return format!(
            "({name} = {text} || ({}))",
            elements.iter().map(has).collect::<Vec<_>>().join(" && ")
        );
    }
    let is_typed = value.parse::<i64>().is_ok()
        || value.parse::<bool>().is_ok()
        || (value.parse::<f64>().is_ok() && value.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.'));
    if is_typed { format!("({name} = {text} || {name} = {value})") } else { format!("{name} = {text}") }
}

/// Quotes `text` as a TraceQL string literal.
fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}

/// Whole traces with the leases on their memory.
pub struct Traces {
    span_ids: SpanIds,
    traces: Vec<Vec<ScopeSpans>>,
    leases: Vec<Lease>,
}

impl Traces {
    /// An empty list of traces whose spans will have `span_ids`.
    pub fn new(span_ids: SpanIds) -> Self {
        Self { span_ids, traces: Vec::new(), leases: Vec::new() }
    }

    /// Reads the traces that a search has found.
    ///
    /// # Errors
    /// Errors of [`Traces::add`].
    pub async fn read(request: &QueryRequest, found: &[TraceMatch], span_ids: SpanIds) -> HttpResult<Self> {
        let mut traces = Self::new(span_ids);
        for trace in found {
            let end_ns = trace.start_ns.saturating_add(trace.duration_ns).saturating_add(1);
            let near = TimeRange::new(trace.start_ns, end_ns);
            traces.add(request, trace.id, Some(near)).await?;
        }
        Ok(traces)
    }

    /// Reads a trace, if it is stored. Only times around `near` are searched if it is known.
    ///
    /// # Errors
    /// 422 for a trace that cannot be read within the limits, and errors of the query engine.
    pub async fn add(
        &mut self,
        request: &QueryRequest,
        id: TraceId,
        near: Option<TimeRange>,
    ) -> HttpResult<()> {
        let trace = tempo::trace::read(request, id, near, None, self.span_ids).await?;
        if let Some(reason) = trace.partial {
            if trace.groups.is_empty() {
                return Err(HttpError::new(StatusCode::UNPROCESSABLE_ENTITY, reason));
            }
            request.missing.completeness().report_missing(reason)?;
        }
        if !trace.groups.is_empty() {
            self.traces.push(trace.groups);
            self.leases.push(trace.memory);
        }
        Ok(())
    }

    /// Returns `self` if it contains at least one trace.
    ///
    /// # Errors
    /// 404 if it is empty.
    pub fn or_not_found(self) -> HttpResult<Self> {
        if self.traces.is_empty() {
            Err(HttpError::new(StatusCode::NOT_FOUND, "trace not found"))
        } else {
            Ok(self)
        }
    }

    /// The response that `encode` makes of the traces.
    ///
    /// # Errors
    /// Too little memory.
    pub async fn response(
        self,
        request: &QueryRequest,
        encode: impl FnOnce(&[Vec<ScopeSpans>]) -> Vec<u8> + Send + 'static,
    ) -> HttpResult<Response> {
        let Self { traces, leases, .. } = self;
        let bytes = leases.iter().map(Lease::bytes).sum();
        let reply = request.encode(bytes, move || encode(&traces)).await?;
        drop(leases);
        Ok(json_response(reply))
    }
}

fn names_range(request: &QueryRequest) -> TimeRange {
    TimeRange::new(request.now_ns - NAMES_LOOKBACK_NS, request.now_ns + SECOND_NS)
}

/// Names of all services, sorted.
///
/// # Errors
/// Errors of the query engine.
pub async fn services(request: &QueryRequest) -> HttpResult<Vec<String>> {
    let mut names = request.label_values(Signal::Span, names_range(request), &[], SERVICE_LABEL).await?;
    names.sort_unstable();
    Ok(names)
}

/// Names of the spans of `service`, sorted.
///
/// # Errors
/// Errors of the query engine.
pub async fn span_names(
    request: &QueryRequest,
    service: &str,
    kind: Option<&str>,
) -> HttpResult<Vec<String>> {
    let kind = kind.map(|kind| format!(" && kind = {kind}")).unwrap_or_default();
    span_values(request, service, &kind, &Field::Intrinsic(Intrinsic::Name)).await
}

/// Names of the services that the spans of `service` have as their remote endpoint, sorted.
///
/// # Errors
/// Errors of the query engine.
pub async fn remote_services(request: &QueryRequest, service: &str) -> HttpResult<Vec<String>> {
    let field = Field::Attribute(Attribute { scope: Scope::Span, name: REMOTE_SERVICE.to_owned() });
    span_values(request, service, "", &field).await
}

/// Sorted values of `field` in the spans of `service`. `conditions` is empty or begins with `&&`.
async fn span_values(
    request: &QueryRequest,
    service: &str,
    conditions: &str,
    field: &Field,
) -> HttpResult<Vec<String>> {
    let tags = TagsRequest {
        tenants: request.tenants.all().to_vec(),
        range: names_range(request),
        query: format!("{{ {SERVICE_LABEL} = {}{conditions} }}", quoted(service)),
        limit: 0,
        completeness: request.missing.completeness(),
    };
    let (values, _) = engine(request).tag_values(&tags, field, &request.limits()).await?;
    let names: BTreeSet<String> = values.into_iter().map(|(_, name)| name).collect();
    Ok(names.into_iter().collect())
}

/// Names of the spans of `service` with their kinds, by kind. An empty `kind` means all.
///
/// # Errors
/// Errors of the query engine.
pub async fn span_names_by_kind(
    request: &QueryRequest,
    service: &str,
    kind: &str,
) -> HttpResult<Vec<(&'static str, Vec<String>)>> {
    let mut names = Vec::new();
    for other in SPAN_KINDS.into_iter().filter(|other| kind.is_empty() || *other == kind) {
        names.push((other, span_names(request, service, Some(other)).await?));
    }
    Ok(names)
}
