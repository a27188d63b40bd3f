//! Adaptive scraping: scrapes idle targets less often and busy targets more often, and omits samples that only repeat the previous value.
//!
//! A scrape fetches all series of a target, so the interval is chosen per target, while samples are omitted per series. Three rules keep
//! queries correct:
//!
//! - Every series has a sample at least once per `max_interval`, so it never drops out of an instant query.
//! - Before a change, the last omitted sample is written. So the change falls between the same two timestamps as without adaptive
//!   scraping, and the newest sample at any time has the same value.
//! - The series of a histogram or summary are written together, so that `rate` treats them all alike.

use base::unit::{MINUTE_NS, MS_NS, Period, SECOND_NS};
use base::{Error, Result};
use config::scrape::AdaptiveScrapeConfig;
use foldhash::fast::RandomState;
use hashbrown::{HashMap, HashSet};
use model::go_regex::GoRegex;
use model::sample::{Sample, is_stale};
use model::{Batch, BatchBuilder, LabelsRef, RowRef};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Upper limit for `max_interval`. Queries look back five minutes, so with this limit they tolerate one lost sample.
const INTERVAL_MAX: Period = Period(2 * MINUTE_NS);
/// Number of consecutive scrapes that must show the same activity before the interval moves further away from `scrape_interval`.
const STEADY_SCRAPES: u32 = 3;

/// Checked settings.
#[derive(Debug)]
pub struct AdaptiveSettings {
    pub config: AdaptiveScrapeConfig,
    keeps_all: GoRegex,
    ignores_changes: GoRegex,
}

impl AdaptiveSettings {
    /// Checks `config`; `None` if it is turned off.
    pub fn new(config: &AdaptiveScrapeConfig) -> Result<Option<Self>> {
        let AdaptiveScrapeConfig { max_interval: max, min_interval: min, .. } = *config;
        if !config.enabled {
            return Ok(None);
        }
        if max.0 <= 0 || max > INTERVAL_MAX {
            return Err(Error::invalid(format!(
                "adaptive_scrape.max_interval is {max}; use at most {INTERVAL_MAX}, or series drop out of queries after a lost sample"
            )));
        }
        if min.0 != 0 && !(SECOND_NS..=max.0).contains(&min.0) {
            return Err(Error::invalid(format!(
                "adaptive_scrape.min_interval is {min}; use 0, or 1s to max_interval ({max})"
            )));
        }
        let regex = |key: &str, text: &str| {
            GoRegex::anchored(text).map_err(|error| Error::invalid(format!("adaptive_scrape.{key}: {error}")))
        };
        Ok(Some(Self {
            config: config.clone(),
            keeps_all: regex("keep_all_samples", &config.keep_all_samples)?,
            ignores_changes: regex("ignore_changes", &config.ignore_changes)?,
        }))
    }
}

/// The adaptive scraping state of one target.
#[derive(Default)]
pub struct Adaptation {
    /// Series of the last scrape by the hash of their labels.
    series: HashMap<u64, LastSample, RandomState>,
    /// Time until the next scrape; `None` for `scrape_interval`.
    interval: Option<Period>,
    /// Activity of the last scrapes, and how many in a row had it.
    streak: (Activity, u32),
    /// Planned time of the last scrape whose samples were all written.
    complete_ns: i64,
}

struct LastSample {
    /// Hash of the value.
    value: u64,
    /// Hash that all series of one histogram or summary share. Any other series is a family of its own.
    family: u64,
    keeps_all: bool,
    ignores_changes: bool,
    /// Time and value of the sample if it was left out.
    left_out: Option<(i64, f64)>,
}

/// How many of a target's series have changed since the previous scrape: none, up to half, or more than half.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Activity {
    Nothing,
    #[default]
    Some,
    Most,
}

/// Times of a scrape.
#[derive(Clone, Copy)]
pub struct ScrapeMoment {
    /// Time at which it should have begun.
    pub scheduled_ns: i64,
    /// Time of its samples.
    pub ts_ms: i64,
    /// `scrape_interval` of the target.
    pub usual: Period,
}

impl Adaptation {
    /// Time until the next scrape of a target with the interval `usual`.
    pub fn interval(&self, usual: Period) -> Period {
        self.interval.unwrap_or(usual)
    }

