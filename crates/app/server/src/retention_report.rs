//! The report on retention for the UI: its limits, the size of the stored data, and the data that its next round deletes.
//! A proposed retention is stored exactly as its report has shown it.

use crate::retention::{AgreedRetention, Setting, places};
use crate::runtime_limits::RuntimeLimits;
use crate::stored_retention::StoredRetention;
use api::retention::{ExpiredData, ReportRetention, RetentionReport, SignalRetention};
use base::unit::{ByteSize, MS_NS, Period, SECOND_NS};
use base::{Error, Result};
use bucket::Bucket;
use config::Config;
use config::retention::{Retention, RetentionLimit};
use limits::TenantLimits;
use model::{BoxFuture, PerSignal, Signal};
use std::sync::Arc;
use store::{ExpiredRows, SizeLimits, Store};
use tokio::sync::{Semaphore, watch};

/// Maximum number of reports that are running or queued. Each report reads whole catalogues, so only one runs
/// at a time.
const REPORTS_MAX: usize = 4;

/// The retention period that deletes nothing.
const FOR_EVER: Period = Period(0);

/// Makes the reports.
pub struct RetentionReporter {
    config: watch::Receiver<Arc<Config>>,
    limits: Arc<RuntimeLimits>,
    agreed: Arc<AgreedRetention>,
    stored: Arc<StoredRetention>,
    stores: PerSignal<Arc<Store>>,
    bucket: Bucket,
    pins: Arc<pins::PinStore>,
    admitted: Semaphore,
    turn: tokio::sync::Mutex<()>,
}

/// The settings for which a report is made.
struct Settings {
    config: Config,
    /// The retention that this node is configured with, which the report shows.
    of_node: Arc<RuntimeLimits>,
    /// The limits on age and on size that the nodes agree on, which decide what is deleted.
    limits: TenantLimits,
    sizes: SizeLimits,
}

impl RetentionReporter {
    pub fn new(
        config: watch::Receiver<Arc<Config>>,
        limits: Arc<RuntimeLimits>,
        agreed: Arc<AgreedRetention>,
        stored: Arc<StoredRetention>,
        stores: PerSignal<Arc<Store>>,
        bucket: Bucket,
        pins: Arc<pins::PinStore>,
    ) -> Self {
        let admitted = Semaphore::new(REPORTS_MAX);
        let turn = tokio::sync::Mutex::default();
        Self { config, limits, agreed, stored, stores, bucket, pins, admitted, turn }
    }

    /// The stored setting after the change `proposed`.
    fn changed_setting(&self, proposed: &Retention) -> Setting {
        self.limits.stored().unwrap_or_default().changed(proposed)
    }

    /// Returns the settings in force, or, if `proposed` is set, those that would apply if all nodes used it.
    fn settings(&self, proposed: &Retention) -> Result<Settings> {
        let mut config = Config::clone(&self.config.borrow());
        if !proposed.is_set() {
            let agreed_sizes = self.agreed.size_limits(self.limits.size_limits());
            let limits = self.agreed.limits(self.limits.enforced());
            return Ok(Settings { config, of_node: self.limits.clone(), limits, sizes: agreed_sizes() });
        }
        if self.limits.file_wins() {
            apply(proposed, &mut config);
        } else {
            config = self.changed_setting(proposed).applied_to(&config);
        }
        let of_node = RuntimeLimits::open(&config).map_err(|error| Error::invalid(format!("{error:#}")))?;
        let limits = of_node.enforced();
        let read_sizes = of_node.size_limits();
        Ok(Settings { config, of_node, limits, sizes: read_sizes() })
    }

