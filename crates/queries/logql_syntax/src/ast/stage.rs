//! Stages of a pipeline as they are written. Their `Display` is the canonical text, which parses back to the
//! same stage.

use super::{LineJoin, Search};
use crate::print::JoinedItems;
use base::unit::go_duration_text;
use model::labels::GoQuoted;
use model::{MatchOp, Matcher};
use query_shared::go;
use query_shared::syntax::byte_size;
use std::fmt::{Display, Formatter, Result};

/// One stage of a pipeline. [`Stage::properties`] says what each does.
#[derive(Clone, Debug, PartialEq)]
pub enum Stage {
    /// `|= "a" or "b"`, `!~ "x"`, `|> "<_> a"`, `|= ip("…")`.
    LineFilter(LineFilter),
    /// `| json`, or `| json a="x.y[0]", b` with extractions.
    Json(Vec<Extraction>),
    /// `| logfmt --strict --keep-empty a="b", c`.
    Logfmt {
        /// Reports invalid pairs as errors.
        strict: bool,
        /// Makes labels of keys without a value.
        keep_empty: bool,
        /// Extracted labels; all keys if empty.
        extractions: Vec<Extraction>,
    },
    /// `| pattern "<ip> - <_>"`.
    Pattern(String),
    /// `| regexp "(?P<a>…)"`.
    Regexp(String),
    /// `| parse`: the fields of a line in any known format.
    Parse,
    /// `| unpack`.
    Unpack,
    /// `| decolorize`.
    Decolorize,
    /// `| status >= 500 or level="error"`.
    LabelFilter(LabelFilter),
    /// `| user in logql(…)`, `| trace.duration > 2s`.
    Join(Box<LineJoin>),
    /// `| search "a -b"`, `| trace "ID"`, `| span "ID"`.
    Search(Search),
    /// `| line_format "…"`.
    LineFormat(String),
    /// `| label_format a=b, c="…"`.
    LabelFormat(Vec<LabelFormat>),
    /// `| drop a, b="x"`.
    Drop(Vec<NameOrMatcher>),
    /// `| keep a, b="x"`.
    Keep(Vec<NameOrMatcher>),
    /// `| distinct a, b`: the first line of each combination of values. Only at the end of a log query.
    Distinct(Vec<String>),
    /// `| sort by (a desc, b)`: lines by label values instead of time. Only at the end of a log query.
    Sort(Vec<SortKey>),
}

impl Display for Stage {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::LineFilter(filter) => filter.fmt(f),
            Self::Json(extractions) => write!(f, "| json{}", ArgumentList(extractions)),
            Self::Logfmt { strict, keep_empty, extractions } => {
                let strict = if *strict { " --strict" } else { "" };
                let keep_empty = if *keep_empty { " --keep-empty" } else { "" };
                write!(f, "| logfmt{strict}{keep_empty}{}", ArgumentList(extractions))
            }
            Self::Pattern(pattern) => write!(f, "| pattern {}", GoQuoted(pattern)),
            Self::Regexp(regex) => write!(f, "| regexp {}", GoQuoted(regex)),
            Self::Parse => f.write_str("| parse"),
            Self::Unpack => f.write_str("| unpack"),
            Self::Decolorize => f.write_str("| decolorize"),
            Self::LabelFilter(filter) => write!(f, "| {filter}"),
            Self::Join(join) => write!(f, "| {join}"),
            Self::Search(search) => write!(f, "| {search}"),
            Self::LineFormat(template) => write!(f, "| line_format {}", GoQuoted(template)),
            Self::LabelFormat(formats) => write!(f, "| label_format {}", JoinedItems(formats, ",")),
            Self::Drop(items) => write!(f, "| drop {}", JoinedItems(items, ",")),
            Self::Keep(items) => write!(f, "| keep {}", JoinedItems(items, ",")),
            Self::Distinct(labels) => write!(f, "| distinct {}", JoinedItems(labels, ",")),
            Self::Sort(keys) => write!(f, "| sort by ({})", JoinedItems(keys, ",")),
        }
    }
}

/// Items separated by commas, with a space in front unless there are none.
struct ArgumentList<'a, T>(&'a [T]);

impl<T: Display> Display for ArgumentList<'_, T> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}", if self.0.is_empty() { "" } else { " " }, JoinedItems(self.0, ","))
    }
}

/// A line filter with its `or` chain.
#[derive(Clone, Debug, PartialEq)]
pub struct LineFilter {
    /// Operator for all operands.
    pub op: LineOp,
    /// Operands, at least one. With a positive operator, a line passes if it matches any operand. With a negative operator, it must match
    /// none.
    pub any: Vec<LineOperand>,
}

impl Display for LineFilter {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{} {}", self.op.text(), JoinedItems(&self.any, " or "))
    }
}

/// Operator of a line filter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LineOp {
    /// `|=`
    Contains,
    /// `!=`
    NotContains,
    /// `|~`
    Regex,
    /// `!~`
    NotRegex,
    /// `|>`
    Pattern,
    /// `!>`
    NotPattern,
}

