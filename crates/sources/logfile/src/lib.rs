//! Reads log files in their usual forms: plain, compressed or in archives, in any encoding, with timestamps
//! in any format.
//!
//! ```text
//! path ─▶ open: decompress, unpack ─▶ encoding: UTF-8 ─▶ lines ─▶ records: events of JSON ─▶ entries: time, joined lines
//! ```
//!
//! Everything is blocking and reads its input once, in bounded memory. Only files whose times leave out the year, or name day
//! and month in an unclear order, are read a second time ([`survey_file`]).

pub mod content;
pub mod encoding;
pub mod entries;
mod events;
pub mod find;
pub mod lines;
pub mod open;
mod read_error;
mod records;
pub mod spacing;
mod table;
pub mod time;
mod unpack;

pub use encoding::Encoding;
pub use entries::{Entry, EntryReader, survey_file};
pub use find::find_files;
pub use lines::LineReader;
pub use open::{LogText, SkippedText, open, open_stream};
pub use spacing::{DuplicateSpacer, SpacingMark};
pub use time::{Assumption, TimeSettings};
pub use unpack::open_compressed;
