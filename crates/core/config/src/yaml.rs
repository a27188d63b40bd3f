//! YAML whose scalars get the type that is declared for them.
//!
//! YAML itself takes `1.10` for a number and `no` for a truth value, also where a label or a password is meant. So [`parse`] keeps a
//! scalar as it was written, unless JSON writes its value in the same way. [`read`] knows the declaration: a declared text is the one
//! that was written, and texts become numbers or truth values where those are declared.

use serde::de::value::{MapDeserializer, SeqDeserializer};
use serde::de::{
    Deserialize, DeserializeOwned, Deserializer, Error as _, IntoDeserializer, Unexpected, Visitor,
};
use serde_json::{Map, Value};
use serde_saphyr::options::NonFiniteFloatPolicy;
use serde_saphyr::{DuplicateKeyPolicy, Location, Spanned};
use std::fmt;
use std::ops::Range;

/// Numbers without a fraction are whole up to this size. Helm writes a million as `1e+06`.
const WHOLE_MAX: f64 = 9_007_199_254_740_992.0;

/// Most bytes that [`with_deeper_quotes`] parses in all its attempts, and their number. Each parses the whole text.
const PARSED_BYTES_MAX: usize = 64 << 20;
const MOVES_MAX: usize = 100;

/// Spaces before lines that [`with_deeper_quotes`] moves.
const INDENTATION: &str = "                                                                ";

/// Parses a document. An empty text is null.
///
/// # Errors
/// The place of a fault in the text.
pub fn parse(text: &str) -> Result<Value, serde_saphyr::Error> {
    parse_with(text, DuplicateKeyPolicy::Error)
}

/// Parses a document as Helm does: of a key that is repeated, the last value counts.
///
/// # Errors
/// The errors of [`parse`].
pub fn parse_with_repeated_keys(text: &str) -> Result<Value, serde_saphyr::Error> {
    parse_with(text, DuplicateKeyPolicy::LastWins)
}

fn parse_with(text: &str, repeated: DuplicateKeyPolicy) -> Result<Value, serde_saphyr::Error> {
    if text.trim().is_empty() {
        return Ok(Value::Null);
    }
    with_deeper_quotes(text, |text| {
        let options = serde_saphyr::options! { non_finite_float_policy: NonFiniteFloatPolicy::AsString, duplicate_keys: repeated };
        let root: Spanned<Node> = serde_saphyr::from_str_with_options(text, options)?;
        Ok(root_value(root, text))
    })
}

/// Reads a value that [`parse`] has given. A key without a value has its default.
///
/// # Errors
/// A value of another type than the declared one.
pub fn read<T: DeserializeOwned>(value: Value) -> Result<T, serde_json::Error> {
    T::deserialize(Reader(value))
}

/// A scalar of a document, and its place in the text.
#[derive(Clone, Debug, PartialEq)]
pub struct Scalar {
    /// Its key after the keys above it. An item of a list has the keys of the list.
    pub keys: Vec<String>,
    /// Its value, with the type that YAML finds out.
    pub value: Value,
    /// Bytes in the text, with quotation marks, or with the `|` before a block. Where an alias stands for the scalar, those of the anchor.
    pub range: Range<usize>,
}

/// Finds the scalars of a document that are not null, with the text in which they stand: quoted texts can have more spaces
/// there than in `text`.
///
/// # Errors
/// The place of a fault in the text.
pub fn scalars(text: &str) -> Result<(String, Vec<Scalar>), serde_saphyr::Error> {
    with_deeper_quotes(text, |text| {
        let mut scalars = Vec::new();
        if !text.trim().is_empty() {
            add_scalars(serde_saphyr::from_str(text)?, text, &mut Vec::new(), &mut scalars)?;
        }
        Ok((text.to_owned(), scalars))
    })
}

fn add_scalars(
    node: Spanned<Node>,
    text: &str,
    keys: &mut Vec<String>,
    scalars: &mut Vec<Scalar>,
) -> Result<(), serde_saphyr::Error> {
    match node.value {
        Node::Scalar(Value::Null) => {}
        Node::Scalar(value) => {
            let range = byte_range(&node.defined).and_then(|range| written_range(text, range));
            let range = range.ok_or_else(|| {
                serde_saphyr::Error::custom(format!("the value of {} has no place", keys.join(".")))
            })?;
            scalars.push(Scalar { keys: keys.clone(), value, range });
        }
        Node::List(items) => {
            for item in items {
                add_scalars(item, text, keys, scalars)?;
            }
        }
        Node::Map(entries) => {
            for (key, value) in entries {
                keys.push(key);
                add_scalars(value, text, keys, scalars)?;
                keys.pop();
            }
        }
    }
    Ok(())
}

