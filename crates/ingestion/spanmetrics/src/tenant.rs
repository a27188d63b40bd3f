//! The span metrics and service graph of one tenant.
//!
//! `observe` counts each span in the `SeriesTable` and passes it to the `ServiceGraph`. A span that ended too
//! long ago is counted in `LateCounts` instead, and stays out of the graph. `collect` turns the table into a
//! batch of samples once per interval. Between collections, changed values go to the `Journal`, so that they
//! can be recovered after a crash.

use crate::access_labels::{self, AccessLabels};
use crate::graph::{RequestKey, ServiceGraph, WaitingSpan};
use crate::journal::{Journal, Update};
use crate::moving_spans::MovingSpan;
use crate::series::{LateCounts, SeriesTable};
use crate::settings::Settings;
use crate::slo::{self, Thresholds};
use crate::spans::{ResourceLabels, observe, observe_target};
use base::unit::MS_NS;
use model::span::{SpanHead, TraceId};
use model::{Batch, BatchBuilder, Signal, Tenant};
use std::path::PathBuf;
use std::sync::Arc;
use tenant_state::Erasure;

#[derive(Debug)]
pub struct TenantMetrics {
    settings: Settings,
    /// The tenant's SLOs. They are kept outside `Settings`, because changing them must not reset the other series.
    pub slos: Option<Arc<Thresholds>>,
    /// Labels that access policies use. They are kept outside `Settings` for the same reason.
    pub access: Arc<AccessLabels>,
    table: SeriesTable,
    graph: ServiceGraph,
    /// Time of the last collection, or that of the start, Unix nanoseconds.
    collected_ns: i64,
    /// Time of the last attempt to store samples, Unix nanoseconds.
    pub attempted_ns: i64,
    /// Samples that the store has not confirmed. They are kept because no later batch repeats a counter's initial 0 or the counts of late
    /// spans.
    pub unconfirmed: Option<Batch>,
    /// `None` without a data directory.
    pub journal: Option<Journal>,
    late: LateCounts,
    /// See [`TenantCounts::late_spans`].
    late_spans: LateSpans,
    /// See [`TenantCounts::filtered_spans`].
    filtered_spans: u64,
    /// Buffer for keys.
    key: Vec<u8>,
}

/// Numbers about the metrics of a tenant, since its last collection.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct TenantCounts {
    /// Number of series now.
    pub series: usize,
    /// Observations that went to series for the overflow.
    pub overflowed: u64,
    /// Observations that also lost their service.
    pub unattributed: u64,
    /// Spans that the service graph did not take, because too many waited.
    pub dropped_spans: u64,
    /// Spans without a counterpart.
    pub expired_spans: u64,
    /// Spans that had ended long before they arrived.
    pub late_spans: LateSpans,
    /// Spans that filter policies kept out of span metrics.
    pub filtered_spans: u64,
    /// Spans of clients and servers that filter policies kept out of the service graph.
    pub filtered_request_spans: u64,
}

/// Counts of late spans, by the metrics that they are missing from.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct LateSpans {
    /// Spans that no metric counts, because they were too old or too many.
    pub uncounted: u64,
    /// Spans that are missing only from the service graph.
    pub not_in_graph: u64,
    /// Spans of services with an SLO, whose rules have already recorded that time.
    pub not_in_budgets: u64,
}

impl TenantMetrics {
    /// Metrics that begin at `now_ns`. In a cluster `instance` is the name of this process.
    pub fn new(settings: Settings, instance: Option<Arc<str>>, now_ns: i64) -> Self {
        Self {
            settings,
            slos: None,
            access: Arc::default(),
            table: SeriesTable::new(instance),
            graph: ServiceGraph::default(),
            collected_ns: now_ns,
            attempted_ns: now_ns,
            unconfirmed: None,
            journal: None,
            late: LateCounts::default(),
            late_spans: LateSpans::default(),
            filtered_spans: 0,
            key: Vec::new(),
        }
    }

    /// Applies new settings. If labels or buckets change, all series restart. If only limits or filters change, the series continue.
    pub fn set_settings(&mut self, settings: Settings) {
        // Copy the limits and filters first, so that the comparison below sees only the settings that need a
        // restart.
        self.settings.max_series = settings.max_series;
        (self.settings.slack_ns, self.settings.late_age_max_ns) =
            (settings.slack_ns, settings.late_age_max_ns);
        if settings.filter != self.settings.filter || settings.request_filter != self.settings.request_filter
        {
            self.settings.filter.clone_from(&settings.filter);
            self.settings.request_filter.clone_from(&settings.request_filter);
        }
        if settings != self.settings {
            self.late.retire();
            let late = std::mem::take(&mut self.late);
            let unconfirmed = self.unconfirmed.take();
            let new = Self::new(settings, self.table.instance(), self.collected_ns);
            *self = Self { unconfirmed, late, journal: self.journal.take(), ..new };
        }
    }

