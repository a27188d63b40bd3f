//! The steps that take a push from its body to the store. They are the same for all signals, and `take_steps`
//! runs them in order:
//!
//! - `decode` decompresses, decodes and admits the body, and applies the ingest rules.
//! - Decoding does no I/O, so the push is decoded again whenever something that it depends on has to be
//!   settled: the names of OTLP processes, the election of an HA replica, or a correction of this server's
//!   clock.
//! - `append` checks the rate limits, stores the rows and builds the outcome.

use crate::body::BodyLease;
use crate::context::PushContext;
use crate::push::{Decoder, INLINE_BYTES_MAX, Push};
use crate::rows::AdmittedRows;
use base::Warning;
use base::metrics::Metric;
use base::unit::Period;
use http::StatusCode;
use ingest_rules::{AdmittedBatch, RuleOutcome};
use model::Batch;
use push_admission::{Discard, RateKey, RateLimit};
use std::sync::Arc;
use wire::port::{PushError, PushOutcome};

static CLOCK_BEHIND: Metric = Metric::gauge(
    "trefoil_clock_behind_seconds",
    "Time by which the clock of this server is behind those of nearly all senders, in seconds; 0 if it is not.",
    &[],
);

static WRONG_CLOCK: Warning =
    Warning { cause: "the system clock is behind those of all senders", fix: "correct the clock" };

/// A push after admission and ingest rules.
pub struct DecodedPush<R> {
    /// The rows before the rules.
    pub rows: R,
    admitted: AdmittedBatch,
}

/// Takes `push` through all steps.
pub async fn store_rows<R: AdmittedRows>(
    context: &PushContext,
    push: Arc<Push>,
    lease: BodyLease,
) -> Result<PushOutcome, PushError> {
    take_steps::<R>(context, push.clone(), lease).await.inspect_err(|error| {
        if error.status.is_client_error() && error.status != StatusCode::TOO_MANY_REQUESTS {
            push.note_discard(context, R::SIGNAL, Discard::INVALID_REQUEST, 1, &error.message());
        }
    })
}

async fn take_steps<R: AdmittedRows>(
    context: &PushContext,
    push: Arc<Push>,
    lease: BodyLease,
) -> Result<PushOutcome, PushError> {
    let (mut decoded, mut lease) = decode::<R>(context, &push, lease).await?;
    let processes = decoded.rows.unsettled_processes();
    if !processes.is_empty() {
        Box::pin(crate::otlp_processes::settle(context, &push, processes)).await;
        (decoded, lease) = decode::<R>(context, &push, lease).await?;
    }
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
    // The batch that the rules produce has at least the capacity of the batch that it replaces.
    lease.hold_rows(
        push.body.len() as u64,
        batch.bytes().len().max(decoded.rows.batch().bytes().len()) as u64,
    )?;
    decoded.rows.count(context, &push);
    append(context, &push, decoded).await
}

/// Compares this server's clock with the timestamp of a row. Returns true if this newly reveals that the server's clock is behind.
fn observe_clock<R: AdmittedRows>(context: &PushContext, push: &Push, rows: &R) -> bool {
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
    context: &PushContext,
    push: &Arc<Push>,
    mut lease: BodyLease,
) -> Result<(DecodedPush<R>, BodyLease), PushError> {
    let own_pool = push.intake.own_pool(R::SIGNAL, context.pool());
    if push.input_bytes <= INLINE_BYTES_MAX && own_pool.is_none() && push.deleted_rows.is_none() {
        return Ok((decode_with_rules(context, push, &mut lease)?, lease));
    }
    let context_of_task = context.clone();
    let push = push.clone();
    let decode = move || Ok((decode_with_rules(&context_of_task, &push, &mut lease)?, lease));
    own_pool.unwrap_or(context.pool()).run(decode).await?
}

fn decode_with_rules<R: AdmittedRows>(
    context: &PushContext,
    push: &Push,
    lease: &mut BodyLease,
) -> Result<DecodedPush<R>, PushError> {
    let rows = R::decode(context, push, lease)?;
    if push.intake.rules().is_some() {
        // The rules of many tenants can run at the same time, and for long.
        lease.hold_rows(push.body.len() as u64, rows.batch().bytes().len() as u64)?;
    }
    Ok(DecodedPush { admitted: push.admit(&rows)?, rows })
}

/// Appends the rows that the ingest rules have left. The response reports dropped rows as accepted.
///
/// # Errors
/// Nothing was stored: the rate limit is exceeded, or the store failed.
pub async fn append<R: AdmittedRows>(
    context: &PushContext,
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
        push.note_discard(context, R::SIGNAL, "ingest_rule_result", rejected.rows, &rejected.reason);
        outcome.rejected += rejected.rows;
        outcome.samples.samples = outcome.samples.samples.saturating_sub(rejected.rows);
        outcome.error.get_or_insert(PushError::bad_request(rejected.reason.clone()));
    }
    Ok(outcome)
}

/// Appends admitted rows to the store, within the tenant's rate limit.
///
/// # Errors
/// Nothing was stored: the rate limit is exceeded, or the store failed.
async fn append_within_rate<R: AdmittedRows>(
    context: &PushContext,
    push: &Push,
    rows: R,
    admitted: &AdmittedBatch,
) -> Result<PushOutcome, PushError> {
    let batch = admitted.batch();
    let store = rows.destination(context);
    if !batch.is_empty()
        && !push.is_backfill
        && let Some((limit, size)) = rows.rate(&push.limits)
    {
        let refused = streams_above_rate(context, push, batch, limit, size)
            .inspect_err(|error| crate::lines::count_rate_limited(context, push, batch, error))?;
        if !refused.is_empty() {
            // Store the streams that fit now, so that they are kept even if the sender gives up retrying the whole push. Lines
            // that get their times from the server are excepted: they would be stored twice if another node took the retry.
            if !matches!(push.decoder, Some(Decoder::Lines(_))) {
                let others = admitted.clone().narrowed(|batch| batch.without_streams(&refused));
                store.append(&others).await?;
            }
            return Err(rows.above_rate(context, push));
        }
    }
    let ack = store.append(admitted).await?;
    rows.finish(context, push, &ack).await
}

/// Ascending positions of the streams for which the tenant's `limit` has no room. `size` is the whole batch's
/// size.
///
/// # Errors
/// The rate of an ingestion policy is exceeded.
fn streams_above_rate(
    context: &PushContext,
    push: &Push,
    batch: &Batch,
    limit: RateLimit,
    size: u64,
) -> base::Result<Vec<usize>> {
    let admission = context.admission();
    let signal = batch.signal();
    let now_ns = context.clock().now_ns();
    let shares = &admission.rate_shares;
    let counted = admission.policy_rates.take(batch, &push.policies, &push.limits, shares, now_ns)?;
    let tokens = limit.tokens_of(counted.as_ref().map_or(size, |counted| counted.bytes));
    let key = RateKey { tenant: push.tenant.clone(), signal, policy: None };
    let limit = shares.share(key, &push.limits, limit, tokens, now_ns);
    if admission.rates[signal].try_take(&push.tenant, limit, tokens, now_ns) {
        return Ok(Vec::new());
    }
    // The tenant's limit is exceeded, but its reserve may still accept some streams. Streams whose policy has
    // its own rate are left out of that check, so the positions must be mapped back to `batch`.
    let reserve = &admission.rate_reserve[signal];
    let Some(counted) = counted else { return Ok(reserve.refuse(batch, limit, now_ns)) };
    let refused = reserve.refuse(&batch.without_streams(&counted.others), limit, now_ns);
    Ok(refused.into_iter().map(|at| counted.positions[at]).collect())
}
