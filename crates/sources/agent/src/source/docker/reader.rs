//! Follows the log of one container across its restarts.
//!
//! `Reader::run` requests the log from the Docker daemon again whenever a response ends. The request can only
//! start at a whole second, so a response may repeat lines. A `Resumption` for each of stdout and stderr
//! skips the lines that the `Cursor` has already passed.

use super::KIND;
use super::api::{ContainerState, Daemon};
use super::frames::{Decoder, STREAMS};
use crate::entry::{Entry, SourceId, start_of};
use crate::source::job::Job;
use crate::source::pod_logs::position::{Line, Position, Resumption};
use crate::source::stop::Stop;
use base::unit::SECOND_NS;
use base::{Error, Result};
use model::Labels;
use model::time::{parse_rfc3339, rfc3339};
use reqwest::Response;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// Pause before a log is requested again.
const RETRY_PAUSE: Duration = Duration::from_secs(2);
/// A silent log is requested again after this time, because its connection may have died unnoticed.
const SILENCE_MAX: Duration = Duration::from_secs(900);
/// Length of the id that `docker ps` shows.
const SHORT_ID_BYTES: usize = 12;

/// Labels of stdout and stderr; `None` for a stream that the rules drop.
pub type StreamLabels = [Option<Labels>; 2];

/// Positions in stdout and stderr.
#[derive(Clone, Copy, Debug, Default)]
pub struct Cursor([Position; 2]);

impl Cursor {
    /// Parses a stored cursor, which has the form `1 <stdout position> <stderr position>`.
    pub fn parse(text: &str) -> Option<Self> {
        let (stdout, stderr) = text.strip_prefix("1 ")?.split_once(' ')?;
        Some(Self([Position::parse(stdout)?, Position::parse(stderr)?]))
    }

    /// Returns the cursor at the second in which Promtail or Alloy stopped reading the container, or else at
    /// the start of the log.
    pub fn imported(job: &Job, id: &str) -> Self {
        let seconds = job.imported().cursor_seconds(id, &job.name);
        let ts_ns = seconds.and_then(|seconds| seconds.checked_mul(SECOND_NS));
        Self([Position::at(ts_ns.unwrap_or(0)); 2])
    }

    fn text(self) -> String {
        format!("1 {} {}", self.0[0], self.0[1])
    }

    /// Returns the Unix second from which to request the log. The later of the two positions counts: both
    /// streams come in one response, so the quieter one was read just as far.
    fn since_seconds(self) -> i64 {
        let times = self.0.iter().filter_map(|position| parse_rfc3339(&position.since()?).ok());
        times.max().map_or(0, |ts_ns| ts_ns.max(0) / SECOND_NS)
    }
}

/// Reader of one container.
pub struct Reader {
    pub daemon: Arc<Daemon>,
    pub job: Arc<Job>,
    pub id: String,
    pub input: SourceId,
    /// The labels that the container had when it last was a target.
    pub labels: StreamLabels,
    /// The container's current labels; `None` while it is not a target.
    pub target: watch::Receiver<Option<StreamLabels>>,
    pub cursor: Cursor,
    /// Whether lines are wrapped in the format of the `json-file` log driver, which the stages of
    /// `docker_sd_configs` expect.
    pub writes_json: bool,
}

impl Reader {
    /// Reads until the container is no longer a target or `stop` is set. Returns the container's id and
    /// cursor.
    pub async fn run(mut self, mut stop: Stop) -> (String, Cursor) {
        self.job.note_start(self.name());
        self.job.note_time_format(self.name(), &crate::stage::decisions::RUNTIME_TIME);
        let mut completed = None;
        let mut last_error = None;
        loop {
            // A container that has left the targets gets one more attempt, for the lines that it wrote before it stopped.
            let is_target = self.follow_target();
            let error =
                self.read(is_target, &mut completed, &mut stop).await.err().map(|error| error.to_string());
            if error != last_error {
                match &error {
                    Some(error) => {
                        tracing::warn!(container = self.name(), %error, "cannot read the log of a container");
                        self.job.note_error(self.name(), error);
                    }
                    None => self.job.note_start(self.name()),
                }
                last_error = error;
            }
            stop.sleep(RETRY_PAUSE).await;
            if !is_target || stop.is_set() {
                break;
            }
        }
        self.job.end_input(self.input).await;
        self.job.sources.remove(&self.job.name, self.name());
        (self.id, self.cursor)
    }

