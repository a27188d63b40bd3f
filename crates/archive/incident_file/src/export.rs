//! Collects the data of an incident into an `IncidentFile`.
//!
//! `export` copies, in this order: the log lines and samples of the chosen services (`copy_streams`), the
//! history of their alerts (`copy_history`), every trace in which they have a span (`copy_traces`), and the
//! log lines of other services for a sample of the failed traces (`copy_lines_of_failed_traces`). It then
//! adds the alerts that fired, and the dashboards that name these services or their metrics. Selectors may
//! overlap, so a stream is skipped if an earlier selector has matched it.

mod alerts;
mod blocks;
mod dashboards;

pub use alerts::Rule;
pub use blocks::BlockEncoder;

use crate::{Document, IncidentFile, Manifest};
use alerts::FiringTimes;
use base::unit::MINUTE_NS;
use base::{ByteBudget, Lease, Pool, Result};
use blocks::BlockWriter;
use futures_util::TryStreamExt as _;
use model::span::{STATUS_CODES, SpanHead, TraceId};
use model::{
    BoxFuture, Labels, MatchOp, Matcher, OwnStream, PerSignal, Predicate, RowColumns, Run, RunStream,
    ScanStats, Select, Selection, Signal, Tenant, TimeRange,
};
use query_shared::join::trace_id;
use redact::Redactor;
use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;
use traceql::run::TraceEngine;

/// Samples are also exported for this long before the range, because PromQL looks back that far from its first step.
const SAMPLE_MARGIN_NS: i64 = 5 * MINUTE_NS;

/// Memory used per trace id, counting both the list and the set that hold it.
const TRACE_ID_BYTES: u64 = 80;

/// Maximum number of failed traces whose log lines are collected from all services. Each trace id adds another string to search for in the
/// logs.
const FAILED_TRACES_MAX: usize = 100;

/// Labels by which series name a service. `client` and `server` come from the service graph.
const SERIES_LABELS: [&str; 9] = [
    "service_name",
    "service",
    "job",
    "app",
    "app_kubernetes_io_name",
    "container",
    "resource_service_name",
    "client",
    "server",
];

/// A callback that checks how much the stores have scanned so far, and fails if it is too much.
pub type ScanCheck = Box<dyn Fn(&ScanStats) -> Result<()> + Send + Sync>;

/// The parameters of an incident export, and the resources needed to run it.
pub struct Export {
    pub tenant: Tenant,
    /// Title, range, services and time of creation. The rest is filled in.
    pub manifest: Manifest,
    /// Oldest timestamp that may be read, even in the margins around the range, in Unix nanoseconds.
    pub oldest_ns: i64,
    /// Whether the file includes the services' logs, and whether it includes the alert history.
    pub has_service_lines: bool,
    pub has_history: bool,
    /// Selectors for further log streams and series, which are included although they do not belong to the services.
    pub more_lines: Vec<Vec<Matcher>>,
    pub more_series: Vec<Vec<Matcher>>,
    /// Dashboards and folders of the tenant, each with the name of its parent folder.
    pub documents: Vec<(Document, Option<String>)>,
    /// Whether all these dashboards are included. Otherwise only the dashboards that name a chosen service or one of its metrics
    /// are.
    pub has_chosen_dashboards: bool,
    pub rules: Vec<Rule>,
    /// Removes secrets from the exported data; `None` keeps them.
    pub redactor: Option<Arc<Redactor>>,
    pub stores: PerSignal<Arc<dyn Select>>,
    /// Ends the export if it has read too much.
    pub check_scan: ScanCheck,
    pub encoder: BlockEncoder,
    pub pool: Pool,
    pub memory: ByteBudget,
}

