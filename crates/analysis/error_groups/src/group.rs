//! The state of one group while its occurrences are read, in any order.
//!
//! A *report* is a log line or a span event, and several reports may describe one *occurrence*. A *former
//! group* is the group that an earlier release's fingerprint gives an occurrence. A *return* is an occurrence
//! after a user has resolved the group, which makes it regressed.

use crate::answer::{Detail, Group, Histogram, Occurrence, Query, State, VersionCount};
use crate::context::Context;
use crate::id::{self, Aliases};
use crate::marks::{Mark, MarkState};
use crate::services::text_bytes;
use crate::users::Users;
use base::hex;
use base::unit::{MS_NS, SECOND_NS};
use exceptions::{Exception, Frame, Language, cut, pattern_of};
use model::Signal;
use model::service::ServiceId;
use model::span::TraceId;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

pub const VERSIONS_MAX: usize = 500;
/// Maximum number of former groups that a group remembers, not counting those that have a mark or were requested.
pub const FORMERS_MAX: usize = 32;
/// Maximum number of former groups that a group remembers after other groups were merged into it.
const MERGED_FORMERS_MAX: usize = 8 * FORMERS_MAX;
const OCCURRENCES_MAX: usize = 20;
/// Longest message in a list or an occurrence.
const MESSAGE_BYTES_MAX: usize = 500;

/// A time at which the error occurred, with the version of the service.
#[derive(Clone, Debug)]
pub struct Sighting {
    pub ts_ns: i64,
    pub version: String,
}

impl Sighting {
    /// Notes an occurrence at `ts_ns`. `is_beyond` says that it is a new earliest or latest one, and replaces
    /// the stored time.
    ///
    /// If the two times are within a second, a missing version is taken from the other report. Both may
    /// describe one exception, and reports before the range are not paired.
    fn see(&mut self, ts_ns: i64, version: &str, is_beyond: bool) {
        let is_near = self.ts_ns.abs_diff(ts_ns) <= SECOND_NS.unsigned_abs();
        let keeps_version =
            if is_beyond { is_near && version.is_empty() } else { !is_near || !self.version.is_empty() };
        if !keeps_version {
            version.clone_into(&mut self.version);
        }
        if is_beyond {
            self.ts_ns = ts_ns;
        }
    }
}

/// A trace in which the error occurred. The best example compares as the greatest, so the order of the fields matters.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct ExampleTrace {
    /// Whether a span of the trace is known to be stored. The trace of a log line may have been dropped by sampling.
    has_stored_span: bool,
    ts_ns: i64,
    id: TraceId,
}

/// The examples that only the detail view of a group needs.
#[derive(Clone, Default)]
pub struct Examples {
    /// The newest exception that was parsed, with its time.
    exception: Option<(i64, Exception)>,
    /// The newest first.
    occurrences: Vec<Occurrence>,
}

impl Examples {
    pub fn is_empty(&self) -> bool {
        self.occurrences.is_empty()
    }

    pub fn is_full(&self) -> bool {
        self.occurrences.len() >= OCCURRENCES_MAX
    }

    /// Adds the examples of another time or source.
    pub fn append(&mut self, other: Self) {
        if let Some((ts_ns, exception)) = other.exception {
            self.keep_newer_exception(ts_ns, exception);
        }
        self.occurrences.extend(other.occurrences);
        self.occurrences.sort_by_key(|one| Reverse(one.time_ms));
        self.occurrences.truncate(OCCURRENCES_MAX);
    }

    /// Adds an occurrence if it is among the newest. Only then is `parse` called.
    fn add(&mut self, ts_ns: i64, context: &Context<'_>, parse: &dyn Fn() -> Exception) {
        let time_ms = ts_ns.div_euclid(MS_NS);
        let position = self.occurrences.partition_point(|newer| newer.time_ms >= time_ms);
        if position >= OCCURRENCES_MAX {
            return;
        }
        let exception = parse();
        let occurrence = Occurrence {
            time_ms,
            message: cut(&exception.message, MESSAGE_BYTES_MAX).to_owned(),
            trace_id: context.trace_id().map(|id| hex::encode(&id)).unwrap_or_default(),
            instance: context.instance.to_owned(),
            user: context.user.to_owned(),
        };
        self.occurrences.insert(position, occurrence);
        self.occurrences.truncate(OCCURRENCES_MAX);
        self.keep_newer_exception(ts_ns, exception);
    }

