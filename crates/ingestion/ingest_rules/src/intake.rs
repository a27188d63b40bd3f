//! The only path into a store for external rows, whether pushed or scraped.
//!
//! An [`AdmittedAppend`] accepts only an [`AdmittedBatch`], which only [`Intake::admit`] can create, and only from [`CheckedRows`]. So code
//! with no other access to a store cannot skip the checks or the rules.

use crate::evaluation::{RuleEffect, RuleOutcome};
use crate::spacing::LineSpacer;
use crate::tenant_rules::{ActiveRules, TenantRules};
use base::{Pool, Result};
use foldhash::HashSet;
use hidden_fields::renaming::{OTLP_METRICS, Renaming};
use limits::Limits;
use model::{Ack, Append, Batch, BatchBuilder, LabelsRef, Signal, Tenant};
use push_admission::lines::{AdmittedLines, Repeats};
use push_admission::samples::AdmittedSamples;
use push_admission::spans::AdmittedSpans;
use std::sync::Arc;

/// Rows that have passed the checks of their signal.
pub trait CheckedRows {
    fn batch(&self) -> &Batch;

    /// How to treat identical rows.
    fn repeats(&self) -> Repeats {
        Repeats::Copies
    }
}

impl CheckedRows for AdmittedLines {
    fn batch(&self) -> &Batch {
        &self.batch
    }

    fn repeats(&self) -> Repeats {
        self.repeats
    }
}

impl CheckedRows for AdmittedSamples {
    fn batch(&self) -> &Batch {
        &self.batch
    }
}

impl CheckedRows for AdmittedSpans {
    fn batch(&self) -> &Batch {
        &self.batch
    }
}

/// The samples of a scrape, which the scraper has checked against the limits of their job.
pub struct ScrapedSamples(pub Batch);

impl CheckedRows for ScrapedSamples {
    fn batch(&self) -> &Batch {
        &self.0
    }
}

/// How rows arrive. The default describes a live push in any protocol but OTLP.
#[derive(Clone, Copy, Debug, Default)]
pub struct Arrival {
    /// The rows were written long ago, and may have any age.
    pub is_backfill: bool,
    /// The rows come from the storage of another system.
    pub is_import: bool,
    /// The protocol is OTLP, whose series get labels from attributes with other names.
    pub is_otlp: bool,
    /// Whether the rows were joined from several requests. A second attempt may join the requests differently.
    pub is_joined: bool,
}

/// Admits the rows of one tenant and signal, under the rules that were in force when it was opened. The default has no rules.
#[derive(Clone, Default)]
pub struct Intake {
    rules: Option<Arc<ActiveRules>>,
    spacer: Arc<LineSpacer>,
}

impl Intake {
    /// # Errors
    /// The errors of [`TenantRules::get`]. Nothing may be stored then.
    pub async fn open(
        rules: &TenantRules,
        tenant: &Tenant,
        signal: Signal,
        limits: &Arc<Limits>,
    ) -> Result<Self> {
        Ok(Self { rules: rules.get(tenant, signal, limits).await?, spacer: rules.spacer.clone() })
    }

    /// The tenant's rules, if it has any for the signal.
    pub fn rules(&self) -> Option<&ActiveRules> {
        self.rules.as_deref()
    }

    /// Whether both were opened under the same compilation of the rules. Different compilations may have equal rules.
    pub fn has_rules_of(&self, other: &Self) -> bool {
        self.rules.as_ref().map(Arc::as_ptr) == other.rules.as_ref().map(Arc::as_ptr)
    }

    /// The tenant's own sibling of the `shared` pool, if its rules read single rows, which can take long even for a small push.
    pub fn own_pool(&self, signal: Signal, shared: &Pool) -> Option<&Pool> {
        self.rules().filter(|rules| rules.set().reads_rows(signal)).map(|rules| rules.pool(shared))
    }

    /// See [`crate::RuleSet::repairs_series`].
    pub fn repairs_series(&self, tenant: &Tenant, labels: LabelsRef<'_>, limits: &Limits) -> bool {
        self.rules().is_some_and(|rules| rules.set().repairs_series(tenant, labels, limits))
    }

