//! The state of one group while its occurrences are read, in any order.

use crate::answer::{Detail, Group, Histogram, Occurrence, Query, State, VersionCount};
use crate::context::Context;
use crate::marks::{Mark, MarkState};
use crate::users::Users;
use base::hex;
use base::unit::MS_NS;
use exceptions::{Exception, Frame, Language, cut, pattern_of};
use model::Signal;
use model::span::TraceId;
use std::cmp::Reverse;
use std::collections::BTreeMap;

pub const VERSIONS_MAX: usize = 500;
const OCCURRENCES_MAX: usize = 20;
/// Longest message in a list or an occurrence.
const MESSAGE_BYTES_MAX: usize = 500;

/// A time at which the error occurred, with the version of the service.
#[derive(Clone, Debug)]
pub struct Sighting {
    pub ts_ns: i64,
    pub version: String,
}

/// The parts that only the detail of a group needs.
#[derive(Clone, Default)]
pub struct Examples {
    /// The newest that was parsed, with its time.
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

    /// Adds the examples of an earlier time.
    pub fn append(&mut self, older: Self) {
        self.exception = self.exception.take().or(older.exception);
        self.occurrences.extend(older.occurrences);
        self.occurrences.sort_by_key(|one| Reverse(one.time_ms));
        self.occurrences.truncate(OCCURRENCES_MAX);
    }
}

#[derive(Clone)]
pub struct GroupStats {
    pub id: String,
    pub service: String,
    /// The signal in which the group was found first.
    pub signal: Signal,
    pub title: String,
    pub query: Query,
    pub count: u64,
    pub matches_search: bool,
    pub first: Sighting,
    pub last: Sighting,
    pub mark: Option<(MarkState, i64)>,
    /// The first occurrence after the group was resolved.
    pub returned_ns: Option<i64>,
    pub users: Users,
    /// Occurrences by version.
    pub versions: BTreeMap<String, u64>,
    pub histogram: Histogram,
    pub examples: Option<Box<Examples>>,
    pub language: Option<Language>,
    kind: String,
    short_kind: String,
    message: String,
    pattern: String,
    top_frame: String,
    /// The greatest is the best: one whose span is stored, and then the newest.
    trace: Option<(bool, i64, TraceId)>,
}

impl GroupStats {
    /// A group without occurrences, which are counted in the empty histogram `steps`.
    pub fn new(number: u64, service: &str, signal: Signal, exception: &Exception, steps: Histogram) -> Self {
        let message = cut(&exception.message, MESSAGE_BYTES_MAX);
        Self {
            id: format!("{number:016x}"),
            service: service.to_owned(),
            signal,
            title: exception.title(),
            query: Query::default(),
            count: 0,
            matches_search: false,
            first: Sighting { ts_ns: i64::MAX, version: String::new() },
            last: Sighting { ts_ns: i64::MIN, version: String::new() },
            mark: None,
            returned_ns: None,
            users: Users::default(),
            versions: BTreeMap::new(),
            examples: None,
            language: exception.language,
            kind: exception.kind.clone(),
            short_kind: exception.short_kind().to_owned(),
            message: message.to_owned(),
            pattern: pattern_of(message),
            top_frame: exception.top_frame().map(frame_text).unwrap_or_default(),
            histogram: steps,
            trace: None,
        }
    }

    /// The same group with the empty histogram `steps`, to which [`GroupStats::merge`] adds the counts of slices.
    pub fn without_occurrences(&self, steps: Histogram) -> Self {
        Self { count: 0, versions: BTreeMap::new(), histogram: steps, ..self.clone() }
    }

    /// Adds the occurrences of the same group in another slice of time.
    pub fn merge(&mut self, other: &Self) {
        // Afterwards `returned_ns` is an occurrence after the mark, but perhaps not the first.
        if other.first.ts_ns <= other.last.ts_ns {
            self.see(other.first.ts_ns, &other.first.version);
            self.see(other.last.ts_ns, &other.last.version);
        }
        // Traces may be sampled and logs are not.
        if (self.signal, other.signal) == (Signal::Span, Signal::Line) {
            (self.signal, self.query) = (Signal::Line, other.query.clone());
        }
        self.count += other.count;
        self.matches_search |= other.matches_search;
        self.trace = self.trace.max(other.trace);
        self.users.merge(&other.users);
        self.histogram.merge(&other.histogram);
        other.versions.iter().for_each(|(version, count)| self.count_version(version, *count));
    }

    fn count_version(&mut self, version: &str, count: u64) {
        if let Some(known) = self.versions.get_mut(version) {
            *known += count;
        } else if !version.is_empty() && self.versions.len() < VERSIONS_MAX {
            self.versions.insert(version.to_owned(), count);
        }
    }

