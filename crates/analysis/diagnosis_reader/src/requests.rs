//! Reads requests and calls from metrics, as the integrations define them.
//!
//! A meaning describes one request metric: its counter, and its failures and durations if it has any.
//! `MetricTraffic` tries the meanings in order, and takes each service from the first metric that has it.
//! `read_requests` reads the increases of one metric, and a `Tally` sums them by service, operation and
//! instance.

mod attribution;
mod calls;
mod tally;

use crate::context::Context;
use crate::inventory::Inventory;
use crate::metric::{self, HistogramPart, Metric, Reading, SERIES_MAX};
use base::{ErrorKind, Result};
use diagnosis::observations::{Aggregates, Calls, Instance, Name, Requests};
use diagnosis::report::{Language, Query};
use integrations::meanings::{self, Histogram, Selector, Source};
use std::collections::BTreeSet;
use tally::Tally;

/// Maximum number of count series whose buckets are read, and of bucket series.
const COUNTERS_WITH_BUCKETS_MAX: usize = 200;
const BUCKETS_MAX: usize = 5_000;

/// The requests and calls that metrics have counted so far. All figures of a service come from the first metric that has this
/// service.
#[derive(Default)]
pub struct MetricTraffic {
    pub requests: Vec<Requests>,
    pub calls: Vec<Calls>,
    /// The requests of each process, where the series name it.
    pub instances: Vec<Instance>,
    /// Services whose requests are already known, from metrics or from spans.
    known: BTreeSet<Name>,
}

impl MetricTraffic {
    /// Marks `services` as known from their spans, so that their request metrics are skipped.
    pub fn add_traced(&mut self, services: impl IntoIterator<Item = Name>) {
        self.known.extend(services);
    }

    pub fn knows(&self, service: &str) -> bool {
        self.known.contains(service)
    }

    /// Adds span metrics and the service graph.
    pub async fn read_span_metrics(&mut self, context: &Context<'_>, inventory: &Inventory) -> Result<()> {
        let all = inventory.meanings.requests.iter().filter(|one| one.source == Source::Spans);
        let (read, calls) = futures_util::future::join(
            Box::pin(self.add_requests(context, inventory, all.collect())),
            Box::pin(calls::read_service_graph(context, inventory)),
        )
        .await;
        self.calls.extend(calls?);
        read
    }

    /// Adds the metrics of servers, meshes and proxies, and then the counters that only look like requests.
    pub async fn read_others(&mut self, context: &Context<'_>, inventory: &Inventory) -> Result<()> {
        let traced = self.known.clone();
        let all = inventory.meanings.requests.iter().filter(|one| one.source != Source::Spans);
        let all = all.chain(&inventory.unknown_counters).collect();
        Box::pin(self.add_requests(context, inventory, all)).await?;
        let mut calls = Box::pin(calls::read(context, inventory, false, traced)).await?;
        calls
            .iter_mut()
            .for_each(|one| one.is_unanswered |= one.is_partial || !self.known.contains(&one.server));
        self.calls.extend(calls);
        Ok(())
    }

    async fn add_requests(
        &mut self,
        context: &Context<'_>,
        inventory: &Inventory,
        meanings: Vec<&meanings::Requests>,
    ) -> Result<()> {
        for meaning in &with_native_forms(meanings) {
            let Some(count) = inventory.stored(&meaning.count) else { continue };
            let part = format!("The requests in {}", count.name);
            let read = Box::pin(read_requests(context, inventory, (meaning, count), &self.known)).await;
            let (requests, instances) = context.optional(&part, read)?.unwrap_or_default();
            self.known.extend(requests.iter().map(|one| one.service.clone()));
            self.requests.extend(requests);
            self.instances.extend(instances);
        }
        Ok(())
    }

    /// Takes the requests and calls; `None` if there are no requests.
    pub fn take_aggregates(&mut self) -> Option<Aggregates> {
        let requests = std::mem::take(&mut self.requests);
        let calls = std::mem::take(&mut self.calls);
        (!requests.is_empty()).then_some(Aggregates { requests, calls })
    }
}

/// Reads the requests from one metric, even for services that other metrics also cover.
pub async fn of_meaning(
    context: &Context<'_>,
    inventory: &Inventory,
    meaning: &meanings::Requests,
) -> Result<Vec<Requests>> {
    let mut traffic = MetricTraffic::default();
    traffic.add_requests(context, inventory, vec![meaning]).await?;
    Ok(traffic.requests)
}

/// Copies the `counted` requests to the matching `instances`, and appends the instances that are missing.
pub fn join_instances(instances: &mut Vec<Instance>, counted: Vec<Instance>) {
    let key = |one: &Instance| (one.service.clone(), one.name.clone());
    let positions: hashbrown::HashMap<_, _> = instances.iter().map(key).zip(0_usize..).collect();
    for one in counted {
        let Some(&position) = positions.get(&key(&one)) else {
            instances.push(one);
            continue;
        };
        let known = &mut instances[position];
        known.requests = one.requests;
        for (place, own) in [(&mut known.node, one.node), (&mut known.zone, one.zone)] {
            if place.is_empty() {
                *place = own;
            }
        }
    }
}

