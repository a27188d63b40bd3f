//! The endpoints and signing keys of a provider. The cached copy stays in use while the provider is down.

use super::claims::KeySet;
use super::endpoints::Endpoints;
use super::http::ProviderClient;
use base::unit::MINUTE_NS;
use base::{Clock, Error, Result};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Time after which the keys are read again, so that a withdrawn key stops working.
const AGE_NS_MAX: i64 = 5 * MINUTE_NS;

/// Minimum interval between reloads. Anyone can trigger a reload by sending a token with a wrong signature.
const RELOAD_INTERVAL: Duration = Duration::from_secs(1);

/// A provider's endpoints and public keys.
pub struct Metadata {
    pub endpoints: Endpoints,
    pub keys: KeySet,
}

/// A cache of [`Metadata`].
pub struct Discovery {
    issuer: String,
    client: ProviderClient,
    clock: Clock,
    /// The metadata, with the time of the last attempt to read them in Unix nanoseconds.
    cached: Mutex<Option<(Arc<Metadata>, i64)>>,
    /// The end time and result of the last read. The lock is held during a read, so that concurrent callers
    /// share its result.
    last_read: tokio::sync::Mutex<Option<(Instant, Result<Arc<Metadata>>)>>,
}

impl Discovery {
    pub fn new(issuer: &str, client: ProviderClient, clock: Clock) -> Self {
        Self {
            issuer: issuer.to_owned(),
            client,
            clock,
            cached: Mutex::default(),
            last_read: Default::default(),
        }
    }

    /// Returns the metadata. If the cached copy is old, one caller reloads it while other callers keep using the old copy.
    pub async fn metadata(&self) -> Result<Arc<Metadata>> {
        let now_ns = self.clock.now_ns();
        let old = match &mut *self.cached.lock() {
            Some((metadata, read_ns)) if (0..AGE_NS_MAX).contains(&(now_ns - *read_ns)) => {
                return Ok(metadata.clone());
            }
            Some((metadata, read_ns)) => {
                *read_ns = now_ns;
                Some(metadata.clone())
            }
            None => None,
        };
        self.reload().await.or_else(|error| old.ok_or(error))
    }

    /// Reloads the metadata. Concurrent callers share a read, provided that it ends after their call began.
    pub async fn reload(&self) -> Result<Arc<Metadata>> {
        let copy = |result: &Result<Arc<Metadata>>| {
            result.as_ref().cloned().map_err(|error| Error::unavailable(error.to_string()))
        };
        let called = Instant::now();
        let mut last_read = self.last_read.lock().await;
        match &*last_read {
            Some((ended, result)) if *ended > called => return copy(result),
            Some((ended, _)) => tokio::time::sleep_until(*ended + RELOAD_INTERVAL).await,
            None => {}
        }
        let has_failed = matches!(*last_read, Some((_, Err(_))));
        // Record the attempt first, so that the next caller still waits for `RELOAD_INTERVAL` if this one is cancelled during the
        // read.
        *last_read = Some((
            Instant::now(),
            Err(Error::unavailable("the request to the identity provider was cancelled")),
        ));
        let result = Box::pin(self.read()).await;
        match &result {
            Ok(metadata) => *self.cached.lock() = Some((metadata.clone(), self.clock.now_ns())),
            Err(_) if has_failed => {}
            Err(error) => {
                tracing::warn!(issuer = self.issuer, %error, "cannot read the identity provider's configuration");
            }
        }
        *last_read = Some((Instant::now(), copy(&result)));
        result
    }

    /// Address of the provider's configuration.
    pub fn url(&self) -> String {
        format!("{}/.well-known/openid-configuration", self.issuer.trim_end_matches('/'))
    }

    async fn read(&self) -> Result<Arc<Metadata>> {
        let url = self.url();
        let endpoints: Endpoints = serde_json::from_value(self.client.document(&url).await?)
            .map_err(|error| Error::unavailable(format!("{url} is invalid: {error}")))?;
        endpoints.check(&self.issuer)?;
        let keys = KeySet::parse(&self.client.document(&endpoints.jwks_uri).await?);
        Ok(Arc::new(Metadata { endpoints, keys }))
    }
}
