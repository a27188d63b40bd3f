//! The server's side of an import of metrics: the tenant, the samples that it keeps, and its responses to pushes.

use crate::commands::client::{Client, refusal};
use crate::commands::upload::push_in_parts;
use anyhow::{Result, bail};
use base::unit::{MS_NS, Period};
use importer::Retention;
use model::limits::StreamRetention;
use model::{LabelsRef, Signal};
use reqwest::Method;
use serde::Deserialize;

/// Endpoint for imports of samples.
const PATH: &str = "/trefoil/api/v1/import/metrics";

/// The server's description of the tenant that receives the import.
#[derive(Deserialize)]
pub struct Destination {
    /// Name of the tenant, whether it comes from a flag, a header or a token.
    pub tenant: String,
    now_ns: i64,
    retention_period: Option<Period>,
    #[serde(default)]
    retention_stream: Vec<StreamRetention>,
    #[serde(default)]
    pinned_ranges_ms: Vec<(i64, i64)>,
    warning: Option<String>,
}

impl Destination {
    /// Asks the server, and prints its warning.
    pub async fn ask(client: &Client) -> Result<Self> {
        let (status, text) = client.send(Method::GET, PATH, None).await?;
        match (status, serde_json::from_str::<Self>(&text)) {
            (200, Ok(destination)) => {
                if let Some(warning) = &destination.warning {
                    client.warn(warning);
                }
                Ok(destination)
            }
            (200 | 404, _) => bail!(
                "{} does not accept imports of metrics; --addr must name a Trefoil server of this release or later with the \
                 role distributor",
                client.base_url()
            ),
            _ => bail!("{}", refusal(status, &text, PATH)),
        }
    }

    /// Returns the samples that the server's retention keeps.
    pub fn kept_samples(self) -> Result<KeptSamples> {
        let period = self.retention_period.unwrap_or(Period(0));
        let settings = serde_json::to_string(&(period, &self.retention_stream, &self.pinned_ranges_ms))?;
        let retention = Retention::new(Signal::Sample, period, self.retention_stream, self.now_ns)?;
        Ok(KeptSamples { retention, pinned_ranges_ms: self.pinned_ranges_ms, settings })
    }
}

/// The samples that retention and pins keep. The default keeps all.
#[derive(Default)]
pub struct KeptSamples {
    retention: Retention,
    pinned_ranges_ms: Vec<(i64, i64)>,
    /// The settings as text. While they stay the same, a sample that has expired remains expired.
    pub settings: String,
}

impl KeptSamples {
    /// Returns a test of whether the server keeps the sample of a series at a time in Unix milliseconds. A pin counts for all series.
    pub fn of_series<'a>(&'a self, labels: LabelsRef<'_>) -> impl Fn(i64) -> bool + use<'a> {
        let oldest_ns = self.retention.oldest_ns_of(labels);
        move |ts_ms: i64| {
            ts_ms.saturating_mul(MS_NS) >= oldest_ns
                || self
                    .pinned_ranges_ms
                    .iter()
                    .any(|&(first_ms, last_ms)| (first_ms..=last_ms).contains(&ts_ms))
        }
    }
}

/// The samples of a request that the server has not stored.
#[derive(Debug, Default, Deserialize, PartialEq)]
pub struct Unstored {
    /// Number of rejected samples.
    pub rejected: u64,
    /// Number of samples that delete requests match.
    pub deleted: u64,
    /// Reason for the rejection.
    pub error: Option<String>,
}

/// Pushes `body`, which has `samples` samples.
pub async fn push(client: &Client, body: &[u8], samples: u64, restores_deleted: bool) -> Result<Unstored> {
    if body.is_empty() {
        return Ok(Unstored::default());
    }
    let path = if restores_deleted { format!("{PATH}?deleted=restore") } else { PATH.to_owned() };
    Ok(add_up(&push_in_parts(client, &path, body, true, true).await?, samples))
}

/// Adds up the responses to the parts of a request with `samples` samples. If a part fails as a whole, all count as rejected.
fn add_up(responses: &[(u16, String)], samples: u64) -> Unstored {
    let mut total = Unstored::default();
    for (status, text) in responses {
        let Some(part) = serde_json::from_str::<Unstored>(text).ok().filter(|_| *status == 200) else {
            return Unstored { rejected: samples, deleted: 0, error: Some(refusal(*status, text, PATH)) };
        };
        total.rejected = total.rejected.saturating_add(part.rejected);
        total.deleted = total.deleted.saturating_add(part.deleted);
        total.error = total.error.or(part.error);
    }
    total
}

#[cfg(test)]
mod tests;
