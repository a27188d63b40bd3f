//! Queries that find the occurrences of a group.

use crate::Query;
use crate::services::Condition;
use exceptions::{ErrorAttributes, Exception, FailedRequest, PLACEHOLDER, cut, pattern_of};
use model::labels::GoQuoted;
use model::{DETECTED_LEVEL, LabelsRef, Signal};

const LITERAL_BYTES_MAX: usize = 80;
const DATABASE_LITERALS_MAX: usize = 2;

/// Returns the start of every query, up to the point where further stream conditions are inserted.
fn opening(signal: Signal, service: &str) -> String {
    format!("{{{}={}", crate::context::service_label(signal), GoQuoted(service))
}

fn condition_text(signal: Signal, condition: &Condition<'_>) -> String {
    match signal {
        Signal::Line | Signal::Sample => matcher_text(condition),
        Signal::Span => span_filter_text(condition),
    }
}

/// The condition as the continuation of a TraceQL filter, such as ` && resource.k8s.namespace.name="shop"`.
fn span_filter_text((label, values): &Condition<'_>) -> String {
    let test = |value: &&str| match *value {
        "" => format!("{label}=nil"),
        value => format!("{label}={}", GoQuoted(value)),
    };
    let tests = Vec::from_iter(values.iter().map(test)).join(" || ");
    if values.len() == 1 { format!(" && {tests}") } else { format!(" && ({tests})") }
}

/// The condition as the continuation of a stream selector, such as `, namespace="shop"`.
fn matcher_text((label, values): &Condition<'_>) -> String {
    if let (Some(value), 1) = (values.first(), values.len()) {
        return format!(", {label}={}", GoQuoted(value));
    }
    let escaped = Vec::from_iter(values.iter().map(|value| regex_syntax::escape(value)));
    format!(", {label}=~{}", GoQuoted(&escaped.join("|")))
}

