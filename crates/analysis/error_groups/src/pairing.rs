//! Recognises that a span event reports an exception that is already counted.
//!
//! One exception is often reported several times: in a log line, and by each span that it propagates through.
//! `Pairing::add_event` links an event to nearby events of the same trace whose spans nest with its own, and
//! they share one `Tally`. `Pairing::take_line` finds the log line of an event, and removes it so that no
//! other event can claim it.

use crate::context::Context;
use base::unit::{MS_NS, SECOND_NS};
use exceptions::Language;
use model::SpanRef;
use model::span::{SpanId, TraceId};
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// Maximum number of log lines and events that are remembered.
pub const ENTRIES_MAX: usize = 300_000;
/// Approximate memory of a log line, of an event, and of the value of a field without its text.
const LINE_BYTES: usize = 160;
const EVENT_BYTES: usize = 192;
const VALUE_BYTES: usize = 48;
/// Time within which an exception passes through the nested spans that record it.
const PROPAGATION_NS: i64 = 100 * MS_NS;
/// Time by which a span may seem to exceed the span around it. Node's SDK rounds the start of each span to a millisecond.
const ROUNDING_NS: i64 = MS_NS;
/// Greatest distance between an event and its log line, if the line has no trace id.
const UNTRACED_NS: i64 = SECOND_NS;
/// Maximum number of log lines in one trace, and of events on each side, that are compared with an event.
const COMPARED_MAX: usize = 64;

/// Trace, group and time. Log lines without a trace have the trace id zero.
type Key = (TraceId, u64, i64);

/// A log line that reports the same exception as an event.
pub struct LoggedError {
    pub group: u64,
    pub ts_ns: i64,
    pub has_trace: bool,
    pub fields: Fields,
}

/// The user, version and instance that the reports of an occurrence name. Unknown values are empty.
#[derive(Clone)]
pub struct Fields([Arc<str>; 3]);

impl Fields {
    /// Fills the unknown values from `other`.
    pub fn or(&self, other: &Self) -> Self {
        Self(std::array::from_fn(|at| {
            Arc::clone(if self.0[at].is_empty() { &other.0[at] } else { &self.0[at] })
        }))
    }

    pub fn context<'a>(&'a self, trace: &'a str) -> Context<'a> {
        let [user, version, instance] = &self.0;
        Context { user, version, instance, trace }
    }
}

/// Where and how an occurrence is counted.
#[derive(Clone)]
pub struct Tally {
    pub group: u64,
    pub ts_ns: i64,
    /// False if another slice counts it.
    pub is_counted: bool,
    /// The length of the stack trace that decided the group. An event with a longer stack trace decides the group again.
    pub stack_bytes: usize,
    pub fields: Fields,
}

/// Whether a runtime prints only the frames that an exception has passed so far, so that each span may give it another group.
pub fn has_growing_stack(language: Option<Language>) -> bool {
    matches!(language, Some(Language::Python | Language::Dotnet))
}

/// The keys under which other events of the same exception find an event.
pub struct EventKeys {
    pub trace: TraceId,
    pub group: u64,
    /// A hash of the service, type and message. It is set only if events that agree in these may still fall into different groups.
    pub text_hash: Option<u64>,
    pub ts_ns: i64,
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

