//! Restricts a process's access to a bucket that it has never seen, until it has checked which installation the bucket belongs to.
//!
//! ```text
//! searching for another installation ─▶ reading, until the format version is stored ─▶ open
//! ```
//!
//! The search takes up to half a minute, and a process that started during a bucket outage is already running
//! by then. Without this gate, it would send alerts for the other installation's rules, declare that
//! installation's disks lost, and add its own rows and disk.
//!
//! Writes stay restricted after the search, because only the stored format version keeps out the programs that
//! cannot read the data.

use crate::Bucket;
use crate::metrics::Operation;
use base::{Error, Result};
use parking_lot::Mutex;

/// Name prefixes that are accessible during the search. Probes, the store check and the search for another installation need them.
const SEARCHED_NAMES: &[&str] =
    &["probe", "create-only-", "cluster/id", "cluster/marks", "cluster/move", "cluster/presence"];
/// Name prefixes that may be written before the format version is stored, because they hold no data of tenants.
const DESCRIBING_NAMES: &[&str] = &["create-only-", "change-mark", "cluster/"];

/// Holds the admission stage and the configured storage prefix, or `None` once the process is admitted.
#[derive(Debug, Default)]
pub struct AdmissionGate(Mutex<Option<(Stage, String)>>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Searching,
    Describing,
}

impl AdmissionGate {
    pub fn is_closed(&self) -> bool {
        self.0.lock().is_some()
    }

    /// Fails if the current stage does not allow `operation` on the object or folder at `path`.
    pub fn check(&self, operation: Operation, path: &str) -> Result<()> {
        let Some((stage, root)) = &*self.0.lock() else { return Ok(()) };
        let (open_names, reason) = match (stage, operation) {
            (Stage::Searching, _) => (SEARCHED_NAMES, "check that no other installation uses its bucket"),
            (Stage::Describing, Operation::Upload) => {
                (DESCRIBING_NAMES, "store the record of its installation")
            }
            (Stage::Describing, _) => return Ok(()),
        };
        let name = path.strip_prefix(root).unwrap_or_default().trim_start_matches('/');
        if name.is_empty() || open_names.iter().any(|open| name.starts_with(open)) {
            return Ok(());
        }
        Err(Error::unavailable(format!("this server has yet to {reason}")))
    }
}

impl Bucket {
    /// If the bucket is in an outage, blocks requests until [`Bucket::admit`] succeeds, except for those that admission itself needs.
    pub fn await_admission(&self) {
        *self.inner.requests.admission.0.lock() =
            self.outage().map(|_| (Stage::Searching, self.inner.root.clone()));
    }

    /// Notes that no other installation was found.
    pub fn end_search(&self) {
        if let Some((stage, _)) = &mut *self.inner.requests.admission.0.lock() {
            *stage = Stage::Describing;
        }
    }

    /// Records that the installation's record is stored in the bucket. This has no effect until the search has ended. Returns whether this
    /// process may now make all requests.
    pub fn admit(&self) -> bool {
        let mut gate = self.inner.requests.admission.0.lock();
        gate.take_if(|(stage, _)| *stage == Stage::Describing);
        gate.is_none()
    }
}

#[cfg(test)]
mod tests {
    use crate::{Bucket, Connection};

    #[tokio::test(start_paused = true)]
    async fn data_waits_for_the_search_and_then_for_the_description() {
        let bucket = Bucket::memory();
        bucket.set_connection(Connection::Refuses);
        bucket.unless_away(bucket.get("cluster/id")).await.unwrap_err();
        bucket.await_admission();
        bucket.set_connection(Connection::Works);
        let allowed = async || {
            let put = async |name| bucket.put(name, "x".into()).await.is_ok();
            let can_read = bucket.list("catalogue").await.is_ok();
            [
                put("cluster/presence/1").await,
                can_read,
                put("cluster/format/1").await,
                put("catalogue/1").await,
            ]
        };
        assert!(!bucket.admit());
        assert_eq!(allowed().await, [true, false, false, false]);
        bucket.end_search();
        assert_eq!(allowed().await, [true, true, true, false]);
        assert!(bucket.admit());
        assert_eq!(allowed().await, [true; 4]);
    }
}
