//! `trefoil push`: sends lines with the time at which they are read, from files or a pipe.

use super::client::Client;
use super::input::{StopFlag, StoppableInput};
use super::shell;
use super::upload::{Chunk, QUEUED_CHUNKS_MAX, UploadOptions, stop_signal, upload};
use crate::args::PushOptions;
use crate::terminal::{Colors, ProgressBar, bytes_text, count_text};
use anyhow::{Context, Result, bail};
use logfile::{Encoding, LogText, SkippedText};
use model::{Labels, LabelsBuilder};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;
use tokio::sync::{mpsc, oneshot};

/// Amount of text that is collected before a chunk is sent.
const CHUNK_BYTES: usize = 256 << 10;

/// Runs `trefoil push`.
pub async fn run(options: PushOptions) -> Result<()> {
    let client = Arc::new(Client::new(&options.connection)?);
    let labels = parse_labels(&options.label, "push")?;
    let encoding = options.encoding.as_deref().map(str::parse).transpose()?;
    let sizes = options.files.iter().filter_map(|file| std::fs::metadata(file).ok()).map(|file| file.len());
    let mut progress = ProgressBar::new("loading", sizes.sum(), options.quiet);
    let (sender, chunks) = mpsc::channel(QUEUED_CHUNKS_MAX);
    let read_bytes = Arc::new(AtomicU64::new(0));
    let stop = StopFlag::default();
    let reader = LineSource {
        labels: labels.clone(),
        encoding,
        read_bytes: read_bytes.clone(),
        chunks: sender,
        last_ns: 0,
        stop: stop.clone(),
    };
    let files = options.files.clone();
    let started = Instant::now();
    let (result_sender, result) = oneshot::channel();
    // The end of the program does not wait for this thread, which may wait for a pipe.
    base::task::spawn_thread("reader", move || result_sender.send(reader.read_all(&files)))?;
    let push_bytes = usize::try_from(options.batch.0).unwrap_or(usize::MAX).max(1);
    let upload_options = UploadOptions { push_bytes, is_backfill: false };
    let stopped = async {
        stop_signal().await;
        stop.set();
    };
    let summary = upload(client, chunks, upload_options, stopped, |summary| {
        progress.set(read_bytes.load(Ordering::Relaxed), &format!("{} lines", summary.lines));
    });
    let summary = summary.await?;
    drop(progress);
    // The thread may wait for a pipe for ever if the user stopped the command.
    let read = if summary.is_stopped { Ok(()) } else { result.await? };
    let has_succeeded = read.is_ok() && summary.doubtful_lines == 0;
    if !options.quiet && (has_succeeded || summary.lines > 0) {
        let seconds = started.elapsed().as_secs_f64();
        let text = format!(
            "{} lines, {} from {} in {seconds:.1}s ({}/s)",
            summary.lines,
            bytes_text(summary.bytes),
            count_text(options.files.len() as u64, "file"),
            bytes_text((summary.bytes as f64 / seconds.max(0.001)) as u64)
        );
        eprintln!("{}", Colors::stderr().success(&text));
        eprintln!("query them with: {}", shell::query(&options.connection, &labels.to_string(), None));
    }
    for refusal in &summary.refusals {
        eprintln!("{}", Colors::stderr().error(refusal));
    }
    read?;
    if summary.doubtful_lines > 0 {
        bail!("the server rejected all or some of {}", count_text(summary.doubtful_lines, "line"));
    }
    Ok(())
}

/// Parses the `name=value` pairs into labels. If there are none, the only label is `job`.
pub fn parse_labels(pairs: &[String], job: &str) -> Result<Labels> {
    let mut builder = LabelsBuilder::default();
    if pairs.is_empty() {
        builder.set("job", job);
    }
    for pair in pairs {
        let (name, value) = pair.split_once('=').with_context(|| {
            format!("--label {pair:?} must have the form name=value, for example --label app=shop")
        })?;
        builder.set(name.trim(), value.trim().trim_matches('"'));
    }
    Ok(builder.build())
}

/// Returns `labels` with an added `filename` label.
pub fn with_filename(labels: &Labels, name: &str) -> Labels {
    let mut builder = LabelsBuilder::from(labels.as_ref());
    builder.set("filename", name);
    builder.build()
}

/// Builds the error for a file that the user named explicitly, but that was skipped.
pub fn skipped_error(skipped: &SkippedText) -> anyhow::Error {
    anyhow::anyhow!("{} has no lines: it is {}", skipped.name, skipped.reason)
}

/// Reads files line by line.
struct LineSource {
    labels: Labels,
    encoding: Option<Encoding>,
    read_bytes: Arc<AtomicU64>,
    chunks: mpsc::Sender<Chunk>,
    /// Timestamp of the previous line. Every line gets a distinct timestamp, so that identical lines are not deduplicated.
    last_ns: i64,
    stop: StopFlag,
}

impl LineSource {
    fn read_all(mut self, files: &[PathBuf]) -> Result<()> {
        for path in files {
            let encoding = self.encoding;
            let read_bytes = self.read_bytes.clone();
            let stop = self.stop.clone();
            let mut visit = |text: LogText<'_>| self.read(text);
            let skipped = if path == Path::new("-") {
                let input = StoppableInput::new(std::io::stdin(), stop);
                logfile::open_stream("-", encoding, input, &mut visit)
            } else {
                logfile::open(path, encoding, &read_bytes, &mut visit)
            };
            if let Some(skipped) = skipped?.first() {
                return Err(skipped_error(skipped));
            }
        }
        Ok(())
    }

    fn read(&mut self, mut text: LogText<'_>) -> base::Result<()> {
        let mut chunk = Chunk::new(with_filename(&self.labels, &text.name));
        // Only files need to check for a stop. Standard input ends by itself, after the lines that were already read.
        let is_file = text.name != "-";
        while !(is_file && self.stop.is_set()) {
            let Some(line) = text.lines.next_line()? else { break };
            self.last_ns = base::Clock::System.now_ns().max(self.last_ns + 1);
            chunk.add(self.last_ns, line, None);
            // Send at once if no line is buffered, because a pipe may not produce its next line for an hour.
            if (chunk.text_bytes() >= CHUNK_BYTES || !text.lines.has_line())
                && self.chunks.blocking_send(chunk.take()).is_err()
            {
                break;
            }
        }
        if !chunk.is_empty() {
            // This fails only if the upload has failed, and the uploader reports that error itself.
            let _ = self.chunks.blocking_send(chunk);
        }
        Ok(())
    }
}