    /// Approximate memory behind the pointers of a group without examples.
    pub fn heap_bytes(&self) -> usize {
        let names = [&self.id, &self.service, &self.kind, &self.short_kind, &self.top_frame];
        let texts = [&self.title, &self.message, &self.pattern, &self.query.text];
        let versions = [&self.first.version, &self.last.version].into_iter().chain(self.versions.keys());
        let all = names.into_iter().chain(texts).chain(versions);
        all.map(|text| text.capacity() + 2 * size_of::<String>()).sum::<usize>()
            + self.histogram.values.len() * size_of::<u32>()
            + self.users.held_bytes()
    }

    pub fn set_mark(&mut self, mark: Option<&Mark>) {
        self.mark = mark.map(|mark| (mark.state, mark.time_ms));
    }

    /// Notes that the error occurred at `ts_ns`, which may be before the range.
    pub fn see(&mut self, ts_ns: i64, version: &str) {
        let sighting = || Sighting { ts_ns, version: version.to_owned() };
        if ts_ns < self.first.ts_ns {
            self.first = sighting();
        }
        if ts_ns > self.last.ts_ns {
            self.last = sighting();
        }
        if self
            .mark
            .is_some_and(|(state, time_ms)| state == MarkState::Resolved && ts_ns.div_euclid(MS_NS) > time_ms)
        {
            self.returned_ns = Some(self.returned_ns.map_or(ts_ns, |returned_ns| returned_ns.min(ts_ns)));
        }
    }

    /// Counts an occurrence in the range. `exception` is called if its text is needed.
    pub fn add(&mut self, ts_ns: i64, context: &Context<'_>, exception: &dyn Fn() -> Exception) {
        self.see(ts_ns, context.version);
        self.change_count(ts_ns, 1);
        self.count_version(context.version, 1);
        let Some(examples) = &mut self.examples else { return };
        let time_ms = ts_ns.div_euclid(MS_NS);
        let position = examples.occurrences.partition_point(|newer| newer.time_ms >= time_ms);
        if position < OCCURRENCES_MAX {
            let exception = exception();
            let occurrence = Occurrence {
                time_ms,
                message: cut(&exception.message, MESSAGE_BYTES_MAX).to_owned(),
                trace_id: context.trace_id().map(|id| hex::encode(&id)).unwrap_or_default(),
                instance: context.instance.to_owned(),
                user: context.user.to_owned(),
            };
            examples.occurrences.insert(position, occurrence);
            examples.occurrences.truncate(OCCURRENCES_MAX);
            if examples.exception.as_ref().is_none_or(|(newest_ns, _)| *newest_ns < ts_ns) {
                examples.exception = Some((ts_ns, exception));
            }
        }
    }

    /// Takes the user and the trace of an occurrence, also of a second report of it. Returns whether the user is new.
    pub fn add_context(&mut self, ts_ns: i64, context: &Context<'_>, signal: Signal) -> bool {
        self.trace = self.trace.max(context.trace_id().map(|id| (signal == Signal::Span, ts_ns, id)));
        if let Some(examples) = &mut self.examples {
            let same_trace = examples
                .occurrences
                .iter_mut()
                .filter(|one| !one.trace_id.is_empty() && one.trace_id == context.trace);
            same_trace.filter(|one| one.user.is_empty()).for_each(|one| one.user = context.user.to_owned());
        }
        !context.user.is_empty() && self.users.add(context.user)
    }

    pub fn change_count(&mut self, ts_ns: i64, change: i32) {
        self.count = self.count.saturating_add_signed(change.into());
        if let Some(value) = self.histogram.value_mut(ts_ns.div_euclid(MS_NS)) {
            *value = value.saturating_add_signed(change);
        }
    }

    /// Whether a line of this group may be the report of an event of the group `event` in the same trace.
    pub fn may_report(&self, event: &Self) -> bool {
        let has_type = !self.short_kind.is_empty() && self.short_kind == event.short_kind;
        self.service == event.service
            && (has_type || (!event.pattern.is_empty() && self.pattern.contains(&event.pattern)))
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
        self.trace.map(|(_, _, id)| hex::encode(&id)).unwrap_or_default()
    }

    pub fn answer(&self, is_new: bool) -> Group {
        Group {
            id: self.id.clone(),
            service: self.service.clone(),
            kind: self.kind.clone(),
            message: self.message.clone(),
            language: self.language,
            top_frame: self.top_frame.clone(),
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

    pub fn detail(&self, is_new: bool, notes: Vec<String>) -> Detail {
        let none = Examples::default();
        let examples = self.examples.as_deref().unwrap_or(&none);
        let exception = examples.exception.clone().unwrap_or_default().1;
        let Exception { kind, message, stack_trace, frames, causes, .. } = exception;
        let versions =
            self.versions.iter().map(|(value, count)| VersionCount { value: value.clone(), count: *count });
        let mut versions: Vec<VersionCount> = versions.collect();
        versions.sort_by_key(|version| Reverse(version.count));
        let group = self.answer(is_new);
        let group = if examples.is_empty() { group } else { Group { kind, message, ..group } };
        Detail {
            group,
            stack_trace,
            frames,
            causes,
            versions,
            occurrences: examples.occurrences.clone(),
            notes,
        }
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
