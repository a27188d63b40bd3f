//! Sorts log lines and span events into groups, with bounded work and memory.
//!
//! `Collector::add_run` turns each log line or exception event into a `Report`, `classify` finds its group,
//! and `record` counts it. `Pairing` makes sure that an exception which is both logged and recorded in a span
//! counts once.
//!
//! Every service has a share of its own, so that a flood in one service hides no error of another. Within a
//! service, repetitions are recognised without parsing them, so that a flood of one error hides no rare one.
//!
//! Rows are first grouped by the location (`Place`) in their own stream's labels. That depends on no other
//! data, so the result can be cached. Groups of the same service are joined afterwards.

mod classify;
mod join;
mod occurrence;
mod settle;
mod summary;

pub use settle::LookBack;

pub use summary::Summary;

use crate::context::{Context, user_attributes};
use crate::group::GroupStats;
use crate::marks::Marks;
use crate::merges::Merges;
use crate::pairing::{Pairing, Recording};
use crate::regrouping::FormerGroups;
use crate::services::{Services, Source};
use crate::{Histogram, Request, id, search_query};
use base::unit::{DAY_NS, MINUTE_NS, SECOND_NS};
use base::{Error, Lease, Result, hex};
use classify::Class;
use exceptions::{ErrorAttributes, Evidence, Exception, FINGERPRINT_FIELD, custom_fingerprint};
use model::attribute::Value;
use model::service::ServiceId;
use model::span::Event;
use model::{DETECTED_LEVEL, RowRef, Run, RunRows, Signal, SpanColumns, SpanRef, TimeRange};
use occurrence::EventReport;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Limits on a resource that services share. Each service may always use `guaranteed`, and up to `service_max` while all services
/// together stay below `total`.
struct Share {
    guaranteed: usize,
    service_max: usize,
    total: usize,
}

const OCCURRENCES: Share = Share { guaranteed: 5000, service_max: 500_000, total: 2_000_000 };
const PARSES: Share = Share { guaranteed: 300, service_max: 20_000, total: 100_000 };
const GROUPS: Share = Share { guaranteed: 20, service_max: 500, total: 5000 };
/// Number of occurrences per service that are parsed even if they look like repetitions.
const EXACT_PARSES: usize = 200;
/// Maximum number of services. A service counts twice if its logs and its spans have different location labels.
const SERVICES_MAX: usize = 4000;
/// Extra time read on both sides of a slice, so that a log line is paired with its span event across the slice boundary.
pub const MARGIN_NS: i64 = MINUTE_NS;
/// Maximum number of users tracked across all groups.
const ALL_USERS_MAX: usize = 1_000_000;
/// Approximate memory of a group, and of an entry in a hash table.
const GROUP_BYTES: usize = 4096;
const ENTRY_BYTES: usize = 32;
/// Approximate memory of the examples of a group.
const EXAMPLES_BYTES: usize = 64 << 10;

impl Share {
    fn allows(&self, own: usize, total: usize) -> bool {
        own < self.guaranteed || (own < self.service_max && total < self.total)
    }
}

#[derive(Clone, Copy, Default)]
struct Usage {
    occurrences: usize,
    parses: usize,
    groups: usize,
}

/// The facts that all rows of a stream share.
struct Origin<'a> {
    service: ServiceId,
    place_hash: u64,
    /// A hash of `service`.
    key: u64,
    /// Whether the stream's own labels match the location filters. It is false if a filtered label is
    /// missing.
    is_selected: bool,
    context: Context<'a>,
}

/// A log line or an exception event.
struct Report<'a> {
    origin: &'a Origin<'a>,
    signal: Signal,
    ts_ns: i64,
    /// The inputs that decide the group: the exception type, the custom fingerprint, the message, the stack
    /// trace and the log line. An event has no line.
    texts: [&'a str; 5],
    evidence: Evidence,
    /// Parses the report. Returns `None` if it is not an error.
    parse: &'a dyn Fn() -> Option<Exception>,
    query: &'a dyn Fn(&Exception) -> crate::Query,
}

