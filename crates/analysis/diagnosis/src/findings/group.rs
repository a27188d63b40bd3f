//! Groups symptoms by cause and time, and chooses the symptoms that represent each group.
//!
//! `groups` joins the symptoms of one cause that are close in time. `Group::new` drops insignificant groups,
//! and chooses a *lead*, which says what is wrong with the cause, and a *harm*, which says what users notice.
//! For example, the lead may be OOM kills and the harm failed requests. `all` then merges the groups with the
//! same cause and kind.

use crate::explain::can_overload;
use crate::report::{Kind, Unit};
use crate::symptom::{Subject, Symptom};
use crate::system::System;
use crate::thresholds::groups::{
    ENDED_SIGNIFICANCE_MIN, GROUP_GAP_SECONDS_MAX, ONGOING_SIGNIFICANCE_MIN, PAUSE_SECONDS_MIN,
    RESTART_SECONDS_MAX,
};
use crate::timeline::{overlap, total};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

/// Kinds that explain more come first. A finding gets the first of these kinds that its cause shows.
const KINDS: [Kind; 14] = [
    Kind::OomKills,
    Kind::Restarts,
    Kind::Retries,
    Kind::TrafficSurge,
    Kind::Network,
    Kind::Unreachable,
    Kind::Saturation,
    Kind::Errors,
    Kind::QueueLag,
    Kind::Latency,
    Kind::NewErrors,
    Kind::MissingOperation,
    Kind::TrafficDrop,
    Kind::Silence,
];

/// Symptoms with one cause that follow each other closely. The strongest comes first.
pub struct Group<'a> {
    pub symptoms: Vec<&'a Symptom>,
    /// The symptom that best describes what is wrong with the cause.
    pub lead: &'a Symptom,
    /// The symptom for the headline: failed or slow requests where they were measured, as near to the cause as possible.
    pub harm: &'a Symptom,
    pub is_incident: bool,
    /// The times of the symptoms that matter, in order.
    pub occurrences: Vec<Range<usize>>,
    /// Whether every occurrence showed the same sign as `harm`, so that its sentence describes all of them.
    pub is_always_alike: bool,
}

/// Returns one group for each cause and kind of problem. It describes the latest group and lists the
/// occurrences of all, except that incidents displace groups that are not incidents. Symptoms are sorted by
/// strength.
pub fn all<'a>(system: &System<'_>, symptoms: &'a [Symptom]) -> Vec<Group<'a>> {
    let mut by_id: BTreeMap<(usize, Kind), Group<'a>> = BTreeMap::new();
    for group in groups(system, symptoms) {
        let key = (group.lead.cause, group.lead.kind);
        let merged = match by_id.remove(&key) {
            Some(earlier) if earlier.is_incident && !group.is_incident => earlier,
            Some(earlier) if earlier.is_incident == group.is_incident => {
                let is_always_alike =
                    earlier.is_always_alike && group.is_always_alike && is_alike(earlier.harm, group.harm);
                Group {
                    occurrences: [earlier.occurrences, group.occurrences].concat(),
                    is_always_alike,
                    ..group
                }
            }
            _ => group,
        };
        by_id.insert(key, merged);
    }
    by_id.into_values().collect()
}