    fn keep_newer_exception(&mut self, ts_ns: i64, exception: Exception) {
        let is_newer = self.exception.as_ref().is_none_or(|(newest_ns, _)| ts_ns > *newest_ns);
        if is_newer {
            self.exception = Some((ts_ns, exception));
        }
    }

    /// Returns the index of the occurrence at `ts_ns` whose known fields are `context`. Its log line may have lacked the trace id.
    fn position(&self, ts_ns: i64, context: &Context<'_>) -> Option<usize> {
        let trace_id = context.trace_id().map(|id| hex::encode(&id)).unwrap_or_default();
        let with_trace = |trace_id: &str| {
            self.occurrences.iter().position(|one| {
                (one.time_ms, &*one.trace_id, &*one.instance)
                    == (ts_ns.div_euclid(MS_NS), trace_id, context.instance)
            })
        };
        with_trace(&trace_id).or_else(|| with_trace(""))
    }
}

/// The counts and examples of a group. Before [`crate::collector::Collector::join`], a group has no mark, and
/// covers only streams with the same location labels.
#[derive(Clone)]
pub struct GroupStats {
    pub id: String,
    /// The error's number, which is the same in every location of the service.
    pub error: u64,
    /// The group numbers that earlier releases give its occurrences. A crash that was joined to a line of another level has none.
    pub formers: BTreeSet<u64>,
    pub aliases: Aliases,
    pub merged_ids: Vec<String>,
    pub service: ServiceId,
    pub display_name: String,
    /// Whether the labels of one of the group's streams match the location filters.
    pub is_selected: bool,
    /// The signal in which the group was found first.
    pub signal: Signal,
    pub title: String,
    pub query: Query,
    pub count: u64,
    pub matches_search: bool,
    pub first: Sighting,
    pub last: Sighting,
    /// The state that a user has set, and when it was set, in Unix milliseconds.
    pub mark: Option<(MarkState, i64)>,
    /// The first occurrence after the group was resolved.
    pub returned_ns: Option<i64>,
    /// Maps the time of each resolution that may become the group's mark, in milliseconds, to the first occurrence after it.
    pub returns_ns: BTreeMap<i64, Option<i64>>,
    pub users: Users,
    /// Occurrences by version.
    pub versions: BTreeMap<String, u64>,
    pub histogram: Histogram,
    pub examples: Option<Box<Examples>>,
    pub language: Option<Language>,
    /// Whether the occurrences are failed requests in an access log.
    pub is_request: bool,
    /// Whether the version of some occurrences is known only from a paired span.
    pub needs_spans_for_version: bool,
    system: Option<&'static str>,
    kind: String,
    short_kind: String,
    message: String,
    pattern: String,
    top_frame: String,
    trace: Option<ExampleTrace>,
}

impl GroupStats {
    /// Creates a group without occurrences. `steps` is the empty histogram in which they will be counted.
    pub fn new(
        error: u64,
        service: &ServiceId,
        signal: Signal,
        exception: &Exception,
        steps: Histogram,
    ) -> Self {
        let message = cut(&exception.message, MESSAGE_BYTES_MAX);
        Self {
            id: id::format_id(id::in_place(error, id::place_hash(&service.place))),
            error,
            formers: BTreeSet::new(),
            aliases: Aliases::default(),
            merged_ids: Vec::new(),
            service: service.clone(),
            display_name: String::new(),
            is_selected: false,
            signal,
            title: exception.title(),
            query: Query::default(),
            count: 0,
            matches_search: false,
            first: Sighting { ts_ns: i64::MAX, version: String::new() },
            last: Sighting { ts_ns: i64::MIN, version: String::new() },
            mark: None,
            returned_ns: None,
            returns_ns: BTreeMap::new(),
            users: Users::default(),
            versions: BTreeMap::new(),
            examples: None,
            language: exception.language,
            is_request: exception.request.is_some(),
            needs_spans_for_version: false,
            system: exception.system(),
            kind: exception.kind.clone(),
            short_kind: exception.short_kind().to_owned(),
            message: message.to_owned(),
            pattern: pattern_of(message),
            top_frame: exception.top_frame().map(frame_text).unwrap_or_default(),
            histogram: steps,
            trace: None,
        }
    }

