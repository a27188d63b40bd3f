//! A network in memory for tests: several nodes in one process, and connections that fail on demand.

use crate::transport::{Request, Service, Transport};
use base::{Error, Result};
use bytes::Bytes;
use model::BoxFuture;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::time::timeout;

/// Nodes that reach each other in memory. Clones share them.
#[derive(Clone, Default)]
pub struct MemoryNetwork(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// Services by address and operation.
    services: BTreeMap<(String, &'static str), Arc<dyn Service>>,
    /// Failing connections by the addresses of sender and receiver.
    faults: BTreeMap<(String, String), Fault>,
    /// Requests and bytes of requests and answers that were delivered, by operation.
    traffic: BTreeMap<&'static str, Traffic>,
}

/// Messages that were delivered for one operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// Number of requests.
    pub requests: u64,
    /// Bytes of requests.
    pub sent_bytes: u64,
    /// Bytes of answers.
    pub answered_bytes: u64,
}

/// Behaviour of a failing connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Connections are refused, as by a host whose process has ended.
    Refuses,
    /// Requests never arrive and are never answered.
    Hangs,
    /// Requests are answered, but the answers are lost.
    LosesAnswers,
}

/// Transport of one node.
struct MemoryTransport {
    network: MemoryNetwork,
    address: String,
}

impl MemoryNetwork {
    /// The transport of the node at `address`.
    pub fn transport(&self, address: &str) -> Arc<dyn Transport> {
        Arc::new(MemoryTransport { network: self.clone(), address: address.to_owned() })
    }

    /// Lets `service` answer `operation` at `address`.
    pub fn serve(&self, address: &str, operation: &'static str, service: Arc<dyn Service>) {
        self.state().services.insert((address.to_owned(), operation), service);
    }

    /// Ends all services at `address`, as the death of the process does.
    pub fn remove(&self, address: &str) {
        self.state().services.retain(|(other, _), _| other != address);
    }

    /// Sets the fault of requests from one address to another; `None` repairs the connection.
    pub fn set_fault(&self, from: &str, to: &str, fault: Option<Fault>) {
        let key = (from.to_owned(), to.to_owned());
        let mut state = self.state();
        match fault {
            Some(fault) => drop(state.faults.insert(key, fault)),
            None => drop(state.faults.remove(&key)),
        }
    }

    /// Traffic of `operation` so far.
    pub fn traffic(&self, operation: &str) -> Traffic {
        self.state().traffic.get(operation).copied().unwrap_or_default()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn deliver(self, from: String, to: String, request: Request) -> Result<Bytes> {
        let (fault, service) = {
            let state = self.state();
            let service = state.services.get(&(to.clone(), request.operation)).cloned();
            (state.faults.get(&(from, to.clone())).copied(), service)
        };
        let refused = || Error::unavailable(format!("{to} refuses the connection"));
        match fault {
            Some(Fault::Refuses) => return Err(refused()),
            Some(Fault::Hangs) => std::future::pending().await,
            Some(Fault::LosesAnswers) | None => {}
        }
        let sent_bytes = request.body.len() as u64;
        let answer = service.ok_or_else(refused)?.answer(request.body, request.timeout).await?;
        if fault == Some(Fault::LosesAnswers) {
            std::future::pending::<()>().await;
        }
        let mut state = self.state();
        let traffic = state.traffic.entry(request.operation).or_default();
        traffic.requests += 1;
        traffic.sent_bytes += sent_bytes;
        traffic.answered_bytes += answer.len() as u64;
        Ok(answer)
    }
}

impl Transport for MemoryTransport {
    fn send(&self, address: &str, request: Request) -> BoxFuture<'_, Result<Bytes>> {
        let limit = request.timeout;
        let to = address.to_owned();
        let delivery = self.network.clone().deliver(self.address.clone(), to.clone(), request);
        Box::pin(async move {
            let answer = timeout(limit, delivery).await;
            answer
                .unwrap_or_else(|_| Err(Error::unavailable(format!("{to} gives no answer within {limit:?}"))))
        })
    }
}