/// Returns the groups of each cause in chronological order.
fn groups<'a>(system: &System<'_>, symptoms: &'a [Symptom]) -> Vec<Group<'a>> {
    let mut sorted: Vec<&Symptom> = symptoms.iter().collect();
    // Harmful symptoms set the bounds of a group, so that a long harmless change does not join separate incidents.
    sorted.sort_by_key(|symptom| (symptom.cause, !symptom.is_incident(), symptom.episode.steps.start));
    let slack = system.timeline.steps_in(GROUP_GAP_SECONDS_MAX);
    let mut groups = Vec::new();
    for symptoms in sorted.chunk_by(|a, b| a.cause == b.cause) {
        let mut parts: Vec<(Range<usize>, Vec<&Symptom>)> = Vec::new();
        for &symptom in symptoms {
            let steps = &symptom.episode.steps;
            // A harmless change can lead up to an incident, but a change that begins after the incident has ended is unrelated.
            let pause = system.timeline.steps_in(PAUSE_SECONDS_MIN);
            let joins = |part: &Range<usize>| {
                overlap(part, steps, slack) && (symptom.is_incident() || steps.start < part.end + pause)
            };
            match parts.iter_mut().rev().find(|(part, _)| joins(part)) {
                Some((part, members)) => {
                    if symptom.is_incident() || !members[0].is_incident() {
                        part.end = part.end.max(steps.end);
                    }
                    members.push(symptom);
                }
                None => parts.push((steps.clone(), vec![symptom])),
            }
        }
        parts.sort_by_key(|(part, _)| part.start);
        groups.extend(parts.into_iter().filter_map(|(_, members)| Group::new(system, members)));
    }
    groups
}

impl<'a> Group<'a> {
    fn new(system: &System<'_>, mut symptoms: Vec<&'a Symptom>) -> Option<Self> {
        symptoms.sort_by(|a, b| b.strength().total_cmp(&a.strength()));
        let is_serving = |one: &Symptom| {
            let steps = &one.episode.steps;
            let requests = &system.nodes[one.cause].requests.count;
            total(requests, &(steps.start.midpoint(steps.end)..steps.end)) > 0.0
        };
        // An indirect symptom does not make an incident while its cause still serves requests in the second
        // half of the episode.
        let is_harmful =
            symptoms.iter().any(|one| one.is_incident() && !(one.is_indirect && is_serving(one)));
        let is_incident = symptoms.iter().any(|symptom| symptom.is_incident());
        let counts =
            |symptom: &&&Symptom| symptom.is_incident() == is_incident && symptom.episode.significance > 0.0;
        let mut times: Vec<Range<usize>> =
            symptoms.iter().filter(counts).map(|one| one.episode.steps.clone()).collect();
        times.sort_by_key(|steps| steps.start);
        let mut occurrences: Vec<Range<usize>> = Vec::new();
        for steps in times {
            match occurrences.last_mut() {
                Some(last) if steps.start < last.end + system.timeline.steps_in(PAUSE_SECONDS_MIN) => {
                    last.end = last.end.max(steps.end);
                }
                _ => occurrences.push(steps),
            }
        }
        let latest = occurrences.last()?;
        let least = if system.timeline.is_ongoing(latest) {
            ONGOING_SIGNIFICANCE_MIN
        } else {
            ENDED_SIGNIFICANCE_MIN
        };
        if symptoms.iter().all(|symptom| symptom.is_minor || symptom.episode.significance < least) {
            return None;
        }
        let lead = lead_of(system, &symptoms, latest, is_incident)?;
        let is_felt = |one: &&Symptom| {
            let is_current = one.is_harmful && !one.is_old && one.episode.steps.end > latest.start;
            is_current && one.subject != Subject::Other && matches!(one.sign, Kind::Errors | Kind::Latency)
        };
        // If the lead comes from logs, metrics or the shape of traces, use the nearest failed or slow
        // requests as the harm.
        let felt = symptoms.iter().copied().filter(is_felt).filter(|_| lead.subject == Subject::Other);
        let is_part = |one: &Symptom| matches!(one.subject, Subject::Requests(_, Some(_)));
        let harm =
            felt.min_by_key(|one| (one.path.len(), one.sign, one.is_explained, is_part(one))).unwrap_or(lead);
        let shows_harm = |occurrence: &Range<usize>| {
            symptoms.iter().any(|one| is_alike(one, harm) && overlap(&one.episode.steps, occurrence, 0))
        };
        let is_always_alike = occurrences.iter().all(shows_harm);
        Some(Self { symptoms, lead, harm, is_incident: is_harmful, occurrences, is_always_alike })
    }

    pub fn latest(&self) -> Range<usize> {
        self.occurrences.last().cloned().unwrap_or_default()
    }

