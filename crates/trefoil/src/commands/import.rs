//! `trefoil import`: imports metrics from the storage formats of other systems. The `history` module imports
//! logs and traces.
//!
//! In `import_metrics`, a thread reads the sources into batches, and `send_all` pushes several at a time. The
//! responses are handled in the order of the batches, so the saved `Positions` never pass a batch that is not
//! stored, and a later run can resume there.

mod destination;
mod external_labels;
mod history;
mod objects;
mod own_import;
mod positions;

use super::client::Client;
use super::push::parse_labels;
use super::time::parse_time;
use super::upload::stop_signal;
use crate::args::ImportOptions;
use crate::terminal::{Colors, ProgressBar, count_text, time_text};
use anyhow::{Result, anyhow, bail};
use base::unit::MS_NS;
use destination::{Destination, UnstoredSamples, push_samples};
use futures_util::{StreamExt as _, stream};
use importer::metric_files::{Source, SourceKind};
use importer::samples::{Batch, KeptSamples, Position, ReadOptions, ReadSummary, read_all};
use model::Labels;
use positions::Positions;
use std::time::{Duration, Instant};
use tokio::sync::{mpsc, oneshot};

/// Maximum number of concurrent pushes.
const PUSHES_MAX: usize = 4;

/// Batches that wait to be sent. When the queue is full, reading waits as well.
const QUEUED_BATCHES_MAX: usize = 8;

/// Interval at which the import's progress is saved.
const SAVE_INTERVAL: Duration = Duration::from_secs(2);

/// Assumed compression of samples whose source has little or none.
const PLAIN_BYTES_PER_STORED_BYTE: u64 = 10;

/// Maximum number of distinct rejection reasons to keep.
const REFUSALS_MAX: usize = 5;

/// Samples that the server has stored, and its reasons for rejecting others.
#[derive(Default)]
struct SentSummary {
    samples: u64,
    rejected_samples: u64,
    deleted_samples: u64,
    refusals: Vec<String>,
}

/// Runs `trefoil import`.
pub async fn run(options: ImportOptions) -> Result<()> {
    let data = match options.loki.as_ref().or(options.tempo.as_ref()) {
        _ if options.mimir.is_some() || options.rules == "only" => Ok(()),
        Some(location) => history::run(&options, location).await,
        None => import_metrics(&options).await,
    };
    // Rules come last, because they would raise false alerts on data that is still missing.
    match data {
        Ok(()) => objects::import(&options).await,
        Err(error) => {
            objects::warn_of_those_left_out(&options).await;
            Err(error)
        }
    }
}

async fn import_metrics(options: &ImportOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    if own_import::follow(&client, options).await? {
        return Ok(());
    }
    let labels = if options.label.is_empty() { Labels::default() } else { parse_labels(&options.label, "")? };
    let mut sources = Vec::new();
    for path in &options.paths {
        let with_hint = |error| anyhow!("{error}. For logs and traces, use --loki or --tempo");
        let found = importer::metric_files::find(path).map_err(with_hint)?;
        if found.windows(2).any(|pair| pair[0].path.parent() != pair[1].path.parent()) {
            client.warn(&format!(
                "{} has metrics in several directories, which are merged into one tenant; if they come from different servers \
                 or tenants, import each separately, with its own --label or --org-id",
                path.display()
            ));
        }
        sources.extend(found);
    }
    let (from_ms, to_ms) = time_range(options)?;
    let destination = Destination::ask(&client).await?;
    external_labels::check(&client, &sources, &labels).await?;
    let target = format!("{} {} {labels}", client.base_url(), destination.tenant);
    // An explicit start overrides the retention.
    let kept = if options.from.is_some() { KeptSamples::default() } else { destination.kept_samples()? };
    let filter = format!("{from_ms} {to_ms} {:016x}", model::stream::fingerprint(kept.settings.as_bytes()));
    let mut positions = Positions::open(&target, &filter, options.again);
    let starts: Vec<_> = sources.iter().map(|source| positions.get(source)).collect();
    if let Some(room_bytes) = destination.room_bytes {
        super::retention::check_fit(
            "the data to import takes about",
            pending_bytes(&sources, &starts),
            room_bytes,
        )?;
    }
    let (sender, batches) = mpsc::channel(QUEUED_BATCHES_MAX);
    let (result_sender, result) = oneshot::channel();
    let started = Instant::now();
    let read_sources = sources.clone();
    // The end of the program does not wait for this thread.
    base::task::spawn_thread("reader", move || {
        let read_options = ReadOptions { labels, from_ms, to_ms, kept };
        // Fails only if the command has ended.
        let _ = result_sender.send(read_all(&read_sources, &starts, &read_options, &sender));
    })?;
    let sent = send_all(&client, batches, &sources, &mut positions, options).await;
    positions.save();
    let sent = sent?;
    let read = result.await?;
    print_summary(options, &sent, &read, started.elapsed());
    if !sent.refusals.is_empty() || !read.errors.is_empty() {
        bail!(
            "not everything was imported. Run the command again after you have fixed the cause; the import resumes where it stopped"
        );
    }
    Ok(())
}

