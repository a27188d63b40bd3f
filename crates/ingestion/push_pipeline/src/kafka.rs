//! Ingests records from Kafka topics. They pass through the same pipeline as a push, under the limits of their tenant.

use crate::context::PushContext;
use crate::push::Push;
use crate::{body, lines, store};
use config::TextMap;
use http::StatusCode;
use kafka::{Delivery, Handler};
use model::{BoxFuture, Tenant};
use wire::port::{BodyFormat, PushError, PushErrorReason, PushOutcome};

/// Stores what a consumer reads.
pub struct KafkaReceiver {
    /// Stores and settings of the server.
    pub context: PushContext,
    /// Labels of raw lines.
    pub labels: TextMap,
}

impl KafkaReceiver {
    fn tenant(&self, named: Option<&Tenant>) -> Result<Tenant, PushError> {
        if self.context.config().has_default_tenant() {
            return Ok(Tenant::single());
        }
        named.cloned().ok_or_else(|| {
            PushError::bad_request("the record has no header X-Scope-OrgID, and the consumer no tenant_id")
        })
    }

    /// Sets the status of the error in `outcome`. It is 429, after which the records are retried, only if
    /// waiting can help. Streams beyond the limit on the number of streams get 400 and are dropped, because
    /// otherwise one sender would block a partition for all others.
    fn settle(mut outcome: PushOutcome) -> Result<PushOutcome, PushError> {
        lines::check_burst(&outcome)?;
        let bytes = outcome.rate_limited_bytes;
        if let Some(error) = &mut outcome.error {
            error.status = if bytes > 0 { StatusCode::TOO_MANY_REQUESTS } else { StatusCode::BAD_REQUEST };
        }
        Ok(outcome)
    }
}

impl Handler for KafkaReceiver {
    fn store<'a>(&'a self, delivery: &'a Delivery<'_>) -> BoxFuture<'a, Result<PushOutcome, PushError>> {
        Box::pin(async move {
            let context = &self.context;
            let tenant = self.tenant(delivery.tenant)?;
            let (message, bytes) = delivery.message(&self.labels)?;
            let mut is_backfill = false;
            loop {
                let format = BodyFormat { compression: None, message: message.clone() };
                let body = body::complete(context, bytes.clone())?;
                let push = Push::new(context, delivery.signal, &tenant, format, None).await?;
                let push = Push {
                    input_bytes: bytes.len(),
                    body: body.bytes,
                    is_backfill,
                    is_joined: true,
                    is_from_trefoil: delivery.is_from_agent(),
                    ..push
                };
                let outcome = store::store_push(context, delivery.signal, push, body.lease).await?;
                // An agent resends rejected old lines as a backfill, but no rejection reaches it through Kafka. So the consumer
                // does that in its place.
                let reason = outcome.error.as_ref().and_then(|error| error.reason);
                let has_old_lines = reason == Some(PushErrorReason::LinesTooOld);
                if is_backfill || !has_old_lines || !context.allows_backfill(&tenant) {
                    return Self::settle(outcome);
                }
                is_backfill = true;
            }
        })
    }

    fn merges_samples(&self, tenant: Option<&Tenant>) -> bool {
        self.tenant(tenant).is_ok_and(|tenant| !self.context.limits()(&tenant).accept_ha_samples)
    }
}