    pub fn of_decoded(span: &model::span::Span, message: &str) -> Self {
        Self {
            span: span.span_id,
            parent: span.parent_id,
            name_hash: xxh3_64(span.name.as_bytes()),
            start_ns: span.start_ns,
            end_ns: span.start_ns.saturating_add(span.duration_ns),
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

/// A remembered event. `occurrence` is the index of a tally, and events with the same index record the same exception.
struct CountedEvent {
    recording: Recording,
    occurrence: usize,
}

/// Pairs the log lines and span events that report the same exception. Log lines must be added before the events.
#[derive(Default)]
pub struct Pairing {
    /// The lines that no event has claimed yet. The number in the key distinguishes entries with the same time.
    lines: BTreeMap<(Key, usize), Fields>,
    events: BTreeMap<(Key, usize), CountedEvent>,
    tallies: Vec<Tally>,
    /// The distinct values of all fields.
    values: HashSet<Arc<str>>,
    value_bytes: usize,
    /// Whether the owner bounds the memory, so that [`ENTRIES_MAX`] does not apply.
    is_unlimited: bool,
    pub has_overflowed: bool,
}

impl Pairing {
    /// Creates a table that forgets nothing. Its owner must lease [`Pairing::held_bytes`].
    pub fn unlimited() -> Self {
        Self { is_unlimited: true, ..Self::default() }
    }

    pub fn held_bytes(&self) -> usize {
        let entry_bytes = self.lines.len() * LINE_BYTES + self.events.len() * EVENT_BYTES;
        entry_bytes + self.tallies.capacity() * size_of::<Tally>() + self.value_bytes
    }

    fn has_room(&mut self) -> bool {
        let has_room = self.is_unlimited || self.lines.len() + self.events.len() < ENTRIES_MAX;
        self.has_overflowed |= !has_room;
        has_room
    }

    pub fn fields_of(&mut self, context: &Context<'_>) -> Fields {
        Fields([context.user, context.version, context.instance].map(|text| {
            self.values.get(text).cloned().unwrap_or_else(|| {
                let value = Arc::<str>::from(text);
                if !self.has_overflowed {
                    self.value_bytes += VALUE_BYTES + text.len();
                    self.values.insert(Arc::clone(&value));
                }
                value
            })
        }))
    }

    pub fn add_line(&mut self, group: u64, ts_ns: i64, context: &Context<'_>) {
        if self.has_room() {
            let key = (context.trace_id().unwrap_or_default(), group, ts_ns);
            let fields = self.fields_of(context);
            self.lines.insert((key, self.lines.len()), fields);
        }
    }

    /// Adds an event. Returns the slot of its occurrence for [`Pairing::update`], and the existing tally if
    /// the same span or one that nests with it has already recorded the exception.
    ///
    /// A new occurrence gets `own` as its tally. Its slot is `None` if the table is full.
    pub fn add_event(
        &mut self,
        keys: &EventKeys,
        recording: Recording,
        own: &Tally,
    ) -> (Option<usize>, Option<Tally>) {
        let keys = [Some(keys.group), keys.text_hash].map(|hash| Some((keys.trace, hash?, keys.ts_ns)));
        let mut slot = None;
        let mut is_repeated = false;
        for key in keys.into_iter().flatten() {
            let neighbours = self.events_around(key);
            let repeated = neighbours.iter().find(|event| recording.repeats(&event.recording));
            is_repeated |= repeated.is_some();
            slot = slot
                .or(repeated.map(|event| event.occurrence))
                .or_else(|| occurrence_of(&recording, &neighbours));
        }
        let known = slot.and_then(|slot| self.tallies.get(slot)).cloned();
        if !is_repeated && self.has_room() {
            let occurrence = *slot.get_or_insert_with(|| {
                self.tallies.push(own.clone());
                self.tallies.len() - 1
            });
            for key in keys.into_iter().flatten() {
                self.events.insert((key, self.events.len()), CountedEvent { recording, occurrence });
            }
        }
        (slot, known)
    }

    pub fn update(&mut self, slot: Option<usize>, tally: Tally) {
        if let Some(known) = slot.and_then(|slot| self.tallies.get_mut(slot)) {
            *known = tally;
        }
    }

    /// The nearest events of the same trace and group, on both sides of `key`.
    fn events_around(&self, key: Key) -> Vec<&CountedEvent> {
        let (first, last) = around(key, PROPAGATION_NS);
        let earlier = self.events.range((first, 0)..(key, 0)).rev().take(COMPARED_MAX);
        let later = self.events.range((key, 0)..=(last, usize::MAX)).take(COMPARED_MAX);
        earlier.chain(later).map(|(_, event)| event).collect()
    }

    /// Claims the log line that belongs to an event. `twins` are the groups of the same error with other
    /// labels. The order of preference is:
    ///
    /// - a line of the same trace in `group` or a twin;
    /// - a line of the same trace in a group for which `is_similar` is true;
    /// - the nearest line without a trace in `group` or a twin, within `UNTRACED_NS`.
    pub fn take_line(
        &mut self,
        trace: TraceId,
        group: u64,
        ts_ns: i64,
        twins: impl Iterator<Item = u64> + Clone,
        is_similar: &dyn Fn(u64) -> bool,
    ) -> Option<LoggedError> {
        let of_groups = |first: u64, last: u64| {
            let keys = ((trace, first, i64::MIN), 0)..=((trace, last, i64::MAX), usize::MAX);
            self.lines.range(keys).map(|(key, _)| *key)
        };
        let groups = || [group].into_iter().chain(twins.clone());
        let key = (groups().find_map(|group| of_groups(group, group).next()))
            .or_else(|| {
                of_groups(0, u64::MAX).take(COMPARED_MAX).find(|((_, group, _), _)| is_similar(*group))
            })
            .or_else(|| groups().find_map(|group| self.nearest_untraced_line(group, ts_ns)))?;
        let (((trace, group, ts_ns), _), fields) = self.lines.remove_entry(&key)?;
        Some(LoggedError { group, ts_ns, has_trace: trace != TraceId::default(), fields })
    }

    fn nearest_untraced_line(&self, group: u64, ts_ns: i64) -> Option<(Key, usize)> {
        let key = (TraceId::default(), group, ts_ns);
        let (first, last) = around(key, UNTRACED_NS);
        let earlier = self.lines.range((first, 0)..(key, 0)).next_back();
        let later = self.lines.range((key, 0)..=(last, usize::MAX)).next();
        later.into_iter().chain(earlier).map(|(key, _)| *key).min_by_key(|(key, _)| key.2.abs_diff(ts_ns))
    }
}

/// The occurrence among `neighbours` whose exception has also passed through the span of `recording`. Messages are not compared,
/// because an outer span may record the exception inside a wrapper.
fn occurrence_of(recording: &Recording, neighbours: &[&CountedEvent]) -> Option<usize> {
    // An exception propagates along one path of the trace, so a single span off that path rules out an occurrence.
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
