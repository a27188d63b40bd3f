//! Measures the pauses between the matches of a selector. They determine how long a silence must last to be
//! significant.

use super::reader::{Reader, parts};
use base::Result;
use base::unit::{HOUR_NS, MINUTE_NS};
use model::TimeRange;
use query::join::Language;

/// Longest usual pause of a selector that matches steadily.
pub(super) const PAUSE_NS_MAX: i64 = 15 * MINUTE_NS;

/// Maximum number of pauses per day that are treated as restarts or outages, and their maximum length. A
/// nightly pause is longer.
const OUTAGES_MAX: usize = 2;
const OUTAGE_NS_MAX: i64 = 2 * HOUR_NS;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Pauses {
    pub longest_ns: i64,
    /// The longest pause besides the outages.
    pub usual_ns: i64,
}

impl Pauses {
    /// Measures the pauses of `query` in the `length_ns` before `last_ns`; `None` if it did not match
    /// steadily for all that time.
    ///
    /// The time is scanned backwards, and the three longest pauses are kept. The two longest count as
    /// outages, and the third is the usual pause.
    pub async fn read(
        reader: Reader<'_>,
        query: &(Language, String),
        last_ns: i64,
        length_ns: i64,
    ) -> Result<Option<Self>> {
        let mut longest_ns = vec![0; OUTAGES_MAX + 1];
        let mut later_ns = last_ns;
        let start_ns = last_ns - length_ns;
        for part in parts(TimeRange::new(start_ns, last_ns)) {
            for ts_ns in reader.active_times_ns(query, part).await?.into_iter().rev() {
                longest_ns.push(std::mem::replace(&mut later_ns, ts_ns) - ts_ns);
            }
            longest_ns.sort_unstable_by(|a, b| b.cmp(a));
            longest_ns.truncate(OUTAGES_MAX + 1);
            if longest_ns[0].max(later_ns - part.start_ns) > OUTAGE_NS_MAX
                || longest_ns[OUTAGES_MAX] > PAUSE_NS_MAX
            {
                return Ok(None);
            }
        }
        // A pause at the start of the examined day is at the same time of day as the current silence, so it counts as usual and
        // not as an outage.
        let first_ns = later_ns - start_ns;
        let pauses =
            Self { longest_ns: longest_ns[0].max(first_ns), usual_ns: longest_ns[OUTAGES_MAX].max(first_ns) };
        Ok(Some(pauses))
    }
}
