//! The server's side of an import of metrics: the tenant, the samples that it keeps, and its responses to pushes.

use crate::commands::client::{Client, refusal};
use crate::commands::upload::{push_body, push_in_parts};
use anyhow::{Result, bail};
use base::Clock;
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

/// Endpoint for live samples. The import falls back to it if an older server or a proxy lacks [`PATH`].
const LIVE_PATH: &str = "/api/v1/write";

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
    /// Whether the samples go to [`LIVE_PATH`].
    #[serde(skip)]
    uses_live_path: bool,
}

impl Destination {
    /// Fetches the server's description of the tenant, and prints its warning. Falls back to `LIVE_PATH` if
    /// the server has no import endpoint. `org_id` is the tenant that the command line names.
    pub async fn ask(client: &Client, org_id: &str) -> Result<Self> {
        if let Ok((200, text)) = client.send(Method::GET, PATH, None).await
            && let Some(destination) = Self::read(client, &text)
        {
            return Ok(destination);
        }
        // A proxy may answer an unknown path with any status. An empty push distinguishes that case from a
        // wrong token, and waits for a busy server. The first request is then tried again.
        if let Some(reason) = push_body(client, LIVE_PATH, EMPTY_PUSH, true, false).await? {
            bail!("{reason}");
        }
        if let Ok((status, text)) = client.send(Method::GET, PATH, None).await {
            if status == 200
                && let Some(destination) = Self::read(client, &text)
            {
                return Ok(destination);
            }
            // Do not fall back after a transient server failure, because that would restore deleted samples.
            let is_from_proxy = text.trim().is_empty() || text.trim_start().starts_with('<');
            if matches!(Verdict::of_status(status), Verdict::Busy | Verdict::Limited) && !is_from_proxy {
                bail!("{}", refusal(status, &text, PATH));
            }
        }
        warn_of_live_path(client);
        Ok(Self::of_live_path(client, org_id).await)
    }

    /// Parses the server's description, and prints its warning.
    fn read(client: &Client, text: &str) -> Option<Self> {
        let destination: Self = serde_json::from_str(text).ok()?;
        if let Some(warning) = &destination.warning {
            client.warn(warning);
        }
        Some(destination)
    }

    /// Builds the destination for the fallback to [`LIVE_PATH`], where the server reports at most its default retention period.
    async fn of_live_path(client: &Client, org_id: &str) -> Self {
        let info = client.get("/api/v1/status/runtimeinfo", &[]).await.unwrap_or_default();
        let retention = info.pointer("/data/storageRetention").and_then(serde_json::Value::as_str);
        Self {
            // Track progress separately, so that a run after a server upgrade resends what the live endpoint dropped.
            tenant: format!("{org_id}{LIVE_PATH}"),
            now_ns: Clock::System.now_ns(),
            retention_period: retention.and_then(|text| text.split(' ').next()?.parse::<Period>().ok()),
            retention_stream: Vec::new(),
            pinned_ranges_ms: Vec::new(),
            warning: None,
            uses_live_path: true,
        }
    }

    /// Pushes `body`, which has `samples` samples.
    pub async fn push(
        &self,
        client: &Client,
        body: &[u8],
        samples: u64,
        restores_deleted: bool,
    ) -> Result<UnstoredSamples> {
        if body.is_empty() {
            return Ok(UnstoredSamples::default());
        }
        if !self.uses_live_path {
            let path = if restores_deleted { format!("{PATH}?deleted=restore") } else { PATH.to_owned() };
            let responses = push_in_parts(client, &path, body, true, true).await?;
            // During a rolling upgrade a push can reach an older node, and a proxy may allow only GET here.
            let is_missing =
                |status: u16| matches!(Verdict::of_status(status), Verdict::Unknown | Verdict::Denied);
            if !responses.iter().any(|(status, _)| is_missing(*status)) {
                return Ok(add_up(&responses, samples));
            }
            warn_of_live_path(client);
        }
        let Some(reason) = push_body(client, LIVE_PATH, body, true, true).await? else {
            return Ok(UnstoredSamples::default());
        };
        let error =
            format!("{reason} (the whole request counts as rejected, but its valid samples may be stored)");
        Ok(UnstoredSamples { rejected: samples, deleted: 0, error: Some(error) })
    }

    /// Returns the samples that the server's retention keeps.
    pub fn kept_samples(&self) -> Result<KeptSamples> {
        let period = self.retention_period.unwrap_or(Period(0));
        let settings = serde_json::to_string(&(period, &self.retention_stream, &self.pinned_ranges_ms))?;
        let retention = Retention::new(Signal::Sample, period, self.retention_stream.clone(), self.now_ns)?;
        Ok(KeptSamples { retention, pinned_ranges_ms: self.pinned_ranges_ms.clone(), settings })
    }
}

fn warn_of_live_path(client: &Client) {
    client.warn(&format!(
        "an older server or a proxy does not accept {PATH}, so samples go to {LIVE_PATH} like live data. Their series count \
         against the series limit, samples of a standby HA replica are dropped, deleted samples come back, and samples beyond \
         the default retention may be left out. To avoid this, upgrade the server or allow the path, and add --again"
    ));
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
