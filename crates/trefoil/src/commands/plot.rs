//! Draws time series as sparklines of block characters.

use base::unit::{DAY_NS, SECOND_NS};
use jiff::tz::TimeZone;

/// Heights of a value, lowest first.
const HEIGHTS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

/// Time axis of a plot.
#[derive(Clone, Copy, Debug)]
pub struct TimeAxis {
    /// First time, Unix nanoseconds.
    pub start_ns: i64,
    /// Last time.
    pub end_ns: i64,
    /// Time between two points. A longer time without a point is a gap.
    pub step_ns: i64,
    /// Width in characters.
    pub width: usize,
}

impl TimeAxis {
    /// Column of the time `ts_ns`.
    fn column(&self, ts_ns: i64) -> usize {
        let length = i128::from((self.end_ns - self.start_ns).max(1));
        let offset = i128::from((ts_ns - self.start_ns).clamp(0, self.end_ns - self.start_ns));
        ((offset * self.width as i128 / length) as usize).min(self.width.saturating_sub(1))
    }

    /// Draws `points`, which must be sorted by time. Each column shows its largest value, so that no peak is lost. The scale starts at 0,
    /// or at the smallest value if that is negative. Columns without a value stay blank.
    pub fn draw(&self, points: &[(i64, f64)]) -> String {
        let mut columns = vec![f64::NAN; self.width];
        for (ts_ns, value) in points.iter().filter(|(_, value)| !value.is_nan()) {
            // Each point fills the columns up to the next step.
            let last = self.column(ts_ns.saturating_add(self.step_ns).saturating_sub(1));
            for column in columns.iter_mut().take(last + 1).skip(self.column(*ts_ns)) {
                *column = column.max(*value);
            }
        }
        let finite = || points.iter().map(|(_, value)| *value).filter(|value| value.is_finite());
        let min = finite().fold(0.0, f64::min);
        let max = finite().fold(f64::MIN, f64::max);
        let height = |value: f64| {
            let share = if max > min { (value.clamp(min, max) - min) / (max - min) } else { 0.0 };
            HEIGHTS[((share * 7.0).round() as usize).min(7)]
        };
        columns.iter().map(|value| if value.is_nan() { ' ' } else { height(*value) }).collect()
    }

    /// The times of start, middle and end, above their columns.
    pub fn labels(&self, zone: &TimeZone) -> String {
        let format = match self.end_ns - self.start_ns {
            ..=DAY_NS if self.step_ns < 60 * SECOND_NS && self.end_ns - self.start_ns < 600 * SECOND_NS => {
                "%H:%M:%S"
            }
            ..=DAY_NS => "%H:%M",
            length if length < 300 * DAY_NS => "%m-%d %H:%M",
            _ => "%Y-%m-%d",
        };
        let label = |ts_ns: i64| {
            let time = jiff::Timestamp::from_nanosecond(i128::from(ts_ns)).unwrap_or_default();
            time.to_zoned_datetime(zone.clone()).strftime(format).to_string()
        };
        let start = label(self.start_ns);
        let end = label(self.end_ns);
        let middle = label(self.start_ns + (self.end_ns - self.start_ns) / 2);
        let free = self.width.saturating_sub(start.len() + middle.len() + end.len());
        if free < 4 {
            return format!("{start} to {end}");
        }
        format!("{start}{}{middle}{}{end}", " ".repeat(free / 2), " ".repeat(free - free / 2))
    }
}

#[cfg(test)]
mod tests;