/// The ways in which the groups are incomplete. They become the notes of an answer.
#[derive(Clone, Default)]
pub struct Gaps {
    /// Services of which some occurrences were left out.
    pub incomplete: BTreeSet<ServiceId>,
    /// Whether a limit of the tenant has ended a scan.
    pub has_exceeded_limit: bool,
    /// Services that send each line of a stack trace as a log line.
    fragmented: BTreeSet<String>,
    /// Services that have an error whose only known stack trace is truncated.
    truncated: BTreeSet<String>,
    /// Whether there were too many occurrences to pair all lines and events.
    may_count_twice: bool,
    lacks_users: bool,
    /// Whether some occurrences name a user who is masked, and so cannot be told from other users.
    has_masked_users: bool,
    notes: BTreeSet<String>,
}

pub struct Collector {
    pub request: Request,
    /// The part of the range that is counted. Lines and spans that begin outside it are used only for pairing with those inside it.
    pub counted: TimeRange,
    /// The starts of the minutes in which counted spans have events after the range.
    pub late_minutes: BTreeSet<i64>,
    /// The empty histogram of new groups.
    pub steps: Histogram,
    pub gaps: Gaps,
    /// If the request ran out of time, the start of the part of the range that was read.
    pub covered_since_ns: Option<i64>,
    /// The key combines the error's hash with the place of the service, such as its namespace.
    pub groups: BTreeMap<u64, GroupStats>,
    /// The sources that have errors, or that the filters exclude.
    pub sources: BTreeSet<Source>,
    source_bytes: usize,
    /// Set once the groups are joined. Further rows then go to the service that they belong to.
    pub services: Option<Arc<Services>>,
    /// Set while the time before the range is read: occurrences are not counted then, and make no groups.
    pub is_looking_back: bool,
    /// Services of which some occurrences before the range were left out.
    pub incomplete_before: BTreeSet<ServiceId>,
    /// Whether the tenant's limits allow its log lines to be read.
    pub has_logs: bool,
    /// Whether a scan has stopped before its end.
    pub is_cut_short: bool,
    /// The reason why the time before the range could not be read.
    pub look_back_failure: Option<Error>,
    /// Length to which stack traces in spans are cut at ingest; 0 is no limit.
    pub attribute_bytes_max: u64,
    pub marks: Marks,
    pub merges: Merges,
    /// The keys of the joined groups that are merged, by their target and the hash of their service.
    pub merged_keys: HashMap<(u64, u64), u64>,
    /// Filled once the groups are joined.
    pub former_groups: FormerGroups,
    /// Ids of the errors whose groups keep examples.
    detailed: Vec<u64>,
    detailed_count: usize,
    words: Vec<String>,
    /// The resources that each service has used, keyed by [`Origin::key`].
    usage: HashMap<u64, Usage>,
    total: Usage,
    users: usize,
    has_events: bool,
    /// The result of parsing each report, by the hash of its shape. `None` means that it is not an error.
    shapes: HashMap<u64, Option<Class>>,
    pairing: Pairing,
    memory: Lease,
}

impl Collector {
    /// `detailed` is the error whose groups keep examples, if any.
    pub fn new(request: &Request, marks: &Marks, detailed: Option<u64>, memory: Lease) -> Self {
        let merges = Merges::of(marks);
        let merged = detailed.map(|number| merges.set_of(number)).unwrap_or_default();
        Self {
            request: request.clone(),
            counted: request.range,
            late_minutes: BTreeSet::new(),
            steps: Histogram::of_range(request.range),
            gaps: Gaps::default(),
            covered_since_ns: None,
            groups: BTreeMap::new(),
            sources: BTreeSet::new(),
            source_bytes: 0,
            services: None,
            is_looking_back: false,
            incomplete_before: BTreeSet::new(),
            has_logs: true,
            is_cut_short: false,
            look_back_failure: None,
            attribute_bytes_max: 0,
            marks: marks.clone(),
            merges,
            merged_keys: HashMap::new(),
            former_groups: FormerGroups::default(),
            detailed: detailed.into_iter().chain(merged).collect(),
            detailed_count: 0,
            words: request.search.split_whitespace().map(str::to_lowercase).collect(),
            usage: HashMap::new(),
            total: Usage::default(),
            users: 0,
            has_events: false,
            shapes: HashMap::new(),
            pairing: Pairing::default(),
            memory,
        }
    }

    pub fn range(&self) -> TimeRange {
        self.request.range
    }

