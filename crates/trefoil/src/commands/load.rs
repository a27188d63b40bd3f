//! `trefoil load`: imports log files unchanged, keeping the timestamps of their lines.

mod exported;
mod service;
mod source;
mod summary;

use super::client::Client;
use super::input::StopFlag;
use super::push::parse_labels;
use super::upload::{QUEUED_CHUNKS_MAX, UploadOptions, stop_signal, upload};
use crate::args::LoadOptions;
use crate::terminal::ProgressBar;
use anyhow::{Context, Result, bail};
use jiff::tz::TimeZone;
use logfile::TimeSettings;
use logfile::time::DateOrder;
use source::{FileSource, SourceSettings};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;
use tokio::sync::{mpsc, oneshot};

/// Bytes of text per push. Larger pushes cost the server less per line.
const PUSH_BYTES: usize = 2 << 20;

/// Runs `trefoil load`.
pub async fn run(options: LoadOptions) -> Result<()> {
    let client = Arc::new(Client::new(&options.connection)?);
    let labels = parse_labels(&options.label, "load")?;
    let has_labels = !options.label.is_empty();
    let settings = SourceSettings {
        has_service: has_labels && service::names_service(&labels),
        labels,
        has_labels,
        encoding: options.encoding.as_deref().map(str::parse).transpose()?,
        times: time_settings(&options)?,
        has_zone: options.timezone.is_some(),
    };
    let files = find_files(&options.files)?;
    let sizes = files.iter().filter_map(|file| std::fs::metadata(file).ok()).map(|file| file.len());
    let mut progress = ProgressBar::new("loading", sizes.sum(), options.quiet);
    let (sender, chunks) = mpsc::channel(QUEUED_CHUNKS_MAX);
    let read_bytes = Arc::new(AtomicU64::new(0));
    let stop = StopFlag::default();
    let source = FileSource::new(settings, read_bytes.clone(), sender, stop.clone());
    let (result_sender, result) = oneshot::channel();
    let started = Instant::now();
    // The end of the program does not wait for this thread, which may wait for a pipe.
    base::task::spawn_thread("reader", move || {
        // Fails only if the command has ended.
        let _ = result_sender.send(source.read_all(&files));
    })?;
    let upload_options = UploadOptions { push_bytes: PUSH_BYTES, is_backfill: true };
    let stopped = async {
        stop_signal().await;
        stop.set();
    };
    let sent = upload(client, chunks, upload_options, stopped, |summary| {
        progress.set(read_bytes.load(Ordering::Relaxed), &format!("{} lines", summary.lines));
    });
    let sent = sent.await?;
    drop(progress);
    // The thread may wait for a pipe for ever if the user stopped the command.
    if sent.is_stopped {
        bail!("stopped; {} lines are loaded", sent.lines);
    }
    let read = result.await?;
    summary::print(&options, &read, &sent, started.elapsed());
    if sent.doubtful_lines > 0 || !read.errors.is_empty() {
        bail!(
            "not everything was loaded. Run the command again after you have fixed the cause; stored lines are not duplicated"
        );
    }
    Ok(())
}

fn time_settings(options: &LoadOptions) -> Result<TimeSettings> {
    let zone = match &options.timezone {
        Some(name) => TimeZone::get(name)
            .with_context(|| format!("--timezone {name:?} is unknown; examples are UTC and Europe/Berlin"))?,
        None => TimeZone::system(),
    };
    let order = options.day_first.then_some(DateOrder::DayMonthYear);
    Ok(TimeSettings { zone, order, first_year: options.year, latest_ns: base::Clock::System.now_ns() })
}

/// All files that the user has named, each once.
fn find_files(paths: &[PathBuf]) -> Result<Vec<PathBuf>> {
    let mut files: Vec<PathBuf> = Vec::new();
    for path in paths {
        if path == Path::new("-") {
            files.push(path.clone());
        } else {
            files.extend(logfile::find_files(path)?);
        }
    }
    let mut seen = std::collections::HashSet::new();
    files.retain(|file| seen.insert(file.clone()));
    Ok(files)
}
