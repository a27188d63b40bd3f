//! Follows the log of one container across restarts. A *run* is the time from one start of the container to
//! its exit, and the kubelet keeps the logs of the latest and the previous run.

use super::lines::LineSplitter;
use super::position::{Line, Position, Resumption};
use crate::entry::SourceId;
use base::{Error, Result};
use kubernetes::{ContainerRun, LoggingContainer, PodLogs};
use reqwest::Response;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tokio::time::{Instant, timeout};

/// Maximum bytes that all readers of a job have queued but that are not in the outbox yet.
pub const WAITING_BYTES_MAX: usize = 4 << 20;
/// Bytes that are split into lines at once. It is small, because hundreds of readers may each hold such a
/// piece while they wait for room.
const PIECE_BYTES: usize = 16 << 10;
/// If the log of a finished run stalls for this long, it is requested again, before further restarts make the
/// kubelet delete it.
const ENDED_SILENCE_MAX: Duration = Duration::from_secs(30);
/// A silent log is requested again after this time, because its connection may have died unnoticed.
const SILENCE_MAX: Duration = Duration::from_secs(300);
/// Pause before a log is requested again, unless its container changes.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// A message of a reader.
#[derive(Debug)]
pub enum ReaderEvent {
    /// The next lines, with their share of [`WAITING_BYTES_MAX`].
    Lines(Vec<Line>, OwnedSemaphorePermit),
    /// This many lines were split because of their length.
    Split(u64),
    /// The API server has begun to answer.
    Open,
    /// The log cannot be read at present.
    Failure(Error),
    /// The container is gone, and its log was read as far as possible.
    End,
}

/// Reader of one container.
pub struct Reader {
    pub pods: Arc<PodLogs>,
    pub source: SourceId,
    /// Closed when the container is gone.
    pub container: watch::Receiver<LoggingContainer>,
    pub position: Position,
    pub events: mpsc::UnboundedSender<(SourceId, ReaderEvent)>,
    pub room: Arc<Semaphore>,
    /// The container's restart count at the last read.
    pub restarts: Option<u64>,
}

impl Reader {
    /// Reads until the container is gone.
    pub async fn run(mut self) {
        loop {
            let container = self.container.borrow_and_update().clone();
            let result = self.read(&container).await;
            let is_complete = result.is_ok() && !container.is_running;
            if let Err(error) = result {
                self.tell(ReaderEvent::Failure(error));
            }
            // A stopped container whose log was read completely needs no retry, so the reader waits for it to
            // change.
            let changed = if is_complete {
                self.container.changed().await
            } else {
                timeout(kubernetes::jittered(RETRY_PAUSE), self.container.changed()).await.unwrap_or(Ok(()))
            };
            // A closed channel means that the pod is gone. Reading must end, because another pod may already
            // have its name.
            if changed.is_err() || self.container.has_changed().is_err() {
                return self.tell(ReaderEvent::End);
            }
        }
    }

    /// Reads the rest of the previous run, and then the latest run. The latest is opened first, so that no
    /// run is missed if the container restarts between the two requests.
    async fn read(&mut self, container: &LoggingContainer) -> Result<()> {
        let latest = self.open(container, ContainerRun::Latest).await?;
        if let Some(previous) = self.open(container, ContainerRun::Previous).await? {
            match self.copy(previous, true).await {
                // The kubelet removes old logs, and then answers with a message.
                Err(Interruption::Kubelet(error)) => tracing::debug!(%error, "a previous run has no log"),
                other => other.map_err(Interruption::into_error)?,
            }
        }
        self.tell(ReaderEvent::Open);
        if self
            .restarts
            .replace(container.restarts)
            .is_some_and(|read| container.restarts.saturating_sub(read) > 2)
        {
            let LoggingContainer { namespace, pod, name, .. } = container;
            tracing::warn!(
                namespace,
                pod,
                container = name,
                "log lines may be lost: the container restarted several times between two reads, and the kubelet keeps only two runs"
            );
        }
        let Some(latest) = latest else { return Ok(()) };
        self.copy(latest, !container.is_running).await.map_err(Interruption::into_error)
    }

    async fn open(&self, container: &LoggingContainer, run: ContainerRun) -> Result<Option<Response>> {
        let since = self.position.since();
        self.pods.open(container, run, since.as_deref()).await
    }

    /// Hands over the new lines of an answer. A last line without a line break is complete only if its run `has_ended`.
    async fn copy(&mut self, mut answer: Response, has_ended: bool) -> std::result::Result<(), Interruption> {
        let mut splitter = LineSplitter::default();
        let mut resumption = Resumption::new(self.position);
        let mut heard = Instant::now();
        loop {
            let Ok(chunk) = timeout(ENDED_SILENCE_MAX, answer.chunk()).await else {
                if has_ended {
                    // Going on with the next run would move the position past the unread lines.
                    let text = format!("the log of a finished run has stalled for {ENDED_SILENCE_MAX:?}");
                    return Err(Interruption::Connection(Error::unavailable(text)));
                }
                if heard.elapsed() >= SILENCE_MAX || self.container.has_changed().unwrap_or(false) {
                    return Ok(());
                }
                continue;
            };
            let broken = |error| Interruption::Connection(Error::unavailable(network::reason(error)));
            let Some(chunk) = chunk.map_err(broken)? else { break };
            for piece in chunk.chunks(PIECE_BYTES) {
                let mut new = Vec::new();
                let split = splitter.push(piece, &mut |line| resumption.take(line, &mut new));
                // Lines that are read again are not handed over, and are not counted again.
                let split_lines = std::mem::take(&mut splitter.split_lines);
                if split_lines > 0 && !new.is_empty() {
                    self.tell(ReaderEvent::Split(split_lines));
                }
                self.hand_over(new).await;
                split.map_err(Interruption::Kubelet)?;
            }
            heard = Instant::now();
        }
        if let Some(last) = splitter.finish().map_err(Interruption::Kubelet)?.filter(|_| has_ended) {
            let mut new = Vec::new();
            resumption.take(last, &mut new);
            self.hand_over(new).await;
        }
        Ok(())
    }

    async fn hand_over(&mut self, lines: Vec<Line>) {
        if lines.is_empty() {
            return;
        }
        lines.iter().for_each(|line| self.position.advance(line.ts_ns));
        let bytes: usize = lines.iter().map(|line| size_of::<crate::entry::Entry>() + line.text.len()).sum();
        if let Ok(share) = self.room.clone().acquire_many_owned(bytes.min(WAITING_BYTES_MAX) as u32).await {
            self.tell(ReaderEvent::Lines(lines, share));
        }
    }

    fn tell(&self, events: ReaderEvent) {
        // Fails when the job has ended, which ends this reader, too.
        let _ = self.events.send((self.source, events));
    }
}

/// Reason for which an answer has ended early.
enum Interruption {
    Connection(Error),
    Kubelet(Error),
}

impl Interruption {
    fn into_error(self) -> Error {
        match self {
            Self::Connection(error) | Self::Kubelet(error) => error,
        }
    }
}