    /// Resets every service's share of the resources before the time preceding the range is read.
    pub fn begin_look_back(&mut self) {
        (self.is_looking_back, self.is_cut_short, self.total) = (true, false, Usage::default());
        self.usage.clear();
    }

    /// Ends a look-back because of `error`.
    ///
    /// # Errors
    /// `error`, if the range itself is being read.
    pub fn fail(mut self, error: Error) -> Result<Self> {
        if !self.is_looking_back {
            return Err(error);
        }
        (self.is_cut_short, self.look_back_failure) = (true, Some(error));
        Ok(self)
    }

    pub fn note(&mut self, note: String) {
        self.gaps.notes.insert(note);
    }

    pub fn notes(&self) -> Vec<String> {
        let mut notes: Vec<String> = self.gaps.notes.iter().cloned().collect();
        if !self.gaps.incomplete.is_empty() {
            notes.push(format!(
                "Counts are lower bounds and older errors may be missing for {}: there are too many. Choose a shorter range.",
                names(&self.display_names(&self.gaps.incomplete))
            ));
        }
        if !self.incomplete_before.is_empty() {
            let names = names(&self.display_names(&self.incomplete_before));
            notes.push(format!(
                "The errors of {names} may be older than shown: there are too many before the range."
            ));
        }
        if let Some(error) = &self.look_back_failure {
            notes
                .push(format!("Errors may be older than shown, because older data cannot be read: {error}."));
        }
        if !self.gaps.fragmented.is_empty() {
            notes.push(format!(
                "Stack traces of {} arrive as separate lines, and are left out. Join them with the stage multiline of your collector.",
                names(&self.gaps.fragmented)
            ));
        }
        if !self.gaps.truncated.is_empty() {
            notes.push(format!(
                "Stack traces in the spans of {} were cut at {} bytes, and may lack their root cause. Set ingestion_max_attribute_bytes to more than that.",
                names(&self.gaps.truncated),
                self.attribute_bytes_max
            ));
        }
        if self.gaps.may_count_twice {
            notes.push(
                "There are so many occurrences that some may count twice, as a log line and as a span event."
                    .to_owned(),
            );
        }
        if self.gaps.has_masked_users {
            notes.push("Users whose ids are masked are not counted.".to_owned());
        }
        if self.gaps.lacks_users {
            notes.push(format!(
                "Numbers of users are lower bounds: at most {ALL_USERS_MAX} are counted for all errors."
            ));
        } else if self.groups.values().any(|group| !group.users.is_exact()) {
            notes.push("Large numbers of users are estimates.".to_owned());
        }
        notes
    }

    fn display_names(&self, services: &BTreeSet<ServiceId>) -> BTreeSet<String> {
        let found = |id| self.services.as_ref()?.find(id);
        services
            .iter()
            .map(|id| found(id).map_or(&id.name, |service| &service.display_name).clone())
            .collect()
    }

    /// Adds the rows of `run`. With `has_no_level`, the text of a line must show that it is an error.
    ///
    /// # Errors
    /// The rejection of the memory budget.
    pub fn add_run(&mut self, signal: Signal, run: Run, has_no_level: bool) -> Result<()> {
        let labels = &run.stream.labels;
        let source = Source::of(signal, labels);
        let is_selected = self.request.selects_stream(labels);
        let service = match &self.services {
            None => Some(&source.service),
            Some(services) => services.find(&source.service).map(|service| &service.id),
        };
        let occurrences = self.total.occurrences;
        if let Some(service) = service.filter(|_| is_selected != Some(false)).cloned() {
            let place_hash = id::place_hash(&service.place);
            let origin = Origin {
                key: service_key(&service),
                service,
                place_hash,
                is_selected: is_selected.is_some(),
                context: Context::default().or_pairs(&mut labels.iter()),
            };
            self.add_rows(signal, &origin, run.rows, has_no_level)?;
        }
        // Until the groups are joined, records the sources that had errors or that the filters exclude.
        if self.services.is_none() && (is_selected == Some(false) || self.total.occurrences > occurrences) {
            self.add_source(source);
        }
        self.gaps.lacks_users |= self.users >= ALL_USERS_MAX;
        self.gaps.may_count_twice |= self.pairing.has_overflowed && self.has_events;
        let groups = self.groups.len() * GROUP_BYTES + self.detailed_count * EXAMPLES_BYTES;
        let entries = (2 * self.shapes.len() + self.users) * ENTRY_BYTES;
        self.memory.resize((groups + entries + self.source_bytes + self.pairing.held_bytes()) as u64)
    }

