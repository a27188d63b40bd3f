//! The way of a push from its body to the store, the same for all signals.

use super::body::{BodyLease, PushBody};
use super::deleted_rows::DeletedRows;
use super::upload::Decoder;
use super::{BodyFormat, MessageFormat, PushError};
use crate::context::Context;
use crate::error::HttpError;
use crate::push::samples::DecodedSamples;
use axum::body::Bytes;
use base::Warning;
use base::metrics::Metric;
use base::unit::Period;
use ingest_rules::{AdmittedAppend, AdmittedBatch, Arrival, CheckedRows, Intake, RuleOutcome};
use model::{Ack, Batch, IngestionPolicies, Limits, Signal, Tenant};
use push_admission::RateLimit;
use push_admission::lines::AdmittedLines;
use push_admission::samples::Candidate;
use push_admission::spans::AdmittedSpans;
use std::sync::Arc;
use wire::port::PushOutcome;

/// Largest body, as sent, that is decoded on the connection's thread. For smaller ones the switch to a compute thread
/// costs more than decoding.
pub const INLINE_BYTES_MAX: usize = 16 << 10;

static CLOCK_BEHIND: Metric = Metric::gauge(
    "trefoil_clock_behind_seconds",
    "Time by which the clock of this server is behind those of nearly all senders, in seconds; 0 if it is not.",
    &[],
);

static WRONG_CLOCK: Warning =
    Warning { cause: "the system clock is behind those of all senders", fix: "correct the clock" };

/// A push whose body was read.
#[derive(Clone)]
pub struct Push {
    /// Format of `body`.
    pub format: BodyFormat,
    /// The body as sent.
    pub body: Bytes,
    /// Takes the place of `format` and `body`.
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
    /// Rows that an import must not bring back.
    pub deleted_rows: Option<Arc<DeletedRows>>,
}

impl Push {
    /// A push without a body that arrives now. `policy` is the ingestion policy that the sender names.
    ///
    /// # Errors
    /// The policies or ingest rules of the tenant cannot be loaded.
    pub async fn new(
        context: &Context,
        signal: Signal,
        tenant: &Tenant,
        format: BodyFormat,
        policy: Option<&str>,
    ) -> Result<Self, PushError> {
        let limits = context.limits()(tenant);
        let named = policy
            .filter(|_| signal == Signal::Line)
            .and_then(|name| IngestionPolicies::named(name, &limits));
        let policies = named.map_or_else(|| super::lines::mapped_policies(signal, &limits), Ok)?;
        let intake = match &context.services().tenant_rules {
            Some(rules) => Intake::open(rules, tenant, signal, &limits).await.map_err(HttpError::from)?,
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
            deleted_rows: None,
        })
    }

    /// Takes checked `rows` of this push through the ingest rules.
    ///
    /// # Errors
    /// The errors of [`Intake::admit`].
    pub fn admit(&self, rows: &impl CheckedRows) -> base::Result<AdmittedBatch> {
        let is_otlp = matches!(self.format.message, MessageFormat::OtlpProto | MessageFormat::OtlpJson);
        // The store exempts imports from its limits, which needs the permission to backfill.
        let is_import = self.is_import && self.is_backfill;
        let arrival = Arrival { is_backfill: self.is_backfill, is_import, is_otlp };
        let admitted = self.intake.admit(rows, arrival, &self.limits)?;
        Ok(match &self.deleted_rows {
            Some(deleted) => admitted.narrowed(|batch| deleted.remove_from(batch)),
            None => admitted,
        })
    }

    /// Whether [`Push::admit`] returns the rows as they are.
    fn admits_all(&self) -> bool {
        self.intake.rules().is_none() && self.deleted_rows.is_none()
    }
}

/// A push after admission and ingest rules.
pub struct DecodedPush<R> {
    /// The rows before the rules.
    pub rows: R,
    admitted: AdmittedBatch,
}

/// Rows of a signal on their way to the store, as far as signals differ.
pub trait AdmittedRows: CheckedRows + Sized + Send + 'static {
    /// Signal of the rows.
    const SIGNAL: Signal;

    /// Decompresses, decodes and admits a push, without I/O. Memory that this takes besides the rows is added to `lease`.
    ///
    /// # Errors
    /// 400 for an invalid body, 413 for one that is too large after decompression.
    fn decode(context: &Context, push: &Push, lease: &mut BodyLease) -> Result<Self, PushError>;

    /// Replaces the rows by the result of ingest rules. Removed rows then count neither against the rate limit nor in the outcome.
    fn replace_batch(&mut self, batch: Batch);

    /// The HA replica whose election must be settled before the push is decoded again.
    fn candidate(&self) -> Option<&Candidate> {
        None
    }

    /// The way into the store.
    fn destination<'c>(&self, context: &'c Context) -> &'c AdmittedAppend {
        &context.stores()[Self::SIGNAL].append
    }

    /// Time of a row that was rejected because it lies in the future.
    fn future_ns(&self) -> Option<i64> {
        None
    }

    /// Counts the received rows, and those that did not pass.
    fn count(&self, context: &Context, push: &Push);

    /// Rate limit of the tenant, and the size that the rows have by its measure; `None` without a limit.
    fn rate(&self, limits: &Limits) -> Option<(RateLimit, u64)>;

    /// Counts the rows as discarded, because they exceed the rate limit. Returns the error, 429.
    fn above_rate(&self, context: &Context, push: &Push) -> PushError;

    /// Result of the push after the store has answered with `ack`.
    fn finish(
        self,
        context: &Context,
        push: &Push,
        ack: &Ack,
    ) -> impl Future<Output = Result<PushOutcome, PushError>> + Send;
}

