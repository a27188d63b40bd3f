//! Decides whether a report names the cause of a generated incident.
//!
//! A report is right if all of this holds:
//! - With one fault, the first finding names it. With two, the first two findings name both.
//! - A finding names a fault if it has the fault's state and service. A database or an outside host is named by itself or by its only
//!   caller. Total silence and a change of all traffic are named by the kind of the finding.
//! - No incident that has ended stands above one that goes on.
//!
//! Candidates and affected services do not count.

use crate::generator::Case;
use crate::generator::fault::{Fault, FaultKind};
use crate::generator::system::{System, Target};
use diagnosis::report::{Kind, Section, State};
use diagnosis::{Finding, Report};

/// The cause that a finding must have to name a fault.
#[derive(Debug)]
pub enum Cause<'a> {
    AnyOf(Vec<&'a str>),
    Kind(Kind),
}

pub fn cause_of<'a>(fault: &Fault, system: &'a System) -> Cause<'a> {
    let (name, target) = match (fault.kind, fault.target) {
        (FaultKind::Silence, _) => return Cause::Kind(Kind::Silence),
        (FaultKind::TrafficDrop, _) => return Cause::Kind(Kind::TrafficDrop),
        (FaultKind::TrafficSurge, _) => return Cause::Kind(Kind::TrafficSurge),
        (FaultKind::SlowDatabase | FaultKind::SlowZone, Some(target @ Target::Database(index))) => {
            (&system.databases[index], target)
        }
        (FaultKind::HostDown, Some(target @ Target::Host(index))) => (&system.hosts[index], target),
        _ => return Cause::AnyOf(vec![&system.services[fault.service].name]),
    };
    match system.callers_of(target)[..] {
        [caller] => Cause::AnyOf(vec![name, &system.services[caller].name]),
        _ => Cause::AnyOf(vec![name]),
    }
}

fn names(finding: &Finding, fault: &Fault, system: &System) -> bool {
    (finding.state == State::Ongoing) == fault.is_ongoing()
        && match cause_of(fault, system) {
            Cause::AnyOf(names) => names.contains(&finding.service.as_str()),
            Cause::Kind(kind) => finding.kind == kind,
        }
}

/// Whether each fault is named by one of the first `count` findings.
pub fn is_among_first(count: usize, case: &Case, report: &Report) -> bool {
    let is_named = |fault| report.findings.iter().take(count).any(|it| names(it, fault, &case.system));
    case.faults.iter().all(is_named)
}

pub fn is_right(case: &Case, report: &Report) -> bool {
    let incidents = report.findings.iter().filter(|finding| finding.section != Section::WorthALook);
    is_among_first(case.faults.len(), case, report)
        && incidents.is_sorted_by_key(|finding| finding.state == State::Ended)
}
