//! The service map: requests between services in a range, computed from span metrics. Grafana computes its
//! service graph from the same metrics.
//!
//! `map_of` queries the rates of requests and failures, gives each database the name of its logs where
//! possible, and sums the series for each connection. `add_durations` then reads the server-side histograms,
//! and the client-side ones for the connections that have none.

use crate::Notes;
use crate::Querier;
use crate::name_pattern::any_of;
use base::Result;
use base::unit::{HOUR_NS, SECOND_NS};
use model::{BoxFuture, Labels, MatchOp, Matcher, Signal, TimeRange};
use peer::{Database, DatabaseNames};
use promql::run::sample::bucket::{CumulativeBucket, quantile};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of servers that a selector names. For more, the durations of all connections are read.
const NAMED_SERVERS_MAX: usize = 200;

/// The note about requests whose series name neither a client nor a server.
pub const UNATTRIBUTED_NOTE: &str = "Some requests between services are not shown, because span metrics have reached their limit. \
    Raise metrics_generator_max_active_series.";

/// Labels that tell requests apart.
const LABELS: &str = "client, server, connection_type, db_system_name, server_address, server_port";

/// The value of `connection_type` for calls of a database.
const DATABASE: &str = "database";

/// Requests from one service to another.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Calls {
    client: String,
    server: String,
    /// `database`, `messaging_system`, `virtual_node` for a side that sends no spans, or empty.
    connection_type: String,
    /// A TraceQL condition for the spans that call the server, if the server is a database.
    #[serde(skip_serializing_if = "Option::is_none")]
    call_selector: Option<String>,
    /// The values of the label `server` in the series of these calls.
    #[serde(skip)]
    stored_servers: BTreeSet<String>,
    requests_per_second: f64,
    failures_per_second: f64,
    /// The mean duration as measured by the server, or by the client if the server sends no spans. Like `p95_seconds`, it is missing with
    /// `durations=false`.
    #[serde(skip_serializing_if = "Option::is_none")]
    mean_seconds: Option<f64>,
    /// The p95 duration, measured by the same side as `mean_seconds`.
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

/// Client, server and the type of their connection.
type Connection = [String; 3];

fn database_of(labels: &Labels) -> Option<Database> {
    let server = labels.get("server").filter(|_| labels.get("connection_type") == Some(DATABASE))?;
    Some(Database::of_series(labels.as_ref(), server))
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
    Box::pin(async move { map_of(Graph::new(querier, range, service)?, service, has_durations).await })
}

async fn map_of(mut graph: Graph<'_>, service: &str, has_durations: bool) -> Result<ServiceMap> {
    let mut calls = BTreeMap::<Connection, Calls>::new();
    let mut notes = Notes::default();
    let mut requests = graph.series(graph.rate("total", LABELS)).await?;
    requests.retain(|(_, rate)| *rate > 0.0);
    graph.name_databases(&requests, &mut notes).await?;
    let failures = graph.sums(graph.rate("failed_total", LABELS)).await?;
    for (labels, rate) in requests {
        let connection = graph.connection_of(&labels);
        let [client, server, connection_type] = connection.clone();
        if client.is_empty() && server.is_empty() {
            notes.add_cut(UNATTRIBUTED_NOTE.to_owned());
        } else if ["", client.as_str(), server.as_str()].contains(&service) {
            let failures_per_second = failures.get(&connection).copied().unwrap_or(0.0);
            let one = calls.entry(connection).or_insert_with(|| Calls {
                call_selector: (connection_type == DATABASE)
                    .then(|| graph.databases.calls_to(&server))
                    .flatten(),
                client,
                server,
                connection_type,
                failures_per_second,
                ..Calls::default()
            });
            one.requests_per_second += rate;
            one.stored_servers.extend(labels.get("server").map(str::to_owned));
        }
    }
    if has_durations {
        add_durations(graph, &mut calls).await?;
    }
    Ok(ServiceMap { calls: calls.into_values().collect(), notes })
}

