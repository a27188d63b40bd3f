//! The serde deserializer for a `Tree`. It converts each value to the type that is declared for it.
//!
//! Each generic method is compiled again for every type that is read. So it calls as few methods of the
//! visitor as it can, and leaves everything else to functions that are not generic.
//!
//! Null depends on `Tree::is_from_text`. In a tree parsed directly from text, such as a rule file, null is an
//! empty list or map. In a tree built from a `Value`, such as the settings, a null field is skipped and so
//! keeps its default.

use super::error::Error;
use super::parser;
use super::roles::{SECRET_TYPE_NAME, ValueRole};
use super::tree::{Kind, Location, Tree};
use crate::local::LocalPath;
use serde::de::value::{MapDeserializer, StrDeserializer};
use serde::de::{
    self, Deserialize, DeserializeOwned, DeserializeSeed, Deserializer, Error as _, Expected,
    IntoDeserializer, Unexpected, Visitor,
};
use std::borrow::Cow;
use std::marker::PhantomData;
use std::sync::atomic::AtomicU8;
use std::{fmt, iter, slice};

type Result<T, E = Error> = std::result::Result<T, E>;

/// A float without a fraction is accepted as an integer below this size, 2^53. Helm writes a million as
/// `1e+06`.
const WHOLE_MAX: f64 = 9_007_199_254_740_992.0;

/// The type name by which [`WithLocation`] asks this deserializer for the line and column.
const WITH_LOCATION: &str = "$config::yaml::WithLocation";

/// The serde type name by which this deserializer recognises a [`crate::client::ProxyUrl`].
const PROXY_URL: &str = "$config::ProxyUrl";

impl Tree {
    /// Reads the tree as a `T`.
    ///
    /// # Errors
    /// An unknown key, or a value of another type than the declared one.
    pub fn read<T: DeserializeOwned>(&self) -> Result<T> {
        T::deserialize(Reader(self)).map_err(|error| error.at(self.location()))
    }
}

#[derive(Clone, Copy)]
struct Reader<'a>(&'a Tree);

enum Number {
    Signed(i64),
    Unsigned(u64),
    Float(f64),
}

impl Number {
    fn of(kind: &Kind) -> Option<Self> {
        match *kind {
            Kind::Signed(number) => Some(Self::Signed(number)),
            Kind::Unsigned(number) => Some(Self::Unsigned(number)),
            Kind::Float(number) => Some(Self::Float(number)),
            _ => None,
        }
    }
}

impl<'a> Reader<'a> {
    #[cold]
    fn mismatch(self, expected: &dyn Expected) -> Error {
        let found = match &self.0.kind {
            Kind::Null => Unexpected::Unit,
            Kind::Bool(value) => Unexpected::Bool(*value),
            Kind::Signed(number) => Unexpected::Signed(*number),
            Kind::Unsigned(number) => Unexpected::Unsigned(*number),
            Kind::Float(number) => Unexpected::Float(*number),
            Kind::Text(text) => Unexpected::Str(text),
            Kind::List(_) => Unexpected::Seq,
            Kind::Map(_) => Unexpected::Map,
        };
        Error::invalid_type(found, expected)
    }

    /// Notes the role of a value that is read as the type `name`.
    fn note_type(self, name: &str) {
        let has_password = |url: Cow<'_, str>| crate::masked::proxy_url(&url) != url;
        self.0.note(match name {
            LocalPath::TYPE_NAME if self.0.text().is_some_and(|path| !path.is_empty()) => ValueRole::Local,
            SECRET_TYPE_NAME => ValueRole::Secret,
            PROXY_URL if self.0.text().is_some_and(has_password) => ValueRole::Secret,
            _ => ValueRole::Ordinary,
        });
    }

    fn bool(self, expected: &dyn Expected) -> Result<bool> {
        match &self.0.kind {
            Kind::Bool(value) => Ok(*value),
            Kind::Text(text) => match parser::infer(text) {
                Some(Kind::Bool(value)) => Ok(value),
                _ => Err(self.mismatch(expected)),
            },
            _ => Err(self.mismatch(expected)),
        }
    }

    fn number(self, expected: &dyn Expected) -> Result<Number> {
        let number = match &self.0.kind {
            Kind::Text(text) => parser::infer(text).as_ref().and_then(Number::of),
            kind => Number::of(kind),
        };
        number.ok_or_else(|| self.mismatch(expected))
    }

    fn integer(self, expected: &dyn Expected) -> Result<Number> {
        Ok(match self.number(expected)? {
            Number::Float(float) if float.fract() == 0.0 && float.abs() < WHOLE_MAX => {
                Number::Signed(float as i64)
            }
            number => number,
        })
    }

