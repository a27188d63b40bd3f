//! Follows the import that a server runs by itself on the directory of the Prometheus that it has replaced.

use crate::args::ImportOptions;
use crate::commands::client::Client;
use crate::terminal::{Colors, ProgressBar, bytes_text};
use anyhow::{Context as _, Result, bail};
use api::context::ImportStatus;
use std::path::Path;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Returns the status of the server's own import, if the server runs on this host. On another host, the same path would refer to different
/// files.
async fn ask(client: &Client) -> Option<ImportStatus> {
    let mut info = client.get("/api/v1/status/runtimeinfo", &[]).await.ok()?;
    let is_here = info.pointer("/data/hostname")?.as_str()? == base::platform::host_name();
    serde_json::from_value(info.pointer_mut("/data/import")?.take()).ok().filter(|_| is_here)
}

/// If the server is already importing what `options` ask for, waits for that import and returns true.
pub async fn follow(client: &Client, options: &ImportOptions) -> Result<bool> {
    let is_plain =
        options.label.is_empty() && options.from.is_none() && options.to.is_none() && !options.again;
    let ([path], true) = (options.paths.as_slice(), is_plain) else { return Ok(false) };
    // A server that has replaced this Prometheus keeps its data in this subdirectory. If it does not exist,
    // the server need not be asked.
    if !path.join(migrate::product::PROMETHEUS_DATA_DIRECTORY).is_dir() {
        return Ok(false);
    }
    let is_same =
        |status: &ImportStatus| path.canonicalize().is_ok_and(|path| path == Path::new(&status.directory));
    let Some(mut status) = ask(client).await.filter(is_same) else { return Ok(false) };
    let mut progress = ProgressBar::new("the server is importing", status.total_bytes, options.quiet);
    while !status.has_ended {
        progress.set(status.done_bytes, "");
        tokio::time::sleep(POLL_INTERVAL).await;
        status =
            ask(client).await.context("the server does not answer; it resumes the import when it starts")?;
    }
    progress.clear();
    if !status.errors.is_empty() {
        bail!("the server has not imported everything: {}", status.errors.join("; "));
    }
    if !options.quiet {
        let text = format!(
            "the server has imported {} ({}) by itself",
            status.directory,
            bytes_text(status.total_bytes)
        );
        eprintln!("{}", Colors::stderr().success(&text));
    }
    Ok(true)
}
