//! Reads the journal of systemd through `journalctl`, which knows its formats on every distribution.

mod diagnosis;

use super::command::Lines;
use super::job::Job;
use super::labels::MessageLabels;
use super::stop::Stop;
use super::{JobSource, Source};
use crate::entry::{Entry, start_of};
use crate::stage::log_receiver::{Input, Journald};
use agent_config::{AgentConfig, JournalConfig, LogSourceConfig};
use base::{Error, Result};
use model::BoxFuture;
use serde_json::{Map, Value};
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::process::{Child, ChildStderr, Command};

/// Maximum size of an entry in JSON. A crashed program's entry contains its memory map, and non-text bytes
/// take four characters each.
const ENTRY_BYTES_MAX: usize = 16 << 20;
/// At most this many bytes from `journalctl`'s error output are shown.
const ERROR_BYTES_MAX: usize = 1024;
/// Name of the source in the status, and id of its position.
const NAME: &str = "journal";
/// Id of the position with the Unix second at which a receiver first started.
const SINCE: &str = "since";
/// Names of priorities.
const PRIORITIES: [&str; 8] = ["emerg", "alert", "crit", "error", "warning", "notice", "info", "debug"];

struct Journal {
    config: JournalConfig,
    labels: MessageLabels,
    /// Set for the Collector's receiver, whose records have all fields of an entry.
    receiver: Option<Journald>,
    /// Whether `journalctl` was started before.
    has_started: AtomicBool,
}

pub(super) fn source(job: &LogSourceConfig, _: &AgentConfig) -> Result<JobSource> {
    let (config, receiver) = match (Input::of(job)?, &job.journal) {
        (Some(Input::Journal(receiver)), _) => {
            (JournalConfig { path: receiver.directory.clone(), ..JournalConfig::default() }, Some(receiver))
        }
        (_, Some(config)) => (config.clone(), None),
        _ => return Ok(None),
    };
    Ok(Some(Box::new(Journal {
        config,
        labels: MessageLabels::new(&job.relabel_configs)?,
        receiver,
        has_started: AtomicBool::new(false),
    })))
}

impl Source for Journal {
    fn prepare(&mut self, job: &Job) -> Result<()> {
        self.receiver.as_ref().map_or(Ok(()), |receiver| program_of(receiver, job).map(drop))
    }

    fn run(&self, job: Arc<Job>, mut stop: Stop) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let child = match &self.receiver {
                Some(receiver) => start_receiver(receiver, &job).await,
                None => start(&self.config, &job).await,
            };
            let mut child = child.map_err(diagnosis::start_error)?;
            job.note_start(NAME);
            job.note_time_format(NAME, "time of the journal");
            let errors = child.stderr.take();
            let stopped = stop.clone();
            let is_retry = self.has_started.swap(true, Ordering::Relaxed);
            let reading = async {
                let result = read(&mut child, self, &job, &mut stop).await;
                if result.is_err() {
                    // Killing the process closes its stderr, which ends `report_errors`. It fails only if the
                    // process has already ended.
                    let _ = child.start_kill();
                }
                result
            };
            let (result, message) =
                tokio::join!(reading, report_errors(errors, &self.config.path, is_retry, &job, stopped));
            result.map_err(|error| {
                Error::unavailable("cannot read the output of journalctl").with_source(error)
            })?;
            let status = tokio::select! {
                biased;
                () = stop.wait() => return Ok(()),
                status = child.wait() => status.map_or_else(|error| error.to_string(), |status| status.to_string()),
            };
            Err(Error::unavailable(
                format!("journalctl has ended: {status}. {message}").trim_end().to_owned(),
            ))
        })
    }

    fn status_name(&self) -> Option<&str> {
        Some(NAME)
    }
}

/// Reports the stderr of `journalctl` in the log and the status until it closes, and returns the last
/// message. With `is_retry`, it goes only to the status.
async fn report_errors(
    errors: Option<ChildStderr>,
    path: &str,
    is_retry: bool,
    job: &Job,
    mut stop: Stop,
) -> String {
    let report = |problem: &str| {
        if !is_retry {
            tracing::warn!(job = %job.name, problem, "journalctl cannot read all of the journal");
        }
        job.note_error(NAME, problem);
    };
    if let Some(problem) = diagnosis::missing_files(path) {
        report(&problem);
    }
    let mut message = String::new();
    let Some(mut lines) = errors.map(|errors| Lines::new(errors, ERROR_BYTES_MAX)) else { return message };
    loop {
        let texts = tokio::select! {
            texts = lines.next_lines() => texts.unwrap_or_default(),
            () = stop.wait() => Vec::new(),
        };
        if texts.is_empty() {
            return message;
        }
        message = start_of(&texts.join(" "), ERROR_BYTES_MAX).to_owned();
        report(&message);
    }
}