/// Builds the file. The returned lease accounts for the memory of its blocks.
///
/// # Errors
/// Errors of the stores; [`base::ErrorKind::Limit`] if the file exceeds its size limit or the memory budget.
pub fn export(export: Export) -> BoxFuture<'static, Result<(IncidentFile, Lease)>> {
    Box::pin(async move {
        let mut collector = Collector {
            blocks: BlockWriter::new(&export)?,
            stats: Arc::default(),
            metric_names: HashSet::new(),
            failed_traces: BTreeSet::new(),
            firing: FiringTimes::new(export.memory.lease(0)?),
            export,
        };
        let mut manifest = collector.export.manifest.clone();
        let range = manifest.range();
        manifest.lines = collector.copy_streams(Signal::Line, range).await?;
        let with_margin = TimeRange::new(range.start_ns - SAMPLE_MARGIN_NS, range.end_ns);
        manifest.samples = collector.copy_streams(Signal::Sample, with_margin).await?;
        if collector.export.has_history {
            manifest.lines += collector.copy_history(range).await?;
        }
        (manifest.traces, manifest.spans) = collector.copy_traces(range).await?;
        if collector.export.has_service_lines && !manifest.services.is_empty() {
            manifest.lines += collector.copy_lines_of_failed_traces(range).await?;
        }
        let Collector { export, blocks, metric_names, firing, .. } = collector;
        let redactor = export.redactor.clone();
        manifest.alerts = firing.into_alerts(&export.rules, redactor.as_deref(), &mut manifest);
        let is_all = export.has_chosen_dashboards || manifest.services.is_empty();
        let words = (!is_all).then(|| metric_names.into_iter().chain(manifest.services.clone()).collect());
        let choose = move || dashboards::choose(export.documents, words, redactor.as_deref());
        let documents = export.pool.run(choose).await?;
        manifest.dashboards = documents.iter().filter(|one| one.name.starts_with("board/")).count() as u64;
        manifest.secrets_removed = export.redactor.as_deref().map(Redactor::count);
        let (blocks, lease) = blocks.finish();
        Ok((IncidentFile { manifest, blocks, documents }, lease))
    })
}

struct Collector {
    export: Export,
    blocks: BlockWriter,
    stats: Arc<ScanStats>,
    metric_names: HashSet<String>,
    /// The lowest ids of the copied traces with a failed span. Ids are random, so these are a sample.
    failed_traces: BTreeSet<TraceId>,
    firing: FiringTimes,
}

impl Collector {
    /// Selectors of the streams that belong to the incident. They may overlap.
    fn selectors(&self, signal: Signal) -> Result<Vec<Vec<Matcher>>> {
        let services = &self.export.manifest.services;
        if services.is_empty() {
            return Ok(vec![Vec::new()]);
        }
        let (labels, more): (&[&str], &[Vec<Matcher>]) = match signal {
            Signal::Line if self.export.has_service_lines => (&["service_name"], &self.export.more_lines),
            Signal::Line => (&[], &self.export.more_lines),
            Signal::Sample => (&SERIES_LABELS, &self.export.more_series),
            Signal::Span => (&["resource.service.name"], &[]),
        };
        let names =
            services.iter().map(|name| model::go_regex::quote_meta(name)).collect::<Vec<_>>().join("|");
        let selector = |label: &&str| {
            // OpenTelemetry and Kubernetes prefix the `job` label with the namespace.
            let namespace = if *label == "job" { "(?:[^/]*/)?" } else { "" };
            Ok(vec![Matcher::new(label, MatchOp::Regex, &format!("{namespace}(?:{names})"))?])
        };
        labels.iter().map(selector).chain(more.iter().cloned().map(Ok)).collect()
    }

    fn selection(&self, signal: Signal, range: TimeRange, matchers: Vec<Matcher>) -> Selection {
        let Export { tenant, memory, oldest_ns, .. } = &self.export;
        let range = TimeRange::new(range.start_ns.max(*oldest_ns), range.end_ns);
        let all = Selection::new(tenant.clone(), signal, range, memory.clone());
        Selection { matchers, stats: self.stats.clone(), ..all }
    }

    async fn next_run(&self, runs: &mut RunStream) -> Result<Option<Run>> {
        let run = runs.try_next().await?;
        (self.export.check_scan)(&self.stats).map(|()| run)
    }

    /// Copies the rows of the chosen streams, and returns their number.
    async fn copy_streams(&mut self, signal: Signal, range: TimeRange) -> Result<u64> {
        let selectors = self.selectors(signal)?;
        let mut count = 0;
        for (at, matchers) in selectors.iter().enumerate() {
            let mut runs = self.export.stores[signal].select(self.selection(signal, range, matchers.clone()));
            while let Some(Run { stream, rows, .. }) = self.next_run(&mut runs).await? {
                if is_selected(&selectors[..at], &stream.labels) {
                    continue;
                }
                let rows = rows.into_plain();
                count += rows.len() as u64;
                if let Some(name) = stream.labels.get("__name__").filter(|_| signal.has_series()) {
                    if !self.metric_names.contains(name) {
                        self.metric_names.insert(name.to_owned());
                    }
                    self.firing.add(&stream.labels, &rows)?;
                }
                self.blocks.add(signal, stream, rows).await?;
            }
        }
        self.blocks.flush(signal).await?;
        Ok(count)
    }

