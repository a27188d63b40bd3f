//! Relates problems that began together, where neither traces nor messages say which one is the cause.

use super::{Inquiry, Suspect};
use crate::report::Kind;
use crate::symptom::Standing;
use crate::system::{Node, Role, is_anonymous};
use std::collections::BTreeSet;

/// With more hosts, a service whose host is unknown probably runs on another one.
const HOSTS_MAX: usize = 3;
/// Difference of sizes below which two suspects fit the evidence about as well.
const RIVAL_SIZE_MAX: f64 = 0.25;
/// Services with traces that must have one error for it to count as shared. Two may be a caller and its callee, which traces relate.
const TRACED_SERVICES_MIN: usize = 3;

const FAILURES: [Kind; 3] = [Kind::Errors, Kind::Unreachable, Kind::NewErrors];
const SLOWNESS: [Kind; 2] = [Kind::Latency, Kind::Network];

pub fn blame(inquiry: &mut Inquiry<'_>) {
    let mut roots: Vec<usize> =
        (0..inquiry.suspects.len()).filter(|index| inquiry.suspects[*index].parent.is_none()).collect();
    let errors: Vec<Option<u64>> =
        inquiry.suspects.iter().map(|suspect| error_of(inquiry, suspect)).collect();
    let sharers = |inquiry: &Inquiry<'_>, index: usize| {
        let shares = |other: &usize| errors[*other] == errors[index] && inquiry.coincide(*other, index);
        if errors[index].is_some() { (0..errors.len()).filter(shares).count() } else { 0 }
    };
    for &index in &roots {
        let is_shared = sharers(inquiry, index) > 1;
        reassess(inquiry, index, is_shared);
    }
    roots.sort_by(|a, b| {
        let (a, b) = (&inquiry.suspects[*a], &inquiry.suspects[*b]);
        b.standing.cmp(&a.standing).then(b.size.total_cmp(&a.size))
    });
    let origins: Vec<bool> = roots.iter().map(|index| can_be_origin(inquiry, *index)).collect();
    for (position, &effect) in roots.iter().enumerate() {
        let is_traced = inquiry.system.nodes[inquiry.suspects[effect].cause].has_known_calls();
        let has_shared_error = sharers(inquiry, effect) >= if is_traced { TRACED_SERVICES_MIN } else { 2 };
        let fits = |origin: &usize| {
            let (cause, own) = (&inquiry.suspects[*origin], &inquiry.suspects[effect]);
            cause.parent.is_none()
                && cause.cause != own.cause
                && inquiry.coincide(*origin, effect)
                && !inquiry.began_before(own, cause)
                && (has_shared_error && errors[*origin] == errors[effect] || explains(inquiry, cause, own))
        };
        let earlier =
            roots[..position].iter().zip(&origins).filter(|(_, can)| **can).map(|(index, _)| *index);
        let Some(origin) = earlier.into_iter().find(fits) else { continue };
        inquiry.attach(effect, origin);
        let Suspect { cause, standing, size, is_incident, .. } = inquiry.suspects[effect];
        let origin = &mut inquiry.suspects[origin];
        if is_incident
            && standing == origin.standing
            && standing <= Standing::OwnError
            && origin.size - size < RIVAL_SIZE_MAX
        {
            origin.rivals.push(cause);
        }
    }
}

/// The fingerprint of the most frequent new error of a suspect.
fn error_of(inquiry: &Inquiry<'_>, suspect: &Suspect) -> Option<u64> {
    let symptoms = suspect.symptoms.iter().map(|index| &inquiry.symptoms[*index]);
    let own = symptoms.filter(|one| one.node == suspect.cause && one.is_harmful && one.message.is_some());
    let message = own.max_by(|a, b| a.events.total_cmp(&b.events))?.message?;
    Some(inquiry.observations.messages[message].fingerprint).filter(|fingerprint| *fingerprint != 0)
}

