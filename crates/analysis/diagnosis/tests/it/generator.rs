//! Generates the observations of a random system from a seed, with faults whose causes are known.
//!
//! Only mechanisms are simulated: a fault delays, fails or drops work at one place, and callers feel it through their timeouts, retries
//! and error handling. Times are seconds since the start of the grid.

mod aggregates;
mod background;
pub mod fault;
mod measures;
pub mod random;
pub mod recording;
mod requests;
mod routine;
pub mod system;
pub mod telemetry;

use diagnosis::Observations;
use fault::{Fault, SCENARIOS, Scenario};
use random::Random;
use recording::Recording;
use routine::Routine;
use system::System;
use telemetry::Shape;

/// Start of the range.
pub const RANGE_START: f64 = 3600.0;
/// End of the range and of the grid.
pub const END: f64 = 7200.0;

/// Observations, and what really happened.
pub struct Case {
    pub system: System,
    pub faults: Vec<Fault>,
    pub observations: Observations,
    /// Whether each fault has changed any of the data that the installation collects.
    pub has_sign: bool,
}

/// The scenario of a seed. Consecutive seeds go through all of them.
pub fn scenario_of(seed: u64) -> Scenario {
    SCENARIOS[(seed % SCENARIOS.len() as u64) as usize]
}

/// An hour with the faults of [`scenario_of`]. Systems are drawn until one has a place where each fault touches requests.
pub fn incident(seed: u64, shape: Shape) -> Case {
    let mut random = Random::new(seed);
    for _ in 0..1000 {
        let mut system = System::new(shape, &mut random);
        let Some(faults) = scenario_of(seed).place(&mut system, &mut random) else { continue };
        if let Some(case) = simulate(system, faults, &mut random) {
            return case;
        }
    }
    panic!("The faults of seed {seed} touch no requests in any system.")
}

/// An hour without faults. It has the same harmless events as an incident.
pub fn healthy_hour(seed: u64, shape: Shape) -> Case {
    let mut random = Random::new(!seed);
    simulate(System::new(shape, &mut random), Vec::new(), &mut random).unwrap()
}

/// Runs the system. The result is `None` if a fault has touched too few requests to be seen.
fn simulate(mut system: System, faults: Vec<Fault>, random: &mut Random) -> Option<Case> {
    background::add_harmless_changes(&mut system, random);
    let mut recording = Recording::new(&system, &faults, random);
    let signs = requests::run(&system, &faults, &mut recording, random);
    if !faults.iter().zip(&signs).all(|(fault, signs)| fault.is_visible(&signs.times)) {
        return None;
    }
    background::record(&system, &faults, &mut recording, random);
    let routine = Routine::new(&system, random);
    routine.record(&system, &mut recording, random);
    measures::record(&system, &faults, &mut recording, random);
    measures::record_nodes(&system, &faults, routine.job.as_ref(), &mut recording, random);
    let mut observations = recording.finish(&system);
    observations.earlier.extend(routine.day_before(&system, random));
    if system.telemetry.shape == Shape::Traces && random.chance(0.25) {
        aggregates::replace_spans(&mut observations, random);
    }
    let has_sign = faults.iter().zip(&signs).all(|(fault, signs)| fault.has_sign(&system, signs));
    Some(Case { system, faults, observations, has_sign })
}
