//! One tail: sends lines to its client until the client leaves or the session must end.

use crate::loki::legacy;
use crate::loki::tail::filter::TailFilter;
use api_common::shutdown::ShutdownSignal;
use axum::extract::ws::{Message, WebSocket};
use base::{Clock, Error, Lease, Pool};
use futures_util::StreamExt as _;
use hashbrown::HashSet;
use model::{Batch, FollowEvent, Labels, ResultLine, ResultStream};
use serde_json::json;
use std::collections::VecDeque;
use std::hash::{BuildHasher as _, RandomState};
use std::pin::Pin;
use std::time::Duration;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, sleep_until};
use wire::response::missing_data::add_warnings;
use wire::response::result::Describe;
use wire::response::tail::{DroppedLine, TailLine, frame};

/// Maximum number of lines in a frame.
const FRAME_LINES_MAX: usize = 100;

/// Interval of pings, which detect that the client is gone.
const PING_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum number of lines that wait to be sent. Beyond it the oldest are dropped.
const QUEUED_LINES_MAX: usize = 10_000;

/// Maximum number of dropped lines that a frame reports one by one.
const REPORTED_LINES_MAX: usize = 1000;

/// Label that marks synthetic entries and lines which carry a warning.
const WARNING_LABEL: &str = "trefoil_warning";

/// Warning sent when the subscription to an ingester was interrupted.
const GAP_WARNING: &str =
    "lines may be missing, because an ingester could not be followed; a query of this time range shows them";

/// Warning when lines arrived faster than they were sent.
const OVERFLOW_WARNING: &str =
    "lines may be missing, because they arrive faster than this tail sends them; narrow the query";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FrameFormat {
    /// Frames of `/loki/api/v1/tail`.
    Current,
    /// Frames of `/api/prom/tail`.
    Legacy,
}

/// Everything a session needs besides its socket.
pub struct SessionConfig {
    /// Threads that filter new batches.
    pub pool: Pool,
    /// Memory for the lines that wait to be sent.
    pub queue_memory: Lease,
    /// New batches of the tenant.
    pub subscription: Pin<Box<dyn futures_util::Stream<Item = FollowEvent> + Send>>,
    /// Query of the tail.
    pub filter: TailFilter,
    pub format: FrameFormat,
    /// The source of the lines' descriptions, if the client requested them.
    pub describe: Option<Describe>,
    /// Whether the client ignores all other fields of frames, as Grafana does. It gets warnings as lines then.
    pub shows_only_lines: bool,
    /// Clock for the times of warnings.
    pub clock: Clock,
    /// Time by which new lines are held back.
    pub delay: Duration,
    /// Longest duration of the session.
    pub duration_max: Duration,
}

/// An open tail.
pub struct TailSession {
    config: SessionConfig,
    /// Lines waiting to be sent, ordered by timestamp, stream and arrival. Each entry also holds the earliest time it may be sent and the
    /// rank of its stream. The send times are in ascending order too.
    queue: VecDeque<(Instant, u64, TailLine)>,
    /// Lines that were dropped and not yet reported to the client.
    dropped: Vec<DroppedLine>,
    /// Reasons why lines may be missing that were not yet sent.
    warnings: Vec<String>,
    /// Hashes of the stored lines that the tail sent first. Lines that were pushed during that read also arrive from the subscription, and
    /// must not be sent twice.
    history: HashSet<u64>,
    hasher: RandomState,
}

impl TailSession {
    /// A session that first sends `history`, with the `warnings` that say why it may lack lines.
    pub fn new(config: SessionConfig, history: Vec<TailLine>, warnings: Vec<String>) -> Self {
        let hasher = RandomState::new();
        let now = Instant::now();
        let hashes = history.iter().map(|line| hash(&hasher, line)).collect();
        let queue = VecDeque::new();
        let dropped = Vec::new();
        let mut session = Self { config, queue, dropped, warnings, history: hashes, hasher };
        // Equal ranks keep the order that the history has.
        history.into_iter().for_each(|line| session.push(now, 0, line));
        session
    }

