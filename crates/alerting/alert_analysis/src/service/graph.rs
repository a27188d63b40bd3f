//! The service map of the last five minutes, read from the `traces_service_graph_request_*` metrics. It is
//! used to find the callees whose failures explain those of a service.

use super::identity::sightings;
use super::namesakes::{Services, edge_end, place_label_names};
use base::Result;
use model::service::ServiceId;
use rules::engines::{Engines, Scope};
use rules::expression::{Ambiguous, Expression};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Length of the time window that is queried.
const WINDOW_MINUTES: u32 = 5;

/// Minimum number of failed requests. Fewer failures are treated as chance.
const FAILURES_MIN: f64 = 3.0;

/// A service's failures are blamed on another service if at least this share of them are failed requests to
/// that service.
const EXPLAINED_SHARE_MIN: f64 = 0.5;

/// The labels that name the services at the two ends of an edge.
const SIDES: [&str; 2] = ["client", "server"];

/// A failing service is blamed on at most this many other services.
const CAUSES_MAX: usize = 20;

/// Requests from one service to another.
#[derive(Clone, Copy, Debug, Default)]
struct Requests {
    all: f64,
    failed: f64,
}

/// Request counts between services, which are identified by their display names.
#[derive(Clone, Debug, Default)]
pub struct ServiceGraph {
    /// By client, then by server. A request that begins a trace has the client `user`.
    calls: BTreeMap<String, BTreeMap<String, Requests>>,
    /// The services at either end of an edge with failed requests. Other services cannot explain a failure.
    services: Services,
}

impl ServiceGraph {
    /// Reads the requests before `time_ns`. Without span metrics the graph is empty.
    ///
    /// # Errors
    /// Errors of the stores.
    pub async fn read(engines: &Engines, scope: &Scope, time_ns: i64) -> Result<Self> {
        let seconds = 60 * i64::from(WINDOW_MINUTES);
        let places = place_label_names()
            .flat_map(|name| ["", "client_", "server_"].map(|side| format!("{side}{name}")));
        let labels = Vec::from_iter(SIDES.map(str::to_owned).into_iter().chain(places)).join(", ");
        let query = async |name: &str| {
            let text = format!("sum by ({labels}) (rate(traces_service_graph_request_{name}[{seconds}s]))");
            engines.instant(scope, &Expression::parse(&text, Ambiguous::PromQl)?, time_ns).await
        };
        let (all, failed) = tokio::try_join!(query("total"), query("failed_total"))?;
        let failing = failed.iter().filter(|sample| sample.value.float().is_some_and(|rate| rate > 0.0));
        let names: BTreeSet<String> = failing
            .flat_map(|sample| SIDES.map(|side| sample.labels.get(side)))
            .flatten()
            .map(str::to_owned)
            .collect();
        let services = Services::new(sightings(engines, scope, &names, time_ns).await?);
        let mut graph = Self::default();
        let samples = all.iter().map(|sample| (sample, false));
        for (sample, is_failed) in samples.chain(failed.iter().map(|sample| (sample, true))) {
            let [client, server] = SIDES.map(|side| edge_end(sample.labels.as_ref(), side));
            let count = sample.value.float().unwrap_or(0.0) * seconds as f64;
            graph.add(services.display_name(&client), services.display_name(&server), count, is_failed);
        }
        Ok(Self { services, ..graph })
    }

    pub fn services(&self) -> &Services {
        &self.services
    }

    /// Whether `name` identifies exactly one service. An edge without location labels mixes the requests of
    /// all services that have the same name.
    fn is_single(&self, name: &str) -> bool {
        let ServiceId { name, place } = self.services.identity(name);
        self.services.namesakes(&name).is_none_or(|namesakes| namesakes.services().any(|own| *own == place))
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

    /// Returns the services whose failures can explain the failures of `service`, the nearest first. A callee qualifies if the
    /// failed calls to it are at least half as many as the failed requests that its caller answers. The search continues with the
    /// callees of each such service.
    pub fn failing_callees(&self, service: &str) -> Vec<String> {
        let mut causes = Vec::new();
        let mut waiting = VecDeque::from([service]);
        while let Some(client) = waiting.pop_front() {
            let own = self.answered(client).failed;
            for (server, requests) in self.calls.get(client).into_iter().flatten() {
                let is_known = server == service || causes.contains(server);
                if !is_known
                    && self.is_single(server)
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
