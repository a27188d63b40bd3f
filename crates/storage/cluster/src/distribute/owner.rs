//! Routes appends to a single owner node per tenant, for operations that read what earlier appends have
//! stored.

use super::{AppendPartService, ack, part, rejected_in_whole};
use crate::Members;
use crate::member::{Member, Role};
use crate::rpc::is_refused;
use crate::suspects::Suspects;
use crate::transport::{MESSAGE_BYTES_MAX, Request, Service, Transport};
use base::{Error, ErrorKind, Pool, Result};
use model::{Ack, Append, Batch, BoxFuture, PerSignal};
use std::sync::Arc;
use std::time::Duration;

/// Time for the owner's answer. It includes the owner's wait for the ingesters.
const TIMEOUT: Duration = Duration::from_secs(8);

/// Passes each batch to the distributor that ranks first for its tenant.
pub struct OwnerAppend {
    /// Name of the operation. Together with the tenant, it is also the key by which the distributors are
    /// ranked.
    operation: &'static str,
    local: Arc<dyn Append>,
    members: Members,
    transport: Arc<dyn Transport>,
    suspects: Suspects,
}

/// The owner's side of the operation. Its own failures are reported as [`ErrorKind::Busy`], so that no sender
/// considers the owner unreachable and chooses a second one.
struct Owner(Arc<dyn Append>);

impl OwnerAppend {
    /// `local` appends the batches of the tenants that this node owns.
    pub fn new(
        operation: &'static str,
        local: Arc<dyn Append>,
        members: Members,
        transport: Arc<dyn Transport>,
    ) -> Self {
        Self { operation, local, members, transport, suspects: Suspects::default() }
    }

    /// The service that answers the operation for other nodes.
    pub fn service(&self, pool: Pool) -> Arc<dyn Service> {
        let owner: Arc<dyn Append> = Arc::new(Owner(self.local.clone()));
        Arc::new(AppendPartService::new(PerSignal::new(|_| owner.clone()), pool))
    }

    async fn send(&self, owner: &Member, batch: &Batch) -> Result<Ack> {
        let mut rejected = Vec::new();
        for chunk in batch.chunks(MESSAGE_BYTES_MAX - part::HEADER_BYTES_MAX) {
            let body = part::encode(chunk.batch.bytes(), batch);
            let request = Request { operation: self.operation, body, timeout: TIMEOUT };
            let answer = self.transport.send(&owner.address, request).await?;
            rejected.extend(rejected_in_whole(ack::decode(&answer)?, &chunk.positions));
        }
        rejected.dedup_by_key(|rejected| rejected.stream);
        Ok(Ack { rejected })
    }
}

impl Append for OwnerAppend {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        Box::pin(async move {
            let view = self.members.view();
            let suspects = self.suspects.names();
            let ranked =
                self.members.ranked(Role::Distributor, &format!("{};{}", self.operation, batch.tenant()));
            let before_own = ranked.iter().take_while(|member| !view.is_own(&member.name));
            for owner in before_own.filter(|member| !suspects.contains(&member.name)) {
                match self.send(owner, &batch).await {
                    // The node is down, or its release lacks the operation. It has stored nothing.
                    Err(error) if is_refused(&error) || error.kind() == ErrorKind::Missing => {}
                    // The node may still be working on the batch, so only the client's retry goes to the next one.
                    Err(error) if error.kind() == ErrorKind::Unavailable => {
                        tracing::warn!(
                            tenant = %batch.tenant(), node = %owner.name, operation = self.operation, %error,
                            "the tenant's owner does not answer, so the next node takes over; if both add to a sum at once, its rate shows a spike"
                        );
                        self.suspects.add(&owner.name);
                        return Err(error);
                    }
                    answered => return answered,
                }
            }
            self.local.append(batch).await
        })
    }
}

impl Append for Owner {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        Box::pin(async move {
            self.0.append(batch).await.map_err(|error| match error.kind() {
                ErrorKind::Unavailable | ErrorKind::Missing => Error::new(ErrorKind::Busy, error.to_string()),
                _ => error,
            })
        })
    }
}