    /// Returns a copy of the group with no occurrences and the empty histogram `steps`. [`GroupStats::merge`] then adds the counts of
    /// slices.
    pub fn without_occurrences(&self, steps: Histogram) -> Self {
        Self { count: 0, versions: BTreeMap::new(), histogram: steps, ..self.clone() }
    }

    /// Whether the group's query reads a signal that has every occurrence of an error. Traces may be sampled, and metrics have no
    /// single occurrences.
    pub fn is_from_unsampled_signal(&self) -> bool {
        match self.signal {
            Signal::Line => true,
            Signal::Sample | Signal::Span => false,
        }
    }

    /// Adds the occurrences in `other`, which is the same error in another time slice or in other streams, or a group that was merged
    /// into this one.
    pub fn merge(&mut self, other: &Self) {
        self.merge_times(other);
        // Traces may be sampled and logs are not, so the query for the log lines finds more occurrences.
        if self.signal.forms_traces() && other.is_from_unsampled_signal() {
            self.signal = other.signal;
            self.query = other.query.clone();
        }
        self.count += other.count;
        self.matches_search |= other.matches_search;
        self.is_selected |= other.is_selected;
        self.needs_spans_for_version |= other.needs_spans_for_version;
        if let Some(others) = &other.examples {
            self.examples.get_or_insert_default().append(Examples::clone(others));
        }
        let room = MERGED_FORMERS_MAX.saturating_sub(self.formers.len());
        self.formers.extend(other.formers.iter().take(room));
        self.trace = self.trace.max(other.trace);
        self.users.merge(&other.users);
        self.histogram.merge(&other.histogram);
        for (version, count) in &other.versions {
            self.count_version(version, *count);
        }
    }

    /// Merges the regression times and the first and last occurrence of `other` into this group.
    fn merge_times(&mut self, other: &Self) {
        for ts_ns in other.returns_ns.values().flatten() {
            self.note_return(*ts_ns);
        }
        // A group without occurrences has `first` at `i64::MAX` and `last` at `i64::MIN`.
        let was_seen = other.first.ts_ns <= other.last.ts_ns;
        if was_seen {
            self.see(other.first.ts_ns, &other.first.version);
            self.see(other.last.ts_ns, &other.last.version);
        }
    }

    fn count_version(&mut self, version: &str, count: u64) {
        if let Some(known) = self.versions.get_mut(version) {
            *known += count;
        } else if !version.is_empty() && self.versions.len() < VERSIONS_MAX {
            self.versions.insert(version.to_owned(), count);
        }
    }

    /// Returns the approximate heap memory of the group, excluding its examples.
    pub fn heap_bytes(&self) -> usize {
        let names = [&self.id, &self.kind, &self.short_kind, &self.top_frame];
        let texts = [&self.title, &self.message, &self.pattern, &self.query.text];
        let versions = [&self.first.version, &self.last.version].into_iter().chain(self.versions.keys());
        let strings = names.into_iter().chain(texts).chain(versions);
        let string_bytes: usize = strings.map(|text| text.capacity() + 2 * size_of::<String>()).sum();
        let histogram_bytes = self.histogram.values.len() * size_of::<u32>();
        let former_bytes = self.formers.len() * 2 * size_of::<u64>();
        string_bytes + histogram_bytes + former_bytes + text_bytes(&self.service) + self.users.held_bytes()
    }

