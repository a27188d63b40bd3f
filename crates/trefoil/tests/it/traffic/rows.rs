//! Test rows, which are the same for all signals, and the interface to push and query them.

use super::QueryTarget;
use base::unit::{HOUR_NS, SECOND_NS};
use std::collections::{BTreeSet, HashMap};

/// Streams per writer.
pub const STREAMS: u64 = 5;
/// Timestamps are shuffled within this many rows of a writer.
const SHUFFLED_ROWS: u64 = 4000;
/// Difference between two consecutive timestamps of a writer.
const STEP_NS: i64 = 1_000_000;

/// A row, identified by its writer and its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Row {
    pub writer: u64,
    pub number: u64,
}

impl Row {
    pub fn stream(self) -> u64 {
        self.number % STREAMS
    }

    /// Timestamp in whole milliseconds. It is unique for each writer.
    pub fn ts_ns(self, begin_ns: i64) -> i64 {
        let part = self.number / SHUFFLED_ROWS;
        let place = self.number % SHUFFLED_ROWS;
        begin_ns + (part * SHUFFLED_ROWS + place * 7919 % SHUFFLED_ROWS) as i64 * STEP_NS
    }
}

/// Timestamp of the first rows. It is an hour ago, so that no row lies in the future.
pub fn begin_ns() -> i64 {
    (crate::harness::now_ns() - HOUR_NS) / SECOND_NS * SECOND_NS
}

/// A push request.
pub struct Request {
    pub path: &'static str,
    pub headers: &'static [(&'static str, &'static str)],
    pub body: Vec<u8>,
}

/// Pushes and queries the rows of one signal.
pub trait Traffic: Copy + Send + Sync + 'static {
    /// The request that pushes `rows`.
    fn push(self, rows: &[Row], begin_ns: i64) -> Request;

    /// Queries the streams of the `expected` rows. Returns how often the server has each row.
    fn find(
        self,
        server: &impl QueryTarget,
        expected: &BTreeSet<Row>,
        begin_ns: i64,
    ) -> impl Future<Output = HashMap<Row, u32>> + Send;
}

/// Text that identifies a row.
pub fn row_id(row: Row) -> String {
    format!("w{}-{}", row.writer, row.number)
}

/// Parses the result of [`row_id`].
pub fn parse_row_id(id: &str) -> Row {
    let (writer, number) = id.strip_prefix('w').and_then(|rest| rest.split_once('-')).unwrap();
    Row { writer: writer.parse().unwrap(), number: number.parse().unwrap() }
}

/// The streams of all rows, as (writer, stream).
pub fn streams(rows: &BTreeSet<Row>) -> BTreeSet<(u64, u64)> {
    rows.iter().map(|row| (row.writer, row.stream())).collect()
}
