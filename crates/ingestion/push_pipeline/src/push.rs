//! A push with everything that decides about its admission.

use crate::context::PushContext;
use crate::deleted_rows::DeletedRows;
use bytes::Bytes;
use ingest_rules::{AdmittedBatch, Arrival, CheckedRows, Intake};
use limits::{IngestionPolicies, Limits};
use model::{Signal, Tenant};
use push_admission::Discard;
use push_admission::lines::LineAdmission;
use std::sync::Arc;
use wire::WireError;
use wire::port::{BodyFormat, MessageFormat, PushError};
use wire::series::SeriesVisitor;

/// Largest body, as sent, that is decoded on the connection's thread. For smaller ones the switch to a compute thread
/// costs more than decoding.
pub const INLINE_BYTES_MAX: usize = 16 << 10;

type LineDecoder = dyn Fn(&mut LineAdmission<'_>) -> Result<(), WireError> + Send + Sync;
type SampleDecoder = dyn Fn(&mut dyn SeriesVisitor) -> Result<(), WireError> + Send + Sync;

/// Passes the rows of a push to admission, for protocols that `wire::port` does not decode.
#[derive(Clone)]
pub enum Decoder {
    Lines(Arc<LineDecoder>),
    Samples(Arc<SampleDecoder>),
}

/// A push whose body was read.
#[derive(Clone)]
pub struct Push {
    /// Format of `body`.
    pub format: BodyFormat,
    /// The body as sent.
    pub body: Bytes,
    /// If set, this decoder is used instead of `format` and `body`.
    pub decoder: Option<Decoder>,
    /// Size of `body`, or of the message that `decoder` reads.
    pub input_bytes: usize,
    pub tenant: Tenant,
    /// Limits of the tenant.
    pub limits: Arc<Limits>,
    /// Ingestion policies that apply to the push.
    pub policies: IngestionPolicies,
    /// Applies the ingest rules of the tenant.
    pub intake: Intake,
    /// Time of arrival in Unix nanoseconds.
    pub received_ns: i64,
    /// Whether the rows were written long ago and are loaded now. They can then have any age and rate.
    pub is_backfill: bool,
    /// Whether the rows come from the storage of another system.
    pub is_import: bool,
    /// See [`Arrival::is_joined`].
    pub is_joined: bool,
    /// Whether the sender is Trefoil's agent or command line.
    pub is_from_trefoil: bool,
    /// Rows that an import must not bring back.
    pub deleted_rows: Option<Arc<DeletedRows>>,
}

impl Push {
    /// A push without a body that arrives now. `policy` is the ingestion policy that the sender names.
    ///
    /// # Errors
    /// The policies or ingest rules of the tenant cannot be loaded.
    pub async fn new(
        context: &PushContext,
        signal: Signal,
        tenant: &Tenant,
        format: BodyFormat,
        policy: Option<&str>,
    ) -> Result<Self, PushError> {
        let limits = context.limits()(tenant);
        let named = policy
            .filter(|_| IngestionPolicies::apply_to(signal))
            .and_then(|name| IngestionPolicies::named(name, &limits));
        let policies = named.map_or_else(|| mapped_policies(signal, &limits), Ok)?;
        let intake = match &context.parts().tenant_rules {
            Some(rules) => Intake::open(rules, tenant, signal, &limits).await?,
            None => Intake::default(),
        };
        Ok(Self {
            format,
            body: Bytes::new(),
            decoder: None,
            input_bytes: 0,
            tenant: tenant.clone(),
            limits: context.admission().sender_clock.correct(limits),
            policies,
            intake,
            received_ns: context.clock().now_ns(),
            is_backfill: false,
            is_import: false,
            is_joined: false,
            is_from_trefoil: false,
            deleted_rows: None,
        })
    }

    pub(crate) fn is_otlp(&self) -> bool {
        matches!(self.format.message, MessageFormat::OtlpProto | MessageFormat::OtlpJson)
    }

    /// Takes checked `rows` of this push through the ingest rules.
    ///
    /// # Errors
    /// The errors of [`Intake::admit`].
    pub fn admit(&self, rows: &impl CheckedRows) -> base::Result<AdmittedBatch> {
        // The store exempts imports from its limits only if the tenant may backfill. Otherwise, imported series get the capacity that live
        // series leave.
        let is_import = self.is_import && self.is_backfill;
        let arrival = Arrival {
            is_backfill: self.is_backfill || self.is_import,
            is_import,
            is_otlp: self.is_otlp(),
            is_joined: self.is_joined,
        };
        let admitted = self.intake.admit(rows, arrival, &self.limits)?;
        let admitted =
            admitted.narrowed(|batch| push_admission::lines::move_surplus_labels(batch, &self.limits));
        Ok(match &self.deleted_rows {
            Some(deleted) => admitted.narrowed(|batch| deleted.remove_from(batch)),
            None => admitted,
        })
    }

    /// Notes for the UI that `count` rows were rejected. An `example` may quote values that ingest rules would have removed, so it
    /// is kept only if the tenant has none.
    pub fn note_discard(
        &self,
        context: &PushContext,
        signal: Signal,
        reason: &str,
        count: u64,
        example: &str,
    ) {
        if count > 0 {
            let example = self.intake.rules().is_none().then_some(example);
            let discard = Discard::new(signal, reason, count, self.received_ns, example);
            context.admission().discards.add(&self.tenant, discard);
        }
    }

    /// Whether [`Push::admit`] returns all rows, with the bytes that they were sent with.
    pub(crate) fn admits_all(&self) -> bool {
        self.intake.rules().is_none() && self.deleted_rows.is_none()
    }
}

/// The ingestion policies that `limits` assign by labels.
pub(crate) fn mapped_policies(signal: Signal, limits: &Limits) -> Result<IngestionPolicies, PushError> {
    IngestionPolicies::new(signal, limits, &row_selector::parse_row_selector).map_err(PushError::from)
}
