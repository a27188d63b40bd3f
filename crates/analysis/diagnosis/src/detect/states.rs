//! Detects targets that are down or unavailable, faults such as failed jobs, and events that are rare in a healthy system.

use super::measures::Workload;
use crate::change::{Episode, Noise, SIGNIFICANCE_STRONG, Test, runs_of};
use crate::observations::{Measure, MeasureKind};
use crate::report::{Kind, Unit};
use crate::symptom::{Standing, Symptom, chart};
use crate::system::{Node, Role};
use crate::thresholds::states::{
    EVENT_FACTOR, EVENT_INCIDENT_FACTOR, EVENT_SEVERITY, EVENT_SPREAD_SECONDS_MIN, EVENTS_MIN,
    FAULT_INCIDENT_SECONDS_MIN, FAULT_SECONDS_MIN, FAULT_SEVERITY, SCRAPE_DOWN_SECONDS_MIN, SCRAPE_SEVERITY,
    UNAVAILABLE_SECONDS_MIN, UNAVAILABLE_WEIGHT,
};
use crate::timeline::{quantile, total};
use crate::wording::{duration, number, window};
use std::ops::Range;

/// Returns the step ranges in which `holds` is true, where a step without a sample (NaN) keeps the state of
/// the previous sample. Each range ends with its last sample.
fn times_of(values: &[f64], holds: impl Fn(f64) -> bool) -> Vec<Range<usize>> {
    let mut is_held = false;
    let flag = |value: &f64| {
        is_held = if value.is_nan() { is_held } else { holds(*value) };
        is_held
    };
    let mut runs = runs_of(&values.iter().map(flag).collect::<Vec<bool>>());
    for steps in &mut runs {
        steps.end = steps.clone().rfind(|step| !values[*step].is_nan()).map_or(steps.end, |step| step + 1);
    }
    runs
}

