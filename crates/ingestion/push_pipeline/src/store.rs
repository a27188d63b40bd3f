//! The entry points, which choose the steps for the signal of a push.

use crate::body::{BodyLease, PushBody};
use crate::context::PushContext;
use crate::push::Push;
use crate::samples::DecodedSamples;
use crate::steps::store_rows;
use model::{BoxFuture, Signal, Tenant};
use push_admission::lines::AdmittedLines;
use push_admission::spans::AdmittedSpans;
use std::sync::Arc;
use wire::port::{BodyFormat, PushError, PushOutcome};

/// Decodes and admits `body`, and appends its rows to the store of `signal`.
///
/// # Errors
/// Nothing was stored: the body is invalid, a rate limit is exceeded, or the store failed.
pub fn store<'a>(
    context: &'a PushContext,
    signal: Signal,
    tenant: &'a Tenant,
    format: BodyFormat,
    body: PushBody,
) -> BoxFuture<'a, Result<PushOutcome, PushError>> {
    Box::pin(async move {
        let push = Push::new(context, signal, tenant, format, None).await?;
        let push = Push { input_bytes: body.bytes.len(), body: body.bytes, ..push };
        store_push(context, signal, push, body.lease).await
    })
}

/// Like [`store`], for a prepared push.
pub fn store_push(
    context: &PushContext,
    signal: Signal,
    push: Push,
    lease: BodyLease,
) -> BoxFuture<'_, Result<PushOutcome, PushError>> {
    let push = Arc::new(push);
    match signal {
        Signal::Line => Box::pin(store_rows::<AdmittedLines>(context, push, lease)),
        Signal::Sample => Box::pin(store_rows::<DecodedSamples>(context, push, lease)),
        Signal::Span => Box::pin(store_rows::<AdmittedSpans>(context, push, lease)),
    }
}
