//! Recognises a service that continues under another name.
//!
//! A service that has gone silent has a successor if another service meets four conditions. It is new, it is
//! not known to run elsewhere, its rate of log lines and requests is within `RATE_FACTOR_MAX` of the old
//! rate, and it is similar. It is similar if it has more than half of the old operations and messages, or if
//! one name contains the other.

use crate::baseline::{Baseline, gist, mean};
use crate::symptom::Symptom;
use crate::system::{Node, System, WHOLE};
use crate::thresholds::successor::{HANDOVER_SECONDS_MAX, RATE_FACTOR_MAX};
use crate::timeline::{first_step, total};
use std::collections::BTreeSet;

/// The operations of a service, and the first words of its messages.
fn work_of<'s>(system: &'s System<'_>, name: &str) -> BTreeSet<Vec<&'s str>> {
    let operations = system.node_id(name).into_iter().flat_map(|id| &system.nodes[id].operations);
    let messages = system.observations.messages.iter().filter(|message| *message.service == *name);
    operations.map(|one| vec![&*one.0]).chain(messages.map(|one| gist(&one.text).0)).collect()
}

/// The service that began when the node of `silence` stopped, and does the same work at about the same rate.
pub fn of<'s>(system: &'s System<'_>, baseline: &Baseline<'_>, silence: &Symptom) -> Option<&'s str> {
    let timeline = &system.timeline;
    let name = system.name(silence.node);
    let steps = &silence.episode.steps;
    let activity =
        |system: &System<'_>, node: &Node| system.timeline.sum([&node.lines, &node.requests.count]);
    let own = activity(system, &system.nodes[silence.node]);
    let second_half = steps.start.midpoint(steps.end)..timeline.steps;
    if silence.node == WHOLE || total(&own, &second_half) > 0.0 {
        return None;
    }
    // If the silence was detected against an earlier day, that day supplies the usual rate and work.
    let day = baseline
        .0
        .iter()
        .find(|day| day.node_id(name).is_some())
        .filter(|_| silence.episode.is_against_day_before());
    let usual_rate = match day {
        Some(day) => mean(&activity(day, &day.nodes[day.node_id(name)?])) / day.timeline.step_seconds,
        None => silence.episode.rates(&own).0 / timeline.step_seconds,
    };
    let old_work = work_of(day.unwrap_or(system), name);
    let succeeds = |(id, node): &(usize, &Node)| {
        let counts = activity(system, node);
        let first = first_step(&counts);
        let slack = timeline.steps_in(HANDOVER_SECONDS_MAX);
        let is_new = match day {
            Some(day) => day.node_id(&node.name).is_none(),
            None => first > system.first_step() + 1 && first.abs_diff(steps.start) <= slack,
        };
        let factor = mean(&counts[second_half.clone()]) / timeline.step_seconds / usual_rate;
        let is_alike = || {
            let shared = work_of(system, &node.name).intersection(&old_work).count();
            2 * shared > old_work.len() || node.name.contains(name) || name.contains(&*node.name)
        };
        is_new
            && !system.are_apart(*id, silence.node)
            && factor.max(1.0 / factor) <= RATE_FACTOR_MAX
            && is_alike()
    };
    system.services().find(succeeds).map(|(id, _)| system.name(id))
}
