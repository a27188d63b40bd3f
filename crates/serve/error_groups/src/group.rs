//! The state of one group while its occurrences are read, in any order.

use crate::answer::{Detail, Group, Histogram, Occurrence, Query, State, VersionCount};
use crate::context::Context;
use crate::marks::{Mark, MarkState};
use base::hex;
use base::unit::{MS_NS, SECOND_NS};
use exceptions::{Exception, Frame, Language, cut, pattern_of};
use model::span::TraceId;
use model::{Signal, TimeRange};
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashSet};
use xxhash_rust::xxh3::xxh3_64;

const HISTOGRAM_STEPS_MAX: i64 = 60;
pub const USERS_MAX: usize = 10_000;
const VERSIONS_MAX: usize = 50;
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
#[derive(Default)]
pub struct Examples {
    /// The newest that was parsed, with its time.
    exception: Option<(i64, Exception)>,
    versions: BTreeMap<String, u64>,
    /// The newest first.
    occurrences: Vec<Occurrence>,
}

pub struct GroupStats {
    pub id: String,
    pub service: String,
    /// The signal in which the group was found first.
    pub signal: Signal,
    pub has_events: bool,
    pub title: String,
    pub query: Query,
    pub count: u64,
    pub matches_search: bool,
    pub first: Sighting,
    pub last: Sighting,
    pub mark: Option<(MarkState, i64)>,
    /// The first occurrence after the group was resolved.
    pub returned_ns: Option<i64>,
    pub users: HashSet<u64>,
    pub examples: Option<Box<Examples>>,
    pub language: Option<Language>,
    kind: String,
    short_kind: String,
    message: String,
    pattern: String,
    top_frame: String,
    histogram: Histogram,
    /// The greatest is the best: one whose span is stored, and then the newest.
    trace: Option<(bool, i64, TraceId)>,
}

impl GroupStats {
    /// A group without occurrences.
    pub fn new(number: u64, service: &str, signal: Signal, exception: &Exception, range: TimeRange) -> Self {
        let step_ms = (range.length_ns().saturating_sub(1) / HISTOGRAM_STEPS_MAX / SECOND_NS + 1) * 1000;
        let steps = range.length_ns().saturating_sub(1) / MS_NS / step_ms + 1;
        let message = cut(&exception.message, MESSAGE_BYTES_MAX);
        Self {
            id: format!("{number:016x}"),
            service: service.to_owned(),
            signal,
            has_events: false,
            title: exception.title(),
            query: Query::default(),
            count: 0,
            matches_search: false,
            first: Sighting { ts_ns: i64::MAX, version: String::new() },
            last: Sighting { ts_ns: i64::MIN, version: String::new() },
            mark: None,
            returned_ns: None,
            users: HashSet::new(),
            examples: None,
            language: exception.language,
            kind: exception.kind.clone(),
            short_kind: exception.short_kind().to_owned(),
            message: message.to_owned(),
            pattern: pattern_of(message),
            top_frame: exception.top_frame().map(frame_text).unwrap_or_default(),
            histogram: Histogram {
                start_ms: range.start_ns.div_euclid(MS_NS),
                step_ms,
                values: vec![0; steps as usize],
            },
            trace: None,
        }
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
        let Some(examples) = &mut self.examples else { return };
        if !context.version.is_empty()
            && (examples.versions.len() < VERSIONS_MAX || examples.versions.contains_key(context.version))
        {
            *examples.versions.entry(context.version.to_owned()).or_default() += 1;
        }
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
        self.has_events |= signal == Signal::Span;
        self.trace = self.trace.max(context.trace_id().map(|id| (signal == Signal::Span, ts_ns, id)));
        if let Some(examples) = &mut self.examples {
            let same_trace = examples
                .occurrences
                .iter_mut()
                .filter(|one| !one.trace_id.is_empty() && one.trace_id == context.trace);
            same_trace.filter(|one| one.user.is_empty()).for_each(|one| one.user = context.user.to_owned());
        }
        !context.user.is_empty()
            && self.users.len() < USERS_MAX
            && self.users.insert(xxh3_64(context.user.as_bytes()))
    }

    pub fn change_count(&mut self, ts_ns: i64, change: i32) {
        self.count = self.count.saturating_add_signed(change.into());
        let Histogram { start_ms, step_ms, values } = &mut self.histogram;
        // An event may happen after the end of the range, in a span that began in it.
        let step = ((ts_ns.div_euclid(MS_NS) - *start_ms) / *step_ms).clamp(0, values.len() as i64 - 1);
        if let Some(value) = values.get_mut(step as usize) {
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
            users: self.users.len(),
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
        let versions = examples
            .versions
            .iter()
            .map(|(value, count)| VersionCount { value: value.clone(), count: *count });
        let mut versions: Vec<VersionCount> = versions.collect();
        versions.sort_by_key(|version| Reverse(version.count));
        let group = Group { kind, message, ..self.answer(is_new) };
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
