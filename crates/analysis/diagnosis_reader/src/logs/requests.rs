//! Derives the request series of a service from its access log: by operation, by instance and by upstream.
//!
//! `of_service` converts the durations to seconds with `units`, and lets `surest` choose the one kind of line
//! that counts as the service's own requests. These are split by route and by instance. Calls to upstreams
//! are taken from all kinds of line. `estimate::series` turns each group into series.

use super::access::{Layout, Outcome, route};
use super::directory::Directory;
use super::estimate::{self, SampledRequest};
use super::sample::ServiceLines;
use diagnosis::observations::{Calls, Instance, Level, Name, OTHER_OPERATIONS, Queries, Requests};
use diagnosis::report::{Language, Query};
use hashbrown::HashMap;
use logline::{Certainty, Unit};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Minimum number of lines from which requests are derived for a service. Failures that the service has logged as errors or
/// warnings do not count: a service that logs only its failures would seem to fail always.
const LINES_MIN: usize = 5;
/// Minimum share of the request lines that a level of certainty needs in order to be used.
const CERTAIN_SHARE_MIN: f64 = 0.05;
const OPERATIONS_MAX: usize = 20;
const INSTANCES_MAX: usize = 50;
const UPSTREAMS_MAX: usize = 50;
/// Minimum number of lines per operation, and minimum share of all requests that the named operations must
/// cover together.
const OPERATION_LINES_MIN: usize = 20;
const NAMED_SHARE_MIN: f64 = 0.8;
/// Minimum average of sampled lines per step for an operation, instance or upstream to get its own series.
const STEP_LINES_MIN: f64 = 3.0;
/// Durations of this length or more are taken for misread timestamps and ignored.
const SECONDS_MAX: f64 = 86_400.0;
/// Integer durations without a unit are taken as nanoseconds if their lower quartile reaches this value.
const NANOSECONDS_MIN: f64 = 20_000.0;

/// The request series that were derived from the logs of one service.
#[derive(Default)]
pub struct ServiceRequests {
    pub operations: Vec<Requests>,
    pub instances: Vec<Instance>,
    pub calls: Vec<Calls>,
    pub is_sampled: bool,
    /// Whether most requests have a duration without a unit, so that the unit was guessed.
    pub is_unit_guessed: bool,
}

struct Service<'a> {
    name: &'a Name,
    selector: &'a str,
    steps: usize,
    units: HashMap<&'a Layout, Unit>,
}

/// Derives the requests of a service from its lines of each level. Returns `None` if they describe too few
/// requests.
pub fn of_service(
    name: &Name,
    levels: &[(Level, &ServiceLines)],
    directory: &Directory,
) -> Option<ServiceRequests> {
    let units = units(levels);
    let mut all = Vec::new();
    for (level, lines) in levels.iter().copied() {
        all.extend(lines.requests.all.iter().map(|record| {
            let unit = units.get(&*record.layout);
            let seconds = record.duration.zip(unit).map(|(value, unit)| value / f64::from(unit.per_second()));
            SampledRequest {
                record,
                level,
                lines,
                seconds: seconds.filter(|seconds| *seconds < SECONDS_MAX && !lines.has_only_failures),
            }
        }));
    }
    let own = surest(&all)?;
    let lines = own.first()?.lines;
    let service = Service { name, selector: &lines.selector, steps: lines.stored.len(), units };
    let is_guessed = |one: &&SampledRequest<'_>| one.seconds.is_some() && one.record.layout.unit.is_none();
    Some(ServiceRequests {
        operations: service.operations(&own),
        instances: service.instances(&own),
        calls: service.calls(&all, directory),
        is_sampled: own.iter().any(|one| one.weight() > 1.0),
        is_unit_guessed: 2 * own.iter().filter(is_guessed).count() > own.len(),
    })
}

