//! Finds exceptions in log lines and spans, and gives equal errors one fingerprint.
//!
//! `Exception::of_log` and `Exception::from_attributes` extract an exception, and `Exception::fingerprint`
//! decides its group.
//!
//! All functions are pure, accept any text, and take time in proportion to its length.
//! `docs/guide/query/errors.md` has the rules of grouping.

mod crash;
mod evidence;
mod fields;
mod fingerprint;
mod message;
mod pattern;
mod request;
mod shape;
mod stack;
mod status;
mod structlog;
mod systems;
mod type_names;

pub use crash::{CRASH_TEXTS, may_be_crash};
pub use evidence::{Evidence, error_texts, has_error_level};
pub use fields::{FINGERPRINT_FIELD, custom_fingerprint, describes_error, message_of};
pub use fingerprint::group_number;
pub use pattern::{PLACEHOLDER, pattern_of};
pub use request::FailedRequest;
pub use shape::push_shape;

use fields::Fields;
use logline::Line;
use model::labels::GoQuoted;
use model::log_fields::{ERROR, ERROR_TYPE, Field, LINES, MESSAGE, MONOLOG_TYPE, STACK_TRACE, is_named};
use serde::Serialize;

/// Longest text that is read. It is the default limit of a log line.
const TEXT_BYTES_MAX: usize = 256 << 10;
const MESSAGE_BYTES_MAX: usize = 2000;
/// Longest name of a type, a function or a file.
const NAME_BYTES_MAX: usize = 400;
const TITLE_CHARS_MAX: usize = 200;

/// Runtime whose stack trace was recognised.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Language {
    Java,
    Python,
    Node,
    Go,
    Dotnet,
    Rust,
    Ruby,
    Php,
}

/// One call in a stack trace.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Frame {
    /// Empty for an anonymous function.
    pub function: String,
    pub file: String,
    pub line: Option<u32>,
    /// Whether the code belongs to the runtime or to a dependency.
    pub is_library: bool,
    /// The first line of the statement, which only Python prints.
    #[serde(skip)]
    pub source: String,
}

/// An exception that another one wraps.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Cause {
    #[serde(rename = "type")]
    pub kind: String,
    pub message: String,
    /// The innermost call first.
    pub frames: Vec<Frame>,
    /// Whether this exception was merely being handled when the previous one in the chain was raised. If so, it does not affect the group.
    #[serde(skip)]
    pub is_context: bool,
}

/// An exception, or an error that has only a message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Exception {
    /// Name of the type; empty for a plain error.
    pub kind: String,
    pub message: String,
    pub language: Option<Language>,
    /// The text that the frames come from.
    pub stack_trace: String,
    /// The innermost call first.
    pub frames: Vec<Frame>,
    /// The direct cause first, and the root cause last.
    pub causes: Vec<Cause>,
    /// The error field of the log line, if it differs from the exception.
    pub reason: String,
    /// The value of [`FINGERPRINT_FIELD`]. Unless it is empty, it alone decides the group.
    pub custom_fingerprint: String,
    /// The request, if the error is only its entry in an access log.
    pub request: Option<FailedRequest>,
    /// Whether a logger has written the exception as a warning or an error, which shows that the program has caught it.
    pub is_logged: bool,
    /// The fingerprints from earlier releases that could not parse this exception in its line. They take the
    /// place of `former_fingerprint` and of the first of `previous_fingerprints`.
    pub unparsed_fingerprints: [Option<u64>; 2],
}

impl Exception {
    /// Builds an exception from a type, a message and a stack trace that were reported separately. The stack
    /// trace supplies a missing type or message. Returns `None` if all are empty.
    pub fn from_parts(kind: &str, message: &str, stack_trace: &str) -> Option<Self> {
        let stack_trace = cut(stack_trace, TEXT_BYTES_MAX);
        let kind = kind.trim();
        let message = message.trim();
        let mut exception = stack::parse(stack_trace).unwrap_or_else(|| {
            let first = stack_trace.trim_start().lines().next().unwrap_or("");
            let (kind, message) = stack::find_header(first).unwrap_or(("", first));
            Self { kind: kind.to_owned(), message: message.to_owned(), ..Self::default() }
        });
        if !kind.is_empty() {
            exception.kind = kind.to_owned();
        }
        if !message.is_empty() {
            exception.message = message.to_owned();
        }
        exception.kind = cut(&exception.kind, NAME_BYTES_MAX).to_owned();
        exception.message = cut(&exception.message, MESSAGE_BYTES_MAX).to_owned();
        exception.stack_trace = stack_trace.trim_end().to_owned();
        (exception != Self::default()).then_some(exception)
    }