    /// Adds the samples of the successful scrape `scraped` that must be stored to `out`, and chooses the time
    /// until the next scrape. Returns the number of added rows.
    pub fn thin(
        &mut self,
        settings: &AdaptiveSettings,
        scraped: &Batch,
        moment: ScrapeMoment,
        out: &mut BatchBuilder,
    ) -> u64 {
        let (written, activity) = self.compare(settings, scraped, moment.ts_ms);
        self.change_pace(&settings.config, activity, moment.usual);
        let next_ns = moment.scheduled_ns + self.interval(moment.usual).0;
        // Write all samples now if waiting for the next scrape would leave a gap longer than `max_interval`,
        // or if the clock was set back.
        let is_complete = !(0..=settings.config.max_interval.0).contains(&(next_ns - self.complete_ns));
        if is_complete {
            self.complete_ns = moment.scheduled_ns;
        }
        let mut rows = 0;
        for stream in scraped.streams() {
            let Some(last) = self.series.get_mut(&xxh3_64(stream.labels.bytes())) else { continue };
            let has_news = written.contains(&last.family);
            let left_out = last.left_out.take();
            if !has_news && !is_complete {
                last.left_out = plain_value(stream.rows(), moment.ts_ms).map(|value| (moment.ts_ms, value));
                continue;
            }
            // The family has changed, so write the last omitted sample before the new one.
            if let Some((ts_ms, value)) = left_out.filter(|_| has_news) {
                let body = model::sample::float_body(value);
                out.add_row(RowRef { ts_ns: ts_ms * MS_NS, body: &body, metadata: LabelsRef::EMPTY });
                rows += 1;
            }
            for row in stream.rows() {
                out.add_row(row);
                rows += 1;
            }
            out.end_stream(stream.labels);
        }
        rows
    }

    /// Remembers the values of a scrape. Returns the families that must be written, and how much has changed.
    fn compare(
        &mut self,
        settings: &AdaptiveSettings,
        scraped: &Batch,
        ts_ms: i64,
    ) -> (HashSet<u64, RandomState>, Activity) {
        let mut known = std::mem::take(&mut self.series);
        self.series.reserve(known.len());
        let mut written = HashSet::default();
        let mut counted = 0;
        let mut changed = 0;
        for stream in scraped.streams() {
            let key = xxh3_64(stream.labels.bytes());
            let value = stream.rows().next().map_or(0, |row| xxh3_64(row.body));
            let old = known.remove(&key);
            let has_changed = old.as_ref().is_none_or(|old| old.value != value);
            let last =
                LastSample { value, ..old.unwrap_or_else(|| LastSample::new(settings, stream.labels)) };
            if has_changed || last.keeps_all || plain_value(stream.rows(), ts_ms).is_none() {
                written.insert(last.family);
            }
            if !last.ignores_changes {
                (counted, changed) = (counted + 1, changed + usize::from(has_changed));
            }
            self.series.insert(key, last);
        }
        let activity = match changed {
            // A target that has only ignored series does not count as idle.
            0 if counted > 0 => Activity::Nothing,
            _ if changed * 2 > counted => Activity::Most,
            _ => Activity::Some,
        };
        (written, activity)
    }

    /// Chooses the next interval. After every `STEADY_SCRAPES` scrapes in a row without changes it doubles,
    /// up to `max_interval`. After as many in which most series changed it halves, down to `min_interval`. A
    /// change of activity resets it to `usual`.
    fn change_pace(&mut self, config: &AdaptiveScrapeConfig, activity: Activity, usual: Period) {
        let count = if self.streak.0 == activity { self.streak.1 + 1 } else { 1 };
        self.streak = (activity, count % STEADY_SCRAPES);
        let factor = if count == STEADY_SCRAPES { 2 } else { 1 };
        let now = self.interval(usual).0;
        let slowest = config.max_interval.0.max(usual.0);
        let fastest = if config.min_interval.0 > 0 { config.min_interval.0.min(usual.0) } else { usual.0 };
        self.interval = Some(Period(match activity {
            Activity::Nothing => now.saturating_mul(factor).clamp(usual.0, slowest),
            Activity::Some => usual.0,
            Activity::Most => (now / factor / MS_NS * MS_NS).clamp(fastest, usual.0),
        }));
    }
}

impl LastSample {
    fn new(settings: &AdaptiveSettings, labels: LabelsRef<'_>) -> Self {
        let name = labels.get("__name__").unwrap_or_default();
        let stem =
            ["_bucket", "_sum", "_count"].iter().find_map(|end| name.strip_suffix(end)).unwrap_or(name);
        let shared = labels.filtered(|name, _| ![&b"__name__"[..], b"le", b"quantile"].contains(&name));
        Self {
            value: 0,
            family: xxh3_64_with_seed(shared.bytes(), xxh3_64(stem.as_bytes())),
            keeps_all: settings.keeps_all.is_match(name.as_bytes()),
            ignores_changes: settings.ignores_changes.is_match(name.as_bytes()),
            left_out: None,
        }
    }
}

/// The value of a series if it can be left out: a number at the time of the scrape, without exemplars.
fn plain_value<'r>(mut rows: impl Iterator<Item = RowRef<'r>>, ts_ms: i64) -> Option<f64> {
    let row = rows.next().filter(|row| row.ts_ns == ts_ms * MS_NS)?;
    match Sample::decode(row.body)? {
        Sample::Float(value) if !is_stale(value) && rows.next().is_none() => Some(value),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