    /// Sets the mark, after the occurrences in the range were added. Cached summaries do not record resolutions, so a return that
    /// comes from a summary is an occurrence after the mark, but not necessarily the first one.
    pub fn set_mark(&mut self, mark: Option<&Mark>) {
        let mark = mark.map(|mark| (mark.state, mark.time_ms));
        if self.mark != mark {
            self.mark = mark;
            self.returned_ns = None;
        }
        let mut known_times_ns = Vec::from_iter(std::mem::take(&mut self.returns_ns).into_values().flatten());
        if self.count > 0 {
            known_times_ns.extend([self.first.ts_ns, self.last.ts_ns]);
        }
        for ts_ns in known_times_ns {
            self.note_return(ts_ns);
        }
    }

    /// Records the occurrence at `ts_ns` as the return after each resolution before it, unless an earlier return is known.
    fn note_return(&mut self, ts_ns: i64) {
        let time_ms = ts_ns.div_euclid(MS_NS);
        for (_, first_ns) in self.returns_ns.range_mut(..time_ms) {
            keep_earlier(first_ns, ts_ns);
        }
        if let Some((MarkState::Resolved, resolved_ms)) = self.mark
            && time_ms > resolved_ms
        {
            keep_earlier(&mut self.returned_ns, ts_ns);
        }
    }

    /// Notes that the error occurred at `ts_ns`, which may be before the range.
    pub fn see(&mut self, ts_ns: i64, version: &str) {
        self.first.see(ts_ns, version, ts_ns < self.first.ts_ns);
        self.last.see(ts_ns, version, ts_ns > self.last.ts_ns);
        self.note_return(ts_ns);
    }

    /// Counts an occurrence in the range. `exception` is called if its text is needed.
    pub fn add(&mut self, ts_ns: i64, context: &Context<'_>, exception: &dyn Fn() -> Exception) {
        self.see(ts_ns, context.version);
        self.change_count(ts_ns, 1);
        self.count_version(context.version, 1);
        if let Some(examples) = &mut self.examples {
            examples.add(ts_ns, context, exception);
        }
    }

    /// Updates the occurrence at `ts_ns` after another report of it was found: `known` are its fields so far, and `merged` the fields from
    /// both reports.
    pub fn complete(&mut self, ts_ns: i64, known: &Context<'_>, merged: &Context<'_>) {
        if known.version.is_empty() && !merged.version.is_empty() {
            self.needs_spans_for_version = true;
            self.see(ts_ns, merged.version);
            self.count_version(merged.version, 1);
        }
        if let Some(examples) = &mut self.examples
            && let Some(at) = examples.position(ts_ns, known)
        {
            let example = &mut examples.occurrences[at];
            example.trace_id = merged.trace_id().map(|id| hex::encode(&id)).unwrap_or_default();
            (example.user, example.instance) = (merged.user.to_owned(), merged.instance.to_owned());
        }
    }

