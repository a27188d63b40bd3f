//! Blames a host or zone if the problems of several services are confined to their processes there.
//!
//! A *place* is a host or a zone. Suppose that `cart` and `search` both run on the hosts `a` and `b`, and that
//! both become slow only on `a`. [`blame`] then takes these steps:
//!
//! 1. `confinement` finds that each of the two symptoms is confined to `a`.
//! 2. [`cases`] joins them into one case against `a`, because they began together.
//! 3. [`score`] gives that case four points, which is just enough.
//! 4. [`convict`] makes `a` the parent of both suspects.

mod confinement;

use super::Inquiry;
use crate::report::Kind;
use crate::symptom::{Standing, Subject, Symptom};
use crate::system::Role;
use crate::thresholds::places::{HOST_ADVANTAGE, POINTS_MIN, SYMPTOMS_MAX};
use crate::timeline::largest;
use crate::wording::names;
use std::collections::{BTreeMap, BTreeSet};

/// A symptom that shows in only one place, by its index and that of its suspect.
#[derive(Clone, Copy)]
struct Confinement {
    suspect: usize,
    symptom: usize,
}

/// The symptoms that are confined to one place and began at the same time.
struct Case {
    place: usize,
    confined: Vec<Confinement>,
    score: f64,
}

/// Makes hosts and zones the parents of the suspects that they explain.
pub fn blame(inquiry: &mut Inquiry<'_>) {
    let mut cases = cases(inquiry);
    cases.sort_by(|a, b| b.score.total_cmp(&a.score));
    for Case { place, mut confined, .. } in cases {
        // A stronger case may have taken some suspects, and the rest must still suffice.
        confined.retain(|one| inquiry.suspects[one.suspect].parent.is_none());
        if score(inquiry, place, &confined).is_some() {
            convict(inquiry, place, &confined);
        }
    }
}

/// Groups the confined symptoms by place and time, and returns the groups that have enough evidence.
fn cases(inquiry: &Inquiry<'_>) -> Vec<Case> {
    let mut by_place: BTreeMap<usize, Vec<Confinement>> = BTreeMap::new();
    for (suspect, own) in inquiry.suspects.iter().enumerate() {
        for &symptom in own.symptoms.iter().take(SYMPTOMS_MAX) {
            for place in confinement::places_of(inquiry, &inquiry.symptoms[symptom]) {
                by_place.entry(place).or_default().push(Confinement { suspect, symptom });
            }
        }
    }
    let mut cases = Vec::new();
    for (place, mut rest) in by_place {
        // The first symptom of a case sets its time, so incidents come first.
        rest.sort_by_key(|one| !inquiry.suspects[one.suspect].is_incident);
        while let Some(&first) = rest.first() {
            let is_together = |one: &Confinement| {
                one.suspect == first.suspect || inquiry.coincide(one.suspect, first.suspect)
            };
            let confined: Vec<Confinement>;
            (confined, rest) = rest.into_iter().partition(is_together);
            cases.extend(score(inquiry, place, &confined).map(|score| Case { place, confined, score }));
        }
    }
    cases
}

/// Scores the evidence against a place. Returns `None` if it is too weak: one bad process does not make its
/// host bad.
fn score(inquiry: &Inquiry<'_>, place: usize, confined: &[Confinement]) -> Option<f64> {
    let system = inquiry.system;
    let first = confined.first()?.suspect;
    let symptoms = || confined.iter().map(|one| &inquiry.symptoms[one.symptom]);
    let causes = BTreeSet::from_iter(symptoms().filter_map(|symptom| separate_cause(inquiry, symptom)));
    let mut services = BTreeSet::from_iter(symptoms().map(|symptom| symptom.node));
    let separate_problems = causes.len().min(services.len());
    // A service that runs only in this place cannot be compared with itself elsewhere, so it counts less.
    let mut local_incidents = 0;
    for (index, suspect) in inquiry.suspects.iter().enumerate() {
        let is_local = suspect.is_incident && system.nodes[suspect.cause].runs_only_in(place);
        if is_local && inquiry.coincide(index, first) && services.insert(suspect.cause) {
            local_incidents += 1;
        }
    }
    let is_troubled = has_own_problem(inquiry, place, first, confined);
    let points = 2 * separate_problems + local_incidents + 2 * usize::from(is_troubled);
    let residents = system.services().filter(|(_, node)| node.has_data() && node.runs_in(place)).count();
    let affects_a_quarter = 4 * services.len() >= residents;
    let advantage = match system.nodes[place].role {
        Role::Zone => -HOST_ADVANTAGE,
        _ if is_troubled => HOST_ADVANTAGE,
        _ => 0.0,
    };
    (points >= POINTS_MIN && (is_troubled || affects_a_quarter)).then_some(points as f64 + advantage)
}

/// Returns the node whose problem `symptom` shows, so that several symptoms of one problem count once.
fn separate_cause(inquiry: &Inquiry<'_>, symptom: &Symptom) -> Option<usize> {
    let system = inquiry.system;
    match symptom.subject {
        // If only a database's clients in one place have the problem, the database is not at fault, so each
        // client counts separately.
        Subject::Calls(edge) if !system.nodes[system.edges[edge].server].is_instrumented() => {
            Some(symptom.node)
        }
        _ => Some(symptom.cause).filter(|cause| system.nodes[*cause].has_data() || *cause == symptom.node),
    }
}

/// Whether the place itself has a problem that began with the suspect `first`.
fn has_own_problem(inquiry: &Inquiry<'_>, place: usize, first: usize, confined: &[Confinement]) -> bool {
    let Some(own) = inquiry.suspect_at(place, first) else { return false };
    let standing = inquiry.suspects[own].standing;
    // A process that uses all CPU time also saturates its host, so the host's own symptom proves nothing then.
    let has_hog = confined.iter().any(|one| inquiry.suspects[one.suspect].standing == Standing::Exhausted);
    standing == Standing::Down || (standing >= Standing::Suspect && !has_hog)
}

/// Makes `place` the parent of the suspects in `confined`, and describes it by their strongest symptom.
fn convict(inquiry: &mut Inquiry<'_>, place: usize, confined: &[Confinement]) {
    let system = inquiry.system;
    let symptoms = inquiry.symptoms;
    let Some((first, _)) = largest(confined.iter().map(|one| (one, symptoms[one.symptom].strength()))) else {
        return;
    };
    let index =
        inquiry.suspect_at(place, first.suspect).unwrap_or_else(|| inquiry.add_suspect(place, first.suspect));
    for one in confined {
        inquiry.attach(one.suspect, index);
    }
    let symptom = &symptoms[first.symptom];
    let (kind, problem) = match symptom.sign {
        _ if symptom.standing == Standing::Down => (Kind::Unreachable, "were down"),
        Kind::Latency | Kind::Network => (Kind::Latency, "were slow"),
        _ => (Kind::Errors, "had errors"),
    };
    let place_words = if system.nodes[place].role == Role::Zone { "in the zone" } else { "on the host" };
    let services = names(confined.iter().map(|one| system.name(symptoms[one.symptom].node)));
    let text = format!(
        "The instances of {services} {place_words} {} {problem}, unlike those elsewhere: {}",
        system.name(place),
        symptom.text
    );
    let account = inquiry.account(first.symptom, place, kind, text);
    let suspect = &mut inquiry.suspects[index];
    (suspect.account, suspect.standing, suspect.size) =
        (Some(account), Standing::Place, confined.len() as f64);
}
