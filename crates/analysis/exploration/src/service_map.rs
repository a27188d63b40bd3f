//! The service map: requests between services in a range, from the metrics that are made of spans. Grafana computes its
//! service graph from the same metrics.

use crate::Notes;
use crate::Querier;
use crate::name_pattern::any_of;
use base::Result;
use base::unit::SECOND_NS;
use model::{BoxFuture, Labels, MatchOp, Matcher, TimeRange};
use promql::run::sample::bucket::{CumulativeBucket, quantile};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of servers that a selector names. For more, the durations of all connections are read.
const NAMED_SERVERS_MAX: usize = 200;

/// The note about requests whose series name neither a client nor a server.
pub const UNATTRIBUTED_NOTE: &str = "Some requests between services are not shown, because span metrics have reached their limit. \
    Raise metrics_generator_max_active_series.";

/// Labels that tell requests apart.
const LABELS: &str = "client, server, connection_type";

/// Requests from one service to another.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Calls {
    client: String,
    server: String,
    /// `database`, `messaging_system`, `virtual_node` for a side that sends no spans, or empty.
    connection_type: String,
    requests_per_second: f64,
    failures_per_second: f64,
    /// Mean duration that the server measured or, if it sends no spans, the client. Like the next, it is missing with
    /// `durations=false`.
    #[serde(skip_serializing_if = "Option::is_none")]
    mean_seconds: Option<f64>,
    /// 95% of the requests are quicker, by the same measure.
    #[serde(skip_serializing_if = "Option::is_none")]
    p95_seconds: Option<f64>,
    /// The bound of the first bucket, if the percentile lies in it. `p95_seconds` may then be many times too high.
    #[serde(skip_serializing_if = "Option::is_none")]
    p95_below_seconds: Option<f64>,
    /// The last finite bound, if the percentile lies beyond it.
    #[serde(skip_serializing_if = "Option::is_none")]
    p95_above_seconds: Option<f64>,
}

impl Calls {
    /// Estimates the percentile, unless `buckets` are empty.
    fn set_p95(&mut self, mut buckets: Vec<CumulativeBucket>) {
        const SHARE: f64 = 0.95;
        buckets.sort_by(|a, b| a.upper.total_cmp(&b.upper));
        let ([first, ..], [.., last_finite, all]) = (&buckets[..], &buckets[..]) else { return };
        let rank = SHARE * all.count;
        let below = (first.count >= rank).then_some(first.upper);
        let above = (last_finite.count < rank).then_some(last_finite.upper);
        let p95 = quantile(SHARE, buckets).value;
        if p95.is_finite() {
            (self.p95_seconds, self.p95_below_seconds, self.p95_above_seconds) = (Some(p95), below, above);
        }
    }
}

/// The connections between services.
#[derive(Serialize)]
pub struct ServiceMap {
    calls: Vec<Calls>,
    #[serde(flatten)]
    notes: Notes,
}

/// Values of [`LABELS`].
type Connection = [String; 3];

fn connection_of(labels: &Labels) -> Connection {
    ["client", "server", "connection_type"].map(|name| labels.get(name).unwrap_or_default().to_owned())
}

/// Returns the requests from and to `service`, or between all services if it is empty. The histograms, which are most of the samples,
/// are read only with `has_durations`.
///
/// # Errors
/// Errors of the store and of limits.
pub fn read<'a>(
    querier: &'a dyn Querier,
    range: TimeRange,
    service: &'a str,
    has_durations: bool,
) -> BoxFuture<'a, Result<ServiceMap>> {
    Box::pin(async move { map_of(Graph::new(querier, range, service)?, has_durations).await })
}

async fn map_of(graph: Graph<'_>, has_durations: bool) -> Result<ServiceMap> {
    let requests = graph.values(graph.rate("total", LABELS)).await?;
    let failures = graph.values(graph.rate("failed_total", LABELS)).await?;
    let (mut calls, mut notes) = (BTreeMap::new(), Notes::default());
    for (connection, requests_per_second) in requests.into_iter().filter(|(_, rate)| *rate > 0.0) {
        let [client, server, connection_type] = connection.clone();
        if client.is_empty() && server.is_empty() {
            notes.add_cut(UNATTRIBUTED_NOTE.to_owned());
            continue;
        }
        let failures_per_second = failures.get(&connection).copied().unwrap_or(0.0);
        let rates = Calls {
            client,
            server,
            connection_type,
            requests_per_second,
            failures_per_second,
            ..Calls::default()
        };
        calls.insert(connection, rates);
    }
    if has_durations {
        add_durations(graph, &mut calls).await?;
    }
    Ok(ServiceMap { calls: calls.into_values().collect(), notes })
}

