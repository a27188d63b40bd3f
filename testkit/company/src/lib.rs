//! Generates the metrics, logs and traces of the reference company, at any scale. docs/internals/design/testing.md#the-reference-company describes it.
//!
//! Every row is a function of the seed, the scale and its time, so a test can ask what was pushed without keeping it.
//! Times are Unix seconds unless their names say otherwise.

mod families;
mod lines;
mod push;
mod samples;
mod scale;
mod spans;
mod topology;

pub use lines::Line;
pub use push::{Push, Sender};
pub use scale::{Resolution, Scale};
pub use spans::Trace;
pub use topology::{Pod, SERVICES, connections, host_name, service_name};

use base::unit::SECOND_NS;
use families::Family;

pub const MINUTE_S: i64 = 60;
pub const HOUR_S: i64 = 3600;
pub const DAY_S: i64 = 86_400;

/// The company, with a history that ends at `end_s`.
pub struct Company {
    pub scale: Scale,
    pub end_s: i64,
    seed: u64,
    families: Vec<Family>,
}

/// A day in UTC. Each has its own pods, and its own release of every service.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Day {
    /// Number of days before the last one.
    pub age: i64,
    pub start_s: i64,
    /// The next midnight, or the end of the history.
    pub end_s: i64,
}

impl Company {
    pub fn new(scale: Scale, seed: u64, end_s: i64) -> Self {
        let mut families = families::all();
        families.retain(|family| family.is_essential || !scale.has_only_essential_metrics);
        Self { scale, end_s, seed, families }
    }

    /// The days that have rows, oldest first. A day without a scrape has no lines or spans either.
    pub fn days(&self) -> Vec<Day> {
        let days = (0..=self.scale.days).rev().map(|age| self.day(age));
        days.filter(|day| !self.scrape_times(*day).is_empty()).collect()
    }

    /// The requests with all rows of `day`. They may be sent in any order.
    pub fn history(&self, day: Day) -> impl Iterator<Item = Push> {
        let samples = self.sample_pushes(day, self.scrape_times(day), true);
        samples.chain(self.line_pushes(self.lines(day))).chain(self.span_pushes(self.traces(day)))
    }

    /// Requests that make everything active at `time_s`, after the history: a scrape of every target, a line of every stream, a
    /// request to every route, and then the failures. The server derives the span metrics. A tenth of the streams were replaced so
    /// recently that the old ones still count as active.
    pub fn present(&self, time_s: i64) -> impl Iterator<Item = Push> {
        let today = self.day(0);
        let replaced = self.line_of_every_stream(self.day(1), time_s).take(self.active_streams() / 10);
        self.sample_pushes(today, vec![time_s], false)
            .chain(self.line_pushes(replaced))
            .chain(self.line_pushes(self.line_of_every_stream(today, time_s)))
            .chain(self.span_pushes(self.trace_of_every_route(today, time_s, false)))
            .chain(self.span_pushes(self.trace_of_every_route(today, time_s, true)))
    }

    fn day(&self, age: i64) -> Day {
        let start_s = (self.end_s / DAY_S - age) * DAY_S;
        Day { age, start_s, end_s: self.end_s.min(start_s + DAY_S) }
    }

    /// The times of the samples of `day`. They are counted from the last midnight, so that the aligned steps of a chart meet them.
    pub fn scrape_times(&self, day: Day) -> Vec<i64> {
        let midnight_s = self.day(0).start_s;
        let seconds = day.start_s..=self.end_s.min(day.start_s + DAY_S - 1);
        let mut times = Vec::new();
        for Resolution { max_age_s, interval_s } in self.scale.resolutions.iter().copied() {
            let oldest_s = self.end_s.saturating_sub(max_age_s).max(*seconds.start());
            let first_s = oldest_s + (midnight_s - oldest_s).rem_euclid(interval_s);
            times.extend((first_s..=*seconds.end()).step_by(interval_s as usize));
        }
        times.sort_unstable();
        times.dedup();
        times
    }

    /// A random number that depends only on the seed and on `keys`.
    fn random(&self, keys: &[u64]) -> u64 {
        keys.iter().fold(self.seed, |state, key| mix(state ^ mix(*key)))
    }
}

impl Day {
    /// The numbers and times in nanoseconds of `count` events that are spread evenly over a whole day, as far as it has passed.
    fn spread(self, count: usize) -> impl Iterator<Item = (usize, i64)> {
        let distance_ns = DAY_S * SECOND_NS / count.max(1) as i64;
        let [start, end] = [self.start_s, self.end_s].map(|time_s| time_s * SECOND_NS);
        let events =
            (0..count).map(move |number| (number, start + number as i64 * distance_ns + distance_ns / 2));
        events.take_while(move |(_, time_ns)| *time_ns < end)
    }
}

/// The finalizer of SplitMix64.
fn mix(value: u64) -> u64 {
    let value = value.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let value = (value ^ value >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let value = (value ^ value >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ value >> 31
}

/// All texts that a pattern with `(a|b)` stands for.
pub fn expand(pattern: &str) -> Vec<String> {
    let parts = pattern.split_once('(').and_then(|(before, rest)| Some((before, rest.split_once(')')?)));
    let Some((before, (choices, after))) = parts else { return vec![pattern.to_owned()] };
    choices.split('|').flat_map(|choice| expand(&format!("{before}{choice}{after}"))).collect()
}

#[cfg(test)]
mod tests;