    /// Counts the spans of `batch`.
    pub fn observe(&mut self, batch: &Batch, now_ns: i64) {
        let Self { settings, table, graph, key, late, late_spans, filtered_spans, slos, access, .. } = self;
        table.access.clone_from(access);
        for stream in batch.streams() {
            let resource =
                ResourceLabels::new(stream.labels, access_labels::of_stream(access, stream.labels));
            // The target info is recorded once per stream, at its first span that is accepted and not late.
            let mut lacks_target = settings.target_info;
            let thresholds = slos.as_ref().and_then(|slos| slos.get(resource.service));
            for row in stream.rows() {
                let Some(span) = SpanHead::read(row.body) else { continue };
                let end_ns = row.ts_ns.saturating_add(span.duration_ns.max(0));
                let is_late = settings.is_late(end_ns, now_ns);
                let table = if is_late {
                    late_spans.not_in_budgets +=
                        u64::from(thresholds.is_some() && settings.late_age_max_ns > 0);
                    let Some(table) = late.table_at(settings, access, end_ns, now_ns) else {
                        late_spans.uncounted += 1;
                        continue;
                    };
                    late_spans.not_in_graph += u64::from(settings.graph);
                    table
                } else {
                    &mut *table
                };
                let weight = settings.weights.of_row(stream.labels, &span, row.metadata);
                if settings.has_span_metrics() && !settings.filter.accepts(stream.labels, &span, row.metadata)
                {
                    *filtered_spans += 1;
                } else if settings.has_span_metrics() {
                    if !is_late && std::mem::take(&mut lacks_target) {
                        observe_target(settings, table, &resource, now_ns, key);
                    }
                    observe(settings, table, &resource, (&span, &row, weight), now_ns, key);
                }
                for latency_ns in thresholds.into_iter().flatten() {
                    slo::observe(
                        table,
                        settings.max_series,
                        &resource,
                        *latency_ns,
                        (&span, weight),
                        now_ns,
                        key,
                    );
                }
                if settings.graph && !is_late {
                    graph.observe(settings, table, &resource, (&span, &row), now_ns);
                }
            }
        }
    }

    /// Removes and returns the unpaired spans whose trace is paired on another node.
    pub fn take_moving(&mut self, is_elsewhere: impl Fn(&TraceId) -> bool) -> Vec<(RequestKey, WaitingSpan)> {
        self.graph.take_moving(is_elsewhere)
    }

    /// Accepts spans that are to be paired on this node from now on.
    pub fn pair(&mut self, spans: &[MovingSpan], now_ns: i64) {
        let Self { settings, table, graph, access, .. } = self;
        table.access.clone_from(access);
        for MovingSpan { key, span, .. } in spans.iter().filter(|_| settings.graph) {
            let span = WaitingSpan { has_moved: true, ..span.clone() };
            graph.pair(settings, table, *key, span, now_ns);
        }
    }

    /// Drops all state that would write the series covered by `erasure` again. Returns whether any of them got a sample after the delete
    /// request.
    pub fn erase(&mut self, erasure: &Erasure, now_ns: i64) -> bool {
        let series = self.table.len();
        self.table.erase(erasure);
        self.late.erase(erasure);
        let mut is_journal_affected = self.table.len() < series;
        if let Some(batch) =
            self.unconfirmed.as_mut().filter(|_| erasure.covers_sample_times(i64::MIN, i64::MAX))
        {
            let covered =
                batch.streams().enumerate().filter(|(_, stream)| erasure.rows.matches(stream.labels));
            let rest = batch.without_streams(&Vec::from_iter(covered.map(|(at, _)| at)));
            is_journal_affected |= rest.stream_count() < batch.stream_count();
            *batch = rest;
        }
        if let Some(journal) = self.journal.as_mut().filter(|_| is_journal_affected) {
            journal.confirm();
            journal.restart(&mut self.table);
        }
        // The labels of a request are known only when its wait ends. So a waiting span is dropped if any of
        // its values matches one of the selector's required matchers.
        let matchers = erasure.rows.matchers().iter();
        let is_other_metric = matchers.clone().any(|one| {
            one.name == "__name__" && one.op == model::MatchOp::Equal && !one.value.contains("service_graph")
        });
        if !is_other_metric
            && erasure.covers_sample_times(now_ns.saturating_sub(self.settings.wait_ns), now_ns)
        {
            let required: Vec<_> =
                matchers.filter(|one| one.name != "__name__" && !one.matches_empty()).collect();
            self.graph.erase(|value| required.iter().any(|matcher| matcher.matches(value)));
        }
        self.table.len() < series && self.collected_ns > erasure.created_ns
    }

