//! Detects exceptions and log patterns that are new or more frequent, and crashes.
//!
//! `detect` first runs a change test on each pattern. It then tests each service's total of error lines, and
//! reports a rise there only if no single pattern already accounts for half of it. An info pattern counts
//! only if it has displaced the service's usual lines.

use super::measures::{longest_pause, loops, of_loop};
use crate::baseline::{Baseline, name_of};
use crate::change::{Episode, Noise, SIGNIFICANCE_STRONG, TRANSITION_STEPS_MAX, Test};
use crate::observations::{Level, Message};
use crate::queries;
use crate::report::{Kind, Unit};
use crate::signs::{is_dropped_connection, is_failed_call, is_failure};
use crate::symptom::{Standing, Symptom, chart};
use crate::system::{RELEASE_SECONDS, Role, System, is_slow_statement};
use crate::thresholds::messages::{
    DISPLACED_SHARE_MAX, ERRORS_PER_REQUEST_MIN, FACTOR, HARMFUL_CRASHES_MIN, INCIDENT_FACTOR,
    QUIET_ERROR_SHARE_MIN, SPREAD_SECONDS_MIN, STRAY_ERRORS_SHARE_MIN, UNMEASURED_ERRORS_MIN,
    UNMEASURED_ERRORS_PER_SECOND_MIN,
};
use crate::timeline::{Timeline, first_step, largest, ratio, total};
use crate::wording::{counted, quote_line, window};
use std::collections::BTreeMap;

pub fn detect(system: &System<'_>, baseline: &Baseline<'_>, symptoms: &mut Vec<Symptom>) {
    let start = symptoms.len();
    let mut client_errors: BTreeMap<usize, Vec<f64>> = BTreeMap::new();
    for (index, message) in system.observations.messages.iter().enumerate() {
        let is_problem = message.level != Level::Info || message.is_exception || message.is_crash;
        let Some(node) = system.node_id(&message.service) else { continue };
        let counts = system.timeline.counts(&message.count);
        // Skip an info pattern unless it makes up most of the service's lines in some step.
        let is_most = |(own, all): (&f64, &f64)| 2.0 * own > *all;
        if !is_problem && !counts.iter().zip(&system.nodes[node].lines).any(is_most) {
            continue;
        }
        if message.is_client_error && message.level == Level::Error {
            Timeline::add(client_errors.entry(node).or_insert_with(|| system.timeline.zeros()), &counts);
        }
        let found = if message.is_crash {
            crashes(system, node, message, &counts)
        } else {
            let mut episodes = episodes(system, node, &counts);
            episodes.retain(|episode| is_problem || displaces_usual_lines(system, node, &counts, episode));
            let describe = |episode| of_message(system, node, (index, message), &counts, episode);
            let mut found = Vec::from_iter(episodes.into_iter().map(describe));
            let present = system.timeline.present();
            let is_dominant = total(&counts, &present)
                > (1.0 - DISPLACED_SHARE_MAX) * total(&system.nodes[node].lines, &present);
            if found.is_empty() && (message.level == Level::Error || is_dominant && is_failure(&message.text))
            {
                found.extend(older_than_grid(system, baseline, (message, &counts), describe));
            }
            found
        };
        symptoms.extend(found.into_iter().map(|mut symptom| {
            let (text, _) = wording(message, &counts, &symptom.episode);
            symptom.chart.title = format!("{} in {}", quote_line(text), message.service);
            symptom
                .text
                .extend(message.writer.iter().map(|name| format!("; the lines came mainly from {name}")));
            let query = message.query.clone().or(symptom.query);
            let rows = message.query.as_ref().map(|_| symptom.episode.during(&counts));
            Symptom { message: Some(index), query, rows, trace_ids: message.trace_ids.clone(), ..symptom }
        }));
    }
    for (id, node) in system.services() {
        let mut errors = node.error_messages.clone();
        // Client errors are not the service's fault, so they are subtracted from its total.
        let excused = client_errors.get(&id).into_iter().flatten();
        errors.iter_mut().zip(excused).for_each(|(count, excused)| *count = (*count - excused).max(0.0));
        for episode in episodes(system, id, &errors) {
            let what = format!("logged {}", counted(episode.during(&errors), "error"));
            let symptom = describe(system, id, &what, &errors, episode);
            let is_quoted = |one: &Symptom| {
                one.node == id && one.overlaps(&symptom) && 2.0 * one.events >= symptom.events
            };
            if !symptoms[start..].iter().any(is_quoted) {
                symptoms.push(Symptom { rows: Some(symptom.episode.during(&node.error_lines)), ..symptom });
            }
        }
    }
}

