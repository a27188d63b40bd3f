//! The fields of the responses of Loki, Prometheus and Tempo, with which tests decode them.

pub mod loki;
pub mod prometheus;
pub mod tempo;

/// Type of a value.
pub enum Kind {
    Text,
    /// Bytes; in JSON as base64.
    Bytes,
    Bool,
    Double,
    Int32,
    Int64,
    Uint32,
    Uint64,
    Fixed32,
    Fixed64,
    /// One of these names; in protobuf its position.
    Enum(&'static [&'static str]),
    /// Fields of a message. A function, because messages can contain each other.
    Message(fn() -> &'static Fields),
    List(&'static Kind),
    /// Any keys with values of one type.
    Map(&'static Kind),
    /// A list with one value of each type. Only in JSON.
    Tuple(&'static [Kind]),
    /// A number as text, as in Prometheus' samples. Only in JSON.
    NumberText,
}

/// Fields with their numbers in protobuf, which are 0 where there is only JSON.
pub type Fields = [(u32, &'static str, Kind)];

/// Declares messages: a function for each, with the number, name and type of its fields.
macro_rules! messages {
    ($($(#[doc = $doc:literal])* $message:ident { $($number:literal $field:ident: $kind:expr,)* })*) => {
        $($(#[doc = $doc])* pub fn $message() -> &'static $crate::schemas::Fields {
            &[$(($number, stringify!($field), $kind)),*]
        })*
    };
}
use messages;
