//! The macro that declares a section of the configuration, and the description that the reference page is made
//! from.

/// Description of one key.
#[derive(Clone, Copy, Debug)]
pub struct Setting {
    /// Key in the configuration file. One that is a word of Rust begins with `r#`.
    pub name: &'static str,
    /// Meaning for operators, with unit and special values.
    pub doc: &'static str,
    /// The keys below this one when it is a section.
    pub section: Option<Section>,
}

/// Description of a section.
#[derive(Clone, Copy, Debug)]
pub struct Section {
    /// Name of its Rust type. A type can stand at several places of the file.
    pub type_name: &'static str,
    /// Its keys in the order of their declaration.
    pub settings: &'static [Setting],
}

/// Declares a struct of settings. A field is either a setting (`key: Type = default`) or a section (`key:
/// Type`, where `Type` is declared by this macro, too). The doc comment of a field is what operators read in
/// the reference page.
///
/// Gives `Default`, serde in both directions (a missing key takes its default, an unknown key is an error),
/// `SETTINGS`, the descriptions of all keys, and `changed_keys`.
#[macro_export]
macro_rules! settings {
    (
        $(#[$meta:meta])*
        pub struct $name:ident {
            $( $(#[doc = $doc:literal])+ $(#[serde($serde:meta)])* $field:ident : $type:ty $(= $default:expr)? ),* $(,)?
        }
    ) => {
        $(#[$meta])*
        #[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
        #[serde(default, deny_unknown_fields)]
        pub struct $name {
            $( $(#[doc = $doc])+ $(#[serde($serde)])* pub $field: $type, )*
        }

        impl Default for $name {
            fn default() -> Self {
                Self { $( $field: $crate::setting::default_value!($type $(, $default)?), )* }
            }
        }

        impl $name {
            /// Description of every key of this section.
            pub const SETTINGS: &'static [$crate::setting::Setting] = &[
                $( $crate::setting::Setting {
                    name: $crate::setting::key(stringify!($field)),
                    doc: concat!($($doc, "\n"),+),
                    section: $crate::setting::section!($type $(, $default)?),
                }, )*
            ];

            /// Keys whose values differ from those of `other`. Secrets count, too, which all look the same when they are written.
            pub fn changed_keys(&self, other: &Self) -> Vec<&'static str> {
                let keys: &[(&'static str, bool)] =
                    &[ $( ($crate::setting::key(stringify!($field)), self.$field != other.$field), )* ];
                keys.iter().filter(|(_, is_changed)| *is_changed).map(|(key, _)| *key).collect()
            }
        }
    };
}

/// Reads a key that is written without a value as if it was not there.
///
/// # Errors
/// The errors of the value.
pub fn null_as_default<'de, T: Default + serde::Deserialize<'de>, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<T, D::Error> {
    <Option<T> as serde::Deserialize>::deserialize(deserializer).map(Option::unwrap_or_default)
}

/// The key of a field. Names that are keywords of Rust, such as `type`, are written as `r#type`.
pub const fn key(field: &'static str) -> &'static str {
    match field.as_bytes() {
        [b'r', b'#', name @ ..] => match std::str::from_utf8(name) {
            Ok(name) => name,
            Err(_) => field,
        },
        _ => field,
    }
}

/// The default of a field: the written one, or that of its section.
#[doc(hidden)]
#[macro_export]
macro_rules! default_value {
    ($type:ty) => {
        <$type>::default()
    };
    ($type:ty, $default:expr) => {
        $default
    };
}

/// The section behind a field: one without a default of its own is a section.
#[doc(hidden)]
#[macro_export]
macro_rules! section {
    ($type:ty) => {
        Some($crate::setting::Section { type_name: stringify!($type), settings: <$type>::SETTINGS })
    };
    ($type:ty, $default:expr) => {
        None
    };
}

pub use crate::{default_value, section, settings};
