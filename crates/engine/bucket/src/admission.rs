//! Keeps a process out of a bucket that it has never seen, until it has found no other installation there.
//!
//! That takes up to half a minute, for which a process that has started during an outage is running already. It would meanwhile page
//! for the other's rules, declare the other's disks lost, and add its own rows and disk.

use crate::Bucket;
use base::{Error, Result};
use parking_lot::Mutex;

/// Beginnings of the names that probes, the check of the store and the search for another installation need.
const OPEN_NAMES: [&str; 6] =
    ["probe", "create-only-", "cluster/id", "cluster/marks", "cluster/move", "cluster/presence"];

/// Has the configured prefix of all objects while the process waits for its admission.
#[derive(Debug, Default)]
pub struct AdmissionGate(Mutex<Option<String>>);

impl AdmissionGate {
    pub fn is_closed(&self) -> bool {
        self.0.lock().is_some()
    }

    /// Fails if the object or folder at `path` is out of bounds for now.
    pub fn check(&self, path: &str) -> Result<()> {
        let root = self.0.lock();
        let name = root.as_ref().and_then(|root| path.strip_prefix(root)).unwrap_or_default();
        let name = name.trim_start_matches('/');
        if name.is_empty() || OPEN_NAMES.iter().any(|open| name.starts_with(open)) {
            return Ok(());
        }
        Err(Error::unavailable("this server has yet to check that no other installation uses its bucket"))
    }
}

impl Bucket {
    /// Lets the present outage, if there is one, last until [`Bucket::admit`], except for the requests that decide about that.
    pub fn await_admission(&self) {
        *self.inner.requests.admission.0.lock() = self.outage().map(|_| self.inner.root.clone());
    }

    /// Notes that no other installation was found.
    pub fn admit(&self) {
        *self.inner.requests.admission.0.lock() = None;
    }
}
