//! Documents from a backup, which may have values that delete requests have erased since.

use crate::erasure::names_values;
use crate::ledger::{self, MonthTotals};
use crate::reads::ReadLog;
use base::{Error, Result};
use tenant_state::Erasure;

/// The `content` of a tenant's document `name` without the values that `erasures` cover; `None` if it has none.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn document_without(name: &str, content: &[u8], erasures: &[Erasure]) -> Result<Option<Vec<u8>>> {
    let erasures = erasures.iter().filter(|erasure| names_values(erasure));
    let erase = || {
        if name.ends_with("/reads") {
            let mut log = ReadLog::default();
            log.merge(serde_json::from_slice(content)?);
            let is_changed = erasures.filter(|erasure| log.erase(erasure)).count() > 0;
            return is_changed.then(|| serde_json::to_vec(&log)).transpose();
        }
        let mut totals: MonthTotals = serde_json::from_slice(content)?;
        let erasures = erasures.filter(|erasure| ledger::concerns(erasure, name));
        let is_changed = erasures.filter(|erasure| totals.erase(erasure)).count() > 0;
        is_changed.then(|| serde_json::to_vec(&totals)).transpose()
    };
    erase().map_err(|error| Error::corrupt(format!("the document usage/{name} cannot be read: {error}")))
}
