//! Reads files into chunks of lines.

use super::exported::ExportedLine;
use super::service::with_service;
use crate::commands::input::{StopFlag, StoppableInput};
use crate::commands::push::with_filename;
use crate::commands::upload::Chunk;
use base::Result;
use logfile::time::Survey;
use logfile::{Assumption, Encoding, Entry, EntryReader, LogText, SkippedText, TimeSettings, survey_file};
use model::Labels;
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use tokio::sync::mpsc;

/// Amount of text that is collected before a chunk is sent.
const CHUNK_BYTES: usize = 1 << 20;
/// Chunks normally end where the timestamp changes. If more than this many bytes share one timestamp, the chunk is split anyway.
const SPLIT_BYTES: usize = 8 << 20;
/// Streams of exported lines that are collected at the same time.
const OPEN_STREAMS_MAX: usize = 1000;

/// How files are read.
pub struct SourceSettings {
    /// Labels of all lines.
    pub labels: Labels,
    /// Whether the user specified `labels`. If not, exported lines keep only their own labels.
    pub has_labels: bool,
    /// Whether the user's labels name the service. If not, the path of each file does.
    pub has_service: bool,
    /// Encoding of the text; `None` to detect it.
    pub encoding: Option<Encoding>,
    /// How timestamps are interpreted.
    pub times: TimeSettings,
    /// Whether the user specified a time zone.
    pub has_zone: bool,
}

/// Facts about the files that were read.
#[derive(Debug, Default)]
pub struct ReadSummary {
    /// Number of texts, that is files and members of archives.
    pub texts: usize,
    /// Time of the oldest and of the newest line.
    pub range_ns: Option<(i64, i64)>,
    /// Labels of the only stream, or those that all files have in common.
    pub labels: Labels,
    /// Texts whose lines have no times.
    pub untimed: Vec<String>,
    /// Assumptions made for ambiguous timestamps, each with the names of the affected files.
    pub assumptions: Vec<(Assumption, Vec<String>)>,
    /// Texts in a legacy encoding, with its name.
    pub legacy: Vec<(String, &'static str)>,
    /// Files in folders and archives that have no lines.
    pub skipped: Vec<SkippedText>,
    /// Files that could not be read.
    pub errors: Vec<String>,
}

/// Reads files and sends their lines in chunks.
pub struct FileSource {
    settings: SourceSettings,
    read_bytes: Arc<AtomicU64>,
    chunks: mpsc::Sender<Chunk>,
    summary: ReadSummary,
    stop: StopFlag,
}

impl FileSource {
    /// A source that adds to `read_bytes` and sends to `chunks` until `stop` is set.
    pub fn new(
        settings: SourceSettings,
        read_bytes: Arc<AtomicU64>,
        chunks: mpsc::Sender<Chunk>,
        stop: StopFlag,
    ) -> Self {
        Self { settings, read_bytes, chunks, summary: ReadSummary::default(), stop }
    }

    /// Reads all files. An error in one file does not stop the others from being read.
    pub fn read_all(mut self, files: &[PathBuf]) -> ReadSummary {
        for path in files {
            let is_only = files.len() == 1;
            match self.read_file(path) {
                // It is an error if the only file that the user has named is skipped as a whole.
                Ok(skipped)
                    if is_only && skipped.first().is_some_and(|skipped| Path::new(&skipped.name) == path) =>
                {
                    self.summary.errors.extend(
                        skipped.iter().map(|skipped| format!("{} is {}", skipped.name, skipped.reason)),
                    );
                }
                Ok(skipped) => self.summary.skipped.extend(skipped),
                Err(error) => self.summary.errors.push(error.to_string()),
            }
        }
        if self.summary.texts != 1 || self.summary.labels.is_empty() {
            self.summary.labels = self.settings.labels;
        }
        self.summary
    }

    fn read_file(&mut self, path: &Path) -> Result<Vec<SkippedText>> {
        let encoding = self.settings.encoding;
        if path == Path::new("-") {
            let input = StoppableInput::new(std::io::stdin(), self.stop.clone());
            return logfile::open_stream("-", encoding, input, &mut |text| {
                self.read_text(text, true, || None)
            });
        }
        let mut surveys: Option<HashMap<String, Survey>> = None;
        let read_bytes = self.read_bytes.clone();
        logfile::open(path, encoding, &read_bytes, &mut |text| {
            let name = text.name.clone();
            let survey = || surveys.get_or_insert_with(|| survey_file(path, encoding)).remove(&name);
            self.read_text(text, false, survey)
        })
    }