    /// Reads OpenTelemetry's `exception.*` attributes, whose names have dots in spans and underscores in logs.
    pub fn from_attributes<'a>(attributes: impl IntoIterator<Item = (&'a str, &'a str)>) -> Option<Self> {
        let attributes = Vec::from_iter(attributes);
        let [kind, message, stack_trace] = attribute_parts(&mut attributes.iter().copied());
        Some(Self::from_parts(kind, message, stack_trace)?.with_fingerprint(custom_fingerprint(attributes)))
    }

    /// Sets the custom fingerprint, unless `value` is empty.
    #[must_use]
    pub fn with_fingerprint(mut self, value: &str) -> Self {
        if !value.trim().is_empty() {
            cut(value.trim(), MESSAGE_BYTES_MAX).clone_into(&mut self.custom_fingerprint);
        }
        self
    }

    /// Finds an exception in the text or in the JSON or logfmt fields of a log line.
    pub fn from_line(line: &str) -> Option<Self> {
        let line = Line::parse(cut(line, TEXT_BYTES_MAX).as_bytes());
        Self::from_fields_or_text(Fields::of(&line).as_ref(), &line)
    }

    /// Returns the error of a log line. It is taken from the metadata, or else from the text. Failing both, it is the line's message
    /// without a type.
    pub fn of_log<'a>(line: &str, metadata: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let metadata = Vec::from_iter(metadata);
        let parsed_line = Line::parse(cut(line, TEXT_BYTES_MAX).as_bytes());
        let mut exception = Self::of_log_pairs(&parsed_line, &metadata);
        if exception.language.is_none()
            && let Some(parsed) =
                structlog::traceback(line, &metadata).and_then(|text| Self::from_text(&text))
        {
            exception =
                Self { unparsed_fingerprints: [Some(exception.former_fingerprint()), None], ..parsed };
        } else if let Some(parsed) = crash::of_exhausted_heap(line) {
            let unparsed_fingerprints =
                [exception.former_fingerprint(), fingerprint::without_host(&exception)].map(Some);
            exception = Self { unparsed_fingerprints, ..parsed };
        }
        exception.is_logged = exception.language.is_some() && crash::is_logged(&parsed_line, &metadata);
        exception
            .with_fingerprint(&fields::fingerprint_in(&parsed_line))
            .with_fingerprint(custom_fingerprint(metadata))
    }

    /// Looks for the exception in OpenTelemetry's attributes, then in the line, and then in the metadata of
    /// other loggers. If none has a type or a message, the line's own message is used.
    fn of_log_pairs(line: &Line<'_>, metadata: &[(&str, &str)]) -> Self {
        let fields = Fields::of(line);
        let of_line = || Self::from_fields_or_text(fields.as_ref(), line);
        let [kind, message, stack_trace] = attribute_parts(&mut metadata.iter().copied());
        let of_attributes = Self::from_parts(kind, message, stack_trace);
        let has_attributes = of_attributes.is_some();
        let mut found = match of_attributes {
            Some(found) if !found.frames.is_empty() => Some(found),
            // Some senders put the type into an attribute and leave the stack trace in the body.
            Some(found) => of_line()
                .filter(|own| !own.frames.is_empty())
                .and_then(|own| Self::from_parts(kind, message, &own.stack_trace))
                .or(Some(found)),
            None => of_line(),
        };
        // A stack trace in OpenTelemetry's attribute or in the line decides the group, whatever the other metadata say.
        if stack_trace.is_empty() && found.as_ref().is_none_or(|found| found.language.is_none()) {
            let of_logger = Self::from_logger_metadata(line, metadata);
            // Groups have stored states, so a type without a stack trace must not split them. The logger's
            // metadata is therefore used only if it shows that an exception was thrown. Monolog's type field
            // shows that too, because Monolog writes no stack trace by default.
            let signs = || STACK_TRACE.names(LINES).chain([MONOLOG_TYPE]);
            let is_thrown =
                !has_attributes && metadata.iter().any(|(name, _)| signs().any(|sign| is_named(name, sign)));
            found = of_logger.filter(|error| error.language.is_some() || is_thrown).or(found);
        }
        let mut exception = found.unwrap_or_default();
        if exception.message.is_empty() && exception.kind.is_empty() {
            let (_, error) = ErrorAttributes::new(metadata.iter().copied()).error;
            let is_bare = exception.language.is_none() && error.is_empty();
            if let Some(failure) = is_bare.then(|| request::error_of(line, fields.as_ref())).flatten() {
                return failure;
            }
            exception.message = message::join(&fields::message_in(line, fields.as_ref()), error);
        }
        exception
    }

    /// Reads the fields of a logger that have become metadata, by the same rules as if they were still in the line.
    fn from_logger_metadata(line: &Line<'_>, metadata: &[(&str, &str)]) -> Option<Self> {
        Self::from_fields_or_text(Some(&Fields::with_metadata(line, metadata)?), line)
    }

    /// Finds the exception in the fields of a structured line, or in `line` itself if there are no fields.
    /// The first stack trace in a stack trace, error or message field decides. Without one, the type and the
    /// error fields do.
    fn from_fields_or_text(fields: Option<&Fields>, line: &Line<'_>) -> Option<Self> {
        let Some(fields) = fields else { return Self::from_text(&String::from_utf8_lossy(line.text())) };
        let kind = fields.first(ERROR_TYPE);
        let error = fields.first(ERROR);
        let stacks = fields.all(STACK_TRACE).chain(fields.all(ERROR));
        let mut texts = stacks.chain(fields.all(MESSAGE));
        let Some(mut exception) =
            texts.find_map(|text| Self::from_text(text).filter(|e| e.language.is_some()))
        else {
            if kind.is_empty() {
                let of_message = || Some(Self::from_text(fields.first(MESSAGE))?.with_reason(error));
                return Self::from_text(error).or_else(of_message);
            }
            let message = if error.is_empty() { fields.first(MESSAGE) } else { error };
            return Self::from_parts(kind, message, fields.first(STACK_TRACE));
        };
        if exception.kind.is_empty() {
            exception.kind = cut(kind, NAME_BYTES_MAX).to_owned();
            let message = fields.message();
            if !message.is_empty() {
                exception.message = message;
            }
        }
        Some(exception.with_reason(error))
    }

    /// Keeps the text of an error field, unless it only repeats the exception.
    fn with_reason(mut self, error: &str) -> Self {
        let error = error.trim().lines().next().unwrap_or("");
        let message = self.message.lines().next();
        let error = cut(error, MESSAGE_BYTES_MAX);
        let is_repeated = message.is_some_and(|message| error.contains(message) || message.contains(error));
        if !is_repeated && !self.stack_trace.contains(error) {
            error.clone_into(&mut self.reason);
        }
        self
    }

    fn from_text(text: &str) -> Option<Self> {
        if let Some(mut exception) = stack::parse(text) {
            exception.stack_trace = text.trim_end().to_owned();
            return Some(exception);
        }
        let message = message::of_text(text);
        if let Some((kind, rest)) = stack::find_ruby_header(&message) {
            return Self::from_parts(kind, rest, "");
        }
        // Without frames, an exception can be told from an ordinary sentence only if its type is qualified or begins the message.
        let (kind, rest) = stack::find_header(&message)?;
        let is_certain =
            kind.contains('.') || (message.starts_with(kind) && kind != "Error" && kind != "Exception");
        Self::from_parts(kind, rest, "").filter(|_| is_certain && !rest.is_empty())
    }

    /// A number that is equal for occurrences of the same error, also across releases.
    pub fn fingerprint(&self) -> u64 {
        fingerprint::of(self)
    }

    /// The fingerprint that earlier releases give this error. It never equals a current one.
    pub fn former_fingerprint(&self) -> u64 {
        self.unparsed_fingerprints[0].unwrap_or_else(|| fingerprint::former::of(self))
    }

    /// Returns two fingerprints from releases after the oldest one, where they differ from the current fingerprint. The first is from
    /// releases that distinguished either all hosts or none. The second is from releases that used only the first words of a database
    /// message.
    pub fn previous_fingerprints(&self) -> [Option<u64>; 2] {
        let with_hosts = |is_internal: bool| {
            let host = fingerprint::host_of(self).filter(|host| host.is_internal == is_internal);
            fingerprint::without_database_message(self, host)
        };
        let of_hosts = || fingerprint::host_of(self).map(|_| with_hosts(false));
        let of_databases = fingerprint::database_message(self).map(|_| with_hosts(true));
        [self.unparsed_fingerprints[1].or_else(of_hosts), of_databases]
    }

    /// The fingerprints that this error may have had in releases that read less of its `line`. They cost many times more than the
    /// others, so ask once for each group.
    pub fn textual_fingerprints(&self, line: &str) -> Vec<u64> {
        fingerprint::textual::of(self, line)
    }

    /// The database or message broker whose client has raised this error, such as `postgresql`.
    pub fn system(&self) -> Option<&'static str> {
        systems::of(self)
    }

    /// The pattern of a database's message, if it sets this error apart from others with the same type and frames.
    pub fn database_pattern(&self) -> Option<String> {
        fingerprint::database_message(self)
    }

    /// Id of the group of this error in `service`: 16 hexadecimal digits.
    pub fn group_id(&self, service: &str) -> String {
        format!("{:016x}", group_number(service, self.fingerprint()))
    }

    /// The type without its package.
    pub fn short_kind(&self) -> &str {
        short_kind(&self.kind)
    }

    /// Type and message in one line of at most 200 characters.
    pub fn title(&self) -> String {
        title_of(&self.kind, &self.message)
    }

    /// Returns the title of the innermost cause that has a message, which best describes what went wrong. An
    /// exception that was only being handled counts as a cause if the exception around it repeats its
    /// message, as in Python's `requests`.
    pub fn innermost_title(&self) -> String {
        let mut innermost = (&self.kind, &self.message);
        for cause in &self.causes {
            if cause.is_context && (cause.message.is_empty() || !innermost.1.contains(&cause.message)) {
                break;
            }
            if !cause.message.is_empty() || innermost.1.is_empty() {
                innermost = (&cause.kind, &cause.message);
            }
        }
        title_of(innermost.0, innermost.1)
    }

    /// The application's frame that is nearest to the root cause; without any, the innermost frame.
    pub fn top_frame(&self) -> Option<&Frame> {
        let frames = || self.stacks().flatten();
        frames().find(|frame| !frame.is_library).or_else(|| frames().next())
    }

    /// The frames of the root cause, and then those of each exception around it.
    fn stacks(&self) -> impl Iterator<Item = &[Frame]> {
        self.true_causes().iter().rev().map(|cause| &cause.frames[..]).chain([&self.frames[..]])
    }

    /// Returns the causes up to the first one that is only a context. Contexts are excluded because one handler can fail in many
    /// ways.
    fn true_causes(&self) -> &[Cause] {
        &self.causes[..self.causes.iter().take_while(|cause| !cause.is_context).count()]
    }
}