/// Adds `conditions` to a query that [`of_line`] or [`of_event`] has made for `service`.
pub fn narrow(query: &mut Query, signal: Signal, service: &str, conditions: &[Condition<'_>]) {
    let opening = opening(signal, service);
    if let Some(rest) = query.text.strip_prefix(&opening) {
        let conditions: String = conditions.iter().map(|one| condition_text(signal, one)).collect();
        query.text = opening + &conditions + rest;
    }
}

/// Returns the selector for `service`'s log streams that meet `conditions`.
pub fn log_selector(service: &str, conditions: &[Condition<'_>]) -> String {
    let conditions: String = conditions.iter().map(|one| condition_text(Signal::Line, one)).collect();
    opening(Signal::Line, service) + &conditions + "}"
}

/// Builds the query for a log line. It filters only by the parts of `exception` that occur literally in the line, so it finds at least this
/// line.
pub fn of_line(service: &str, exception: &Exception, line: &str, metadata: LabelsRef<'_>) -> Query {
    let mut text = log_selector(service, &[]);
    if let Some(request) = &exception.request {
        return Query { language: "logql", text: text + &request_stages(request) };
    }
    let function = own_function(exception);
    let literal = longest_literal(&exception.message);
    let kind = exception.kind.as_str();
    let parts = if function.is_empty() || kind.is_empty() { [kind, &literal] } else { [kind, function] };
    let mut filters = String::new();
    let attributes = ErrorAttributes::new(metadata.iter());
    let error = attributes.error.0;
    let reasons = database_literals(exception);
    // A part that is in the error's metadata becomes a label filter, which is collected in `filters`. A part
    // that is in the line becomes a line filter, which goes directly into `text`.
    for part in parts.into_iter().chain(reasons.iter().map(String::as_str)).filter(|part| !part.is_empty()) {
        let names = [attributes.kind.0, error, attributes.stack_trace.0];
        match names
            .iter()
            .find_map(|name| Some((name, metadata.get(name).filter(|value| value.contains(part))?)))
        {
            Some((name, value)) if value == part => filters += &format!(" | {name}={}", GoQuoted(part)),
            Some((name, _)) => filters += &format!(" | {name}=~{}", GoQuoted(&containing(part))),
            None if line.contains(part) => text += &format!(" |= {}", GoQuoted(part)),
            // The message was put together from several fields.
            None => {
                for piece in part.split(": ").filter(|piece| !piece.is_empty()) {
                    if line.contains(piece) {
                        text += &format!(" |= {}", GoQuoted(piece));
                    } else if metadata.get(error).is_some_and(|value| value.contains(piece)) {
                        filters += &format!(" | {error}=~{}", GoQuoted(&containing(piece)));
                    }
                }
            }
        }
    }
    if let Some(level) = metadata.get(DETECTED_LEVEL).filter(|_| kind.is_empty()) {
        filters += &format!(" | {DETECTED_LEVEL}={}", GoQuoted(level));
    }
    Query { language: "logql", text: text + &filters }
}

/// The stages that find the lines of `request` in an access log.
fn request_stages(request: &FailedRequest) -> String {
    let FailedRequest { method, route_pattern, status } = request;
    let mut stages = format!(r#" |= "{status}" | parse | status="{status}""#);
    if !method.is_empty() {
        stages += &format!(" | method={}", GoQuoted(method));
    }
    if route_pattern.contains(PLACEHOLDER) {
        let pieces = Vec::from_iter(route_pattern.split(PLACEHOLDER).map(regex_syntax::escape));
        stages += &format!(" | route=~{}", GoQuoted(&pieces.join(".*")));
    } else if !route_pattern.is_empty() {
        stages += &format!(" | route={}", GoQuoted(route_pattern));
    }
    stages
}

/// Builds the TraceQL query for an exception event. `kind` and `message` are the attributes of the event.
pub fn of_event(service: &str, exception: &Exception, kind: &str, message: &str) -> Query {
    let mut text = opening(Signal::Span, service);
    let function = own_function(exception);
    let literal = longest_literal(message);
    if !kind.is_empty() {
        text += &format!(" && event.exception.type={}", GoQuoted(cut(kind, 400)));
    }
    if !function.is_empty() {
        text += &format!(" && event.exception.stacktrace=~{}", GoQuoted(&containing(function)));
    } else if !literal.is_empty() {
        text += &format!(" && event.exception.message=~{}", GoQuoted(&containing(&literal)));
    } else if kind.is_empty() {
        text += r#" && event:name="exception""#;
    }
    for reason in database_literals(exception).iter().filter(|reason| message.contains(*reason)) {
        text += &format!(" && event.exception.message=~{}", GoQuoted(&containing(reason)));
    }
    Query { language: "traceql", text: text + "}" }
}

/// Returns the function of the top frame without trailing digits; empty if that frame is library code.
fn own_function(exception: &Exception) -> &str {
    let function =
        exception.top_frame().filter(|frame| !frame.is_library).map_or("", |frame| &frame.function);
    // Generated numbers differ between releases.
    function.trim_end_matches(|c: char| c.is_ascii_digit())
}

/// Returns the longest constant part of `message` between its variable values, cut to `LITERAL_BYTES_MAX`.
fn longest_literal(message: &str) -> String {
    let pattern = pattern_of(message);
    let longest = pattern.split(PLACEHOLDER).map(str::trim).max_by_key(|piece| piece.len());
    cut(longest.unwrap_or(""), LITERAL_BYTES_MAX).to_owned()
}

/// Returns the last constant parts of a database message. They tell the errors of one driver apart, which
/// share their frames and their first words.
fn database_literals(exception: &Exception) -> Vec<String> {
    let pattern = exception.database_pattern().unwrap_or_default();
    let pieces =
        pattern.rsplit(PLACEHOLDER).map(str::trim).filter(|piece| piece.contains(char::is_alphabetic));
    pieces.take(DATABASE_LITERALS_MAX).map(|piece| cut(piece, 4 * LITERAL_BYTES_MAX).to_owned()).collect()
}

fn containing(literal: &str) -> String {
    format!("(?s).*{}.*", regex_syntax::escape(literal))
}
