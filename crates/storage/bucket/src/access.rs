//! Probes by which the nodes of a cluster compare their access to the bucket.

use crate::Bucket;
use crate::create_only::CHECK_NAME;
use crate::write_failures::public_cause;
use base::{Error, ErrorKind, Result};
use bytes::Bytes;
use std::time::Duration;
use tokio::time::timeout;

/// The object whose size a read probe requests. A "not found" response also counts as success.
const PROBE_NAME: &str = "probe";

/// A class of requests that a bucket can reject. Write access is assumed to imply read access.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Access {
    Read,
    Write,
}

impl Bucket {
    /// Whether there is an outage, or the last request with `access` has failed. It makes no request.
    pub fn has_failed(&self, access: Access) -> bool {
        self.outage().is_some() || self.inner.requests.availability.has_failed(access)
    }

    /// Makes one request with `access`, which changes no data.
    ///
    /// If the bucket is unavailable, the error gives the cause without tenant or object names. No response
    /// within `limit` counts as a failure.
    pub async fn try_access(&self, access: Access, limit: Duration) -> Result<()> {
        let availability = &self.inner.requests.availability;
        let answers = availability.answers();
        let probe = async {
            match access {
                Access::Read => self.size(PROBE_NAME).await.map(drop),
                // A store checks the permission before it finds that the object exists.
                Access::Write => self.put_new(CHECK_NAME, Bytes::from_static(b"first")).await,
            }
        };
        match timeout(limit, probe).await {
            Ok(Err(error)) if error.kind() == ErrorKind::Unavailable => {
                let cause = public_cause(&error);
                Err(Error::unavailable(cause.unwrap_or_else(|| "its requests fail".to_owned())))
            }
            Ok(_) => Ok(()),
            // Other responses have arrived meanwhile, so the bucket works. Large responses can saturate a slow connection.
            Err(_) if access == Access::Read && availability.answers() != answers => Ok(()),
            Err(_) => Err(Error::unavailable("the bucket does not answer")),
        }
    }
}
