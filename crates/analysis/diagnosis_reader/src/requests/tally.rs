//! Sums the series of one request metric by service, and within each service by operation and by instance.
//!
//! `add_counts` must come first, because it creates the entries. `add_failures` and `add_durations` add to
//! them. `finish` computes the p95, folds the less busy operations into one, and writes the PromQL queries
//! from the labels that were seen.

use super::attribution::{self, named, service_pair};
use super::{durations_of, mean_seconds, promql};
use crate::context::Context;
use crate::instances::{NODE, ZONE};
use crate::inventory::{Inventory, Scope};
use crate::metric::{HistogramPart, Metric};
use crate::namesakes::{any_of, place_label_names};
use crate::{grid, instances};
use diagnosis::observations::{Grid, Instance, Name, OTHER_OPERATIONS, Queries, Requests, Series};
use integrations::meanings::{self, Conditions, Selector, Source};
use model::service::{self, first_value};
use model::{Labels, MatchOp, Matcher};
use promql::run::sample::bucket::{CumulativeBucket, quantile};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Maximum number of operations of a service. The less busy ones count together as [`OTHER_OPERATIONS`].
const OPERATIONS_MAX: usize = 20;
/// For one metric, requests are kept for at most this many instances.
const INSTANCES_MAX: usize = 2_000;

pub struct Tally {
    grid: Grid,
    scope: Arc<Scope>,
    meaning: meanings::Requests,
    /// The stored metrics: request count, failure count and sum of durations.
    stored: [Option<Selector>; 3],
    /// Alternative label conditions under which a series counts failed requests.
    failed: Vec<Conditions>,
    /// Services whose requests are already known, and whose series are therefore skipped.
    known: BTreeSet<Name>,
    services: BTreeMap<Name, Service>,
    /// Number of instances that may still be added; `None` if instances are not collected.
    free_instances: Option<usize>,
    pub has_more_instances: bool,
    /// Whether a series also counts what happens outside the filter.
    pub is_mixed: bool,
}

#[derive(Default)]
struct Service {
    operations: BTreeMap<Name, Requests>,
    instances: BTreeMap<Name, Instance>,
    /// The labels that identify the service, with the values seen in its series.
    identity: BTreeMap<String, BTreeSet<String>>,
    /// The label that names its operations.
    operation_label: Option<String>,
    instance_label: Option<String>,
    /// The label in which a 4xx status was seen.
    rejection_label: Option<String>,
    /// Indexes of the failure conditions that any of the service's series has met.
    failures: BTreeSet<usize>,
    /// Whether the service's durations or failures have an operation that its counts lack. Its requests are
    /// then not broken down by operation.
    is_undivided: bool,
}

/// The service, operation and instance to which a series belongs.
struct Owner {
    service: Name,
    operation: Name,
    instance: Option<Name>,
    /// See [`attribution::of_service`].
    labels: Labels,
}