    /// Sends lines until the client closes the connection.
    ///
    /// # Errors
    /// Reason for the close frame when the server ends the session.
    pub async fn run(mut self, socket: &mut WebSocket, mut shutdown: ShutdownSignal) -> base::Result<()> {
        let timeout = sleep(self.config.duration_max);
        tokio::pin!(timeout);
        let mut ping = interval(PING_INTERVAL);
        ping.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            // Reports do not wait for the next line, which may never come.
            let due = if self.has_reports() {
                Some(Instant::now())
            } else {
                self.queue.front().map(|(due, ..)| *due)
            };
            tokio::select! {
                event = self.config.subscription.next() => self.receive(event).await?,
                () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                    if self.send_due_lines(socket).await.is_err() {
                        return Ok(());
                    }
                }
                _ = ping.tick() => {
                    if socket.send(Message::Ping(bytes::Bytes::new())).await.is_err() {
                        return Ok(());
                    }
                }
                message = socket.recv() => {
                    if matches!(message, None | Some(Err(_) | Ok(Message::Close(_)))) {
                        return Ok(());
                    }
                }
                () = &mut timeout => return Err(Error::limit("reached tail max duration limit")),
                () = shutdown.wait() => return Err(Error::unavailable("the server is stopping")),
            }
        }
    }

    async fn receive(&mut self, event: Option<FollowEvent>) -> base::Result<()> {
        match event {
            None => Err(Error::unavailable("all ingesters closed the connection")),
            Some(FollowEvent::Missed(batches)) => {
                // A count of 0 stands for an interruption, in which the number of missed batches is unknown.
                self.warn(if batches == 0 { GAP_WARNING } else { OVERFLOW_WARNING });
                Ok(())
            }
            // Most batches have no matching stream. This check is cheaper than a switch to a compute thread.
            Some(FollowEvent::Batch(batch)) if !self.config.filter.matches(&batch) => Ok(()),
            Some(FollowEvent::Batch(batch)) => self.enqueue(batch).await,
        }
    }

    /// Adds the matching lines of `batch` to the queue.
    async fn enqueue(&mut self, batch: Batch) -> base::Result<()> {
        let filter = self.config.filter.clone();
        let lines = self.config.pool.run(move || filter.lines(&batch));
        let lines = lines.await?;
        let due = Instant::now() + self.config.delay;
        for (rank, line) in lines {
            if !self.history.is_empty() && self.history.contains(&hash(&self.hasher, &line)) {
                continue;
            }
            self.push(due, rank, line);
        }
        Ok(())
    }

    /// Adds a line to the queue, before those that are newer. If it does not fit, the oldest lines are dropped.
    fn push(&mut self, due: Instant, rank: u64, line: TailLine) {
        while self.queue.len() >= QUEUED_LINES_MAX
            || self.config.queue_memory.grow(held_bytes(&line)).is_err()
        {
            let Some((.., oldest)) = self.queue.pop_front() else {
                return self.report_dropped(DroppedLine { ts_ns: line.line.ts_ns, labels: line.labels });
            };
            self.config.queue_memory.shrink(held_bytes(&oldest));
            self.report_dropped(DroppedLine { ts_ns: oldest.line.ts_ns, labels: oldest.labels });
        }
        let place = self
            .queue
            .partition_point(|(_, other, waiting)| (waiting.line.ts_ns, *other) <= (line.line.ts_ns, rank));
        // A late line must not hold back the newer ones behind it.
        let due = self.queue.get(place).map_or(due, |(next_due, ..)| due.min(*next_due));
        self.queue.insert(place, (due, rank, line));
    }

    /// Reports a dropped line in the next frame.
    fn report_dropped(&mut self, dropped: DroppedLine) {
        if self.dropped.len() < REPORTED_LINES_MAX {
            self.dropped.push(dropped);
        }
        if self.config.shows_only_lines {
            self.warn(OVERFLOW_WARNING);
        }
    }

    /// Sends `warning` in the next frame.
    fn warn(&mut self, warning: &str) {
        if !self.warnings.iter().any(|known| known == warning) {
            self.warnings.push(warning.to_owned());
        }
    }

    fn has_reports(&self) -> bool {
        !self.dropped.is_empty() || !self.warnings.is_empty()
    }

    /// Sends a frame with the lines that are due, and with all reports.
    async fn send_due_lines(&mut self, socket: &mut WebSocket) -> Result<(), axum::Error> {
        let now = Instant::now();
        let count = self.queue.iter().take(FRAME_LINES_MAX).take_while(|(due, ..)| *due <= now).count();
        if count == 0 && !self.has_reports() {
            return Ok(());
        }
        let mut lines: Vec<TailLine> = self.queue.drain(..count).map(|(.., line)| line).collect();
        self.config.queue_memory.shrink(lines.iter().map(held_bytes).sum());
        let mut dropped = std::mem::take(&mut self.dropped);
        let warnings = std::mem::take(&mut self.warnings);
        for warning in &warnings {
            // logcli prints the time and the labels of dropped entries, and does not know the field `warnings`.
            let ts_ns = self.config.clock.now_ns();
            dropped
                .push(DroppedLine { ts_ns, labels: Labels::from_pairs([(WARNING_LABEL, warning.as_str())]) });
            lines.extend(self.config.shows_only_lines.then(|| warning_line(ts_ns, warning)));
        }
        let mut body = match self.config.format {
            FrameFormat::Current => {
                frame(&lines, &dropped, self.config.filter.has_categorized_labels(), self.config.describe)
            }
            FrameFormat::Legacy => legacy_frame(lines, &dropped),
        };
        add_warnings(&mut body, &warnings);
        let text = String::from_utf8(body).unwrap_or_default();
        socket.send(Message::Text(text.into())).await
    }
}

fn warning_line(ts_ns: i64, warning: &str) -> TailLine {
    let labels = Labels::from_pairs([("level", "warning"), (WARNING_LABEL, "true")]);
    let text = format!("Trefoil: {warning}").into_bytes().into();
    TailLine {
        labels,
        line: ResultLine { ts_ns, text, metadata: Labels::default(), parsed: Labels::default() },
    }
}

fn legacy_frame(lines: Vec<TailLine>, dropped: &[DroppedLine]) -> Vec<u8> {
    let streams = lines
        .into_iter()
        .map(|TailLine { labels, line }| legacy::stream_json(&ResultStream { labels, lines: vec![line] }));
    let mut frame = json!({ "streams": streams.collect::<Vec<_>>() });
    if !dropped.is_empty() {
        let entry = |line: &DroppedLine| json!({"Timestamp": model::time::rfc3339(line.ts_ns), "Labels": line.labels.to_string()});
        frame["dropped_entries"] = dropped.iter().map(entry).collect();
    }
    frame.to_string().into_bytes()
}

fn held_bytes(TailLine { labels, line }: &TailLine) -> u64 {
    let labels = [labels, &line.metadata, &line.parsed].map(|labels| labels.bytes().len());
    (size_of::<TailLine>() + line.text.len() + labels.iter().sum::<usize>()) as u64
}

fn hash(hasher: &RandomState, line: &TailLine) -> u64 {
    let TailLine { labels, line } = line;
    hasher.hash_one((labels, line.ts_ns, &line.text, &line.metadata, &line.parsed))
}
