//! Detects series that have two different values at the same timestamp within one request.
//!
//! In nearly all requests each series appears once, with ascending timestamps, so a set of the series is enough. Rows are only appended to
//! a list, which is indexed once a series appears again.

use hashbrown::hash_map::Entry;
use hashbrown::{HashMap, HashSet};

#[derive(Clone, Copy, Debug)]
struct RequestRow {
    /// Hash of the series' labels.
    series: u64,
    ts_ns: i64,
    /// Hash of the body.
    body: u64,
}

#[derive(Debug, Default)]
pub(super) struct RequestRows {
    series: HashSet<u64, foldhash::fast::RandomState>,
    rows: Vec<RequestRow>,
    /// Series and time of the last row, if all rows of the series ascend.
    last_ascending: Option<(u64, i64)>,
    /// Body hashes by series and timestamp, for the first `indexed` rows.
    bodies: HashMap<(u64, i64), u64, foldhash::fast::RandomState>,
    /// Number of rows in `bodies`.
    indexed: usize,
}

impl RequestRows {
    /// Reserves memory for so many series.
    pub(super) fn reserve(&mut self, series: usize) {
        self.series.reserve(series);
        self.rows.reserve(series);
    }

    /// Records a row of a series that is new in this request. Returns false, and does nothing, if the series was seen before.
    #[inline]
    pub(super) fn add_new_series(&mut self, series: u64, ts_ns: i64, body: u64) -> bool {
        let is_new = self.series.insert(series);
        if is_new {
            self.last_ascending = Some((series, ts_ns));
            self.rows.push(RequestRow { series, ts_ns, body });
        }
        is_new
    }

    /// Notes a row. Returns false, and has no effect, if the series has another body at that time.
    #[inline]
    pub(super) fn add(&mut self, series: u64, ts_ns: i64, body: u64) -> bool {
        if self.last_ascending.is_some_and(|last| last.0 == series && last.1 < ts_ns) {
            self.last_ascending = Some((series, ts_ns));
            self.rows.push(RequestRow { series, ts_ns, body });
            return true;
        }
        if self.add_new_series(series, ts_ns, body) {
            return true;
        }
        self.last_ascending = None;
        self.add_to_index(RequestRow { series, ts_ns, body })
    }

    fn add_to_index(&mut self, row: RequestRow) -> bool {
        self.index_rows();
        match self.bodies.entry((row.series, row.ts_ns)) {
            Entry::Vacant(entry) => {
                entry.insert(row.body);
                self.rows.push(row);
                self.indexed = self.rows.len();
                true
            }
            Entry::Occupied(entry) => *entry.get() == row.body,
        }
    }

    /// Whether `series` has a row at `ts_ns`.
    pub(super) fn has_row(&mut self, series: u64, ts_ns: i64) -> bool {
        self.index_rows();
        self.bodies.contains_key(&(series, ts_ns))
    }

    fn index_rows(&mut self) {
        let new = self.rows.get(self.indexed..).unwrap_or_default();
        self.bodies.extend(new.iter().map(|row| ((row.series, row.ts_ns), row.body)));
        self.indexed = self.rows.len();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        /// The rows are compared with a plain map.
        #[test]
        fn finds_the_first_row_at_a_time(rows in proptest::collection::vec((0u64..3, 0i64..5, 0u64..2), 0..40)) {
            let mut request = RequestRows::default();
            let mut twin = HashMap::new();
            for (series, ts_ns, body) in rows {
                let expected = *twin.entry((series, ts_ns)).or_insert(body) == body;
                prop_assert_eq!(request.add(series, ts_ns, body), expected);
                prop_assert!(!request.add_new_series(series, ts_ns, body));
            }
            for (series, ts_ns) in (0..3).flat_map(|series| (0..5).map(move |ts_ns| (series, ts_ns))) {
                prop_assert_eq!(request.has_row(series, ts_ns), twin.contains_key(&(series, ts_ns)));
            }
        }
    }
}