/// Whether a pattern has displaced the lines that a service used to write in every minute. It does not count
/// after a deployment of the service, because a new version may reword its lines.
fn displaces_usual_lines(system: &System<'_>, node: usize, counts: &[f64], episode: &Episode) -> bool {
    let lines = &system.nodes[node].lines;
    let (own_before, own) = episode.rates(counts);
    let (usual, rate) = episode.rates(lines);
    let mut minutes = lines
        .get(system.first_of_logs..episode.steps.start)
        .unwrap_or_default()
        .rchunks_exact(system.timeline.steps_in(SPREAD_SECONDS_MIN));
    (rate - own).max(INCIDENT_FACTOR * own_before) < DISPLACED_SHARE_MAX * usual
        && 2.0 * own >= rate
        && !episode.is_recurring
        && minutes.all(|minute| minute.iter().any(|count| *count > 0.0))
        && system.deployments(episode.steps.start, RELEASE_SECONDS).all(|(id, _)| id != node)
}

/// Returns a symptom for an error that began before the grid but was rare on an earlier day. It is an incident only if the error was rare
/// on the most recent of the earlier days.
fn older_than_grid(
    system: &System<'_>,
    baseline: &Baseline<'_>,
    (message, counts): (&Message, &[f64]),
    describe: impl Fn(Episode) -> Symptom,
) -> Option<Symptom> {
    let timeline = &system.timeline;
    let steps = first_step(counts)..counts.len();
    let rate = |steps| ratio(total(counts, &steps), timeline.seconds_of(&steps));
    let rate = Some(rate(0..steps.end).min(rate(timeline.present())))
        .filter(|rate| *rate >= UNMEASURED_ERRORS_PER_SECOND_MIN)?;
    let (age, (day, _)) =
        baseline.rates_of(message).enumerate().find(|(_, old)| INCIDENT_FACTOR * old.1 <= rate)?;
    let symptom =
        Some(describe(Episode::against_earlier_day(steps, f64::MAX))).filter(|one| one.is_harmful)?;
    let text = format!("{} {}", symptom.text, name_of(system, day));
    Some(Symptom { text, is_harmful: age == 0, is_indirect: true, ..symptom })
}

/// The text that a message had most often in an episode, and the number of its lines with that text.
pub fn wording<'a>(message: &'a Message, counts: &[f64], episode: &Episode) -> (&'a str, f64) {
    let all = message.wordings.iter().map(|(text, own)| (text.as_str(), episode.during(own)));
    largest(all).unwrap_or((&message.text, episode.during(counts)))
}

fn of_message(
    system: &System<'_>,
    node: usize,
    (index, message): (usize, &Message),
    counts: &[f64],
    episode: Episode,
) -> Symptom {
    let verb = if message.is_exception { "threw" } else { "logged" };
    let (text, own) = wording(message, counts, &episode);
    let all = episode.during(counts);
    let what = match (quote_line(text), all - own) {
        (quoted, ..0.5) => format!("{verb} {quoted} {}", counted(all, "time")),
        (quoted, _) => format!("{verb} {} like {quoted}", counted(all, "message")),
    };
    let mut symptom = describe(system, node, &what, counts, episode);
    // A scanner's requests explain about the same number of errors, whatever the text of the errors.
    let strays = symptom.episode.during(&system.nodes[node].requests.strays);
    let is_stray = (STRAY_ERRORS_SHARE_MIN * symptom.events..symptom.events / STRAY_ERRORS_SHARE_MIN)
        .contains(&strays)
        && message.dependency.is_none();
    let role = system.nodes[node].role;
    let is_excused = message.is_client_error || is_stray;
    // Only a pattern that has displaced the usual lines gets here without being a warning or an error.
    symptom.is_indirect = message.level == Level::Info && !message.is_exception;
    let (usual, rate) = symptom.episode.rates(counts);
    let is_frequent =
        symptom.is_harmful || symptom.events >= UNMEASURED_ERRORS_MIN && rate >= INCIDENT_FACTOR * usual;
    let is_slow = is_slow_statement(message) && !system.nodes[node].is_instrumented();
    symptom.standing = match role {
        _ if is_excused => Standing::Unclear,
        Role::Database if is_dropped_connection(text) => Standing::Relayed,
        Role::Database | Role::Resolver => Standing::Complaint,
        _ if is_slow => Standing::Complaint,
        _ if system.blamed[index].is_some() || is_failed_call(text) => Standing::Relayed,
        _ if message.level == Level::Error && is_frequent && !is_vague(message) => Standing::OwnError,
        _ => Standing::Unclear,
    };
    if is_slow {
        symptom.kind = Kind::Latency;
    }
    if message.level != Level::Error && !symptom.is_indirect || is_excused {
        (symptom.is_harmful, symptom.severity) = (false, 0.0);
        symptom.episode.significance = symptom.episode.significance.sqrt();
    }
    symptom
}

