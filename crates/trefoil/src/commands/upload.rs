//! Pushes log lines to a server with several concurrent requests, and retries while the server is busy or
//! restarting.
//!
//! `upload` collects chunks until they fill a push or have waited for `LINE_WAIT_MAX`. `push_in_parts` halves
//! a request that is too large, and `push_part` retries each part with backoff. After a stop, the reader has
//! `REST_TIME` to deliver its last chunks.

use super::client::Client;
use crate::terminal::Colors;
use anyhow::{Result, anyhow};
use base::Backoff;
use model::{Labels, LabelsRef, RowRef};
use outbox::{Attempt, Verdict, retry};
use reqwest::StatusCode;
use std::borrow::Cow;
use std::io::IsTerminal;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};

/// Chunks that wait to be sent. When the queue is full, reading waits as well.
pub const QUEUED_CHUNKS_MAX: usize = 8;
/// Maximum number of concurrent pushes.
const PUSHES_MAX: usize = 4;
/// Attempts for each push before the command fails.
const ATTEMPTS_MAX: u32 = 12;
/// Shortest and longest pause before a push is repeated.
const RETRY_PAUSE_MIN: Duration = Duration::from_millis(250);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(10);
/// How long a line read from a pipe waits to be batched with later lines.
const LINE_WAIT_MAX: Duration = Duration::from_millis(500);
/// Time allowed for the remaining input after the user stops the command.
const REST_TIME: Duration = Duration::from_secs(2);
/// The user sees a notice if the server has not responded for this long.
const NOTICE_AFTER: Duration = Duration::from_millis(900);
/// Path for pushes of lines.
pub const PUSH_PATH: &str = "/loki/api/v1/push";
/// Maximum number of rejection reasons to keep.
const REFUSALS_MAX: usize = 5;

/// Lines of one stream, in the order in which they are stored.
pub struct Chunk {
    labels: Labels,
    text: Vec<u8>,
    lines: Vec<ChunkLine>,
    /// Whether the previous chunk has lines with the same timestamp as this chunk's first line. If so, that chunk must be stored first to
    /// preserve their order.
    continues_time: bool,
}

struct ChunkLine {
    ts_ns: i64,
    /// End of the line in the text.
    end: usize,
    metadata: Option<Labels>,
}

impl Chunk {
    /// A chunk without lines.
    pub fn new(labels: Labels) -> Self {
        Self { labels, text: Vec::new(), lines: Vec::new(), continues_time: false }
    }

    /// Adds a line.
    pub fn add(&mut self, ts_ns: i64, text: &[u8], metadata: Option<Labels>) {
        self.text.extend_from_slice(text);
        self.lines.push(ChunkLine { ts_ns, end: self.text.len(), metadata });
    }

    /// Size of the text in bytes.
    pub fn text_bytes(&self) -> usize {
        self.text.len()
    }

    /// Whether the chunk has no lines.
    pub fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Time of the last line.
    pub fn last_ns(&self) -> Option<i64> {
        self.lines.last().map(|line| line.ts_ns)
    }

    /// Returns the collected lines as a chunk, and leaves this chunk empty for the next lines of the stream.
    pub fn take(&mut self) -> Self {
        let next = Self { continues_time: false, ..Self::new(self.labels.clone()) };
        std::mem::replace(self, next)
    }

    /// Like [`Chunk::take`], when the next line may have the time of the last one.
    pub fn take_within_time(&mut self) -> Self {
        let chunk = self.take();
        self.continues_time = true;
        chunk
    }

    fn rows(&self) -> Vec<RowRef<'_>> {
        let mut start = 0;
        let rows = self.lines.iter().map(|line| {
            let body = self.text.get(start..line.end).unwrap_or_default();
            start = line.end;
            let metadata = line.metadata.as_ref().map_or(LabelsRef::EMPTY, Labels::as_ref);
            RowRef { ts_ns: line.ts_ns, body, metadata }
        });
        rows.collect()
    }
}

/// How lines are sent.
#[derive(Clone, Copy, Debug)]
pub struct UploadOptions {
    /// Size of the text in one push.
    pub push_bytes: usize,
    /// Whether the lines were written long ago.
    pub is_backfill: bool,
}

