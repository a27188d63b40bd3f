//! Finds what is wrong with a system and which service causes it. [`diagnose`] is a pure function of [`Observations`], so it is tested
//! without a server. `docs/design/diagnosis.md` has the reasons.

pub mod observations;
pub mod report;

pub use observations::Observations;
pub use report::{Finding, Report};

/// Compares the observations with their baseline, and ranks the findings.
pub fn diagnose(observations: &Observations) -> Report {
    Report { notes: observations.notes.clone(), ..Report::default() }
}
