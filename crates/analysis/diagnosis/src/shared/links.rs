//! Merges problems that began together if a host, a zone, a call or an error links them. Other problems stay
//! separate and only refer to each other.
//!
//! `blame` adjusts the standing of the suspects without a parent, and sorts them from the likeliest origin
//! down. It attaches each to the first higher-ranked suspect that it is linked to (`is_linked`). Without a
//! link, it may record one as a guess (`may_explain`). The remaining roots list each other as simultaneous.

use super::{Inquiry, Period, Suspect};
use crate::report::Kind;
use crate::signs::is_connection_failure;
use crate::symptom::Standing;
use crate::system::Role;
use crate::thresholds::links::{CALLED_DATABASE_SIZE, TRACED_SERVICES_MIN};
use peer::address::is_anonymous;

pub fn blame(inquiry: &mut Inquiry<'_>) {
    let system = inquiry.system;
    let mut roots =
        Vec::from_iter((0..inquiry.suspects.len()).filter(|index| inquiry.suspects[*index].parent.is_none()));
    let errors = Vec::from_iter(inquiry.suspects.iter().map(|suspect| error_of(inquiry, suspect)));
    for &index in &roots {
        let shares = |other: &usize| {
            errors[index].is_some() && errors[*other] == errors[index] && are_together(inquiry, *other, index)
        };
        let sharers = 1 + (0..errors.len()).filter(shares).count();
        let suspect = &mut inquiry.suspects[index];
        let node = &system.nodes[suspect.cause];
        suspect.attribution.is_shared =
            sharers >= if node.has_known_calls() { TRACED_SERVICES_MIN } else { 2 };
        if is_anonymous(&node.name) && node.role == Role::Service && !node.has_data() {
            suspect.standing = Standing::Relayed;
        } else if node.role == Role::Database && !node.incoming.is_empty() && suspect.is_incident {
            // This node is the name under which clients call the database, so it also represents its log and its exporter.
            (suspect.standing, suspect.size) = (Standing::Down, CALLED_DATABASE_SIZE);
        } else if sharers > 1 && suspect.standing == Standing::OwnError {
            suspect.standing = Standing::Unclear;
        }
    }
    roots.sort_by(|a, b| {
        let a = &inquiry.suspects[*a];
        let b = &inquiry.suspects[*b];
        b.standing.cmp(&a.standing).then(b.size.total_cmp(&a.size))
    });
    for (position, &effect) in roots.iter().enumerate() {
        let all = &inquiry.suspects;
        let own = &inquiry.suspects[effect];
        let origins = Vec::from_iter(roots[..position].iter().copied().filter(|origin| {
            are_together(inquiry, *origin, effect) && !inquiry.began_before(own, &all[*origin])
        }));
        let has_link = |origin: &&usize| {
            own.attribution.is_shared && errors[**origin] == errors[effect]
                || is_linked(inquiry, &all[**origin], own)
        };
        if let Some(origin) = origins.iter().find(has_link) {
            let origin = *origin;
            if inquiry.attach(effect, origin) {
                keep_as_rival(inquiry, origin, effect);
            }
        } else if let Some(origin) = origins.iter().find(|origin| may_explain(inquiry, &all[**origin], own)) {
            let origin = &all[inquiry.root(*origin)];
            inquiry.suspects[effect].attribution.guess = origin.attribution.guess.or(Some(origin.cause));
        }
    }
    roots.retain(|index| inquiry.suspects[*index].parent.is_none());
    for &index in &roots {
        // A problem that is attributed to this suspect cannot also be an alternative explanation for it.
        let is_rival = |other: &Suspect| {
            other.is_incident && other.attribution.guess != Some(inquiry.suspects[index].cause)
        };
        let others = roots
            .iter()
            .filter(|other| is_rival(&inquiry.suspects[**other]) && are_together(inquiry, **other, index));
        inquiry.suspects[index].attribution.simultaneous =
            others.map(|other| inquiry.suspects[*other].cause).collect();
    }
}

/// A database and its client can both have a problem of their own. The one that is not blamed remains a candidate.
fn keep_as_rival(inquiry: &mut Inquiry<'_>, origin: usize, effect: usize) {
    let is_database =
        |index: usize| inquiry.system.nodes[inquiry.suspects[index].cause].role == Role::Database;
    let own = &inquiry.suspects[effect];
    if is_database(origin) != is_database(effect) && own.standing >= Standing::OwnError {
        let cause = own.cause;
        let root = inquiry.root(origin);
        inquiry.suspects[root].rivals.push(cause);
    }
}

/// Whether two suspects began together and may belong to the same system. A dependency is located where its clients run.
fn are_together(inquiry: &Inquiry<'_>, a: usize, b: usize) -> bool {
    let [first, second] = [a, b].map(|index| &inquiry.suspects[index]);
    let witness = |one: &Suspect| {
        let symptom = one.account.as_ref().or_else(|| Some(&inquiry.symptoms[*one.symptoms.first()?]))?;
        (!symptom.episode.is_against_day_before()).then_some(symptom.node)
    };
    first.cause != second.cause
        && inquiry.coincide(a, b)
        && witness(first).zip(witness(second)).is_some_and(|(a, b)| !inquiry.system.are_apart(a, b))
}