/// The range of a scalar as people see it. That of the parser begins after the header of a block, and can have the line breaks after it.
fn written_range(text: &str, range: Range<usize>) -> Option<Range<usize>> {
    let end = range.start + text.get(range.clone())?.trim_end().len();
    Some(start_with_header(text, range.start)..end)
}

/// Start of the scalar that the parser finds at `start`. Its place of a block begins after the header, such as `|` or `>-`.
fn start_with_header(text: &str, start: usize) -> usize {
    let before = text[..start].trim_end();
    let line = before.rfind('\n').map_or(0, |end| end + 1);
    if !text[before.len()..start].contains('\n') {
        return start;
    }
    let header = before[line..].split(" #").next().unwrap_or_default().trim_end();
    let indicators = header.trim_end_matches(|c: char| matches!(c, '+' | '-') || c.is_ascii_digit());
    match indicators.ends_with(['|', '>']) {
        true => line + indicators.len() - 1,
        false => start,
    }
}

fn byte_range(place: &Location) -> Option<Range<usize>> {
    let span = place.span();
    let start = usize::try_from(span.byte_offset()?).ok()?;
    Some(start..start + usize::try_from(span.byte_len()?).ok()?)
}

/// Calls `parse`, which may use any type. Quoted texts may go on in the column of their key, or before it, as all other parsers of YAML
/// allow it.
///
/// # Errors
/// The error of `parse`.
pub fn with_deeper_quotes<T>(
    text: &str,
    parse: impl Fn(&str) -> Result<T, serde_saphyr::Error>,
) -> Result<T, serde_saphyr::Error> {
    let mut result = parse(text);
    let mut lines: Vec<String> = Vec::new();
    let (mut length, mut parsed) = (text.len(), text.len());
    for _ in 0..MOVES_MAX {
        let Some(number) = result.as_ref().err().and_then(shallow_line) else { break };
        if lines.is_empty() {
            lines = text.lines().map(str::to_owned).collect();
        }
        // Without a quotation mark in a line, the next one belongs to the text, too. Spaces before them have no meaning.
        for line in lines.iter_mut().skip(number - 1) {
            length += INDENTATION.len();
            if parsed + length > PARSED_BYTES_MAX {
                return result;
            }
            let may_end = line.contains(['"', '\'']);
            line.insert_str(0, INDENTATION);
            if may_end {
                break;
            }
        }
        parsed += length;
        result = parse(&lines.join("\n"));
    }
    result
}

/// Number of the line that the parser refuses only because it is a part of a quoted text and begins too far left.
fn shallow_line(error: &serde_saphyr::Error) -> Option<usize> {
    let is_shallow =
        error.without_snippet().to_string().contains("invalid indentation in multiline quoted scalar");
    let line = error.location().filter(|_| is_shallow)?.line();
    usize::try_from(line).ok().filter(|line| *line > 0)
}

/// A part of a document with the types that YAML finds out.
enum Node {
    Scalar(Value),
    List(Vec<Spanned<Node>>),
    Map(Vec<(String, Spanned<Node>)>),
}

fn root_value(node: Spanned<Node>, text: &str) -> Value {
    match node.value {
        Node::Scalar(value) => {
            let written = byte_range(&node.defined).and_then(|range| text.get(range));
            as_written(value, written.unwrap_or_default().trim())
        }
        Node::List(items) => items.into_iter().map(|item| root_value(item, text)).collect(),
        Node::Map(keys) => {
            Value::Object(keys.into_iter().map(|(key, value)| (key, root_value(value, text))).collect())
        }
    }
}

/// The text `written`, of which YAML has made `value`, unless nothing is lost.
fn as_written(value: Value, written: &str) -> Value {
    let is_guessed = match &value {
        Value::Bool(_) | Value::Number(_) => {
            let read = value.to_string();
            read != written
        }
        Value::String(text) => matches!(text.as_str(), ".nan" | ".inf" | "-.inf"),
        _ => false,
    };
    let is_plain = !written.is_empty() && !written.starts_with(['"', '\'', '|', '>', '!', '&', '*']);
    if is_guessed && is_plain { written.into() } else { value }
}