/// Sets the durations of all `calls`, using 0 where none were measured. Client histograms are read only for servers that have no
/// measurements.
async fn add_durations(graph: Graph<'_>, calls: &mut BTreeMap<Connection, Calls>) -> Result<()> {
    if calls.is_empty() {
        return Ok(());
    }
    let graph = graph.narrowed_to(calls.values())?;
    graph.fill_durations("server", calls).await?;
    let unmeasured = || calls.values().filter(|one| one.mean_seconds.is_none() || one.p95_seconds.is_none());
    if unmeasured().next().is_some() {
        graph.narrowed_to(unmeasured())?.fill_durations("client", calls).await?;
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
    /// A series belongs to this part of the graph if it matches one of these selectors.
    selectors: Vec<Vec<Matcher>>,
    databases: DatabaseNames,
}

impl<'a> Graph<'a> {
    fn new(querier: &'a dyn Querier, range: TimeRange, service: &str) -> Result<Self> {
        let equal = |label, value| Matcher::new(label, MatchOp::Equal, value);
        let selectors = match service {
            "" => vec![Vec::new()],
            // Series without a client and a server may count requests of any service, and the name of a database depends on the
            // other databases.
            service => vec![
                vec![equal("client", service)?],
                vec![equal("server", service)?],
                vec![equal("client", "")?, equal("server", "")?],
                vec![equal("connection_type", DATABASE)?],
            ],
        };
        Ok(Self { querier, range, selectors, databases: DatabaseNames::default() })
    }

    /// Finds the names of the databases in `series`. A quiet database may have logged only before the range.
    async fn name_databases(&mut self, series: &[(Labels, f64)], notes: &mut Notes) -> Result<()> {
        let databases = BTreeSet::from_iter(series.iter().filter_map(|(labels, _)| database_of(labels)));
        let mut streams = None;
        if let Some(pattern) = peer::server_pattern(databases.iter()) {
            let start_ns = self.range.start_ns.saturating_sub(self.range.length_ns().max(HOUR_NS)).max(0);
            let matchers = [Matcher::new("service_name", MatchOp::Regex, &pattern)?];
            match self
                .querier
                .streams(Signal::Line, TimeRange::new(start_ns, self.range.end_ns), &matchers)
                .await
            {
                Ok(found) => streams = Some(found),
                Err(error) => {
                    notes.add_cut(format!("Databases may lack the names of their logs: {}.", error.message()))
                }
            }
        }
        let logging =
            streams.iter().flat_map(|(all, _)| all).filter_map(|one| one.stream.labels.get("service_name"));
        let calls = series.iter().filter(|(labels, _)| labels.get("connection_type") == Some(DATABASE));
        let callers = calls.filter_map(|(labels, _)| labels.get("client"));
        self.databases = DatabaseNames::new(databases, &logging.collect(), &callers.collect());
        Ok(())
    }

    fn connection_of(&self, labels: &Labels) -> Connection {
        let mut connection = ["client", "server", "connection_type"]
            .map(|name| labels.get(name).unwrap_or_default().to_owned());
        if let Some(database) = database_of(labels) {
            self.databases.name(&database).clone_into(&mut connection[1]);
        }
        connection
    }

    /// Restricts the selectors to the servers of `calls`, unless there are more than `NAMED_SERVERS_MAX`.
    fn narrowed_to<'c>(mut self, calls: impl Iterator<Item = &'c Calls>) -> Result<Self> {
        let servers = BTreeSet::from_iter(calls.flat_map(|one| &one.stored_servers).map(String::as_str));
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

    /// The series of the query `text` that have a finite value.
    async fn series(&self, text: String) -> Result<Vec<(Labels, f64)>> {
        let mut series = self.querier.instant_values(text, self.range.end_ns).await?;
        series.retain(|(_, value)| value.is_finite());
        Ok(series)
    }

    /// The values of the query `text`, added up for each connection.
    async fn sums(&self, text: String) -> Result<BTreeMap<Connection, f64>> {
        let mut sums = BTreeMap::new();
        for (labels, value) in self.series(text).await? {
            *sums.entry(self.connection_of(&labels)).or_default() += value;
        }
        Ok(sums)
    }

    /// The buckets of each connection, from the query `text`.
    async fn buckets(&self, text: String) -> Result<BTreeMap<Connection, Vec<CumulativeBucket>>> {
        let mut buckets: BTreeMap<_, Vec<CumulativeBucket>> = BTreeMap::new();
        for (labels, count) in self.series(text).await? {
            let Some(upper) = labels.get("le").and_then(|bound| bound.parse::<f64>().ok()) else { continue };
            let own = buckets.entry(self.connection_of(&labels)).or_default();
            match own.iter_mut().find(|bucket| bucket.upper.total_cmp(&upper).is_eq()) {
                Some(bucket) => bucket.count += count,
                None => own.push(CumulativeBucket { upper, count }),
            }
        }
        Ok(buckets)
    }

    /// Fills in the missing durations of `calls` from the measurements of `side`.
    async fn fill_durations(&self, side: &str, calls: &mut BTreeMap<Connection, Calls>) -> Result<()> {
        let rate = |suffix: &str, labels: &str| self.rate(&format!("{side}_seconds_{suffix}"), labels);
        let sums = self.sums(rate("sum", LABELS)).await?;
        let counts = self.sums(rate("count", LABELS)).await?;
        let mut buckets = self.buckets(rate("bucket", &format!("le, {LABELS}"))).await?;
        for (connection, one) in calls {
            let mean = sums.get(connection).zip(counts.get(connection)).map(|(sum, count)| sum / count);
            one.mean_seconds = one.mean_seconds.or(mean.filter(|mean| mean.is_finite()));
            if one.p95_seconds.is_none() {
                one.set_p95(buckets.remove(connection).unwrap_or_default());
            }
        }
        Ok(())
    }
}