    fn name(&self) -> &str {
        if self.id.len() < 64 { &self.id } else { start_of(&self.id, SHORT_ID_BYTES) }
    }

    /// Adopts the current labels, and returns whether the container is still a target.
    fn follow_target(&mut self) -> bool {
        let Some(labels) = self.target.borrow_and_update().clone() else { return false };
        self.labels = labels;
        true
    }

    /// Requests the log once, and reads the response. `completed` remembers the state of a stopped container
    /// whose log was read to its end, so that it is not requested again.
    async fn read(
        &mut self,
        is_target: bool,
        completed: &mut Option<ContainerState>,
        stop: &mut Stop,
    ) -> Result<()> {
        let Some(state) = unless_stopped(stop, self.daemon.inspect(&self.id)).await? else { return Ok(()) };
        self.job
            .sources
            .update(&self.job.name, self.name(), |source| source.display_name.clone_from(&state.name));
        if completed.as_ref() == Some(&state) || state.is_running && !is_target {
            return Ok(());
        }
        let answer = unless_stopped(stop, self.daemon.logs(&self.id, self.cursor.since_seconds())).await?;
        if let Some(answer) = answer
            && self.copy(answer, &state, stop).await?
            && !state.is_running
        {
            *completed = Some(state);
        }
        Ok(())
    }

    /// Sends the new lines of a response. Returns whether the response was read to its end.
    async fn copy(&mut self, mut answer: Response, state: &ContainerState, stop: &mut Stop) -> Result<bool> {
        let mut decoder = Decoder::new(state.has_terminal);
        let mut resumptions = self.cursor.0.map(Resumption::new);
        let mut new = Vec::new();
        let mut is_running = state.is_running;
        loop {
            let chunk = tokio::select! {
                chunk = tokio::time::timeout(SILENCE_MAX, answer.chunk()) => chunk,
                Ok(()) = self.target.changed() => {
                    if !self.follow_target() && is_running {
                        // Give up only if the container is still running. If it has stopped or was removed,
                        // read on, because this response may hold the only copy of its last lines.
                        let current = unless_stopped(stop, self.daemon.inspect(&self.id)).await?;
                        if stop.is_set() || current.is_some_and(|current| current.is_running) {
                            return Ok(false);
                        }
                        is_running = false;
                    }
                    continue;
                }
                () = stop.wait() => return Ok(false),
            };
            // After a timeout, the caller requests the log again.
            let Ok(chunk) = chunk else { return Ok(false) };
            let chunk = chunk.map_err(|error| Error::unavailable(network::reason(error)))?;
            let mut entries = Vec::new();
            let mut left_out_lines = 0;
            let mut sink = |stream: usize, ts_ns, text| {
                resumptions[stream].take(Line { ts_ns, text }, &mut new);
                for Line { ts_ns, text } in new.drain(..) {
                    self.cursor.0[stream].advance(ts_ns);
                    if let Some(labels) = &self.labels[stream] {
                        let text = if self.writes_json { json_line(stream, ts_ns, text) } else { text };
                        entries.push(Entry { source: self.input, ..Entry::new(ts_ns, text, labels) });
                    } else {
                        left_out_lines += 1;
                    }
                }
            };
            let decoded = chunk.as_ref().map_or(Ok(()), |chunk| decoder.push(chunk, &mut sink));
            // The last line of a running container may still grow.
            if chunk.is_none() && !is_running {
                decoder.finish(&mut sink);
            }
            // Lines that are read again make no entries, and are not counted again.
            let split_lines = decoder.take_split_lines();
            self.job.note_left_out(self.name(), left_out_lines);
            if !entries.is_empty() {
                self.job.note_split(self.name(), split_lines);
                self.job
                    .send(self.name(), entries, Some((self.job.key(KIND, &self.id), self.cursor.text())))
                    .await;
            }
            decoded?;
            if chunk.is_none() {
                return Ok(true);
            }
        }
    }
}

fn json_line(stream: usize, ts_ns: i64, text: String) -> String {
    serde_json::json!({"log": text + "\n", "stream": STREAMS[stream], "time": rfc3339(ts_ns)}).to_string()
}

/// Awaits `request`, or returns `Ok(None)` as soon as `stop` is set.
async fn unless_stopped<T>(
    stop: &mut Stop,
    request: impl Future<Output = Result<Option<T>>>,
) -> Result<Option<T>> {
    tokio::select! {
        answer = request => answer,
        () = stop.wait() => Ok(None),
    }
}
