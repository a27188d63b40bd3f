//! Follows error messages to the dependency that they name.
//!
//! `complaint_of` finds the dependency that a suspect's errors name most often, such as the database in a
//! connection error, and `target_of` decides which node that is. `blame` attaches the suspect to that node's
//! suspect, unless the client is itself the better explanation (`is_own_fault`). `accuse` then raises the
//! dependency's standing.

use super::Inquiry;
use crate::report::Kind;
use crate::signs::is_connection_failure;
use crate::symptom::{Standing, Symptom};
use crate::system::{Accusation, Load, Role};
use crate::thresholds::named::{
    COVERED_SHARE_MIN, ERROR_SHARE_MIN, FAILURE_SHARE_MIN, HEALTHY_ROUTE_REQUESTS_MIN,
    HEALTHY_ROUTE_SHARE_MAX, NAMED_SIZE_BONUS, SLOWNESS_ERRORS_MIN,
};
use crate::timeline::largest;
use crate::wording::names;
use peer::address::is_anonymous;
use std::collections::{BTreeMap, BTreeSet};

/// The messages of a suspect that name one dependency.
struct Complaint<'a> {
    suspect: usize,
    /// The symptom of the most frequent of these messages.
    symptom: usize,
    blamed: &'a Accusation,
    /// The nodes for the names that the suspect could not resolve.
    unresolved: BTreeSet<usize>,
}

pub fn blame(inquiry: &mut Inquiry<'_>) {
    let complaints: Vec<Complaint<'_>> =
        (0..inquiry.suspects.len()).filter_map(|suspect| complaint_of(inquiry, suspect)).collect();
    let targets: Vec<usize> = complaints.iter().map(|one| target_of(inquiry, one, &complaints)).collect();
    let mut clients: BTreeMap<usize, Vec<&Complaint<'_>>> = BTreeMap::new();
    for (complaint, &target) in complaints.iter().zip(&targets) {
        let mut all = complaints.iter().zip(&targets);
        let is_alone = !all.any(|(other, its_target)| {
            *its_target == target
                && other.suspect != complaint.suspect
                && inquiry.coincide(other.suspect, complaint.suspect)
        });
        let known = inquiry.suspect_at(target, complaint.suspect);
        if inquiry.suspects[complaint.suspect].cause == target {
            continue;
        }
        if is_alone && is_own_fault(inquiry, complaint, target, known) {
            inquiry.suspects[complaint.suspect].rivals.push(target);
            continue;
        }
        // If the target has no suspect, but another suspect harms its requests, blame that one. Otherwise
        // create a suspect for the target.
        let parent = known
            .or_else(|| inquiry.suspect_behind(target, complaint.suspect))
            .unwrap_or_else(|| inquiry.add_suspect(target, complaint.suspect));
        if inquiry.attach(complaint.suspect, parent) && inquiry.suspects[parent].cause == target {
            clients.entry(parent).or_default().push(complaint);
        }
    }
    for (parent, complaints) in clients {
        accuse(inquiry, parent, &complaints);
    }
}

