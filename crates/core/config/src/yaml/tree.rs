//! The intermediate tree through which YAML text is converted to and from the declared Rust types.

use serde::{Serialize, Serializer};
use serde_json::Value;
use std::borrow::Cow;
use std::sync::atomic::AtomicU8;

/// A place in a text.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Location {
    /// Line, from 1; 0 if it is unknown.
    pub line: u32,
    /// Column, from 1.
    pub column: u32,
}

impl Location {
    pub(super) fn of_parser(location: &serde_saphyr::Location) -> Self {
        let narrow = |number: u64| u32::try_from(number).unwrap_or(u32::MAX);
        Self { line: narrow(location.line()), column: narrow(location.column()) }
    }
}

/// A document, or a part of it. Keys keep their order.
#[derive(Debug)]
pub struct Tree {
    pub(super) kind: Kind,
    /// The source text of a scalar, if it differs from the way JSON writes the inferred value, as for `1.10`
    /// and `no`.
    pub(super) written: Option<Box<str>>,
    /// Position in the text. For an alias, it is the position of the alias, not of its anchor.
    pub(super) location: Option<Location>,
    /// The [`super::ValueRole`] that the reader has noted.
    pub(super) role: AtomicU8,
}

/// A value with the type that YAML infers.
#[derive(Debug)]
pub(super) enum Kind {
    Null,
    Bool(bool),
    Signed(i64),
    Unsigned(u64),
    Float(f64),
    Text(String),
    List(Vec<Tree>),
    Map(Vec<(Tree, Tree)>),
}

impl From<Kind> for Tree {
    fn from(kind: Kind) -> Self {
        Self { kind, written: None, location: None, role: AtomicU8::new(0) }
    }
}

impl Tree {
    pub(super) fn of_value(value: Value) -> Self {
        Self::from(match value {
            Value::Null => Kind::Null,
            Value::Bool(value) => Kind::Bool(value),
            Value::Number(number) => match (number.as_u64(), number.as_i64()) {
                (Some(number), _) => Kind::Unsigned(number),
                (_, Some(number)) => Kind::Signed(number),
                _ => number.as_f64().map_or(Kind::Null, Kind::Float),
            },
            Value::String(text) => Kind::Text(text),
            Value::Array(items) => Kind::List(items.into_iter().map(Self::of_value).collect()),
            Value::Object(entries) => {
                let entry = |(key, value)| (Kind::Text(key).into(), Self::of_value(value));
                Kind::Map(entries.into_iter().map(entry).collect())
            }
        })
    }

    /// Converts the tree to JSON values with sorted keys. A scalar such as `1.10`, which JSON would write
    /// differently, becomes a string with its source text.
    pub fn to_value(&self) -> Value {
        if let Some(written) = &self.written {
            return Value::from(&**written);
        }
        match &self.kind {
            Kind::Null => Value::Null,
            Kind::Bool(value) => Value::from(*value),
            Kind::Signed(number) => Value::from(*number),
            Kind::Unsigned(number) => Value::from(*number),
            Kind::Float(number) => Value::from(*number),
            Kind::Text(text) => Value::from(text.as_str()),
            Kind::List(items) => items.iter().map(Self::to_value).collect(),
            Kind::Map(entries) => {
                let mut map = serde_json::Map::new();
                for (key, value) in entries {
                    map.insert(key.text().unwrap_or_default().into_owned(), value.to_value());
                }
                Value::Object(map)
            }
        }
    }

    /// The values of a section with their keys, or the items of a list with empty keys.
    pub fn children(&self) -> impl Iterator<Item = (&str, &Self)> {
        let (items, entries): (&[Self], &[(Self, Self)]) = match &self.kind {
            Kind::List(items) => (items, &[]),
            Kind::Map(entries) => (&[], entries),
            _ => (&[], &[]),
        };
        let entries = entries.iter().map(|(key, value)| match &key.kind {
            Kind::Text(key) => (key.as_str(), value),
            _ => ("", value),
        });
        items.iter().map(|item| ("", item)).chain(entries)
    }

    /// Memory that the keys and scalars take as strings. The value of an alias counts each time.
    pub fn text_bytes(&self) -> usize {
        let own = self.text().map_or(0, |text| text.len() + size_of::<String>());
        own + self.children().map(|(key, child)| key.len() + child.text_bytes()).sum::<usize>()
    }

    /// A scalar other than null, as it was written.
    pub(super) fn text(&self) -> Option<Cow<'_, str>> {
        match (&self.written, &self.kind) {
            (Some(written), _) => Some(Cow::Borrowed(written)),
            (None, Kind::Text(text)) => Some(Cow::Borrowed(text)),
            (None, Kind::Null | Kind::List(_) | Kind::Map(_)) => None,
            (None, _) => Some(Cow::Owned(self.to_value().to_string())),
        }
    }

    pub(super) fn is_null(&self) -> bool {
        matches!(self.kind, Kind::Null)
    }

    /// Whether the tree was parsed from text, rather than built from a value.
    pub(super) fn is_from_text(&self) -> bool {
        self.location.is_some()
    }

    pub(super) fn location(&self) -> Location {
        self.location.unwrap_or_default()
    }
}

impl Serialize for Tree {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self.kind {
            Kind::Null => serializer.serialize_unit(),
            Kind::Bool(value) => serializer.serialize_bool(*value),
            Kind::Signed(number) => serializer.serialize_i64(*number),
            Kind::Unsigned(number) => serializer.serialize_u64(*number),
            Kind::Float(number) => serializer.serialize_f64(*number),
            Kind::Text(text) => serializer.serialize_str(text),
            Kind::List(items) => serializer.collect_seq(items),
            Kind::Map(entries) => serializer.collect_map(entries.iter().map(|(key, value)| (key, value))),
        }
    }
}
