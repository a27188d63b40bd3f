//! Recognises that a span event reports an exception that is counted already.

use base::unit::{MS_NS, SECOND_NS};
use model::span::TraceId;
use std::collections::BTreeMap;

/// Occurrences that are remembered.
pub const ENTRIES_MAX: usize = 300_000;
/// Approximate memory of one.
const ENTRY_BYTES: usize = 96;
/// Time within which an exception passes through the nested spans that record it.
const PROPAGATION_NS: i64 = 100 * MS_NS;
/// Greatest distance between an event and its log line, if the line has no trace id.
const UNTRACED_NS: i64 = SECOND_NS;
/// Occurrences of one trace that are compared with an event.
const COMPARED_MAX: usize = 64;

/// Trace, group and time. Log lines without a trace have the trace id zero.
type Key = (TraceId, u64, i64);

/// A log line that reports the same exception as an event.
pub struct LoggedError {
    pub group: u64,
    pub ts_ns: i64,
    pub has_trace: bool,
}

/// Log lines must be added before the events.
#[derive(Default)]
pub struct Pairing {
    /// Numbers of lines that no event has claimed yet.
    lines: BTreeMap<Key, u32>,
    events: BTreeMap<Key, u32>,
    pub has_overflowed: bool,
}

impl Pairing {
    pub fn held_bytes(&self) -> usize {
        (self.lines.len() + self.events.len()) * ENTRY_BYTES
    }

    fn has_room(&mut self) -> bool {
        let has_room = self.lines.len() + self.events.len() < ENTRIES_MAX;
        self.has_overflowed |= !has_room;
        has_room
    }

    pub fn add_line(&mut self, trace: Option<TraceId>, group: u64, ts_ns: i64) {
        if self.has_room() {
            *self.lines.entry((trace.unwrap_or_default(), group, ts_ns)).or_default() += 1;
        }
    }

    /// Adds an event. Returns `false` if another span of the trace has recorded the same exception.
    pub fn add_event(&mut self, trace: TraceId, group: u64, ts_ns: i64) -> bool {
        let is_first = self.events.range(around(trace, group, ts_ns, PROPAGATION_NS)).next().is_none();
        if is_first && self.has_room() {
            self.events.insert((trace, group, ts_ns), 1);
        }
        is_first
    }

    /// Claims the line of an event: one of the same trace whose group is the same or `is_similar`, or else one without a trace
    /// of the same group or of one of the `twins`, which are the same error with other labels.
    pub fn take_line(
        &mut self,
        trace: TraceId,
        group: u64,
        ts_ns: i64,
        twins: impl Iterator<Item = u64> + Clone,
        is_similar: &dyn Fn(u64) -> bool,
    ) -> Option<LoggedError> {
        let in_trace =
            || self.lines.range((trace, 0, i64::MIN)..=(trace, u64::MAX, i64::MAX)).take(COMPARED_MAX);
        let groups = || [group].into_iter().chain(twins.clone());
        let traced = |group| self.lines.range((trace, group, i64::MIN)..=(trace, group, i64::MAX)).next();
        let untraced = |group| self.lines.range(around(TraceId::default(), group, ts_ns, UNTRACED_NS)).next();
        let (key, _) = (groups().find_map(traced))
            .or_else(|| in_trace().find(|(key, _)| is_similar(key.1)))
            .or_else(|| groups().find_map(untraced))?;
        let key = *key;
        if let Some(count) = self.lines.remove(&key).filter(|count| *count > 1) {
            self.lines.insert(key, count - 1);
        }
        Some(LoggedError { group: key.1, ts_ns: key.2, has_trace: key.0 != TraceId::default() })
    }
}

fn around(trace: TraceId, group: u64, ts_ns: i64, distance_ns: i64) -> std::ops::RangeInclusive<Key> {
    (trace, group, ts_ns.saturating_sub(distance_ns))..=(trace, group, ts_ns.saturating_add(distance_ns))
}