/// Returns the cursor after which reading continues: the agent's own, or else Promtail's unless that is older
/// than `max_age`.
async fn last_cursor(config: &JournalConfig, job: &Job) -> Option<String> {
    if let Some(own) = job.positions(NAME).remove(NAME) {
        return Some(own);
    }
    let cursor = job.imported().journal_cursors.get(&job.name)?;
    // The field `t=` of a cursor holds the entry's time, as hexadecimal Unix microseconds.
    let micros =
        i64::from_str_radix(cursor.split(';').find_map(|field| field.strip_prefix("t="))?, 16).ok()?;
    if micros < job.clock.now_ns().saturating_sub(config.max_age.ns()) / 1000 {
        return None;
    }
    // The cursor is stored at once, because Promtail's file is read only at the first start.
    job.send(NAME, Vec::new(), Some((job.key(NAME, NAME), cursor.clone()))).await;
    Some(cursor.clone())
}

async fn start(config: &JournalConfig, job: &Job) -> std::io::Result<Child> {
    let mut command = job.programs().journalctl(&config.matches).map_err(std::io::Error::other)?;
    command.args(["--output=json", "--follow", "--no-pager", "--quiet", "--all", "--lines=all"]);
    match last_cursor(config, job).await {
        Some(cursor) => command.arg(format!("--after-cursor={cursor}")),
        None => command.arg(format!("--since=-{}s", config.max_age.duration().as_secs())),
    };
    if !config.path.is_empty() {
        command.arg(format!("--directory={}", config.path));
    }
    // Without `--merge`, `--follow` shows only the last boot, and may not find a cursor from before a reboot. In the default
    // directories, the option would also add the journals of other hosts.
    if !config.path.is_empty() || !diagnosis::has_other_hosts() {
        command.arg("--merge");
    }
    command.args(config.matches.split_whitespace());
    spawn(command)
}

fn program_of(receiver: &Journald, job: &Job) -> Result<Command> {
    match &receiver.program {
        Some(program) => job.programs().command(program),
        None => job.programs().journalctl(""),
    }
}

async fn start_receiver(receiver: &Journald, job: &Job) -> std::io::Result<Child> {
    let mut command = program_of(receiver, job).map_err(std::io::Error::other)?;
    command.args(["--utc", "--output=json", "--follow", "--no-pager", "--quiet", "--no-tail"]);
    let mut positions = job.positions(NAME);
    if let Some(cursor) = positions.remove(NAME) {
        command.arg(format!("--after-cursor={cursor}"));
    } else if receiver.starts_at_end {
        // The time is stored, so that a restart before the first entry skips nothing.
        let since = positions
            .remove(SINCE)
            .unwrap_or_else(|| (job.clock.now_ns() / base::unit::SECOND_NS).to_string());
        command.arg(format!("--since=@{since}"));
        job.send(NAME, Vec::new(), Some((job.key(NAME, SINCE), since))).await;
    }
    command.args(&receiver.arguments);
    spawn(command)
}

fn spawn(mut command: Command) -> std::io::Result<Child> {
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true).spawn()
}

async fn read(child: &mut Child, journal: &Journal, job: &Job, stop: &mut Stop) -> std::io::Result<()> {
    let Some(output) = child.stdout.take() else { return Ok(()) };
    let mut lines = Lines::new(output, ENTRY_BYTES_MAX);
    loop {
        let texts = tokio::select! {
            texts = lines.next_lines() => texts?,
            () = stop.wait() => return Ok(()),
        };
        if texts.is_empty() {
            return Ok(());
        }
        let read_lines = texts.len();
        let mut entries = Vec::with_capacity(texts.len());
        let mut cursor = None;
        for text in texts {
            match serde_json::from_str::<Map<String, Value>>(&text) {
                Ok(fields) => {
                    cursor = Some(field(&fields, "__CURSOR"));
                    entries.extend(match journal.receiver {
                        Some(_) => {
                            let unit = field(&fields, "_SYSTEMD_UNIT");
                            let labels = model::Labels::from_pairs([
                                ("job", job.name.as_str()),
                                ("unit", unit.as_str()),
                            ]);
                            Some(Entry::new(job.clock.now_ns(), text, &labels))
                        }
                        None => entry(&fields, text, &journal.config, &journal.labels),
                    });
                }
                Err(error) => {
                    tracing::warn!(%error, bytes = text.len(), "an entry of the journal cannot be read");
                }
            }
        }
        job.note_left_out(NAME, read_lines - entries.len());
        job.send(NAME, entries, cursor.map(|cursor| (job.key(NAME, NAME), cursor))).await;
    }
}

