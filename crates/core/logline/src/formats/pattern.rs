//! Compiles the patterns of the table into steps.

use crate::request::roles::METHODS;
use model::log_level::LogLevel;

/// A value with the fixed text around it. It matches the spaces, `before`, the value and `after`, in this order.
#[derive(Debug)]
pub struct Step {
    /// At least this many spaces, or the end of a line.
    pub spaces: usize,
    pub before: &'static [u8],
    pub kind: Kind,
    pub after: &'static [u8],
    /// The name of the value's field; empty if it is none.
    pub name: &'static str,
    /// The fixed text that follows the value in the pattern, with its spaces.
    pub until: &'static [u8],
    /// The contents of [`Kind::Optional`].
    pub optional: Option<Box<Optional>>,
}

/// An optional part of a pattern.
#[derive(Debug)]
pub struct Optional {
    pub steps: Vec<Step>,
    /// For each byte, whether it can be the first one of the part that is no space.
    pub first_bytes: [bool; 256],
}

impl Step {
    /// The byte that ends a word, besides white space.
    pub fn stop(&self) -> u8 {
        self.until.first().copied().unwrap_or(b' ')
    }

    /// Whether the step matches only a text with `byte`.
    pub fn needs(&self, byte: u8) -> bool {
        let is_in_value = match self.kind {
            Kind::LineBreak => byte == b'\n',
            Kind::Request | Kind::Quoted | Kind::CommonLog => byte == b'"',
            Kind::ToMethod => byte == b'/',
            _ => false,
        };
        is_in_value || self.before.contains(&byte) || self.after.contains(&byte)
    }
}

/// The kinds of values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The step has only fixed text.
    Nothing,
    LineBreak,
    Optional,
    Time,
    /// A word for a level. It is the field `severity`, as is a letter.
    Level,
    /// The letter of a level.
    Letter,
    /// Redis' sign for a level.
    Mark,
    /// The priority of syslog, such as `<13>`.
    Priority,
    /// Digits.
    Number,
    /// Digits and points.
    Decimal,
    Hex,
    /// A word that is a number or a dash.
    Count,
    Capitals,
    /// Text up to white space, or up to the next character of the pattern.
    Word,
    /// A word that is no level.
    Host,
    /// An IP address, which may have a port.
    Address,
    /// A qualified name, such as `shop.Cart` or `shop::cart`, but not that of an exception.
    Name,
    /// A file with a line number.
    Place,
    /// Any text of the first line, up to the next text of the pattern.
    Text,
    /// Such a text that does not begin with a level.
    Thread,
    /// A string in double quotes.
    Quoted,
    /// A method of HTTP.
    Method,
    /// A status of HTTP.
    Status,
    /// `"GET /cart HTTP/1.1"`, which gives `method` and `path`.
    Request,
    /// The common log format up to its status, with `client`, `user`, `method`, `path` and `status`. A virtual host with a port can lead
    /// it. No text format has more lines, and one step for all of this takes half the time of one for each value.
    CommonLog,
    /// Skips to the first quote.
    ToRequest,
    /// Skips to the method before the first path.
    ToMethod,
    /// Requires that the line ends or has a duration, which tells a status from another number.
    Outcome,
    /// Finds a duration and an upstream among any further fields of a request.
    Extras,
    /// The end of a line.
    End,
    /// The rest. Steps behind it read its start.
    Message,
    /// A time, a level or both, among other details, and then the message. See [`super::prefix`].
    Header,
}

/// The names of the kinds, each with the field that it gives by default.
const KINDS: &[(&str, Kind, &str)] = &[
    ("time", Kind::Time, ""),
    ("level", Kind::Level, SEVERITY),
    ("letter", Kind::Letter, SEVERITY),
    ("mark", Kind::Mark, ""),
    ("priority", Kind::Priority, ""),
    ("number", Kind::Number, ""),
    ("decimal", Kind::Decimal, ""),
    ("hex", Kind::Hex, ""),
    ("count", Kind::Count, ""),
    ("capitals", Kind::Capitals, ""),
    ("word", Kind::Word, ""),
    ("host", Kind::Host, ""),
    ("address", Kind::Address, ""),
    ("name", Kind::Name, ""),
    ("place", Kind::Place, ""),
    ("text", Kind::Text, ""),
    ("thread", Kind::Thread, "thread"),
    ("quoted", Kind::Quoted, ""),
    ("method", Kind::Method, METHOD),
    ("status", Kind::Status, STATUS),
    ("request", Kind::Request, ""),
    ("common_log", Kind::CommonLog, ""),
    ("to_request", Kind::ToRequest, ""),
    ("to_method", Kind::ToMethod, ""),
    ("outcome", Kind::Outcome, ""),
    ("extras", Kind::Extras, ""),
    ("end", Kind::End, ""),
    ("message", Kind::Message, ""),
    ("header", Kind::Header, ""),
];