/// Decodes and admits `body`, and appends its rows to the store of `signal`. `policy` is the ingestion policy that the sender names.
///
/// # Errors
/// Nothing was stored: the body is invalid, a rate limit is exceeded, or the store failed.
pub async fn store(
    context: &Context,
    signal: Signal,
    tenant: &Tenant,
    format: BodyFormat,
    body: PushBody,
    is_backfill: bool,
    policy: Option<&str>,
) -> Result<PushOutcome, PushError> {
    let push = Push::new(context, signal, tenant, format, policy).await?;
    let push = Push { input_bytes: body.bytes.len(), body: body.bytes, is_backfill, ..push };
    store_push(context, signal, push, body.lease).await
}

/// Like [`store`], for a prepared push.
pub async fn store_push(
    context: &Context,
    signal: Signal,
    push: Push,
    lease: BodyLease,
) -> Result<PushOutcome, PushError> {
    let push = Arc::new(push);
    match signal {
        Signal::Line => store_rows::<AdmittedLines>(context, push, lease).await,
        Signal::Sample => store_rows::<DecodedSamples>(context, push, lease).await,
        Signal::Span => store_rows::<AdmittedSpans>(context, push, lease).await,
    }
}

async fn store_rows<R: AdmittedRows>(
    context: &Context,
    push: Arc<Push>,
    lease: BodyLease,
) -> Result<PushOutcome, PushError> {
    let (mut decoded, mut lease) = decode::<R>(context, &push, lease).await?;
    if let Some(candidate) = decoded.rows.candidate().cloned() {
        context.admission().ha_tracker.elect(&candidate).await;
        (decoded, lease) = decode::<R>(context, &push, lease).await?;
    }
    if !push.is_backfill && observe_clock(context, &push, &decoded.rows) && decoded.rows.future_ns().is_some()
    {
        let limits = context.admission().sender_clock.correct(context.limits()(&push.tenant));
        (decoded, lease) = decode::<R>(context, &Arc::new(Push { limits, ..(*push).clone() }), lease).await?;
    }
    let batch = decoded.admitted.batch();
    // The result of rules has at least the capacity of the batch that it replaces.
    lease.hold_rows(
        push.body.len() as u64,
        batch.bytes().len().max(decoded.rows.batch().bytes().len()) as u64,
    )?;
    decoded.rows.count(context, &push);
    append(context, &push, decoded).await
}

/// Compares the clock of this server with the time of a row. Returns true if it turns out now that the server's is behind.
fn observe_clock<R: AdmittedRows>(context: &Context, push: &Push, rows: &R) -> bool {
    let first_ns = || Some(rows.batch().streams().next()?.rows().next()?.ts_ns);
    let Some(row_ns) = rows.future_ns().or_else(first_ns) else { return false };
    let Some(behind_ns) = context.admission().sender_clock.observe(row_ns, push.received_ns) else {
        return false;
    };
    let behind = Period(behind_ns);
    context.registry().gauge(&CLOCK_BEHIND, &[]).set(behind.duration().as_secs_f64());
    context.registry().warnings().set(&WRONG_CLOCK, "", !behind.is_zero());
    if behind.is_zero() {
        tracing::info!("the clock of this server agrees with those of the senders again");
    } else {
        tracing::error!(
            %behind,
            "the clock of this server is behind those of all senders; data is accepted with its timestamps; correct the clock"
        );
    }
    !behind.is_zero()
}

/// Decodes and admits a push and applies its ingest rules, on a compute thread if that can take long.
pub async fn decode<R: AdmittedRows>(
    context: &Context,
    push: &Arc<Push>,
    mut lease: BodyLease,
) -> Result<(DecodedPush<R>, BodyLease), PushError> {
    let own_pool = push.intake.own_pool(R::SIGNAL, context.pool());
    if push.input_bytes <= INLINE_BYTES_MAX && own_pool.is_none() && push.deleted_rows.is_none() {
        return Ok((decode_with_rules(context, push, &mut lease)?, lease));
    }
    let (context_of_task, push) = (context.clone(), push.clone());
    let decode = move || Ok((decode_with_rules(&context_of_task, &push, &mut lease)?, lease));
    own_pool.unwrap_or(context.pool()).run(decode).await.map_err(HttpError::from)?
}

