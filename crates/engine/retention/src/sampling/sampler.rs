//! Samples the traces of all tenants, window by window.

use crate::sampling::survey::{KeptTraces, Survey};
use base::unit::{HOUR_NS, MINUTE_NS};
use base::{ByteBudget, Clock, Error, ErrorKind, Result};
use bucket::Documents;
use futures_util::StreamExt as _;
use model::BoxFuture;
use model::span::{RESOURCE, SpanHead, trace_id_of};
use model::{
    Deletion, LabelsRef, Limits, Matcher, Operate, Projection, RowColumns, RowRef, Select, Selection, Signal,
    Tenant, TenantLimits, TimeRange,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

/// Time between two searches for windows that are old enough.
const INTERVAL: Duration = Duration::from_secs(600);

/// Length of a window. Each rewrites the blocks of its time.
const WINDOW_NS: i64 = 4 * HOUR_NS;

/// Time beside a window. Traces that also have spans there are kept, because the next window could decide otherwise.
const MARGIN_NS: i64 = 15 * MINUTE_NS;

/// Least age of a window. Its traces must be complete.
const AGE_MIN_NS: i64 = HOUR_NS;

/// Memory for spans that are being read.
const BUDGET_BYTES: u64 = 256 << 20;

/// Stores of spans, and the nodes that decide about their traces.
pub struct SamplerParts {
    /// Reads spans.
    pub select: Arc<dyn Select>,
    /// Removes spans.
    pub operate: Arc<dyn Operate>,
    /// How far each tenant was sampled.
    pub documents: Documents,
    pub limits: TenantLimits,
    /// Current time.
    pub clock: Clock,
    /// Tenants with stored spans.
    pub tenants: Box<dyn Fn() -> Vec<Tenant> + Send + Sync>,
    /// Whether this process changes blocks. Of several processes over one bucket, one should.
    pub is_active: Box<dyn Fn() -> bool + Send + Sync>,
}

/// Samples traces in the background.
pub struct Sampler(SamplerParts);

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
    /// Share of the traces that are kept without a reason.
    share: f64,
}

impl Sampler {
    /// A sampler that does nothing yet.
    pub fn new(parts: SamplerParts) -> Self {
        Self(parts)
    }

    /// Samples windows when they are old enough, for ever.
    pub fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            loop {
                tokio::time::sleep(INTERVAL).await;
                if (self.0.is_active)() {
                    self.sample_all().await;
                }
            }
        })
    }

    async fn sample_all(&self) {
        for tenant in (self.0.tenants)() {
            let limits = (self.0.limits)(&tenant);
            if limits.trace_sampling_after.is_zero() {
                continue;
            }
            if let Err(error) = self.sample_tenant(&tenant, &limits).await {
                tracing::warn!(%tenant, %error, "cannot sample traces yet; all are kept");
            }
        }
    }

    /// Samples all windows of `tenant` that are old enough. Those before the first call stay as they are.
    async fn sample_tenant(&self, tenant: &Tenant, limits: &Limits) -> Result<()> {
        let document = self.0.documents.read(tenant.as_str()).await?;
        let (mut version, content) = document.map_or_else(Default::default, |one| (one.version, one.content));
        let after_ns = limits.trace_sampling_after.ns().max(AGE_MIN_NS);
        let sampled_ns = self.0.clock.now_ns().saturating_sub(after_ns).div_euclid(WINDOW_NS) * WINDOW_NS;
        let mut progress = match content.as_ref() {
            [] => Progress { sampled_until_ns: sampled_ns },
            json => serde_json::from_slice(json)
                .map_err(|e| Error::corrupt(format!("the progress of sampling {tenant}")).with_source(e))?,
        };
        while version == 0 || progress.sampled_until_ns < sampled_ns {
            if version > 0 {
                let start_ns = progress.sampled_until_ns;
                let range = TimeRange::new(start_ns, start_ns + WINDOW_NS);
                self.sample(tenant, range, limits.trace_sampling_share.clamp(0.0, 1.0)).await?;
                progress.sampled_until_ns = range.end_ns;
            }
            let json = serde_json::to_vec(&progress)
                .map_err(|e| Error::bug("progress cannot be written").with_source(e))?;
            if !self.0.documents.replace(tenant.as_str(), version, &json).await? {
                return Err(Error::new(ErrorKind::Conflict, "another process samples the same traces"));
            }
            version += 1;
        }
        Ok(())
    }

    /// Removes the ordinary traces in `range`, except for `share` of them.
    async fn sample(&self, tenant: &Tenant, range: TimeRange, share: f64) -> Result<()> {
        let mut survey = Survey::default();
        self.visit(tenant, range, |service, span| {
            survey.add(service, span);
            true
        })
        .await?;
        survey.finish();
        let before = TimeRange::new(range.start_ns.saturating_sub(MARGIN_NS), range.start_ns);
        let after = TimeRange::new(range.end_ns, range.end_ns.saturating_add(MARGIN_NS));
        let mut kept = KeptTraces::default();
        let fits = self.visit(tenant, before, |_, span| kept.add(&span.trace_id)).await?
            && self.visit(tenant, after, |_, span| kept.add(&span.trace_id)).await?
            && self
                .visit(tenant, range, |service, span| {
                    !survey.is_special(service, span) || kept.add(&span.trace_id)
                })
                .await?;
        if !fits {
            tracing::warn!(%tenant, "too many traces of a window stay for a reason, so all of them do");
            return Ok(());
        }
        let deletion = TraceDeletion { tenant: tenant.clone(), range, kept, share };
        let spans = self.0.operate.delete(Arc::new(deletion)).await?;
        tracing::info!(%tenant, spans, until = %model::time::rfc3339(range.end_ns), "sampled traces");
        Ok(())
    }

    /// Calls `visit` with the service and the fields of each span in `range`, until it returns false. Returns whether it never
    /// did.
    async fn visit(
        &self,
        tenant: &Tenant,
        range: TimeRange,
        mut visit: impl FnMut(&str, &SpanHead<'_>) -> bool + Send,
    ) -> Result<bool> {
        let mut runs = self.0.select.select(Selection {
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

    fn remaining(&self, _: LabelsRef<'_>, rows: &RowColumns) -> Option<RowColumns> {
        let stays = |row: &RowRef<'_>| {
            !self.range.contains(row.ts_ns)
                || trace_id_of(row.body).is_none_or(|id| self.kept.has(&id, self.share))
        };
        let remaining: Vec<RowRef<'_>> = rows.rows().filter(stays).collect();
        (remaining.len() < rows.len()).then(|| RowColumns::from_rows(remaining))
    }
}

#[cfg(test)]
mod tests;
