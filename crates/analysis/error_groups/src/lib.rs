//! Reads exceptions and error lines from the stores, and groups them (`docs/guide/query/errors.md`).
//!
//! Groups are computed from the rows, and those of past hours and days are kept in the [`SummaryCache`]. Only the states that users give
//! them are stored, in the [`MarkStore`].

mod answer;
mod cache;
mod collector;
mod context;
mod group;
mod histogram;
mod history;
mod id;
mod listing;
mod marks;
mod merges;
mod occurrences;
mod pairing;
mod regrouping;
mod scan;
mod search_query;
mod services;
mod slices;
mod users;
mod watch;

pub use answer::{Detail, ErrorList, Group, Histogram, Occurrence, Query, State, VersionCount};
pub use cache::{CacheAccess, Dependency, ListDependencies, Question, SummaryCache};
pub use id::Aliases;
pub use marks::{Mark, MarkState, MarkStore, Marks, Subject};
pub use occurrences::Occurrences;
pub use watch::{News, Reason, Watch};

use base::unit::{MS_NS, Period, SECOND_NS};
use base::{ByteBudget, Clock, Error, ErrorKind, Pool, Result};
use collector::Collector;
use group::GroupStats;
use limits::Limits;
use logql::run::LogEngine;
use model::labels::GoQuoted;
use model::time::rfc3339;
use model::{BoxFuture, PerSignal, Select, Signal, Tenant, TimeRange};
use scan::Scope;
use slices::Slices;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Maximum number of groups in a list.
const LISTED_MAX: usize = 500;

/// Time after which a request stops looking further back, because a user is waiting for the answer.
const LOOK_BACK_PATIENCE_NS: i64 = 2 * SECOND_NS;

/// The stores, with the permissions and limits of one caller.
#[derive(Clone)]
pub struct Reader {
    pub stores: PerSignal<Arc<dyn Select>>,
    pub pool: Pool,
    pub clock: Clock,
    /// The tenants to read; at least one.
    pub tenants: Vec<Tenant>,
    pub limits: Arc<Limits>,
    pub memory: ByteBudget,
    /// The summary cache. Without it, every range is read in one piece.
    pub cache: Option<CacheAccess>,
}

/// The errors that a caller wants. An empty text matches all.
#[derive(Clone, Debug)]
pub struct Request {
    pub range: TimeRange,
    /// A name, or a display name such as `api (staging)`.
    pub service: String,
    pub environment: String,
    pub namespace: String,
    pub cluster: String,
    /// Words that one occurrence must all contain, in any case.
    pub search: String,
    pub state: Option<State>,
}

impl Request {
    /// All errors of `range`.
    pub fn new(range: TimeRange) -> Self {
        let [service, environment, namespace, cluster, search] = Default::default();
        Self { range, service, environment, namespace, cluster, search, state: None }
    }
}

