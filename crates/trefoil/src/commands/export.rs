//! `trefoil export`: saves all log lines, samples or spans of a query as a Parquet file.

use super::client::Client;
use super::language;
use crate::args::{ExportOptions, Language};
use crate::terminal::{ProgressBar, bytes_text, clear_progress, count_text};
use ::export::download::FrameReader;
use anyhow::{Context as _, Result, bail, ensure};
use base::Clock;
use model::Signal;
use std::io::{IsTerminal as _, Write};
use std::path::{Path, PathBuf};

/// Runs `trefoil export`.
pub async fn run(options: ExportOptions) -> Result<()> {
    let signal = match options.lang.unwrap_or_else(|| language::recognize(&options.query)) {
        Language::Logql if options.lang.is_none() && names_metric(&options.query) => Signal::Sample,
        Language::Logql => Signal::Line,
        Language::Promql => Signal::Sample,
        Language::Traceql => Signal::Span,
    };
    let path = options.output.clone().unwrap_or_else(|| PathBuf::from(format!("{}.parquet", signal.name())));
    let summary = if path == Path::new("-") {
        ensure!(
            !std::io::stdout().is_terminal(),
            "Parquet is binary; redirect the output, or name a file with --output"
        );
        download(&options, signal, &mut std::io::stdout())
            .await
            .context("the export failed, and its output is incomplete")?
    } else {
        format!("{} to {}", save(&options, signal, &path).await?, path.display())
    };
    if !options.quiet {
        eprintln!("Exported {summary}");
    }
    Ok(())
}

/// Whether `text` is a selector such as `{__name__=~"node_.+"}`, which is also valid LogQL.
fn names_metric(text: &str) -> bool {
    ::query::promql::parse_selector(text)
        .is_ok_and(|matchers| matchers.iter().any(|matcher| matcher.name == "__name__"))
}

/// Saves the export atomically and readable only by its owner. Never replaces an existing file.
async fn save(options: &ExportOptions, signal: Signal, path: &Path) -> Result<String> {
    ensure!(!path.exists(), "{} exists; remove it, or name another file with --output", path.display());
    let unwritable = || format!("cannot write {}; --output names another file", path.display());
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    let mut file =
        tempfile::NamedTempFile::new_in(folder.unwrap_or(Path::new("."))).with_context(unwritable)?;
    let summary = tokio::select! {
        summary = download(options, signal, &mut file) => summary.context("the export failed, and no file was written")?,
        // Returning removes the temporary file.
        _ = tokio::signal::ctrl_c() => bail!("the export was interrupted, and no file was written"),
    };
    file.as_file().sync_all().with_context(unwritable)?;
    file.persist_noclobber(path).map_err(|error| error.error).with_context(unwritable)?;
    Ok(summary)
}

/// Streams the export to `out`, and returns a summary for the user with the row count and the file size.
async fn download(options: &ExportOptions, signal: Signal, out: &mut (dyn Write + Send)) -> Result<String> {
    let (start_ns, end_ns) = options.range.resolve(Clock::System.now_ns())?;
    let params = [
        ("query", options.query.clone()),
        ("signal", signal.name().to_owned()),
        ("start", model::time::rfc3339(start_ns)),
        ("end", model::time::rfc3339(end_ns)),
        ("format", options.format.clone()),
        ("progress", "true".to_owned()),
    ];
    let noun = match signal {
        Signal::Line => "log line",
        Signal::Sample => "sample",
        Signal::Span => "span",
    };
    let mut response = Client::new(&options.connection)?.stream("/trefoil/api/v1/export", &params).await?;
    let mut frames = FrameReader::default();
    let mut bytes = 0;
    let mut bar = ProgressBar::new("Exporting", 1000, options.quiet);
    while let Some(chunk) = response.chunk().await.context("the connection to the server broke")? {
        let content = frames.read(&chunk)?;
        out.write_all(&content)?;
        bytes += content.len() as u64;
        let summary = format!("{} ({})", count_text(frames.header.rows, noun), bytes_text(bytes));
        if frames.header.done {
            out.flush()?;
            let is_guessed_logql = match signal {
                Signal::Line => options.lang.is_none() && options.query.trim_end().ends_with('}'),
                Signal::Sample | Signal::Span => false,
            };
            if frames.header.rows == 0 && is_guessed_logql && !options.quiet {
                clear_progress();
                eprintln!(
                    "The selector was read as LogQL. Add --lang promql for metrics, or --lang traceql for spans."
                );
            }
            return Ok(summary);
        }
        bar.set(frames.header.permille, &summary);
    }
    bail!("the response ended before the end of the file")
}
