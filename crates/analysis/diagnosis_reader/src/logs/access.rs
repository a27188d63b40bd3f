//! Reads the request of a log line, and writes the LogQL that finds such lines.

mod fields;
pub mod route;

use fields::Fields;
use logline::{Certainty, Duration, Format, GRPC_FAILURES, LevelReader, LevelSource, Line, Request, Unit};
use model::LabelsRef;
use model::labels::GoQuoted;
use model::log_level::LogLevel;

/// Longest line that is parsed. Longer ones are dumps and stack traces.
const LINE_BYTES_MAX: usize = 16 << 10;
/// Longest name of a method of gRPC.
const GRPC_METHOD_BYTES_MAX: usize = 64;
/// The field in which `| parse` gives the duration of a request if its unit is known.
const SECONDS_LABEL: &str = "duration_s";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    Success,
    ClientError,
    Failure,
}

/// A prefilter that matches all failed requests of a layout and few other lines.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FailureSign {
    /// The metadata to test; `None` for the line itself.
    pub label: Option<String>,
    pub expression: String,
}

/// The labels under which a query finds the parts of a request behind `| parse`. Those that the line lacks are empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Layout {
    status_label: String,
    /// Whether that label has a code of gRPC instead of a status of HTTP.
    is_grpc: bool,
    duration_label: String,
    /// Whether the values of that label name their unit, as `1.5ms` does.
    has_written_unit: bool,
    path_label: String,
    /// Whether the label `route` has the route, so that no expression for paths is needed.
    has_route: bool,
    /// The unit of the durations, if anything tells it.
    pub unit: Option<Unit>,
    pub failure_sign: Option<FailureSign>,
}

/// A request, as its log line describes it.
#[derive(Clone, Debug, PartialEq)]
pub struct AccessLine {
    pub certainty: Certainty,
    pub outcome: Outcome,
    /// Whether the line only records the request: its level is that of its status, and it gives no reason for a failure.
    pub is_plain: bool,
    /// In the unit of the layout.
    pub duration: Option<f64>,
    /// Method and path, with ids replaced by a placeholder. It may be empty.
    pub route: String,
    /// The name and the address of the server to which a proxy has passed the request. Either may be empty.
    pub upstream: [String; 2],
    pub layout: Layout,
}

impl AccessLine {
    /// Returns `None` if the line describes no request.
    pub fn parse(body: &[u8], metadata: LabelsRef<'_>) -> Option<Self> {
        if body.len() > LINE_BYTES_MAX {
            return None;
        }
        let line = Line::parse(body);
        let request = line.request(metadata)?;
        let fields = Fields::of(&line, metadata, &request.route());
        let outcome = match request.outcome() {
            LogLevel::Error => Outcome::Failure,
            LogLevel::Warn => Outcome::ClientError,
            _ => Outcome::Success,
        };
        let has_level_of_status =
            LevelReader::standard().read(body).is_some_and(|found| found.source == LevelSource::Status);
        // Gin writes the error below the line of its request.
        let has_further_lines =
            matches!(line.format(), Format::Access(_)) && body.trim_ascii().contains(&b'\n');
        let has_reason = outcome == Outcome::Failure && (fields.has_error || has_further_lines);
        let duration = request.latency().map(|own| if fields.has_seconds { in_seconds(own) } else { own });
        Some(Self {
            certainty: request.certainty,
            outcome,
            is_plain: has_level_of_status && !has_reason,
            duration: duration.map(|own| own.number),
            route: operation(&request),
            upstream: [&request.upstream, &request.address]
                .map(|name| String::from_utf8_lossy(name).into_owned()),
            layout: Layout::new(fields, duration.and_then(|own| own.unit), body),
        })
    }
}

fn in_seconds(duration: Duration) -> Duration {
    duration.seconds().map_or(duration, |number| Duration { number, unit: Some(Unit::Seconds) })
}

/// The method and the route of `request`, or its method of gRPC. It is empty without a route.
fn operation(request: &Request<'_>) -> String {
    let route = request.route();
    let route = String::from_utf8_lossy(&route);
    if !request.grpc_code.is_empty() {
        exceptions::cut(&route, GRPC_METHOD_BYTES_MAX).to_owned()
    } else if route.is_empty() || request.method.is_empty() {
        route.into_owned()
    } else {
        format!("{} {route}", String::from_utf8_lossy(&request.method))
    }
}

/// A regular expression for the statuses that mean a failure.
fn failures(is_grpc: bool) -> String {
    if is_grpc { String::from_utf8_lossy(&GRPC_FAILURES.join(&b'|')).into_owned() } else { "5..".to_owned() }
}

impl Layout {
    fn new(fields: Fields, unit: Option<Unit>, body: &[u8]) -> Self {
        let is_grpc = fields.status.is_none() && fields.grpc_code.is_some();
        let has_route = fields.has_route && fields.grpc_code.is_none();
        let status = fields.status.or(fields.grpc_code);
        let failure_sign = status.as_ref().map(|status| status.sign(&failures(is_grpc), body));
        let duration = fields.duration.filter(|_| !fields.has_seconds);
        let has_written_unit = duration.as_ref().is_some_and(|own| own.value.parse::<f64>().is_err());
        Self {
            status_label: status.map(|own| own.label).unwrap_or_default(),
            is_grpc,
            duration_label: duration.map_or_else(|| SECONDS_LABEL.to_owned(), |own| own.label),
            has_written_unit,
            path_label: fields.route.or(fields.path).map(|own| own.label).unwrap_or_default(),
            has_route,
            unit,
            failure_sign,
        }
    }

    /// Returns a LogQL query for the lines of the route in `operation`, or of all routes if it has none.
    fn lines(&self, selector: &str, operation: &str) -> String {
        let filter = match operation.find('/').map(|start| &operation[start..]) {
            Some(own) if self.has_route => route::filter(own),
            Some(own) if !self.path_label.is_empty() => route::path_filter(&self.path_label, own),
            _ => String::new(),
        };
        format!("{selector} | parse{filter}")
    }

    fn status_query(&self, selector: &str, operation: &str, statuses: &str) -> Option<String> {
        let label = Some(&self.status_label).filter(|label| !label.is_empty())?;
        Some(format!("{} | {label}=~{}", self.lines(selector, operation), GoQuoted(statuses)))
    }

    /// A query for the lines of failed requests, if the layout has a status.
    pub fn failures_query(&self, selector: &str, operation: &str) -> Option<String> {
        self.status_query(selector, operation, &failures(self.is_grpc))
    }

    /// Returns a query for the lines of requests with a 4xx status, if the layout has an HTTP status.
    pub fn rejections_query(&self, selector: &str, operation: &str) -> Option<String> {
        self.status_query(selector, operation, "4..").filter(|_| !self.is_grpc)
    }

    /// A query for the mean duration in seconds. `unit` replaces that of the layout, which may be unknown.
    pub fn durations_query(&self, selector: &str, operation: &str, unit: Unit) -> String {
        let lines = self.lines(selector, operation);
        let label = &self.duration_label;
        let value = if self.has_written_unit { format!("duration({label})") } else { label.clone() };
        let divisor = if unit == Unit::Seconds { String::new() } else { format!(" / {}", unit.per_second()) };
        format!(
            r#"avg_over_time({lines} | {label}!="" | unwrap {value} | __error__="" [1m]) by (service_name){divisor}"#
        )
    }
}

#[cfg(test)]
mod tests;