fn decode_with_rules<R: AdmittedRows>(
    context: &Context,
    push: &Push,
    lease: &mut BodyLease,
) -> Result<DecodedPush<R>, PushError> {
    let rows = R::decode(context, push, lease)?;
    if push.intake.rules().is_some() {
        // The rules of many tenants can run at the same time, and for long.
        lease.hold_rows(push.body.len() as u64, rows.batch().bytes().len() as u64)?;
    }
    Ok(DecodedPush { admitted: push.admit(&rows).map_err(HttpError::from)?, rows })
}

/// Appends the rows that the ingest rules have left. The response reports dropped rows as accepted.
///
/// # Errors
/// Nothing was stored: the rate limit is exceeded, or the store failed.
pub async fn append<R: AdmittedRows>(
    context: &Context,
    push: &Push,
    decoded: DecodedPush<R>,
) -> Result<PushOutcome, PushError> {
    let DecodedPush { mut rows, admitted } = decoded;
    if !push.admits_all() {
        rows.replace_batch(admitted.batch().clone());
    }
    let mut outcome = append_within_rate(context, push, rows, &admitted).await?;
    let RuleOutcome { effects, rejected, .. } = admitted.outcome();
    push.intake.count(effects);
    outcome.stored += effects.iter().map(|effect| effect.dropped_rows).sum::<u64>();
    if rejected.rows > 0 {
        outcome.rejected += rejected.rows;
        outcome.samples.samples = outcome.samples.samples.saturating_sub(rejected.rows);
        outcome.error.get_or_insert(PushError::bad_request(rejected.reason.clone()));
    }
    Ok(outcome)
}

/// Scales `bytes`, by which a rate limit measures `old`, to the size of `new`.
pub fn scaled_bytes(bytes: u64, old: &Batch, new: &Batch) -> u64 {
    let size = |batch: &Batch| u128::from(batch.streams().map(|stream| stream.row_bytes()).sum::<u64>());
    (u128::from(bytes) * size(new)).checked_div(size(old)).unwrap_or_else(|| size(new)) as u64
}

/// Appends admitted rows to the store, within the tenant's rate limit.
///
/// # Errors
/// Nothing was stored: the rate limit is exceeded, or the store failed.
async fn append_within_rate<R: AdmittedRows>(
    context: &Context,
    push: &Push,
    rows: R,
    admitted: &AdmittedBatch,
) -> Result<PushOutcome, PushError> {
    let (batch, store) = (admitted.batch(), rows.destination(context));
    if !batch.is_empty()
        && !push.is_backfill
        && let Some((limit, size)) = rows.rate(&push.limits)
    {
        let refused = streams_above_rate(context, push, batch, limit, size).map_err(|error| {
            super::lines::count_rate_limited(context, push, batch);
            HttpError::from(error)
        })?;
        if !refused.is_empty() {
            // Store the streams that fit now, so that they are kept even if the sender gives up retrying the whole push. Lines
            // that get their times from the server are excepted: they would be stored twice if another node took the retry.
            if !matches!(push.decoder, Some(Decoder::Lines(_))) {
                let others = admitted.clone().narrowed(|batch| batch.without_streams(&refused));
                store.append(&others).await.map_err(HttpError::from)?;
            }
            return Err(rows.above_rate(context, push));
        }
    }
    let ack = store.append(admitted).await.map_err(HttpError::from)?;
    rows.finish(context, push, &ack).await
}

/// Ascending positions of the streams for which the tenant's `limit` has no room. `size` is that of the whole batch.
///
/// # Errors
/// The rate of an ingestion policy is exceeded.
fn streams_above_rate(
    context: &Context,
    push: &Push,
    batch: &Batch,
    limit: RateLimit,
    size: u64,
) -> base::Result<Vec<usize>> {
    let (admission, signal, now_ns) = (context.admission(), batch.signal(), context.clock().now_ns());
    let counted = admission.policy_rates.take(batch, &push.policies, &push.limits, now_ns)?;
    let tokens = limit.tokens_of(counted.as_ref().map_or(size, |counted| counted.bytes));
    if admission.rates[signal].try_take(&push.tenant, limit, tokens, now_ns) {
        return Ok(Vec::new());
    }
    let reserve = &admission.rate_reserve[signal];
    let Some(counted) = counted else { return Ok(reserve.refuse(batch, limit, now_ns)) };
    let refused = reserve.refuse(&batch.without_streams(&counted.others), limit, now_ns);
    Ok(refused.into_iter().map(|at| counted.positions[at]).collect())
}
