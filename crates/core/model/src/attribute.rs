//! Typed attributes of OpenTelemetry, stored as labels (`docs/internals/format/batch.md`, "attribute").
//!
//! Attributes of spans and resources have types; labels are text. Storing each attribute as one label lets matchers,
//! postings, metadata columns and filters work on attributes without knowing their types. A string is stored under
//! the attribute's name. Any other value is written as text, under the name with a type suffix: U+001F and a letter.
//! Thus `x = "5"` and `x = 5` are different labels. U+001F within a name is escaped by doubling it.

use crate::varint::{self, unzigzag, zigzag};
use base::hex;
use std::borrow::Cow;

/// Separates the name from the letter of the type.
const SEPARATOR: char = '\u{1f}';
/// Maximum nesting of arrays and maps. Spans with deeper attributes are rejected when they are received.
pub const DEPTH_MAX: usize = 16;

/// Value of an attribute.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// No value.
    Empty,
    /// Text.
    String(String),
    /// A boolean.
    Bool(bool),
    /// An integer.
    Int(i64),
    /// A floating-point number.
    Double(f64),
    /// Bytes.
    Bytes(Vec<u8>),
    /// A list of values.
    Array(Vec<Self>),
    /// Pairs of key and value in the order received.
    Map(Vec<(String, Self)>),
}

// Letters of the types; strings have none.
const BOOL: char = 'b';
const INT: char = 'i';
const DOUBLE: char = 'd';
/// Values without a short text form: written with [`Value::put`], in hexadecimal digits.
const ENCODED: char = 'x';

/// An attribute's type, which is encoded in its label name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum TextType {
    /// The text is the value.
    String,
    /// `true` or `false`.
    Bool,
    /// Decimal digits.
    Int,
    /// A floating-point number.
    Double,
    /// Any other value, encoded in hexadecimal digits.
    Encoded,
}

impl TextType {
    const ALL: [Self; 5] = [Self::String, Self::Bool, Self::Int, Self::Double, Self::Encoded];

    fn letter(self) -> Option<char> {
        match self {
            Self::String => None,
            Self::Bool => Some(BOOL),
            Self::Int => Some(INT),
            Self::Double => Some(DOUBLE),
            Self::Encoded => Some(ENCODED),
        }
    }

    /// Name and type of the attribute that is stored in `label`.
    pub fn of_label(label: &str) -> (Cow<'_, str>, Self) {
        let typed = split_letter(label).and_then(|(plain, letter)| {
            Some((plain, Self::ALL.into_iter().find(|known| known.letter() == Some(letter))?))
        });
        let (plain, text_type) = typed.unwrap_or((label, Self::String));
        (unescaped(plain), text_type)
    }

    /// Names of the labels in which the attribute `name` may be stored, one for each type.
    pub fn labels_of(name: &str) -> impl Iterator<Item = String> {
        let name = escaped(name).into_owned();
        Self::ALL.into_iter().map(move |text_type| match text_type.letter() {
            None => name.clone(),
            Some(letter) => format!("{name}{SEPARATOR}{letter}"),
        })
    }
}