    fn float(self, expected: &dyn Expected) -> Result<f64> {
        // Rule test files may expect infinite values and NaN. Settings must be finite.
        if let (Kind::Text(text), true) = (&self.0.kind, self.0.is_from_text()) {
            return parser::float(text).ok_or_else(|| self.mismatch(expected));
        }
        Ok(match self.number(expected)? {
            Number::Signed(number) => number as f64,
            Number::Unsigned(number) => number as f64,
            Number::Float(number) => number,
        })
    }

    fn text(self, expected: &dyn Expected) -> Result<Cow<'a, str>> {
        match self.0.text() {
            Some(text) => Ok(text),
            None if self.0.is_null() && !self.0.is_from_text() => Ok(Cow::Borrowed("")),
            None => Err(self.mismatch(expected)),
        }
    }

    fn items(self, expected: &dyn Expected) -> Result<Items<'a>> {
        match &self.0.kind {
            Kind::List(items) => Ok(Items(items.iter().enumerate())),
            Kind::Null if self.0.is_from_text() => Ok(Items([].iter().enumerate())),
            _ => Err(self.mismatch(expected)),
        }
    }

    fn entries(self, expected: &dyn Expected) -> Result<Entries<'a>> {
        match &self.0.kind {
            Kind::Map(entries) => Ok(Entries::new(entries)),
            Kind::Null if self.0.is_from_text() => Ok(Entries::new(&[])),
            _ => Err(self.mismatch(expected)),
        }
    }

    fn fields(self, expected: &dyn Expected) -> Result<Entries<'a>> {
        let is_settings = !self.0.is_from_text();
        match &self.0.kind {
            // Templates also write an empty section as `[]`.
            Kind::List(items) if items.is_empty() && is_settings => Ok(Entries::new(&[])),
            _ => Ok(Entries { skips_null: is_settings, ..self.entries(expected)? }),
        }
    }

    fn variant(self, expected: &dyn Expected) -> Result<Variant<'a>> {
        static NULL: Tree = Tree { kind: Kind::Null, written: None, location: None, role: AtomicU8::new(0) };
        let (name, content) = match &self.0.kind {
            Kind::Map(entries) if entries.len() == 1 => (&entries[0].0, &entries[0].1),
            _ => (self.0, &NULL),
        };
        Ok(Variant { name: name.text().ok_or_else(|| self.mismatch(expected))?, content: Reader(content) })
    }
}

/// Forwards the methods for several types to one of them.
macro_rules! forward {
    ($to:ident: $($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
            self.$to(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for Reader<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        self.0.note(ValueRole::Untyped);
        match &self.0.kind {
            Kind::Null => visitor.visit_unit(),
            Kind::Bool(value) => visitor.visit_bool(*value),
            Kind::Signed(number) => visitor.visit_i64(*number),
            Kind::Unsigned(number) => visitor.visit_u64(*number),
            Kind::Float(number) => visitor.visit_f64(*number),
            Kind::Text(text) => visitor.visit_str(text),
            Kind::List(items) => visitor.visit_seq(Items(items.iter().enumerate())),
            Kind::Map(entries) => visitor.visit_map(Entries::new(entries)),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let value = self.bool(&visitor)?;
        visitor.visit_bool(value)
    }

    fn deserialize_i64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.integer(&visitor)? {
            Number::Signed(number) => visitor.visit_i64(number),
            Number::Unsigned(number) => visitor.visit_u64(number),
            Number::Float(number) => visitor.visit_f64(number),
        }
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let number = self.float(&visitor)?;
        visitor.visit_f64(number)
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let text = self.text(&visitor)?;
        visitor.visit_str(&text)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, name: &'static str, visitor: V) -> Result<V::Value> {
        self.note_type(name);
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let items = self.items(&visitor)?;
        visitor.visit_seq(items)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value> {
        match self.items(&visitor)? {
            items if items.0.len() > length => Err(Error::invalid_length(items.0.len(), &visitor)),
            items => visitor.visit_seq(items),
        }
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value> {
        if name != WITH_LOCATION {
            return self.deserialize_tuple(length, visitor);
        }
        // Serde has no way to pass a location, so it travels as the key of a one-entry map, which
        // `WithLocationVisitor` unpacks.
        let Location { line, column } = self.0.location();
        let place = (u64::from(line) << u32::BITS) | u64::from(column);
        visitor.visit_map(MapDeserializer::new(iter::once((place, self))))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.0.is_null() && !self.0.is_from_text() {
            return visitor.visit_unit();
        }
        let entries = self.entries(&visitor)?;
        visitor.visit_map(entries)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        let fields = self.fields(&visitor)?;
        visitor.visit_map(fields)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        let variant = self.variant(&visitor)?;
        visitor.visit_enum(variant)
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_unit()
    }

    forward!(deserialize_i64: deserialize_i8 deserialize_i16 deserialize_i32 deserialize_u8 deserialize_u16
        deserialize_u32 deserialize_u64);
    forward!(deserialize_f64: deserialize_f32);
    forward!(deserialize_str: deserialize_char deserialize_string deserialize_identifier);

    serde::forward_to_deserialize_any! { bytes byte_buf unit unit_struct }
}

impl IntoDeserializer<'_, Error> for Reader<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

struct Items<'a>(iter::Enumerate<slice::Iter<'a, Tree>>);

impl<'de> de::SeqAccess<'de> for Items<'_> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        let Some((index, item)) = self.0.next() else { return Ok(None) };
        match seed.deserialize(Reader(item)) {
            Ok(value) => Ok(Some(value)),
            Err(error) => Err(error.below_index(index, item.location())),
        }
    }
}

struct Entries<'a> {
    rest: slice::Iter<'a, (Tree, Tree)>,
    /// The entry whose key was read last.
    current: Option<&'a (Tree, Tree)>,
    /// Whether a key without a value counts as missing.
    skips_null: bool,
}

