//! Requests in the fields of JSON and logfmt lines, and in structured metadata.
//!
//! Loggers nest and spell the same few words in many ways. A field name is therefore split into words, and
//! filler such as `http` or `res` is dropped: `http.response.status_code`, `res.statusCode` and `StatusCode`
//! all become `statuscode`.

use super::{
    AccessLine, Certainty, Layout, MICROSECONDS, MILLISECONDS, NANOSECONDS, Outcome, SECONDS, Unit, route,
};
use crate::expression::Expression;
use model::LabelsRef;
use model::fields::append_key;
use serde_json::Value;

const DEPTH_MAX: usize = 3;
const FIELDS_MAX: usize = 128;
const NAME_BYTES_MAX: usize = 64;

const REQUEST_WORDS: [&str; 5] = ["request", "req", "response", "res", "resp"];
const NEUTRAL_WORDS: [&str; 14] = [
    "http",
    "server",
    "downstream",
    "total",
    "event",
    "fields",
    "attributes",
    "properties",
    "context",
    "extra",
    "data",
    "record",
    "span",
    "in",
];
const METHODS: [&str; 7] = ["GET", "POST", "PUT", "DELETE", "PATCH", "HEAD", "OPTIONS"];
const DURATION_WORDS: [&str; 8] =
    ["duration", "latency", "elapsedtime", "elapsed", "took", "timetaken", "processingtime", "time"];
const UNITS: [(&[&str], Unit); 5] = [
    (&["ms", "msec", "millis", "milliseconds"], MILLISECONDS),
    (&["s", "sec", "secs", "seconds"], SECONDS),
    (&["us", "usec", "micros", "microseconds"], MICROSECONDS),
    (&["ns", "nanos", "nanoseconds"], NANOSECONDS),
    (&[""], Unit::Unknown),
];
/// Labels that identify a program that logs durations without a unit, and the unit that it uses. In order:
/// nginx, pino, the Elastic Common Schema, Caddy, Traefik, Echo, Envoy, Lograge and Serilog.
const PROGRAMS: [(&str, Unit); 9] = [
    ("request_time", SECONDS),
    ("responseTime", MILLISECONDS),
    ("event_duration", NANOSECONDS),
    ("request_remote_ip", SECONDS),
    ("DownstreamStatus", NANOSECONDS),
    ("latency_human", NANOSECONDS),
    ("response_flags", MILLISECONDS),
    ("controller", MILLISECONDS),
    ("Elapsed", MILLISECONDS),
];
const HTTP_FAILURES: &str = "5..";
/// The codes of gRPC that mean a failure of the server.
const GRPC_FAILURES: &str = "Unknown|DeadlineExceeded|Unimplemented|Internal|Unavailable|DataLoss";
/// Words in the message of a call that the service has made itself.
const CALL_WORDS: [&str; 7] =
    ["outgoing", "outbound", "calling", "call to", "client call", "request to", "response from"];

struct Field {
    /// Its name in LogQL.
    label: String,
    value: String,
    /// Whether the field comes from the line itself, not from structured metadata. A query needs a parser
    /// stage to read such a field.
    is_in_line: bool,
}

