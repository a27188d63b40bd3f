//! YAML whose scalars get the type that is declared for them.
//!
//! YAML itself takes `1.10` for a number and `no` for a truth value, also where a label or a password is meant. So [`parse`] keeps a
//! scalar as it was written, unless JSON writes its value in the same way. [`read`] knows the declaration: a declared text is the one
//! that was written, and texts become numbers or truth values where those are declared.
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

/// Parses a document as Helm does: of a key that is repeated, the last value counts.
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

/// A large type whose serialization is compiled once, beside its implementation of this trait, and not in each crate that writes it.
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
