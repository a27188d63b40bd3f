//! Entries of a log: a line with its time, and the lines that continue it.

use crate::encoding::Encoding;
use crate::lines::{LINE_BYTES_MAX, LineReader};
use crate::open::{LogText, open};
use crate::records::{Record, Records};
use crate::spacing::FileSpacer;
use crate::time::{Assumption, LineTimes, Survey, TimeSettings};
use base::{Error, Result};
use logline::continuation::looks_like_continuation;
use logline::joining::{Part, Relation};
use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Entry {
    /// Unix nanoseconds.
    pub ts_ns: i64,
    /// Lines, joined by `\n`.
    pub text: Vec<u8>,
}

/// Reads the entries of a text.
pub struct EntryReader<'a> {
    records: Records<'a>,
    /// Whether entries are returned as soon as a pipe has them.
    is_live: bool,
    times: LineTimes,
    /// The last timestamp that a line had. Initially it is the first timestamp of the text, which the lines before it inherit.
    last_ns: i64,
    spacer: FileSpacer,
    /// First line of the next entry, if it was read.
    next: Entry,
    has_next: bool,
    /// A read error, deferred until the entry before it has been returned.
    error: Option<Error>,
}

/// Surveys the timestamps of every text in the file at `path`. The result is keyed by the name of the text. If the file is damaged, the
/// survey stops at the damage.
pub fn survey_file(path: &Path, encoding: Option<Encoding>) -> HashMap<String, Survey> {
    let mut surveys = HashMap::new();
    let _ = open(path, encoding, &Arc::default(), &mut |text| {
        surveys.insert(text.name.clone(), survey(text.lines));
        Ok(())
    });
    surveys
}

fn survey(lines: LineReader<'_>) -> Survey {
    let mut survey = Survey::default();
    let Ok(mut records) = Records::new(lines, false) else { return survey };
    let sample = records.sample(false).unwrap_or_default();
    let (finder, _) = LineTimes::learn_places(sample.iter().map(Vec::as_slice));
    while let Ok(Some(record)) = records.next() {
        if let Some(time) = finder.find(record.time_text) {
            survey.add(&time);
        }
    }
    survey
}

impl<'a> EntryReader<'a> {
    /// Creates a reader for the entries of `text`. If the first lines leave their times ambiguous, `survey_all` is called to
    /// survey the whole text. If it returns `None`, as for a pipe, each line gets the newest possible time. With `is_live`, lines
    /// are returned as soon as a pipe delivers them.
    ///
    /// # Errors
    /// Errors of the input.
    pub fn new(
        text: LogText<'a>,
        settings: &TimeSettings,
        is_live: bool,
        survey_all: impl FnOnce() -> Option<Survey>,
    ) -> Result<Self> {
        let LogText { modified_ns, lines, .. } = text;
        let mut records = Records::new(lines, is_live)?;
        let mut settings = settings.clone();
        settings.latest_ns = modified_ns.unwrap_or(settings.latest_ns).min(settings.latest_ns);
        let sample = records.sample(is_live)?;
        let times = LineTimes::learn(sample.iter().map(Vec::as_slice), &settings, survey_all);
        let mut first = times.clone();
        let first_time = sample.iter().find_map(|record| first.time_of(record));
        let last_ns = first_time.map_or(settings.latest_ns, |(_, ts_ns)| ts_ns);
        Ok(Self {
            records,
            is_live,
            times,
            last_ns,
            spacer: FileSpacer::default(),
            next: Entry::default(),
            has_next: false,
            error: None,
        })
    }

    /// Whether lines have times of their own.
    pub fn has_times(&self) -> bool {
        self.times.has_times()
    }

    /// The assumptions made to interpret ambiguous timestamps.
    pub fn assumptions(&self) -> Vec<Assumption> {
        self.times.assumptions()
    }

    /// The legacy encoding that the text is in.
    pub fn legacy_encoding(&self) -> Option<Encoding> {
        self.records.legacy_encoding()
    }

    /// Whether the next entry has to wait for more input.
    pub fn would_wait(&self) -> bool {
        !self.has_next && !self.records.has_next()
    }

    /// Writes the next entry to `entry`. Returns `false` at the end.
    ///
    /// # Errors
    /// Errors of the input, after the entries before them.
    pub fn next(&mut self, entry: &mut Entry) -> Result<bool> {
        if !self.has_next {
            self.read_line(None);
        }
        if !std::mem::take(&mut self.has_next) {
            return self.error.take().map_or(Ok(false), Err);
        }
        std::mem::swap(entry, &mut self.next);
        let mut part = Part::of_first(&entry.text);
        // Waiting for a continuation would hold back the newest entry of a pipe.
        while (!self.is_live || self.records.has_next()) && self.error.is_none() && !self.has_next {
            if !self.read_line(Some((&mut *entry, &mut part))) {
                break;
            }
        }
        while entry.text.ends_with(b"\n") {
            entry.text.pop();
        }
        entry.ts_ns = self.spacer.next(entry.ts_ns, &entry.text);
        Ok(true)
    }

    /// Reads one line. `current` is the entry that is being built, with the `Part` in which it ends. If the
    /// line continues that entry, it is appended. Otherwise it begins the next entry. Returns `false` at the
    /// end of the input or on an error.
    fn read_line(&mut self, current: Option<(&mut Entry, &mut Part)>) -> bool {
        let is_table = self.records.is_table();
        let Record { text: line, time_text } = match self.records.next() {
            Ok(Some(record)) => record,
            Ok(None) => return false,
            Err(error) => {
                self.error = Some(error);
                return false;
            }
        };
        // A line in a second format has its time where that format puts it.
        let time = self.times.time_of(time_text).or_else(|| self.times.time_in_format(time_text));
        let time = time.map(|(_, ts_ns)| ts_ns);
        if let Some((entry, part)) = current
            && entry.text.len() + line.len() < LINE_BYTES_MAX
            && (line.is_empty()
                || (!is_table && continues(&self.times, &entry.text, *part, line, time.is_some())))
        {
            *part = part.after(line);
            entry.text.push(b'\n');
            entry.text.extend_from_slice(line);
            return true;
        }
        self.last_ns = match time {
            Some(ts_ns) => ts_ns,
            None if self.times.has_times() => self.last_ns,
            // Distinct timestamps preserve the order of the lines, however they are sent.
            None => self.last_ns.saturating_add(1),
        };
        self.next.ts_ns = self.last_ns;
        self.next.text.clear();
        self.next.text.extend_from_slice(line);
        self.has_next = true;
        true
    }
}

/// Whether `line` continues `entry`, which ends in `part`. Unlike a live log, a complete file can show that every entry has a timestamp. In
/// that case, any line without a header is a continuation.
fn continues(times: &LineTimes, entry: &[u8], part: Part, line: &[u8], has_time: bool) -> bool {
    if times.is_directive(line) || times.is_directive(entry) {
        return false;
    }
    match part.relation(entry, line) {
        Relation::RepeatsHeader => true,
        Relation::Continues => !has_time,
        Relation::Unknown => {
            !has_time && (times.is_regular() || (times.has_times() && looks_like_continuation(line)))
        }
        Relation::Begins => false,
    }
}

#[cfg(test)]
mod tests;