/// Adjusts the standing of a suspect in view of the other suspects.
fn reassess(inquiry: &mut Inquiry<'_>, index: usize, has_shared_error: bool) {
    // A new version that floods a callee logs the failures of that callee.
    let is_flooded = |other: usize| {
        other != index
            && inquiry.suspects[other].shows(&[Kind::TrafficSurge])
            && inquiry.coincide(other, index)
    };
    let may_flood =
        inquiry.suspects[index].standing == Standing::Deployed && (0..inquiry.suspects.len()).any(is_flooded);
    let suspect = &mut inquiry.suspects[index];
    let node = &inquiry.system.nodes[suspect.cause];
    if is_anonymous(&node.name) && node.role == Role::Service && !node.has_data() {
        (suspect.standing, suspect.has_relayed_errors) = (Standing::Relayed, true);
    } else if node.role == Role::Database && !node.incoming.is_empty() && suspect.is_incident {
        // This node is the name under which clients call the database, so it also represents the database's log and its exporter.
        (suspect.standing, suspect.size) = (Standing::Down, 2.0);
    } else if !node.has_data() && !node.incoming.is_empty() && suspect.is_incident {
        suspect.standing = suspect.standing.max(Standing::Named);
    } else if suspect.standing == Standing::Deployed
        && suspect.has_relayed_errors
        && suspect.rivals.is_empty()
        && !may_flood
    {
        (suspect.standing, suspect.size) = (Standing::Unclear, suspect.size + RIVAL_SIZE_MAX);
    } else if matches!(suspect.standing, Standing::Suspect | Standing::Exhausted)
        && suspect.shows(&[Kind::TrafficSurge])
    {
        // Its resources are full because it gets more requests.
        (suspect.standing, suspect.size) = (Standing::Unclear, 1.0);
    } else if has_shared_error && suspect.standing == Standing::OwnError {
        (suspect.standing, suspect.has_relayed_errors) = (Standing::Unclear, true);
    } else if suspect.standing == Standing::Down && node.role != Role::Service {
        suspect.size += 0.5;
    }
}

fn is_unplaced(node: &Node) -> bool {
    node.processes.values().all(|process| process.places[0].is_none())
}

/// Whether a suspect can explain others. A host can only if something that may run on it has a problem too.
fn can_be_origin(inquiry: &Inquiry<'_>, index: usize) -> bool {
    let (system, suspect) = (inquiry.system, &inquiry.suspects[index]);
    if !system.nodes[suspect.cause].is_place() || suspect.standing == Standing::Place {
        let is_stray_error =
            !suspect.is_incident && suspect.signs.iter().all(|sign| *sign == Kind::NewErrors);
        return !is_stray_error || suspect.standing > Standing::Unclear;
    }
    let hosts = system.services().filter(|(_, node)| node.role == Role::Host).count();
    let may_run_there = |(other, own): (usize, &Suspect)| {
        let node = &system.nodes[own.cause];

        own.is_incident
            && !node.is_place()
            && (node.runs_in(suspect.cause)
                || is_unplaced(node) && (hosts <= HOSTS_MAX || suspect.standing == Standing::Down))
            && inquiry.coincide(other, index)
    };
    suspect.standing >= Standing::Suspect && inquiry.suspects.iter().enumerate().any(may_run_there)
}

