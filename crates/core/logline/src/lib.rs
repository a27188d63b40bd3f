//! Says what a log line is: its format, time, level, message, fields, request and trace id, and whether it continues the line before.
//!
//! | to learn | call |
//! |---|---|
//! | only the level, as cheaply as possible and with a tenant's settings | [`LevelReader::read`] |
//! | anything else about one line | [`Line::parse`], and then the methods of [`Line`] |
//! | whether a line belongs to the entry before it | [`joining::Part`] |
//!
//! A line is JSON, logfmt, or text in one of the formats of `formats/table.rs`. Formats nest: the message behind a header can be a line
//! of an access log, and behind a header without a level, such as that of syslog, it can be a line of any format.
//!
//! Everything works on bytes, and takes time in proportion to the line. Text is copied only to remove colour codes and escapes. The names
//! that loggers give to fields are in `model::log_fields`, and the words for levels in `model::log_level`.

pub mod continuation;
mod formats;
mod header;
pub mod joining;
pub mod json;
mod level;
mod line;
mod pairs;
mod request;
pub mod route;
mod scan;
pub mod time;
mod value;

pub use formats::table::GENERAL;
pub use level::names::{LevelFields, RankedLevel};
pub use level::{FoundLevel, LevelReader, LevelSource};
pub use line::REQUEST_FIELDS;
pub use line::{Format, Line};
pub use pairs::begins_with_pair;
pub use request::duration::{Duration, Unit};
pub use request::roles::{RequestSigns, Role, role_of};
pub use request::{Certainty, GRPC_FAILURES, Request};
pub use value::Value;