    fn add_rows(
        &mut self,
        signal: Signal,
        origin: &Origin<'_>,
        rows: RunRows,
        has_no_level: bool,
    ) -> Result<()> {
        match (rows, signal) {
            (RunRows::Spans(spans), _) => spans.spans().rev().for_each(|span| self.add_span(origin, span)),
            (rows, Signal::Span) => {
                let columns = SpanColumns::from_rows(&rows.into_plain());
                let columns = columns.ok_or_else(|| Error::corrupt("a stored span is damaged"))?;
                columns.spans().rev().for_each(|span| self.add_span(origin, span));
            }
            (rows, Signal::Line | Signal::Sample) => {
                rows.with_texts().rows().rev().for_each(|row| self.add_line(origin, row, has_no_level))
            }
        }
        Ok(())
    }

    fn add_line(&mut self, origin: &Origin<'_>, row: RowRef<'_>, has_no_level: bool) {
        let service = &origin.service.name;
        let stream = origin.context;
        let line = String::from_utf8_lossy(row.body);
        let metadata = row.metadata;
        let level = metadata.get(DETECTED_LEVEL).unwrap_or("");
        if is_fragment(&line) {
            if !self.is_looking_back {
                remember(&mut self.gaps.fragmented, service);
            }
            return;
        }
        let needed = if has_no_level { Evidence::needed_by(&line, level) } else { Some(Evidence::None) };
        let Some(evidence) = needed else { return };
        let ErrorAttributes { kind, error, stack_trace } = ErrorAttributes::new(metadata.iter());
        let report = Report {
            origin,
            signal: Signal::Line,
            ts_ns: row.ts_ns,
            texts: [kind.1, custom_fingerprint(metadata.iter()), error.1, stack_trace.1, &line],
            evidence,
            parse: &|| {
                Some(Exception::of_log(&line, metadata.iter())).filter(|found| evidence.is_given_by(found))
            },
            query: &|exception| search_query::of_line(service, exception, &line, metadata),
        };
        let Some(class @ Class { number, .. }) = self.classify(&report) else { return };
        let context = stream.or_pairs(&mut metadata.iter());
        if self.is_looking_back {
            return self.see(class, row.ts_ns, &context);
        }
        let context = context.or_line(&line);
        self.pairing.add_line(number, row.ts_ns, &context);
        if self.counted.contains(row.ts_ns) {
            self.record(number, &report, &context, true);
        }
    }

    fn add_span(&mut self, origin: &Origin<'_>, span: SpanRef<'_>) {
        let service = &origin.service.name;
        let stream = origin.context;
        for event in span.details().iter().flat_map(|details| &details.events) {
            let [kind, message, stack] = ["exception.type", "exception.message", "exception.stacktrace"]
                .map(|name| text_of(event, name));
            if kind.is_empty() && message.is_empty() && stack.is_empty() {
                continue;
            }
            let fingerprint = match text_of(event, FINGERPRINT_FIELD) {
                "" => span.attribute(FINGERPRINT_FIELD).map_or("", |value| value.text),
                own => own,
            };
            let event_ns = span.start_ns().saturating_add(event.ts_ns.max(0));
            let report = Report {
                origin,
                signal: Signal::Span,
                // An event without a timestamp appears to lie long before its span. An event in the future would mark its error as
                // regressed forever.
                ts_ns: event_ns.min(self.range().end_ns),
                texts: [kind, fingerprint, message, stack, ""],
                evidence: Evidence::None,
                parse: &|| Some(Exception::from_parts(kind, message, stack)?.with_fingerprint(fingerprint)),
                query: &|exception| search_query::of_event(service, exception, kind, message),
            };
            let Some(class) = self.classify(&report) else { continue };
            let trace = hex::encode(&span.trace_id());
            let user = user_attributes().find_map(|name| span.attribute(name)).map_or("", |user| user.text);
            let context = Context { user: exceptions::cut(user, 128), trace: &trace, ..stream };
            if self.is_looking_back {
                self.see(class, report.ts_ns, &context);
            } else {
                let recording = Recording::new(span, if message.is_empty() { stack } else { message });
                let trace = span.trace_id();
                let number = class.number;
                let is_counted = self.add_event(&EventReport {
                    report: &report,
                    context,
                    trace,
                    number,
                    event_ns,
                    recording,
                });
                self.has_events = true;
                if !self.counted.contains(span.start_ns()) {
                    continue;
                }
                self.note_late_event(event_ns);
                // Truncation may stop up to three bytes early, to avoid splitting a UTF-8 character.
                let is_cut =
                    self.attribute_bytes_max.checked_sub(stack.len() as u64).is_some_and(|gap| gap < 4);
                if is_counted && is_cut && !stack.is_empty() {
                    remember(&mut self.gaps.truncated, service);
                }
            }
        }
    }

