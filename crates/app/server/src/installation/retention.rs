//! Decides whether Prometheus' default retention of 15 days applies. It is the only default that deletes
//! data, so a configuration whose keys merely resemble Prometheus' never turns it on.
//!
//! `DefaultRetention::of` decides from the command line and the history of the data directory. Where these
//! only suggest Prometheus, the result is `Unconfirmed`, and `confirm_retention` turns the default off if the
//! bucket holds metrics that such a server would already have deleted.

use super::Installation;
use super::last_run::DirectoryUse;
use crate::config_source::ConfigSource;
use crate::runtime_limits::RuntimeLimits;
use anyhow::Result;
use base::unit::{DAY_NS, Period};
use bucket::Bucket;
use config::Config;
use migrate::Product;
use migrate::flags::prometheus::has_storage_path;
use migrate::product::PROMETHEUS_RETENTION;
use model::{PerSignal, Signal};
use std::time::Duration;
use tenant_state::{Documents, StateKind};

/// Timeout for reading the catalogue, which happens only at the first start in a directory.
const CHECK_TIMEOUT: Duration = Duration::from_secs(60);

/// Maximum time between a block's expiry and its deletion by a server that has a retention period.
const DELETION_DELAY_NS: i64 = DAY_NS;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DefaultRetention {
    On,
    Off,
    /// The default applies unless the bucket has metrics that it would already have deleted.
    Unconfirmed,
}

impl DefaultRetention {
    pub fn of(source: &ConfigSource, product: Product, usage: &DirectoryUse) -> Self {
        if product != Product::Prometheus {
            return Self::Off;
        }
        // `-config.from` is also used to add settings to the file of an existing server, and must not shorten
        // that server's retention.
        if source.product.is_some() && usage.last_run().is_none() {
            return Self::On;
        }
        match *usage {
            // The last run already kept metrics for 15 days or less (0 means forever), so the default deletes
            // nothing that it would have kept.
            DirectoryUse::Recorded { ref last_run, .. }
                if (1..=PROMETHEUS_RETENTION.ns()).contains(&last_run.metrics_retention_ns) =>
            {
                Self::On
            }
            // No server has run here, but a flag or the file's name points to Prometheus.
            DirectoryUse::New | DirectoryUse::Restored
                if has_storage_path(&source.loki_flags) || source.is_named_after(product) =>
            {
                Self::Unconfirmed
            }
            _ => Self::Off,
        }
    }
}

impl Installation {
    /// Records that a reload has replaced `old` by `new`. From then on, the default retention is the one that a restart would choose.
    pub(crate) fn record_reload(&mut self, old: &Config, new: &Config, in_force: &Config) {
        if keep_the_same(old, new) {
            return;
        }
        self.log_and_record(new, in_force);
        let usage = DirectoryUse::Recorded { last_run: self.last_run(new), started: None };
        self.default_retention = DefaultRetention::of(&self.source, self.product, &usage);
    }

    /// Removes an unconfirmed default retention from `config`, if the bucket has metrics that it would
    /// already have deleted, or if the age of the stored metrics cannot be determined.
    pub(crate) async fn confirm_retention(&mut self, config: &mut Config, bucket: &Bucket) -> Result<()> {
        if self.default_retention != DefaultRetention::Unconfirmed {
            return Ok(());
        }
        let without = self.source.load_as(self.product, false)?.config;
        if of_metrics(&without) == of_metrics(config) {
            return Ok(());
        }
        let limits = RuntimeLimits::open(config)?.by_tenant();
        let pins = pins::PinStore::new(Documents::open(bucket, StateKind::Pins));
        let parse = query::parse_row_selector;
        let at_ns = bucket.clock().now_ns() - DELETION_DELAY_NS;
        let expired =
            store::expired_rows(bucket, Signal::Sample, (config, &limits), parse, Some(&pins), at_ns);
        let reason = match tokio::time::timeout(CHECK_TIMEOUT, expired).await {
            Ok(Ok(expired)) if expired.is_empty() => {
                tracing::warn!(
                    "metrics are deleted after 15 days, as in Prometheus; --storage.tsdb.retention.time sets another period"
                );
                return Ok(());
            }
            Ok(Ok(_)) => "the bucket has older metrics".to_owned(),
            Ok(Err(error)) => format!("the age of the stored metrics is unknown: {error}"),
            Err(_) => "the bucket does not answer".to_owned(),
        };
        tracing::warn!(reason, "{}", migrate::product::PROMETHEUS_RETENTION_OFF);
        self.default_retention = DefaultRetention::Off;
        config.limits_config.compactor_blocks_retention_period = of_metrics(&without);
        Ok(())
    }
}

/// The retention period of metrics that is in effect; 0 means forever.
pub fn of_metrics(config: &Config) -> Period {
    let period = config.limits_config.retention(Signal::Sample);
    if config.compactor.retention_enabled { period } else { Period(0) }
}

/// Whether `config` keeps all data forever.
pub fn keeps_everything(config: &Config) -> bool {
    Signal::ALL.into_iter().all(|signal| retention_text(config, signal) == "forever")
}

/// Whether `a` and `b` keep the data of each signal equally long.
pub fn keep_the_same(a: &Config, b: &Config) -> bool {
    Signal::ALL.into_iter().all(|signal| retention_text(a, signal) == retention_text(b, signal))
}

/// Describes for operators how long the data of `signal` is kept.
pub fn retention_text(config: &Config, signal: Signal) -> String {
    let compactor = &config.compactor;
    let limits = &config.limits_config;
    if !compactor.retention_enabled {
        return "forever".to_owned();
    }
    let period = limits.retention(signal);
    let size = PerSignal::from(compactor.retention_sizes())[signal];
    let free = compactor.retention_free_space;
    let parts = [
        Some(match period.ns() {
            0 => "forever".to_owned(),
            ns if ns % DAY_NS == 0 => format!("{}d", ns / DAY_NS),
            _ => period.to_string(),
        }),
        (size.0 > 0).then(|| format!("up to {size}")),
        (free.0 > 0).then(|| format!("while {free} of the disk are free")),
        (!limits.stream_retention(signal).is_empty()).then(|| "except as in retention_stream".to_owned()),
        (!config.runtime_config.file.is_empty()).then(|| "unless the runtime file overrides it".to_owned()),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}
