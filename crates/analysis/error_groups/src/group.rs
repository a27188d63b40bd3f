//! The state of one group while its occurrences are read, in any order.

use crate::answer::{Detail, Group, Histogram, Occurrence, Query, State, VersionCount};
use crate::context::Context;
use crate::id::{self, Aliases};
use crate::marks::{Mark, MarkState};
use crate::services::text_bytes;
use crate::users::Users;
use base::hex;
use base::unit::MS_NS;
use exceptions::{Exception, Frame, Language, cut, pattern_of};
use model::Signal;
use model::service::ServiceId;
use model::span::TraceId;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

pub const VERSIONS_MAX: usize = 500;
/// Former groups that a group remembers, apart from those that have a mark or are asked for.
pub const FORMERS_MAX: usize = 32;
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

    /// Adds the examples of another time or source.
    pub fn append(&mut self, other: Self) {
        self.exception =
            other.exception.into_iter().chain(self.exception.take()).max_by_key(|(ts_ns, _)| *ts_ns);
        self.occurrences.extend(other.occurrences);
        self.occurrences.sort_by_key(|one| Reverse(one.time_ms));
        self.occurrences.truncate(OCCURRENCES_MAX);
    }
}

/// Until [`crate::collector::Collector::join`], a group has the rows of one place as their streams state it, and no mark.
#[derive(Clone)]
pub struct GroupStats {
    pub id: String,
    /// The number of the error in all places.
    pub error: u64,
    /// The numbers that earlier releases give its occurrences. They did not see crashes at the level of another line.
    pub formers: BTreeSet<u64>,
    pub aliases: Aliases,
    pub merged_ids: Vec<String>,
    pub service: ServiceId,
    pub display_name: String,
    /// Whether the labels of one of its streams meet the filters on the place.
    pub is_selected: bool,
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
    /// The same for each resolution that may turn out to be its mark, by the time of the resolution in milliseconds.
    pub returns_ns: BTreeMap<i64, Option<i64>>,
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

    /// Adds the occurrences of the same error in another slice of time, from streams with other labels, or of a merged group.
    pub fn merge(&mut self, other: &Self) {
        other.returns_ns.values().flatten().for_each(|ts_ns| self.note_return(*ts_ns));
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
        self.is_selected |= other.is_selected;
        if let Some(others) = &other.examples {
            self.examples.get_or_insert_default().append(Examples::clone(others));
        }
        let room = (8 * FORMERS_MAX).saturating_sub(self.formers.len());
        self.formers.extend(other.formers.iter().take(room));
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
        let names = [&self.id, &self.kind, &self.short_kind, &self.top_frame];
        let texts = [&self.title, &self.message, &self.pattern, &self.query.text];
        let versions = [&self.first.version, &self.last.version].into_iter().chain(self.versions.keys());
        let all = names.into_iter().chain(texts).chain(versions);
        all.map(|text| text.capacity() + 2 * size_of::<String>()).sum::<usize>()
            + self.histogram.values.len() * size_of::<u32>()
            + self.formers.len() * 2 * size_of::<u64>()
            + text_bytes(&self.service)
            + self.users.held_bytes()
    }

    /// Sets the mark, after the occurrences in the range were added. Summaries know no resolutions, so a return in them is an
    /// occurrence after the mark, but perhaps not the first.
    pub fn set_mark(&mut self, mark: Option<&Mark>) {
        let mark = mark.map(|mark| (mark.state, mark.time_ms));
        if std::mem::replace(&mut self.mark, mark) != mark {
            self.returned_ns = None;
        }
        let returns_ns = std::mem::take(&mut self.returns_ns).into_values().flatten();
        let ends_ns = [self.first.ts_ns, self.last.ts_ns].into_iter().filter(|_| self.count > 0);
        Vec::from_iter(ends_ns.chain(returns_ns)).into_iter().for_each(|ts_ns| self.note_return(ts_ns));
    }

    /// Takes the occurrence at `ts_ns` for the return after each earlier resolution, unless an earlier one is known.
    fn note_return(&mut self, ts_ns: i64) {
        let time_ms = ts_ns.div_euclid(MS_NS);
        let is_after_mark =
            self.mark.is_some_and(|(state, marked_ms)| state == MarkState::Resolved && time_ms > marked_ms);
        let own = is_after_mark.then_some(&mut self.returned_ns);
        for first_ns in self.returns_ns.range_mut(..time_ms).map(|(_, first_ns)| first_ns).chain(own) {
            *first_ns = Some(first_ns.map_or(ts_ns, |first_ns| first_ns.min(ts_ns)));
        }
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
        self.note_return(ts_ns);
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
        self.may_share_service(event)
            && (has_type || (!event.pattern.is_empty() && self.pattern.contains(&event.pattern)))
    }

    /// Whether the labels of both groups may be those of one service.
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
        self.trace.map(|(_, _, id)| hex::encode(&id)).unwrap_or_default()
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
            log_selector,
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
