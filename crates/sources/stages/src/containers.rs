//! `cri` and `docker`: read the formats of container runtimes, and join lines that these have split.

use super::{Flush, Stage, StageContext};
use crate::decisions::RUNTIME_TIME;
use crate::entry::{Entry, SourceId, Value, start_of};
use crate::timestamp::rfc3339_ns;
use agent_config::CriStageConfig;
use otel_operators::cri::CriLine;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

/// Default maximum size of a joined line.
const LINE_BYTES_MAX: usize = 256 << 10;
/// A partial line whose remainder never arrives is released after this time.
const PART_NS_MAX: i64 = 10 * base::unit::SECOND_NS;

/// Names of the values that both stages extract.
static STREAM: LazyLock<Arc<str>> = LazyLock::new(|| Arc::from("stream"));
static TIMESTAMP: LazyLock<Arc<str>> = LazyLock::new(|| Arc::from("timestamp"));
static OUTPUT: LazyLock<Arc<str>> = LazyLock::new(|| Arc::from("output"));
static FLAGS: LazyLock<Arc<str>> = LazyLock::new(|| Arc::from("flags"));
static CONTENT: LazyLock<Arc<str>> = LazyLock::new(|| Arc::from("content"));

/// The stage `cri` or `docker`.
pub struct ContainerLines {
    format: Format,
    has_docker_fallback: bool,
    parts: Parts,
}

/// Format of a container runtime.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// Lines such as `2019-01-01T01:00:00.000000001Z stderr F text`.
    Cri,
    /// Lines such as `{"log":"text\n","stream":"stderr","time":"2019-04-30T02:12:41.8443515Z"}`.
    Docker,
}

/// Buffered partial lines, by source and stream.
struct Parts {
    /// The joined parts so far, with the time in Unix nanoseconds at which the last part arrived.
    entries: BTreeMap<(SourceId, String), (Entry, i64)>,
    streams_max: usize,
    bytes_max: usize,
    truncates: bool,
    clock: base::Clock,
}

impl ContainerLines {
    /// A stage for `format`, whose lines are joined as `config` says.
    pub fn new(format: Format, config: &CriStageConfig, context: &StageContext) -> Self {
        let bytes_max = usize::try_from(config.max_partial_line_size.0).unwrap_or(0);
        let parts = Parts {
            entries: BTreeMap::new(),
            streams_max: config.max_partial_lines.max(1),
            bytes_max: if bytes_max == 0 { LINE_BYTES_MAX } else { bytes_max },
            truncates: config.max_partial_line_size_truncate,
            clock: context.clock.clone(),
        };
        Self { format, has_docker_fallback: config.docker_fallback, parts }
    }
}

impl Stage for ContainerLines {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        let parsed = match self.format {
            Format::Cri if self.has_docker_fallback && entry.line.starts_with('{') => read_docker(&mut entry),
            Format::Cri => read_cri(&mut entry),
            Format::Docker => read_docker(&mut entry),
        };
        match parsed {
            Some(LinePart { stream, is_part }) => {
                entry.note(|decisions| decisions.note_time(&RUNTIME_TIME, true));
                self.parts.join(entry, &stream, is_part)
            }
            // Other lines pass as they are.
            None => Some(entry),
        }
    }

    fn can_keep(&self) -> bool {
        true
    }

    fn flush(&mut self, which: Flush, out: &mut Vec<Entry>) {
        self.parts.flush(which, out);
    }

    fn kept_from(&self, source: SourceId) -> Option<u64> {
        self.parts.kept_from(source)
    }
}

/// The stream of a line, and whether more parts of the line follow.
struct LinePart {
    stream: String,
    is_part: bool,
}

/// Parses a line in the CRI format, and gives `entry` its text, time and stream. Returns `None` for another
/// format.
fn read_cri(entry: &mut Entry) -> Option<LinePart> {
    let line = CriLine::split(entry.line.as_bytes())?;
    let time = str::from_utf8(line.time).ok()?.to_owned();
    let ts_ns = rfc3339_ns(&time)?;
    let stream = line.stream.to_owned();
    let flags = str::from_utf8(line.tag).ok()?.to_owned();
    let text = entry.line[entry.line.len() - line.log.len()..].to_owned();
    entry.extracted.set(&TIMESTAMP, Value::Text(time));
    entry.extracted.set(&STREAM, Value::Text(stream.clone()));
    entry.labels.set("stream", &stream);
    entry.ts_ns = ts_ns;
    let is_part = flags.split(':').next() == Some("P");
    entry.extracted.set(&FLAGS, Value::Text(flags));
    entry.extracted.set(&CONTENT, Value::Text(text.clone()));
    entry.line = text;
    Some(LinePart { stream, is_part })
}