/// Estimates the stored size of the `sources` that no earlier run has begun.
fn pending_bytes(sources: &[Source], starts: &[Position]) -> u64 {
    let stored_bytes = |source: &Source| match source.kind {
        SourceKind::Block | SourceKind::VictoriaNative => source.bytes,
        SourceKind::Log { .. } | SourceKind::Text | SourceKind::VictoriaJson => {
            source.bytes / PLAIN_BYTES_PER_STORED_BYTE
        }
    };
    sources
        .iter()
        .zip(starts)
        .filter(|(_, start)| start.offset == 0)
        .map(|(source, _)| stored_bytes(source))
        .sum()
}

/// First and last time in Unix milliseconds.
fn time_range(options: &ImportOptions) -> Result<(i64, i64)> {
    let from_ms = match &options.from {
        Some(from) => parse_time("--from", from)? / MS_NS,
        None => i64::MIN,
    };
    let to_ms = match &options.to {
        Some(to) => parse_time("--to", to)? / MS_NS - 1,
        None => i64::MAX,
    };
    Ok((from_ms, to_ms))
}

/// Sends the batches in their order, several at a time, and notes how far the server has stored them.
async fn send_all(
    client: &Client,
    batches: mpsc::Receiver<Batch>,
    sources: &[Source],
    positions: &mut Positions,
    options: &ImportOptions,
) -> Result<SentSummary> {
    let mut progress =
        ProgressBar::new("importing", sources.iter().map(|source| source.bytes).sum(), options.quiet);
    let mut summary = SentSummary::default();
    let mut saved = Instant::now();
    let waiting = stream::unfold(batches, |mut batches| async move {
        let batch = batches.recv().await?;
        Some((batch, batches))
    });
    let answers = waiting.map(|batch| push(client, batch, options.restore_deleted)).buffered(PUSHES_MAX);
    let stop = stop_signal();
    tokio::pin!(answers, stop);
    loop {
        let (batch, unstored) = tokio::select! {
            answer = answers.next() => match answer {
                Some(answer) => answer?,
                None => return Ok(summary),
            },
            () = &mut stop => {
                positions.save();
                bail!("stopped; the same command resumes the import");
            }
        };
        let UnstoredSamples { rejected, deleted, error } = unstored;
        summary.samples += batch.samples.saturating_sub(rejected).saturating_sub(deleted);
        summary.rejected_samples += rejected;
        summary.deleted_samples += deleted;
        if let Some(refusal) = error {
            // Stop recording progress, so that the next run resends the rejected samples.
            positions.freeze();
            if summary.refusals.len() < REFUSALS_MAX && !summary.refusals.contains(&refusal) {
                summary.refusals.push(refusal);
            }
        }
        positions.set(&sources[batch.source], batch.position);
        progress.set(batch.bytes, &count_text(summary.samples, "sample"));
        if saved.elapsed() >= SAVE_INTERVAL {
            saved = Instant::now();
            positions.save();
        }
    }
}

async fn push(client: &Client, batch: Batch, restores_deleted: bool) -> Result<(Batch, UnstoredSamples)> {
    let unstored = push_samples(client, &batch.body, batch.samples, restores_deleted).await?;
    Ok((batch, unstored))
}

fn print_summary(options: &ImportOptions, sent: &SentSummary, read: &ReadSummary, time: Duration) {
    let colors = Colors::stderr();
    if !options.quiet {
        let samples = count_text(sent.samples, "sample");
        let seconds = time.as_secs_f64();
        eprintln!("{}", colors.success(&format!("{samples} imported in {seconds:.1}s")));
        if let Some((first_ms, last_ms)) = read.range_ms {
            let text = |ts_ms: i64| time_text(ts_ms.saturating_mul(MS_NS));
            eprintln!("from {} to {}", text(first_ms), text(last_ms));
        }
        if read.known_sources > 0 {
            let sources = count_text(read.known_sources, "source");
            eprintln!("left out {sources} that an earlier run has imported; --again imports them once more");
        }
    }
    for (count, reason) in [
        (
            read.samples_too_old,
            "that are older than the server's retention period; with a longer retention, run the command again",
        ),
        (
            sent.deleted_samples,
            "that the server's delete requests match; --again --restore-deleted overrides them",
        ),
        (sent.rejected_samples, "that the server has rejected"),
    ] {
        if count > 0 {
            eprintln!("{}", colors.warning(&format!("left out {} {reason}", count_text(count, "sample"))));
        }
    }
    for error in read.errors.iter().chain(&sent.refusals) {
        eprintln!("{}", colors.error(error));
    }
}
