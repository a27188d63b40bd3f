//! Reads the output of a command, and standard input.

use super::job::Job;
use super::stop::Stop;
use super::{JobSource, Source};
use crate::entry::{Entry, SourceId};
use agent_config::{AgentConfig, CommandConfig, LogSourceConfig, TextMap};
use base::{Error, Result};
use model::{BoxFuture, Labels, LabelsBuilder};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt as _};

/// Longer lines of programs are split.
const LINE_BYTES_MAX: usize = 192 << 10;
const READ_BYTES: usize = 64 << 10;

/// Splits a stream into lines. Reading is cancel safe: no text is lost.
pub struct Lines<R> {
    input: R,
    buffer: Vec<u8>,
    is_at_end: bool,
    /// Longer lines are split.
    bytes_max: usize,
    /// Whether the next line continues one whose first part was already returned.
    is_continued: bool,
    /// Number of the lines that were split.
    split_lines: u64,
}

impl<R: AsyncRead + Unpin> Lines<R> {
    /// Lines of `input`. Those that are longer than `bytes_max` are split.
    pub fn new(input: R, bytes_max: usize) -> Self {
        Self { input, buffer: Vec::new(), is_at_end: false, bytes_max, is_continued: false, split_lines: 0 }
    }

    /// Waits for lines, and returns all that are available. An empty result means the end of the input.
    ///
    /// # Errors
    /// Errors of the input.
    pub async fn next_lines(&mut self) -> std::io::Result<Vec<String>> {
        loop {
            let end = memchr::memrchr(b'\n', &self.buffer).map(|at| at + 1);
            let end = match end {
                Some(end) => end,
                None if self.buffer.len() > self.bytes_max || self.is_at_end => self.buffer.len(),
                None => 0,
            };
            if end > 0 {
                let is_cut = self.buffer[end - 1] != b'\n' && !self.is_at_end;
                self.split_lines += u64::from(is_cut && !self.is_continued);
                self.is_continued = is_cut;
                let text: Vec<u8> = self.buffer.drain(..end).collect();
                let text = String::from_utf8_lossy(&text);
                return Ok(text.lines().map(str::to_owned).collect());
            }
            if self.is_at_end {
                return Ok(Vec::new());
            }
            self.buffer.reserve(READ_BYTES);
            self.is_at_end = self.input.read_buf(&mut self.buffer).await? == 0;
        }
    }

    /// Takes the incomplete last line from the buffer.
    fn take_rest(&mut self) -> Vec<String> {
        let text = std::mem::take(&mut self.buffer);
        String::from_utf8_lossy(&text).lines().map(str::to_owned).collect()
    }
}

struct CommandOutput(CommandConfig);

pub(super) fn source(job: &LogSourceConfig, _: &AgentConfig) -> Result<JobSource> {
    let Some(config) = job.command.clone() else { return Ok(None) };
    if config.run.is_empty() {
        return Err(Error::invalid("command.run: name the program"));
    }
    Ok(Some(Box::new(CommandOutput(config))))
}

impl Source for CommandOutput {
    fn run(&self, job: Arc<Job>, stop: Stop) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            // A command that fails waits for its interval like one that succeeds, so the driver gets no error.
            run(&self.0, job, stop).await;
            Ok(())
        })
    }

    /// There is no position at which reading could continue.
    fn can_restart(&self) -> bool {
        false
    }
}

/// Runs the command again and again until `stop` is set.
async fn run(config: &CommandConfig, job: Arc<Job>, mut stop: Stop) {
    let Some((program, arguments)) = config.run.split_first() else { return };
    job.note_start(program);
    while !stop.is_set() {
        let child = job.programs().command(program).map_err(std::io::Error::other).and_then(|mut command| {
            command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
            command.kill_on_drop(true).spawn()
        });
        match child {
            Ok(mut child) => {
                let labels = |stream| labels_of(&config.labels, &[("stream", stream)]);
                let output = child.stdout.take();
                let errors = child.stderr.take();
                tokio::join!(
                    read_optional(output, 1, program, labels("stdout"), &job, stop.clone()),
                    read_optional(errors, 2, program, labels("stderr"), &job, stop.clone()),
                );
                if stop.is_set() {
                    return;
                }
                match child.wait().await {
                    Ok(status) if status.success() => {}
                    Ok(status) => job.note_error(program, &format!("the command has failed: {status}")),
                    Err(error) => job.note_error(program, &error.to_string()),
                }
            }
            Err(error) => {
                job.note_error(program, &format!("cannot start: {error}"));
                tracing::warn!(%program, %error, "cannot start a command whose output is collected");
            }
        }
        stop.sleep(config.interval.duration().max(Duration::from_secs(1))).await;
    }
}

struct Stdin(Labels);

pub(super) fn stdin_source(job: &LogSourceConfig, _: &AgentConfig) -> Result<JobSource> {
    let Some(config) = job.stdin.clone() else { return Ok(None) };
    Ok(Some(Box::new(Stdin(labels_of(&config, &[])))))
}

impl Source for Stdin {
    fn run(&self, job: Arc<Job>, stop: Stop) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            read(tokio::io::stdin(), 1, "stdin", self.0.clone(), &job, stop).await;
            Ok(())
        })
    }

    /// There is no position at which reading could continue.
    fn can_restart(&self) -> bool {
        false
    }
}

fn labels_of(own: &TextMap, more: &[(&str, &str)]) -> Labels {
    let mut labels = LabelsBuilder::default();
    for (name, value) in own.iter().chain(more.iter().copied()) {
        labels.set(name, value);
    }
    labels.build()
}

async fn read_optional(
    input: Option<impl AsyncRead + Unpin>,
    source: SourceId,
    name: &str,
    labels: Labels,
    job: &Job,
    stop: Stop,
) {
    if let Some(input) = input {
        read(input, source, name, labels, job, stop).await;
    }
}

/// Passes all lines of `input` to the job, with strictly increasing timestamps.
async fn read(
    input: impl AsyncRead + Unpin,
    source: SourceId,
    name: &str,
    labels: Labels,
    job: &Job,
    mut stop: Stop,
) {
    let mut lines = Lines::new(input, LINE_BYTES_MAX);
    let mut last_ns = 0;
    loop {
        let next = tokio::select! {
            next = lines.next_lines() => next,
            // On a stop, the incomplete last line is sent. If there is none, the empty result ends the loop.
            () = stop.wait() => Ok(lines.take_rest()),
        };
        let texts = next.inspect_err(|error| job.note_error(name, &error.to_string())).unwrap_or_default();
        if texts.is_empty() {
            break;
        }
        job.learn(source, &labels, &texts.iter().map(String::as_str).collect::<Vec<_>>());
        let now_ns = job.clock.now_ns();
        let mut entries = Vec::with_capacity(texts.len());
        for text in texts {
            last_ns = now_ns.max(last_ns + 1);
            entries.push(Entry { source, ..Entry::new(last_ns, text, &labels) });
        }
        job.note_time_format(name, crate::stage::decisions::READING_TIME);
        job.note_split(name, std::mem::take(&mut lines.split_lines));
        job.send(name, entries, None).await;
    }
    job.end_input(source).await;
}
