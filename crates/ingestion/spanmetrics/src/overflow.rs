//! Handles series beyond a tenant's limit. Detail is dropped before totals become wrong: a span first loses its name and dimensions, and
//! loses its service only when the reserves are full too.

use crate::AccessLabels;
use base::shares::{Holder, Shares};

/// Label of the series that count what exceeds the limit on series.
pub const OVERFLOW: (&str, &str) = ("metric_overflow", "true");

/// Labels that UI pages, alerts and SLOs select on.
const ESSENTIAL_LABELS: [&str; 7] =
    ["service", "span_kind", "status_code", "client", "server", "connection_type", "latency"];

/// The size of a reserve is the limit divided by this.
const RESERVE_PART: u64 = 5;

/// Minimum number of series in a reserve. Each node of a cluster has a part of the limit, but sees all services.
const RESERVE_SERIES_MIN: u64 = 6000;

/// The kind of thing that a group of series counts. It determines which reserves the group may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// Spans with the status error.
    FailedSpans,
    /// Spans with another status.
    OtherSpans,
    /// Requests between two services.
    Connection,
    /// Requests of a service with an SLO.
    Slo,
    /// Attributes of a resource. They are only detail, so they get no reserve.
    Target,
}

/// A pool of extra series beyond the limit. There are separate pools, so that high-cardinality service or peer names cannot hide the
/// failures of a known service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reserve {
    Failures,
    KnownServices,
    NewServices,
    Connections,
    Slos,
}

/// Series in each [`Reserve`], by service.
#[derive(Debug, Default)]
pub struct Reserves([Shares; 5]);

impl Reserves {
    /// Reserves `count` series for a service. `is_known` says whether the service already has series.
    pub fn take(
        &mut self,
        subject: Subject,
        (service, is_known): (Holder, bool),
        count: u32,
        max_series: u64,
    ) -> Option<Reserve> {
        let permitted: &[Reserve] = match subject {
            Subject::FailedSpans if is_known => {
                &[Reserve::Failures, Reserve::KnownServices, Reserve::NewServices]
            }
            Subject::OtherSpans if is_known => &[Reserve::KnownServices, Reserve::NewServices],
            Subject::FailedSpans | Subject::OtherSpans => &[Reserve::NewServices],
            Subject::Connection => &[Reserve::Connections],
            Subject::Slo => &[Reserve::Slos],
            Subject::Target => &[],
        };
        let size = (max_series / RESERVE_PART).max(RESERVE_SERIES_MIN);
        permitted.iter().copied().find(|reserve| self.0[*reserve as usize].take(service, count, size).is_ok())
    }

    /// Gives back `count` series of the service with the hashed name `holder`.
    pub fn release(&mut self, reserve: Reserve, holder: u32, count: u32) {
        self.0[reserve as usize].remove(holder, count);
    }

    /// Number of series in all reserves.
    pub fn total(&self) -> u64 {
        self.0.iter().map(Shares::total).sum()
    }
}

/// Whether a series in a reserve keeps the label `name`. Labels that an access policy tests are kept: otherwise a team would miss
/// its own spans, and a selector with `!=` would permit the spans of other teams. Such a label may also come from a dimension, or
/// from one end of a connection.
pub fn is_essential(name: &str, access: &AccessLabels) -> bool {
    let of_end = name.strip_prefix("client_").or_else(|| name.strip_prefix("server_"));
    ESSENTIAL_LABELS.contains(&name)
        || access.contains_key(name)
        || of_end.is_some_and(|name| access.contains_key(name))
}

/// Whether a series that found no reserve keeps the label `name`. These labels have few values, and say nothing about a team.
pub fn has_fixed_values(name: &str) -> bool {
    matches!(name, "span_kind" | "status_code")
}
