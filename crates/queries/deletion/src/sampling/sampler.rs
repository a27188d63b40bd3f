//! Samples the traces of all tenants, window by window. For each window that is old enough, `Sampler::sample`
//! takes three steps:
//!
//! - It surveys the spans of the window.
//! - It collects the traces that must be kept: those that other signals refer to, pinned ones, those with
//!   spans in the margins, and those that the survey finds special.
//! - It deletes the other traces, except for a random share (`TraceDeletion`).
//!
//! The end of the last sampled window is stored in a document for each tenant.

use crate::sampling::references::References;
use crate::sampling::survey::{KeptTraces, Survey};
use base::unit::{HOUR_NS, MINUTE_NS};
use base::{ByteBudget, Clock, Error, Result};
use futures_util::StreamExt as _;
use limits::{Limits, TenantLimits};
use model::BoxFuture;
use model::row::RowColumnsBuilder;
use model::span::sampling::{Draw, SamplingState, UNSAMPLED_ENTRY, has_entry, with_entry};
use model::span::{RESOURCE, Span, SpanHead, trace_id_of};
use model::{
    Deletion, LabelsRef, Matcher, Operate, PerSignal, Projection, ReadPins, RowColumns, RowRef, Select,
    Selection, Signal, SpanWeights, Tenant, TimeRange,
};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tenant_state::{Document, Documents, Edit};

/// Length of a sampling window. Sampling a window rewrites the blocks in its time range.
pub const WINDOW_NS: i64 = 4 * HOUR_NS;

/// Margin on each side of a window. Traces that also have spans in a margin are kept, because the adjacent window could decide differently.
const MARGIN_NS: i64 = 15 * MINUTE_NS;

/// Minimum age of a window. Its traces must be complete.
const AGE_MIN_NS: i64 = HOUR_NS;

/// Memory for spans that are being read.
const BUDGET_BYTES: u64 = 256 << 20;

/// Trace state entry that marks a span whose probability already includes this sampler's. It is needed because an interrupted window is
/// sampled again.
pub const SAMPLED_ENTRY: &str = "trefoil=sampled";

/// Stores of spans, and the nodes that decide about their traces.
pub struct SamplerParts {
    /// Reads spans, and the logs and metrics that point to them.
    pub stores: PerSignal<Arc<dyn Select>>,
    /// Removes spans.
    pub operate: Arc<dyn Operate>,
    /// Pins, whose traces are kept whole.
    pub pins: Arc<dyn ReadPins>,
    /// How far each tenant was sampled.
    pub documents: Documents,
    pub limits: TenantLimits,
    /// Current time.
    pub clock: Clock,
    /// Time between two searches for windows that are old enough.
    pub interval: Duration,
    /// Tenants with stored spans.
    pub tenants: Box<dyn Fn() -> Vec<Tenant> + Send + Sync>,
    /// Whether this process rewrites blocks. If several processes share a bucket, only one should.
    pub is_active: Box<dyn Fn() -> bool + Send + Sync>,
}

/// Samples traces in the background.
pub struct Sampler {
    parts: SamplerParts,
    /// Each tenant's stored progress, advanced past any empty windows that follow it. Skipping those windows needs no bucket request.
    passed_until_ns: Mutex<HashMap<Tenant, i64>>,
}

/// State of a tenant, as stored.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Progress {
    /// Traces before this time were sampled, Unix nanoseconds.
    sampled_until_ns: i64,
}

/// Traces of a window that are removed.
struct TraceDeletion {
    tenant: Tenant,
    range: TimeRange,
    kept: KeptTraces,
    /// Fraction of the ordinary traces that is kept at random.
    share: f64,
    weights: SpanWeights,
}

fn parse_progress(tenant: &Tenant, document: Option<Document>) -> Result<Option<i64>> {
    let Some(document) = document.filter(|document| !document.content.is_empty()) else { return Ok(None) };
    let progress: Progress = serde_json::from_slice(&document.content)
        .map_err(|e| Error::corrupt(format!("the progress of sampling {tenant}")).with_source(e))?;
    Ok(Some(progress.sampled_until_ns))
}

impl Sampler {
    /// Creates a sampler. It does nothing until it is run.
    pub fn new(parts: SamplerParts) -> Self {
        Self { parts, passed_until_ns: Mutex::default() }
    }