/// Whether `origin`, whose standing is at least as high, accounts for `effect`.
fn explains(inquiry: &Inquiry<'_>, origin: &Suspect, effect: &Suspect) -> bool {
    let (cause, node) = (&inquiry.system.nodes[origin.cause], &inquiry.system.nodes[effect.cause]);
    let is_database = |role| role == Role::Database;
    if is_database(cause.role) && is_database(node.role) && cause.may_be(&node.product) {
        // If both nodes have clients, or both have a log, they are two different databases.
        return (cause.incoming.is_empty() || node.incoming.is_empty())
            && (cause.lines.is_empty() || node.lines.is_empty());
    }
    if cause.is_place() {
        return is_explained_by_place(inquiry, origin, effect);
    }
    if cause.role == Role::Service && !cause.has_data() && cause.incoming.is_empty() {
        // Only a probe, a scrape or a count of faults reports the origin, and no service is known to depend on it.
        return effect.has_relayed_errors && !node.has_known_calls();
    }
    if node.has_known_calls() {
        // Traces lack the attempts to connect, and a mesh lacks the calls that leave it.
        let is_called = inquiry.system.outgoing(effect.cause).any(|(_, edge)| edge.server == origin.cause);
        let is_server =
            matches!(cause.role, Role::Database | Role::Resolver) && origin.standing >= Standing::Complaint;
        let is_outside = origin.standing == Standing::Named
            && node.requests.spans.is_empty()
            && effect.standing < Standing::Named;
        let is_unseen = cause.incoming.is_empty() || is_called && effect.shows(&[Kind::Errors]);
        return (is_server || is_outside)
            && is_unseen
            && effect.standing <= Standing::OwnError
            && effect.shows(&[Kind::Errors, Kind::Latency]);
    }
    let is_only_traffic = !effect.shows(&FAILURES) && !effect.shows(&SLOWNESS);
    let is_isolated = cause.has_known_calls() && cause.incoming.is_empty() && cause.outgoing.is_empty();
    if is_isolated && is_only_traffic && origin.standing != Standing::Surge {
        // A service that calls nobody, and that nobody calls, cannot change the traffic of others.
        return false;
    }
    let is_side_effect = effect.has_relayed_errors || is_only_traffic;
    match (origin.standing, effect.standing) {
        (Standing::Surge, Standing::Surge) => true,
        (Standing::Surge, Standing::Exhausted) => effect.shows(&[Kind::TrafficSurge]),
        (Standing::Down, Standing::Down | Standing::Exhausted) => {
            is_database(cause.role) && node.role == Role::Service
        }
        (_, Standing::Named) => false,
        (Standing::Deployed, Standing::Complaint) => true,
        (Standing::Deployed, Standing::OwnError) => effect.shows(&[Kind::TrafficSurge]),
        (Standing::Complaint | Standing::Exhausted | Standing::Surge | Standing::Down, own) => {
            own <= Standing::OwnError
        }
        (_, Standing::OwnError | Standing::Deployed) => false,
        // Without requests, it is unknown whether the origin is slow or fails.
        (standing, _) if standing > Standing::Unclear && !cause.is_instrumented() => true,
        (Standing::Suspect | Standing::Named, _) => true,
        _ if !origin.is_incident && !effect.has_relayed_errors
            || !origin.shows(&FAILURES) && !origin.shows(&SLOWNESS) =>
        {
            !effect.is_incident && is_side_effect || effect.signs.intersection(&origin.signs).next().is_some()
        }
        _ => {
            is_side_effect
                || [&FAILURES[..], &SLOWNESS].iter().any(|signs| origin.shows(signs) && effect.shows(signs))
        }
    }
}

fn is_explained_by_place(inquiry: &Inquiry<'_>, origin: &Suspect, effect: &Suspect) -> bool {
    let (system, place) = (inquiry.system, origin.cause);
    let node = &system.nodes[effect.cause];
    if node.is_place() {
        let processes = system.nodes.iter().flat_map(|node| node.processes.values());
        let zones: BTreeSet<_> =
            processes.filter(|one| one.is_in(effect.cause)).map(|one| one.places).collect();
        return !zones.is_empty() && zones.iter().all(|places| places.contains(&Some(place)));
    }
    let is_certain = origin.standing >= Standing::Down;
    if node.runs_only_in(place) {
        return is_certain || effect.standing < origin.standing;
    }
    if is_certain && (node.runs_in(place) || is_unplaced(node)) {
        let is_lost = origin.shows(&[Kind::Unreachable, Kind::Silence]) && node.role != Role::Database;
        return is_lost || effect.standing <= Standing::OwnError;
    }
    let is_soft = effect.standing < Standing::Named
        || origin.standing >= Standing::Exhausted
            && effect.standing <= Standing::Complaint
            && effect.standing != Standing::Named;
    is_soft && !node.has_known_calls()
}