    /// Takes `rows` through the rules, and checks those that change against `limits` again. Equal lines get different times.
    /// Without rules and repeats nothing is copied.
    ///
    /// # Errors
    /// The errors of [`crate::RuleSet::apply`].
    pub fn admit(&self, rows: &impl CheckedRows, arrival: Arrival, limits: &Limits) -> Result<AdmittedBatch> {
        let batch = rows.batch().clone();
        let repeats = if arrival.is_joined { rows.repeats().min(Repeats::InRequest) } else { rows.repeats() };
        let outcome = if let Some(rules) = self.rules() {
            let renamings: &[Renaming<'_>] = match batch.signal() {
                Signal::Sample if arrival.is_otlp => &OTLP_METRICS,
                Signal::Line | Signal::Sample | Signal::Span => &[],
            };
            let batch = if arrival.is_backfill { batch.into_backfill() } else { batch };
            rules.apply(&batch, renamings, limits, &self.spacer, repeats)?
        } else {
            let (batch, claims) = self.spacer.space(batch, &[], repeats);
            RuleOutcome { batch, effects: Vec::new(), rejected: crate::RejectedRows::default(), claims }
        };
        let spacer = (!outcome.claims.is_empty()).then(|| self.spacer.clone());
        Ok(AdmittedBatch { outcome, arrival, spacer })
    }

    /// Counts the effects of the rules. If the sender retries failed pushes, call it only once the rows are
    /// stored, so that a retry is not counted twice.
    pub fn count(&self, effects: &[RuleEffect]) {
        if let Some(rules) = self.rules() {
            rules.count(effects);
        }
    }
}

/// Rows that may be stored.
#[derive(Clone)]
pub struct AdmittedBatch {
    outcome: RuleOutcome,
    arrival: Arrival,
    /// Present if the outcome has claims.
    spacer: Option<Arc<LineSpacer>>,
}

impl AdmittedBatch {
    pub fn batch(&self) -> &Batch {
        &self.outcome.batch
    }

    pub fn outcome(&self) -> &RuleOutcome {
        &self.outcome
    }

    /// Adds the staleness `markers` for the series that do not appear in this batch. The markers were admitted under earlier rules.
    #[must_use]
    pub fn ending_other_series(mut self, markers: &Self) -> Self {
        let own = self.batch();
        let mut all = BatchBuilder::new(own.tenant().clone(), own.signal(), own.received_ns());
        own.streams().for_each(|stream| all.copy_stream(&stream));
        let mut written: HashSet<&[u8]> = own.streams().map(|stream| stream.labels.bytes()).collect();
        for stream in markers.batch().streams().filter(|stream| written.insert(stream.labels.bytes())) {
            all.copy_stream(&stream);
        }
        self.outcome.batch = all.build();
        self
    }

    /// Keeps only the part of the rows that `select` returns.
    #[must_use]
    pub fn narrowed(mut self, select: impl FnOnce(&Batch) -> Batch) -> Self {
        self.outcome.batch = select(&self.outcome.batch);
        self
    }
}

/// A store that takes only admitted rows.
pub struct AdmittedAppend(Arc<dyn Append>);

impl AdmittedAppend {
    pub fn new(store: Arc<dyn Append>) -> Self {
        Self(store)
    }

    /// # Errors
    /// The errors of [`Append::append`].
    pub async fn append(&self, admitted: &AdmittedBatch) -> Result<Ack> {
        let batch = admitted.batch().clone();
        let arrival = admitted.arrival;
        if batch.is_empty() {
            return Ok(Ack::default());
        }
        let batch = match &admitted.spacer {
            Some(spacer) => Box::pin(spacer.settle(batch, &admitted.outcome.claims)).await?,
            None => batch,
        };
        let batch = if arrival.is_backfill { batch.into_backfill() } else { batch };
        self.0.append(if arrival.is_import { batch.into_import() } else { batch }).await
    }
}