/// The fields of a line that describe a request, by their role.
#[derive(Default)]
struct Parts<'f> {
    status: Option<(&'f Field, u16)>,
    grpc_code: Option<&'f Field>,
    duration: Option<(&'f Field, f64, Unit)>,
    method: &'f str,
    route: Option<&'f Field>,
    path: Option<&'f Field>,
    /// The upstream's name and its address. Either may be empty.
    upstream: [&'f str; 2],
    message: Option<&'f Field>,
    /// Whether the line has an absolute URL. Servers log paths, whereas clients log URLs.
    has_url: bool,
}

/// Returns the request that a log line describes, if any. If the fields describe none, the message field is
/// tried as a plain-text access log line.
pub fn parse(body: &[u8], metadata: LabelsRef<'_>) -> Option<AccessLine> {
    /// A cheap prefilter, because most lines do not describe a request.
    static SIGN: Expression = Expression::new(
        r"[sS]tatus|[cC]ode|[dD]uration|[lL]atency|[eE]lapsed|took|[a-z_]Time|_time|time_|(?:GET|POST|PUT|DELETE|PATCH) |Completed \d",
    );
    let is_json = body.starts_with(b"{");
    let mut fields = Vec::new();
    if metadata.iter().any(|(name, _)| SIGN.is_match(name)) {
        let field = |(name, value)| Field::new(label("", name), value, false);
        fields.extend(metadata.iter().take(FIELDS_MAX).map(field));
    }
    if SIGN.is_match(body) {
        if is_json {
            let json = model::json::from_str(&String::from_utf8_lossy(body));
            add_json(&mut fields, String::new(), json.unwrap_or_default(), 0);
        } else {
            add_pairs(&mut fields, &String::from_utf8_lossy(body));
        }
    }
    let mut parts = Parts::default();
    fields.iter().for_each(|field| parts.add(field));
    let parser = if is_json { " | json" } else { " | logfmt" };
    parts.line(&fields, parser, body).or_else(|| {
        let message = parts.message.filter(|field| field.is_in_line)?;
        let stages = format!(r#"{parser} | line_format "{{{{.{}}}}}""#, message.label);
        AccessLine::of_text(message.value.as_bytes(), stages)
    })
}

impl Field {
    fn new(label: String, value: &str, is_in_line: bool) -> Self {
        Self { label, value: value.to_owned(), is_in_line }
    }
}

fn label(parent: &str, key: &str) -> String {
    let mut label = parent.to_owned();
    append_key(&mut label, key);
    label
}

/// Flattens `value` into `fields`. Only strings and numbers are kept.
fn add_json(fields: &mut Vec<Field>, name: String, value: Value, depth: usize) {
    match value {
        _ if fields.len() >= FIELDS_MAX || name.len() > NAME_BYTES_MAX => {}
        Value::String(value) => fields.push(Field { label: name, value, is_in_line: true }),
        Value::Number(number) => fields.push(Field::new(name, &number.to_string(), true)),
        Value::Object(members) if depth < DEPTH_MAX => {
            members
                .into_iter()
                .for_each(|(key, value)| add_json(fields, label(&name, &key), value, depth + 1));
        }
        _ => {}
    }
}

/// Adds the `key=value` pairs of a line, skipping any other words between them.
fn add_pairs(fields: &mut Vec<Field>, mut rest: &str) {
    while let Some((before, after)) = rest.split_once('=').filter(|_| fields.len() < FIELDS_MAX) {
        let (value, next) = match after.strip_prefix('"') {
            Some(quoted) => {
                let mut ends = quoted.match_indices('"').map(|(end, _)| end);
                quoted.split_at(ends.find(|end| !quoted[..*end].ends_with('\\')).unwrap_or(quoted.len()))
            }
            None => after.split_at(after.find(char::is_whitespace).unwrap_or(after.len())),
        };
        let name = before.rsplit(char::is_whitespace).next().unwrap_or(before);
        if name.len() <= NAME_BYTES_MAX {
            fields.push(Field::new(label("", name), value, true));
        }
        rest = next;
    }
}

/// Normalises `label`: splits it at underscores and camel-case boundaries, drops the neutral words and the
/// [`REQUEST_WORDS`], and joins the rest in lower case. The flag says whether there was a request word. For
/// example, `res_statusCode` gives `("statuscode", true)`.
fn essence(label: &str) -> (String, bool) {
    let mut spaced = String::with_capacity(label.len() + 4);
    let mut previous = '_';
    for character in label.chars() {
        if character.is_ascii_uppercase() && previous.is_ascii_lowercase() {
            spaced.push('_');
        }
        spaced.push(character.to_ascii_lowercase());
        previous = character;
    }
    let words = spaced.split('_').filter(|word| !NEUTRAL_WORDS.contains(word));
    let (of_request, others): (Vec<&str>, Vec<&str>) = words.partition(|word| REQUEST_WORDS.contains(word));
    (others.concat(), !of_request.is_empty())
}

/// Returns the value and the unit of a field, if it is a duration. `name` and `is_of_request` come from
/// [`essence`]. The name must be a duration word with an optional unit, such as `latencyms`.
fn duration(name: &str, is_of_request: bool, value: &str) -> Option<(f64, Unit)> {
    let name = name.trim_start_matches("grpc");
    let suffix = DURATION_WORDS.iter().find_map(|word| name.strip_prefix(word))?;
    let (_, unit) = UNITS.iter().find(|(suffixes, _)| suffixes.contains(&suffix))?;
    match value.parse::<f64>() {
        // A bare `time` is the line's timestamp, not a duration.
        Ok(_) if name == "time" && !is_of_request => None,
        Ok(number) => (number.is_finite() && number >= 0.0).then_some((number, *unit)),
        Err(_) => Some((super::written_seconds(value)?, Unit::Written)),
    }
}

impl<'f> Parts<'f> {
    /// Assigns `field` to a role, judging by its normalised name and its value.
    fn add(&mut self, field: &'f Field) {
        let (name, is_of_request) = essence(&field.label);
        let value = field.value.as_str();
        match name.as_str() {
            _ if value.is_empty() || value == "-" => {}
            "status" | "statuscode" | "code" => {
                let code = value.parse().ok().filter(|code| (100..600).contains(code));
                self.status = self.status.or(code.map(|code| (field, code)));
            }
            "grpccode" => self.grpc_code = Some(field),
            "method" | "verb" if METHODS.contains(&value) => self.method = value,
            "route" | "urlroute" | "endpoint" if value.starts_with('/') => self.route = Some(field),
            "grpcmethod" => self.route = Some(field),
            "path" | "uri" | "url" | "urlpath" | "target" | "originalurl" if value.starts_with('/') => {
                self.path = self.path.or(Some(field));
            }
            "url" | "uri" | "urlfull" if value.contains("://") && is_of_request => {
                self.path = self.path.or(Some(field));
            }
            "url" | "uri" | "urlfull" if value.contains("://") => self.has_url = true,
            // The name has only request words and neutral words, as `request` does.
            "" if is_of_request => self.add_request_line(field),
            "upstreamcluster" | "proxyupstreamname" | "upstreamname" | "backendname" | "backend" => {
                self.upstream[0] = value;
            }
            "servicename" if field.label == "ServiceName" => self.upstream[0] = value,
            "upstream" | "upstreamaddr" | "upstreamhost" | "serviceaddr" => self.upstream[1] = value,
            "msg" | "message" | "log" => self.message = self.message.or(Some(field)),
            "" if field.label == "event" => self.message = self.message.or(Some(field)),
            _ if self.duration.is_none() => {
                self.duration =
                    duration(&name, is_of_request, value).map(|(value, unit)| (field, value, unit));
            }
            _ => {}
        }
    }

    /// Reads a value such as `GET /cart HTTP/1.1`.
    fn add_request_line(&mut self, field: &'f Field) {
        if let Some((method, _)) = field.value.split_once(" /").filter(|(first, _)| METHODS.contains(first)) {
            (self.method, self.path) = (method, self.path.or(Some(field)));
        }
    }

    /// Returns how certain it is that the fields describe a request that this service handled. Returns `None`
    /// if they say too little, or describe a call that the service made.
    fn certainty(&self, body: &[u8]) -> Option<Certainty> {
        let has_status = self.status.is_some() || self.grpc_code.is_some();
        if !has_status && self.duration.is_none() {
            return None;
        }
        // Without a field for it, the message is the text before the fields.
        let text = body.split(|byte| b"{=".contains(byte)).next().unwrap_or_default();
        let message = self.message.map_or(text, |field| field.value.as_bytes()).to_ascii_lowercase();
        let says = |word: &str| message.windows(word.len()).any(|bytes| bytes == word.as_bytes());
        let has_path = self.path.or(self.route).is_some();
        if (self.has_url && !has_path) || CALL_WORDS.into_iter().any(says) {
            return None;
        }
        match (has_status, has_path || !self.method.is_empty()) {
            _ if super::is_outbound(self.upstream[0]) => Some(Certainty::Outbound),
            (true, true) => Some(Certainty::Request),
            (true, false) => self.duration.map(|_| Certainty::Status),
            // A path alone may be a file path.
            (false, _) => {
                let is_request = !self.method.is_empty() || self.route.is_some();
                let has_message =
                    self.message.is_some() || self.duration.is_some_and(|(one, ..)| !one.is_in_line);
                (is_request || (has_message && says("request"))).then_some(Certainty::Duration)
            }
        }
    }

    /// Builds the request from the parts, together with the `Layout` from which its LogQL queries are
    /// written. `parser` is the stage that extracts the fields of the line.
    fn line(&self, fields: &[Field], parser: &str, body: &[u8]) -> Option<AccessLine> {
        let certainty = self.certainty(body)?;
        let (status, outcome, failures) = match (self.status, self.grpc_code) {
            (Some((field, code)), _) => (Some(field), Outcome::of_status(code), HTTP_FAILURES),
            (None, Some(field)) if GRPC_FAILURES.split('|').any(|code| code == field.value) => {
                (Some(field), Outcome::Failure, GRPC_FAILURES)
            }
            (None, field) => (field, Outcome::Success, GRPC_FAILURES),
        };
        let of_program = || PROGRAMS.iter().find(|(label, _)| fields.iter().any(|one| one.label == *label));
        let unit = match self.duration {
            Some((.., Unit::Unknown)) => of_program().map_or(Unit::Unknown, |(_, unit)| *unit),
            other => other.map_or(Unit::Unknown, |(.., unit)| unit),
        };
        let duration = self.duration.map(|(field, ..)| field);
        let path = self.route.or(self.path);
        let is_parsed = [status, duration, path].into_iter().flatten().any(|field| field.is_in_line);
        let label = |field: Option<&Field>| field.map(|field| field.label.clone()).unwrap_or_default();
        let target = path.map_or("", |field| field.value.trim_start_matches(self.method).trim_start());
        let is_timed = super::is_timed(self.status.map(|(_, code)| code));
        Some(AccessLine {
            certainty,
            outcome,
            duration: self.duration.map(|(_, value, _)| value).filter(|_| is_timed),
            route: match self.grpc_code {
                Some(_) => exceptions::cut(target, NAME_BYTES_MAX).to_owned(),
                None => route::of(self.method, target),
            },
            upstream: self.upstream.map(str::to_owned),
            layout: Layout {
                stages: if is_parsed { parser.to_owned() } else { String::new() },
                format: None,
                status_label: label(status),
                failures,
                duration_label: label(duration),
                path_label: label(path),
                unit,
            },
        })
    }
}