pub const SEVERITY: &str = "severity";
pub const METHOD: &str = "method";
pub const PATH: &str = "path";
pub const STATUS: &str = "status";

/// Returns `None` if `pattern` names an unknown kind.
pub fn compile(mut pattern: &'static str) -> Option<Vec<Step>> {
    compile_group(&mut pattern)
}

/// Compiles `rest` up to the end of the current optional part.
fn compile_group(rest: &mut &'static str) -> Option<Vec<Step>> {
    let mut steps = Vec::new();
    while !rest.is_empty() && !skip(rest, '}') {
        steps.push(compile_step(rest)?);
    }
    Some(steps)
}

fn compile_step(rest: &mut &'static str) -> Option<Step> {
    let spaces = take_until(rest, |character| character != ' ').len();
    let before = take_literal(rest);
    let mut step =
        Step { spaces, before, kind: Kind::Nothing, after: b"", name: "", until: b"", optional: None };
    if skip(rest, '\n') {
        step.kind = Kind::LineBreak;
    } else if skip(rest, '{') {
        let steps = compile_group(rest)?;
        let first_bytes = std::array::from_fn(|byte| may_begin_with(&steps, b" ", byte as u8));
        step.kind = Kind::Optional;
        step.optional = Some(Box::new(Optional { steps, first_bytes }));
    } else if skip(rest, '<') {
        let inside = take_until(rest, |character| character == '>');
        skip(rest, '>');
        let (name, kind) = inside.split_once(':').unwrap_or(("", inside));
        let (_, kind, default_name) = KINDS.iter().find(|(known, ..)| *known == kind)?;
        step.kind = *kind;
        step.name = if name.is_empty() { default_name } else { name };
        let mut behind = rest.trim_start_matches(['{', '}']);
        step.until = take_until(&mut behind, |character| "<{}".contains(character)).as_bytes();
    }
    step.after = take_literal(rest);
    Some(step)
}

/// Removes `first` from the start of `rest`, and returns whether it was there.
fn skip(rest: &mut &str, first: char) -> bool {
    rest.strip_prefix(first).inspect(|behind| *rest = behind).is_some()
}

fn take_literal(rest: &mut &'static str) -> &'static [u8] {
    take_until(rest, |character| "<{} \n".contains(character)).as_bytes()
}

fn take_until(rest: &mut &'static str, is_end: impl Fn(char) -> bool) -> &'static str {
    let (taken, behind) = rest.split_at(rest.find(is_end).unwrap_or(rest.len()));
    *rest = behind;
    taken
}

/// Whether text that matches `steps` can have `byte` as its first one that is not in `skipped`. In doubt it can.
pub fn may_begin_with(steps: &[Step], skipped: &[u8], byte: u8) -> bool {
    let of_literal =
        |text: &[u8]| text.iter().find(|first| !skipped.contains(first)).map(|first| *first == byte);
    // `None` leaves the answer to the text behind the value.
    let of_value = |step: &Step| match &step.optional {
        Some(optional) => may_begin_with(&optional.steps, skipped, byte).then_some(true),
        None => (step.kind != Kind::Nothing).then(|| step.kind.may_begin_with(byte)),
    };
    let of_step =
        |step: &Step| of_literal(step.before).or_else(|| of_value(step)).or_else(|| of_literal(step.after));
    steps.iter().find_map(of_step).unwrap_or(true)
}

/// The level of a letter in a header. Notices and critical messages have one only in Tornado and capnslog.
pub fn level_of_letter(letter: u8) -> Option<LogLevel> {
    match letter {
        b'N' => Some(LogLevel::Info),
        b'C' => Some(LogLevel::Critical),
        _ => LogLevel::of_letter(letter),
    }
}

impl Kind {
    fn may_begin_with(self, byte: u8) -> bool {
        match self {
            Self::Level => byte.is_ascii_alphabetic(),
            Self::Letter => level_of_letter(byte).is_some(),
            Self::Capitals => byte.is_ascii_uppercase(),
            Self::Method => METHODS.iter().any(|method| method[0] == byte),
            Self::Number | Self::Status => byte.is_ascii_digit(),
            Self::Address => byte.is_ascii_hexdigit() || byte == b':',
            Self::Priority => byte == b'<',
            Self::Request | Self::Quoted => byte == b'"',
            _ => true,
        }
    }
}