    /// Removes the occurrence at `ts_ns`, which turned out to belong to another group.
    pub fn remove(&mut self, ts_ns: i64, context: &Context<'_>) {
        self.change_count(ts_ns, -1);
        match self.versions.get_mut(context.version) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(self.versions.remove(context.version)),
        }
        if let Some(examples) = &mut self.examples
            && let Some(at) = examples.position(ts_ns, context)
        {
            examples.occurrences.remove(at);
        }
    }

    /// Records the user and the trace from any report of an occurrence. Returns whether the user is new.
    pub fn add_context(&mut self, ts_ns: i64, context: &Context<'_>, signal: Signal) -> bool {
        let has_stored_span = signal.forms_traces();
        let trace = context.trace_id().map(|id| ExampleTrace { has_stored_span, ts_ns, id });
        self.trace = self.trace.max(trace);
        !context.user.is_empty() && !context.has_masked_user() && self.users.add(context.user)
    }

    fn change_count(&mut self, ts_ns: i64, change: i32) {
        self.count = self.count.saturating_add_signed(change.into());
        if let Some(value) = self.histogram.value_mut(ts_ns.div_euclid(MS_NS)) {
            *value = value.saturating_add_signed(change);
        }
    }

    /// Whether a log line in this group and a span event in the group `event` may report the same error, if they share a trace.
    pub fn may_report(&self, event: &Self) -> bool {
        let has_same_type = !self.short_kind.is_empty() && self.short_kind == event.short_kind;
        self.may_share_service(event) && (has_same_type || self.quotes_message_of(event))
    }

    /// Whether the message pattern of this log line's group includes that of `event`.
    fn quotes_message_of(&self, event: &Self) -> bool {
        if event.pattern.is_empty() {
            return false;
        }
        let have_stack_traces = self.language.is_some() && event.language.is_some();
        if have_stack_traces {
            // Loggers append the messages of causes. The event of a cause must not claim the line, which belongs to the event of
            // the outer exception.
            self.pattern.starts_with(&event.pattern)
        } else {
            self.pattern.contains(&event.pattern)
        }
    }

    /// Whether both groups may belong to the same service, judging by their labels.
    pub fn may_share_service(&self, other: &Self) -> bool {
        self.service.name == other.service.name && !self.service.place.contradicts(&other.service.place)
    }

    pub fn state(&self) -> State {
        match self.mark {
            Some((MarkState::Ignored, _)) => State::Ignored,
            Some((MarkState::Resolved, _)) if self.returned_ns.is_some() => State::Regressed,
            Some((MarkState::Resolved, _)) => State::Resolved,
            Some((MarkState::Expected, _)) | None => State::Unresolved,
        }
    }

    pub fn trace_id(&self) -> String {
        self.trace.map(|trace| hex::encode(&trace.id)).unwrap_or_default()
    }

    pub fn answer(&self, is_new: bool) -> Group {
        Group {
            id: self.id.clone(),
            aliases: self.aliases.clone(),
            merged_ids: self.merged_ids.clone(),
            service: self.service.name.clone(),
            place: self.service.place.clone(),
            display_name: self.display_name.clone(),
            kind: self.kind.clone(),
            message: self.message.clone(),
            language: self.language,
            top_frame: self.top_frame.clone(),
            system: self.system,
            state: self.state(),
            is_new,
            first_seen_ms: self.first.ts_ns.div_euclid(MS_NS),
            last_seen_ms: self.last.ts_ns.div_euclid(MS_NS),
            first_version: self.first.version.clone(),
            last_version: self.last.version.clone(),
            count: self.count,
            users: self.users.count(),
            histogram: self.histogram.clone(),
            trace_id: self.trace_id(),
            query: self.query.clone(),
        }
    }

    pub fn detail(&self, is_new: bool, log_selector: String, notes: Vec<String>) -> Detail {
        let no_examples = Examples::default();
        let examples = self.examples.as_deref().unwrap_or(&no_examples);
        let (_, newest) = examples.exception.clone().unwrap_or_default();
        let mut group = self.answer(is_new);
        if !examples.is_empty() {
            // The type and the message must come from the stack trace that is shown.
            group.kind = newest.kind;
            group.message = newest.message;
        }
        Detail {
            group,
            log_selector,
            stack_trace: newest.stack_trace,
            frames: newest.frames,
            causes: newest.causes,
            versions: self.versions_by_count(),
            occurrences: examples.occurrences.clone(),
            notes,
        }
    }

    /// The versions, the most frequent first.
    fn versions_by_count(&self) -> Vec<VersionCount> {
        let counts =
            self.versions.iter().map(|(value, count)| VersionCount { value: value.clone(), count: *count });
        let mut versions = Vec::from_iter(counts);
        versions.sort_by_key(|version| Reverse(version.count));
        versions
    }
}

fn keep_earlier(first_ns: &mut Option<i64>, ts_ns: i64) {
    if first_ns.is_none_or(|known_ns| ts_ns < known_ns) {
        *first_ns = Some(ts_ns);
    }
}

fn frame_text(frame: &Frame) -> String {
    let file = frame.file.rsplit(['/', '\\']).next().unwrap_or("");
    let location = frame.line.map_or_else(|| file.to_owned(), |line| format!("{file}:{line}"));
    match (frame.function.as_str(), file) {
        ("", _) => location,
        (function, "") => function.to_owned(),
        (function, _) => format!("{function} ({location})"),
    }
}
