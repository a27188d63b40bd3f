//! Passes a piece of a file through the stages and to the outbox, and counts it in the status.

use super::lines::FileLines;
use super::records::FileRecords;
use super::{FileFollower, FileLabels, OpenFile};
use crate::entry::Entry;
use crate::outbox::Delivery;
use crate::stage::LineAge;
use std::time::Instant;

/// The result of passing a piece of a file through the stages.
#[derive(Default)]
struct Batch {
    entries: Vec<Entry>,
    lines: u64,
    bytes: u64,
    split_lines: u64,
    /// Lines of a container's stream that a rule drops. They are not among `lines`.
    dropped_lines: usize,
}

impl FileFollower {
    /// Passes the complete lines of `text` through the stages and to the outbox. Returns `false` if no line
    /// is ready, because the file must first grow or stay idle for a while.
    pub(super) async fn process(
        &mut self,
        labels: &FileLabels,
        file: &mut OpenFile,
        text: &[u8],
        is_final: bool,
    ) -> bool {
        let now_ns = self.job.clock.now_ns();
        let start = file.reader.offset();
        let batch = match self.targets.filelog() {
            Some(_) => self.process_records(labels, file, text, is_final, now_ns),
            None => self.process_lines(labels, file, text, is_final, now_ns),
        };
        let Some(mut batch) = batch else { return false };
        self.space(&file.path, &mut batch.entries);
        let pause = self.job.pipeline.lock().take_pause();
        file.changed = Instant::now();
        file.is_new &= file.reader.offset() == start;
        file.lag_bytes = file.reader.lag_bytes();
        let name = file.path.to_string_lossy();
        self.job.note_lines(&name, batch.lines, batch.bytes, now_ns, file.lag_bytes);
        self.job.note_split(&name, batch.split_lines);
        self.job.note_left_out(&name, batch.dropped_lines);
        let positions = self.new_position(file).into_iter().collect();
        self.job.deliver(Delivery { entries: batch.entries, positions, ..Delivery::default() }).await;
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
        true
    }

    fn process_lines(
        &mut self,
        labels: &FileLabels,
        file: &mut OpenFile,
        text: &[u8],
        is_final: bool,
        now_ns: i64,
    ) -> Option<Batch> {
        let state = file.lines.get_or_insert_with(|| FileLines::new(self.line_rules, &file.reader));
        let taken = state.take(&file.path, &mut file.reader, text, is_final, now_ns)?;
        let mut batch = Batch {
            entries: Vec::with_capacity(taken.lines.len()),
            lines: taken.lines.len() as u64,
            bytes: taken.lines.iter().map(|(_, line)| line.len() as u64).sum(),
            split_lines: taken.split,
            dropped_lines: 0,
        };
        file.copies = file.copies.max(labels.copies().count() as u64);
        let mut old = taken.lines;
        let live = old.split_off(old.partition_point(|(offset, _)| *offset < file.old_bytes));
        let mut pipeline = self.job.stages_for(&file.path.to_string_lossy());
        for (lines, age) in [(old, LineAge::Old), (live, LineAge::Live)] {
            let texts: Vec<&str> = lines.iter().map(|(_, line)| line.as_str()).collect();
            if !texts.is_empty() {
                file.sources().for_each(|source| pipeline.learn(source, &texts, age));
            }
            for (offset, line) in lines {
                self.last_ns = now_ns.max(self.last_ns.saturating_add(1));
                for (labels, source) in labels.copies().zip(file.sources().skip(1)) {
                    let copy = Entry { source, offset, ..Entry::new(self.last_ns, line.clone(), labels) };
                    pipeline.process(copy, &mut batch.entries);
                }
                let Some(labels) = labels.of(&line) else {
                    (batch.lines, batch.dropped_lines) = (batch.lines - 1, batch.dropped_lines + 1);
                    continue;
                };
                let mut entry = Entry::new(self.last_ns, line, labels);
                (entry.source, entry.offset) = (file.source, offset);
                pipeline.process(entry, &mut batch.entries);
            }
        }
        Some(batch)
    }

    fn process_records(
        &mut self,
        labels: &FileLabels,
        file: &mut OpenFile,
        text: &[u8],
        is_final: bool,
        now_ns: i64,
    ) -> Option<Batch> {
        let filelog = self.targets.filelog()?;
        let state =
            file.records.get_or_insert_with(|| FileRecords::new(filelog, &file.path, &file.reader, now_ns));
        let start = file.reader.offset();
        let records = state.take(filelog, &mut file.reader, text, is_final, now_ns)?;
        let lines = records.len() as u64;
        let bytes = file.reader.offset() - start;
        let mut pipeline = self.job.stages_for(&file.path.to_string_lossy());
        let labels = labels.of("").cloned().unwrap_or_default();
        let mut entries = Vec::with_capacity(records.len());
        for (offset, record) in records {
            self.last_ns = now_ns.max(self.last_ns.saturating_add(1));
            let mut entry = Entry::new(self.last_ns, String::new(), &labels);
            (entry.source, entry.offset, entry.record) = (file.source, offset, Some(record));
            pipeline.process(entry, &mut entries);
        }
        Some(Batch { entries, lines, bytes, ..Batch::default() })
    }
}
