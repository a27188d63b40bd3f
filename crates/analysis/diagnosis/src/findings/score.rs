//! Scores a finding, for its rank within a section.

use super::group::Group;
use crate::novelty;
use crate::symptom::{Subject, Symptom};
use crate::system::System;
use crate::thresholds::score::{
    DEPLOYMENT_BONUS, EARLY_START_BONUS, FADED_WEIGHT, LONG_PAUSE_PENALTY, LONG_PAUSE_SECONDS,
    SHORT_PAUSE_PENALTY, SHORT_PAUSE_SECONDS, SIGN_WEIGHTS,
};
use std::collections::BTreeSet;

/// The inputs to the score of a finding.
pub struct ScoreFacts {
    /// The strengths of the finding's distinct signs, highest first. For example, failed requests and a new error are two signs.
    strengths: Vec<f64>,
    /// From 0 to 1. It is lower for a cause that is old, or on a path that few requests take.
    reach: f64,
    /// The fraction of the data that lies after the finding's onset.
    age: f64,
    /// Whether the cause was deployed just before.
    is_deployed: bool,
    /// Time since the problem was last seen.
    pause_seconds: f64,
    /// Whether the problem did no harm and has ended.
    is_faded: bool,
}

impl ScoreFacts {
    pub fn of(system: &System<'_>, group: &Group<'_>, is_deployed: bool) -> Self {
        let timeline = &system.timeline;
        let lead = group.lead;
        let latest = group.latest();
        let mut signs = BTreeSet::new();
        // Each sign counts once at the cause itself, and once for all other nodes together.
        let distinct = group.symptoms.iter().filter(|one| signs.insert((one.sign, one.node == one.cause)));
        // The reach comes from the symptoms of the lead's kind that show at the cause or in direct calls to
        // it.
        let is_at_cause = |one: &&Symptom| {
            let is_near =
                one.path.is_empty() || one.path.len() == 1 && matches!(one.subject, Subject::Calls(_));
            is_near && one.kind == lead.kind && !one.is_explained && one.is_old == lead.is_old
        };
        let at_cause = group.symptoms.iter().copied().filter(is_at_cause).chain([lead]);
        Self {
            strengths: distinct.map(|one| one.strength()).collect(),
            reach: at_cause.map(|one| novelty::weight(system, one)).fold(0.0, f64::max),
            age: 1.0 - latest.start as f64 / timeline.steps as f64,
            is_deployed,
            // Skip one step after the episode, because it may just have had no event.
            pause_seconds: timeline.seconds_of(&(latest.end + 1..timeline.settled)),
            is_faded: !group.is_incident && !timeline.is_ongoing(&latest),
        }
    }

    pub fn score(&self) -> f64 {
        let strength: f64 = self.strengths.iter().zip(SIGN_WEIGHTS).map(|(one, weight)| one * weight).sum();
        let bonus = EARLY_START_BONUS * self.age + DEPLOYMENT_BONUS * f64::from(self.is_deployed);
        let penalty = match self.pause_seconds {
            LONG_PAUSE_SECONDS.. => LONG_PAUSE_PENALTY,
            SHORT_PAUSE_SECONDS.. => SHORT_PAUSE_PENALTY,
            _ => 0.0,
        };
        self.reach * strength * (1.0 + bonus - penalty) * if self.is_faded { FADED_WEIGHT } else { 1.0 }
    }
}
