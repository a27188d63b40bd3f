//! Reads the calls between services from the metrics of the service graph, of service meshes and of client
//! libraries.
//!
//! For each definition in the integrations, `read_meaning` reads up to four metrics. `ends_of` finds the
//! client and the server of each series, and `calls` sums the series into one edge per pair.

use super::attribution::{failure_conditions, named};
use super::{increases, mean_seconds, part_of, promql, series_bytes};
use crate::context::Context;
use crate::grid;
use crate::inventory::{Inventory, Scope};
use crate::metric::{self, Metric, SERIES_MAX};
use base::Result;
use diagnosis::observations::{Calls, Grid, Name, PeerKind, Queries};
use integrations::meanings::{self, Conditions, Selector, Source};
use model::{LabelsRef, MatchOp, Matcher, Signal, service};
use peer::Database;
use peer::address::with_port;
use std::collections::{BTreeMap, BTreeSet};

/// Labels for the port that a client library calls.
const PORT_LABELS: [&str; 2] = ["server_port", "net_peer_port"];

/// Reads the service graph edges that were generated from spans. Adds a note if the span metrics have
/// overflowed.
pub async fn read_service_graph(context: &Context<'_>, inventory: &Inventory) -> Result<Vec<Calls>> {
    let meanings = &inventory.meanings;
    let counters = meanings.requests.iter().map(|one| (one.source, &one.count));
    let counters = counters.chain(meanings.calls.iter().map(|one| (one.source, &one.count)));
    let stored = counters
        .filter(|(source, _)| *source == Source::Spans)
        .filter_map(|(_, count)| inventory.stored(count));
    for mut selector in stored.collect::<Vec<_>>() {
        // Queries the overflow series directly, because the last of them have no service label.
        selector.conditions = vec![Matcher::new("metric_overflow", MatchOp::Equal, "true")?];
        if !context.streams(Signal::Sample, metric::matchers(&selector)?).await?.is_empty() {
            context.note("Span metrics have reached metrics_generator_max_active_series, so some requests are counted without their operation or service. Raise that limit.".into());
        }
    }
    read(context, inventory, true, BTreeSet::new()).await
}

/// Reads the edges of the service graph if `is_of_spans`, and otherwise those of meshes and client libraries.
/// Clients in `known_clients` are skipped.
///
/// All calls of a client come from the first metric that has this client. The metrics of a client library
/// cover only some of its calls, so later metrics may still add edges to other servers.
pub async fn read(
    context: &Context<'_>,
    inventory: &Inventory,
    is_of_spans: bool,
    mut known_clients: BTreeSet<Name>,
) -> Result<Vec<Calls>> {
    let mut all = Vec::<Calls>::new();
    for meaning in &inventory.meanings.calls {
        if (meaning.source == Source::Spans) != is_of_spans || inventory.stored(&meaning.count).is_none() {
            continue;
        }
        let read = Box::pin(read_meaning(context, inventory, meaning)).await;
        let mut own = context.optional("The calls between services", read)?.unwrap_or_default();
        let known_edges = BTreeSet::from_iter(all.iter().map(|one| (&one.client, &one.server)));
        own.retain(|one| {
            !known_clients.contains(&one.client) && !known_edges.contains(&(&one.client, &one.server))
        });
        known_clients.extend(own.iter().filter(|one| !one.is_partial).map(|one| one.client.clone()));
        all.extend(own);
    }
    Ok(all)
}

async fn read_meaning(
    context: &Context<'_>,
    inventory: &Inventory,
    meaning: &meanings::Calls,
) -> Result<Vec<Calls>> {
    let [client_sums, server_sums] = [&meaning.client_duration, &meaning.server_duration]
        .map(|one| part_of(one.as_ref(), "sum", &meaning.count));
    let selectors = [Some(meaning.count.clone()), meaning.failures.clone(), client_sums, server_sums];
    let stored = selectors.clone().map(|selector| inventory.stored(&selector?));
    let reads = selectors.map(|selector| increases(context, inventory, (selector, None), SERIES_MAX));
    let metrics = futures_util::future::try_join_all(reads).await?;
    let failed = if meaning.failures.is_some() {
        Vec::new()
    } else {
        failure_conditions(&meaning.failed, &inventory.meanings)
    };
    let grid = context.grid;
    let scope = inventory.scope.clone();
    let meaning = meanings::Calls { failed, ..meaning.clone() };
    let calls = context.reader.pool.run(move || calls(grid, &scope, (&meaning, &stored), &metrics)).await?;
    context.hold(series_bytes(grid.steps, calls.len()))?;
    Ok(calls)
}

/// The client and the server of the calls that one series counts.
struct Ends<'a> {
    client: &'a str,
    /// For a database, this is the name in the series, not yet its final name.
    server: String,
    database: Option<Database>,
    kind: PeerKind,
    is_unanswered: bool,
    /// The labels that name both ends.
    identity: Vec<(&'a str, &'a str)>,
}

