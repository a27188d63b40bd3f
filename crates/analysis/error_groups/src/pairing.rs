//! Recognises that a span event reports an exception that is counted already.

use base::unit::{MS_NS, SECOND_NS};
use model::SpanRef;
use model::span::{SpanId, TraceId};
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_64;

/// Log lines and events that are remembered.
pub const ENTRIES_MAX: usize = 300_000;
/// Approximate memory of a log line, and of an event.
const LINE_BYTES: usize = 96;
const EVENT_BYTES: usize = 192;
/// Time within which an exception passes through the nested spans that record it.
const PROPAGATION_NS: i64 = 100 * MS_NS;
/// Time by which a span may seem to exceed the span around it. Node's SDK rounds the start of each span to a millisecond.
const ROUNDING_NS: i64 = MS_NS;
/// Greatest distance between an event and its log line, if the line has no trace id.
const UNTRACED_NS: i64 = SECOND_NS;
/// Log lines of one trace, and events on each side of it, that are compared with an event.
const COMPARED_MAX: usize = 64;

/// Trace, group and time. Log lines without a trace have the trace id zero.
type Key = (TraceId, u64, i64);

/// A log line that reports the same exception as an event.
pub struct LoggedError {
    pub group: u64,
    pub ts_ns: i64,
    pub has_trace: bool,
}

/// An exception event, with the facts that tell how its span is related to others.
#[derive(Clone, Copy)]
pub struct Recording {
    span: SpanId,
    parent: SpanId,
    name_hash: u64,
    pub start_ns: i64,
    end_ns: i64,
    message_hash: u64,
}

impl Recording {
    pub fn new(span: SpanRef<'_>, message: &str) -> Self {
        Self {
            span: span.id(),
            parent: span.parent_id(),
            name_hash: xxh3_64(span.name().as_bytes()),
            start_ns: span.start_ns(),
            end_ns: span.end_ns(),
            message_hash: xxh3_64(message.as_bytes()),
        }
    }

    /// Whether one span has recorded the same exception twice, or was read twice.
    fn repeats(&self, other: &Self) -> bool {
        self.span == other.span && self.message_hash == other.message_hash
    }

    fn is_parent_or_child_of(&self, other: &Self) -> bool {
        self.parent == other.span || other.parent == self.span
    }

    fn encloses(&self, other: &Self) -> bool {
        self.start_ns <= other.start_ns.saturating_add(ROUNDING_NS)
            && other.end_ns <= self.end_ns.saturating_add(ROUNDING_NS)
    }

    /// Whether one span may be an ancestor of the other. The spans between them are not known, so their times decide.
    fn may_nest_with(&self, other: &Self) -> bool {
        let are_siblings = self.parent == other.parent && self.parent != SpanId::default();
        let is_enclosed = self.encloses(other) || other.encloses(self);
        self.span != other.span && !are_siblings && (self.is_parent_or_child_of(other) || is_enclosed)
    }
}

/// A remembered event. Events with the same `occurrence` record one exception.
struct CountedEvent {
    recording: Recording,
    occurrence: usize,
}

/// Log lines must be added before the events.
#[derive(Default)]
pub struct Pairing {
    /// Numbers of lines that no event has claimed yet.
    lines: BTreeMap<Key, u32>,
    /// The number in the key tells events of the same time apart.
    events: BTreeMap<(Key, usize), CountedEvent>,
    pub has_overflowed: bool,
}

impl Pairing {
    pub fn held_bytes(&self) -> usize {
        self.lines.len() * LINE_BYTES + self.events.len() * EVENT_BYTES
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

    /// Adds an event. Returns `false` if its exception was recorded before, by its own span or by one that nests with it.
    pub fn add_event(&mut self, trace: TraceId, group: u64, ts_ns: i64, recording: Recording) -> bool {
        let key = (trace, group, ts_ns);
        let neighbours = self.events_around(key);
        if neighbours.iter().any(|event| recording.repeats(&event.recording)) {
            return false;
        }
        let known = occurrence_of(&recording, &neighbours);
        if self.has_room() {
            let number = self.events.len();
            self.events
                .insert((key, number), CountedEvent { recording, occurrence: known.unwrap_or(number) });
        }
        known.is_none()
    }

    /// The nearest events of the same trace and group, on both sides of `key`.
    fn events_around(&self, key: Key) -> Vec<&CountedEvent> {
        let (first, last) = around(key, PROPAGATION_NS);
        let earlier = self.events.range((first, 0)..(key, 0)).rev().take(COMPARED_MAX);
        let later = self.events.range((key, 0)..=(last, usize::MAX)).take(COMPARED_MAX);
        earlier.chain(later).map(|(_, event)| event).collect()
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
        let key = (groups().find_map(traced))
            .or_else(|| in_trace().find(|(key, _)| is_similar(key.1)))
            .map(|(key, _)| *key)
            .or_else(|| groups().find_map(|group| self.nearest_untraced_line(group, ts_ns)))?;
        if let Some(count) = self.lines.remove(&key).filter(|count| *count > 1) {
            self.lines.insert(key, count - 1);
        }
        Some(LoggedError { group: key.1, ts_ns: key.2, has_trace: key.0 != TraceId::default() })
    }

    fn nearest_untraced_line(&self, group: u64, ts_ns: i64) -> Option<Key> {
        let key = (TraceId::default(), group, ts_ns);
        let (first, last) = around(key, UNTRACED_NS);
        let earlier = self.lines.range(first..key).next_back();
        let later = self.lines.range(key..=last).next();
        later.into_iter().chain(earlier).map(|(key, _)| *key).min_by_key(|key| key.2.abs_diff(ts_ns))
    }
}

/// The occurrence among `neighbours` whose exception has also passed through the span of `recording`. Messages are not compared,
/// because an outer span may record the exception inside a wrapper.
fn occurrence_of(recording: &Recording, neighbours: &[&CountedEvent]) -> Option<usize> {
    // An exception passes along one path of the trace, so a single span beside that path rules its occurrence out.
    let beside = neighbours.iter().filter(|event| !recording.may_nest_with(&event.recording));
    let ruled_out = Vec::from_iter(beside.map(|event| event.occurrence));
    let candidates = || neighbours.iter().filter(|event| !ruled_out.contains(&event.occurrence));
    let adjacent = candidates().find(|event| recording.is_parent_or_child_of(&event.recording));
    // Overlapping spans of the same name are more often parallel calls than a recursion.
    let distant = || candidates().find(|event| event.recording.name_hash != recording.name_hash);
    adjacent.or_else(distant).map(|event| event.occurrence)
}

/// The first and the last key within `distance_ns` of a key.
fn around((trace, group, ts_ns): Key, distance_ns: i64) -> (Key, Key) {
    ((trace, group, ts_ns.saturating_sub(distance_ns)), (trace, group, ts_ns.saturating_add(distance_ns)))
}
