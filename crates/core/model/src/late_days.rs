//! Days that have got rows long after their end, so that the work on them has to be done again.

use crate::tenant::Tenant;
use crate::time::TimeRange;
use std::collections::BTreeMap;

/// The time at which each day last got rows in Unix nanoseconds, by the number of the day since 1970. It may be too late, because
/// blocks keep only the times of their first and last rows.
pub type LateDays = BTreeMap<i64, i64>;

/// Request for [`LateDays`].
#[derive(Clone, Debug)]
pub struct LateDaysQuery {
    /// Tenant whose rows are read.
    pub tenant: Tenant,
    /// Whole days in UTC.
    pub range: TimeRange,
    /// Time after the end of a day from which its rows are late.
    pub delay_ns: i64,
    /// Rows that were received until this time are known already.
    pub received_after_ns: i64,
}