impl Reader {
    /// The groups that occur in the range: regressed and new ones first, then the most frequent.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for an empty range, [`ErrorKind::Limit`] for the limits of queries, and the errors of the stores.
    pub fn list<'a>(&'a self, request: &'a Request, marks: &'a Marks) -> BoxFuture<'a, Result<ErrorList>> {
        Box::pin(async move {
            let mut collector = self.collect(request, marks, None).await?;
            let has_state = |group: &GroupStats| request.state.is_none_or(|state| state == group.state());
            collector.groups.retain(|_, group| {
                // Only the look-back shows whether a group keeps the state of its former group.
                let is_undecided = || marks::inherited(marks, &group.aliases).is_some();
                group.count > 0 && group.matches_search && (has_state(group) || is_undecided())
            });
            let (mut collector, history) = self.look_back(collector, LOOK_BACK_PATIENCE_NS).await?;
            let settled = collector.settle_former_marks(history.look_back);
            collector.groups.retain(|_, group| has_state(group));
            let mut errors: Vec<Group> = collector
                .groups
                .values()
                .map(|group| group.answer(history.is_new(group, &collector)))
                .collect();
            errors.sort_by_key(|group| {
                let is_news =
                    group.state == State::Regressed || (group.is_new && group.state == State::Unresolved);
                Reverse((is_news, group.count))
            });
            let mut notes = collector.notes();
            notes.extend(history.note().filter(|_| !errors.is_empty()));
            if errors.len() > LISTED_MAX {
                notes.push(format!(
                    "The list has the first {LISTED_MAX} of {} errors. Choose a service or search.",
                    errors.len()
                ));
                // Clients show new and open errors by default, so resolved and ignored errors must not push them out of the list.
                errors.sort_by_key(|group| {
                    !group.is_new && matches!(group.state, State::Resolved | State::Ignored)
                });
                errors.truncate(LISTED_MAX);
            }
            let covered_since_ms = collector.covered_since_ns.map(|since_ns| since_ns.div_euclid(MS_NS));
            Ok(ErrorList { errors, notes, covered_since_ms, settled })
        })
    }

    /// The group `id` with its stack trace, versions and newest occurrences. The id of an error in all places gives its most
    /// frequent group.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] if it does not occur in the range, and the errors of [`Reader::list`].
    pub fn detail<'a>(
        &'a self,
        id: &'a str,
        request: &'a Request,
        marks: &'a Marks,
    ) -> BoxFuture<'a, Result<Detail>> {
        Box::pin(async move {
            let number = id::parse_id(id)?;
            let mut collector = self.collect(request, marks, Some(number)).await?;
            let is_crowded =
                groups_of(&collector, number).is_empty() && !collector.gaps.incomplete.is_empty();
            if is_crowded && self.cache.is_some() {
                // Summaries omit groups that exceed their service's share, but a search may have found such a group.
                let uncached = Self { cache: None, ..self.clone() };
                collector = uncached.collect(request, marks, Some(number)).await?;
            }
            let found = groups_of(&collector, number);
            let key = found.first().map(|(key, _)| *key);
            for note in notes_on_others(&found) {
                collector.note(note);
            }
            collector.groups.retain(|own, _| Some(*own) == key);
            let (mut collector, history) = self.look_back(collector, LOOK_BACK_PATIENCE_NS).await?;
            collector.settle_former_marks(history.look_back);
            let Some(group) = collector.groups.values().next() else {
                let text = match collector.covered_since_ns.map(rfc3339) {
                    None => format!("the error {id} does not occur in this time range; choose a longer one"),
                    Some(time) => format!(
                        "the error {id} does not occur since {time}, and there was no time to read further; try again"
                    ),
                };
                return Err(Error::new(ErrorKind::Missing, text));
            };
            let mut notes = collector.notes();
            notes.extend(history.note());
            if group.versions.len() >= group::VERSIONS_MAX {
                notes.push(format!("At most {} versions are counted.", group::VERSIONS_MAX));
            }
            if !group.merged_ids.is_empty() {
                let count = group.merged_ids.len();
                notes.push(format!(
                    "{count} groups are merged here. The link to all log lines shows only one of them."
                ));
            }
            let conditions =
                collector.services.as_ref().map(|all| all.conditions(&group.service, Signal::Line));
            let selector = search_query::log_selector(&group.service.name, &conditions.unwrap_or_default());
            Ok(group.detail(history.is_new(group, &collector), selector, notes))
        })
    }

    /// Reads the range, and joins its groups. The group with the id `detailed` also keeps its examples.
    async fn collect(&self, request: &Request, marks: &Marks, detailed: Option<u64>) -> Result<Collector> {
        let collector = Box::pin(self.collect_named(request, None, marks, detailed)).await?;
        // A service may have parentheses in its own name, so the text is a display name only if no errors have that name.
        match request.service.strip_suffix(')').and_then(|rest| rest.rsplit_once(" (")) {
            Some((name, _)) if collector.groups.is_empty() && !name.is_empty() => {
                let plain = Request { service: name.to_owned(), ..request.clone() };
                Box::pin(self.collect_named(&plain, Some(&request.service), marks, detailed)).await
            }
            _ => Ok(collector),
        }
    }

    /// Does the work of [`Reader::collect`] for a plain name. A `display_name` chooses among the services of that name.
    async fn collect_named(
        &self,
        request: &Request,
        display_name: Option<&str>,
        marks: &Marks,
        detailed: Option<u64>,
    ) -> Result<Collector> {
        let range = request.range;
        let length_max = self.limits.max_query_length;
        if range.end_ns <= range.start_ns {
            return Err(Error::invalid("the end of the time range must be after its start"));
        }
        if !length_max.is_zero() && range.length_ns() > length_max.ns() {
            return Err(Error::limit(format!(
                "the time range of {} is longer than the limit of {length_max}; choose a shorter one, or raise max_query_length",
                Period(range.length_ns())
            )));
        }
        let mut collector = self.collector(request, marks, detailed)?;
        let allowed = TimeRange::new(range.start_ns.max(self.oldest_allowed_ns()), range.end_ns);
        if allowed != range {
            collector.note(
                "The start of the range was not read, because of the limit max_query_lookback.".to_owned(),
            );
        }
        if !self.limits.discover_log_levels {
            collector.note(
                "Log lines count only if they have an exception, because discover_log_levels is off."
                    .to_owned(),
            );
        }
        if let Some(note) = self.refusal_of_logs(&request.service, allowed).await? {
            collector.has_logs = false;
            collector.note(note);
        }
        let search_max = self.limits.max_search_duration;
        let spans_since_ns =
            if search_max.is_zero() { i64::MIN } else { allowed.end_ns.saturating_sub(search_max.ns()) };
        let scope = Scope::of_service(&request.service, collector.has_logs, spans_since_ns);
        let Some(mut slices) = Slices::plan(self, request, allowed, &scope).await? else {
            note_unread_spans(&mut collector, allowed.start_ns, spans_since_ns);
            return self.join_places(self.scan(collector, allowed, &scope).await?, display_name).await;
        };
        let mut collector = self.join_places(Box::pin(slices.read(collector)).await?, display_name).await?;
        note_unread_spans(&mut collector, slices.covered_since_ns, slices.spans_since_ns);
        if slices.covered_since_ns > allowed.start_ns {
            collector.covered_since_ns = Some(slices.covered_since_ns);
            collector.note(format!(
                "Only the errors since {} are counted, because there was no time to read more. {}",
                rfc3339(slices.covered_since_ns),
                if slices.has_advanced { "Reload to read further." } else { "Choose a shorter range." }
            ));
        }
        match detailed.and_then(|number| groups_of(&collector, number).first().map(|(key, _)| *key)) {
            Some(key) => Box::pin(slices.add_examples(collector, key)).await,
            None => Ok(collector),
        }
    }

    fn collector(&self, request: &Request, marks: &Marks, detailed: Option<u64>) -> Result<Collector> {
        let mut collector = Collector::new(request, marks, detailed, self.memory.lease(0)?);
        collector.attribute_bytes_max = self.attribute_bytes_max();
        Ok(collector)
    }

    fn attribute_bytes_max(&self) -> u64 {
        model::span::stack_trace_bytes_max(self.limits.ingestion_max_attribute_bytes.0)
    }

    /// Returns a note if limits such as `required_labels` or `blocked_queries` would reject a query with this service's log selector.
    async fn refusal_of_logs(&self, service: &str, range: TimeRange) -> Result<Option<String>> {
        let selector = match service {
            "" => r#"{service_name=~".+"}"#.to_owned(),
            service => format!("{{service_name={}}}", GoQuoted(service)),
        };
        let engine = LogEngine::new(self.stores[Signal::Line].clone(), self.pool.clone());
        match engine.check(&selector, range, &self.tenants, &self.limits).await {
            Err(error) if matches!(error.kind(), ErrorKind::Invalid | ErrorKind::Limit) => {
                Ok(Some(format!("Log lines were not read, because {selector} is rejected: {error}.")))
            }
            checked => checked.map(|()| None),
        }
    }

    fn oldest_allowed_ns(&self) -> i64 {
        match self.limits.max_query_lookback.ns() {
            0 => i64::MIN,
            lookback_ns => self.clock.now_ns().saturating_sub(lookback_ns),
        }
    }
}

