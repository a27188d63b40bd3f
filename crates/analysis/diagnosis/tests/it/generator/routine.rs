//! Things that look bad and happen each day: a corner that is always broken, a quiet service, scanners, and a job that fills a host.

use super::random::Random;
use super::recording::{Line, Recording, time_ns};
use super::system::System;
use super::telemetry::Shape;
use super::{END, RANGE_START};
use diagnosis::Observations;
use diagnosis::observations::{Level, Source, Span, SpanKind};
use std::ops::Range;
use std::sync::Arc;

const DAY_NS: i64 = 86_400_000_000_000;
/// The data of the day before ends this much later in the day than today's.
const LEAD_SECONDS: f64 = 600.0;

/// The routine of a system.
pub struct Routine {
    /// Requests a second of the broken service, their failed share, and whether they are counted.
    broken: Option<(f64, f64, bool)>,
    /// The node and the time of a nightly job.
    pub job: Option<(usize, Range<f64>)>,
}

impl Routine {
    pub fn new(system: &System, random: &mut Random) -> Self {
        let is_counted = random.chance(if system.telemetry.shape == Shape::Logs { 0.5 } else { 0.85 });
        let broken =
            (system.rate_at(END) * random.magnitude(0.01, 0.15), random.between(0.4, 1.3), is_counted);
        let start = random.between(RANGE_START, END);
        let job = (random.below(system.nodes), start..start + random.between(600.0, 1200.0));
        Self { broken: random.chance(0.4).then_some(broken), job: random.chance(0.3).then_some(job) }
    }

    /// Records today's routine, with the events that do not repeat.
    pub fn record(&self, system: &System, recording: &mut Recording, random: &mut Random) {
        self.record_daily(recording, 0.0, random);
        if random.chance(0.5) {
            let sender = recording.sender("certificate-agent");
            let mut time = random.between(0.0, END);
            for _ in 0..=random.below(4) {
                recording.say(sender, time, Level::Error, "renewal check failed, trying again");
                time += random.magnitude(1.0, 600.0);
            }
        }
        if random.chance(0.3) {
            record_scanner(system, recording, random);
        }
    }

    /// The part of the day before that the routine fills. Only a system with all its baseline is that old.
    pub fn day_before(&self, system: &System, random: &mut Random) -> Option<Observations> {
        if system.start > 0.0 {
            return None;
        }
        let mut recording = Recording::of_time(system, (RANGE_START, END), 60.0);
        let shift = random.between(-120.0, 120.0) - LEAD_SECONDS;
        self.record_daily(&mut recording, shift, random);
        let job = self.job.clone().map(|(node, time)| (node, time.start + shift..time.end + shift));
        super::measures::record_nodes(system, &[], job.as_ref(), &mut recording, random);
        let mut observations = recording.finish(system);
        let offset_ns = (LEAD_SECONDS * 1e9) as i64 - DAY_NS;
        observations.grid.start_ns += offset_ns;
        observations.spans.iter_mut().for_each(|span| span.start_ns += offset_ns);
        Some(observations)
    }

    fn record_daily(&self, recording: &mut Recording, shift: f64, random: &mut Random) {
        if let Some((per_second, failed_share, is_counted)) = self.broken {
            let sender = recording.sender("thumbnails");
            let source = Arc::new(Source { service: "thumbnails".into(), ..Source::default() });
            let mut time = random.wait(per_second);
            while time < END {
                let is_failed = random.chance(failed_share);
                let seconds = 0.4 * random.factor(0.8);
                recording.say(sender, time, Level::Info, "resizing an image");
                if is_failed {
                    recording.say(sender, time, Level::Error, "AccessDeniedException: the key is revoked");
                }
                if is_counted {
                    recording.count([sender, 0, 0], time, is_failed, seconds);
                }
                recording
                    .add_span(time, Span { is_failed, ..request(&source, "resize", time, seconds, random) });
                time += random.wait(per_second);
            }
        }
        if let Some((_, time)) = &self.job {
            let sender = recording.sender("reindex");
            for second in (time.start as usize..time.end as usize).step_by(5) {
                recording.say(sender, second as f64 + shift, Level::Info, "indexed a batch");
            }
        }
    }
}

fn request(source: &Arc<Source>, name: &str, time: f64, seconds: f64, random: &mut Random) -> Span {
    Span {
        trace_id: random.bits().into(),
        span_id: 1,
        source: source.clone(),
        name: name.into(),
        kind: SpanKind::Server,
        start_ns: time_ns(time),
        duration_ns: (seconds * 1e9) as i64,
        ..Span::default()
    }
}

/// Somebody asks the entry for hundreds of files that it does not have.
fn record_scanner(system: &System, recording: &mut Recording, random: &mut Random) {
    let entry = &system.services[0];
    let start = random.between(RANGE_START, END);
    let seconds = random.magnitude(30.0, 400.0);
    let line = Line {
        text: "open() failed (2: No such file or directory)",
        is_client_error: true,
        ..Line::default()
    };
    for _ in 0..random.magnitude(100.0, 600.0) as usize {
        let time = start + seconds * random.unit();
        let pod = entry.pod_at(random.below(entry.replicas.len()), time);
        recording.log([0, pod.number], time, line);
        if entry.habits.counts_requests {
            recording.count([0, pod.number, 0], time, false, 0.001);
        }
        recording.add_span(time, request(&pod.source, "GET", time, 0.001, random));
    }
}
