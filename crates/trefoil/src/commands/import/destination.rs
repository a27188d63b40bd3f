//! The server's side of an import of metrics: the tenant, the samples that it keeps, and its responses to pushes.

use crate::commands::client::{Client, refusal};
use crate::commands::upload::push_in_parts;
use anyhow::{Context as _, Result, bail};
use base::unit::Period;
use importer::Retention;
use importer::samples::KeptSamples;
use limits::StreamRetention;
use model::Signal;
use outbox::Verdict;
use reqwest::Method;
use serde::Deserialize;

/// Endpoint for imports of samples.
const PATH: &str = "/trefoil/api/v1/import/metrics";

/// Advice for a response that may come from a proxy.
const PROXY_ADVICE: &str = "a proxy must forward GET and POST for this path";

/// A remote write without series, in Snappy.
const EMPTY_PUSH: &[u8] = &[0];

/// The server's description of the tenant that receives the import.
#[derive(Deserialize)]
pub struct Destination {
    /// Identifies the tenant in the saved progress, whether it comes from a flag, a header or a token.
    pub tenant: String,
    now_ns: i64,
    retention_period: Option<Period>,
    #[serde(default)]
    retention_stream: Vec<StreamRetention>,
    #[serde(default)]
    pinned_ranges_ms: Vec<(i64, i64)>,
    warning: Option<String>,
    /// Bytes that the server can store before it deletes data; `None` if it has no such limit.
    pub room_bytes: Option<u64>,
}

impl Destination {
    /// Fetches the server's description of the tenant, and prints its warning.
    pub async fn ask(client: &Client) -> Result<Self> {
        let (mut status, mut text) = client.send(Method::GET, PATH, None).await?;
        if matches!(Verdict::of_status(status), Verdict::Busy | Verdict::Limited) {
            // A push is repeated until the server is no longer busy, so an empty one waits for it.
            push_in_parts(client, PATH, EMPTY_PUSH, true, true).await?;
            (status, text) = client.send(Method::GET, PATH, None).await?;
        }
        check_access(status, &text)?;
        if status != 200 {
            bail!("{}", refusal(status, &text, PATH));
        }
        let destination: Self = serde_json::from_str(&text)
            .with_context(|| format!("the answer to {PATH} is not that of Trefoil; {PROXY_ADVICE}"))?;
        if let Some(warning) = &destination.warning {
            client.warn(warning);
        }
        Ok(destination)
    }

    /// Returns the samples that the server's retention keeps.
    pub fn kept_samples(&self) -> Result<KeptSamples> {
        let period = self.retention_period.unwrap_or(Period(0));
        let settings = serde_json::to_string(&(period, &self.retention_stream, &self.pinned_ranges_ms))?;
        let retention = Retention::new(Signal::Sample, period, self.retention_stream.clone(), self.now_ns)?;
        Ok(KeptSamples { retention, pinned_ranges_ms: self.pinned_ranges_ms.clone(), settings })
    }
}

/// Pushes `body`, which has `samples` samples.
pub async fn push_samples(
    client: &Client,
    body: &[u8],
    samples: u64,
    restores_deleted: bool,
) -> Result<UnstoredSamples> {
    if body.is_empty() {
        return Ok(UnstoredSamples::default());
    }
    let path = if restores_deleted { format!("{PATH}?deleted=restore") } else { PATH.to_owned() };
    let responses = push_in_parts(client, &path, body, true, true).await?;
    for (status, text) in &responses {
        check_access(*status, text)?;
    }
    Ok(add_up(&responses, samples))
}

/// Fails if the response says that [`PATH`] does not exist or is forbidden, because no later request would fare better.
fn check_access(status: u16, text: &str) -> Result<()> {
    if matches!(Verdict::of_status(status), Verdict::Unknown | Verdict::Denied) {
        bail!("cannot import through {PATH} ({PROXY_ADVICE}): {}", refusal(status, text, PATH));
    }
    Ok(())
}

/// The samples of a request that the server has not stored.
#[derive(Debug, Default, Deserialize, PartialEq)]
pub struct UnstoredSamples {
    /// Number of rejected samples.
    pub rejected: u64,
    /// Number of samples that delete requests match.
    pub deleted: u64,
    /// Reason for the rejection.
    pub error: Option<String>,
}

/// Adds up the responses to the parts of a request with `samples` samples. If a part fails as a whole, all count as rejected.
fn add_up(responses: &[(u16, String)], samples: u64) -> UnstoredSamples {
    let mut total = UnstoredSamples::default();
    for (status, text) in responses {
        let Some(part) = serde_json::from_str::<UnstoredSamples>(text).ok().filter(|_| *status == 200) else {
            return UnstoredSamples {
                rejected: samples,
                deleted: 0,
                error: Some(refusal(*status, text, PATH)),
            };
        };
        total.rejected = total.rejected.saturating_add(part.rejected);
        total.deleted = total.deleted.saturating_add(part.deleted);
        total.error = total.error.or(part.error);
    }
    total
}

#[cfg(test)]
mod tests;
