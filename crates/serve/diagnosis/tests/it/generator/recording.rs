//! Collects what a simulated system sends, as the stores would hold it.

use super::fault::{Fault, FaultKind};
use super::random::Random;
use super::system::System;
use super::{END, RANGE_START};
use diagnosis::Observations;
use diagnosis::observations::{Deployment, Grid, Level, LogVolume, Measure, Message, Name, Span};
use std::collections::BTreeMap;

const GRID_START_NS: i64 = 1_800_000_000_000_000_000;

pub fn time_ns(time: f64) -> i64 {
    GRID_START_NS + (time * 1e9) as i64
}

pub struct Recording {
    pub step_seconds: f64,
    pub steps: usize,
    pub measures: Vec<Measure>,
    /// Messages in the queues: the consumer, and the times of publication and consumption.
    pub queued: Vec<(usize, f64, f64)>,
    /// Data from `start` until `end` arrives.
    start: f64,
    end: f64,
    unsettled_seconds: f64,
    spans: Vec<Span>,
    logs: BTreeMap<Name, LogVolume>,
    messages: BTreeMap<Name, Vec<Message>>,
}

impl Recording {
    pub fn new(system: &System, faults: &[Fault], random: &mut Random) -> Self {
        let step_seconds = random.pick(&[10.0, 15.0, 30.0, 30.0, 60.0]);
        let unsettled_seconds = random.pick(&[0.0, 30.0]);
        let silence = faults.iter().find(|fault| fault.kind == FaultKind::Silence);
        Self {
            step_seconds,
            steps: (END / step_seconds) as usize,
            measures: Vec::new(),
            queued: Vec::new(),
            start: system.start,
            end: silence.map_or(END - unsettled_seconds * random.unit(), Fault::start),
            unsettled_seconds,
            spans: Vec::new(),
            logs: BTreeMap::new(),
            messages: BTreeMap::new(),
        }
    }

    /// The step of data that is sent at `time`; `None` if it does not arrive.
    pub fn step_of(&self, time: f64) -> Option<usize> {
        (self.start..self.end).contains(&time).then(|| (time / self.step_seconds) as usize)
    }

    /// Takes a span that is sent at `time`.
    pub fn add_span(&mut self, time: f64, span: Span) {
        if self.step_of(time).is_some() {
            self.spans.push(span);
        }
    }

    /// Takes a log line. `trace_id` is 0 outside of requests.
    pub fn log(&mut self, service: &Name, time: f64, level: Level, text: &str, trace_id: u128) {
        let Some(step) = self.step_of(time) else { return };
        let zeros = || vec![0.0; self.steps];
        let new_volume = || LogVolume { service: service.clone(), lines: zeros(), errors: zeros() };
        let volume = self.logs.entry(service.clone()).or_insert_with(new_volume);
        volume.lines[step] += 1.0;
        volume.errors[step] += f64::from(level == Level::Error);
        let messages = self.messages.entry(service.clone()).or_default();
        let index = messages.iter().position(|message| message.text == text).unwrap_or_else(|| {
            let is_exception = text.split(':').next().is_some_and(|head| head.ends_with("Exception"));
            let (service, text) = (service.clone(), text.to_owned());
            messages.push(Message {
                service,
                level,
                is_exception,
                text,
                count: zeros(),
                ..Message::default()
            });
            messages.len() - 1
        });
        let message = &mut messages[index];
        message.count[step] += 1.0;
        if trace_id != 0 && message.trace_ids.len() < 10 {
            message.trace_ids.push(trace_id);
        }
    }

    pub fn finish(self, system: &System) -> Observations {
        let deployments = system.services.iter().filter_map(|service| {
            let time = service.deployed_at.filter(|time| self.step_of(*time).is_some())?;
            let pods = &service.replicas[0];
            Some(Deployment {
                service: service.name.clone(),
                version: pods[1].source.version.clone(),
                previous: pods[0].source.version.clone(),
                at_ns: time_ns(time),
            })
        });
        Observations {
            grid: Grid {
                start_ns: GRID_START_NS,
                step_ns: (self.step_seconds * 1e9) as i64,
                steps: self.steps,
            },
            range_start_ns: time_ns(RANGE_START),
            unsettled_ns: (self.unsettled_seconds * 1e9) as i64,
            deployments: deployments.collect(),
            spans: self.spans,
            logs: self.logs.into_values().collect(),
            messages: self.messages.into_values().flatten().collect(),
            measures: self.measures,
            ..Observations::default()
        }
    }
}
