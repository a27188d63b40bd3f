//! Parses YAML text into a `Tree`. Only this file calls the YAML parser, because it is large and is compiled
//! again for every type that it deserializes.
//!
//! The parser yields `Node`s with inferred types and source ranges. `tree` converts them, and keeps the
//! source text of a scalar where inference has changed it, as for `1.10` or `no`. `scalars` instead lists the
//! scalars with their byte ranges.

use super::error::Error;
use super::tree::{Kind, Location, Tree};
use serde::de::{Deserialize, Deserializer, Error as _, Visitor};
use serde_json::Value;
use serde_saphyr::options::NonFiniteFloatPolicy;
use serde_saphyr::{DuplicateKeyPolicy, Options, Spanned};
use std::borrow::Cow;
use std::fmt;
use std::ops::Range;

/// Limits on the retries of [`document`]: the total bytes parsed, and the number of retries. Each use of
/// [`with_base64_map`] parses the whole text again.
const PARSED_BYTES_MAX: usize = 64 << 20;
const ATTEMPTS_MAX: usize = 100;

/// Aliases may expand to this many scalars and brackets, and to some more for each byte of the text, up to the maximum. Each takes
/// about 250 bytes.
const REPLAYED_EVENTS_MIN: usize = 50_000;
const REPLAYED_EVENTS_PER_BYTE: usize = 16;
const REPLAYED_EVENTS_MAX: usize = 1_000_000;

/// Parses a text with one document. An empty text is null.
pub(super) fn document(text: &str, repeated: DuplicateKeyPolicy) -> Result<Tree, Error> {
    let text = without_byte_order_mark(text);
    if text.trim().is_empty() {
        return Ok(Tree { location: Some(Location::default()), ..Kind::Null.into() });
    }
    let parse = |text: &str| root(text, repeated).map(|root| tree(root, text));
    let mut result = parse(text);
    let mut text = Cow::Borrowed(text);
    for _ in 0..ATTEMPTS_MAX.min(PARSED_BYTES_MAX / text.len()) {
        let Some(next) = result.as_ref().err().and_then(|error| with_base64_map(&text, error)) else { break };
        result = parse(&next);
        text = Cow::Owned(next);
    }
    result.map_err(|error| Error::of_parser(&error, &text))
}

/// Rewrites the `!!binary` scalar that has caused `error` as `{base64: …}`, because a tree cannot hold bytes that are not UTF-8.
fn with_base64_map(text: &str, error: &serde_saphyr::Error) -> Option<String> {
    let serde_saphyr::Error::BinaryNotUtf8 { location, .. } = error.without_snippet() else { return None };
    let range = written_range(text, byte_range(location)?)?;
    let before = text.get(..range.start)?.trim_end().strip_suffix("!!binary")?;
    let written = text.get(range.clone())?;
    let content = if written.starts_with(['|', '>']) { written.split_once('\n')?.1 } else { written };
    let digits: String = content.trim_matches(['"', '\'']).split_whitespace().collect();
    // Keep the line breaks, so that later errors have the right line numbers.
    let breaks = "\n".repeat(text.get(before.len()..range.end)?.matches('\n').count());
    Some(format!("{before}{{base64: '{digits}'}}{breaks}{}", text.get(range.end..)?))
}

/// Parses a text with any number of documents. Empty ones are left out.
///
/// # Errors
/// The place of an error in the text.
pub fn documents(text: &str) -> Result<Vec<Tree>, Error> {
    let text = without_byte_order_mark(text);
    let roots = serde_saphyr::from_multiple_with_options(text, options(text, DuplicateKeyPolicy::Error))
        .map_err(|error| Error::of_parser(&error, text))?;
    Ok(roots.into_iter().map(|root| tree(root, text)).collect())
}

/// Returns the value that YAML infers for `text` written without quotes.
pub(super) fn infer(text: &str) -> Option<Kind> {
    Some(tree(root(text, DuplicateKeyPolicy::Error).ok()?, text).kind)
}

/// The number that `text` stands for, which may be infinite or NaN.
pub(super) fn float(text: &str) -> Option<f64> {
    serde_saphyr::from_str(text).ok()
}

/// Removes the byte order mark, because the offsets that the parser reports do not count it.
fn without_byte_order_mark(text: &str) -> &str {
    base::text_file::without_mark(text)
}

fn options(text: &str, repeated: DuplicateKeyPolicy) -> Options {
    // Valid files use one anchor hundreds of times. The budget still bounds the nodes and bytes that aliases expand to.
    let budget = serde_saphyr::budget! { enforce_alias_anchor_ratio: false };
    let events = (REPLAYED_EVENTS_MIN + text.len() * REPLAYED_EVENTS_PER_BYTE).min(REPLAYED_EVENTS_MAX);
    let alias_limits = serde_saphyr::alias_limits! { max_total_replayed_events: events };
    serde_saphyr::options! {
        non_finite_float_policy: NonFiniteFloatPolicy::AsString,
        duplicate_keys: repeated,
        budget: budget,
        alias_limits: alias_limits,
    }
}