#[derive(serde::Deserialize)]
struct DockerLine {
    log: String,
    #[serde(default)]
    stream: String,
    #[serde(default)]
    time: String,
}

/// Reads Docker's format, as [`read_cri`] does.
fn read_docker(entry: &mut Entry) -> Option<LinePart> {
    let DockerLine { log, stream, time } = model::json::from_str(&entry.line).ok()?;
    if let Some(ts_ns) = rfc3339_ns(&time) {
        entry.ts_ns = ts_ns;
    }
    if !stream.is_empty() {
        entry.labels.set("stream", &stream);
    }
    // Docker splits lines of more than 16 KB. Only the last part ends with a line break. A line that was decoded before is the
    // application's own JSON, and is complete.
    let is_decoded = entry.extracted.text(&OUTPUT).is_some() && entry.extracted.text(&STREAM).is_some();
    let (text, is_part) = match log.strip_suffix('\n') {
        Some(text) => (text.strip_suffix('\r').unwrap_or(text).to_owned(), false),
        None => (log.clone(), !is_decoded),
    };
    entry.extracted.set(&TIMESTAMP, Value::Text(time));
    entry.extracted.set(&STREAM, Value::Text(stream.clone()));
    entry.extracted.set(&OUTPUT, Value::Text(log));
    entry.line = text;
    Some(LinePart { stream, is_part })
}

impl Parts {
    /// Appends `entry` to the buffered parts of its line. Returns the line once it is complete or too long.
    /// If the line stays incomplete and the buffer is full, the line that has waited longest is evicted and
    /// returned instead.
    fn join(&mut self, mut entry: Entry, stream: &str, is_part: bool) -> Option<Entry> {
        // Most lines are complete, and no part waits.
        let first = if self.entries.is_empty() {
            None
        } else {
            self.entries.remove(&(entry.source, stream.to_owned()))
        };
        if let Some((first, _)) = first {
            let mut text = first.line;
            let room = self.bytes_max.saturating_sub(text.len());
            text.push_str(if self.truncates { start_of(&entry.line, room) } else { &entry.line });
            // The joined line keeps the timestamp and offset of its first part.
            (entry.line, entry.ts_ns, entry.offset) = (text, first.ts_ns, first.offset);
        }
        let is_full = entry.line.len() >= self.bytes_max && !self.truncates;
        if !is_part || is_full {
            return Some(entry);
        }
        let now_ns = self.clock.now_ns();
        let oldest = if self.entries.len() >= self.streams_max {
            let oldest = self.entries.iter().min_by_key(|(_, (_, since_ns))| *since_ns);
            oldest.map(|(key, _)| key.clone()).and_then(|key| self.entries.remove(&key))
        } else {
            None
        };
        self.entries.insert((entry.source, stream.to_owned()), (entry, now_ns));
        oldest.map(|(entry, _)| entry)
    }

    fn flush(&mut self, which: Flush, out: &mut Vec<Entry>) {
        if self.entries.is_empty() {
            return;
        }
        let is_due = |source: SourceId, since_ns: i64| match which {
            Flush::Idle(now_ns) => now_ns.saturating_sub(since_ns) > PART_NS_MAX,
            Flush::Source(ended) => source == ended,
            Flush::All => true,
        };
        let due = self.entries.extract_if(.., |(source, _), (_, since_ns)| is_due(*source, *since_ns));
        out.extend(due.map(|(_, (entry, _))| entry));
    }

    fn kept_from(&self, source: SourceId) -> Option<u64> {
        let own =
            self.entries.range((source, String::new())..).take_while(|((other, _), _)| *other == source);
        own.map(|(_, (entry, _))| entry.offset).min()
    }
}
