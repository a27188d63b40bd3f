//! The serde serializer that converts a value to a `Tree`, with fields in the order of their declaration.

use super::error::Error;
use super::tree::{Kind, Tree};
use serde::ser::{self, Impossible, Serialize, Serializer};

type Result<T> = std::result::Result<T, Error>;

impl Tree {
    /// The tree of `value`. Large types have [`super::ToTree`], which is compiled only once.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`] for a variant of an enum with several fields.
    pub fn of<T: Serialize + ?Sized>(value: &T) -> base::Result<Self> {
        tree(value).map_err(|error| unwritable(&error))
    }

    /// Writes the tree as YAML.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`] for values that YAML cannot hold.
    pub fn to_yaml(&self) -> base::Result<String> {
        self.write(serde_saphyr::SerializerOptions::default())
    }

    /// Writes the tree as YAML, without blocks (`|`, `>`) for long texts.
    ///
    /// # Errors
    /// The errors of [`Self::to_yaml`].
    pub fn to_yaml_without_blocks(&self) -> base::Result<String> {
        self.write(serde_saphyr::ser_options! { prefer_block_scalars: false })
    }

    fn write(&self, options: serde_saphyr::SerializerOptions) -> base::Result<String> {
        serde_saphyr::to_string_with_options(self, options).map_err(|error| unwritable(&error))
    }
}

fn unwritable(error: &dyn std::fmt::Display) -> base::Error {
    base::Error::bug(format!("cannot write YAML: {error}"))
}

fn tree<T: Serialize + ?Sized>(value: &T) -> Result<Tree> {
    value.serialize(Writer)
}

fn unsupported(name: &str, variant: &str) -> Error {
    Error::new(format!("{name}::{variant} has several fields"))
}

struct Writer;

/// Declares the methods for scalars.
macro_rules! scalars {
    ($($method:ident: $type:ty => $kind:ident,)*) => {$(
        fn $method(self, value: $type) -> Result<Tree> {
            Ok(Kind::$kind(value.into()).into())
        }
    )*};
}

impl Serializer for Writer {
    type Ok = Tree;
    type Error = Error;
    type SerializeSeq = Items;
    type SerializeTuple = Items;
    type SerializeTupleStruct = Items;
    type SerializeTupleVariant = Impossible<Tree, Error>;
    type SerializeMap = Entries;
    type SerializeStruct = Entries;
    type SerializeStructVariant = Impossible<Tree, Error>;

    scalars! {
        serialize_bool: bool => Bool,
        serialize_i8: i8 => Signed,
        serialize_i16: i16 => Signed,
        serialize_i32: i32 => Signed,
        serialize_i64: i64 => Signed,
        serialize_u8: u8 => Unsigned,
        serialize_u16: u16 => Unsigned,
        serialize_u32: u32 => Unsigned,
        serialize_u64: u64 => Unsigned,
        serialize_f32: f32 => Float,
        serialize_f64: f64 => Float,
        serialize_char: char => Text,
        serialize_str: &str => Text,
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Result<Tree> {
        self.collect_seq(bytes)
    }

    fn serialize_none(self) -> Result<Tree> {
        self.serialize_unit()
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<Tree> {
        tree(value)
    }

    fn serialize_unit(self) -> Result<Tree> {
        Ok(Kind::Null.into())
    }

    fn serialize_unit_struct(self, _: &'static str) -> Result<Tree> {
        self.serialize_unit()
    }

    fn serialize_unit_variant(self, _: &'static str, _: u32, variant: &'static str) -> Result<Tree> {
        self.serialize_str(variant)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> Result<Tree> {
        tree(value)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> Result<Tree> {
        Ok(Kind::Map(vec![(tree(variant)?, tree(value)?)]).into())
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Items> {
        Ok(Items(Vec::new()))
    }

    fn serialize_tuple(self, _: usize) -> Result<Items> {
        self.serialize_seq(None)
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Items> {
        self.serialize_seq(None)
    }

    fn serialize_tuple_variant(
        self,
        name: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Self::SerializeTupleVariant> {
        Err(unsupported(name, variant))
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Entries> {
        Ok(Entries(Vec::new()))
    }

    fn serialize_struct(self, _: &'static str, _: usize) -> Result<Entries> {
        self.serialize_map(None)
    }

    fn serialize_struct_variant(
        self,
        name: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Self::SerializeStructVariant> {
        Err(unsupported(name, variant))
    }
}

struct Items(Vec<Tree>);

impl Items {
    fn add(&mut self, item: Result<Tree>) -> Result<()> {
        self.0.push(item?);
        Ok(())
    }
}

/// Implements the traits for the kinds of lists.
macro_rules! lists {
    ($($trait:ident::$method:ident),*) => {$(
        impl ser::$trait for Items {
            type Ok = Tree;
            type Error = Error;

            fn $method<T: Serialize + ?Sized>(&mut self, item: &T) -> Result<()> {
                self.add(tree(item))
            }

            fn end(self) -> Result<Tree> {
                Ok(Kind::List(self.0).into())
            }
        }
    )*};
}

lists!(
    SerializeSeq::serialize_element,
    SerializeTuple::serialize_element,
    SerializeTupleStruct::serialize_field
);

struct Entries(Vec<(Tree, Tree)>);

impl Entries {
    fn add_key(&mut self, key: Result<Tree>) -> Result<()> {
        self.0.push((key?, Kind::Null.into()));
        Ok(())
    }

    fn set_value(&mut self, value: Result<Tree>) -> Result<()> {
        if let Some((_, last)) = self.0.last_mut() {
            *last = value?;
        }
        Ok(())
    }

    fn add_field(&mut self, name: &str, value: Result<Tree>) -> Result<()> {
        self.add_key(tree(name))?;
        self.set_value(value)
    }
}

impl ser::SerializeMap for Entries {
    type Ok = Tree;
    type Error = Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<()> {
        self.add_key(tree(key))
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<()> {
        self.set_value(tree(value))
    }

    fn end(self) -> Result<Tree> {
        Ok(Kind::Map(self.0).into())
    }
}

impl ser::SerializeStruct for Entries {
    type Ok = Tree;
    type Error = Error;

    // All fields of one type share this code.
    #[inline(never)]
    fn serialize_field<T: Serialize + ?Sized>(&mut self, name: &'static str, value: &T) -> Result<()> {
        self.add_field(name, tree(value))
    }

    fn end(self) -> Result<Tree> {
        Ok(Kind::Map(self.0).into())
    }
}
