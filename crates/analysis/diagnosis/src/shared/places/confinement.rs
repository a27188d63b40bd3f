//! Finds the hosts and zones to which a symptom is confined, by comparing the processes of its service inside
//! each of them with those outside.

use crate::change::{SIGNIFICANCE_MIN, contrast_of_shares};
use crate::describe::load_of;
use crate::report::Kind;
use crate::shared::Inquiry;
use crate::symptom::{Standing, Subject, Symptom};
use crate::system::Process;
use crate::thresholds::places::{REQUESTS_MIN, WORSE_FACTOR};
use crate::timeline::ratio;
use std::collections::{BTreeMap, BTreeSet};

/// Stands in for the unknown number of requests of a process whose errors are known only from its logs.
const UNKNOWN_REQUESTS: f64 = 1e9;

/// The harm that some processes have suffered during a symptom.
#[derive(Clone, Copy, Default)]
struct Harm {
    /// Failures, error lines or seconds of latency, above the amount that is usual.
    excess: f64,
    requests: f64,
}

/// The harm of each process of a service.
type Harms<'a> = Vec<(&'a Process, Harm)>;

impl Harm {
    /// Adds up the harm of the selected processes. If they did better than usual, the excess is 0.
    fn total(harms: &Harms<'_>, is_selected: impl Fn(&Process) -> bool) -> Self {
        let mut total = Self::default();
        for (_, harm) in harms.iter().filter(|(process, _)| is_selected(process)) {
            total.excess += harm.excess;
            total.requests += harm.requests;
        }
        Self { excess: total.excess.max(0.0), ..total }
    }

    fn per_request(self) -> f64 {
        ratio(self.excess, self.requests)
    }
}

/// Returns the hosts and zones to which a symptom is confined, although its service also runs elsewhere.
pub fn places_of(inquiry: &Inquiry<'_>, symptom: &Symptom) -> Vec<usize> {
    let processes = &inquiry.system.nodes[symptom.node].processes;
    let mut places: BTreeSet<usize> = processes.values().flat_map(|one| one.places).flatten().collect();
    places.retain(|place| !processes.values().all(|one| one.is_in(*place)));
    if places.is_empty() || symptom.is_minor || symptom.episode.significance <= 0.0 {
        return Vec::new();
    }
    if symptom.standing == Standing::Down && !symptom.instances.is_empty() {
        // Each process that is down has a symptom of its own.
        let others = inquiry.symptoms.iter().filter(|one| {
            (one.node, one.sign) == (symptom.node, symptom.sign) && one.overlaps(symptom) && !one.is_old
        });
        let down: Vec<Option<&Process>> =
            others.flat_map(|one| &one.instances).map(|name| processes.get(name)).collect();
        places.retain(|place| down.iter().all(|one| one.is_some_and(|one| one.is_in(*place))));
        return places.into_iter().collect();
    }
    let harms = harm_by_process(inquiry, symptom);
    let zone_of = |host: usize| {
        let mut places = processes.values().map(|process| process.places);
        places.find(|[own_host, _]| *own_host == Some(host)).and_then(|[_, zone]| zone)
    };
    let is_confined = |&place: &usize| {
        let inside = Harm::total(&harms, |one| one.is_in(place));
        let outside = Harm::total(&harms, |one| !one.is_in(place));
        // A problem is not confined to a host if the other hosts of its zone have it too.
        let is_in_whole_zone = zone_of(place).is_some_and(|zone| {
            let in_host = Harm::total(&harms, |one| one.is_in(zone) && one.is_in(place));
            let in_other_hosts = Harm::total(&harms, |one| one.is_in(zone) && !one.is_in(place));
            is_worse(symptom, in_host, in_other_hosts) == Some(false)
        });
        is_worse(symptom, inside, outside) == Some(true) && !is_in_whole_zone
    };
    places.into_iter().filter(is_confined).collect()
}

/// Whether the harm for each request is clearly greater `inside` a place than `outside`. Returns `None` if
/// there are too few requests to tell.
fn is_worse(symptom: &Symptom, inside: Harm, outside: Harm) -> Option<bool> {
    let is_significant = if is_slowness(symptom) {
        inside.requests.min(outside.requests) >= REQUESTS_MIN
    } else {
        let contrast =
            contrast_of_shares((inside.excess, inside.requests), (outside.excess, outside.requests));
        contrast >= SIGNIFICANCE_MIN / 2.0
    };
    let is_worse = inside.per_request() > WORSE_FACTOR * outside.per_request();
    // Equal shares are never significant, so enough requests outside suffice for the answer "no".
    let is_surely_not_worse = !is_worse && outside.requests >= REQUESTS_MIN;
    (is_significant || is_surely_not_worse).then_some(is_worse)
}

fn is_slowness(symptom: &Symptom) -> bool {
    matches!(symptom.sign, Kind::Latency | Kind::Network)
}

/// Measures the harm of each process of the node at which `symptom` shows. New errors are measured by error
/// lines. Failures and latency are measured by spans, or else by the request counts of each process.
fn harm_by_process<'a>(inquiry: &Inquiry<'a>, symptom: &Symptom) -> Harms<'a> {
    let system = inquiry.system;
    let episode = &symptom.episode;
    let processes = &system.nodes[symptom.node].processes;
    let instance = |process: &Process| process.instance.map(|index| &system.observations.instances[index]);
    let during = |series: &[f64]| episode.during(&system.timeline.counts(series));
    if symptom.sign == Kind::NewErrors && symptom.is_harmful {
        let from_logs = |process: &'a Process| {
            let logs = instance(process)?.logs.as_ref().filter(|logs| during(&logs.lines) > 0.0)?;
            let (usual_rate, rate) = episode.rates(&system.timeline.counts(&logs.errors));
            let excess = (rate - usual_rate) * episode.steps.len() as f64;
            Some((process, Harm { excess, requests: UNKNOWN_REQUESTS }))
        };
        return processes.values().filter_map(from_logs).collect();
    }
    let is_failure = matches!(symptom.sign, Kind::Errors | Kind::Unreachable);
    let load = load_of(system, symptom.subject).filter(|_| is_failure || is_slowness(symptom));
    let Some(load) = load else { return Vec::new() };
    let (usual_per_request, _) =
        episode.levels(if is_failure { &load.failed } else { &load.seconds }, &load.count);
    if load.spans.is_empty() && symptom.subject == Subject::Requests(symptom.node, None) {
        let from_counts = |process: &'a Process| {
            let own = instance(process)?.requests.as_ref()?;
            let amount = during(if is_failure { &own.failed } else { &own.seconds });
            let requests = during(&own.count);
            Some((process, Harm { excess: amount - usual_per_request * requests, requests }))
        };
        return processes.values().filter_map(from_counts).collect();
    }
    let traces = &system.traces;
    let mut by_instance = BTreeMap::new();
    for &index in load.spans.iter().filter(|span| episode.steps.contains(&traces.steps[**span])) {
        let span = &traces.spans[index];
        let amount = if is_failure { f64::from(span.is_failed) } else { traces.seconds(index) };
        let harm: &mut Harm = by_instance.entry(&span.source.instance).or_default();
        harm.excess += amount - usual_per_request;
        harm.requests += 1.0;
    }
    by_instance.into_iter().filter_map(|(name, harm)| Some((processes.get(name)?, harm))).collect()
}