/// Returns the requests of the most certain kind that occurs often enough; `None` if no kind does. For
/// example, lines with a status and a path are preferred to lines with only a duration.
fn surest<'a>(all: &[SampledRequest<'a>]) -> Option<Vec<SampledRequest<'a>>> {
    let kinds = [Certainty::Request, Certainty::Status, Certainty::Duration, Certainty::Outbound];
    let is_evidence = |one: &&SampledRequest<'_>| {
        one.level == Level::Info || one.record.is_plain || one.record.outcome == Outcome::Success
    };
    let evidence = || all.iter().filter(is_evidence);
    let least = LINES_MIN.max((CERTAIN_SHARE_MIN * evidence().count() as f64) as usize);
    let kind = kinds
        .into_iter()
        .find(|kind| evidence().filter(|one| one.record.certainty == *kind).count() >= least)?;
    Some(all.iter().filter(|one| one.record.certainty == kind).copied().collect())
}

/// Returns the duration unit of each layout. An unknown unit is guessed from all values in the grid, so that
/// a slow period does not change the guess.
fn units<'a>(levels: &[(Level, &'a ServiceLines)]) -> HashMap<&'a Layout, Unit> {
    let mut values: HashMap<&Layout, Vec<f64>> = HashMap::new();
    for record in levels.iter().flat_map(|(_, lines)| &lines.requests.all) {
        values.entry(&*record.layout).or_default().extend(record.duration);
    }
    // Large integers are taken for nanoseconds, small fractions for seconds, and anything else for
    // milliseconds.
    let guess = |mut values: Vec<f64>| {
        values.sort_by(f64::total_cmp);
        let low = values.get(values.len() / 4).copied().unwrap_or_default();
        match values.iter().all(|value| value.fract() == 0.0) {
            true if low >= NANOSECONDS_MIN => Unit::Nanoseconds,
            false if low < 1.0 => Unit::Seconds,
            _ => Unit::Milliseconds,
        }
    };
    values
        .into_iter()
        .map(|(layout, values)| (layout, layout.unit.unwrap_or_else(|| guess(values))))
        .collect()
}