impl Value {
    /// The label, as name and value, that stores the attribute `name` with this value.
    pub fn to_label<'a>(&'a self, name: &'a str) -> (Cow<'a, str>, Cow<'a, str>) {
        let (letter, text) = match self {
            Self::String(text) => return (escaped(name), text.as_str().into()),
            Self::Bool(value) => (BOOL, value.to_string()),
            Self::Int(value) => (INT, value.to_string()),
            Self::Double(value) if value.is_nan() => (DOUBLE, "NaN".to_owned()),
            Self::Double(value) => (DOUBLE, format!("{value:?}")),
            other => {
                let mut bytes = Vec::new();
                other.put(&mut bytes);
                (ENCODED, hex::encode(&bytes))
            }
        };
        let mut suffixed = escaped(name).into_owned();
        suffixed.extend([SEPARATOR, letter]);
        (suffixed.into(), text.into())
    }

    /// Parses a `text` that [`Value::to_label`] wrote. Returns `None` if it is not a valid value of
    /// `text_type`.
    pub fn from_text(text_type: TextType, text: &str) -> Option<Self> {
        Some(match text_type {
            TextType::String => Self::String(text.to_owned()),
            TextType::Bool => Self::Bool(text.parse().ok()?),
            TextType::Int => Self::Int(text.parse().ok()?),
            TextType::Double => Self::Double(text.parse().ok()?),
            TextType::Encoded => {
                let bytes = hex::decode(text.as_bytes())?;
                let mut rest = bytes.as_slice();
                let value = Self::take(&mut rest, 0)?;
                rest.is_empty().then_some(value)?
            }
        })
    }

    /// Returns the name and value of the attribute that a label stores. A label that [`Value::to_label`]
    /// could not have produced is read as a string attribute.
    pub fn from_label<'a>(name: &'a str, text: &str) -> (Cow<'a, str>, Self) {
        let typed = split_letter(name).and_then(|(plain, _)| {
            let (_, text_type) = TextType::of_label(name);
            let value = Self::from_text(text_type, text).filter(|_| text_type != TextType::String)?;
            Some((unescaped(plain), value))
        });
        typed.unwrap_or_else(|| (unescaped(name), Self::String(text.to_owned())))
    }

    /// Appends the encoded value.
    pub fn put(&self, out: &mut Vec<u8>) {
        match self {
            Self::Empty => out.push(0),
            Self::String(text) => {
                out.push(1);
                varint::put_bytes(out, text.as_bytes());
            }
            Self::Bool(value) => out.extend([2, u8::from(*value)]),
            Self::Int(value) => {
                out.push(3);
                varint::put(out, zigzag(*value));
            }
            Self::Double(value) => {
                out.push(4);
                out.extend(value.to_bits().to_le_bytes());
            }
            Self::Bytes(bytes) => {
                out.push(5);
                varint::put_bytes(out, bytes);
            }
            Self::Array(values) => {
                out.push(6);
                varint::put(out, values.len() as u64);
                values.iter().for_each(|value| value.put(out));
            }
            Self::Map(pairs) => {
                out.push(7);
                put_attributes(out, pairs);
            }
        }
    }

    /// Reads a value from the front of `input`. `depth` is the number of arrays and maps that enclose the
    /// value. Returns `None` if the value is corrupt or nested deeper than [`DEPTH_MAX`].
    pub fn take(input: &mut &[u8], depth: usize) -> Option<Self> {
        let (tag, rest) = input.split_first()?;
        *input = rest;
        let inner = || (depth < DEPTH_MAX).then_some(depth + 1);
        Some(match tag {
            0 => Self::Empty,
            1 => Self::String(take_text(input)?),
            2 => {
                let (value, rest) = input.split_first()?;
                *input = rest;
                Self::Bool(*value != 0)
            }
            3 => Self::Int(unzigzag(varint::take(input)?)),
            4 => Self::Double(f64::from_bits(varint::take_i64(input)? as u64)),
            5 => Self::Bytes(varint::take_bytes(input)?.to_vec()),
            6 => {
                let count = take_count(input)?;
                let depth = inner()?;
                Self::Array((0..count).map(|_| Self::take(input, depth)).collect::<Option<_>>()?)
            }
            7 => Self::Map(take_attributes(input, inner()?)?),
            _ => return None,
        })
    }

    /// Nesting of arrays and maps; 0 for any other value.
    pub fn depth(&self) -> usize {
        match self {
            Self::Array(values) => 1 + values.iter().map(Self::depth).max().unwrap_or(0),
            Self::Map(pairs) => 1 + pairs.iter().map(|(_, value)| value.depth()).max().unwrap_or(0),
            _ => 0,
        }
    }
}

/// Appends encoded attributes: their number, then the name and value of each.
pub fn put_attributes(out: &mut Vec<u8>, pairs: &[(String, Value)]) {
    varint::put(out, pairs.len() as u64);
    for (name, value) in pairs {
        varint::put_bytes(out, name.as_bytes());
        value.put(out);
    }
}

/// Reads attributes that [`put_attributes`] appended. `depth` is as in [`Value::take`].
pub fn take_attributes(input: &mut &[u8], depth: usize) -> Option<Vec<(String, Value)>> {
    let count = take_count(input)?;
    (0..count).map(|_| Some((take_text(input)?, Value::take(input, depth)?))).collect()
}

/// Reads the length of a list. Each element takes at least one byte, so a length greater than the remaining
/// input means corruption. This check bounds the memory that corrupt input can allocate.
pub(crate) fn take_count(input: &mut &[u8]) -> Option<usize> {
    let count = usize::try_from(varint::take(input)?).ok()?;
    (count <= input.len()).then_some(count)
}

pub(crate) fn take_text(input: &mut &[u8]) -> Option<String> {
    String::from_utf8(varint::take_bytes(input)?.to_vec()).ok()
}

/// Doubles each separator in `name`, so that a single one before the last letter begins a type suffix.
fn escaped(name: &str) -> Cow<'_, str> {
    if name.contains(SEPARATOR) { name.replace(SEPARATOR, "\u{1f}\u{1f}").into() } else { name.into() }
}

fn unescaped(name: &str) -> Cow<'_, str> {
    if name.contains(SEPARATOR) { name.replace("\u{1f}\u{1f}", "\u{1f}").into() } else { name.into() }
}

/// Splits `name` into the escaped attribute name and the type letter. Returns `None` if it has no type
/// suffix.
fn split_letter(name: &str) -> Option<(&str, char)> {
    let letter = name.chars().next_back()?;
    let before = name.strip_suffix(letter)?;
    let separators = before.chars().rev().take_while(|c| *c == SEPARATOR).count();
    // With an even count, all separators are escaped pairs, so none of them starts a suffix.
    if separators % 2 == 0 {
        return None;
    }
    Some((before.strip_suffix(SEPARATOR)?, letter))
}

#[cfg(test)]
mod tests;