    /// Samples windows when they are old enough, forever.
    pub fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            loop {
                tokio::time::sleep(self.parts.interval).await;
                if (self.parts.is_active)() {
                    self.sample_all().await;
                }
            }
        })
    }

    async fn sample_all(&self) {
        for tenant in (self.parts.tenants)() {
            let limits = (self.parts.limits)(&tenant);
            if limits.trace_sampling_after.is_zero() {
                continue;
            }
            if let Err(error) = self.sample_tenant(&tenant, &limits).await {
                tracing::warn!(%tenant, %error, "cannot sample traces yet; all are kept");
            }
        }
    }

    /// Samples all windows of `tenant` that are old enough. Windows that were already due before the first call are left unchanged.
    async fn sample_tenant(&self, tenant: &Tenant, limits: &Limits) -> Result<()> {
        let after_ns = limits.trace_sampling_after.ns().max(AGE_MIN_NS);
        let due_ns =
            self.parts.clock.confirmed_ns().saturating_sub(after_ns).div_euclid(WINDOW_NS) * WINDOW_NS;
        let passed_ns = self.passed_until_ns.lock().get(tenant).copied();
        let known_ns = if passed_ns.is_some() { passed_ns } else { self.stored_until_ns(tenant).await? };
        let mut start_ns = match known_ns {
            Some(known_ns) => known_ns,
            // The initial position is not stored until the clock is confirmed. If it were too early, traces from before sampling was
            // enabled would be sampled.
            None if self.parts.clock.unconfirmed_ns() > base::clock::TOLERANCE_NS => return Ok(()),
            None => self.advance(tenant, due_ns).await?,
        };
        loop {
            self.passed_until_ns.lock().insert(tenant.clone(), start_ns);
            if start_ns >= due_ns {
                return Ok(());
            }
            start_ns =
                self.pass_window(tenant, TimeRange::new(start_ns, start_ns + WINDOW_NS), limits).await?;
        }
    }

    /// Samples `window` unless it is empty or another process has already sampled it. Returns the start of the next window.
    async fn pass_window(&self, tenant: &Tenant, window: TimeRange, limits: &Limits) -> Result<i64> {
        // The visitor stops at the first span, so the visit completes only if there is none.
        let is_empty = self.visit(tenant, window, |_, _| false).await?;
        if is_empty {
            return Ok(window.end_ns);
        }
        match self.stored_until_ns(tenant).await? {
            Some(until_ns) if until_ns >= window.end_ns => Ok(until_ns),
            _ => {
                self.sample(tenant, window, limits).await?;
                self.advance(tenant, window.end_ns).await
            }
        }
    }

    async fn stored_until_ns(&self, tenant: &Tenant) -> Result<Option<i64>> {
        parse_progress(tenant, self.parts.documents.read(tenant.as_str()).await?)
    }

    /// Records that traces are sampled up to `until_ns`, unless another process has recorded a later time. Returns the stored time.
    async fn advance(&self, tenant: &Tenant, until_ns: i64) -> Result<i64> {
        let edit = |present: Option<Document>| match parse_progress(tenant, present)? {
            Some(stored_ns) if stored_ns >= until_ns => Ok(Edit::Keep(stored_ns)),
            _ => serde_json::to_vec(&Progress { sampled_until_ns: until_ns })
                .map(|json| Edit::Replace(json, until_ns))
                .map_err(|e| Error::bug("progress cannot be written").with_source(e)),
        };
        self.parts.documents.update(tenant.as_str(), edit).await
    }

    /// Removes the ordinary traces in `range`, except for the tenant's share of them.
    async fn sample(&self, tenant: &Tenant, range: TimeRange, limits: &Limits) -> Result<()> {
        let mut survey = Survey::default();
        self.visit(tenant, range, |service, span| {
            survey.add(service, span);
            true
        })
        .await?;
        survey.finish();
        let before = TimeRange::new(range.start_ns.saturating_sub(MARGIN_NS), range.start_ns);
        let after = TimeRange::new(range.end_ns, range.end_ns.saturating_add(MARGIN_NS));
        let references = References {
            stores: &self.parts.stores,
            tenant,
            // An alert may fire long after the traces that it cites.
            range: TimeRange::new(before.start_ns, range.end_ns.saturating_add(AGE_MIN_NS)),
            exemplar_label: &limits.metrics_generator_trace_id_label_name,
            budget: ByteBudget::new("sampling", BUDGET_BYTES),
        };
        let mut kept = KeptTraces::default();
        let fits = references.add_to(&mut kept).await?
            && self.add_pinned(tenant, range, &mut kept).await?
            && self.visit(tenant, before, |_, span| kept.add(&span.trace_id)).await?
            && self.visit(tenant, after, |_, span| kept.add(&span.trace_id)).await?
            && self
                .visit(tenant, range, |service, span| {
                    !survey.is_special(service, span) || kept.add(&span.trace_id)
                })
                .await?;
        if !fits {
            tracing::warn!(%tenant, "too many traces of a window must be kept, so the whole window is kept");
            return Ok(());
        }
        let share = limits.trace_sampling_share.clamp(0.0, 1.0);
        let weights = limits.span_weights();
        let deletion = TraceDeletion { tenant: tenant.clone(), range, kept, share, weights };
        let spans = self.parts.operate.delete(Arc::new(deletion)).await?;
        tracing::info!(%tenant, spans, until = %model::time::rfc3339(range.end_ns), "sampled traces");
        Ok(())
    }

    /// Adds the traces that have a pinned span in `range` to `kept`. Returns false when there are too many.
    async fn add_pinned(&self, tenant: &Tenant, range: TimeRange, kept: &mut KeptTraces) -> Result<bool> {
        let pinned =
            self.parts.pins.pinned_rows(tenant, Signal::Span, self.parts.clock.confirmed_ns()).await?;
        for pin in pinned.overlapping(range.start_ns, range.end_ns - 1).0 {
            let range =
                TimeRange::new(range.start_ns.max(pin.range.start_ns), range.end_ns.min(pin.range.end_ns));
            let mut runs = self.parts.stores.traces.select(Selection {
                matchers: pin.matchers.clone(),
                predicates: Vec::from_iter(pin.predicate.clone()),
                projection: Projection { body: true, metadata: false },
                ..Selection::new(
                    tenant.clone(),
                    Signal::Span,
                    range,
                    ByteBudget::new("sampling", BUDGET_BYTES),
                )
            });
            while let Some(run) = runs.next().await {
                if !run?.rows.rows().filter_map(|row| trace_id_of(row.body)).all(|id| kept.add(&id)) {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    /// Calls `visit` with the service and the fields of each span in `range`, until `visit` returns false. Returns whether all spans were
    /// visited.
    async fn visit(
        &self,
        tenant: &Tenant,
        range: TimeRange,
        mut visit: impl FnMut(&str, &SpanHead<'_>) -> bool + Send,
    ) -> Result<bool> {
        let mut runs = self.parts.stores.traces.select(Selection {
            projection: Projection { body: true, metadata: false },
            ..Selection::new(tenant.clone(), Signal::Span, range, ByteBudget::new("sampling", BUDGET_BYTES))
        });
        let label = format!("{RESOURCE}service.name");
        while let Some(run) = runs.next().await {
            let run = run?;
            let service = run.stream.labels.get(&label).unwrap_or("");
            let mut spans = run.rows.rows().filter_map(|row| SpanHead::read(row.body));
            if !spans.all(|span| visit(service, &span)) {
                return Ok(false);
            }
            // The store has other work, too.
            tokio::task::yield_now().await;
        }
        Ok(true)
    }
}

impl Deletion for TraceDeletion {
    fn tenant(&self) -> &Tenant {
        &self.tenant
    }

    fn range(&self) -> TimeRange {
        self.range
    }

    fn matchers(&self) -> &[Matcher] {
        &[]
    }

    fn removes_streams(&self) -> bool {
        false
    }

    fn remaining(&self, labels: LabelsRef<'_>, rows: &RowColumns) -> Option<RowColumns> {
        let mut remaining = RowColumnsBuilder::default();
        let mut is_changed = false;
        for row in rows.rows() {
            let Some(id) = trace_id_of(row.body).filter(|_| self.range.contains(row.ts_ns)) else {
                remaining.push(row);
                continue;
            };
            let is_kept = self.kept.has(&id, self.share);
            let body = if is_kept { self.recorded_body(labels, &row) } else { None };
            is_changed |= !is_kept || body.is_some();
            if is_kept {
                remaining.push(RowRef { body: body.as_deref().unwrap_or(row.body), ..row });
            }
        }
        is_changed.then(|| remaining.build())
    }
}

impl TraceDeletion {
    /// Returns the body of a kept span with its new sampling probability, or `None` if the probability is unchanged.
    fn recorded_body(&self, labels: LabelsRef<'_>, row: &RowRef<'_>) -> Option<Vec<u8>> {
        let head = SpanHead::read(row.body)?;
        let is_settled =
            [SAMPLED_ENTRY, UNSAMPLED_ENTRY].iter().any(|entry| has_entry(head.trace_state, entry));
        let draw = self.kept.draw(&head.trace_id, self.share).filter(|_| !is_settled)?;
        let mut span = Span::decode_body(row.ts_ns, row.body)?;
        let mut body = Vec::new();
        let mut state = SamplingState::read(head.trace_state);
        // A threshold in the trace state takes precedence over a probability in an attribute, so a new threshold has to include
        // that probability.
        let of_attribute =
            || Draw::new(1.0 / self.weights.of_row(labels, &head, row.metadata), 0.0).threshold;
        state.threshold.get_or_insert_with(of_attribute);
        span.details.trace_state = state.after(draw).write(&with_entry(head.trace_state, SAMPLED_ENTRY));
        span.encode_body(&mut body);
        Some(body)
    }
}

#[cfg(test)]
mod tests;