/// The metrics of which an overview reads requests and calls.
pub fn selectors(inventory: &Inventory) -> Vec<Selector> {
    let meanings = &inventory.meanings;
    let mut selectors = Vec::new();
    let has_span_metrics = meanings
        .requests
        .iter()
        .any(|one| one.source == Source::Spans && inventory.stored(&one.count).is_some());
    let is_read = |source: Source| (source == Source::Spans) == has_span_metrics;
    let requests = meanings.requests.iter().chain(&inventory.unknown_counters);
    for one in with_native_forms(requests.filter(|one| is_read(one.source))) {
        selectors.extend([
            Some(one.count.clone()),
            one.failures.clone(),
            durations_of(&one, HistogramPart::Sum),
        ]);
    }
    for one in meanings.calls.iter().filter(|one| one.source == Source::Spans || is_read(one.source)) {
        selectors.extend([Some(one.count.clone()), one.failures.clone()]);
        let durations = [&one.client_duration, &one.server_duration];
        selectors.extend(durations.map(|duration| part_of(duration.as_ref(), "sum", &one.count)));
    }
    selectors.iter().flatten().filter_map(|selector| inventory.stored(selector)).collect()
}

/// Returns each meaning, followed by its form for a native histogram. If a service sends both, only the first is used.
fn with_native_forms<'a>(all: impl IntoIterator<Item = &'a meanings::Requests>) -> Vec<meanings::Requests> {
    all.into_iter().flat_map(|one| [Some(one.clone()), one.native_form()]).flatten().collect()
}

/// The metric that has the sums or the buckets of the durations of requests.
fn durations_of(meaning: &meanings::Requests, part: HistogramPart) -> Option<Selector> {
    if meaning.is_native() {
        Some(meaning.count.clone())
    } else {
        part_of(meaning.duration.as_ref(), part.suffix(), &meaning.count)
    }
}

/// The sums or the buckets of a histogram, with the conditions of the counter `count`.
fn part_of(histogram: Option<&Histogram>, part: &str, count: &Selector) -> Option<Selector> {
    Some(Selector::of_name(&format!("{}_{part}", histogram?.name)).and(&count.conditions))
}

/// Increases of a counter, or of a part of a native histogram; `None` if there is no such metric.
async fn increases(
    context: &Context<'_>,
    inventory: &Inventory,
    (selector, part): (Option<Selector>, Option<HistogramPart>),
    series_max: usize,
) -> Result<Option<Metric>> {
    let Some(stored) = selector.and_then(|selector| inventory.stored(&selector)) else { return Ok(None) };
    metric::read(context, &stored, part, Reading::Increase, series_max).await.map(Some)
}

/// Returns the requests by operation and by instance, skipping the `known` services. `count` selects the
/// stored counter.
async fn read_requests(
    context: &Context<'_>,
    inventory: &Inventory,
    (meaning, count): (&meanings::Requests, Selector),
    known: &BTreeSet<Name>,
) -> Result<(Vec<Requests>, Vec<Instance>)> {
    let part = meaning.is_native().then_some(HistogramPart::Count);
    let counts = metric::read(context, &count, part, Reading::Increase, SERIES_MAX).await?;
    let grid = context.grid;
    let series = counts.series.len();
    let mut tally = Tally::new(context, inventory, meaning, known);
    let mut tally = context
        .reader
        .pool
        .run(move || {
            tally.add_counts(&counts);
            tally
        })
        .await?;
    if tally.is_empty() {
        return Ok(Default::default());
    }
    if tally.is_mixed {
        context.note(format!(
            "The counts in {} include other environments or namespaces, because no label tells them apart. \
             metrics_generator_processor_span_metrics_dimensions adds such labels to span metrics.",
            count.name
        ));
    }
    let durations = |part| (durations_of(meaning, part), meaning.is_native().then_some(part));
    let failures = increases(context, inventory, (meaning.failures.clone(), None), SERIES_MAX).await?;
    let sums = increases(context, inventory, durations(HistogramPart::Sum), SERIES_MAX).await?;
    let mut buckets = None;
    if series <= COUNTERS_WITH_BUCKETS_MAX && !context.is_earlier && !context.is_overview {
        buckets = match increases(context, inventory, durations(HistogramPart::Buckets), BUCKETS_MAX).await {
            // Without the buckets, mean durations still show latency.
            Err(error) if error.kind() == ErrorKind::Limit => None,
            other => other?,
        };
    }
    if tally.has_more_instances {
        context.note(format!(
            "The requests in {} were compared for only some of their many instances.",
            count.name
        ));
    }
    let job = move || {
        failures.iter().for_each(|failures| tally.add_failures(failures));
        sums.iter().for_each(|sums| tally.add_durations(sums));
        tally.finish(buckets.as_ref())
    };
    let (requests, instances) = context.reader.pool.run(job).await?;
    context.hold(series_bytes(grid.steps, requests.len() + instances.len()))?;
    Ok((requests, instances))
}

fn promql(text: String) -> Query {
    Query { language: Language::Promql, text }
}

/// PromQL for a mean duration in seconds, from the rates of a histogram's sum and count.
fn mean_seconds(sums: &str, counts: &str, unit_seconds: f64) -> String {
    let factor = if unit_seconds < 1.0 { format!(" * {unit_seconds}") } else { String::new() };
    format!("sum({sums}) / sum({counts}){factor}")
}

/// Estimates the memory of `entries` that each hold five series of `steps` values.
pub fn series_bytes(steps: usize, entries: usize) -> usize {
    entries * 5 * steps * size_of::<f64>()
}

fn is_rejection(status: &str) -> bool {
    status.len() == 3 && status.starts_with('4')
}
