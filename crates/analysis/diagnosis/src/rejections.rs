//! Classifies requests with a 4xx status. If they replace successful requests, they count as failures. If they come in addition, as a
//! scanner's do, they are removed from the counts, where they would look like a surge.

use crate::baseline::Baseline;
use crate::change::{Noise, SIGNIFICANCE_STRONG, Test};
use crate::symptom::Subject;
use crate::system::{Load, REJECTIONS_FACTOR, System};
use crate::thresholds::rejections::{LOST_SHARE_MIN, USUAL_SECONDS};
use crate::timeline::{Timeline, first_step, quantile, ratio, total};
use std::ops::Range;

pub fn judge(system: &mut System<'_>, baseline: &Baseline<'_>) {
    let timeline = system.timeline;
    // If no status is known, client-error messages, such as those about missing files, are counted instead.
    let lacks_status =
        Vec::from_iter(system.nodes.iter().map(|one| one.requests.rejected.iter().sum::<f64>() <= 0.0));
    for message in system.observations.messages.iter().filter(|message| message.is_client_error) {
        let Some(id) = system.node_id(&message.service).filter(|id| lacks_status[*id]) else { continue };
        Timeline::add(&mut system.nodes[id].requests.rejected, &message.count);
    }
    for (id, lacks_status) in lacks_status.into_iter().enumerate() {
        for operation in (0..system.nodes[id].operations.len()).map(Some).chain([None]) {
            let earlier = baseline.loads(system, Subject::Requests(id, operation));
            let earlier =
                earlier.map(|(day, old)| rates(&day.timeline, old, &(0..day.timeline.steps))).next();
            let node = &mut system.nodes[id];
            if let Some(index) = operation.filter(|_| lacks_status) {
                // Messages name no operation, so each operation is assigned as many of them as it has requests above its usual number.
                let load = &mut node.operations[index].1;
                let usual = quantile(&mut load.count[first_step(&load.count)..].to_vec(), 0.5);
                let pairs = load.count.iter().zip(&node.requests.rejected);
                load.rejected = pairs.map(|(count, most)| (count - usual).max(0.0).min(*most)).collect();
            }
            let load = operation.map_or(&mut node.requests, |index| &mut node.operations[index].1);
            divide(&timeline, load.unit(&system.traces), load, earlier.filter(|_| !lacks_status));
        }
    }
}

/// Returns the accepted and the rejected requests per second.
fn rates(timeline: &Timeline, load: &Load, steps: &Range<usize>) -> [f64; 2] {
    let rejected = total(&load.rejected, steps);
    [total(&load.count, steps) - rejected, rejected].map(|count| ratio(count, timeline.seconds_of(steps)))
}

/// Classifies the 4xx responses of `load` in each episode in which their share rose. They are added to
/// `failed` if successful requests were lost at the same time. Otherwise those above the usual traffic move
/// from `count` to `strays`. `earlier` has the accepted and rejected requests per second on an earlier day,
/// for rejections that began before the data.
fn divide(timeline: &Timeline, unit: f64, load: &mut Load, earlier: Option<[f64; 2]>) {
    let test = Test::new(Noise::Binomial, &load.rejected, &load.count, REJECTIONS_FACTOR, timeline);
    let first = first_step(&load.count);
    let mut failed = timeline.zeros();
    let with_usual = |steps: Range<usize>| {
        let before = steps.start.saturating_sub(timeline.steps_in(USUAL_SECONDS)).max(first)..steps.start;
        (steps, rates(timeline, load, &before))
    };
    let mut times =
        Vec::from_iter(Test { unit, ..test }.episodes().into_iter().map(|one| with_usual(one.steps)));
    let [accepted, rejected] = rates(timeline, load, &timeline.present());
    if times.is_empty() && rejected > accepted {
        times.extend(
            earlier
                .filter(|usual| REJECTIONS_FACTOR * usual[1] < usual[0])
                .map(|usual| (first..timeline.steps, usual)),
        );
    }
    load.strays = timeline.zeros();
    for (steps, usual) in times {
        let [accepted, rejected] = rates(timeline, load, &steps);
        let lost = usual[0] - accepted;
        // The loss must be large, be at least half matched by additional rejections, and exceed Poisson
        // noise.
        let is_failure = lost >= LOST_SHARE_MIN * usual[0]
            && 2.0 * (rejected - usual[1]) >= lost
            && lost * lost * timeline.seconds_of(&steps) > 2.0 * SIGNIFICANCE_STRONG * unit * usual[0];
        for step in steps {
            let count = load.rejected[step].min(load.count[step] - load.failed[step]).max(0.0);
            if is_failure {
                failed[step] = count;
            } else {
                load.strays[step] = count.min(load.count[step] - usual[0] * timeline.step_seconds).max(0.0);
                load.count[step] -= load.strays[step];
            }
        }
    }
    Timeline::add(&mut load.failed, &failed);
    load.rejected = failed;
}
