//! Sources, and what they report about themselves.

use crate::{Feed, LabelValues};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A part of Trefoil through which data enters the stores.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Source {
    pub kind: SourceKind,
    /// The scrape job or the consumer group; empty for all of its kind.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    pub feed: Feed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SourceKind {
    Scraper,
    Pushgateway,
    SpanMetrics,
    Kafka,
    Distributor,
    /// A source that only a newer release knows.
    #[serde(other)]
    Other,
}

/// The present state of a source of this process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    pub source: Source,
    /// Why it has stopped; `None` while it runs. The text is fixed, because all tenants and the public status show it.
    pub failure: Option<&'static str>,
}

impl Source {
    /// The source of `kind` without a name.
    pub fn new(kind: SourceKind, feed: Feed) -> Self {
        Self { kind, name: String::new(), feed }
    }

    /// The catch-all source that a node announces in place of its individual scrape jobs.
    pub fn any_scraper() -> Self {
        Self::new(SourceKind::Scraper, Feed::series(None, LabelValues::default()))
    }

    pub(crate) fn is_same(&self, other: &Self) -> bool {
        self.kind == other.kind && self.name == other.name
    }

    /// Whether the `running` sources do the work of this one: each of its tenants is served by a source with
    /// the same kind and name. An empty name matches any name.
    pub(crate) fn is_taken_over(&self, running: &[&Self]) -> bool {
        let is_peer = |other: &&&Self| {
            let has_same_name = self.name == other.name || self.name.is_empty() || other.name.is_empty();
            self.kind == other.kind && has_same_name
        };
        let peers = || running.iter().filter(is_peer);
        match &self.feed.tenants {
            Some(tenants) => tenants.iter().all(|tenant| peers().any(|peer| peer.feed.has_tenant(tenant))),
            None => peers().next().is_some(),
        }
    }
}

impl SourceKind {
    pub const ALL: [Self; 6] =
        [Self::Scraper, Self::Pushgateway, Self::SpanMetrics, Self::Kafka, Self::Distributor, Self::Other];

    /// Name in the labels of metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Scraper => "scraper",
            Self::Pushgateway => "pushgateway",
            Self::SpanMetrics => "span_metrics",
            Self::Kafka => "kafka",
            Self::Distributor => "distributor",
            Self::Other => "other",
        }
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.kind {
            SourceKind::Scraper if self.name.is_empty() => "the scraper",
            SourceKind::Scraper => "the scrape job",
            SourceKind::Pushgateway => "the Pushgateway",
            SourceKind::SpanMetrics => "the generator of span metrics",
            SourceKind::Kafka => "the Kafka consumer",
            SourceKind::Distributor => "the distributor",
            SourceKind::Other => "a source",
        })?;
        if self.name.is_empty() { Ok(()) } else { write!(f, " {:?}", self.name) }
    }
}
