//! Finds what is wrong with a system and which service causes it. [`diagnose`] is a pure function of [`Observations`], so it is tested
//! without a server. `docs/internals/design/diagnosis.md` has the reasons.
//!
//! `system` turns spans or aggregates into series, `detect` finds symptoms in them with `change`, `novelty` weighs them against the
//! `baseline`, `blame`, `explain` and `shared` give each symptom a cause, and `findings` groups and ranks them. All their
//! numbers are in `thresholds`.

mod baseline;
mod blame;
mod cause;
mod change;
pub mod data_gap;
mod describe;
mod detect;
mod distinction;
mod explain;
mod findings;
mod novelty;
pub mod observations;
mod own_causes;
pub mod own_changes;
mod queries;
mod rejections;
pub mod report;
mod services;
mod shared;
pub mod signs;
mod successor;
mod symptom;
mod system;
mod thresholds;
mod timeline;
mod traces;
mod unexamined;
mod wording;

pub use observations::Observations;
pub use report::{Finding, Report};
pub use timeline::weighted_quantile;
pub use wording::{names, shorten};

use report::Section;
use symptom::Symptom;
use system::{Aliases, System};
use timeline::Timeline;

/// Maximum number of symptoms that are traced to a cause. Relating them to each other takes quadratic time.
const SYMPTOMS_MAX: usize = 1_500;
const INCIDENTS_MAX: usize = 50;
const WORTH_A_LOOK_MAX: usize = 10;
/// Step length at or above which a note explains how coarse steps affect the numbers in findings.
const COARSE_STEP_SECONDS: f64 = 3_600.0;

/// Compares the observations with their baseline, and ranks the findings.
pub fn diagnose(observations: &Observations) -> Report {
    let mut notes = observations.notes.clone();
    let Some(timeline) = Timeline::new(observations) else { return Report { notes, ..Report::default() } };
    let mut system = System::new(observations, timeline, Aliases::default());
    if system.is_truncated {
        notes.push("There are too many services, so some were left out. Choose a namespace.".to_owned());
    }
    let known = timeline.seconds_of(&(system.first_step()..timeline.steps));
    if known > 0.0 && known < 2.0 * change::BASELINE_SECONDS_MIN {
        notes.push(format!(
            "There are only {} of data, which is too short for a baseline.",
            wording::duration(known)
        ));
    }
    let baseline = baseline::Baseline::new(&system);
    rejections::judge(&mut system, &baseline);
    let services = services::summaries(&system);
    let mut symptoms = detect::symptoms(&system, &baseline);
    baseline::requests::detect(&mut system, &baseline, &mut symptoms);
    detect::volume::detect_absent(&mut system, &baseline, &mut symptoms);
    novelty::judge(&system, &baseline, &mut symptoms);
    let order = |a: &Symptom, b: &Symptom| {
        b.is_incident().cmp(&a.is_incident()).then(b.strength().total_cmp(&a.strength()))
    };
    symptoms.sort_by(order);
    if symptoms.len() > SYMPTOMS_MAX {
        notes.push("So much has changed that small problems may be missing. Choose a namespace.".to_owned());
        symptoms.truncate(SYMPTOMS_MAX);
    }
    let at_causes: Vec<Symptom> =
        symptoms.iter_mut().filter_map(|symptom| blame::follow(&system, symptom)).collect();
    symptoms.extend(at_causes);
    explain::reassign(&system, &mut symptoms);
    shared::reassign(&system, &mut symptoms);
    let mut findings = findings::rank(&system, &symptoms);
    own_causes::explain(observations, &mut findings);
    // `shown` counts the findings for each of the two limits: index 1 for minor ones, and index 0 for all
    // others.
    let count = findings.len();
    let mut shown = [0, 0];
    findings.retain(|finding| {
        let is_minor = finding.section == Section::WorthALook && !finding.is_expected;
        shown[usize::from(is_minor)] += 1;
        shown[usize::from(is_minor)] <= if is_minor { WORTH_A_LOOK_MAX } else { INCIDENTS_MAX }
    });
    if findings.len() < count {
        notes.push(format!("Only the {} strongest of {count} findings are listed.", findings.len()));
    }
    findings::relate(&mut findings);
    if !findings.is_empty() && timeline.step_seconds >= COARSE_STEP_SECONDS {
        let step = wording::duration(timeline.step_seconds);
        notes.push(format!(
            "Figures are averages over steps of {step}, so a short problem looks longer and milder than it was. \
             Choose a shorter range around a finding for exact figures."));
    }
    let recent_seconds = timeline.seconds_of(&timeline.present());
    Report { findings, services, recent_seconds, notes, unexamined: unexamined::list(observations) }
}
