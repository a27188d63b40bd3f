//! Recognises the log line of a request, and writes the LogQL that finds such lines.

mod fields;
pub mod route;
mod text;

use model::labels::GoQuoted;
use model::{LabelsRef, colours};

pub use text::expressions;

/// Longest line that is parsed. Longer ones are dumps and stack traces.
const LINE_BYTES_MAX: usize = 16 << 10;

/// How certain it is that a line describes a request served by the service that logged it. For each service,
/// only the most certain kind of line is counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Certainty {
    /// A proxy forwarded the request to another service. A gateway logs only such requests, whereas a sidecar
    /// also logs inbound ones.
    Outbound,
    /// The line has a duration, and no status.
    Duration,
    /// The line has a status and a duration, but neither a method nor a path.
    Status,
    #[default]
    Request,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Outcome {
    #[default]
    Success,
    ClientError,
    Failure,
}

impl Outcome {
    fn of_status(status: u16) -> Self {
        match status {
            500.. => Self::Failure,
            // Envoy logs status 0 if the client disconnected.
            0 | 400.. => Self::ClientError,
            _ => Self::Success,
        }
    }
}

/// The unit of a duration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Unit {
    /// Number of units in a second.
    PerSecond(u32),
    /// The value names its unit, as in `1.5ms`. It is read as seconds.
    Written,
    /// Neither the value nor its name has a unit.
    #[default]
    Unknown,
}

pub const SECONDS: Unit = Unit::PerSecond(1);
pub const MILLISECONDS: Unit = Unit::PerSecond(1_000);
const MICROSECONDS: Unit = Unit::PerSecond(1_000_000);
pub const NANOSECONDS: Unit = Unit::PerSecond(1_000_000_000);

/// Describes how a query extracts the status, the duration and the path from a line.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Layout {
    /// LogQL stages that parse the line or extract its plain text.
    stages: String,
    /// The text format of the line; `None` if the values are read from labels.
    format: Option<&'static text::Format>,
    status_label: String,
    /// Regular expression for the values of that label that mean a failure.
    failures: &'static str,
    duration_label: String,
    path_label: String,
    pub unit: Unit,
}

/// A request, as its log line describes it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AccessLine {
    pub certainty: Certainty,
    pub outcome: Outcome,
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
        let body = Some(body).filter(|body| body.len() <= LINE_BYTES_MAX)?;
        let of_text = if body.starts_with(b"{") { None } else { Self::of_text(body, String::new()) };
        of_text.or_else(|| fields::parse(body, metadata))
    }

    /// Parses a text line. `stages` are the LogQL stages that turn the stored line into this text.
    fn of_text(body: &[u8], mut stages: String) -> Option<Self> {
        let plain = colours::remove(body);
        let mut line = text::parse(&plain)?;
        if plain.len() < body.len() {
            // Line filters see the colour codes unless a `line_format` precedes them.
            stages.push_str(r#" | decolorize | line_format "{{__line__}}""#);
        }
        line.layout.stages = stages;
        Some(line)
    }
}

/// The seconds of a duration such as `1.5ms` or `1m30s`.
fn written_seconds(text: &str) -> Option<f64> {
    let ns = query_shared::go::parse_duration_ns(text).ok().filter(|ns| *ns >= 0)?;
    Some(ns as f64 / 1e9)
}

/// Returns false for status 101 (Switching Protocols): its duration is the lifetime of a connection, not a
/// latency.
fn is_timed(status: Option<u16>) -> bool {
    status != Some(101)
}

/// Whether a proxy's name for its upstream says that the request leaves the service.
fn is_outbound(upstream: &str) -> bool {
    upstream.starts_with("outbound|") || matches!(upstream, "PassthroughCluster" | "BlackHoleCluster")
}

impl Layout {
    /// Returns a LogQL query for the lines of `route`, or of all routes if `route` is empty.
    fn lines(&self, selector: &str, route: &str) -> String {
        let filter = match route::expression(route) {
            Some(path) if self.format.is_some() => {
                format!(" |~ {}", GoQuoted(&format!(r#"([ "=]|//[^/ ]+){path}([ ?"]|$)"#)))
            }
            Some(path) if !self.path_label.is_empty() => {
                format!(" | {}=~{}", self.path_label, GoQuoted(&format!(".*{path}([ ?].*)?")))
            }
            _ => String::new(),
        };
        format!("{selector}{}{filter}", self.stages)
    }

    /// A query for the lines of failed requests, if the layout has a status.
    pub fn failures_query(&self, selector: &str, route: &str) -> Option<String> {
        let lines = self.lines(selector, route);
        match self.format {
            Some(format) => Some(format!("{lines} |~ `{}`", format.failure)),
            None if self.status_label.is_empty() => None,
            None => Some(format!("{lines} | {}=~{}", self.status_label, GoQuoted(self.failures))),
        }
    }

    /// Returns a query for the lines of requests with a 4xx status, if the layout has an HTTP status.
    pub fn rejections_query(&self, selector: &str, route: &str) -> Option<String> {
        let query = self.failures_query(selector, route)?;
        // Turn the query for failures into one for rejections, by replacing its last pattern for 5xx.
        let (before, after) = query.rsplit_once(if self.format.is_some() { r"5\d\d" } else { "5.." })?;
        Some(format!("{before}4[0-9][0-9]{after}"))
    }

    /// Returns a prefilter that matches all failed requests and few others: the metadata label to test
    /// (`None` for the line itself) and a regular expression. Returns `None` if the layout has no status.
    pub fn sign_of_failure(&self) -> Option<(Option<String>, String)> {
        let name = self.status_label.rsplit('_').next()?;
        Some(match self.format {
            Some(format) if self.stages.is_empty() => (None, format.failure.to_owned()),
            Some(_) => (None, r"[ m=:]5\d\d\b".to_owned()),
            None if name.is_empty() => return None,
            None if self.stages.is_empty() => (Some(self.status_label.clone()), self.failures.to_owned()),
            None => (None, format!(r#"{}[\\" ]*[=:][\\" ]*({})"#, regex::escape(name), self.failures)),
        })
    }

    /// A query for the mean duration in seconds. `unit` replaces that of the layout, which may be unknown.
    pub fn durations_query(&self, selector: &str, route: &str, unit: Unit) -> String {
        let lines = self.lines(selector, route);
        let (lines, label) = match self.format {
            Some(format) => (format!("{lines} | regexp `{}`", format.duration_expression()), text::DURATION),
            None => (lines, self.duration_label.as_str()),
        };
        let (value, divisor) = match unit {
            Unit::Written => (format!("duration({label})"), String::new()),
            Unit::PerSecond(count @ 2..) => (label.to_owned(), format!(" / {count}")),
            _ => (label.to_owned(), String::new()),
        };
        format!(
            r#"avg_over_time({lines} | {label}!="" | unwrap {value} | __error__="" [1m]) by (service_name){divisor}"#
        )
    }
}

#[cfg(test)]
mod tests;
