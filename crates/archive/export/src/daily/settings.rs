//! Checks of `trefoil.daily_export`, and its destination.

use super::day::Day;
use base::metrics::Registry;
use base::unit::{ByteSize, DAY_NS, Period, SECOND_NS};
use base::{Error, Result};
use bucket::Bucket;
use config::Config;
use limits::Limits;
use model::{Signal, Tenant};

const SECTION: &str = "trefoil.daily_export";

/// Checked settings of the daily export.
pub struct Settings {
    pub(super) tenants: Vec<Tenant>,
    pub(super) signals: Vec<Signal>,
    pub(super) first_day: Option<Day>,
    pub(super) delay: Period,
    pub(super) check_interval: Period,
}

fn invalid(key: &str, text: impl std::fmt::Display) -> Error {
    Error::invalid(format!("{SECTION}.{key}: {text}"))
}

impl Settings {
    /// Checks the settings. Returns `None` if the export is off.
    ///
    /// # Errors
    /// A setting cannot be honoured.
    pub fn new(config: &Config) -> Result<Option<Self>> {
        let export = &config.trefoil.daily_export;
        if !export.enabled {
            return Ok(None);
        }
        let places = [
            &export.directory,
            &export.s3.bucketnames,
            &export.azure.container_name,
            &export.gcs.bucket_name,
        ];
        if places.iter().filter(|place| !place.is_empty()).count() != 1 {
            return Err(invalid(
                "enabled",
                "set exactly one of directory, s3.bucketnames, azure.container_name and gcs.bucket_name",
            ));
        }
        if let Some(name) =
            export.signals.iter().find(|name| Signal::ALL.iter().all(|signal| signal.name() != *name))
        {
            return Err(invalid("signals", format!("{name:?} is unknown; use logs, metrics or traces")));
        }
        let is_exported = |signal: &Signal| {
            export.signals.is_empty() || export.signals.iter().any(|name| name == signal.name())
        };
        let signals: Vec<Signal> = Signal::ALL.into_iter().filter(is_exported).collect();
        let tenants =
            export.tenants.iter().map(|name| Tenant::new(name).map_err(|error| invalid("tenants", error)));
        let first_day = Day::parse(&export.from);
        if first_day.is_none() && !export.from.is_empty() {
            return Err(invalid("from", format!("{:?} is not a date such as 2026-03-01", export.from)));
        }
        let delay = export.delay;
        let check_interval = export.check_interval;
        let has_retention = config.compactor.retention_enabled;
        if check_interval.ns() < SECOND_NS {
            return Err(invalid("check_interval", format!("{check_interval} is too short; set at least 1s")));
        }
        if delay.ns() < 0 {
            return Err(invalid("delay", format!("{delay} is negative; set at least 0s")));
        }
        let age = Period(DAY_NS.saturating_add(delay.ns()).saturating_add(check_interval.ns()));
        for signal in signals.iter().filter(|_| has_retention) {
            let period = config.limits_config.retention(*signal);
            let name = signal.name();
            if !period.is_zero() && period.ns() < age.ns() {
                let fix = "raise the retention period, shorten the delay, or leave them out of signals";
                return Err(invalid(
                    "delay",
                    format!(
                        "{name} are exported at an age of up to {age}, but deleted after {period}; {fix}"
                    ),
                ));
            }
        }
        Ok(Some(Self { tenants: tenants.collect::<Result<_>>()?, signals, first_day, delay, check_interval }))
    }

    /// The shortest retention period of any rows of `signal`.
    fn shortest_retention(signal: Signal, limits: &Limits) -> Option<Period> {
        let periods = limits.stream_retention(signal).into_iter().map(|rule| rule.period);
        let periods = periods.chain([limits.retention(signal)]);
        periods.filter(|period| !period.is_zero()).min_by_key(|period| period.ns())
    }

    /// The age from which the store may have downsampled, aggregated or sampled rows of `signal`.
    fn earliest_reduction(signal: Signal, limits: &Limits) -> Option<Period> {
        let mut ages = Vec::new();
        match signal {
            Signal::Line => {}
            Signal::Sample => {
                ages.extend(limits.downsampling.iter().map(|rule| rule.after));
                ages.extend(limits.label_aggregation.iter().map(|rule| rule.after));
            }
            Signal::Span => ages.extend(Some(limits.trace_sampling_after).filter(|after| !after.is_zero())),
        }
        ages.into_iter().min_by_key(|age| age.ns())
    }

    /// The age from which the store may have removed or reduced rows of `signal` by a rule.
    pub(super) fn shortest_lifetime_ns(signal: Signal, limits: &Limits) -> Option<i64> {
        let ages = [Self::shortest_retention(signal, limits), Self::earliest_reduction(signal, limits)];
        ages.into_iter().flatten().map(|age| age.ns()).min()
    }

    /// The warning for the export of a day that began `age_ns` ago, if a rule by age may have changed its rows.
    pub(super) fn age_warning(signal: Signal, limits: &Limits, age_ns: i64) -> Option<String> {
        let has_passed = |period: &Period| age_ns > period.ns();
        if let Some(period) = Self::shortest_retention(signal, limits).filter(has_passed) {
            return Some(format!(
                "the day is older than a retention period of {period}, so some of its data may have been deleted"
            ));
        }
        let period = Self::earliest_reduction(signal, limits).filter(has_passed)?;
        Some(format!(
            "the day is older than {period}, so its data may have been downsampled, aggregated or sampled"
        ))
    }

    /// Opens the destination of `config` without sending a request. `storage` is the bucket of the server.
    ///
    /// # Errors
    /// The destination is invalid, or lies within `storage`, whose backups and moves would include it.
    pub fn open_destination(config: &Config, storage: &Bucket) -> Result<Bucket> {
        let export = config.trefoil.daily_export.clone();
        let mut own = Config::default();
        own.trefoil.cache_size = ByteSize(0);
        let place = &mut own.common.storage;
        (place.s3, place.azure, place.gcs) = (export.s3, export.azure, export.gcs);
        (place.filesystem.chunks_directory, place.object_store.storage_prefix) =
            (export.directory, export.prefix);
        // Its requests must not count in the metrics of the storage.
        let bucket = Bucket::open_unchecked(&own, &Registry::default()).map_err(|error| {
            Error::invalid(format!("{SECTION}: {}", error.to_string().replace("common.storage.", "")))
        })?;
        let folder =
            |bucket: &Bucket| Some(bucket.local_directory()?.canonicalize().ok()?.join(bucket.prefix()));
        let is_inside = match folder(&bucket).zip(folder(storage)) {
            Some((own, storage)) => own.starts_with(storage),
            None => bucket.address() == storage.address() && bucket.prefix().starts_with(storage.prefix()),
        };
        if is_inside {
            let address = bucket.address();
            return Err(Error::invalid(format!(
                "{SECTION}: {address} lies within the storage of the server; choose another bucket or directory"
            )));
        }
        Ok(bucket)
    }
}