/// The fingerprint of the most frequent new error of a suspect.
fn error_of(inquiry: &Inquiry<'_>, suspect: &Suspect) -> Option<u64> {
    let symptoms = suspect.symptoms.iter().map(|index| &inquiry.symptoms[*index]);
    let own = symptoms.filter(|one| one.node == suspect.cause && one.is_harmful && one.message.is_some());
    let message = own.max_by(|a, b| a.events.total_cmp(&b.events))?.message?;
    Some(inquiry.system.observations.messages[message].fingerprint).filter(|fingerprint| *fingerprint != 0)
}

/// Whether `effect` runs in `origin`, calls it, is a database that it calls, or is the same database under another name.
fn is_linked(inquiry: &Inquiry<'_>, origin: &Suspect, effect: &Suspect) -> bool {
    let system = inquiry.system;
    let cause = &system.nodes[origin.cause];
    let node = &system.nodes[effect.cause];
    if cause.role == Role::Database && node.role == Role::Database {
        // If both nodes have clients, or both have a log, they are two different databases.
        return cause.may_be(&node.product)
            && (cause.incoming.is_empty() || node.incoming.is_empty())
            && (cause.lines.is_empty() || node.lines.is_empty());
    }
    if cause.is_place() && origin.standing >= Standing::Down {
        let mut processes = system.nodes.iter().flat_map(|node| node.processes.values());
        return node.runs_in(origin.cause)
            || processes.any(|one| one.is_in(effect.cause) && one.is_in(origin.cause));
    }
    if node.role == Role::Database && system.calls(origin.cause, effect.cause) {
        // The reports of a database belong to the incident of its client, even where the client is to blame.
        return origin.is_incident && effect.standing <= Standing::Complaint;
    }
    // The walk in `blame` has already ruled out the measured calls. A call can still link the two, because
    // traces lack connection attempts and unfinished calls, and do not show why one client's statements are
    // slow.
    let is_reporting = cause.role == Role::Database && origin.standing >= Standing::Complaint;
    let is_open = !node.has_known_calls() || cause.role == Role::Database && effect.shows(&[Kind::Errors]);
    let is_explained = (is_open && origin.is_incident || is_reporting && effect.is_incident)
        && (cause.role != Role::Database || began_with_lead(inquiry, origin, effect));
    // If a proxy's failures came from its upstream, the walk has already followed them, so a proxy with its
    // own error is not linked.
    let is_explained = is_explained && !(node.role == Role::Proxy && effect.standing == Standing::OwnError);
    node.runs_only_in(origin.cause) && effect.standing < origin.standing
        || system.calls(effect.cause, origin.cause) && is_explained && effect.standing <= Standing::OwnError
}

/// Whether a clear symptom of `origin` began together with the leading symptom of `effect`. Comparing the
/// suspects as a whole is not enough, because a long incident has many onsets, one of which may fit by
/// chance.
fn began_with_lead(inquiry: &Inquiry<'_>, origin: &Suspect, effect: &Suspect) -> bool {
    let Some(lead) = effect.symptoms.first().map(|index| Period::of(&inquiry.symptoms[*index])) else {
        return true;
    };
    let symptoms = origin.symptoms.iter().map(|index| &inquiry.symptoms[*index]).chain(&origin.account);
    let mut clear =
        symptoms.filter(|one| !one.is_explained && (one.is_harmful || one.standing >= Standing::Complaint));
    clear.any(|one| Period::of(one).coincides(&lead, inquiry.slack))
}

/// Whether `origin` is worth naming as a guess for the cause of `effect`. If `effect` has measured calls or a
/// standing of at least `Named`, only shared infrastructure or a general traffic surge qualifies, and only if
/// no known call leads to it.
fn may_explain(inquiry: &Inquiry<'_>, origin: &Suspect, effect: &Suspect) -> bool {
    let cause = &inquiry.system.nodes[origin.cause];
    let node = &inquiry.system.nodes[effect.cause];
    if node.has_known_calls() || effect.standing >= Standing::Named {
        let is_common =
            !matches!(cause.role, Role::Service | Role::Proxy) || origin.standing == Standing::Surge;
        return is_common
            && !(node.role == Role::Proxy && cause.role == Role::Database)
            && cause.incoming.is_empty()
            && origin.standing >= Standing::Complaint
            && effect.standing <= Standing::OwnError;
    }
    // A silent origin may have stopped or merely be idle. Only a stopped service refuses connections, so
    // require connection failures in `effect`.
    let is_idle = origin.standing <= Standing::Suspect
        && origin.signs.iter().all(|sign| matches!(sign, Kind::Silence | Kind::TrafficDrop));
    if is_idle {
        return origin.is_incident
            && effect.symptoms.iter().any(|index| is_connection_failure(&inquiry.symptoms[*index].text));
    }
    origin.is_incident || origin.standing > Standing::Unclear
}
