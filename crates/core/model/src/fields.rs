//! Fields of structured log lines, for queries that need only some of them.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::RangeInclusive;
use std::sync::Arc;

/// Fields of bodies that a query needs.
///
/// A store may then return shortened bodies. A shortened body has the same format, contains the named fields
/// unchanged and in the same order, and causes the same parser errors. Returning complete bodies is always
/// valid.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct FieldProjection {
    /// Format by which parsers find the fields.
    pub format: LineFormat,
    /// Label names of the needed fields. If several fields of a line have the same name, all are needed.
    pub names: Vec<String>,
    /// Needed fields whose values are only tested, never returned. A store may substitute any value that
    /// gives the same test outcome.
    pub tested: Vec<TestedField>,
    /// Needed field that is read as a number, and in no other way. Bodies may then be returned as [`crate::NumberBodies`].
    pub number: Option<String>,
    /// Parses the values of the `number` field, which a store may then return in another notation. Without a
    /// reader, only integers are returned as numbers, and their text is preserved.
    pub number_reader: Option<NumberReader>,
}

/// Reads values of fields as numbers of one kind, such as durations.
#[derive(Clone, Copy, Debug)]
pub struct NumberReader {
    /// Name of the kind. Equal names must mean equal readers, because pages cache numbers by them.
    pub name: &'static str,
    /// Unit suffix of the numbers. For any number, `read` must return that number when given its decimal
    /// notation followed by this suffix.
    pub unit: &'static str,
    /// Parses a value as it is written in the log line. The result is below [`EXACT_NUMBERS_END`]. Returns
    /// `None` if the value must be treated as text.
    pub read: fn(&[u8]) -> Option<f64>,
}

/// An `f64` represents every integer below this number exactly.
pub const EXACT_NUMBERS_END: f64 = (1u64 << f64::MANTISSA_DIGITS) as f64;

impl PartialEq for NumberReader {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for NumberReader {}

impl Hash for NumberReader {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

/// Tests that only compare the numeric value of a field with constants.
#[derive(Clone, Debug)]
pub struct Comparisons {
    /// Reader of the numbers.
    pub reader: NumberReader,
    /// Two numbers have the same outcome if they are at or above the same thresholds. There are fewer than
    /// 255 thresholds.
    pub thresholds: Vec<f64>,
    /// If set, a store may leave out the lines that lack the field, or whose only value of it is a number outside this range. This
    /// does not apply to a line with a stream label or metadata of the field's name, because the query tests that instead.
    pub required: Option<RangeInclusive<f64>>,
}

/// Function that gives the outcome of all tests of a value, see [`TestedField::outcome`].
pub type ValueTests = dyn Fn(&str) -> Option<u8> + Send + Sync;

/// A field with the tests of its values.
#[derive(Clone)]
pub struct TestedField {
    /// Label name of the field.
    pub name: String,
    /// The tests as text. Equal texts must mean equal outcomes: results are cached by them.
    pub description: String,
    /// Returns the test outcome for a value as it is written in the log line, without enclosing quotes.
    /// Returns `None` if no other value may be substituted for this one.
    pub outcome: Arc<ValueTests>,
    /// The tests as numeric comparisons, if they can be expressed that way.
    pub comparisons: Option<Comparisons>,
}

impl PartialEq for TestedField {
    fn eq(&self, other: &Self) -> bool {
        (&self.name, &self.description) == (&other.name, &other.description)
    }
}

impl Eq for TestedField {}

impl Hash for TestedField {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.name, &self.description).hash(state);
    }
}

impl fmt::Debug for TestedField {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.name, self.description)
    }
}