/// Lines that the server has stored, and its reasons for rejecting others.
#[derive(Debug, Default)]
pub struct UploadSummary {
    /// Number of lines in pushes without a rejection.
    pub lines: u64,
    /// Size of their text.
    pub bytes: u64,
    /// Number of lines in pushes that the server partly rejected.
    pub doubtful_lines: u64,
    /// Different reasons for rejections.
    pub refusals: Vec<String>,
    /// Whether the user ended the command before all lines were read.
    pub is_stopped: bool,
}

/// Result of one push.
struct PushResult {
    lines: u64,
    bytes: u64,
    refusal: Option<String>,
}

/// Pushes `chunks` until the channel's sender is dropped. Once `stop` completes, the sender must finish soon. Calls `report` after each
/// push.
///
/// # Errors
/// The server is unreachable or keeps failing.
pub async fn upload(
    client: Arc<Client>,
    mut chunks: mpsc::Receiver<Chunk>,
    options: UploadOptions,
    stop: impl Future<Output = ()>,
    mut report: impl FnMut(&UploadSummary),
) -> Result<UploadSummary> {
    let mut summary = UploadSummary::default();
    let mut pushes = base::task::Group::new();
    let mut waiting: Vec<Chunk> = Vec::new();
    let mut waiting_bytes: usize = 0;
    let mut is_open = true;
    let mut has_answered = false;
    let mut due = Instant::now();
    let mut end = None;
    tokio::pin!(stop);
    loop {
        let is_due =
            !waiting.is_empty() && (waiting_bytes >= options.push_bytes || !is_open || Instant::now() >= due);
        // Only one push may run until the first answer shows that there is a server. A push that continues
        // the timestamp of the previous chunk also waits until all earlier pushes have ended.
        let pushes_max = match waiting.first() {
            Some(first) if has_answered && !first.continues_time => PUSHES_MAX,
            _ => 1,
        };
        let may_push = pushes.len() < pushes_max;
        if is_due && may_push {
            let batch = std::mem::take(&mut waiting);
            waiting_bytes = 0;
            pushes.spawn_job("push", push(client.clone(), batch, options.is_backfill, has_answered));
            continue;
        }
        if !is_open && waiting.is_empty() && pushes.is_empty() {
            return Ok(summary);
        }
        tokio::select! {
            chunk = chunks.recv(), if is_open && waiting_bytes < options.push_bytes => match chunk {
                Some(chunk) => {
                    if waiting.is_empty() {
                        due = Instant::now() + LINE_WAIT_MAX;
                    }
                    waiting_bytes += chunk.text_bytes();
                    waiting.push(chunk);
                }
                None => is_open = false,
            },
            Some(result) = pushes.join_next(), if !pushes.is_empty() => {
                summary.add(result??);
                has_answered = true;
                report(&summary);
            }
            () = sleep_until(due), if !waiting.is_empty() && may_push => {}
            () = &mut stop, if !summary.is_stopped => {
                (end, summary.is_stopped) = (Some(Instant::now() + REST_TIME), true);
            }
            () = sleep_until(end.unwrap_or(due)), if is_open && end.is_some() => {
                is_open = false;
                chunks.close();
                while let Ok(chunk) = chunks.try_recv() {
                    waiting.push(chunk);
                }
            }
        }
    }
}

impl UploadSummary {
    fn add(&mut self, result: PushResult) {
        let Some(refusal) = result.refusal else {
            self.lines += result.lines;
            self.bytes += result.bytes;
            return;
        };
        self.doubtful_lines += result.lines;
        if self.refusals.len() < REFUSALS_MAX && !self.refusals.contains(&refusal) {
            self.refusals.push(refusal);
        }
    }
}

/// Pushes `batch`, and retries while the server is busy. If the server has never answered (`has_answered` is false), a missing
/// response is an error at once.
async fn push(
    client: Arc<Client>,
    batch: Vec<Chunk>,
    is_backfill: bool,
    has_answered: bool,
) -> Result<PushResult> {
    let streams: Vec<_> = batch.iter().map(|chunk| (chunk.labels.as_ref(), chunk.rows())).collect();
    let body = wire::loki::encode::push_body(&streams);
    let lines = batch.iter().map(|chunk| chunk.lines.len() as u64).sum();
    let bytes = batch.iter().map(|chunk| chunk.text.len() as u64).sum();
    drop(streams);
    let refusal = push_body(&client, PUSH_PATH, &body, is_backfill, has_answered).await?;
    Ok(PushResult { lines, bytes, refusal })
}