    async fn signal_report(
        &self,
        settings: &Settings,
        signal: Signal,
        size_max: u64,
        now_ns: i64,
    ) -> Result<SignalRetention> {
        let preview = store::preview_retention(
            &self.bucket,
            signal,
            (&settings.config, &settings.limits, size_max),
            query::parse_row_selector,
            Some(&*self.pins),
            now_ns,
        )
        .await?;
        let configured = settings.of_node.watch_retention().borrow().clone();
        let limit = RetentionLimit {
            age: PerSignal::from(configured.defaults.periods)[signal],
            size: ByteSize(PerSignal::from(configured.size_bytes)[signal]),
        };
        let selector_rules = configured.defaults.streams.iter().filter(|rule| rule.signal == signal.name());
        Ok(SignalRetention {
            signal: signal.name(),
            retention: limit.to_string(),
            selector_rules: selector_rules.count(),
            stored_bytes: preview.stored_bytes,
            oldest_ms: preview.oldest_ns.map(|ns| ns / MS_NS),
            bytes_in_a_year: preview.bytes_in_a_year,
            expired: preview.expired.into_iter().map(expired_data).collect(),
        })
    }
}

/// Applies the limits in `proposed` to `config`, as if its file had them. Signals that it does not name keep their limits.
fn apply(proposed: &Retention, config: &mut Config) {
    let compactor = &mut config.compactor;
    let was_enabled = std::mem::replace(&mut compactor.retention_enabled, true);
    compactor.retention_free_space = proposed.free_space.unwrap_or(compactor.retention_free_space);
    config.retention.total = proposed.total.or(config.retention.total);
    for ((age, size), limit) in places(config).into_iter().zip(proposed.by_signal()) {
        if let Some(limit) = limit {
            (*age, *size) = (limit.age, limit.size);
        } else if !was_enabled {
            // This age had no effect while retention was off, and must not begin to delete data now.
            *age = FOR_EVER;
        }
    }
}

fn expired_data(expired: ExpiredRows) -> ExpiredData {
    let ExpiredRows { tenant, rows, bytes, min_ns, max_ns, is_estimate } = expired;
    let oldest_ms = min_ns / MS_NS;
    let newest_ms = max_ns / MS_NS;
    ExpiredData { tenant: tenant.to_string(), entries: rows, bytes, oldest_ms, newest_ms, is_estimate }
}

impl ReportRetention for RetentionReporter {
    fn report<'a>(&'a self, proposed: &'a Retention) -> BoxFuture<'a, Result<RetentionReport>> {
        Box::pin(async move {
            let busy = |_| {
                Error::busy(format!("{REPORTS_MAX} reports on retention wait, which is the limit; try again"))
            };
            let _admitted = self.admitted.try_acquire().map_err(busy)?;
            let _turn = self.turn.lock().await;
            let settings = self.settings(proposed)?;
            let now_ns = self.bucket.clock().confirmed_ns();
            let sizes_max = store::sizes_of_signals(&self.bucket, settings.sizes).await?;
            let mut signals = Vec::new();
            for signal in Signal::ALL {
                signals.push(self.signal_report(&settings, signal, sizes_max[signal], now_ns).await?);
            }
            let Settings { config, of_node, sizes, .. } = settings;
            let tenants_with_overrides = of_node.watch_retention().borrow().overrides.len();
            Ok(RetentionReport {
                signals,
                free_space_bytes: sizes.free_bytes,
                total_bytes: sizes.total_bytes,
                is_total_default: sizes.is_total_default,
                is_set_by_file: self.limits.file_wins(),
                tenants_with_overrides,
                interval_seconds: store::rewriting_interval(&config).ns() / SECOND_NS,
                notes: if proposed.is_set() { Vec::new() } else { self.agreed.notes() },
            })
        })
    }

    fn store<'a>(&'a self, proposed: &'a Retention) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { self.stored.set(&self.changed_setting(proposed)).await })
    }

    fn config(&self) -> Arc<Config> {
        self.limits.config()
    }

    fn room_bytes(&self) -> Option<u64> {
        let limit = self.limits.size_limit()?;
        let used_bytes: u64 = self.stores.values().into_iter().map(|store| store.used_bytes()).sum();
        Some(limit.0.saturating_sub(used_bytes))
    }
}
