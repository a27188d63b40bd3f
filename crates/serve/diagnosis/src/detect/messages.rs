//! Exceptions and log patterns that are new or more frequent.

use crate::change::{Episode, Noise, Test};
use crate::observations::{Level, Message};
use crate::queries;
use crate::report::{Kind, Unit};
use crate::symptom::{Symptom, chart};
use crate::system::System;
use crate::timeline::{first_step, ratio};
use crate::wording::{counted, quote_line, window};

/// Least ratio of rates that is reported, and the least for an incident: known errors come and go with their clients.
const FACTOR: f64 = 3.0;
const INCIDENT_FACTOR: f64 = 10.0;
/// Errors for each request from which they count as an effect on requests.
const ERRORS_PER_REQUEST_MIN: f64 = 0.05;
/// Errors must be spread over this time to be an incident; one failure often writes many lines at once.
const SPREAD_SECONDS_MIN: f64 = 60.0;

pub fn detect(system: &System<'_>, messages: &[Message], symptoms: &mut Vec<Symptom>) {
    let start = symptoms.len();
    for message in messages.iter().filter(|message| message.level != Level::Info || message.is_exception) {
        let Some(node) = system.node_id(&message.service) else { continue };
        let counts = system.timeline.counts(&message.count);
        for episode in episodes(system, node, &counts) {
            let verb = if message.is_exception { "threw" } else { "logged" };
            let what =
                format!("{verb} {} {}", quote_line(&message.text), counted(episode.during(&counts), "time"));
            let mut symptom = describe(system, node, &what, &counts, episode);
            symptom.chart.title = format!("{} in {}", quote_line(&message.text), message.service);
            symptom.query = message.query.clone().or(symptom.query);
            symptom.trace_ids.clone_from(&message.trace_ids);
            if message.level != Level::Error {
                (symptom.is_harmful, symptom.severity) = (false, 0.0);
                symptom.episode.significance = symptom.episode.significance.sqrt();
            }
            symptoms.push(symptom);
        }
    }
    for (id, node) in system.services() {
        for episode in episodes(system, id, &node.error_lines) {
            let what = format!("logged {}", counted(episode.during(&node.error_lines), "error"));
            let symptom = describe(system, id, &what, &node.error_lines, episode);
            let is_quoted = |one: &Symptom| {
                one.node == id && one.overlaps(&symptom, 0) && 2.0 * one.events >= symptom.events
            };
            if !symptoms[start..].iter().any(is_quoted) {
                symptoms.push(symptom);
            }
        }
    }
}

/// The baseline begins with the service's first data: everything that a new service says is new.
fn episodes(system: &System<'_>, node: usize, counts: &[f64]) -> Vec<Episode> {
    let (node, timeline) = (&system.nodes[node], &system.timeline);
    let signals = [&node.lines, &node.requests.count].into_iter().filter(|series| !series.is_empty());
    let first = signals.map(|series| first_step(series)).min().unwrap_or(system.first_step());
    let weights = timeline.ones(first.min(first_step(counts))..timeline.steps);
    Test::new(Noise::Poisson, counts, &weights, FACTOR, timeline).episodes()
}

fn describe(system: &System<'_>, node: usize, what: &str, counts: &[f64], episode: Episode) -> Symptom {
    let (name, timeline) = (system.name(node), &system.timeline);
    let usual = episode.rates(counts).0;
    let comparison = match usual * episode.steps.len() as f64 {
        0.0 => "which is new".to_owned(),
        ..1.0 => "which used to be rare".to_owned(),
        count => format!("where {count:.0} would be usual"),
    };
    let text = format!("{name} {what} {}, {comparison}", window(timeline, &episode.steps));
    let values = counts.iter().map(|count| count / timeline.step_seconds).collect();
    let baseline = Some(usual / timeline.step_seconds);
    let chart = chart(timeline, format!("Error logs of {name}"), Unit::PerSecond, values, baseline);
    let events = episode.during(counts) - usual * episode.steps.len() as f64;
    let requests = episode.during(&system.nodes[node].requests.count);
    let share = ratio(
        events,
        if requests > 0.0 { requests } else { episode.during(&system.nodes[node].lines).max(events) },
    );
    let is_spread = timeline.seconds_of(&episode.steps) >= SPREAD_SECONDS_MIN && episode.steps.len() > 1;
    Symptom {
        is_harmful: is_spread
            && share >= ERRORS_PER_REQUEST_MIN
            && episode.rates(counts).1 >= INCIDENT_FACTOR * usual,
        severity: share.min(1.0).sqrt() / 2.0,
        events,
        query: Some(queries::error_lines(system, name)),
        ..Symptom::new(node, Kind::NewErrors, episode, text, chart)
    }
}
