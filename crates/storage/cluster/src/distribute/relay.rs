//! Decisions that depend on a tenant's recent pushes to all distributors.
//!
//! A message passes through the first two distributors of its tenant that answer. Each corrects the message
//! from its own state and remembers the result, so either of them may be down or may have restarted. They are
//! called one after the other, because they could otherwise see two messages in different orders.

use crate::Members;
use crate::member::Role;
use crate::rpc::is_refused;
use crate::suspects::Suspects;
use crate::transport::{Request, Transport};
use base::{ErrorKind, Result};
use bytes::Bytes;
use model::{BoxFuture, Tenant};
use std::sync::Arc;
use std::time::Duration;

/// Number of nodes that remember each message.
const COPIES: usize = 2;

/// Timeout for one node's response. A push is blocked meanwhile.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Relays the messages of an operation whose response has the same format as its request. A message may reach
/// a node twice.
pub struct Relay {
    /// Name of the operation. Together with the tenant, it is also the key by which the distributors are
    /// ranked.
    operation: &'static str,
    /// The consequence if both nodes fail, for the log.
    risk: &'static str,
    members: Members,
    transport: Arc<dyn Transport>,
    suspects: Suspects,
}

impl Relay {
    /// `risk` describes, for the log, what can happen if both nodes fail.
    pub fn new(
        operation: &'static str,
        risk: &'static str,
        members: Members,
        transport: Arc<dyn Transport>,
    ) -> Self {
        Self { operation, risk, members, transport, suspects: Suspects::default() }
    }

    /// Passes `message` through the tenant's distributors, and returns the last response. `local` handles the
    /// message on this node, and decides alone if no other node responds.
    ///
    /// # Errors
    /// The errors of `local`.
    pub fn pass<'a>(
        &'a self,
        tenant: &'a Tenant,
        message: Vec<u8>,
        local: &'a (dyn Fn(&[u8]) -> Result<Vec<u8>> + Sync),
    ) -> BoxFuture<'a, Result<Vec<u8>>> {
        Box::pin(async move {
            let operation = self.operation;
            let view = self.members.view();
            let suspects = self.suspects.names();
            let mut ranked = self.members.ranked(Role::Distributor, &format!("{operation};{tenant}"));
            ranked.retain(|member| !suspects.contains(&member.name));
            let mut message = Bytes::from(message);
            let mut answers = 0;
            let mut failures = 0;
            for member in ranked {
                let answer = if view.is_own(&member.name) {
                    Ok(local(&message)?.into())
                } else {
                    let request = Request { operation, body: message.clone(), timeout: TIMEOUT };
                    self.transport.send(&member.address, request).await
                };
                match answer {
                    Ok(answer) => (message, answers) = (answer, answers + 1),
                    // The node is down, or its release lacks the operation.
                    Err(error) if is_refused(&error) || error.kind() == ErrorKind::Missing => {}
                    Err(error) => {
                        tracing::warn!(
                            %tenant, node = %member.name, %error,
                            "one of the two nodes that remember recent pushes does not answer; if both fail, {}", self.risk
                        );
                        self.suspects.add(&member.name);
                        failures += 1;
                    }
                }
                if answers == COPIES || failures == COPIES {
                    break;
                }
            }
            if answers == 0 { local(&message) } else { Ok(message.into()) }
        })
    }
}
