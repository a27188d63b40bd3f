//! Drives the tail sampling steps of the graph.

use super::{Graph, Output, Step};
use crate::outbox::{Delivery, Intake, Outbox, SignalRequest};
use crate::route::{Route, Servers};

impl Graph {
    /// Makes `outbox` collect references to traces, if a sampling step keeps referenced traces.
    pub fn watch_references(&self, outbox: &Outbox) {
        for node in &self.nodes {
            if let Step::Sampling(sampling) = &node.step {
                sampling.watch_references(outbox);
            }
        }
    }

    /// Moves the undecided spans of a delivery into the queues of their sampling steps. Returns `false` if a
    /// step cannot accept them now.
    pub async fn keep_undecided(&self, delivery: &mut Delivery, outbox: &Outbox, now_ns: i64) -> bool {
        for (at, request) in std::mem::take(&mut delivery.undecided) {
            let Step::Sampling(sampling) = &self.nodes[at].step else { continue };
            if let Err(error) = sampling.add(request, outbox, now_ns).await {
                tracing::debug!(processor = %self.nodes[at].name, %error, "spans are not taken");
                return false;
            }
        }
        true
    }

    /// Returns unsampled spans as the servers on `route` would get them. The spans pass all later steps,
    /// because those may remove secrets, but skip further sampling.
    pub fn unsampled(
        &self,
        route: &Route,
        requests: Vec<SignalRequest>,
        now_ns: i64,
    ) -> Vec<(SignalRequest, Servers)> {
        let mut out = Output::default();
        let mut open: Vec<_> = requests.into_iter().map(|request| (route, request)).collect();
        while let Some((route, request)) = open.pop() {
            if let Err(error) = self.request(route, request, None, now_ns, &mut out) {
                tracing::warn!(%error, "unsampled spans are not kept");
            }
            open.extend(out.undecided.drain(..).map(|(at, request)| (&self.nodes[at].next.traces, request)));
        }
        out.requests
    }

    /// Forwards the sampled spans that have waited long enough. With `is_last`, decides on all traces and
    /// closes the WALs.
    pub async fn release_traces(&self, intake: &Intake, outbox: &Outbox, now_ns: i64, is_last: bool) {
        let samplings = self.nodes.iter().filter_map(|node| match &node.step {
            Step::Sampling(sampling) => Some((sampling, &node.next.traces)),
            _ => None,
        });
        let samplings: Vec<_> = samplings.collect();
        for (sampling, next) in &samplings {
            let send = |requests: Vec<_>| async move {
                let mut out = Output::default();
                for request in requests {
                    if let Err(error) = self.request(next, request, None, now_ns, &mut out) {
                        tracing::error!(%error, "a request with spans is lost");
                    }
                }
                let mut delivery = out.into();
                self.keep_undecided(&mut delivery, outbox, now_ns).await && intake.store(delivery).await
            };
            let prepare = |requests| self.unsampled(next, requests, now_ns);
            sampling.release(outbox, now_ns, is_last, send, prepare).await;
        }
        for (sampling, _) in samplings.iter().filter(|_| is_last) {
            sampling.close().await;
        }
    }
}