    /// Adopts the samples in `batch`, which an earlier process left in the journal files at `paths`. They are
    /// due at once.
    pub fn recover(&mut self, batch: Batch, paths: Vec<PathBuf>) {
        (self.unconfirmed, self.attempted_ns) = (Some(batch), i64::MIN);
        if let Some(journal) = &mut self.journal {
            journal.adopt(paths);
        }
    }

    /// Notes that the store has the unconfirmed batch, or will never take it.
    pub fn confirm(&mut self) {
        self.unconfirmed = None;
        self.journal.iter_mut().for_each(Journal::confirm);
    }

    /// Takes the changes up to `now_ns` that are not in the journal files yet.
    pub fn journal_update(&mut self, now_ns: i64) -> Option<Update> {
        // A value that changed after a collection needs a later timestamp than that collection's sample.
        self.note(now_ns.max(self.collected_ns.saturating_add(MS_NS)));
        self.journal.as_mut()?.take_update()
    }

    fn note(&mut self, ts_ns: i64) {
        let has_late_batch = self.unconfirmed.as_ref().is_some_and(Batch::is_backfill);
        let has_waiting_spans = self.graph.has_waiting() || self.late.has_waiting() || has_late_batch;
        if let Some(journal) = &mut self.journal {
            journal.note(&mut self.table, self.collected_ns, ts_ns, has_waiting_spans);
        }
    }

    /// Whether it is time for samples.
    pub fn is_due(&self, now_ns: i64) -> bool {
        now_ns.saturating_sub(self.attempted_ns) >= self.settings.interval_ns
    }

    /// Whether the counts of late spans cannot wait until samples are due.
    pub fn is_urgent(&self) -> bool {
        self.unconfirmed.is_none() && self.late.is_urgent(&self.settings)
    }

    /// Expires all waiting spans and flushes the late counts, for shutdown.
    pub fn finish(&mut self, now_ns: i64) {
        self.expire(now_ns.saturating_add(self.settings.wait_ns));
        self.late.end();
    }

    /// Whether the store lacks some counts.
    pub fn has_unstored(&self) -> bool {
        self.table.is_changed || self.unconfirmed.is_some() || !self.late.is_empty()
    }

    /// The next samples for late spans, or `None` if none are due. The batch is marked as a backfill, so it takes no capacity from live
    /// series.
    pub fn collect_late(&mut self, tenant: &Tenant, now_ns: i64) -> Option<Batch> {
        let mut batch = BatchBuilder::new(tenant.clone(), Signal::Sample, now_ns);
        self.late.collect(&mut batch, &self.settings, self.table.instance().as_deref(), now_ns);
        Some(batch.build().into_backfill()).filter(|batch| !batch.is_empty())
    }

    /// Ends the wait of unpaired spans whose time is over.
    pub fn expire(&mut self, now_ns: i64) {
        self.graph.expire(&self.settings, &mut self.table, now_ns);
    }

    /// Samples of all series at `now_ns`.
    pub fn collect(&mut self, tenant: &Tenant, now_ns: i64) -> (Batch, TenantCounts) {
        let mut batch = BatchBuilder::new(tenant.clone(), Signal::Sample, now_ns);
        self.note(now_ns);
        self.journal.iter_mut().for_each(Journal::seal);
        self.table.collect(&mut batch, now_ns, self.collected_ns, &self.settings.trace_id_label);
        (self.collected_ns, self.attempted_ns) = (now_ns, now_ns);
        let counts = TenantCounts {
            series: self.table.len(),
            overflowed: std::mem::take(&mut self.table.overflowed),
            unattributed: std::mem::take(&mut self.table.unattributed),
            dropped_spans: std::mem::take(&mut self.graph.dropped),
            expired_spans: std::mem::take(&mut self.graph.expired),
            late_spans: std::mem::take(&mut self.late_spans),
            filtered_spans: std::mem::take(&mut self.filtered_spans),
            filtered_request_spans: std::mem::take(&mut self.graph.filtered),
        };
        (batch.build(), counts)
    }

    /// Whether nothing is counted any more.
    pub fn is_empty(&self) -> bool {
        self.table.len() == 0
            && self.graph.is_empty()
            && !self.has_unstored()
            && self.journal.as_ref().is_none_or(Journal::is_empty)
            && self.late_spans == LateSpans::default()
            && self.filtered_spans + self.graph.filtered == 0
    }
}

#[cfg(test)]
mod tests;
