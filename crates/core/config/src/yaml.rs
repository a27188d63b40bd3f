//! YAML whose scalars get the type that is declared for them.
//!
//! Plain YAML reads `1.10` as a number and `no` as a boolean, even where a label or a password is meant. So
//! [`parse`] keeps a scalar as the string that was written, unless JSON would write its value in the same
//! way, as for `10` or `true`. [`read`] then applies the declared type: a string field gets exactly what was
//! written, and a number or boolean field parses the string.
//!
//! All YAML passes through one [`Tree`], so that the parser is compiled once, and each declared type for one deserializer and one
//! serializer. There are two ways to read a type:
//!
//! | | [`parse`], then [`read`] | [`from_str`], [`documents`] |
//! |---|---|---|
//! | for | settings, which are merged and translated first | files of rules and of the Alertmanager |
//! | errors have | the path of the key | also line and column |
//! | a key without a value | has its default | is an empty list or section, or an error |
//! | `1.10` where no type is declared | is a text | is a number |

mod error;
mod parser;
mod reader;
mod roles;
mod tree;
mod writer;

pub use error::{Error, Mismatch};
pub use parser::{Scalar, documents, scalars};
pub use reader::WithLocation;
pub use roles::{SECRET_TYPE_NAME, ValueRole};
pub use tree::{Location, Tree};

use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_saphyr::DuplicateKeyPolicy;

/// Parses a document. An empty text is null.
///
/// # Errors
/// The place of an error in the text.
pub fn parse(text: &str) -> Result<Value, Error> {
    Ok(parse_tree(text)?.to_value())
}

/// Parses a document as Helm does: if a key is repeated, its last value counts.
///
/// # Errors
/// The errors of [`parse`].
pub fn parse_with_repeated_keys(text: &str) -> Result<Value, Error> {
    Ok(parser::document(text, DuplicateKeyPolicy::LastWins)?.to_value())
}

/// Parses a document, and gives scalars the types that YAML infers: `1.10` is a number, and `no` is false.
///
/// # Errors
/// The errors of [`parse`].
pub fn parse_inferring_types(text: &str) -> Result<Value, Error> {
    from_str(text)
}

/// Parses a document into a tree, which can be read and then asked for the roles of its values.
///
/// # Errors
/// The errors of [`parse`].
pub fn parse_tree(text: &str) -> Result<Tree, Error> {
    parser::document(text, DuplicateKeyPolicy::Error)
}

/// Reads a value that [`parse`] has given. A key without a value has its default.
///
/// # Errors
/// A value of another type than the declared one.
pub fn read<T: DeserializeOwned>(value: Value) -> Result<T, Error> {
    Tree::of_value(value).read()
}

/// Parses a document and reads it as a `T`, which may have [`WithLocation`] parts.
///
/// # Errors
/// The errors of [`parse`] and [`Tree::read`], with line and column.
pub fn from_str<T: DeserializeOwned>(text: &str) -> Result<T, Error> {
    parse_tree(text)?.read()
}

/// Writes `value` as YAML.
///
/// # Errors
/// The errors of [`Tree::to_yaml`].
pub fn to_string(value: &Value) -> base::Result<String> {
    write(value)
}

/// Writes `settings` as YAML, with keys in the order of their declaration.
///
/// # Errors
/// The errors of [`Tree::of`] and [`Tree::to_yaml`].
pub fn write(settings: &dyn ToTree) -> base::Result<String> {
    settings.to_tree()?.to_yaml()
}

/// Serialization for large types. It is compiled once, in the crate that implements this trait, and not in
/// each crate that writes the type.
pub trait ToTree {
    /// Calls [`Tree::of`].
    ///
    /// # Errors
    /// The errors of [`Tree::of`].
    fn to_tree(&self) -> base::Result<Tree>;

    /// The same values with sorted keys.
    ///
    /// # Errors
    /// The errors of [`Tree::of`].
    fn to_value(&self) -> base::Result<Value> {
        Ok(self.to_tree()?.to_value())
    }
}

impl ToTree for Value {
    fn to_tree(&self) -> base::Result<Tree> {
        Ok(Tree::of_value(self.clone()))
    }
}

#[cfg(test)]
mod tests;