    /// Reads the history of the alerts that belong to the incident, and copies its lines unless their whole stream is chosen.
    /// Returns the number of these lines.
    async fn copy_history(&mut self, range: TimeRange) -> Result<u64> {
        let of_lines = self.selectors(Signal::Line)?;
        let of_series = self.selectors(Signal::Sample)?;
        let history = vec![OwnStream::AlertHistory.matcher()?];
        let mut runs = self.export.stores.logs.select(self.selection(Signal::Line, range, history));
        let mut count = 0;
        while let Some(Run { stream, rows, .. }) = self.next_run(&mut runs).await? {
            let mut wanted = Vec::new();
            for row in rows.rows() {
                if self.firing.add_history(&row, |series| is_selected(&of_series, series))? {
                    wanted.push(row);
                }
            }
            if !is_selected(&of_lines, &stream.labels) {
                count += wanted.len() as u64;
                self.blocks.add(Signal::Line, stream, RowColumns::from_rows(wanted)).await?;
            }
        }
        self.blocks.flush(Signal::Line).await?;
        Ok(count)
    }

    /// Copies all spans of each trace in which a chosen service has a span in `range`. Returns the numbers of traces and spans.
    async fn copy_traces(&mut self, range: TimeRange) -> Result<(u64, u64)> {
        let Export { tenant, stores, pool, memory, oldest_ns, .. } = &self.export;
        let engine = TraceEngine::new(stores.traces.clone(), pool.clone()).with_memory(memory.clone());
        // Spans have a single selector.
        let matchers = self.selectors(Signal::Span)?.concat();
        let range = TimeRange::new(range.start_ns.max(*oldest_ns), range.end_ns);
        let (ids, extent) = engine.trace_extent(tenant, matchers, range).await?;
        if ids.is_empty() {
            return Ok((0, 0));
        }
        let _lease = memory.lease(ids.len() as u64 * TRACE_ID_BYTES)?;
        let predicates = vec![Predicate::Keys(ids.iter().copied().collect())];
        let selection = Selection { predicates, ..self.selection(Signal::Span, extent, Vec::new()) };
        let mut runs = self.export.stores.traces.select(selection);
        let mut count = 0;
        while let Some(Run { stream, rows, .. }) = self.next_run(&mut runs).await? {
            let rows = rows.into_plain();
            count += rows.len() as u64;
            for span in rows.rows().filter_map(|row| SpanHead::read(row.body)).filter(has_failed) {
                self.failed_traces.insert(span.trace_id);
                if self.failed_traces.len() > FAILED_TRACES_MAX {
                    self.failed_traces.pop_last();
                }
            }
            self.blocks.add(Signal::Span, stream, rows).await?;
        }
        self.blocks.flush(Signal::Span).await?;
        Ok((ids.len() as u64, count))
    }

    /// Copies the lines that `| trace` finds for the failed traces, unless their whole stream is chosen. Returns their number.
    async fn copy_lines_of_failed_traces(&mut self, range: TimeRange) -> Result<u64> {
        let ids = Vec::from_iter(self.failed_traces.iter().map(|id| base::hex::encode(id)));
        if ids.is_empty() {
            return Ok(0);
        }
        let filter = trace_id::lines_of_traces(&ids)?;
        // The first parts find the streams that have a trace id as a label. The last searches the lines of
        // all other streams.
        let mut parts = Vec::new();
        for name in &filter.id_names {
            parts.push((vec![Matcher::any_of(name, filter.ids.iter().map(String::as_str))?], Vec::new()));
        }
        parts.push((Vec::new(), vec![Predicate::Record(Arc::new(filter))]));
        let mut copied = self.selectors(Signal::Line)?;
        let mut count = 0;
        for (mut matchers, predicates) in parts {
            // The server's own streams quote trace ids, but are no part of a trace.
            matchers.push(OwnStream::matcher_of_others()?);
            let selection = Selection { predicates, ..self.selection(Signal::Line, range, matchers.clone()) };
            let mut runs = self.export.stores.logs.select(selection);
            while let Some(Run { stream, rows, .. }) = self.next_run(&mut runs).await? {
                if !is_selected(&copied, &stream.labels) {
                    let rows = rows.into_plain();
                    count += rows.len() as u64;
                    self.blocks.add(Signal::Line, stream, rows).await?;
                }
            }
            copied.push(matchers);
        }
        self.blocks.flush(Signal::Line).await?;
        Ok(count)
    }
}

fn has_failed(span: &SpanHead<'_>) -> bool {
    STATUS_CODES.get(usize::from(span.status)) == Some(&"STATUS_CODE_ERROR")
}

fn is_selected(selectors: &[Vec<Matcher>], labels: &Labels) -> bool {
    selectors.iter().any(|matchers| matchers.iter().all(|matcher| matcher.matches_labels(labels.as_ref())))
}

#[cfg(test)]
mod tests;
