//! Sends the generated requests to a server.

use anyhow::{Result, bail};
use reqwest::StatusCode;
use std::time::Duration;

/// Attempts for a request that the server rejects while it catches up with its flushes, and the pause between them.
const ATTEMPTS_MAX: u32 = 120;
const PAUSE: Duration = Duration::from_secs(1);

/// A request with rows in protobuf.
#[derive(Debug, PartialEq)]
pub struct Push {
    pub path: &'static str,
    pub body: Vec<u8>,
    pub rows: usize,
}

/// A client of one server.
#[derive(Clone)]
pub struct Sender {
    http: reqwest::Client,
    url: String,
    is_backfill: bool,
}

impl Sender {
    /// A sender to the server at `url`, over plain HTTP. The rows of a backfill may have any age and rate.
    ///
    /// # Errors
    /// The HTTP client cannot be created.
    pub fn new(url: &str, is_backfill: bool) -> Result<Self> {
        let http = reqwest::Client::builder().tls_certs_only([]).pool_max_idle_per_host(0).build()?;
        Ok(Self { http, url: url.trim_end_matches('/').to_owned(), is_backfill })
    }

    /// Sends `push`, and returns its number of rows.
    ///
    /// # Errors
    /// The server has not accepted all rows.
    pub async fn send(&self, push: Push) -> Result<usize> {
        self.post(push.path, &push.body).await.map(|()| push.rows)
    }

    /// Lets the server write all rows in memory to blocks.
    ///
    /// # Errors
    /// The server has failed.
    pub async fn flush(&self) -> Result<()> {
        self.post("/flush", &[]).await
    }

    async fn post(&self, path: &str, body: &[u8]) -> Result<()> {
        let mut attempt = 1;
        loop {
            let request = self.http.post(format!("{}{path}", self.url));
            let request = request.header("content-type", "application/x-protobuf");
            let request = request.header("x-trefoil-backfill", self.is_backfill.to_string());
            let response = request.body(body.to_vec()).send().await?;
            let status = response.status();
            let text = response.text().await?;
            // OTLP reports rejected spans in the body of a success.
            if status.is_success() && text.is_empty() {
                return Ok(());
            }
            if status != StatusCode::SERVICE_UNAVAILABLE || attempt == ATTEMPTS_MAX {
                bail!("{path} answers {status}: {text:.600}");
            }
            attempt += 1;
            tokio::time::sleep(PAUSE).await;
        }
    }
}