/// Groups the requests by a key, the largest group first. Requests without a key are left out.
fn grouped<'a, K: Ord>(
    requests: &[SampledRequest<'a>],
    mut key: impl FnMut(&SampledRequest<'a>) -> Option<K>,
) -> Vec<(K, Vec<SampledRequest<'a>>)> {
    let mut groups: BTreeMap<K, Vec<SampledRequest<'a>>> = BTreeMap::new();
    for request in requests {
        key(request).into_iter().for_each(|key| groups.entry(key).or_default().push(*request));
    }
    let mut groups = Vec::from_iter(groups);
    groups.sort_by_key(|(_, own)| Reverse(own.len()));
    groups
}

/// Returns the most common layout among `requests`. On a tie, the one seen first wins.
fn usual_layout<'a>(requests: impl Iterator<Item = &'a SampledRequest<'a>>) -> Option<&'a Layout> {
    let mut counts: HashMap<&Layout, (usize, Reverse<usize>)> = HashMap::new();
    for (position, request) in requests.enumerate() {
        counts.entry(&*request.record.layout).or_insert((0, Reverse(position))).0 += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map(|(layout, _)| layout)
}

impl Service<'_> {
    /// Whether `requests` were all read, or are enough for an estimate of each step.
    fn is_measurable(&self, requests: &[SampledRequest<'_>]) -> bool {
        let requests = Vec::from_iter(requests.iter().filter(|one| !one.lines.has_only_failures));
        let mut steps: Vec<usize> = requests.iter().map(|one| one.record.step).collect();
        steps.sort_unstable();
        steps.dedup();
        requests.iter().all(|one| one.weight() <= 1.0)
            || requests.len() as f64 >= STEP_LINES_MIN * steps.len() as f64
    }

    fn requests(&self, requests: &[SampledRequest<'_>], operation: &str) -> Requests {
        let service = self.name.clone();
        let queries = self.queries(requests, operation);
        Requests { service, operation: operation.into(), queries, ..estimate::series(requests, self.steps) }
    }

    fn queries(&self, requests: &[SampledRequest<'_>], operation: &str) -> Queries {
        let query = |text| Query { language: Language::Logql, text };
        let failing = usual_layout(requests.iter().filter(|one| one.is_failed()));
        let failures = failing.or_else(|| usual_layout(requests.iter()));
        let durations = usual_layout(requests.iter().filter(|one| one.seconds.is_some()));
        let unit = |layout| self.units.get(layout).copied().unwrap_or(Unit::Seconds);
        Queries {
            failures: failures.and_then(|one| one.failures_query(self.selector, operation)).map(query),
            rejections: failures.and_then(|one| one.rejections_query(self.selector, operation)).map(query),
            durations: durations.map(|one| query(one.durations_query(self.selector, operation, unit(one)))),
        }
    }

    /// Chooses the routes that get their own series, and returns the number of path segments to keep together
    /// with the routes.
    ///
    /// Full routes are tried first, and then their first three, two and one segments, until the busiest
    /// routes cover `NAMED_SHARE_MIN` of the requests. Client errors are ignored, so the paths that scanners
    /// try do not count.
    fn routes(&self, requests: &[SampledRequest<'_>]) -> Option<(usize, Vec<String>)> {
        let mut served = requests.to_vec();
        served.retain(|one| one.record.outcome != Outcome::ClientError && !one.lines.has_only_failures);
        [usize::MAX, 3, 2, 1].into_iter().find_map(|segments| {
            let mut groups = grouped(&served, |one| Some(route::shortened(&one.record.route, segments)));
            groups.retain(|(route, own)| {
                !route.is_empty() && own.len() >= OPERATION_LINES_MIN && self.is_measurable(own)
            });
            groups.truncate(OPERATIONS_MAX);
            let named: usize = groups.iter().map(|(_, own)| own.len()).sum();
            (named > 0 && named as f64 >= NAMED_SHARE_MIN * served.len() as f64)
                .then(|| (segments, groups.into_iter().map(|(route, _)| route).collect()))
        })
    }

    /// Returns the series of each chosen route and one for all other routes, or a single unnamed series if no
    /// routes were chosen. Each carries the p95 of the whole service.
    fn operations(&self, requests: &[SampledRequest<'_>]) -> Vec<Requests> {
        let mut operations = match self.routes(requests) {
            None => vec![self.requests(requests, "")],
            Some((segments, routes)) => {
                let name = |one: &SampledRequest<'_>| {
                    let own = route::shortened(&one.record.route, segments);
                    Some(routes.iter().find(|route| **route == own).map_or(OTHER_OPERATIONS, String::as_str))
                };
                grouped(requests, name).iter().map(|(name, own)| self.requests(own, name)).collect()
            }
        };
        let p95_seconds = estimate::p95_seconds(requests, self.steps);
        let queries = self.queries(requests, "");
        for one in &mut operations {
            (one.p95_seconds, one.service_queries) = (p95_seconds.clone(), queries.clone());
        }
        operations
    }

    /// Returns the requests of each instance. The list is empty unless all instances can be measured, because they are compared
    /// with each other.
    fn instances(&self, requests: &[SampledRequest<'_>]) -> Vec<Instance> {
        let groups =
            grouped(requests, |one| Some(one.record.instance.as_str()).filter(|name| !name.is_empty()));
        if groups.len() > INSTANCES_MAX || !groups.iter().all(|(_, own)| self.is_measurable(own)) {
            return Vec::new();
        }
        let empty = Instance { service: self.name.clone(), ..Instance::default() };
        let all = groups.iter().map(|(name, own)| (Name::from(*name), Some(self.requests(own, ""))));
        all.map(|(name, requests)| Instance { name, requests, ..empty.clone() }).collect()
    }

    /// Returns the requests that the service forwarded to each other service, judging by the upstream in its
    /// lines.
    fn calls(&self, requests: &[SampledRequest<'_>], directory: &Directory) -> Vec<Calls> {
        let mut servers = HashMap::new();
        let groups = grouped(requests, |one| {
            let upstream = &*one.record.upstream;
            let find = || upstream.iter().find_map(|name| directory.service_behind(name, self.name));
            servers.entry(upstream).or_insert_with(find).clone().filter(|server| server != self.name)
        });
        let call = |(server, own): (Name, Vec<SampledRequest<'_>>)| {
            let Requests { count, failed, seconds, .. } = estimate::series(&own, self.steps);
            Calls {
                client: self.name.clone(),
                server,
                is_unanswered: true,
                count,
                failed,
                client_seconds: seconds,
                server_seconds: vec![f64::NAN; self.steps],
                ..Calls::default()
            }
        };
        groups.into_iter().filter(|(_, own)| self.is_measurable(own)).take(UPSTREAMS_MAX).map(call).collect()
    }
}
