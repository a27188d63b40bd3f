//! Reads exceptions and error lines from the stores, and groups them (`docs/guide/errors.md`).
//!
//! Groups are computed for each request; only the states that users give them are stored, in the [`MarkStore`].

mod answer;
mod collector;
mod context;
mod group;
mod history;
mod id;
mod marks;
mod pairing;
mod scan;
mod search_query;
mod watch;

pub use answer::{Detail, ErrorList, Group, Histogram, Occurrence, Query, State, VersionCount};
pub use marks::{Mark, MarkState, MarkStore, Marks, Subject};
pub use watch::{News, Reason, Watch};

use base::unit::{Period, SECOND_NS};
use base::{ByteBudget, Clock, Error, ErrorKind, Pool, Result};
use collector::Collector;
use logql::run::LogEngine;
use model::labels::GoQuoted;
use model::{BoxFuture, Limits, PerSignal, Select, Signal, Tenant, TimeRange};
use std::cmp::Reverse;
use std::sync::Arc;

/// Most groups in a list.
const LISTED_MAX: usize = 500;

/// Time after which a request stops looking further back. Somebody waits for the answer.
const LOOK_BACK_PATIENCE_NS: i64 = 2 * SECOND_NS;

/// The stores, with the permissions and limits of one caller.
#[derive(Clone)]
pub struct Reader {
    pub stores: PerSignal<Arc<dyn Select>>,
    pub pool: Pool,
    pub clock: Clock,
    /// At least one.
    pub tenants: Vec<Tenant>,
    pub limits: Arc<Limits>,
    pub memory: ByteBudget,
}

/// The errors that a caller wants. An empty text matches all.
#[derive(Clone, Debug)]
pub struct Request {
    pub range: TimeRange,
    pub service: String,
    pub environment: String,
    pub namespace: String,
    /// Words that one occurrence must all contain, in any case.
    pub search: String,
    pub state: Option<State>,
}

impl Request {
    /// All errors of `range`.
    pub fn new(range: TimeRange) -> Self {
        let [service, environment, namespace, search] = Default::default();
        Self { range, service, environment, namespace, search, state: None }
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
            collector.groups.retain(|_, group| {
                group.count > 0
                    && group.matches_search
                    && request.state.is_none_or(|state| state == group.state())
            });
            let (collector, history) = self.look_back(collector, LOOK_BACK_PATIENCE_NS).await?;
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
                errors.truncate(LISTED_MAX);
            }
            Ok(ErrorList { errors, notes })
        })
    }

    /// The group `id` with its stack trace, versions and newest occurrences.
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
            collector.groups.retain(|own, group| *own == number && group.count > 0);
            let (collector, history) = self.look_back(collector, LOOK_BACK_PATIENCE_NS).await?;
            let Some(group) = collector.groups.get(&number) else {
                let text = format!("the error {id} does not occur in this time range; choose a longer one");
                return Err(Error::new(ErrorKind::Missing, text));
            };
            let mut notes = collector.notes();
            notes.extend(history.note());
            Ok(group.detail(history.is_new(group, &collector), notes))
        })
    }

    /// Reads the range. The group `detailed` also keeps its examples.
    async fn collect(&self, request: &Request, marks: &Marks, detailed: Option<u64>) -> Result<Collector> {
        let (range, length_max) = (request.range, self.limits.max_query_length);
        if range.end_ns <= range.start_ns {
            return Err(Error::invalid("the end of the time range must be after its start"));
        }
        if !length_max.is_zero() && range.length_ns() > length_max.ns() {
            return Err(Error::limit(format!(
                "the time range of {} is longer than the limit of {length_max}; choose a shorter one, or raise max_query_length",
                Period(range.length_ns())
            )));
        }
        let mut collector = Collector::new(request, marks, detailed, self.memory.lease(0)?);
        collector.attribute_bytes_max =
            exceptions::stack_trace_bytes_max(self.limits.ingestion_max_attribute_bytes.0);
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
        let services: Vec<String> =
            Some(request.service.clone()).into_iter().filter(|name| !name.is_empty()).collect();
        if let Some(note) = self.refusal_of_logs(&request.service, allowed).await? {
            collector.has_logs = false;
            collector.note(note);
        }
        let search_max = self.limits.max_search_duration;
        let spans_since_ns =
            if search_max.is_zero() { i64::MIN } else { allowed.end_ns.saturating_sub(search_max.ns()) };
        if spans_since_ns > allowed.start_ns {
            collector.note(format!(
                "Spans were read only for the last {} of the range, because of the limit max_search_duration.",
                search_max.prometheus_text()
            ));
        }
        let has_logs = collector.has_logs;
        let scope =
            scan::Scope { services, has_logs, spans_since_ns, deadline_ns: i64::MAX, stats: Arc::default() };
        self.scan(collector, allowed, &scope).await
    }

    /// A note if limits such as `required_labels` or `blocked_queries` reject the selector of the lines as a query.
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

#[cfg(test)]
mod tests;