/// Returns the complaint about the dependency that the errors of the suspect `index` name most often. Returns
/// `None` if those errors are too few or too brief to explain its problem, or if the suspect already has a
/// parent.
fn complaint_of<'a>(inquiry: &Inquiry<'a>, index: usize) -> Option<Complaint<'a>> {
    let system = inquiry.system;
    let suspect = &inquiry.suspects[index];
    let symptoms = || suspect.symptoms.iter().map(|index| (*index, &inquiry.symptoms[*index]));
    let is_own = |one: &Symptom| one.node == suspect.cause;
    // Traces blame the far end of a call whose name was not resolved, so the messages of its callers count too.
    let naming: Vec<(usize, &Accusation, f64)> = symptoms()
        .filter_map(|(index, one)| {
            let blamed = system.blamed.get(one.message?)?.as_ref()?;
            (is_own(one) || blamed.resolver.is_some()).then_some((index, blamed, one.events))
        })
        .collect();
    let key = |blamed: &Accusation| blamed.resolver.unwrap_or(blamed.named);
    let mut sums: BTreeMap<usize, f64> = BTreeMap::new();
    naming.iter().for_each(|(_, blamed, events)| *sums.entry(key(blamed)).or_default() += events);
    let (target, events) = largest(sums)?;
    let most = |is_counted: &dyn Fn(&Symptom) -> bool| {
        let own = symptoms().map(|(_, one)| one).filter(|one| is_own(one) && is_counted(one));
        own.map(|one| one.events).fold(0.0, f64::max)
    };
    let is_enough = events
        >= ERROR_SHARE_MIN
            * most(&|one| one.standing == Standing::OwnError || one.message.is_some() && one.is_harmful)
        && events >= FAILURE_SHARE_MIN * most(&|one| one.sign == Kind::Errors);
    let of_target = naming.iter().filter(|(_, blamed, _)| key(blamed) == target);
    let ((symptom, blamed), _) =
        largest(of_target.map(|(index, blamed, events)| ((*index, *blamed), *events)))?;
    let unresolved = naming.iter().filter(|one| one.1.resolver.is_some()).map(|one| one.1.named).collect();
    // Errors that occur only briefly during a long problem, as in a rollout, do not explain it.
    let steps_of = |index: usize| inquiry.symptoms[index].episode.steps.len() as f64;
    let harms =
        symptoms().filter(|(_, one)| one.is_incident() && matches!(one.sign, Kind::Errors | Kind::Latency));
    let latest_harm = harms.max_by_key(|(_, one)| (one.episode.steps.end, one.episode.steps.len()));
    let is_lasting = latest_harm.is_none_or(|(index, harm)| {
        let during =
            naming.iter().filter(|one| key(one.1) == target && inquiry.symptoms[one.0].overlaps(harm));
        during.map(|one| steps_of(one.0)).sum::<f64>() >= COVERED_SHARE_MIN * steps_of(index)
            && (harm.sign == Kind::Errors || events >= SLOWNESS_ERRORS_MIN)
    });
    (is_enough && is_lasting && suspect.parent.is_none()).then_some(Complaint {
        suspect: index,
        symptom,
        blamed,
        unresolved,
    })
}