/// Whether a message is short and only says that something has failed, such as "request failed".
fn is_vague(message: &Message) -> bool {
    !message.is_exception
        && message.text.split_whitespace().count() <= 3
        && message.text.to_ascii_lowercase().contains("fail")
}

/// Reports every crash, although a single event is not a significant change. A crash loop that reaches back to the start of the
/// data counts as old.
fn crashes(system: &System<'_>, node: usize, message: &Message, counts: &[f64]) -> Vec<Symptom> {
    let describe = |run: Vec<usize>| {
        let repeats = run.len() >= 3;
        let is_old = repeats && run[0] <= system.first_data + longest_pause(&run);
        // A crash at warning level is the kernel's report about an unknown process.
        let is_harmful = message.level != Level::Warning;
        let (verb, standing) =
            if is_harmful { ("crashed", Standing::Down) } else { ("reported a crash", Standing::Unclear) };
        let mut symptom = of_loop(system, node, (Kind::Restarts, verb), counts, run, repeats);
        symptom.text += &format!(" with {}", quote_line(wording(message, counts, &symptom.episode).0));
        symptom.episode.significance = SIGNIFICANCE_STRONG * (1.0 + symptom.events);
        Symptom { is_harmful, is_indirect: symptom.events < HARMFUL_CRASHES_MIN, is_old, standing, ..symptom }
    };
    loops(&system.timeline, counts).into_iter().map(describe).collect()
}

/// Returns the episodes in which `counts` rose. The baseline begins with the service's first data, because
/// everything that a new service logs is new. For a service that logs only when something is wrong, the
/// earlier silence counts as a baseline without errors.
fn episodes(system: &System<'_>, node: usize, counts: &[f64]) -> Vec<Episode> {
    let node = &system.nodes[node];
    let timeline = &system.timeline;
    let all = 0..timeline.steps;
    let signals = [&node.lines, &node.requests.count];
    let is_quiet = matches!(node.role, Role::Database | Role::Resolver)
        || total(&node.error_messages, &all).max(total(counts, &all))
            >= QUIET_ERROR_SHARE_MIN * total(&node.lines, &all)
            && !node.is_instrumented();
    let own = signals.into_iter().filter(|series| !series.is_empty()).map(|series| first_step(series)).min();
    let first = own.filter(|_| !is_quiet).unwrap_or(system.first_of_logs);
    let weights = timeline.ones(first.min(first_step(counts))..timeline.steps);
    Test::new(Noise::Poisson, counts, &weights, FACTOR, timeline).episodes()
}

/// Builds the symptom for a rise of log lines. `what` describes them, as in `logged 20 errors`. The rise is
/// harmful if it is steep, is spread over time, and is large relative to the service's requests, or to its
/// lines if it has no requests.
fn describe(system: &System<'_>, node: usize, what: &str, counts: &[f64], episode: Episode) -> Symptom {
    let name = system.name(node);
    let timeline = &system.timeline;
    let usual = episode.rates(counts).0;
    let earlier_steps = 0..episode.steps.start.saturating_sub(TRANSITION_STEPS_MAX);
    let comparison = match usual * episode.steps.len() as f64 {
        _ if episode.is_against_day_before() => "unlike at the same time".to_owned(),
        0.0 if total(counts, &earlier_steps) > 0.0 => "as in an earlier burst".to_owned(),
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
    let seconds = timeline.seconds_of(&episode.steps);
    let share = ratio(
        events,
        if requests > 0.0 { requests } else { episode.during(&system.nodes[node].lines).max(events) },
    );
    let is_spread = seconds >= SPREAD_SECONDS_MIN && episode.steps.len() > 1;
    let is_enough =
        requests > 0.0 || events >= UNMEASURED_ERRORS_MIN.max(UNMEASURED_ERRORS_PER_SECOND_MIN * seconds);
    Symptom {
        is_harmful: is_spread
            && is_enough
            && share >= ERRORS_PER_REQUEST_MIN
            && episode.rates(counts).1 >= INCIDENT_FACTOR * usual,
        severity: share.min(1.0).sqrt() / 2.0,
        events,
        query: Some(queries::error_lines(system, name)),
        ..Symptom::new(node, Kind::NewErrors, episode, text, chart)
    }
}
