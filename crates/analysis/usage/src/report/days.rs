//! Reads the days of a report, newest first. If time is too short to read them all, it samples: each day that
//! is read is weighted to cover the skipped days before it.
//!
//! For example, if 20 days remain and there is time for 5, the next day counts for 4 days.

use super::tally::Tally;
use base::Result;
use base::unit::DAY_NS;
use model::TimeRange;
use std::time::Duration;
use tokio::time::Instant;

/// Adds the streams of `range` to `tally`, in about half of `query_timeout`.
pub async fn read(mut tally: Tally, range: TimeRange, warnings: &mut Vec<String>) -> Result<Tally> {
    let source = tally.source.clone();
    let began = Instant::now();
    let days = (range.length_ns() + DAY_NS - 1) / DAY_NS;
    let mut done = 0;
    let mut read = 0;
    let mut slice_ns = DAY_NS;
    while done < days {
        let end_ns = range.end_ns - done * DAY_NS;
        let day = TimeRange::new((end_ns - DAY_NS).max(range.start_ns), end_ns);
        let weight = match source.limits.query_timeout.duration() {
            timeout if timeout.is_zero() || read == 0 => 1,
            timeout => {
                weight(days - done, began.elapsed() / read, (timeout / 2).saturating_sub(began.elapsed()))
            }
        };
        tally.begin_day(weight);
        tally = source.fold(day, &mut slice_ns, tally, Tally::add).await?;
        (done, read) = (done + weight, read + 1);
    }
    if i64::from(read) < days {
        warnings.push(format!(
            "There was time to read only {read} of {days} days, so the volumes of the others are estimates. \
             Streams and series that had data only on those days are missing, and so are their reads."
        ));
    }
    if tally.has_forgotten_series {
        warnings.push(
            "There are too many series to track, so a series with a gap of a day may be counted twice."
                .to_owned(),
        );
    }
    Ok(tally)
}

/// Number of days that the next day must represent, if reading a day takes `day_time` and `days` remain to be read within `time`.
fn weight(days: i64, day_time: Duration, time: Duration) -> i64 {
    let affordable = time.as_nanos() / day_time.as_nanos().max(1);
    let affordable = i64::try_from(affordable).unwrap_or(days).clamp(1, days);
    (days + affordable - 1) / affordable
}
