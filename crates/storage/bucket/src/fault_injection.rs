//! Fault injection: lets requests fail and hang at random, for tests of everything that uses a bucket.

use crate::metrics::Operation;
use config::storage::FaultInjectionConfig;
use parking_lot::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Time after which a hanging connection fails, which is longer than the timeout of an attempt. Listings need this limit, because their
/// attempt timeout is inside the request, which a hanging connection never starts.
const HANGS_FOR: Duration = Duration::from_secs(11);

/// Injects faults into requests. With the same seed, the same requests are affected.
#[derive(Debug)]
pub struct FaultInjector {
    config: FaultInjectionConfig,
    /// Number of requests so far; determines the next fault.
    requests: AtomicU64,
    connection: Mutex<Connection>,
}

/// State of the connection to a bucket in a test.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Connection {
    /// Requests are answered.
    #[default]
    Works,
    /// Requests fail at once.
    Refuses,
    /// Requests get no answer.
    Hangs,
    /// Deletions fail at once, and other requests are answered.
    RefusesDeletions,
    /// Requests for names that begin with this folder fail at once, and others are answered.
    RefusesFolder(&'static str),
    /// A create of an existing object fails like a broken connection, as behind a gateway that turns the refusal into status 502.
    HidesConflicts,
}

/// Fault of one request. `executed` requests take effect, but their response is lost or late.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    None,
    Fail { executed: bool },
    Hang { executed: bool },
}

impl FaultInjector {
    /// Injects faults as often as `config` says, by default never.
    pub fn new(config: &FaultInjectionConfig) -> Self {
        if config.fail_percent > 0 || config.hang_percent > 0 {
            tracing::warn!(
                ?config,
                "trefoil.bucket_faults is set: requests to object storage fail and hang on purpose"
            );
        }
        Self { config: config.clone(), requests: AtomicU64::new(0), connection: Mutex::default() }
    }

    /// Sets the state of the connection for later requests.
    pub fn set_connection(&self, connection: Connection) {
        *self.connection.lock() = connection;
    }

    /// Executes `request` with the next fault.
    ///
    /// # Errors
    /// Errors of `request`, and [`object_store::Error::Generic`] for an injected failure.
    pub async fn apply<T>(
        &self,
        operation: Operation,
        name: &str,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> object_store::Result<T> {
        let connection = *self.connection.lock();
        let fault = match connection {
            Connection::RefusesDeletions if operation == Operation::Delete => Fault::Fail { executed: false },
            Connection::RefusesFolder(folder) if name.starts_with(folder) => Fault::Fail { executed: false },
            Connection::Works | Connection::RefusesDeletions | Connection::RefusesFolder(_) => self.next(),
            Connection::HidesConflicts => {
                return request.await.map_err(|error| match error {
                    object_store::Error::AlreadyExists { .. } => injected_failure(),
                    other => other,
                });
            }
            Connection::Refuses => Fault::Fail { executed: false },
            Connection::Hangs => {
                tokio::time::sleep(HANGS_FOR).await;
                Fault::Fail { executed: false }
            }
        };
        match fault {
            Fault::None => request.await,
            Fault::Fail { executed } => {
                if executed {
                    drop(request.await);
                }
                Err(injected_failure())
            }
            Fault::Hang { executed: false } => {
                tokio::time::sleep(self.hang()).await;
                request.await
            }
            Fault::Hang { executed: true } => {
                let response = request.await;
                tokio::time::sleep(self.hang()).await;
                response
            }
        }
    }

    /// Number of requests so far that were eligible for a random fault.
    #[cfg(test)]
    pub fn request_count(&self) -> u64 {
        self.requests.load(Ordering::Relaxed)
    }

    fn hang(&self) -> Duration {
        self.config.hang.duration()
    }

    fn next(&self) -> Fault {
        let fail = u64::from(self.config.fail_percent);
        let hang = u64::from(self.config.hang_percent);
        if fail + hang == 0 {
            return Fault::None;
        }
        let request = self.requests.fetch_add(1, Ordering::Relaxed);
        let random = xxhash_rust::xxh3::xxh3_64_with_seed(&request.to_le_bytes(), self.config.seed);
        let executed = random >> 63 == 1;
        match random % 100 {
            percent if percent < fail => Fault::Fail { executed },
            percent if percent < fail + hang => Fault::Hang { executed },
            _ => Fault::None,
        }
    }
}

fn injected_failure() -> object_store::Error {
    object_store::Error::Generic { store: "faults", source: "injected failure".into() }
}

#[cfg(test)]
mod tests;