/// Pushes `body` to `path` until the server has stored it, splitting it in half while it is too large. Returns the server's reason if it
/// permanently rejects a part.
///
/// # Errors
/// The server is unreachable or keeps failing.
pub async fn push_body(
    client: &Client,
    path: &str,
    body: &[u8],
    is_backfill: bool,
    has_answered: bool,
) -> Result<Option<String>> {
    let responses = push_in_parts(client, path, body, is_backfill, has_answered).await?;
    let is_accepted = |status: u16| matches!(Verdict::of_status(status), Verdict::Accepted);
    let rejection = responses.into_iter().find(|(status, _)| !is_accepted(*status));
    Ok(rejection.map(|(status, text)| super::client::refusal(status, &text, path)))
}

/// Like [`push_body`], but returns the status and text of the last response to each part.
///
/// # Errors
/// No server answers, or it fails again and again.
pub async fn push_in_parts(
    client: &Client,
    path: &str,
    body: &[u8],
    is_backfill: bool,
    has_answered: bool,
) -> Result<Vec<(u16, String)>> {
    let mut parts = vec![Cow::Borrowed(body)];
    let mut responses = Vec::new();
    while let Some(part) = parts.pop() {
        let (status, text) = push_part(client, path, &part, is_backfill, has_answered).await?;
        if status == StatusCode::PAYLOAD_TOO_LARGE
            && let Some([first, second]) = importer::halves(&part)
        {
            parts.extend([Cow::Owned(second), Cow::Owned(first)]);
        } else {
            responses.push((status, text));
        }
    }
    Ok(responses)
}

/// Pushes `body` again while the server is busy. Returns the status and text of the last response.
async fn push_part(
    client: &Client,
    path: &str,
    body: &[u8],
    is_backfill: bool,
    has_answered: bool,
) -> Result<(u16, String)> {
    let attempts = retry(Backoff::new(RETRY_PAUSE_MIN, RETRY_PAUSE_MAX), |attempt| async move {
        let response = client.push(path, body.to_vec(), is_backfill);
        let response = if has_answered { response.await } else { first_answer(client, response).await };
        let (status, text) = match response {
            Ok(response) => response,
            Err(error) if !has_answered || attempt >= ATTEMPTS_MAX => return Attempt::Last(Err(error)),
            Err(error) => {
                if attempt == 1 {
                    eprintln!("{}", Colors::stderr().warning(&format!("{error}; trying again")));
                }
                return Attempt::Again(None);
            }
        };
        match Verdict::of_status(status) {
            Verdict::Busy | Verdict::Limited if attempt < ATTEMPTS_MAX => Attempt::Again(None),
            Verdict::Busy | Verdict::Limited => {
                Attempt::Last(Err(anyhow!("{} (status {status} after {attempt} attempts)", text.trim())))
            }
            Verdict::Accepted | Verdict::Refused | Verdict::Blocked | Verdict::Unknown | Verdict::Denied => {
                Attempt::Last(Ok((status, text)))
            }
        }
    });
    attempts.await
}

/// Waits for the first `response`, and prints a notice on the terminal if it is slow.
async fn first_answer<T>(client: &Client, response: impl Future<Output = T>) -> T {
    tokio::pin!(response);
    tokio::select! {
        response = &mut response => return response,
        () = sleep(NOTICE_AFTER) => {}
    }
    // The notice is only for interactive use; scripts read the summary.
    if std::io::stderr().is_terminal() {
        let notice = format!("{} has not answered yet; waiting", client.shown_url());
        eprintln!("{}", Colors::stderr().dim(&notice));
    }
    response.await
}

/// Returns after Ctrl-C or SIGTERM.
pub async fn stop_signal() {
    use tokio::signal::unix::{SignalKind, signal};
    let Ok(mut terminate) = signal(SignalKind::terminate()) else {
        return std::future::pending().await;
    };
    tokio::select! {
        _ = tokio::signal::ctrl_c() => {}
        _ = terminate.recv() => {}
    }
}

#[cfg(test)]
mod tests;
