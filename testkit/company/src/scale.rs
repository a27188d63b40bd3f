//! The size of the company, and the density of its rows.

/// The size of the company. The numbers of services and of connections are fixed.
#[derive(Clone, Debug)]
pub struct Scale {
    pub hosts: usize,
    /// Pods at one time, at least one for each service.
    pub pods: usize,
    /// Routes of each service.
    pub routes: usize,
    /// Whole days before the last one.
    pub days: i64,
    /// A time has samples if any of these says so.
    pub resolutions: Vec<Resolution>,
    pub lines_per_day: usize,
    pub traces_per_day: usize,
    /// Whether to leave out the metrics that Trefoil's own pages do not read.
    pub has_only_essential_metrics: bool,
}

/// The time between the samples up to an age.
#[derive(Clone, Copy, Debug)]
pub struct Resolution {
    pub max_age_s: i64,
    /// At least 10, or counters would fall.
    pub interval_s: i64,
}

impl Scale {
    /// The real size: 300,000 active series, 6,000 streams, 50 GB of logs a day and 500 spans a second, for 13 months.
    pub fn reference() -> Self {
        Self {
            hosts: 100,
            pods: 2000,
            routes: 40,
            days: 396,
            resolutions: vec![Resolution { max_age_s: i64::MAX, interval_s: 15 }],
            lines_per_day: 330_000_000,
            traces_per_day: 7_200_000,
            has_only_essential_metrics: false,
        }
    }
}