impl Workload<'_> {
    /// Returns the first measure that has a non-zero count in `steps`.
    fn active_in(&self, steps: &Range<usize>) -> Option<&Measure> {
        self.measures
            .iter()
            .copied()
            .find(|one| total(&self.system.timeline.counts(&one.values), steps) > 0.0)
    }

    /// Adds a symptom for each time in which a scrape target was down or a service was unavailable. A short
    /// outage is reported only if it reaches the end of the data.
    pub fn outages(&self, symptoms: &mut Vec<Symptom>) {
        let timeline = &self.system.timeline;
        let name = self.system.name(self.node);
        for measure in &self.measures {
            let values = timeline.values(&measure.values);
            let is_scrape = measure.kind == MeasureKind::Up;
            for steps in times_of(&values, |value| value < 0.5) {
                let least = if is_scrape { SCRAPE_DOWN_SECONDS_MIN } else { UNAVAILABLE_SECONDS_MIN };
                let is_lasting = timeline.seconds_of(&steps) >= least;
                if !is_lasting && steps.end < timeline.settled {
                    continue;
                }
                let was_up = values[..steps.start].iter().any(|value| *value >= 0.5);
                let span = duration(timeline.seconds_of(&steps));
                let place = self.place(measure);
                let (mut text, title) = if is_scrape {
                    let target = &measure.instance;
                    (
                        format!("The scrape target {target} of {name} was down for {span}"),
                        format!("Scrapes of {target}"),
                    )
                } else if !measure.product.is_empty() && name.contains("exporter") {
                    let subject = format!("{} behind {name}{place}", measure.product);
                    (format!("{subject} was unavailable for {span}"), format!("Availability of {subject}"))
                } else {
                    (
                        format!("{name}{place} was unavailable for {span}"),
                        format!("Availability of {name}{place}"),
                    )
                };
                let chart = chart(timeline, title, Unit::Number, values.clone(), Some(1.0));
                let significance = SIGNIFICANCE_STRONG * if is_scrape { 1.0 } else { UNAVAILABLE_WEIGHT };
                let cause = self.silent_host(measure, &steps).unwrap_or(self.node);
                if cause != self.node {
                    text += &format!(", and no metrics arrived from its host {}", self.system.name(cause));
                }
                let episode = Episode { steps, significance, ..Episode::default() };
                symptoms.push(Symptom {
                    is_harmful: is_lasting && was_up,
                    is_old: !was_up,
                    is_indirect: is_scrape,
                    cause,
                    path: if cause == self.node { Vec::new() } else { vec![self.node] },
                    standing: if is_lasting { Standing::Down } else { Standing::Suspect },
                    severity: if is_scrape { SCRAPE_SEVERITY } else { 1.0 },
                    ..self.symptom(measure, Kind::Unreachable, episode, text, chart)
                });
            }
        }
    }

    /// Returns the host of a target if the whole host seems to be down: in the second half of the outage, it
    /// sent no metrics, and no service that runs only there handled requests.
    fn silent_host(&self, measure: &Measure, steps: &Range<usize>) -> Option<usize> {
        let host = self.system.nodes[self.node].processes.get(&measure.instance)?.places[0]?;
        let samples = self.host_samples.get(&host)?;
        let second_half = steps.start.midpoint(steps.end)..steps.end.saturating_sub(1);
        let is_silent = total(samples, &second_half) <= 0.0 && steps.len() > 3;
        let is_working_there =
            |node: &Node| node.runs_only_in(host) && total(&node.requests.count, &second_half) > 0.0;
        let had_samples = total(samples, &(0..steps.start)) > 0.0;
        (is_silent && had_samples && !self.system.nodes.iter().any(is_working_there)).then_some(host)
    }

    /// Compares the whole workload's fault count with the count at the start of the data. Single series
    /// cannot be compared, because a series often exists only while there is a fault.
    pub fn faults(&self, symptoms: &mut Vec<Symptom>) {
        let timeline = &self.system.timeline;
        let name = self.system.name(self.node);
        let counts = self.sums();
        let first = self.system.first_data.min(timeline.steps);
        let early = first..(first + timeline.steps_in(FAULT_SECONDS_MIN)).min(timeline.steps);
        let usual = quantile(&mut counts[early].to_vec(), 0.5).max(0.0);
        // Each range comes with a flag that says whether the faults are as old as the data.
        let mut times: Vec<_> =
            times_of(&counts, |count| count > usual).into_iter().map(|steps| (steps, false)).collect();
        if usual > 0.0 && counts[first..timeline.settled.max(first)].iter().all(|count| *count > 0.0) {
            times.push((first..timeline.steps, true));
        }
        for (steps, is_old) in times {
            let seconds = timeline.seconds_of(&steps);
            let Some(measure) = self.active_in(&steps).filter(|_| seconds >= FAULT_SECONDS_MIN) else {
                continue;
            };
            let peak = number(counts[steps.clone()].iter().copied().fold(0.0, f64::max));
            let comparison = if is_old {
                "for as long as there is data".to_owned()
            } else {
                format!("up from {}", number(usual))
            };
            let text = format!(
                "{name}: the number of {} reached {peak} {}, {comparison}",
                measure.title,
                window(timeline, &steps)
            );
            let chart = chart(
                timeline,
                format!("{} of {name}", measure.title),
                Unit::Number,
                counts.clone(),
                Some(usual),
            );
            let episode = Episode { steps, significance: 2.0 * SIGNIFICANCE_STRONG, ..Episode::default() };
            let is_harmful = !is_old && seconds >= FAULT_INCIDENT_SECONDS_MIN;
            symptoms.push(Symptom {
                is_harmful,
                is_indirect: true,
                is_old,
                standing: if is_harmful { Standing::Exhausted } else { Standing::Suspect },
                severity: FAULT_SEVERITY,
                ..self.symptom(measure, Kind::Errors, episode, text, chart)
            });
        }
    }

    pub fn events(&self, symptoms: &mut Vec<Symptom>) {
        let timeline = &self.system.timeline;
        let name = self.system.name(self.node);
        let counts = self.sums();
        let weights = timeline.ones(self.system.first_data..timeline.steps);
        for episode in Test::new(Noise::Poisson, &counts, &weights, EVENT_FACTOR, timeline).episodes() {
            let Some(measure) = self.active_in(&episode.steps) else { continue };
            let (usual, rate) = episode.rates(&counts);
            let events = episode.during(&counts);
            let text = format!(
                "{name}: {events:.0} {} {}, where {:.0} would be usual",
                measure.title,
                window(timeline, &episode.steps),
                usual * episode.steps.len() as f64
            );
            let values = counts.iter().map(|count| count / timeline.step_seconds).collect();
            let baseline = Some(usual / timeline.step_seconds);
            let chart =
                chart(timeline, format!("{} of {name}", measure.title), Unit::PerSecond, values, baseline);
            let is_database = self.system.nodes[self.node].role == Role::Database;
            symptoms.push(Symptom {
                is_harmful: rate >= EVENT_INCIDENT_FACTOR * usual
                    && events >= EVENTS_MIN
                    && timeline.seconds_of(&episode.steps) > EVENT_SPREAD_SECONDS_MIN
                    && !episode.is_recurring,
                standing: if is_database { Standing::Complaint } else { Standing::OwnError },
                severity: EVENT_SEVERITY,
                events,
                ..self.symptom(measure, Kind::NewErrors, episode, text, chart)
            });
        }
    }
}