    /// Remembers the time around an event if its log line may lie in a later slice, beyond the margin of this one.
    fn note_late_event(&mut self, event_ns: i64) {
        let end_ns = self.range().end_ns;
        for ts_ns in [event_ns.saturating_sub(SECOND_NS), event_ns.saturating_add(SECOND_NS)] {
            if self.counted.end_ns < end_ns && (end_ns..end_ns.saturating_add(DAY_NS)).contains(&ts_ns) {
                self.late_minutes.insert(ts_ns - ts_ns.rem_euclid(MINUTE_NS));
            }
        }
    }

    /// Notes an occurrence before the range in its group and its former groups, without counting it.
    fn see(&mut self, Class { number, formers }: Class, ts_ns: i64, context: &Context<'_>) {
        for former in formers.into_iter().flatten() {
            self.former_groups.see(former, ts_ns);
        }
        if let Some(group) = self.groups.get_mut(&number) {
            group.see(ts_ns, context.version);
        }
    }

    /// Adds the user, the trace and the search match of `report` to the group `number`. The occurrence itself
    /// is counted only if `is_counted`.
    fn record(&mut self, number: u64, report: &Report<'_>, context: &Context<'_>, is_counted: bool) {
        let Some(group) = self.groups.get_mut(&number) else { return };
        if is_counted {
            group.add(report.ts_ns, context, &|| (report.parse)().unwrap_or_default());
        }
        self.gaps.has_masked_users |= context.has_masked_user();
        let user = if self.users < ALL_USERS_MAX { context.user } else { "" };
        self.users +=
            usize::from(group.add_context(report.ts_ns, &Context { user, ..*context }, report.signal));
        group.is_selected |= report.origin.is_selected;
        if !group.matches_search {
            let service = group.service.name.as_str();
            let error = id::format_id(group.error);
            let others = [service, context.user, context.version, context.trace, &group.id, &error];
            group.matches_search = has_words(&[&report.texts[..], &others[..]].concat(), &self.words);
        }
    }
}

/// A hash of `service` with its place.
fn service_key(service: &ServiceId) -> u64 {
    xxh3_64_with_seed(service.name.as_bytes(), id::place_hash(&service.place))
}

/// Whether `texts` together contain all `words`, which are in lower case.
fn has_words(texts: &[&str], words: &[String]) -> bool {
    let text = texts.join("\n").to_lowercase();
    words.iter().all(|word| text.contains(word))
}

/// Whether `line` is a single line from within a stack trace.
fn is_fragment(line: &str) -> bool {
    let text = line.trim();
    let is_frame = line.starts_with(['\t', ' ']) && text.starts_with("at ") && text.contains(['(', ':']);
    (is_frame || text == "Traceback (most recent call last):") && !text.contains('\n')
}

fn remember<T: Clone + Ord>(services: &mut BTreeSet<T>, service: &T) {
    if services.len() < SERVICES_MAX && !services.contains(service) {
        services.insert(service.clone());
    }
}

fn text_of<'a>(event: &'a Event, name: &str) -> &'a str {
    match event.attributes.iter().find(|(own, _)| own == name) {
        Some((_, Value::String(text))) => text,
        _ => "",
    }
}

/// Lists the first few `services` for use in a note.
pub fn names(services: &BTreeSet<String>) -> String {
    const NAMED_MAX: usize = 5;
    let named = services.iter().take(NAMED_MAX).map(String::as_str).collect::<Vec<_>>().join(", ");
    match services.len().saturating_sub(NAMED_MAX) {
        0 => named,
        more => format!("{named} and {more} more services"),
    }
}