/// Returns the two ends of a series; `None` if the series lacks one, the integration ignores it, or the
/// filter excludes its client.
fn ends_of<'a>(scope: &'a Scope, meaning: &meanings::Calls, labels: LabelsRef<'a>) -> Option<Ends<'a>> {
    let client =
        if meaning.client.is_empty() { service::name_pair(labels)? } else { named(labels, &meaning.client)? };
    let client_name = if meaning.client.is_empty() { service::name(labels)? } else { client.1 };
    let server = named(labels, &meaning.server)?;
    if meaning.ignored.iter().any(|one| one.are_met(labels)) || !scope.admits(labels, client_name) {
        return None;
    }
    let display_name = |(side, name): (&str, &'a str)| match meaning.source {
        Source::Spans => scope.display_name_of_end(labels, side),
        _ => scope.display_name_of_series(labels, name),
    };
    let is_met = |conditions: &Option<Conditions>| conditions.as_ref().is_some_and(|one| one.are_met(labels));
    let database = is_met(&meaning.database).then(|| Database::of_series(labels, server.1));
    let port = PORT_LABELS
        .iter()
        .find_map(|name| service::pair(labels, name))
        .filter(|_| meaning.source == Source::Client);
    Some(Ends {
        client: display_name((client.0, client_name)),
        server: with_port(display_name(server), port.map_or("", |port| port.1)),
        kind: match database {
            Some(_) => PeerKind::Database,
            None if is_met(&meaning.queue) => PeerKind::Queue,
            None => PeerKind::Service,
        },
        database,
        is_unanswered: is_met(&meaning.unanswered),
        identity: [client, server].into_iter().chain(port).collect(),
    })
}

/// PromQL for the failures and the mean duration of the series with the labels `identity`.
fn queries(
    meaning: &meanings::Calls,
    stored: &[Option<Selector>; 4],
    identity: &[(&str, &str)],
) -> Option<Queries> {
    let own = Vec::from_iter(
        identity.iter().filter_map(|(name, value)| Matcher::new(name, MatchOp::Equal, value).ok()),
    );
    let rate = |selector: &Selector| format!("rate({}[5m])", selector.and(&own));
    let [Some(count), failures, sums, _] = stored else { return None };
    let failed = meaning.failed.iter().map(|one| rate(&count.and(&one.0))).chain(failures.iter().map(rate));
    let durations = sums.as_ref().zip(meaning.client_duration.as_ref());
    Some(Queries {
        failures: Some(promql(format!("sum({})", Vec::from_iter(failed).join(" or ")))),
        durations: durations
            .map(|(sums, histogram)| promql(mean_seconds(&rate(sums), &rate(count), histogram.unit_seconds))),
        rejections: None,
    })
}

/// Builds the edges. `stored` and `metrics` have four entries, in this order: count, failures, client
/// durations and server durations.
fn calls(
    grid: Grid,
    scope: &Scope,
    (meaning, stored): (&meanings::Calls, &[Option<Selector>; 4]),
    metrics: &[Option<Metric>],
) -> Vec<Calls> {
    let all = metrics
        .iter()
        .enumerate()
        .flat_map(|(at, metric)| metric.iter().flat_map(|one| &one.series).map(move |one| (at, one)));
    let all =
        Vec::from_iter(all.filter_map(|(at, one)| Some((at, one, ends_of(scope, meaning, one.0.as_ref())?))));
    // A database is named only once all databases and their callers are known.
    let (databases, callers) =
        all.iter().filter_map(|(.., ends)| Some((ends.database.clone()?, ends.client))).unzip();
    let databases = scope.name_databases(databases, &callers);
    let mut edges = BTreeMap::<_, Calls>::new();
    for (position, (labels, values), ends) in &all {
        let server = ends
            .database
            .as_ref()
            .map_or(&*ends.server, |one| scope.display_name_near(databases.name(one), ends.client));
        let edge =
            edges.entry((ends.client, server, ends.kind as u8, ends.is_unanswered)).or_insert_with(|| {
                Calls {
                    client: ends.client.into(),
                    server: server.into(),
                    kind: ends.kind,
                    is_unanswered: ends.is_unanswered,
                    is_partial: meaning.source == Source::Client,
                    count: grid::zeros(grid),
                    failed: grid::zeros(grid),
                    client_seconds: vec![f64::NAN; grid.steps],
                    server_seconds: vec![f64::NAN; grid.steps],
                    queries: queries(meaning, stored, &ends.identity)
                        .filter(|_| meaning.source != Source::Spans)
                        .unwrap_or_default(),
                }
            });
        let in_seconds = |histogram: &Option<meanings::Histogram>| {
            Vec::from_iter(
                values.iter().map(|sum| sum * histogram.as_ref().map_or(1.0, |one| one.unit_seconds)),
            )
        };
        match position {
            0 => grid::add(&mut edge.count, values),
            1 => grid::add(&mut edge.failed, values),
            2 => grid::add(&mut edge.client_seconds, &in_seconds(&meaning.client_duration)),
            _ => grid::add(&mut edge.server_seconds, &in_seconds(&meaning.server_duration)),
        }
        if *position == 0 && meaning.failed.iter().any(|one| one.are_met(labels.as_ref())) {
            grid::add(&mut edge.failed, values);
        }
    }
    // Drops unanswered service edges without client durations, because such calls originate outside the
    // traced system.
    let is_inside = |one: &Calls| {
        one.kind != PeerKind::Service || !one.is_unanswered || grid::total(&one.client_seconds) > 0.0
    };
    edges.into_values().filter(|one| grid::total(&one.count) > 0.0 && is_inside(one)).collect()
}
