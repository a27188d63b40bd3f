//! Errors of parsing, reading and writing, with the place of the value.

use super::tree::Location;
use serde::de::{Expected, Unexpected};
use std::fmt;

/// An error in a document. It is boxed, so that the results of all the small functions that read settings stay small.
#[derive(Debug)]
pub struct Error(Box<Details>);

#[derive(Debug, Default)]
struct Details {
    message: String,
    mismatch: Option<Mismatch>,
    /// Keys and indexes from the root down to the value, such as `.jobs[0].name`.
    path: String,
    location: Location,
    /// The parser's text for an error of syntax, which shows the lines around it.
    excerpt: Option<String>,
}

/// A way in which a document does not fit its type. Callers use it to suggest a key, or to leave a secret out of the message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mismatch {
    /// A section has a key that its type lacks.
    UnknownKey {
        /// The key as the document has it.
        key: String,
        /// The keys of the type.
        known: &'static [&'static str],
    },
    /// A scalar is in a place that needs another type.
    WrongScalar {
        /// Name of the scalar's type, such as `string`.
        found_type: &'static str,
        /// The scalar, if it is a string.
        text: Option<String>,
        /// Description of the type that is needed.
        expected: String,
    },
}

const NO_BREAK_SPACE: &str = "a no-break space (U+00A0), which YAML does not take for a space; replace it";

/// Whether a line has a no-break space where YAML needs a space, as lines copied from web pages do.
fn has_no_break_space(line: &str) -> bool {
    line.contains(":\u{a0}") || line.trim_start_matches([' ', '-']).starts_with('\u{a0}')
}

impl Error {
    pub(super) fn new(message: String) -> Self {
        Self(Box::new(Details { message, ..Details::default() }))
    }

    fn of_mismatch(message: String, mismatch: Option<Mismatch>) -> Self {
        Self(Box::new(Details { message, mismatch, ..Details::default() }))
    }

    pub(super) fn of_parser(error: &serde_saphyr::Error, document: &str) -> Self {
        let line = document.lines().position(has_no_break_space);
        let hint = line.map(|at| format!("; line {} has {NO_BREAK_SPACE}", at + 1)).unwrap_or_default();
        let text = error.without_snippet().to_string();
        Self(Box::new(Details {
            message: text.rsplit_once(" at line ").map_or(text.as_str(), |(message, _)| message).to_owned()
                + &hint,
            mismatch: None,
            path: String::new(),
            location: error.location().as_ref().map(Location::of_parser).unwrap_or_default(),
            excerpt: Some(error.to_string() + &hint),
        }))
    }

    /// The reason, without the place.
    pub fn message(&self) -> &str {
        &self.0.message
    }

    /// The cause of the error, if it is one that callers treat specially.
    pub fn mismatch(&self) -> Option<&Mismatch> {
        self.0.mismatch.as_ref()
    }

    /// Keys and indexes from the root down to the value, such as `jobs[0].name`; empty for the root.
    pub fn path(&self) -> &str {
        self.0.path.strip_prefix('.').unwrap_or(&self.0.path)
    }

    /// Place in the text.
    pub fn location(&self) -> Location {
        self.0.location
    }

    /// The error after the path of its key, such as `jobs[0].name: …`.
    pub fn with_path(&self) -> String {
        match self.path() {
            "" => self.to_string(),
            path => format!("{path}: {self}"),
        }
    }

    /// Sets the location, unless the error already has the location of a more deeply nested value.
    #[cold]
    pub(super) fn at(mut self, location: Location) -> Self {
        if self.0.location == Location::default() {
            self.0.location = location;
        }
        self
    }

    #[cold]
    pub(super) fn below_key(mut self, key: &str, location: Location) -> Self {
        self.0.path.insert_str(0, &format!(".{key}"));
        self.at(location)
    }

    #[cold]
    pub(super) fn below_index(mut self, index: usize, location: Location) -> Self {
        self.0.path.insert_str(0, &format!("[{index}]"));
        self.at(location)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Details { message, location, excerpt, .. } = &*self.0;
        match (excerpt, location.line) {
            (Some(excerpt), _) => f.write_str(excerpt),
            (None, 0) => f.write_str(message),
            (None, line) => write!(f, "{message} at line {line}, column {}", location.column),
        }
    }
}

impl std::error::Error for Error {}

impl serde::de::Error for Error {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self::new(message.to_string())
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        if matches!(found, Unexpected::Str(text) if has_no_break_space(text)) {
            return Self::new(format!("expected {expected}, but found a text with {NO_BREAK_SPACE}"));
        }
        let found = if found == Unexpected::Unit { Unexpected::Other("null") } else { found };
        let scalar = match found {
            Unexpected::Bool(_) => Some(("boolean", None)),
            Unexpected::Unsigned(_) | Unexpected::Signed(_) => Some(("integer", None)),
            Unexpected::Float(_) => Some(("floating point", None)),
            Unexpected::Char(_) => Some(("character", None)),
            Unexpected::Str(text) => Some(("string", Some(text.to_owned()))),
            _ => None,
        };
        let mismatch = scalar.map(|(found_type, text)| Mismatch::WrongScalar {
            found_type,
            text,
            expected: expected.to_string(),
        });
        Self::of_mismatch(format!("invalid type: {found}, expected {expected}"), mismatch)
    }

    fn unknown_field(key: &str, known: &'static [&'static str]) -> Self {
        let message = serde::de::value::Error::unknown_field(key, known).to_string();
        Self::of_mismatch(message, Some(Mismatch::UnknownKey { key: key.to_owned(), known }))
    }
}

impl serde::ser::Error for Error {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self::new(message.to_string())
    }
}
