//! `trefoil ready`: the health check for containers, whose image has no other HTTP client.

use super::client::Client;
use crate::args::ReadyOptions;
use crate::output::visible;
use anyhow::{Result, bail};
use reqwest::Method;

/// Maximum number of characters of the response that an error repeats.
const REASON_CHARS_MAX: usize = 500;

/// Runs `trefoil ready`. Servers and agents answer `/ready` without credentials.
pub async fn run(options: ReadyOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let (status, text) = client.send(Method::GET, "/ready", None).await?;
    // The UI of a server answers other paths, too.
    if status != 200 || !text.trim().eq_ignore_ascii_case("ready") {
        let reason: String = text.trim().chars().take(REASON_CHARS_MAX).collect();
        bail!("{} is not ready: status {status}: {}", client.base_url(), visible(&reason));
    }
    println!("ready");
    Ok(())
}
