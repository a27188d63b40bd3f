//! The calls between services, from the service graph and from meshes.

use super::attribution::{failure_conditions, named};
use super::{increases, part_of, series_bytes};
use crate::context::Context;
use crate::grid;
use crate::inventory::{Inventory, Scope};
use crate::metric::{self, Metric, SERIES_MAX};
use base::Result;
use diagnosis::observations::{Calls, Grid, Name, PeerKind, Series};
use integrations::meanings::{self, Conditions, Source};
use model::{LabelsRef, MatchOp, Matcher, Signal};
use std::collections::{BTreeMap, BTreeSet};

/// The edges that spans have counted.
pub async fn read_service_graph(context: &Context<'_>, inventory: &Inventory) -> Result<Vec<Calls>> {
    let meanings = &inventory.meanings;
    let counters = meanings.requests.iter().map(|one| (one.source, &one.count));
    let counters = counters.chain(meanings.calls.iter().map(|one| (one.source, &one.count)));
    let stored = counters
        .filter(|(source, _)| *source == Source::Spans)
        .filter_map(|(_, count)| inventory.stored(count));
    for mut selector in stored.collect::<Vec<_>>() {
        // The last series of the overflow have no service.
        selector.conditions = vec![Matcher::new("metric_overflow", MatchOp::Equal, "true")?];
        if !context.streams(Signal::Sample, metric::matchers(&selector)?).await?.is_empty() {
            context.note("Span metrics have reached metrics_generator_max_active_series, so some requests are counted without their operation or service. Raise that limit.".into());
        }
    }
    read(context, inventory, true, BTreeSet::new()).await
}

/// The edges of the service graph, or else of meshes. All calls of a client come from the first metric that has this client.
pub async fn read(
    context: &Context<'_>,
    inventory: &Inventory,
    is_of_spans: bool,
    mut known_clients: BTreeSet<Name>,
) -> Result<Vec<Calls>> {
    let mut all = Vec::new();
    for meaning in &inventory.meanings.calls {
        if (meaning.source == Source::Spans) != is_of_spans || inventory.stored(&meaning.count).is_none() {
            continue;
        }
        let read = Box::pin(read_meaning(context, inventory, meaning)).await;
        let mut own = context.optional("The calls between services", read)?.unwrap_or_default();
        own.retain(|one| !known_clients.contains(&one.client));
        known_clients.extend(own.iter().map(|one| one.client.clone()));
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
    let reads = selectors.map(|selector| increases(context, inventory, (selector, None), SERIES_MAX));
    let metrics = futures_util::future::try_join_all(reads).await?;
    let failed = if meaning.failures.is_some() {
        Vec::new()
    } else {
        failure_conditions(&meaning.failed, &inventory.meanings)
    };
    let (grid, scope, meaning) =
        (context.grid, inventory.scope.clone(), meanings::Calls { failed, ..meaning.clone() });
    let calls = context.reader.pool.run(move || calls(grid, &scope, &meaning, &metrics)).await?;
    context.hold(series_bytes(grid.steps, calls.len()))?;
    Ok(calls)
}

/// Client, server, and whether the series meets the conditions for a database, a queue and a missing answer.
type Edge<'a> = (&'a str, &'a str, [bool; 3]);

/// `None` unless the series counts calls of a client that the filter admits.
fn edge_of<'a>(scope: &'a Scope, meaning: &meanings::Calls, labels: LabelsRef<'a>) -> Option<Edge<'a>> {
    let (client, server) = (named(labels, &meaning.client)?, named(labels, &meaning.server)?);
    if meaning.ignored.iter().any(|one| one.are_met(labels)) || !scope.admits(labels, client.1) {
        return None;
    }
    let display_name = |(side, name): (&str, &'a str)| match meaning.source {
        Source::Spans => scope.display_name_of_end(labels, side),
        _ => scope.display_name_of_series(labels, name),
    };
    let is_met = |conditions: &Option<Conditions>| conditions.as_ref().is_some_and(|one| one.are_met(labels));
    let traits = [&meaning.database, &meaning.queue, &meaning.unanswered].map(is_met);
    Some((display_name(client), display_name(server), traits))
}

/// `metrics` are in the order of the series of [`Calls`].
fn calls(grid: Grid, scope: &Scope, meaning: &meanings::Calls, metrics: &[Option<Metric>]) -> Vec<Calls> {
    let mut edges: BTreeMap<Edge<'_>, [Series; 4]> = BTreeMap::new();
    for (position, metric) in metrics.iter().enumerate() {
        for (labels, values) in metric.iter().flat_map(|metric| &metric.series) {
            let Some(edge) = edge_of(scope, meaning, labels.as_ref()) else { continue };
            let empty = || [0.0, 0.0, f64::NAN, f64::NAN].map(|value| vec![value; grid.steps]);
            let series = edges.entry(edge).or_insert_with(empty);
            grid::add(&mut series[position], values);
            if position == 0 && meaning.failed.iter().any(|one| one.are_met(labels.as_ref())) {
                grid::add(&mut series[1], values);
            }
        }
    }
    let in_seconds = |sums: Series, histogram: Option<&meanings::Histogram>| -> Series {
        sums.into_iter().map(|sum| sum * histogram.map_or(1.0, |one| one.unit_seconds)).collect()
    };
    let call = |((client, server, traits), series): (Edge<'_>, [Series; 4])| {
        let [count, failed, client_sums, server_sums] = series;
        let kind = match traits {
            [true, ..] => PeerKind::Database,
            [_, true, _] => PeerKind::Queue,
            _ => PeerKind::Service,
        };
        Calls {
            client: client.into(),
            server: server.into(),
            kind,
            is_unanswered: traits[2],
            count,
            failed,
            client_seconds: in_seconds(client_sums, meaning.client_duration.as_ref()),
            server_seconds: in_seconds(server_sums, meaning.server_duration.as_ref()),
        }
    };
    // An edge whose client measured nothing and names no service begins outside the traces.
    let is_inside = |one: &Calls| {
        one.kind != PeerKind::Service || !one.is_unanswered || grid::total(&one.client_seconds) > 0.0
    };
    edges.into_iter().map(call).filter(|one| grid::total(&one.count) > 0.0 && is_inside(one)).collect()
}