fn root(text: &str, repeated: DuplicateKeyPolicy) -> Result<Spanned<Node>, serde_saphyr::Error> {
    serde_saphyr::from_str_with_options(text, options(text, repeated))
}

/// A scalar of a document, and its place in the text.
#[derive(Clone, Debug, PartialEq)]
pub struct Scalar {
    /// The keys from the root down to the scalar. An item of a list has the keys of the list.
    pub keys: Vec<String>,
    /// Its value, with the type that YAML infers.
    pub value: Value,
    /// Its byte range in the text, including quotes, or the `|` before a block. For an alias, this is the
    /// range of the anchored scalar.
    pub range: Range<usize>,
}

/// Finds the scalars of a document that are not null.
///
/// # Errors
/// The place of an error in the text.
pub fn scalars(text: &str) -> Result<Vec<Scalar>, Error> {
    let mut scalars = Vec::new();
    if !text.trim().is_empty() {
        root(text, DuplicateKeyPolicy::Error)
            .and_then(|root| add_scalars(root, text, &mut Vec::new(), &mut scalars))
            .map_err(|error| Error::of_parser(&error, text))?;
    }
    Ok(scalars)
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
                keys.push(key.value);
                add_scalars(value, text, keys, scalars)?;
                keys.pop();
            }
        }
    }
    Ok(())
}

/// The range of a scalar as it is written. The parser's range starts after the header of a block scalar, and can include trailing
/// line breaks.
fn written_range(text: &str, range: Range<usize>) -> Option<Range<usize>> {
    let end = range.start + text.get(range.clone())?.trim_end().len();
    Some(start_with_header(text, range.start)..end)
}

/// Start of the scalar that the parser reports at `start`, including the header of a block scalar, such as `|` or `>-`.
fn start_with_header(text: &str, start: usize) -> usize {
    let before = text[..start].trim_end();
    let line = before.rfind('\n').map_or(0, |end| end + 1);
    // The content of a block scalar begins on a new line. Its header is at the end of the last non-blank line
    // before it, apart from a comment.
    if !text[before.len()..start].contains('\n') {
        return start;
    }
    let header = before[line..].split(" #").next().unwrap_or_default().trim_end();
    let indicators = header.trim_end_matches(|c: char| matches!(c, '+' | '-') || c.is_ascii_digit());
    if indicators.ends_with(['|', '>']) { line + indicators.len() - 1 } else { start }
}

fn byte_range(place: &serde_saphyr::Location) -> Option<Range<usize>> {
    let span = place.span();
    let start = usize::try_from(span.byte_offset()?).ok()?;
    Some(start..start + usize::try_from(span.byte_len()?).ok()?)
}

/// A part of a document with the types that YAML infers.
enum Node {
    Scalar(Value),
    List(Vec<Spanned<Node>>),
    Map(Vec<(Spanned<String>, Spanned<Node>)>),
}

fn tree(node: Spanned<Node>, text: &str) -> Tree {
    let at =
        |place: &serde_saphyr::Location, tree| Tree { location: Some(Location::of_parser(place)), ..tree };
    let part = match node.value {
        Node::Scalar(value) => {
            let written =
                byte_range(&node.defined).and_then(|range| text.get(range)).unwrap_or_default().trim();
            Tree { written: is_changed(&value, written).then(|| written.into()), ..Tree::of_value(value) }
        }
        Node::List(items) => Kind::List(items.into_iter().map(|item| tree(item, text)).collect()).into(),
        Node::Map(entries) => {
            let entries = entries.into_iter();
            let entries = entries
                .map(|(key, value)| (at(&key.referenced, Kind::Text(key.value).into()), tree(value, text)));
            Kind::Map(entries.collect()).into()
        }
    };
    at(&node.referenced, part)
}

/// Whether `value`, which YAML has inferred from the text `written`, loses information, as `1.1` does for `1.10`.
fn is_changed(value: &Value, written: &str) -> bool {
    let is_guessed = match value {
        Value::Bool(_) | Value::Number(_) => {
            let read = value.to_string();
            read != written
        }
        Value::String(text) => matches!(text.as_str(), ".nan" | ".inf" | "-.inf"),
        _ => false,
    };
    let is_plain = !written.is_empty() && !written.starts_with(['"', '\'', '|', '>', '!', '&', '*']);
    is_guessed && is_plain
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

    // An integer beyond 64 bits becomes a float. Its tree keeps the digits as they are written, for settings that take a text.
    fn visit_i128<E>(self, value: i128) -> Result<Node, E> {
        Ok(Node::Scalar((value as f64).into()))
    }

    fn visit_u128<E>(self, value: u128) -> Result<Node, E> {
        Ok(Node::Scalar((value as f64).into()))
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
