//! Reads the clock of an object store, which is independent of that of this host.

use crate::Bucket;
use crate::create_only::CHECK_NAME;
use base::Result;
use bytes::Bytes;
use futures_util::future::BoxFuture;

impl Bucket {
    /// Returns the object store's current time in Unix nanoseconds, by writing a temporary object and reading its modification time.
    /// Returns `None` for a directory, whose times may come from this host's clock, and for a store whose clock does not appear to advance.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`]; [`base::ErrorKind::Missing`] if the object of [`Bucket::check`] was deleted.
    pub fn own_time_ns(&self) -> BoxFuture<'_, Result<Option<i64>>> {
        Box::pin(async move {
            if self.local_directory().is_some() {
                return Ok(None);
            }
            let name = format!("clock-check-{:016x}", rand::random::<u64>());
            self.unless_away(self.put(&name, Bytes::from_static(b"time"))).await?;
            let time_ns = self.modified_ns(&name).await;
            // A failed deletion does no harm: the object is small, and nobody reads it.
            let _ = self.delete(&name).await;
            // Some gateways give all objects one fixed time, or none.
            let time_ns = time_ns?;
            let earlier_ns = self.modified_ns(CHECK_NAME).await?;
            Ok((time_ns != earlier_ns).then_some(time_ns))
        })
    }
}
