//! Values in templates, with the types of Go.

use super::functions::{Function, TEXT_BYTES_MAX};
use super::layout;
use crate::go;
use base::{Error, Result};
use jiff::ZonedDateTime;
use jiff::tz::TimeZone;
use std::borrow::Cow;
use std::fmt::Write;
use std::rc::Rc;

/// Limits for a list or map that functions build: its number of elements, and its nesting depth. Shared elements count each time they
/// occur, because `list $x $x`, repeated thirty times, would otherwise expand to a billion elements.
const ELEMENTS_MAX: usize = 1_000_000;
const LEVELS_MAX: usize = 200;

/// Value. Strings borrow from the input of the template if possible.
#[derive(Clone, Debug)]
pub enum Value<'a> {
    /// Nil, also the result of a pipeline without a value.
    Nil,
    /// Go type `bool`.
    Bool(bool),
    /// Go type `int`.
    Int(i64),
    /// Go type `int64`.
    Int64(i64),
    /// Go type `float64`.
    Float(f64),
    /// Go type `string`.
    Text(Cow<'a, str>),
    /// Labels; Go type `map[string]string`.
    Fields(&'a [(&'a str, &'a str)]),
    /// Go type `[]interface {}`.
    List(Rc<[Value<'a>]>),
    /// Go type `map[string]interface {}`, sorted by key.
    Map(Rc<[(String, Value<'a>)]>),
    /// Go type `time.Time`.
    Time(Rc<ZonedDateTime>),
    /// Go type `time.Duration`; nanoseconds.
    Duration(i64),
    /// Go type `time.Month`, from 1.
    Month(i64),
    /// Go type `time.Weekday`, from 0 for Sunday.
    Weekday(i64),
    /// Go type `*time.Location`.
    Location(TimeZone),
    /// A value of a named Go type, such as a struct.
    Object(Rc<Object<'a>>),
}

/// A value of a named Go type, with its methods.
#[derive(Clone, Debug)]
pub struct Object<'a> {
    /// Name of the type, such as `template.KV`.
    pub type_name: &'static str,
    /// Methods. The first argument of each is the object.
    pub methods: &'static [Function],
    /// Kind of the type.
    pub kind: ObjectKind,
    /// The underlying value. For a struct, this is a map of its fields.
    pub content: Value<'a>,
}

/// The kind of a named type, which decides what a missing key means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ObjectKind {
    /// Struct: an unknown field is an error.
    Struct,
    /// A map of strings: a missing key yields an empty string.
    TextMap,
    /// Any other type.
    Other,
}

/// Type of a parameter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Type {
    Any,
    Text,
    Int,
    Float,
    Time,
    Duration,
    Location,
}

impl Type {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Any => "interface {}",
            Self::Text => "string",
            Self::Int => "int",
            Self::Float => "float64",
            Self::Time => "time.Time",
            Self::Duration => "time.Duration",
            Self::Location => "*time.Location",
        }
    }
}

/// Value of a basic kind. Go compares values of the same kind, even if their types differ.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum BasicValue<'v> {
    Bool(bool),
    Int(i64),
    Float(f64),
    Text(&'v str),
}

impl<'a> Value<'a> {
    /// Makes a string.
    pub fn text(text: impl Into<Cow<'a, str>>) -> Self {
        Self::Text(text.into())
    }

    /// Makes a map from pairs in any order.
    pub fn map(pairs: impl IntoIterator<Item = (String, Self)>) -> Self {
        let mut pairs: Vec<_> = pairs.into_iter().collect();
        pairs.sort_by(|a, b| a.0.cmp(&b.0));
        Self::Map(pairs.into())
    }

    /// Makes a struct from its fields.
    pub fn structure(
        type_name: &'static str,
        methods: &'static [Function],
        fields: impl IntoIterator<Item = (&'static str, Self)>,
    ) -> Self {
        let content = Self::map(fields.into_iter().map(|(name, value)| (name.to_owned(), value)));
        Self::Object(Rc::new(Object { type_name, methods, kind: ObjectKind::Struct, content }))
    }

    /// Makes a map with texts, of the Go type `type_name`.
    pub fn text_map(
        type_name: &'static str,
        methods: &'static [Function],
        pairs: impl IntoIterator<Item = (String, String)>,
    ) -> Self {
        let content = Self::map(pairs.into_iter().map(|(name, value)| (name, Self::text(value))));
        Self::Object(Rc::new(Object { type_name, methods, kind: ObjectKind::TextMap, content }))
    }

    /// Makes a list of the Go type `type_name`.
    pub fn list(
        type_name: &'static str,
        methods: &'static [Function],
        items: impl IntoIterator<Item = Self>,
    ) -> Self {
        let content = Self::List(items.into_iter().collect());
        Self::Object(Rc::new(Object { type_name, methods, kind: ObjectKind::Other, content }))
    }

    /// The underlying value of a named type. A struct has none, and returns itself.
    pub fn underlying(&self) -> &Self {
        match self {
            Self::Object(object) if object.kind != ObjectKind::Struct => object.content.underlying(),
            _ => self,
        }
    }

    /// Name of the Go type.
    pub fn type_name(&self) -> &'static str {
        match self {
            Self::Nil => "<nil>",
            Self::Bool(_) => "bool",
            Self::Int(_) => "int",
            Self::Int64(_) => "int64",
            Self::Float(_) => "float64",
            Self::Text(_) => "string",
            Self::Fields(_) => "map[string]string",
            Self::List(_) => "[]interface {}",
            Self::Map(_) => "map[string]interface {}",
            Self::Time(_) => "time.Time",
            Self::Duration(_) => "time.Duration",
            Self::Month(_) => "time.Month",
            Self::Weekday(_) => "time.Weekday",
            Self::Location(_) => "*time.Location",
            Self::Object(object) => object.type_name,
        }
    }

    /// Whether the value can be an argument of type `expected`.
    pub(super) fn is_a(&self, expected: Type) -> bool {
        matches!(
            (expected, self),
            (Type::Any, _)
                | (Type::Text, Self::Text(_))
                | (Type::Int, Self::Int(_))
                | (Type::Float, Self::Float(_))
                | (Type::Time, Self::Time(_))
                | (Type::Duration, Self::Duration(_))
                | (Type::Location, Self::Location(_))
        )
    }

    /// Truth in conditions: whether the value is neither zero nor empty.
    pub fn is_true(&self) -> bool {
        match self.underlying() {
            Self::Nil => false,
            Self::Bool(value) => *value,
            Self::Float(value) => *value != 0.0,
            Self::Text(text) => !text.is_empty(),
            Self::Fields(fields) => !fields.is_empty(),
            Self::List(items) => !items.is_empty(),
            Self::Map(pairs) => !pairs.is_empty(),
            Self::Time(_) | Self::Location(_) | Self::Object(_) => true,
            Self::Int(v) | Self::Int64(v) | Self::Duration(v) | Self::Month(v) | Self::Weekday(v) => *v != 0,
        }
    }

    /// Value of any integer type; `None` for other types.
    pub fn as_int(&self) -> Option<i64> {
        match self {
            Self::Int(v) | Self::Int64(v) | Self::Duration(v) | Self::Month(v) | Self::Weekday(v) => Some(*v),
            _ => None,
        }
    }

    /// Value for comparisons; `None` if the type is not a basic one.
    pub(super) fn as_basic(&self) -> Option<BasicValue<'_>> {
        match self.underlying() {
            Self::Bool(value) => Some(BasicValue::Bool(*value)),
            Self::Float(value) => Some(BasicValue::Float(*value)),
            Self::Text(text) => Some(BasicValue::Text(text)),
            other => other.as_int().map(BasicValue::Int),
        }
    }

    /// Number of elements, or of bytes for a string; `None` for other types.
    pub(super) fn len(&self) -> Option<usize> {
        match self.underlying() {
            Self::Text(text) => Some(text.len()),
            Self::Fields(fields) => Some(fields.len()),
            Self::List(items) => Some(items.len()),
            Self::Map(pairs) => Some(pairs.len()),
            _ => None,
        }
    }

    /// Value of `key` in a map or of a field in a struct. A missing key yields an empty string in a map of
    /// strings, and nil in other maps. `None` for other types and for unknown fields of a struct.
    pub fn entry(&self, key: &str) -> Option<Value<'a>> {
        match self {
            Self::Object(object) => {
                let find = |pairs: &[(String, Value<'a>)]| {
                    pairs.iter().find(|(name, _)| name == key).map(|(_, value)| value.clone())
                };
                match (object.kind, &object.content) {
                    (ObjectKind::Struct, Self::Map(fields)) => find(fields),
                    (ObjectKind::TextMap, Self::Map(pairs)) => {
                        Some(find(pairs).unwrap_or_else(|| Self::text("")))
                    }
                    (_, content) => content.entry(key),
                }
            }
            Self::Fields(fields) => {
                let position = fields.iter().find(|(name, _)| *name == key);
                Some(Value::text(position.map_or("", |(_, value)| *value)))
            }
            Self::Map(pairs) => {
                let position = pairs.binary_search_by(|(name, _)| name.as_str().cmp(key));
                Some(
                    position.ok().and_then(|at| pairs.get(at)).map_or(Value::Nil, |(_, value)| value.clone()),
                )
            }
            _ => None,
        }
    }

    /// Checks the size of a list or map that a function made. Returns the bytes of its texts.
    ///
    /// # Errors
    /// The text of the error when it is too large.
    pub(super) fn check_size(&self) -> Result<usize> {
        let mut elements = 0;
        let mut text_bytes = 0;
        if self.add_size(0, &mut elements, &mut text_bytes) {
            Ok(text_bytes)
        } else {
            Err(Error::invalid(format!(
                "a list or map has more than {ELEMENTS_MAX} elements or {LEVELS_MAX} levels"
            )))
        }
    }

    /// Adds the size of the value. Returns false when it is too large.
    fn add_size(&self, level: usize, elements: &mut usize, text_bytes: &mut usize) -> bool {
        *elements += 1;
        if *elements > ELEMENTS_MAX || level > LEVELS_MAX {
            return false;
        }
        match self {
            Self::Text(text) => *text_bytes += text.len(),
            Self::List(items) => {
                return items.iter().all(|item| item.add_size(level + 1, elements, text_bytes));
            }
            Self::Map(pairs) => {
                return pairs.iter().all(|(key, value)| {
                    *text_bytes += key.len();
                    value.add_size(level + 1, elements, text_bytes)
                });
            }
            _ => {}
        }
        true
    }

    /// Appends the value formatted with `%v`. Stops within a list or map when `out` is longer than [`TEXT_BYTES_MAX`].
    pub fn write(&self, out: &mut String) {
        // Writing to a string cannot fail.
        let _ = match self {
            Self::Nil => write!(out, "<nil>"),
            Self::Bool(value) => write!(out, "{value}"),
            Self::Int(value) | Self::Int64(value) => write!(out, "{value}"),
            Self::Float(value) => write!(out, "{}", go::format_g(*value)),
            Self::Text(text) => write!(out, "{text}"),
            Self::Duration(ns) => write!(out, "{}", base::unit::go_duration_text(*ns)),
            Self::Month(month) => write!(out, "{}", layout::month_name(*month)),
            Self::Weekday(day) => write!(out, "{}", layout::weekday_name(*day)),
            Self::Location(zone) => write!(out, "{}", zone.iana_name().unwrap_or_default()),
            Self::Time(time) => write!(out, "{}", layout::default_text(time)),
            Self::List(items) => {
                out.push('[');
                write_spaced(out, items.iter(), |out, item| item.write(out));
                write!(out, "]")
            }
            Self::Map(pairs) => {
                out.push_str("map[");
                write_spaced(out, pairs.iter(), |out, (key, value)| {
                    let _ = write!(out, "{key}:");
                    value.write(out);
                });
                write!(out, "]")
            }
            Self::Fields(fields) => {
                out.push_str("map[");
                let mut sorted: Vec<_> = fields.iter().collect();
                sorted.sort_unstable();
                write_spaced(out, sorted.into_iter(), |out, (key, value)| {
                    let _ = write!(out, "{key}:{value}");
                });
                write!(out, "]")
            }
            Self::Object(object) => {
                match &object.content {
                    Self::Map(fields) if object.kind == ObjectKind::Struct => {
                        out.push('{');
                        write_spaced(out, fields.iter(), |out, (_, value)| value.write(out));
                        out.push('}');
                    }
                    content => content.write(out),
                }
                Ok(())
            }
        };
    }

    /// Formats the value with `%v`.
    pub fn to_text(&self) -> String {
        let mut out = String::new();
        self.write(&mut out);
        out
    }
}

fn write_spaced<T>(out: &mut String, items: impl Iterator<Item = T>, mut write: impl FnMut(&mut String, T)) {
    for (at, item) in items.enumerate() {
        if out.len() > TEXT_BYTES_MAX {
            return;
        }
        if at > 0 {
            out.push(' ');
        }
        write(out, item);
    }
}