/// Returns the node that a complaint is about. A single unresolved name may simply not exist, but several unresolved names mean
/// that DNS is failing.
fn target_of(inquiry: &Inquiry<'_>, complaint: &Complaint<'_>, all: &[Complaint<'_>]) -> usize {
    let Accusation { named, alike, resolver } = complaint.blamed;
    let is_troubled = |node: &usize| {
        let suspect = inquiry.suspect_at(*node, complaint.suspect);
        suspect.is_some_and(|index| inquiry.suspects[index].standing > Standing::Named)
    };
    if let Some(node) = [named].into_iter().chain(alike).copied().find(is_troubled) {
        return node;
    }
    let together = all.iter().filter(|other| inquiry.coincide(other.suspect, complaint.suspect));
    let unresolved: BTreeSet<&usize> = together.flat_map(|other| &other.unresolved).collect();
    resolver.filter(|_| unresolved.len() > 1).unwrap_or(*named)
}

/// Whether the only client that reports errors about a dependency is itself the better explanation. That is
/// so if it calls a new address, if it is a proxy that misroutes some requests, or if it has a problem of its
/// own while the dependency shows none. `known` is the dependency's suspect, if it has one.
fn is_own_fault(
    inquiry: &Inquiry<'_>,
    complaint: &Complaint<'_>,
    target: usize,
    known: Option<usize>,
) -> bool {
    let system = inquiry.system;
    let suspect = &inquiry.suspects[complaint.suspect];
    let known = known.map(|index| &inquiry.suspects[index]);
    let standing = known.map_or(Standing::Unclear, |known| known.standing);
    let episode = &inquiry.symptoms[complaint.symptom].episode;
    let is_new_address = is_anonymous(system.name(target))
        && system
            .outgoing(suspect.cause)
            .any(|(_, edge)| edge.server == target && system.is_new(edge, episode));
    let is_failing = known.is_some_and(|known| known.shows(&[Kind::Errors]));
    let is_trouble = |one: &Symptom| {
        one.is_incident() && matches!(one.kind, Kind::OomKills | Kind::Retries | Kind::Network)
    };
    // A process that exits because it cannot reach its database is not the cause.
    let is_troubled = matches!(suspect.standing, Standing::Deployed | Standing::Exhausted | Standing::Surge)
        || suspect.symptoms.iter().any(|index| is_trouble(&inquiry.symptoms[*index]));
    // A server that refuses connections does so for all routes. If one route still works, the proxy is
    // sending the others to the wrong address.
    let client = &system.nodes[suspect.cause];
    let is_healthy = |load: &Load| {
        let count = episode.during(&load.count);
        count >= HEALTHY_ROUTE_REQUESTS_MIN && episode.during(&load.failed) <= HEALTHY_ROUTE_SHARE_MAX * count
    };
    let is_misrouted = matches!(client.outgoing[..], [edge] if system.edges[edge].is_auxiliary && system.edges[edge].server == target)
        && client.role == Role::Proxy
        && is_connection_failure(&inquiry.symptoms[complaint.symptom].text)
        && suspect.shows(&[Kind::Errors])
        && client.operations.iter().any(|(_, load)| is_healthy(load));
    is_new_address || is_misrouted || is_troubled && standing < Standing::OwnError && !is_failing
}

/// Raises the standing of a dependency that clients name, and quotes their errors if the dependency provides little evidence
/// itself.
fn accuse(inquiry: &mut Inquiry<'_>, index: usize, complaints: &[&Complaint<'_>]) {
    let system = inquiry.system;
    let symptoms = inquiry.symptoms;
    let suspect = &inquiry.suspects[index];
    let by_events = complaints.iter().map(|one| (one.symptom, symptoms[one.symptom].events));
    let Some((quoted, _)) = largest(by_events) else { return };
    let cause = suspect.cause;
    let symptom = &symptoms[quoted];
    let is_harmed = suspect.has_relayed_errors || suspect.shows(&[Kind::Errors, Kind::Latency]);
    let speaks = |one: &Symptom| {
        one.is_incident()
            && (one.standing >= Standing::OwnError || matches!(one.kind, Kind::Errors | Kind::Latency))
    };
    let account = (!suspect.symptoms.iter().any(|index| speaks(&symptoms[*index]))).then(|| {
        let clients = names(complaints.iter().map(|one| system.name(symptoms[one.symptom].node)));
        let is_dns = system.nodes[cause].role == Role::Resolver;
        let text = if is_dns {
            format!("DNS lookups failed in {clients}: {}", symptom.text)
        } else {
            format!("Calls from {clients} to {} failed: {}", system.name(cause), symptom.text)
        };
        let message = symptom.message.map(|index| &inquiry.system.observations.messages[index]);
        let is_lost = is_dns || message.is_some_and(|message| is_connection_failure(&message.text));
        inquiry.account(quoted, cause, if is_lost { Kind::Unreachable } else { Kind::Errors }, text)
    });
    let suspect = &mut inquiry.suspects[index];
    suspect.account = suspect.account.take().or(account);
    if matches!(system.nodes[cause].role, Role::Database | Role::Resolver) {
        suspect.standing = suspect.standing.max(Standing::Complaint);
    } else if is_harmed {
        suspect.size += NAMED_SIZE_BONUS;
    } else {
        suspect.standing = suspect.standing.max(Standing::Named);
    }
    suspect.attribution.is_named = true;
    suspect.signs.insert(Kind::NewErrors);
    suspect.is_incident |= complaints.iter().any(|one| symptoms[one.symptom].is_incident());
}
