//! Compiles the patterns of the table into pieces.

/// A part of a pattern.
#[derive(Debug)]
pub enum Piece {
    Literal(&'static [u8]),
    /// At least this many spaces, or the end of a line.
    Spaces(usize),
    LineBreak,
    Optional(Vec<Piece>),
    Value(Slot),
}

impl Piece {
    /// Whether the piece matches only a text with `byte`.
    pub fn needs(&self, byte: u8) -> bool {
        match self {
            Self::Literal(text) => text.contains(&byte),
            Self::LineBreak => byte == b'\n',
            Self::Value(Slot { kind: Kind::Request | Kind::Quoted, .. }) => byte == b'"',
            Self::Value(Slot { kind: Kind::ToMethod, .. }) => byte == b'/',
            Self::Value(Slot { kind: Kind::Time, .. }) => byte == b':',
            Self::Value(_) | Self::Spaces(_) | Self::Optional(_) => false,
        }
    }
}

/// The place of a value.
#[derive(Debug)]
pub struct Slot {
    pub kind: Kind,
    /// The name of its field; empty if it is none.
    pub name: &'static str,
    /// The literal text that follows in the pattern.
    pub until: &'static [u8],
}

/// The kinds of values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Time,
    /// A time that begins with the name of its month.
    MonthTime,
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
    /// The rest. Pieces behind it read its start.
    Message,
    /// A time, a level or both, among other details, and then the message. See [`super::prefix`].
    Header,
}

/// The names of the kinds, each with the field that it gives by default.
const KINDS: &[(&str, Kind, &str)] = &[
    ("time", Kind::Time, ""),
    ("month_time", Kind::MonthTime, ""),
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
pub fn compile(mut pattern: &'static str) -> Option<Vec<Piece>> {
    compile_group(&mut pattern)
}

/// Compiles `rest` up to the end of the current optional part.
fn compile_group(rest: &mut &'static str) -> Option<Vec<Piece>> {
    let mut pieces = Vec::new();
    while let Some((first, behind)) = rest.split_at_checked(1) {
        let start = std::mem::replace(rest, behind);
        pieces.push(match first {
            "}" => break,
            "{" => Piece::Optional(compile_group(rest)?),
            "\n" => Piece::LineBreak,
            " " => {
                *rest = start.trim_start_matches(' ');
                Piece::Spaces(start.len() - rest.len())
            }
            "<" => {
                let (inside, behind) = behind.split_once('>')?;
                *rest = behind;
                Piece::Value(slot(inside, behind)?)
            }
            _ => {
                let (literal, behind) =
                    start.split_at(start.find(['<', '{', '}', ' ', '\n']).unwrap_or(start.len()));
                *rest = behind;
                Piece::Literal(literal.as_bytes())
            }
        });
    }
    Some(pieces)
}

fn slot(inside: &'static str, behind: &'static str) -> Option<Slot> {
    let (name, kind) = inside.split_once(':').unwrap_or(("", inside));
    let (_, kind, default_name) = KINDS.iter().find(|(known, ..)| *known == kind)?;
    let until = behind.trim_start_matches(['{', '}']).split(['<', '{', '}']).next()?.as_bytes();
    Some(Slot { kind: *kind, name: if name.is_empty() { default_name } else { name }, until })
}

/// Whether text that matches `pieces` can have `byte` as its first one that is not in `skipped`. In doubt it can.
pub fn may_begin_with(pieces: &[Piece], skipped: &[u8], byte: u8) -> bool {
    let Some((first, rest)) = pieces.split_first() else { return true };
    match first {
        Piece::Literal(text) => match text.iter().find(|first| !skipped.contains(first)) {
            Some(first) => *first == byte,
            None => may_begin_with(rest, skipped, byte),
        },
        Piece::Spaces(_) => may_begin_with(rest, skipped, byte),
        Piece::LineBreak => true,
        Piece::Optional(inner) => may_begin_with(inner, skipped, byte) || may_begin_with(rest, skipped, byte),
        Piece::Value(slot) => match slot.kind {
            Kind::Level => byte.is_ascii_alphabetic(),
            Kind::Letter | Kind::Capitals | Kind::Method => byte.is_ascii_uppercase(),
            Kind::Number => byte.is_ascii_digit(),
            Kind::Address => byte.is_ascii_hexdigit() || byte == b':',
            Kind::Priority => byte == b'<',
            Kind::Request => byte == b'"',
            _ => true,
        },
    }
}