    /// Reads one file or archive member, and sends its lines. `is_live` is set for standard input, whose
    /// lines are sent as soon as a read would block.
    fn read_text(
        &mut self,
        mut text: LogText<'_>,
        is_live: bool,
        survey: impl FnOnce() -> Option<Survey>,
    ) -> Result<()> {
        self.summary.texts += 1;
        if ExportedLine::is_in(text.lines.peek(1, is_live)?) {
            return self.read_exported(text);
        }
        let name = text.name.clone();
        let mut reader = EntryReader::new(text, &self.settings.times, is_live, survey)?;
        let labels = with_filename(&self.settings.labels, &name);
        let stream = if self.settings.has_service { labels.clone() } else { with_service(&labels, &name) };
        let mut chunk = Chunk::new(stream);
        let mut entry = Entry::default();
        let mut result = Ok(());
        let mut has_lines = false;
        // A pipe ignores the flag here, because its reader ends by itself once the pending input has been read.
        while is_live || !self.stop.is_set() {
            match reader.next(&mut entry) {
                Ok(true) => {}
                Ok(false) => break,
                Err(error) => {
                    result = Err(error);
                    break;
                }
            }
            let bytes = chunk.text_bytes();
            let is_within_time = chunk.last_ns() == Some(entry.ts_ns);
            let full = match bytes {
                _ if bytes >= SPLIT_BYTES && is_within_time => Some(chunk.take_within_time()),
                _ if bytes >= CHUNK_BYTES && !is_within_time => Some(chunk.take()),
                _ => None,
            };
            if full.is_some_and(|full| !self.send(full)) {
                return Ok(());
            }
            has_lines = true;
            self.count_time(entry.ts_ns);
            chunk.add(entry.ts_ns, &entry.text, None);
            if is_live && reader.would_wait() && !self.send(chunk.take_within_time()) {
                return Ok(());
            }
        }
        self.send(chunk);
        if !reader.has_times() && has_lines {
            self.summary.untimed.push(name.clone());
        }
        for assumption in reader.assumptions() {
            self.note_assumption(assumption, &name);
        }
        if let Some(encoding) = reader.legacy_encoding() {
            self.summary.legacy.push((name, encoding.name()));
        }
        self.summary.labels = labels;
        result
    }

    /// Reads lines that `trefoil query -o jsonl` has printed.
    fn read_exported(&mut self, mut text: LogText<'_>) -> Result<()> {
        let mut streams: HashMap<Labels, Chunk> = HashMap::new();
        let mut bytes = 0;
        let mut number = 0u64;
        let added = self.settings.has_labels.then(|| self.settings.labels.clone());
        while let Some(line) = text.lines.next_line()? {
            number += 1;
            if line.is_empty() {
                continue;
            }
            let line = ExportedLine::parse(line)
                .map_err(|error| base::Error::invalid(format!("{}, line {number}: {error}", text.name)))?;
            let labels = line.stream_labels(added.as_ref());
            self.count_time(line.ts_ns);
            bytes += line.text.len();
            self.summary.labels = labels.clone();
            let chunk = streams.entry(labels).or_insert_with_key(|labels| Chunk::new(labels.clone()));
            chunk.add(line.ts_ns, line.text.as_bytes(), line.metadata());
            if bytes >= CHUNK_BYTES || streams.len() > OPEN_STREAMS_MAX || !text.lines.has_line() {
                bytes = 0;
                for (_, chunk) in streams.drain() {
                    if !self.send(chunk) {
                        return Ok(());
                    }
                }
            }
        }
        Ok(())
    }

    fn note_assumption(&mut self, assumption: Assumption, name: &str) {
        // A note that a time format is always read as UTC is useful only if the user has named a zone.
        if assumption == Assumption::FormatInUtc && !self.settings.has_zone {
            return;
        }
        let assumptions = &mut self.summary.assumptions;
        match assumptions.iter_mut().find(|(known, _)| *known == assumption) {
            Some((_, names)) => names.push(name.to_owned()),
            None => assumptions.push((assumption, vec![name.to_owned()])),
        }
    }

    fn count_time(&mut self, ts_ns: i64) {
        let (first, last) = self.summary.range_ns.unwrap_or((ts_ns, ts_ns));
        self.summary.range_ns = Some((first.min(ts_ns), last.max(ts_ns)));
    }

    /// Sends a chunk to the uploader. Returns `false` if the upload has failed; the uploader reports that error itself.
    fn send(&self, chunk: Chunk) -> bool {
        chunk.is_empty() || self.chunks.blocking_send(chunk).is_ok()
    }
}