impl<'a> Entries<'a> {
    fn new(entries: &'a [(Tree, Tree)]) -> Self {
        Self { rest: entries.iter(), current: None, skips_null: false }
    }

    fn advance(&mut self) -> Option<&'a str> {
        self.current = self.rest.find(|(_, value)| !(self.skips_null && value.is_null()));
        self.current.map(|(key, _)| match &key.kind {
            Kind::Text(key) => key.as_str(),
            _ => "",
        })
    }

    fn value(&self) -> Result<Reader<'a>> {
        self.current.map(|(_, value)| Reader(value)).ok_or_else(|| Error::custom("a value has no key"))
    }

    /// Adds the current key to the path of `error`, which is about that key or about its value.
    #[cold]
    fn locate(&self, error: Error, is_about_key: bool) -> Error {
        let Some((key, value)) = self.current else { return error };
        let place = if is_about_key { key } else { value };
        error.below_key(&key.text().unwrap_or_default(), place.location())
    }
}

impl<'de> de::MapAccess<'de> for Entries<'_> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        let Some(key) = self.advance() else { return Ok(None) };
        match seed.deserialize(StrDeserializer::new(key)) {
            Ok(key) => Ok(Some(key)),
            Err(error) => Err(self.locate(error, true)),
        }
    }

    // All fields of one type share this code.
    #[inline(never)]
    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value> {
        match seed.deserialize(self.value()?) {
            Err(error) => Err(self.locate(error, false)),
            value => value,
        }
    }
}

/// A variant of an enum: its name alone, or a map with its name as the only key.
struct Variant<'a> {
    name: Cow<'a, str>,
    content: Reader<'a>,
}

impl<'de, 'a> de::EnumAccess<'de> for Variant<'a> {
    type Error = Error;
    type Variant = Reader<'a>;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Reader<'a>)> {
        Ok((seed.deserialize(StrDeserializer::<Error>::new(&self.name))?, self.content))
    }
}

impl<'de> de::VariantAccess<'de> for Reader<'_> {
    type Error = Error;

    fn unit_variant(self) -> Result<()> {
        if self.0.is_null() { Ok(()) } else { Err(self.mismatch(&"unit")) }
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value> {
        self.deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, names: &'static [&'static str], visitor: V) -> Result<V::Value> {
        self.deserialize_struct("", names, visitor)
    }
}

/// A value with its place in the text. Only a [`Tree`] can be read as one.
#[derive(Debug)]
pub struct WithLocation<T> {
    /// The value.
    pub value: T,
    /// Its place, or that of the alias that stands for it.
    pub location: Location,
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for WithLocation<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_tuple_struct(WITH_LOCATION, 2, WithLocationVisitor(PhantomData))
    }
}

/// Reads a map with one entry, whose key has the line in its upper 32 bits and the column in its lower 32 bits.
struct WithLocationVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for WithLocationVisitor<T> {
    type Value = WithLocation<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value with its place")
    }

    fn visit_map<A: de::MapAccess<'de>>(self, mut entry: A) -> Result<WithLocation<T>, A::Error> {
        let (place, value): (u64, T) =
            entry.next_entry()?.ok_or_else(|| A::Error::invalid_length(0, &self))?;
        Ok(WithLocation {
            value,
            location: Location { line: (place >> u32::BITS) as u32, column: place as u32 },
        })
    }
}
