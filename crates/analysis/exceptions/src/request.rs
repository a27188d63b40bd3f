//! Failed requests in access logs. Such a line has no message, so its method, route and status take the place of one.

use crate::fields::Fields;
use crate::{Exception, MESSAGE_BYTES_MAX, NAME_BYTES_MAX, cut, message, pattern_of};
use logline::{Certainty, Format, LevelReader, Line, route};
use model::LabelsRef;
use model::log_fields::{ERROR, MESSAGE};
use model::log_level::LogLevel;

/// A request that a server has answered with a status of 500 or more, without telling why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailedRequest {
    /// Empty if the line lacks it.
    pub method: String,
    /// The route, with [`crate::PLACEHOLDER`] for a part that varies although it is no id. Empty if the line lacks it.
    pub route_pattern: String,
    pub status: u16,
}

/// The error of `line`, if it is the entry of a failed request in an access log.
pub(crate) fn error_of(line: &Line<'_>, fields: Option<&Fields>) -> Option<Exception> {
    let request = line.request(LabelsRef::EMPTY).filter(|request| request.outcome() == LogLevel::Error)?;
    let status = request.status?;
    let text = |bytes: &[u8]| cut(&String::from_utf8_lossy(bytes), NAME_BYTES_MAX).to_owned();
    let method = text(&request.method);
    let has_error = fields.is_some_and(|fields| !fields.first(ERROR).is_empty());
    let is_certain = matches!(request.certainty, Certainty::Request | Certainty::Outbound);
    if has_error || !is_certain || has_own_message(line, fields, &method) {
        return None;
    }
    if let Some(message) = reason_of_gin(line) {
        return Some(Exception { message, ..Exception::default() });
    }
    let route = text(&request.route());
    let message = format!("{method} {route} answered {status}").trim_start().to_owned();
    // A pattern ends at the first member of a collection, which would join `/users/{id}` and `/users/{id}/orders`.
    let route_pattern = if route.contains(route::ID) { route } else { pattern_of(&route) };
    let request = Some(FailedRequest { method, route_pattern, status });
    Some(Exception { message, request, ..Exception::default() })
}

/// Whether the application has logged an error in its own words, and only mentions the request.
fn has_own_message(line: &Line<'_>, fields: Option<&Fields>, method: &str) -> bool {
    if !LevelReader::standard().read(line.text()).is_some_and(|found| found.source.is_stated()) {
        return false;
    }
    let message = fields.map_or_else(|| message::of_line(line), |fields| fields.first(MESSAGE).to_owned());
    let is_request = match line.format() {
        // Its message begins with the status.
        Format::Access("tornado") => true,
        Format::Access(_) if message.contains(" HTTP/") => true,
        _ => !method.is_empty() && message.trim_start_matches("HTTP ").starts_with(method),
    };
    // Middleware writes the same words for each request, such as Caddy's "handled request".
    let is_generic = message.split(' ').count() <= 2 && message.to_ascii_lowercase().contains("request");
    !(message.is_empty() || is_request || is_generic)
}

/// The error that Gin appends to the line of a request, as in `Error #01: no stock`.
fn reason_of_gin(line: &Line<'_>) -> Option<String> {
    let text = String::from_utf8_lossy(line.text());
    let (_, reason) = text.lines().nth(1)?.strip_prefix("Error #")?.split_once(": ")?;
    Some(cut(reason, MESSAGE_BYTES_MAX).to_owned())
}