impl<'de> Deserialize<'de> for Node {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(NodeVisitor)
    }
}

struct NodeVisitor;

impl<'de> Visitor<'de> for NodeVisitor {
    type Value = Node;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_unit<E>(self) -> Result<Node, E> {
        Ok(Node::Scalar(Value::Null))
    }

    fn visit_bool<E>(self, value: bool) -> Result<Node, E> {
        Ok(Node::Scalar(value.into()))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Node, E> {
        Ok(Node::Scalar(value.into()))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Node, E> {
        Ok(Node::Scalar(value.into()))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Node, E> {
        Ok(Node::Scalar(value.into()))
    }

    fn visit_str<E>(self, value: &str) -> Result<Node, E> {
        Ok(Node::Scalar(value.into()))
    }

    fn visit_seq<A: serde::de::SeqAccess<'de>>(self, mut items: A) -> Result<Node, A::Error> {
        let mut list = Vec::new();
        while let Some(item) = items.next_element()? {
            list.push(item);
        }
        Ok(Node::List(list))
    }

    fn visit_map<A: serde::de::MapAccess<'de>>(self, mut entries: A) -> Result<Node, A::Error> {
        let mut keys = Vec::new();
        while let Some(entry) = entries.next_entry()? {
            keys.push(entry);
        }
        Ok(Node::Map(keys))
    }
}

/// A value of [`parse`] that is read with declared types.
pub struct Reader(pub Value);

impl Reader {
    fn number<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, serde_json::Error> {
        match self.0 {
            Value::Number(number) => match number.as_f64() {
                Some(float) if number.is_f64() && float.fract() == 0.0 && float.abs() < WHOLE_MAX => {
                    visitor.visit_i64(float as i64)
                }
                _ => number.deserialize_any(visitor),
            },
            Value::String(text) => match serde_saphyr::from_str(&text) {
                Ok(number @ Value::Number(_)) => Self(number).number(visitor),
                _ => Err(serde_json::Error::invalid_type(Unexpected::Str(&text), &visitor)),
            },
            other => Self(other).deserialize_any(visitor),
        }
    }

    fn text<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, serde_json::Error> {
        match self.0 {
            Value::Null => visitor.visit_str(""),
            scalar @ (Value::Bool(_) | Value::Number(_)) => visitor.visit_string(scalar.to_string()),
            other => Self(other).deserialize_any(visitor),
        }
    }

    fn map<'de, V: Visitor<'de>>(
        keys: Map<String, Value>,
        visitor: V,
    ) -> Result<V::Value, serde_json::Error> {
        let mut entries = MapDeserializer::new(keys.into_iter().map(|(key, value)| (key, Self(value))));
        let map = visitor.visit_map(&mut entries)?;
        entries.end()?;
        Ok(map)
    }
}

impl IntoDeserializer<'_, serde_json::Error> for Reader {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

/// Forwards the methods for several types to one of [`Reader`].
macro_rules! forward {
    ($to:ident: $($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Self::Error> {
            self.$to(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for Reader {
    type Error = serde_json::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Self::Error> {
        match self.0 {
            Value::Array(items) => {
                let mut items = SeqDeserializer::new(items.into_iter().map(Self));
                let list = visitor.visit_seq(&mut items)?;
                items.end()?;
                Ok(list)
            }
            Value::Object(keys) => Self::map(keys, visitor),
            scalar => scalar.deserialize_any(visitor),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Self::Error> {
        match self.0 {
            Value::String(text) => match serde_saphyr::from_str::<bool>(&text) {
                Ok(value) => visitor.visit_bool(value),
                Err(_) => Err(serde_json::Error::invalid_type(Unexpected::Str(&text), &visitor)),
            },
            other => Self(other).deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Self::Error> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Self::Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Self::Error> {
        match self.0 {
            Value::Object(mut keys) => {
                keys.retain(|_, value| !value.is_null());
                Self::map(keys, visitor)
            }
            other => Self(other).deserialize_any(visitor),
        }
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Self::Error> {
        self.0.deserialize_enum(name, variants, visitor)
    }

    forward!(number: deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64 deserialize_u8 deserialize_u16
        deserialize_u32 deserialize_u64 deserialize_f32 deserialize_f64);
    forward!(text: deserialize_char deserialize_str deserialize_string);

    serde::forward_to_deserialize_any! {
        bytes byte_buf unit unit_struct seq tuple tuple_struct map identifier ignored_any
    }
}

#[cfg(test)]
mod tests;