/// The structured metadata that describes the error of a log line, as name-value pairs. Both strings are empty for a missing field.
#[derive(Clone, Copy, Debug)]
pub struct ErrorAttributes<'a> {
    pub kind: (&'a str, &'a str),
    /// The text of the error, as opposed to the message of the line.
    pub error: (&'a str, &'a str),
    pub stack_trace: (&'a str, &'a str),
}

impl<'a> ErrorAttributes<'a> {
    /// Chooses among `metadata` by the precedence of their names.
    pub fn new(metadata: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let pairs: Vec<_> = metadata.into_iter().filter(|(name, _)| describes_error(name)).collect();
        let first = |field: Field| {
            let find = |known| pairs.iter().copied().find(|(name, _)| is_named(name, known));
            field.names(LINES).find_map(find).unwrap_or_default()
        };
        Self { kind: first(ERROR_TYPE), error: first(ERROR), stack_trace: first(STACK_TRACE) }
    }

    /// Returns a LogQL stage that finds the lines with `exception`, if these attributes name it.
    pub fn filter(&self, exception: &Exception) -> Option<String> {
        let equal = |(name, value): (&str, &str)| format!("| {name}={}", GoQuoted(value));
        if !self.kind.1.is_empty() {
            return Some(equal(self.kind));
        }
        let kind = exception.kind.as_str();
        match [self.stack_trace, self.error].into_iter().find(|(_, value)| value.contains(kind)) {
            Some((name, _)) if !kind.is_empty() => {
                Some(format!("| {name}=~{}", GoQuoted(&format!("(?s).*{}.*", regex_syntax::escape(kind)))))
            }
            _ => is_named(self.error.0, "exception.message").then(|| equal(self.error)),
        }
    }
}

