//! `trefoil incident`: saves the data of some services in a time range as one file.

use super::client::Client;
use crate::args::IncidentOptions;
use crate::incident_text::summary;
use crate::terminal::bytes_text;
use anyhow::{Context as _, Result, bail};
use base::Clock;
use incident_file::{FILE_BYTES_MAX, IncidentFile};
use std::io::Write as _;
use std::path::{Path, PathBuf};

/// Runs `trefoil incident`.
pub async fn run(options: IncidentOptions) -> Result<()> {
    let (start_ns, end_ns) = options.range.resolve(Clock::System.now_ns())?;
    let mut params = vec![
        ("start", model::time::rfc3339(start_ns)),
        ("end", model::time::rfc3339(end_ns)),
        ("title", options.title.unwrap_or_default()),
        ("no_dashboards", options.no_dashboards.to_string()),
        ("keep_secrets", options.keep_secrets.to_string()),
    ];
    for (name, values) in [
        ("service", options.services),
        ("logs", options.logs),
        ("metrics", options.metrics),
        ("dashboard", options.dashboards),
        ("redact", options.redact),
    ] {
        params.extend(values.into_iter().map(|value| (name, value)));
    }
    let client = Client::new(&options.connection)?;
    let bytes = client.download("/trefoil/api/v1/incident", &params, FILE_BYTES_MAX).await?;
    let manifest = IncidentFile::decode(&bytes).context("the answer of the server cannot be used")?.manifest;
    if manifest.lines + manifest.samples + manifest.spans == 0 {
        client.require_complete("nothing was found and no file was written")?;
        bail!("these services have no data in this time range; `trefoil labels service_name` lists services");
    }
    let path = options.output.unwrap_or_else(|| PathBuf::from(manifest.file_name()));
    write_new(&path, &bytes)
        .with_context(|| format!("cannot write {}; --output names another file", path.display()))?;
    println!("{} ({})\n{}", path.display(), bytes_text(bytes.len() as u64), summary(&manifest));
    println!("`trefoil open {}` shows it on any host.", path.display());
    client.require_complete("the file may be incomplete; it says so when it is opened")
}

/// Writes the file atomically and readable only by its owner. Never replaces an existing file.
fn write_new(path: &Path, bytes: &[u8]) -> std::io::Result<()> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    let mut file = tempfile::NamedTempFile::new_in(folder.unwrap_or(Path::new(".")))?;
    file.write_all(bytes)?;
    file.as_file().sync_all()?;
    file.persist_noclobber(path).map(drop).map_err(|error| error.error)
}
