//! The header of a table, which makes a JSON object of each row.

use super::rows::Row;
use crate::time::{DateLayout, parse};
use logline::time::json::own_time_of;
use serde_json::Value;

/// A longer cell is no name of a column.
const NAME_BYTES_MAX: usize = 64;
/// Names that mark a header even if no column has times or numbers.
const LOG_NAMES: [&str; 2] = ["level", "message"];

/// The part of each row in which its time is searched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeSource {
    /// The object, because the header has a name under which JSON lines have their time.
    Document,
    /// The first column whose cell is a date with a time, and nothing else.
    Column(usize),
    /// The row as it is written, where date and time may stand in two cells.
    Text,
}

pub struct Header {
    /// The cells as they are written.
    pub cells: Vec<String>,
    pub time_source: TimeSource,
    /// The names of the fields, as `event_id` for `Event ID`.
    names: Vec<String>,
}

impl Header {
    /// Returns the header in `first`, unless it may as well be an event. A header is not stored, so it needs evidence from `rows`.
    pub fn detect(first: &Row, rows: &[Row], separator: u8) -> Option<Self> {
        if !first.cells.iter().all(|cell| can_be_name(cell)) {
            return None;
        }
        let names = first.cells.iter().map(|cell| cell.to_lowercase().replace(' ', "_")).collect();
        let mut header = Self { cells: first.cells.clone(), time_source: TimeSource::Document, names };
        if rows.iter().any(|row| header.has_named_time(row)) {
            return Some(header);
        }
        let is_sentence = first.text.windows(2).any(|pair| pair == [separator, b' ']);
        let has_values = (0..first.cells.len()).any(|column| has_only_values(rows, column));
        let is_regular = is_regular(rows) && rows.first()?.cells.len() >= first.cells.len();
        let column = rows.first()?.cells.iter().position(|cell| is_date_with_time(cell));
        header.time_source = column.map_or(TimeSource::Text, TimeSource::Column);
        (!is_sentence && is_regular && (header.has_log_name() || has_values)).then_some(header)
    }

    /// The object of `row`, without its empty cells. A cell without a name is called `column_6`, for example.
    pub fn document(&self, row: &Row) -> Vec<u8> {
        let member = |(at, cell): (usize, &String)| {
            let name = self.names.get(at).filter(|name| !name.is_empty());
            let name = name.cloned().unwrap_or_else(|| format!("column_{}", at + 1));
            format!("{}:{}", Value::from(name), Value::from(cell.as_str()))
        };
        let members = row.cells.iter().enumerate().filter(|(_, cell)| !cell.is_empty()).map(member);
        format!("{{{}}}", Vec::from_iter(members).join(",")).into_bytes()
    }

    pub fn has_log_name(&self) -> bool {
        self.names.iter().any(|name| LOG_NAMES.contains(&name.as_str()))
    }

    fn has_named_time(&self, row: &Row) -> bool {
        own_time_of(&self.document(row)).is_some_and(|time| time.layout != DateLayout::NoDate)
    }
}

/// Whether all `rows` have the same number of cells. The last may have fewer, because it may be cut off.
pub fn is_regular(rows: &[Row]) -> bool {
    let [first, between @ .., last] = rows else { return true };
    between.iter().all(|row| row.cells.len() == first.cells.len()) && last.cells.len() <= first.cells.len()
}

/// Whether `cell` is empty, or has neither a time, nor a pair, nor the prefix of a message.
fn can_be_name(cell: &str) -> bool {
    let begins_name = cell.chars().next().is_none_or(|first| first.is_alphabetic() || "_@".contains(first));
    let has_value =
        cell.as_bytes().windows(2).any(|pair| matches!(pair, [b':', b' ' | b'0'..=b'9'] | [b'=', _]));
    begins_name && !has_value && cell.len() <= NAME_BYTES_MAX
}

/// Whether `column` has cells, and each of them is empty or begins with a number or a time.
fn has_only_values(rows: &[Row], column: usize) -> bool {
    let is_value =
        |cell: &String| cell.starts_with(|first: char| first.is_ascii_digit()) || is_date_with_time(cell);
    let mut cells = rows.iter().filter_map(|row| row.cells.get(column)).filter(|cell| !cell.is_empty());
    cells.next().is_some_and(is_value) && cells.all(is_value)
}

/// Whether the whole `cell` is a date with a time. A number does not count, because it may be an id.
fn is_date_with_time(cell: &str) -> bool {
    parse(cell.as_bytes()).is_some_and(|(time, length)| {
        length == cell.len() && !matches!(time.layout, DateLayout::Unix | DateLayout::NoDate)
    })
}