impl Tally {
    pub fn new(
        context: &Context<'_>,
        inventory: &Inventory,
        meaning: &meanings::Requests,
        known: &BTreeSet<Name>,
    ) -> Self {
        let sums = durations_of(meaning, HistogramPart::Sum);
        Self {
            grid: context.grid,
            scope: inventory.scope.clone(),
            meaning: meaning.clone(),
            stored: [Some(&meaning.count), meaning.failures.as_ref(), sums.as_ref()]
                .map(|one| inventory.stored(one?)),
            failed: attribution::failure_conditions(&meaning.failed, &inventory.meanings),
            known: known.clone(),
            services: BTreeMap::new(),
            free_instances: (!context.is_earlier && !context.is_overview).then_some(INSTANCES_MAX),
            has_more_instances: false,
            is_mixed: false,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.services.is_empty()
    }

    /// `None` if the service is outside the filter, or already known.
    fn owner(&self, series: &Labels) -> Option<Owner> {
        let labels = attribution::of_service(&self.meaning, series)?;
        let service =
            self.scope.service_of_series(labels.as_ref()).filter(|name| !self.known.contains(*name))?;
        let instance = instances::instance(labels.as_ref());
        // A request without a route gets its instance as the operation name, so that a failing instance can
        // be named.
        let operation = match named(series.as_ref(), &self.meaning.operation) {
            Some((_, operation)) => operation.into(),
            None => instance.map(|name| format!("instance = {name}").into()).unwrap_or_default(),
        };
        Some(Owner { service: service.into(), operation, instance: instance.map(Name::from), labels })
    }

    pub fn add_counts(&mut self, counts: &Metric) {
        for (labels, values) in &counts.series {
            let Some(owner) = self.owner(labels) else { continue };
            self.add_owner(&owner, labels);
            // The labels decide whether a series counts failures only if there is no separate failure metric.
            let failure = self.failed.iter().position(|one| one.are_met(labels.as_ref()));
            let failure = failure.filter(|_| self.meaning.failures.is_none());
            let Some(service) = self.services.get_mut(&owner.service) else { continue };
            service.failures.extend(failure);
            // A series that is no failure counts rejections if a label that the failure conditions test has a
            // 4xx status.
            let mut statuses = self.failed.iter().flat_map(|one| &one.0).filter(|_| failure.is_none());
            let rejection = statuses.find(|one| labels.get(&one.name).is_some_and(super::is_rejection));
            service.rejection_label =
                rejection.map(|one| one.name.to_string()).or(service.rejection_label.take());
            for entry in service.entries(&owner) {
                rejection.iter().for_each(|_| grid::add(&mut entry.rejected, values));
                grid::add(&mut entry.count, values);
                if failure.is_some() {
                    grid::add(&mut entry.failed, values);
                }
            }
        }
    }

    /// Creates the service, operation and instance entries for a counter series, and records their labels for
    /// queries.
    fn add_owner(&mut self, owner: &Owner, series: &Labels) {
        let own = owner.labels.as_ref();
        let series = series.as_ref();
        let steps = self.grid.steps;
        let plain_name = service::name(own).unwrap_or_default();
        self.is_mixed |= self.scope.is_mixed(own, plain_name);
        let service = self.services.entry(owner.service.clone()).or_default();
        // Queries need the location labels only if there is a filter, or if several services share the name.
        let is_placed = self.scope.is_filtered() || *owner.service != *plain_name;
        let places = place_label_names().filter_map(|name| service::pair(series, name));
        let places = places.chain(named(series, &self.meaning.namespace)).filter(|_| is_placed);
        for (label, value) in service_pair(&self.meaning, series).into_iter().chain(places) {
            service.identity.entry(label.to_owned()).or_default().insert(value.to_owned());
        }
        if let Some((label, _)) = named(series, &self.meaning.operation) {
            service.operation_label.get_or_insert_with(|| label.to_owned());
        }
        if let Some((label, _)) = series.iter().find(|(_, value)| Some(*value) == owner.instance.as_deref()) {
            service.instance_label.get_or_insert_with(|| label.to_owned());
        }
        let empty = |operation: Name| Requests {
            service: owner.service.clone(),
            operation,
            count: vec![0.0; steps],
            failed: vec![0.0; steps],
            rejected: vec![0.0; steps],
            seconds: vec![f64::NAN; steps],
            p95_seconds: vec![f64::NAN; steps],
            ..Requests::default()
        };
        service.operations.entry(owner.operation.clone()).or_insert_with(|| empty(owner.operation.clone()));
        let Some(name) = owner.instance.clone().filter(|name| !service.instances.contains_key(name)) else {
            return;
        };
        match &mut self.free_instances {
            None => {}
            Some(0) => self.has_more_instances = true,
            Some(free) => {
                *free -= 1;
                let [node, zone] =
                    [&NODE[..], &ZONE].map(|names| first_value(own, names).unwrap_or_default().into());
                let requests = Some(empty(Name::default()));
                let service_name = owner.service.clone();
                let instance =
                    Instance { service: service_name, name: name.clone(), node, zone, requests, logs: None };
                service.instances.insert(name, instance);
            }
        }
    }

    pub fn add_failures(&mut self, failures: &Metric) {
        self.add_to(failures, 1.0, |entry| &mut entry.failed);
    }

    pub fn add_durations(&mut self, sums: &Metric) {
        self.add_to(sums, self.unit_seconds(), |entry| &mut entry.seconds);
    }

    fn unit_seconds(&self) -> f64 {
        self.meaning.duration.as_ref().map_or(1.0, |histogram| histogram.unit_seconds)
    }

    /// Adds each series of `metric`, multiplied by `factor`, to the field that `series_of` selects in its
    /// operation and its instance.
    fn add_to(&mut self, metric: &Metric, factor: f64, series_of: fn(&mut Requests) -> &mut Series) {
        for (labels, values) in &metric.series {
            let Some(mut owner) = self.owner(labels) else { continue };
            let Some(service) = self.services.get_mut(&owner.service) else { continue };
            // Any operation will do as the target, because `finish` folds all operations of an undivided
            // service into one.
            if !service.operations.contains_key(&owner.operation) {
                service.is_undivided = true;
                owner.operation = service.operations.keys().next().cloned().unwrap_or_default();
            }
            let scaled: Series = values.iter().map(|value| value * factor).collect();
            service.entries(&owner).for_each(|entry| grid::add(series_of(entry), &scaled));
        }
    }

    /// Returns the requests by operation, each with the p95 of its whole service, and the requests by
    /// instance.
    pub fn finish(mut self, buckets: Option<&Metric>) -> (Vec<Requests>, Vec<Instance>) {
        let mut percentiles = buckets.map(|buckets| self.percentiles(buckets)).unwrap_or_default();
        let mut requests = Vec::new();
        let mut instances = Vec::new();
        for (name, mut service) in std::mem::take(&mut self.services) {
            let kept = if service.is_undivided { 0 } else { OPERATIONS_MAX };
            let p95 = percentiles.remove(&name);
            for mut entry in
                fold_operations(std::mem::take(&mut service.operations).into_values().collect(), kept)
            {
                p95.iter().for_each(|p95| entry.p95_seconds.clone_from(p95));
                if self.meaning.source != Source::Spans {
                    entry.queries = self.queries(&service, &entry.operation);
                    entry.service_queries = self.queries(&service, "");
                }
                requests.push(entry);
            }
            instances.extend(service.instances.into_values());
        }
        (requests, instances)
    }

    /// Computes the p95 of each service in seconds, after summing its buckets by their `le` label.
    fn percentiles(&self, buckets: &Metric) -> BTreeMap<Name, Series> {
        let mut services: BTreeMap<Name, BTreeMap<&str, Series>> = BTreeMap::new();
        for (labels, values) in &buckets.series {
            let Some((owner, upper)) = self.owner(labels).zip(labels.get("le")) else { continue };
            let sums = services.entry(owner.service).or_default().entry(upper);
            grid::add(sums.or_insert_with(|| grid::zeros(self.grid)), values);
        }
        let p95 = |own: BTreeMap<&str, Series>| -> Series {
            let own: Vec<(f64, Series)> =
                own.into_iter().filter_map(|(upper, counts)| Some((upper.parse().ok()?, counts))).collect();
            let of_step = |step: usize| {
                let buckets =
                    own.iter().map(|(upper, counts)| CumulativeBucket { upper: *upper, count: counts[step] });
                quantile(0.95, buckets.collect()).value * self.unit_seconds()
            };
            (0..self.grid.steps).map(of_step).collect()
        };
        services.into_iter().map(|(name, own)| (name, p95(own))).collect()
    }

    /// PromQL for the rates of failures and rejections, and for the mean duration.
    fn queries(&self, service: &Service, operation: &str) -> Queries {
        let identity = service.identity.iter().filter_map(|(label, values)| any_of(label, values).ok());
        let route = match operation.strip_prefix("instance = ") {
            Some(instance) => service.instance_label.as_ref().map(|label| (label, instance)),
            None if operation.is_empty() || operation == OTHER_OPERATIONS => None,
            None => service.operation_label.as_ref().map(|label| (label, operation)),
        };
        let route = route.and_then(|(label, value)| any_of(label, [&value.to_owned()]).ok());
        let own: Vec<Matcher> = identity.chain(route).collect();
        let rate = |selector: &Selector| format!("rate({}[5m])", selector.and(&own));
        let part_rate = |selector: &Selector, part: HistogramPart| {
            if self.meaning.is_native() {
                format!("histogram_{}({})", part.suffix(), rate(selector))
            } else {
                rate(selector)
            }
        };
        let [count, failures, sums] = &self.stored;
        let met = service
            .failures
            .iter()
            .filter_map(|position| Some(count.as_ref()?.and(&self.failed[*position].0)));
        let failed: Vec<String> = met
            .map(|selector| part_rate(&selector, HistogramPart::Count))
            .chain(failures.iter().map(rate))
            .collect();
        let failed = (!failed.is_empty()).then(|| format!("sum({})", failed.join(" or ")));
        let durations = sums.as_ref().zip(count.as_ref());
        let durations = durations.map(|(sums, count)| {
            mean_seconds(
                &part_rate(sums, HistogramPart::Sum),
                &part_rate(count, HistogramPart::Count),
                self.unit_seconds(),
            )
        });
        let status =
            service.rejection_label.as_ref().and_then(|name| Matcher::new(name, MatchOp::Regex, "4..").ok());
        let rejected = count.as_ref().zip(status).map(|(count, status)| count.and(&[status]));
        let rejected = rejected.map(|one| format!("sum({})", part_rate(&one, HistogramPart::Count)));
        Queries {
            failures: failed.map(promql),
            rejections: rejected.map(promql),
            durations: durations.map(promql),
        }
    }
}

impl Service {
    /// Returns the entries to which a series of `owner` is added: its operation and its instance.
    fn entries(&mut self, owner: &Owner) -> impl Iterator<Item = &mut Requests> {
        let instance = owner.instance.as_ref().and_then(|name| self.instances.get_mut(name));
        self.operations
            .get_mut(&owner.operation)
            .into_iter()
            .chain(instance.and_then(|one| one.requests.as_mut()))
    }
}

/// Keeps the `kept` busiest named operations of a service, and makes one entry of the others.
fn fold_operations(mut operations: Vec<Requests>, kept: usize) -> Vec<Requests> {
    operations.retain(|one| kept == 0 || grid::total(&one.count) > 0.0);
    operations.sort_by_cached_key(|one| (one.operation.is_empty(), -(grid::total(&one.count) as i64)));
    let named = operations.iter().filter(|one| !one.operation.is_empty()).count();
    let rest = operations.split_off(named.min(kept)).into_iter().reduce(|mut sum, one| {
        grid::add(&mut sum.count, &one.count);
        grid::add(&mut sum.failed, &one.failed);
        grid::add(&mut sum.rejected, &one.rejected);
        grid::add(&mut sum.seconds, &one.seconds);
        sum
    });
    let operation = Name::from(if operations.is_empty() { "" } else { OTHER_OPERATIONS });
    operations.extend(rest.map(|rest| Requests { operation, ..rest }));
    operations
}
