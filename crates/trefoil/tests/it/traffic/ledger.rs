//! Ledger of acknowledged rows, and the check that the server still has them.

use super::QueryTarget;
use super::rows::{Row, Traffic};
use std::collections::BTreeSet;
use std::sync::Mutex;
use std::time::Duration;

/// Time until missing rows are looked for again.
const SECOND_LOOK_AFTER: Duration = Duration::from_secs(10);

/// Rows that the server has acknowledged.
#[derive(Default)]
pub struct Ledger {
    rows: Mutex<BTreeSet<Row>>,
}

/// How the answers of a server differ from the acknowledged rows.
pub struct Difference {
    /// Number of acknowledged rows.
    pub expected: usize,
    pub missing: Vec<Row>,
    pub duplicated: Vec<Row>,
}

impl Ledger {
    pub fn acknowledge(&self, rows: &[Row]) {
        self.rows.lock().unwrap().extend(rows);
    }

    pub fn count(&self) -> usize {
        self.rows.lock().unwrap().len()
    }

    /// No longer expects `rows`.
    pub fn forget(&self, rows: &[Row]) {
        self.rows.lock().unwrap().retain(|row| !rows.contains(row));
    }

    /// Compares what the server returns with the acknowledged rows.
    pub async fn compare(
        &self,
        traffic: impl Traffic,
        server: &impl QueryTarget,
        begin_ns: i64,
    ) -> Difference {
        let rows = self.rows.lock().unwrap().clone();
        let found = traffic.find(server, &rows, begin_ns).await;
        let missing = rows.iter().filter(|row| !found.contains_key(row)).copied().collect();
        let duplicated = found.iter().filter(|(_, times)| **times > 1).map(|(row, _)| *row).collect();
        Difference { expected: rows.len(), missing, duplicated }
    }

    /// Checks that the server returns every acknowledged row, and no row twice.
    pub async fn verify(&self, traffic: impl Traffic, server: &impl QueryTarget, begin_ns: i64) {
        let Difference { expected, missing, duplicated } = self.compare(traffic, server, begin_ns).await;
        if let Some(first) = missing.first() {
            // Tells rows that are lost from those that one answer has missed.
            tokio::time::sleep(SECOND_LOOK_AFTER).await;
            let found_later = traffic.find(server, &missing.iter().copied().collect(), begin_ns).await;
            let lost = missing.iter().filter(|row| !found_later.contains_key(row)).count();
            panic!(
                "an answer misses {} of {expected} acknowledged rows, such as {first:?}; {SECOND_LOOK_AFTER:?} later {lost} are missing",
                missing.len()
            );
        }
        assert!(
            duplicated.is_empty(),
            "{} rows are duplicated, such as {:?}",
            duplicated.len(),
            duplicated[0]
        );
    }
}
