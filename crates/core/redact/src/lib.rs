//! Redaction of secrets. [`Rules`] finds tokens, keys and passwords in a text, and [`replace`] takes them out. [`Redactor`] builds on
//! both to clean logs, samples, spans and JSON documents before they are exported.

mod redactor;
mod rules;

pub use redactor::Redactor;
pub use rules::{Rules, replace};
