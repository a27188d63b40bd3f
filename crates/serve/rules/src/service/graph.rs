//! Requests between services in the last minutes, from the metrics that are made of spans.

use crate::engines::{Engines, Scope};
use crate::expression::{Ambiguous, Expression};
use base::Result;
use model::BoxFuture;
use std::collections::{BTreeMap, VecDeque};

/// Minutes that are looked at.
const WINDOW_MINUTES: u32 = 5;

/// Failed requests that show that a service does not fail by chance.
const FAILURES_MIN: f64 = 3.0;

/// Share of the failures of a service that must be failed requests to another one to be because of it.
const EXPLAINED_SHARE_MIN: f64 = 0.5;

/// Most services because of which one fails.
const CAUSES_MAX: usize = 20;

/// PromQL for the requests or failures per second between services, grouped by `labels`. `name` is the end of the metric's name.
fn request_rate(name: &str, labels: &str, seconds: i64) -> String {
    format!("sum by ({labels}) (rate(traces_service_graph_request_{name}[{seconds}s]))")
}

/// Requests from one service to another.
#[derive(Clone, Copy, Debug, Default)]
struct Requests {
    all: f64,
    failed: f64,
}

/// Requests between services.
#[derive(Clone, Debug, Default)]
pub struct ServiceGraph {
    /// By client, then by server. A request that begins a trace has the client `user`.
    calls: BTreeMap<String, BTreeMap<String, Requests>>,
}

impl ServiceGraph {
    /// Reads the requests before `time_ns`. Without span metrics the graph is empty.
    ///
    /// # Errors
    /// Errors of the stores.
    pub fn read<'a>(engines: &'a Engines, scope: &'a Scope, time_ns: i64) -> BoxFuture<'a, Result<Self>> {
        Box::pin(async move {
            let seconds = 60 * i64::from(WINDOW_MINUTES);
            let query = async |name: &str| {
                let text = request_rate(name, "client, server", seconds);
                engines.instant(scope, &Expression::parse(&text, Ambiguous::PromQl)?, time_ns).await
            };
            let (all, failed) = tokio::try_join!(query("total"), query("failed_total"))?;
            let mut graph = Self::default();
            let samples = all.iter().map(|sample| (sample, false));
            for (sample, is_failed) in samples.chain(failed.iter().map(|sample| (sample, true))) {
                let label = |name: &str| sample.labels.get(name).unwrap_or_default();
                let count = sample.value.float().unwrap_or(0.0) * seconds as f64;
                graph.add(label("client"), label("server"), count, is_failed);
            }
            Ok(graph)
        })
    }

    fn add(&mut self, client: &str, server: &str, count: f64, is_failed: bool) {
        let servers = self.calls.entry(client.to_owned()).or_default();
        let requests = servers.entry(server.to_owned()).or_default();
        *(if is_failed { &mut requests.failed } else { &mut requests.all }) += count;
    }

    /// Requests that `service` answers.
    fn answered(&self, service: &str) -> Requests {
        let requests = self.calls.values().filter_map(|servers| servers.get(service));
        requests.fold(Requests::default(), |sum, one| Requests {
            all: sum.all + one.all,
            failed: sum.failed + one.failed,
        })
    }

    /// Share of the requests to `service` that fail; `None` without requests.
    pub fn failed_share(&self, service: &str) -> Option<f64> {
        let Requests { all, failed } = self.answered(service);
        (all > 0.0).then(|| failed / all)
    }

    /// Services whose failures can explain those of `service`: at least half as many of its requests to them fail as requests to
    /// itself. It goes on with their callees. The nearest comes first.
    pub fn failing_callees(&self, service: &str) -> Vec<String> {
        let (mut causes, mut waiting) = (Vec::new(), VecDeque::from([service]));
        while let Some(client) = waiting.pop_front() {
            let own = self.answered(client).failed;
            for (server, requests) in self.calls.get(client).into_iter().flatten() {
                let is_known = server == service || causes.contains(server);
                if !is_known
                    && own >= FAILURES_MIN
                    && requests.failed >= FAILURES_MIN.max(EXPLAINED_SHARE_MIN * own)
                    && causes.len() < CAUSES_MAX
                {
                    causes.push(server.clone());
                    waiting.push_back(server);
                }
            }
        }
        causes
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub fn graph(calls: &[(&str, &str, f64, f64)]) -> ServiceGraph {
        let mut graph = ServiceGraph::default();
        for (client, server, all, failed) in calls {
            graph.add(client, server, *all, false);
            graph.add(client, server, *failed, true);
        }
        graph
    }

    #[test]
    fn services_fail_because_of_those_whose_failures_explain_theirs() {
        let graph = graph(&[
            ("user", "frontend", 100.0, 20.0),
            ("frontend", "checkout", 40.0, 20.0),
            ("frontend", "stock", 60.0, 4.0),
            ("checkout", "payment", 40.0, 19.0),
            ("payment", "", 40.0, 0.0),
        ]);
        assert_eq!(graph.failing_callees("frontend"), ["checkout", "payment"]);
        assert_eq!(graph.failing_callees("checkout"), ["payment"]);
        assert!(graph.failing_callees("payment").is_empty());
        assert!(graph.failing_callees("unknown").is_empty());
        assert_eq!(graph.failed_share("frontend"), Some(0.2));
        assert_eq!(graph.failed_share("unknown"), None);
    }

    #[test]
    fn circles_end_and_single_failures_mean_nothing() {
        let circle = graph(&[("a", "b", 10.0, 10.0), ("b", "a", 10.0, 10.0), ("user", "a", 5.0, 5.0)]);
        assert_eq!(circle.failing_callees("a"), ["b"]);
        assert_eq!(circle.failing_callees("b"), ["a"]);
        assert!(graph(&[("user", "a", 2.0, 2.0), ("a", "b", 2.0, 2.0)]).failing_callees("a").is_empty());
    }
}