/// Sets the durations of all `calls`, to 0 where nobody has measured them. The histograms of clients are read only for the servers
/// that have measured nothing.
async fn add_durations(graph: Graph<'_>, calls: &mut BTreeMap<Connection, Calls>) -> Result<()> {
    if calls.is_empty() {
        return Ok(());
    }
    graph.fill_durations("server", calls).await?;
    let unmeasured = calls.values().filter(|one| one.mean_seconds.is_none() || one.p95_seconds.is_none());
    let servers: BTreeSet<&str> = unmeasured.map(|one| one.server.as_str()).collect();
    if !servers.is_empty() {
        graph.narrowed_to(&servers)?.fill_durations("client", calls).await?;
    }
    for one in calls.values_mut() {
        one.mean_seconds.get_or_insert(0.0);
        one.p95_seconds.get_or_insert(0.0);
    }
    Ok(())
}

/// A part of the service graph in a range.
struct Graph<'a> {
    querier: &'a dyn Querier,
    range: TimeRange,
    /// A series belongs to the part if it matches one of these.
    selectors: Vec<Vec<Matcher>>,
}

impl<'a> Graph<'a> {
    fn new(querier: &'a dyn Querier, range: TimeRange, service: &str) -> Result<Self> {
        let equal = |label, value| Matcher::new(label, MatchOp::Equal, value);
        let selectors = match service {
            "" => vec![Vec::new()],
            // The third selector matches series without a client and a server, which may count requests of any service.
            service => vec![
                vec![equal("client", service)?],
                vec![equal("server", service)?],
                vec![equal("client", "")?, equal("server", "")?],
            ],
        };
        Ok(Self { querier, range, selectors })
    }

    fn narrowed_to(mut self, servers: &BTreeSet<&str>) -> Result<Self> {
        if servers.len() <= NAMED_SERVERS_MAX {
            let matcher = Matcher::new("server", MatchOp::Regex, &any_of(servers.iter().copied()))?;
            self.selectors.iter_mut().for_each(|selector| selector.push(matcher.clone()));
        }
        Ok(self)
    }

    /// PromQL for the rate of the metric whose name ends with `name`, grouped by `labels`.
    fn rate(&self, name: &str, labels: &str) -> String {
        let seconds = (self.range.length_ns() / SECOND_NS).max(1);
        let rates = self.selectors.iter().map(|selector| {
            let matchers = Vec::from_iter(selector.iter().map(Matcher::to_string)).join(", ");
            format!("rate(traces_service_graph_request_{name}{{{matchers}}}[{seconds}s])")
        });
        format!("sum by ({labels}) ({})", Vec::from_iter(rates).join(" or "))
    }

    /// The finite values of the query `text`.
    async fn values(&self, text: String) -> Result<BTreeMap<Connection, f64>> {
        let values = self.querier.instant_values(text, self.range.end_ns).await?;
        let finite = values.into_iter().filter(|(_, value)| value.is_finite());
        Ok(finite.map(|(labels, value)| (connection_of(&labels), value)).collect())
    }

    /// The buckets of each connection, from the query `text`.
    async fn buckets(&self, text: String) -> Result<BTreeMap<Connection, Vec<CumulativeBucket>>> {
        let mut buckets: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (labels, count) in self.querier.instant_values(text, self.range.end_ns).await? {
            if let Some(upper) = labels.get("le").and_then(|bound| bound.parse().ok()) {
                buckets.entry(connection_of(&labels)).or_default().push(CumulativeBucket { upper, count });
            }
        }
        Ok(buckets)
    }

    /// Gives the `calls` that lack durations those that `side` has measured.
    async fn fill_durations(&self, side: &str, calls: &mut BTreeMap<Connection, Calls>) -> Result<()> {
        let rate = |suffix: &str, labels: &str| self.rate(&format!("{side}_seconds_{suffix}"), labels);
        let means = self.values(format!("{} / {}", rate("sum", LABELS), rate("count", LABELS))).await?;
        let mut buckets = self.buckets(rate("bucket", &format!("le, {LABELS}"))).await?;
        for (connection, one) in calls {
            one.mean_seconds = one.mean_seconds.or(means.get(connection).copied());
            if one.p95_seconds.is_none() {
                one.set_p95(buckets.remove(connection).unwrap_or_default());
            }
        }
        Ok(())
    }
}