/// The groups that occur in the range and have the id `number`, with their keys, the most frequent first.
fn groups_of(collector: &Collector, number: u64) -> Vec<(u64, &GroupStats)> {
    let id = id::format_id(number);
    let found = collector.groups.iter().filter(|(_, group)| group.count > 0 && group.aliases.contains(&id));
    let mut found = Vec::from_iter(found.map(|(key, group)| (*key, group)));
    // The id of an error without a host is also a former id of the same error with a host.
    found.sort_by_key(|(_, group)| (group.aliases.current().all(|own| own != id), Reverse(group.count)));
    found
}

/// Returns notes about the groups in `found` after the first one, which all have the same id.
fn notes_on_others(found: &[(u64, &GroupStats)]) -> Vec<String> {
    let Some(((_, shown), others)) = found.split_first() else { return Vec::new() };
    let (here, elsewhere): (Vec<&GroupStats>, Vec<_>) =
        others.iter().map(|(_, group)| *group).partition(|group| group.service == shown.service);
    let mut notes = Vec::new();
    if !here.is_empty() {
        notes.push(format!(
            "This id is from an earlier release, and its errors now form {} groups. The most frequent one is shown.",
            here.len() + 1
        ));
    }
    if !elsewhere.is_empty() {
        let names = BTreeSet::from_iter(elsewhere.iter().map(|group| group.display_name.clone()));
        notes.push(format!(
            "The same error also occurs in {}, which is not counted here.",
            collector::names(&names)
        ));
    }
    notes
}

fn note_unread_spans(collector: &mut Collector, start_ns: i64, spans_since_ns: i64) {
    if spans_since_ns > start_ns {
        let time = rfc3339(spans_since_ns);
        collector
            .note(format!("Spans before {time} were not read, because of the limit max_search_duration."));
    }
}

#[cfg(test)]
mod tests;