    /// Whether a symptom had ended before the latest occurrence.
    pub fn is_past(&self, symptom: &Symptom) -> bool {
        symptom.episode.steps.end <= self.latest().start
    }
}

/// The facts by which a symptom is chosen to lead its group. An earlier field outweighs all later ones.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct LeadFacts {
    /// The symptom belongs to the latest occurrence.
    is_current: bool,
    /// The symptom is harmful, or could have caused the harm.
    can_explain: bool,
    /// The position of the symptom's kind in [`KINDS`].
    kind_rank: Reverse<usize>,
    /// The symptom is ranked as its own kind, not as a substitute kind.
    has_own_rank: bool,
    /// The symptom shows at the cause, or in the calls of the cause.
    is_at_cause: bool,
    /// The symptom shows the problem itself, not an effect of it.
    is_direct: bool,
    /// A detector found the symptom. Other symptoms only describe a series at the cause.
    is_detected: bool,
    /// The symptom is about a whole service, not a single operation.
    is_whole: bool,
}

/// Chooses the lead symptom from the latest occurrence. A harmless change leads only if it coincided with the harm and could have caused
/// it.
fn lead_of<'a>(
    system: &System<'_>,
    symptoms: &[&'a Symptom],
    latest: &Range<usize>,
    is_incident: bool,
) -> Option<&'a Symptom> {
    let is_harmful = |kind: Kind| symptoms.iter().any(|one| one.kind == kind && one.is_incident());
    let rated = symptoms.iter().filter(|one| !one.is_explained).map(|&one| {
        let steps = &one.episode.steps;
        let is_current = overlap(steps, latest, 2) && (one.is_incident() || !one.is_old || !is_incident);
        let can_cause = match one.kind {
            Kind::OomKills | Kind::Restarts => true,
            Kind::Saturation if one.episode.baseline.is_empty() || 2 * steps.len() < latest.len() => false,
            Kind::Saturation => {
                is_harmful(Kind::Latency) || is_harmful(Kind::Network) || one.chart.unit == Unit::Share
            }
            _ => can_overload(system, one),
        };
        // A single restart explains a short problem. If the problem lasts, the restart merely activated a new release or setting.
        let is_outlasted = one.kind == Kind::Restarts
            && latest.len() > system.timeline.steps_in(RESTART_SECONDS_MAX).max(2 * steps.len())
            && !symptoms.iter().any(|other| other.sign == Kind::Restarts && other.is_harmful);
        // Likewise, calls that got lost while the service was replaced do not explain the failures of its new version.
        let is_brief_outage = one.kind == Kind::Unreachable
            && !symptoms
                .iter()
                .any(|other| other.kind == one.kind && 3 * other.episode.steps.len() >= latest.len());
        let counts =
            if is_incident { is_harmful(one.kind) || can_cause } else { one.kind == symptoms[0].kind };
        // A process that waits for CPU time seems to have a slow network.
        let is_contention = one.kind == Kind::Saturation && one.chart.unit == Unit::Cores && one.is_harmful;
        let ranked_as = if is_contention { Kind::TrafficSurge } else { one.kind };
        let facts = LeadFacts {
            is_current,
            can_explain: counts && !is_outlasted && !is_brief_outage,
            kind_rank: Reverse(KINDS.iter().position(|kind| *kind == ranked_as).unwrap_or(KINDS.len())),
            has_own_rank: !is_contention,
            is_at_cause: one.node == one.cause
                || matches!(one.subject, Subject::Calls(_)) && one.path.len() <= 1,
            is_direct: one.sign == one.kind || one.sign == Kind::TrafficDrop,
            is_detected: one.episode.significance > 0.0,
            is_whole: !matches!(one.subject, Subject::Requests(_, Some(_))),
        };
        (one, Reverse(facts))
    });
    rated.min_by(|a, b| a.1.cmp(&b.1)).map(|(symptom, _)| symptom).or(symptoms.first().copied())
}

fn is_alike(a: &Symptom, b: &Symptom) -> bool {
    (a.node, a.sign) == (b.node, b.sign)
}