/// Converts a journal entry to a log line; `None` if a relabelling rule drops it, or it has no valid
/// timestamp.
fn entry(
    fields: &Map<String, Value>,
    json: String,
    config: &JournalConfig,
    labels: &MessageLabels,
) -> Option<Entry> {
    let mut facts: Vec<(String, String)> = fields
        .iter()
        .filter(|(name, _)| !name.starts_with("__") && *name != "MESSAGE")
        .map(|(name, value)| (format!("__journal_{}", name.to_lowercase()), text(value)))
        .collect();
    let priority = field(fields, "PRIORITY").parse::<usize>().ok().and_then(|at| PRIORITIES.get(at));
    facts.extend(priority.map(|name| ("__journal_priority_keyword".to_owned(), (*name).to_owned())));
    let labels =
        labels.apply(&config.labels, facts.iter().map(|(name, value)| (name.as_str(), value.as_str())))?;
    let ts_ns = field(fields, "__REALTIME_TIMESTAMP").parse::<i64>().ok()?.checked_mul(1000)?;
    let line = if config.json { json } else { field(fields, "MESSAGE") };
    Some(Entry::new(ts_ns, line, &labels))
}

fn field(fields: &Map<String, Value>, name: &str) -> String {
    fields.get(name).map(text).unwrap_or_default()
}

/// The text of a field. `journalctl` writes text that is not UTF-8 as a list of bytes, and repeated fields as a list of texts.
fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) if items.iter().all(Value::is_u64) => {
            let bytes: Vec<u8> = items.iter().filter_map(|byte| u8::try_from(byte.as_u64()?).ok()).collect();
            String::from_utf8_lossy(&bytes).into_owned()
        }
        Value::Array(items) => items.iter().map(text).collect::<Vec<_>>().join("\n"),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outbox::{Content, Delivery, Importance};
    use crate::source::job::JobContext;
    use crate::stage::Pipeline;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_recent_cursor_of_promtail_is_taken_over() {
        let dir = tempfile::tempdir().unwrap();
        let mut context = JobContext::for_test(&dir.path().join("outbox"));
        let file = dir.path().join("positions.yaml");
        let recent = format!("s=a1;i=2f;b=c3;m=4d;t={:x};x=5e", context.clock.now_ns() / 1000);
        std::fs::write(&file, format!("positions:\n  cursor-old: s=a1;t=1\n  cursor-recent: {recent}\n"))
            .unwrap();
        Arc::get_mut(&mut context.imported).unwrap().add(&file);
        for (name, expected) in [("other", None), ("old", None), ("recent", Some(recent))] {
            let job = Job::new(name, Pipeline::default(), Importance::Normal, &context);
            assert_eq!(last_cursor(&JournalConfig::default(), &job).await, expected);
            job.wait_until_stored().await;
            assert_eq!(job.positions(NAME).remove(NAME), expected);
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn entries_with_the_map_of_a_crashed_program_are_sent() {
        let dir = tempfile::tempdir().unwrap();
        let context = JobContext::for_test(&dir.path().join("outbox"));
        let job = Job::new("test", Pipeline::default(), Importance::Normal, &context);
        let map = "7f0000000000-7f0000001000 r-xp /usr/lib/x.so\\n".repeat(10_000);
        let entry = format!(
            r#"{{"__CURSOR":"c","__REALTIME_TIMESTAMP":"1766214393000000","MESSAGE":"dumped core","COREDUMP_PROC_MAPS":"{map}"}}"#
        );
        let file = dir.path().join("entries");
        std::fs::write(&file, entry + "\n").unwrap();
        let mut child = tokio::process::Command::new("cat").arg(file).stdout(Stdio::piped()).spawn().unwrap();
        let (_stopping, mut stop) = Stop::new();
        let labels = MessageLabels::new(&[]).unwrap();
        let journal = Journal {
            config: JournalConfig::default(),
            labels,
            receiver: None,
            has_started: AtomicBool::new(false),
        };
        read(&mut child, &journal, &job, &mut stop).await.unwrap();
        context.intake.store(Delivery::default()).await;
        assert_eq!(job.positions(NAME)[NAME], "c");
        let record = context.outbox.reader("test").next_record().unwrap().unwrap();
        let Content::Lines(batch) = &record.parts[0].content else { panic!("{record:?}") };
        assert_eq!(batch.streams().next().unwrap().rows().next().unwrap().body, b"dumped core");
    }
}