impl LineOp {
    /// Text of the operator.
    pub fn text(self) -> &'static str {
        match self {
            Self::Contains => "|=",
            Self::NotContains => "!=",
            Self::Regex => "|~",
            Self::NotRegex => "!~",
            Self::Pattern => "|>",
            Self::NotPattern => "!>",
        }
    }
}

/// Operand of a line filter.
#[derive(Clone, Debug, PartialEq)]
pub enum LineOperand {
    /// Text, regular expression or pattern, depending on the operator.
    Text(String),
    /// `ip("10.0.0.0/8")`.
    Ip(String),
}

impl Display for LineOperand {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Text(text) => GoQuoted(text).fmt(f),
            Self::Ip(pattern) => write!(f, "ip({})", GoQuoted(pattern)),
        }
    }
}

/// `label="expression"` of `json` and `logfmt`. A bare name extracts the field of that name.
#[derive(Clone, Debug, PartialEq)]
pub struct Extraction {
    /// Label that is set.
    pub label: String,
    /// Path or key of its value.
    pub expression: String,
}

impl Display for Extraction {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}={}", self.label, GoQuoted(&self.expression))
    }
}

/// Assignment of `label_format`.
#[derive(Clone, Debug, PartialEq)]
pub enum LabelFormat {
    /// `to=from`
    Rename {
        /// New name.
        to: String,
        /// Old name.
        from: String,
    },
    /// `to="template"`
    Template {
        /// Label that is set.
        to: String,
        /// Template of its value.
        template: String,
    },
}

impl Display for LabelFormat {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Rename { to, from } => write!(f, "{to}={from}"),
            Self::Template { to, template } => write!(f, "{to}={}", GoQuoted(template)),
        }
    }
}

/// Item of `drop` and `keep`.
#[derive(Clone, Debug, PartialEq)]
pub enum NameOrMatcher {
    /// A label with any value.
    Name(String),
    /// A label with a matching value.
    Matcher(Matcher),
}

impl Display for NameOrMatcher {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Name(name) => f.write_str(name),
            Self::Matcher(matcher) => matcher.fmt(f),
        }
    }
}

/// Label of `sort by`.
#[derive(Clone, Debug, PartialEq)]
pub struct SortKey {
    /// Name of the label.
    pub label: String,
    /// Sorts the greatest value first.
    pub descending: bool,
}

impl Display for SortKey {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}", self.label, if self.descending { " desc" } else { "" })
    }
}

/// Condition on labels.
#[derive(Clone, Debug, PartialEq)]
pub enum LabelFilter {
    /// Both sides hold; written with `and`, `,` or a space.
    And(Box<LabelFilter>, Box<LabelFilter>),
    /// At least one of the two filters matches.
    Or(Box<LabelFilter>, Box<LabelFilter>),
    /// `name="x"`, `!=`, `=~`, `!~`
    Text(Matcher),
    /// `name > 5`
    Number {
        name: String,
        /// Comparison.
        op: CompareOp,
        /// Right side.
        value: f64,
    },
    /// `name > 5s`
    Duration {
        name: String,
        /// Comparison.
        op: CompareOp,
        /// Right side in nanoseconds.
        ns: i64,
    },
    /// `name > 5KB`
    Bytes {
        name: String,
        /// Comparison.
        op: CompareOp,
        /// Right side in bytes.
        bytes: u64,
    },
    /// `name = ip("10.0.0.0/8")`
    Ip {
        name: String,
        /// [`MatchOp::Equal`] or [`MatchOp::NotEqual`].
        op: MatchOp,
        /// Address, range or network.
        pattern: String,
    },
}

impl Display for LabelFilter {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::And(left, right) => write!(f, "( {left} , {right} )"),
            Self::Or(left, right) => write!(f, "( {left} or {right} )"),
            Self::Text(matcher) => matcher.fmt(f),
            Self::Number { name, op, value } => {
                write!(f, "{name}{}{}", op.text(), go::format_float(*value, b'f', -1))
            }
            Self::Duration { name, op, ns } => write!(f, "{name}{}{}", op.text(), go_duration_text(*ns)),
            Self::Bytes { name, op, bytes } => write!(f, "{name}{}{}", op.text(), byte_size::write(*bytes)),
            Self::Ip { name, op, pattern } => {
                let op = if *op == MatchOp::NotEqual { "!=" } else { "=" };
                write!(f, "{name}{op}ip({})", GoQuoted(pattern))
            }
        }
    }
}

/// Comparison of numbers, durations and byte sizes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CompareOp {
    /// `==`; label filters accept `=` too.
    Equal,
    /// `!=`
    NotEqual,
    /// `>`
    Greater,
    /// `>=`
    GreaterEqual,
    /// `<`
    Less,
    /// `<=`
    LessEqual,
}

impl CompareOp {
    /// Text of the operator.
    pub fn text(self) -> &'static str {
        match self {
            Self::Equal => "==",
            Self::NotEqual => "!=",
            Self::Greater => ">",
            Self::GreaterEqual => ">=",
            Self::Less => "<",
            Self::LessEqual => "<=",
        }
    }
}
