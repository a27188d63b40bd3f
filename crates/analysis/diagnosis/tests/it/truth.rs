//! Decides whether a report names the cause of a generated incident.
//!
//! A report is right if all of this holds:
//! - With one fault, the first finding names it. With two, the first two findings name both.
//! - A finding names a fault if it has the fault's state and service. A database or an outside host is named by itself or by its only
//!   caller, and a database also by its address, or by its product if there is no other. A wrong password is named by either end.
//!   Total silence and a change of all traffic are named by the kind of the finding.
//! - A zone with only one node is named by either.
//! - No incident that has ended stands above one that goes on.
//!
//! The service of a finding is the one that its statement about the cause names. Other candidates and affected services do not count.

use crate::generator::Case;
use crate::generator::fault::{Fault, FaultKind};
use crate::generator::system::{CRON_JOB, DNS_SERVER, System, Target, ZONES, ip_of, node_name};
use diagnosis::report::{Basis, Kind, Section, State};
use diagnosis::{Finding, Report};

/// The cause that a finding must have to name a fault.
#[derive(Debug)]
pub enum Cause {
    AnyOf(Vec<String>),
    Kind(Kind),
}

pub fn cause_of(fault: &Fault, system: &System) -> Cause {
    use FaultKind::*;

    let one = |name: &str| Cause::AnyOf(vec![name.to_owned()]);
    let (mut names, target) = match (fault.kind, fault.target) {
        (Silence, _) => return Cause::Kind(Kind::Silence),
        (TrafficDrop, _) => return Cause::Kind(Kind::TrafficDrop),
        (TrafficSurge, _) => return Cause::Kind(Kind::TrafficSurge),
        (BusyNode | NodeDown | BadZone, _) => {
            let pod = fault.pod(system);
            let mut names = vec![node_name(pod.node), ZONES[pod.zone].to_owned()];
            if system.nodes > ZONES.len() {
                names.remove(usize::from(fault.kind != BadZone));
            }
            return Cause::AnyOf(names);
        }
        (DnsDown, _) => return Cause::AnyOf(vec!["DNS".into(), DNS_SERVER.into()]),
        (FailingJob, _) => return one(CRON_JOB),
        (VanishedCall | RepeatedCalls, _) => return one(&system.services[fault.service].name),
        (_, Some(target @ Target::Database(index))) => {
            let mut names = vec![system.databases[index].to_string(), format!("{}:5432", ip_of(index))];
            names.extend((system.databases.len() == 1).then(|| "postgresql".to_owned()));
            (names, target)
        }
        (_, Some(target @ Target::Host(index))) => (vec![system.hosts[index].to_string()], target),
        _ => return one(&system.services[fault.service].name),
    };
    if system.callers_of(target).len() == 1 || fault.kind == WrongPassword {
        names.push(system.services[fault.service].name.to_string());
    }
    Cause::AnyOf(names)
}

pub fn stated_cause(finding: &Finding) -> &String {
    if finding.cause.basis == Basis::Simultaneous { &finding.candidates[0] } else { &finding.service }
}

pub fn names(finding: &Finding, fault: &Fault, system: &System) -> bool {
    (finding.state == State::Ongoing) == fault.is_ongoing()
        && match cause_of(fault, system) {
            Cause::AnyOf(names) => names.contains(stated_cause(finding)),
            Cause::Kind(kind) => finding.kind == kind,
        }
}

/// Whether each fault is named by one of the first `count` findings.
pub fn is_among_first(count: usize, case: &Case, report: &Report) -> bool {
    let is_named = |fault| report.findings.iter().take(count).any(|it| names(it, fault, &case.system));
    case.faults.iter().all(is_named)
}

/// Whether each fault is the cause or a candidate of a finding.
pub fn is_candidate(case: &Case, report: &Report) -> bool {
    case.faults.iter().all(|fault| {
        report.findings.iter().any(|finding| match cause_of(fault, &case.system) {
            Cause::AnyOf(names) => {
                finding.candidates.iter().chain([&finding.service]).any(|name| names.contains(name))
            }
            Cause::Kind(kind) => finding.kind == kind,
        })
    })
}

pub fn is_right(case: &Case, report: &Report) -> bool {
    let incidents = report.findings.iter().filter(|finding| finding.section != Section::WorthALook);
    is_among_first(case.faults.len(), case, report)
        && incidents.is_sorted_by_key(|finding| finding.state == State::Ended)
}

/// Whether the trivial answer is right: the service whose error lines have grown most from the baseline to the range.
pub fn is_trivial(case: &Case) -> bool {
    let growth = |errors: &[f64]| {
        let (before, within) = errors.split_at(errors.len() / 2);
        (within.iter().sum::<f64>() - before.iter().sum::<f64>()) as i64
    };
    let loudest = case.observations.logs.iter().max_by_key(|one| growth(&one.errors));
    let loudest = loudest.map(|one| one.service.to_string()).unwrap_or_default();
    case.faults
        .iter()
        .all(|fault| matches!(cause_of(fault, &case.system), Cause::AnyOf(names) if names.contains(&loudest)))
}
