//! The plan of an import: the data that it will import, the data that it leaves out, and its estimated
//! duration.

use crate::Options;
use crate::target::Target;

/// Maximum number of problems whose texts are kept.
const PROBLEMS_MAX: usize = 1000;
/// Uncompressed bytes per second and core that estimates assume.
const BYTES_PER_CORE_SECOND: f64 = 50e6;
/// Requests per second to an object store that estimates assume. A folder is ten times as fast.
const REQUESTS_PER_SECOND: f64 = 1000.0;

/// The plan of an import.
#[derive(Debug, Default)]
pub struct Plan {
    pub tenants: Vec<TenantPlan>,
    /// Requests to the bucket that the import will send.
    pub requests: u64,
    /// Notes that do not make the import incomplete.
    pub notes: Vec<String>,
    /// Data that cannot be imported.
    pub problems: Problems,
    /// Maximum number of workers whose jobs fit into memory together.
    pub workers_max: Option<usize>,
}

impl Plan {
    /// Adds up an amount of all tenants.
    pub fn total(&self, amount: fn(&TenantPlan) -> Amount) -> Amount {
        let mut total = Amount::default();
        self.tenants.iter().for_each(|tenant| total += amount(tenant));
        total
    }

    pub(crate) fn workers(&self, options: &Options) -> usize {
        options.workers.min(self.workers_max.unwrap_or(usize::MAX)).max(1)
    }

    /// Estimates the duration as the longer of two times: for processing the bytes, and for the requests to
    /// the bucket.
    pub(crate) fn seconds(&self, options: &Options, is_local: bool) -> f64 {
        let cores = std::thread::available_parallelism().map_or(1, usize::from).min(self.workers(options));
        let limit = if options.rate_bytes == 0 { f64::MAX } else { options.rate_bytes as f64 };
        let bytes = self.total(|tenant| tenant.pending).bytes as f64;
        let request_rate = REQUESTS_PER_SECOND * if is_local { 10.0 } else { 1.0 };
        (bytes / limit.min(cores as f64 * BYTES_PER_CORE_SECOND)).max(self.requests as f64 / request_rate)
    }
}

/// The plan for one tenant.
#[derive(Debug, Default)]
pub struct TenantPlan {
    /// Name in the bucket.
    pub source: String,
    /// Name on the server.
    pub name: String,
    /// Data that this run imports.
    pub pending: Amount,
    /// Data that earlier runs have imported.
    pub done: Amount,
    /// Data that is left out, because the server's retention would delete it at once.
    pub expired: Amount,
    /// First and last time of the pending data.
    pub range_ns: Option<(i64, i64)>,
    /// Bytes that the server can store for all tenants before it deletes data; `None` if it has no such limit.
    pub room_bytes: Option<u64>,
}

impl TenantPlan {
    pub(crate) fn new(target: &Target) -> Self {
        Self {
            source: target.source.clone(),
            name: target.name.clone(),
            room_bytes: target.room_bytes,
            ..Self::default()
        }
    }

    /// Extends the time range.
    pub(crate) fn cover(&mut self, first_ns: i64, last_ns: i64) {
        let (first, last) = self.range_ns.unwrap_or((first_ns, last_ns));
        self.range_ns = Some((first.min(first_ns), last.max(last_ns)));
    }
}

/// An amount of data, counting all replicas.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Amount {
    /// Chunks or blocks.
    pub objects: u64,
    pub stored_bytes: u64,
    /// Estimated size without compression.
    pub bytes: u64,
}

impl std::ops::AddAssign for Amount {
    fn add_assign(&mut self, other: Self) {
        self.objects += other.objects;
        self.stored_bytes = self.stored_bytes.saturating_add(other.stored_bytes);
        self.bytes = self.bytes.saturating_add(other.bytes);
    }
}

/// The number of problems, with the texts of the first few.
#[derive(Debug, Default)]
pub struct Problems {
    pub count: u64,
    pub texts: Vec<String>,
}

impl Problems {
    pub(crate) fn add(&mut self, text: String) {
        self.count += 1;
        if self.texts.len() < PROBLEMS_MAX {
            self.texts.push(text);
        }
    }
}
