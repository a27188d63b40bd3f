//! Parts of Loki's ingestion policies and of Tempo's filter policies.

use base::setting::settings;
use base::unit::ByteSize;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

settings! {
    /// Log streams that belong to an ingestion policy.
    pub struct PolicySelector {
        /// Stream selector, such as `{namespace="prod"}`.
        selector: String = String::new(),
        /// Precedence over other selectors that match a stream. The highest one applies.
        priority: i64 = 0,
    }
}

/// Limits of an ingestion policy. `None` leaves the tenant's limit of the same name in effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PolicyLimits {
    /// Rate of the policy, whose lines then do not count against the tenant's rate.
    pub ingestion_rate_mb: Option<f64>,
    /// Burst of a policy that has a rate.
    pub ingestion_burst_size_mb: Option<f64>,
    /// Active streams in the cluster, which then do not count against the tenant's limit.
    pub max_global_streams_per_user: Option<u64>,
    /// Active streams on one server, which then do not count against the tenant's limit.
    pub max_streams_per_user: Option<u64>,
    /// Rate of each stream.
    pub per_stream_rate_limit: Option<ByteSize>,
    /// Burst of each stream.
    pub per_stream_rate_limit_burst: Option<ByteSize>,
    /// Loki's sharding of streams, which is not needed.
    #[serde(skip_serializing)]
    pub shard_streams: IgnoredAny,
}

impl PolicyLimits {
    /// Whether the streams of the policy are counted apart from the tenant's other streams.
    pub fn counts_streams(&self) -> bool {
        self.max_global_streams_per_user.is_some() || self.max_streams_per_user.is_some()
    }

    /// Whether the number of streams or the rate of each is limited.
    pub fn limits_streams(&self) -> bool {
        self.counts_streams()
            || self.per_stream_rate_limit.is_some()
            || self.per_stream_rate_limit_burst.is_some()
    }
}

settings! {
    /// Policy that chooses the spans which generated metrics count.
    pub struct FilterPolicy {
        /// Spans must match this and the `include` of every other policy.
        include: Option<FilterMatch> = None,
        /// Spans that match count, whatever any `include` says.
        include_any: Option<FilterMatch> = None,
        /// Spans that match never count.
        exclude: Option<FilterMatch> = None,
    }
}

settings! {
    /// Conditions of a filter policy.
    pub struct FilterMatch {
        /// `strict` or `regex`.
        match_type: String = String::new(),
        /// Conditions that must all hold.
        attributes: Vec<FilterAttribute> = Vec::new(),
    }
}

settings! {
    /// Condition on one field of a span.
    pub struct FilterAttribute {
        /// `name`, `kind`, `status`, `span.NAME` or `resource.NAME`.
        key: String = String::new(),
        /// Value or regular expression.
        value: Option<FilterValue> = None,
    }
}

/// Value in a filter policy. It equals only attributes of the same type.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged, expecting = "expected a text, a number, true or false")]
pub enum FilterValue {
    /// A boolean.
    Bool(bool),
    /// An integer.
    Int(i64),
    /// A floating-point number.
    Double(f64),
    /// A text.
    Text(String),
}