/// Format of structured lines.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum LineFormat {
    /// A JSON object. The name of a field is the path to its value, with keys joined by [`append_key`].
    Json,
    /// `key=value` pairs. Malformed pairs are skipped.
    Logfmt,
    /// Both JSON and logfmt, for a query with both parsers. A key without a value does not count as a field.
    JsonAndLogfmt,
    /// Any format, which is decided for each line. A line that begins with `{"` is JSON, and one that begins with `key=` is logfmt.
    Any {
        /// Names whose values the parser computes from other fields if a line lacks them.
        computed: &'static [&'static str],
    },
    /// Captures separated by literal text. A capture ends at the first occurrence of the literal that follows
    /// it. If that literal is missing, the capture extends to the end of the line and is the last one. A line
    /// that lacks the literal before the first capture has no fields.
    Pattern(Arc<[PatternPiece]>),
    /// Captures of a regular expression that is a sequence of these pieces. A line that does not match has no fields.
    Regexp(Arc<[RegexpPiece]>),
}

impl LineFormat {
    /// Whether lines name their fields, so that a value can be traced to its field. Captures have only positions.
    pub fn has_keys(&self) -> bool {
        matches!(self, Self::Json | Self::Logfmt | Self::JsonAndLogfmt | Self::Any { .. })
    }
}

/// One piece of a regular expression. Runs are greedy and never need to backtrack for later pieces to match.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RegexpPiece {
    /// Literal ASCII text, never empty.
    Text(Box<[u8]>),
    /// One byte of the set.
    One(ByteSet),
    /// The longest run of bytes of a set.
    Run {
        /// Bytes that the run may contain. The set has either all non-ASCII bytes or none of them.
        bytes: ByteSet,
        /// Whether the run needs at least one byte (`+`) or may be empty (`*`).
        at_least_one: bool,
        /// Names of the capture groups that the run belongs to.
        names: Box<[String]>,
    },
    /// End of the line.
    End,
}

/// Set of byte values, as a bitmap.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct ByteSet([u64; 4]);

impl ByteSet {
    /// Whether the set contains `byte`.
    pub fn contains(&self, byte: u8) -> bool {
        self.0.get(usize::from(byte >> 6)).is_some_and(|bits| bits >> (byte & 63) & 1 == 1)
    }

    fn insert(&mut self, byte: u8) {
        if let Some(bits) = self.0.get_mut(usize::from(byte >> 6)) {
            *bits |= 1 << (byte & 63);
        }
    }

    /// Set of all bytes for which `contains` returns true.
    pub fn from_fn(contains: impl Fn(u8) -> bool) -> Self {
        (0..=u8::MAX).filter(|byte| contains(*byte)).collect()
    }
}

impl FromIterator<u8> for ByteSet {
    fn from_iter<I: IntoIterator<Item = u8>>(bytes: I) -> Self {
        let mut set = Self::default();
        bytes.into_iter().for_each(|byte| set.insert(byte));
        set
    }
}

/// One piece of a pattern. There is always text between two captures.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum PatternPiece {
    /// Literal text, never empty. Only ASCII, so that its position does not depend on how invalid UTF-8 is replaced.
    Text(Box<[u8]>),
    /// A field with its name, or a capture without a name, which is skipped.
    Capture(Option<Box<str>>),
}

impl FieldProjection {
    /// Projection of the fields `names`, whose values are needed as they are.
    pub fn new(format: LineFormat, names: Vec<String>) -> Self {
        Self { format, names, tested: Vec::new(), number: None, number_reader: None }
    }

    /// Whether fields with this label name are needed.
    pub fn contains(&self, name: &str) -> bool {
        self.names.iter().any(|needed| needed == name)
    }
}

/// Whether label names may contain `c`.
fn is_name_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// Appends the next key of a JSON path to a label name, after a `_`.
pub fn append_key(name: &mut String, key: &str) {
    if !name.is_empty() {
        name.push('_');
    }
    append_label_name(name, key);
}

/// Appends `field` to a label name, with `_` for each character that label names may not contain, and with a `_` before a
/// leading digit.
pub fn append_label_name(name: &mut String, field: &str) {
    let field = field.trim();
    if name.is_empty() && field.starts_with(|c: char| c.is_ascii_digit()) {
        name.push('_');
    }
    name.extend(field.chars().map(|c| if is_name_char(c) { c } else { '_' }));
}
