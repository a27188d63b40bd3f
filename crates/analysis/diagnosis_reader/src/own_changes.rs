//! Finds changes to Trefoil itself that stop data from arriving, and the services that they affect.

use crate::Reader;
use crate::context::Context;
use crate::inventory::{Inventory, application_lines};
use base::unit::MINUTE_NS;
use base::{ErrorKind, Result};
use diagnosis::own_changes::{OwnChange, OwnChangeKind};
use model::{Labels, MatchOp, Matcher, Signal, StreamQuery, Tenant, TimeRange};
use std::sync::Arc;

/// Maximum number of changes reported for one time range. The newest are kept.
const CHANGES_MAX: usize = 30;
/// Length of the window before a change that is searched for the affected streams.
const BEFORE_NS: i64 = 15 * MINUTE_NS;

/// Returns the changes of a tenant that the server remembers. The flag says whether a policy restricts the reader.
pub type ChangeLookup = Arc<dyn Fn(&Tenant, bool) -> Vec<RecordedChange> + Send + Sync>;

/// A further condition on the labels of streams.
pub type StreamTest = Arc<dyn Fn(&Labels) -> bool + Send + Sync>;

/// A change as the server recorded it. It is shown only if it affects a stream that the caller may read.
#[derive(Clone)]
pub struct RecordedChange {
    pub kind: OwnChangeKind,
    /// See [`OwnChange::text`].
    pub text: String,
    pub at_ns: i64,
    /// See [`OwnChange::is_partial`].
    pub is_partial: bool,
    pub tenant: Tenant,
    pub signals: Vec<Signal>,
    /// Conditions on the streams that may lose data.
    pub matchers: Vec<Matcher>,
    pub test: Option<StreamTest>,
}

impl Reader {
    /// Returns the changes in `range`, oldest first, and a note if some were left out. `service_of` returns
    /// the service of a stream, or `None` to ignore the stream.
    ///
    /// # Errors
    /// Errors of the stores, except limits.
    pub async fn own_changes(
        &self,
        range: TimeRange,
        service_of: &(dyn Fn(Signal, &Labels) -> Option<String> + Sync),
    ) -> Result<(Vec<OwnChange>, Option<String>)> {
        let is_inside =
            |one: &&RecordedChange| (range.start_ns.max(self.oldest_ns())..range.end_ns).contains(&one.at_ns);
        let mut recorded: Vec<&RecordedChange> = self.changes.iter().filter(is_inside).collect();
        recorded.sort_by_key(|one| one.at_ns);
        let (older, newest) = recorded.split_at(recorded.len().saturating_sub(CHANGES_MAX));
        let mut changes = Vec::new();
        let mut is_complete = older.is_empty();
        for one in newest {
            match self.with_services(one, service_of).await {
                Err(error) if error.kind() == ErrorKind::Limit => is_complete = false,
                change => changes.push(change?),
            }
        }
        changes.retain(|one| !one.services.is_empty());
        let note =
            "Some changes of ingest rules, limits, agents and sources are left out. Choose a shorter range.";
        Ok((changes, (!is_complete).then(|| note.to_owned())))
    }

    async fn with_services(
        &self,
        recorded: &RecordedChange,
        service_of: &(dyn Fn(Signal, &Labels) -> Option<String> + Sync),
    ) -> Result<OwnChange> {
        let RecordedChange { kind, at_ns, is_partial, .. } = *recorded;
        let mut change =
            OwnChange { kind, text: recorded.text.clone(), at_ns, is_partial, services: Default::default() };
        let before = TimeRange::new((at_ns - BEFORE_NS).max(self.oldest_ns()), at_ns + 1);
        for &signal in &recorded.signals {
            let mut matchers = recorded.matchers.clone();
            match signal {
                Signal::Line => matchers.extend(application_lines()?),
                // Listing all series would cost too much, so these series represent their targets.
                Signal::Sample if matchers.is_empty() => {
                    matchers.push(Matcher::new(
                        "__name__",
                        MatchOp::Regex,
                        "up|target_info|traces_spanmetrics_calls_total",
                    )?);
                }
                Signal::Sample | Signal::Span => {}
            }
            let query = StreamQuery::new(recorded.tenant.clone(), signal, before, self.memory.clone());
            for stats in self.stores[signal].streams(StreamQuery { matchers, ..query }).await? {
                let labels = &stats.stream.labels;
                let service = recorded
                    .test
                    .as_ref()
                    .is_none_or(|test| test(labels))
                    .then(|| service_of(signal, labels));
                if let Some(service) = service.flatten() {
                    let lost = change.services.entry(service.into()).or_default();
                    match signal {
                        Signal::Line => lost.has_lines = true,
                        Signal::Sample | Signal::Span => lost.has_requests = true,
                    }
                }
            }
        }
        Ok(change)
    }
}

/// The changes from `start_ns` to the end of the grid.
pub(crate) async fn read(
    context: &Context<'_>,
    inventory: &Inventory,
    start_ns: i64,
) -> Result<Vec<OwnChange>> {
    let counters = inventory.meanings.requests.iter().chain(&inventory.unknown_counters);
    let counters: Vec<String> = counters.filter_map(|one| Some(inventory.stored(&one.count)?.name)).collect();
    let service_of = |signal: Signal, labels: &Labels| match labels.get("__name__") {
        Some(name) if signal.has_series() => {
            let tells_of_requests =
                matches!(name, "up" | "target_info") || counters.iter().any(|one| one == name);
            inventory
                .scope
                .service_of_series(labels.as_ref())
                .filter(|_| tells_of_requests)
                .map(str::to_owned)
        }
        _ => inventory.scope.service_of(labels.as_ref()).map(str::to_owned),
    };
    let (changes, note) =
        context.reader.own_changes(TimeRange { start_ns, ..context.range }, &service_of).await?;
    note.into_iter().for_each(|note| context.note(note));
    Ok(changes)
}
