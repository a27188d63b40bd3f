//! Log lines that came with each request of an operation, and have stopped. The code after a caught exception shows this way.

use crate::change::{Episode, Noise, Test};
use crate::observations::{Level, Message, Observations};
use crate::report::{Kind, Unit};
use crate::symptom::{Symptom, chart};
use crate::system::{Node, System};
use crate::timeline::{first_step, largest, ratio, ratios, total};
use crate::wording::{counted, quote, window};

/// Lines that a pattern needs in the first half of its time.
const LINES_MIN: f64 = 30.0;
/// Largest share of steps' counts by which lines and requests may differ. Requests near the end of a step log in the next.
const MISMATCH_MAX: f64 = 0.15;
const FALL_FACTOR: f64 = 0.25;

pub fn detect(system: &System<'_>, observations: &Observations, symptoms: &mut Vec<Symptom>) {
    let timeline = &system.timeline;
    for message in observations.messages.iter().filter(|message| message.level == Level::Info) {
        let Some(node) = system.node_id(&message.service) else { continue };
        let lines = timeline.counts(&message.count);
        let Some(mut requests) = matching_requests(&system.nodes[node], &lines).map(<[f64]>::to_vec) else {
            continue;
        };
        requests[timeline.settled..].fill(0.0);
        for episode in Test::new(Noise::Poisson, &lines, &requests, FALL_FACTOR, timeline).episodes() {
            // A new version may word its logs differently, and a service whose logs all stop is silent.
            let times =
                timeline.start_ms(episode.steps.start) - 900_000..timeline.start_ms(episode.steps.start + 2);
            let mut own = observations.deployments.iter().filter(|one| one.service == message.service);
            let is_deployed = own.any(|one| times.contains(&(one.at_ns / 1_000_000)));
            if !is_deployed && episode.during(&system.nodes[node].lines) > episode.during(&lines) {
                symptoms.push(describe(system, node, message, [&lines, &requests], episode));
            }
        }
    }
}

/// The requests of the service or of an operation whose counts were at first those of the lines.
fn matching_requests<'a>(node: &'a Node, lines: &[f64]) -> Option<&'a [f64]> {
    let first = first_step(lines);
    let early = first..first + (lines.len() - first) / 2;
    let count = Some(total(lines, &early)).filter(|count| *count >= LINES_MIN && node.is_instrumented())?;
    let loads = [&node.requests].into_iter().chain(node.operations.iter().map(|(_, load)| load));
    let mismatch =
        |requests: &[f64]| early.clone().map(|step| (lines[step] - requests[step]).abs()).sum::<f64>();
    let (requests, fit) = largest(loads.map(|load| (&load.count[..], -mismatch(&load.count))))?;
    (-fit <= MISMATCH_MAX * count).then_some(requests)
}

fn describe(
    system: &System<'_>,
    node: usize,
    message: &Message,
    [lines, requests]: [&[f64]; 2],
    episode: Episode,
) -> Symptom {
    let (timeline, quoted) = (&system.timeline, quote(&message.text));
    let (usual, share) = episode.levels(lines, requests);
    let text = format!(
        "{} logged {quoted} {} for {} {}, though it used to for each",
        message.service,
        counted(episode.during(lines), "time"),
        counted(episode.during(requests), "request"),
        window(timeline, &episode.steps)
    );
    let chart = chart(
        timeline,
        format!("{quoted} for each request"),
        Unit::Number,
        ratios(lines, requests),
        Some(usual),
    );
    Symptom {
        is_harmful: !episode.is_recurring && episode.steps.len() > 1,
        severity: (1.0 - ratio(share, usual)) / 2.0,
        events: -episode.excess(lines, requests),
        query: message.query.clone(),
        ..Symptom::new(node, Kind::MissingOperation, episode, text, chart)
    }
}
