//! Groups log lines that differ only in words with digits, so that only the first line of each group is
//! parsed.
//!
//! `Variants::add` hashes the shape of a line, which is its text without such words. Each `Variant` keeps the
//! meaning of its first line, and collects the steps, example traces and instances of all its lines.

use super::access::AccessLine;
use super::meaning::{Meaning, is_slow_statement};
use super::writer::Writer;
use crate::examples::Examples;
use diagnosis::observations::Level;
use hashbrown::HashMap;
use model::RowRef;
use query_shared::join::trace_id;

/// Only this many bytes at each end of a log line or stack trace are compared. The end matters because Python
/// prints the error last.
const COMPARED_BYTES: usize = 4_000;
/// Bytes of a [`Variant`] besides its text.
const VARIANT_BYTES: usize = 600;

/// A log line with its instance, time step and level.
pub struct Line<'a> {
    pub row: RowRef<'a>,
    /// Empty if it is unknown.
    pub instance: &'a str,
    pub step: usize,
    pub level: Level,
}

impl Line<'_> {
    pub fn request(&self) -> Option<AccessLine> {
        AccessLine::parse(self.row.body, self.row.metadata)
    }
}

pub struct Variant {
    pub meaning: Meaning,
    /// Whether its lines describe requests.
    pub is_request: bool,
    /// Whether they say nothing else, so that they are no errors or warnings whatever their stored level.
    pub is_plain_request: bool,
    /// Step of each line.
    pub steps: Vec<u16>,
    pub traces: Examples,
    pub writer: Writer,
}

#[derive(Default)]
pub struct Variants {
    by_shape: HashMap<u64, Variant>,
    /// Estimated memory of all variants.
    pub bytes: usize,
}

fn push_shape(buffer: &mut Vec<u8>, text: &[u8]) {
    let (start, rest) = text.split_at(text.len().min(COMPARED_BYTES));
    exceptions::push_shape(buffer, start);
    exceptions::push_shape(buffer, &rest[rest.len().saturating_sub(COMPARED_BYTES)..]);
}

impl Variants {
    pub fn iter(&self) -> impl Iterator<Item = &Variant> {
        self.by_shape.values()
    }

    /// Adds a line, with its `request` if that has been read, and returns the bytes that it takes.
    pub fn add(&mut self, line: &Line<'_>, request: Option<&AccessLine>, buffer: &mut Vec<u8>) -> usize {
        let row = &line.row;
        buffer.clear();
        push_shape(buffer, row.body);
        if line.level == Level::Info {
            // Values such as dates differ in their separators. The pattern miner would mix such variants with other statements.
            buffer.retain(|byte| !byte.is_ascii() || byte.is_ascii_alphanumeric());
        }
        // The shape omits numbers, so the key also needs the facts that depend on them: the outcome of the
        // request (0 for none), and whether a statement was slow.
        buffer
            .extend([request.map_or(0, |one| one.outcome as u8 + 1), u8::from(is_slow_statement(row.body))]);
        let of_exception = row.metadata.iter().filter(|(name, _)| exceptions::describes_error(name));
        of_exception.for_each(|(_, value)| push_shape(buffer, value.as_bytes()));
        let mut bytes = 2 * size_of::<u16>();
        let variant = self.by_shape.entry(model::stream::fingerprint(buffer)).or_insert_with(|| {
            let text = String::from_utf8_lossy(row.body);
            let request = request.cloned().or_else(|| line.request());
            let meaning = Meaning::of_line(&text, row.metadata, line.level, request.as_ref());
            let is_request = request.is_some();
            let is_plain_request = is_request && meaning.filters.is_none();
            bytes += VARIANT_BYTES + meaning.message.text.capacity();
            let (steps, traces, writer) = Default::default();
            Variant { meaning, is_request, is_plain_request, steps, traces, writer }
        });
        variant.steps.push(line.step as u16);
        variant.writer.add(line.instance);
        let trace_id = || {
            let labelled =
                trace_id::LABELS.iter().find_map(|name| trace_id::parse(row.metadata.get(name)?.as_bytes()));
            labelled.or_else(|| trace_id::find(row.body)).map(u128::from_be_bytes)
        };
        bytes += variant.traces.add(row.ts_ns, trace_id);
        self.bytes += bytes;
        bytes
    }
}
