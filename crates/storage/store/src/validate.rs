//! Checks of the settings that a store reads.

use base::unit::{DAY_NS, Period};
use base::{Error, Result};
use config::Config;

/// Longer periods are surely mistakes in the unit.
const PERIOD_MAX: Period = Period(365 * DAY_NS);

/// Checks the settings that would keep a store from working.
///
/// # Errors
/// [`base::ErrorKind::Invalid`], naming key and value.
pub fn validate(config: &Config) -> Result<()> {
    let periods = [
        ("ingester.max_chunk_age", config.ingester.max_chunk_age),
        ("ingester.chunk_idle_period", config.ingester.chunk_idle_period),
    ];
    for (key, period) in periods {
        if period.ns() <= 0 || period > PERIOD_MAX {
            return Err(Error::invalid(format!(
                "{key} is {period}; it must be more than 0 and at most a year"
            )));
        }
    }
    wal_sync(config).map(drop)
}

/// Parses the setting that says when the write-ahead log is synced.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for an unknown value of `trefoil.wal_sync`.
pub fn wal_sync(config: &Config) -> Result<wal::Sync> {
    match config.trefoil.wal_sync.as_str() {
        "always" => Ok(wal::Sync::Always),
        "interval" => Ok(wal::Sync::Interval(config.trefoil.wal_sync_interval.duration())),
        "off" => Ok(wal::Sync::Off),
        other => {
            Err(Error::invalid(format!("trefoil.wal_sync is {other:?}; it must be always, interval or off")))
        }
    }
}
