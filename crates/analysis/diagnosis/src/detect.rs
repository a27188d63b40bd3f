//! The detectors. Each turns one kind of series into symptoms.

mod measures;
pub mod messages;
mod operations;
mod requests;
mod states;
mod vanished_logs;
pub mod volume;

use crate::baseline::Baseline;
use crate::symptom::Symptom;
use crate::system::System;

/// Returns all symptoms that overlap the range.
pub fn symptoms(system: &System<'_>, baseline: &Baseline<'_>) -> Vec<Symptom> {
    let observations = system.observations;
    let mut symptoms = Vec::new();
    requests::detect(system, &mut symptoms);
    volume::detect(system, &mut symptoms);
    volume::detect_places(system, &observations.instances, &mut symptoms);
    operations::detect(system, &mut symptoms);
    messages::detect(system, baseline, &mut symptoms);
    vanished_logs::detect(system, observations, &mut symptoms);
    measures::detect(system, &observations.measures, &mut symptoms);
    measures::confirm(system, &mut symptoms);
    symptoms.retain(|symptom| symptom.episode.steps.end > system.timeline.range_start);
    symptoms
}