/// Returns the type, the message and the stack trace from the `exception.*` attributes. A missing one is
/// empty.
fn attribute_parts<'a>(attributes: &mut dyn Iterator<Item = (&'a str, &'a str)>) -> [&'a str; 3] {
    let mut parts = [""; 3];
    for (name, value) in attributes {
        match name.strip_prefix("exception").and_then(|rest| rest.strip_prefix(['.', '_'])) {
            Some("type") => parts[0] = value,
            Some("message") => parts[1] = value,
            Some("stacktrace") => parts[2] = value,
            _ => {}
        }
    }
    parts
}

fn title_of(kind: &str, message: &str) -> String {
    let title = message::join(short_kind(kind), message.lines().next().unwrap_or(""));
    let mut chars = title.chars().map(|c| if c.is_control() { ' ' } else { c });
    let mut title: String = chars.by_ref().take(TITLE_CHARS_MAX).collect();
    if chars.next().is_some() {
        title.pop();
        title.push('…');
    }
    title
}

fn short_kind(kind: &str) -> &str {
    // Go types such as `*url.Error` are meaningless without their package.
    if kind.starts_with('*') { kind } else { kind.rsplit('.').next().unwrap_or(kind) }
}

/// The start of `text` with at most `bytes_max` bytes.
pub fn cut(text: &str, bytes_max: usize) -> &str {
    let end = (0..=bytes_max.min(text.len())).rev().find(|end| text.is_char_boundary(*end));
    &text[..end.unwrap_or(0)]
}

#[cfg(test)]
mod tests;
