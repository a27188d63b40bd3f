//! The retention that an installation stores, and its effect on a configuration.

use base::disk::DiskSpace;
use base::unit::{ByteSize, Period};
use config::Config;
use config::retention::Retention;
use model::Signal;
use serde::{Deserialize, Serialize};

const MB: u64 = 1 << 20;
const GB: u64 = 1 << 30;

/// The default limit leaves 1/N of the free space to the write-ahead logs, to caches and to replaced blocks.
const SPARE_SHARE: u64 = 5;
/// These need a larger share of a small disk, up to `SMALL_SPARE_BYTES_MAX`.
const SMALL_SPARE_SHARE: u64 = 3;
const SMALL_SPARE_BYTES_MAX: u64 = 2 * GB;

/// A stored retention.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Setting {
    pub value: Retention,
    /// Whether the first start has stored it, so that nobody has agreed to its deletions.
    pub is_default: bool,
    /// Whether the first start has derived the total limit from its disk. That stays so through changes that do not name the limit.
    pub is_total_of_disk: bool,
}

impl Setting {
    /// The setting of a new installation. `space` is that of the disk of the blocks, if they are on one.
    /// Without a limit, the setting only turns on the periods that `config` states.
    pub fn of_first_start(config: &Config, space: Option<DiskSpace>) -> Self {
        let limits = &config.limits_config;
        let states_period = Signal::ALL.into_iter().any(|signal| !limits.retention(signal).is_zero());
        let mut value = Retention::default();
        value.total = space.filter(|_| !states_period).map(|space| default_limit(space.free_bytes));
        Self { is_total_of_disk: value.total.is_some(), value, is_default: true }
    }

    /// The setting after somebody has stored the change `proposed`.
    pub fn changed(&self, proposed: &Retention) -> Self {
        let is_total_of_disk = self.is_total_of_disk && proposed.total.is_none();
        Self { value: proposed.over(&self.value), is_default: false, is_total_of_disk }
    }

    /// Returns `config` with this retention. A period that `config` states stays.
    pub fn applied_to(&self, config: &Config) -> Config {
        let mut config = config.clone();
        let value = &self.value;
        config.compactor.retention_enabled = true;
        config.compactor.retention_free_space = value.free_space.unwrap_or_default();
        config.retention.total = value.total;
        for ((age, size), limit) in places(&mut config).into_iter().zip(value.by_signal()) {
            let limit = limit.unwrap_or_default();
            *size = limit.size;
            if age.is_zero() {
                *age = limit.age;
            }
        }
        config
    }
}

/// The age and the size of logs, metrics and traces, in the order of [`Retention::by_signal`].
pub fn places(config: &mut Config) -> [(&mut Period, &mut ByteSize); 3] {
    let Config { limits_config: limits, compactor, .. } = config;
    [
        (&mut limits.retention_period, &mut compactor.logs_retention_size),
        (&mut limits.compactor_blocks_retention_period, &mut compactor.blocks_retention_size),
        (&mut limits.block_retention, &mut compactor.traces_retention_size),
    ]
}

fn default_limit(free_bytes: u64) -> ByteSize {
    let small_spare_bytes = (free_bytes / SMALL_SPARE_SHARE).min(SMALL_SPARE_BYTES_MAX);
    let limit_bytes = free_bytes - small_spare_bytes.max(free_bytes / SPARE_SHARE);
    let unit_bytes = if limit_bytes >= 10 * GB { GB } else { MB };
    ByteSize(limit_bytes - limit_bytes % unit_bytes)
}
