//! The three kinds of stored data: logs, metrics and traces.

use serde::{Deserialize, Serialize};

/// Kind of stored data. Each signal has a store of its own.
///
/// Crates that store rows and move them between nodes treat all signals alike; `cargo x tidy` checks that.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[repr(u8)]
pub enum Signal {
    /// Log lines. The body of a row is the text, its metadata are the structured metadata.
    #[default]
    #[serde(rename = "logs")]
    Line = 0,
    /// Samples of metrics, encoded as in [`crate::sample`].
    #[serde(rename = "metrics")]
    Sample = 1,
    /// Spans of traces, encoded as in [`crate::span`].
    #[serde(rename = "traces")]
    Span = 2,
}

impl Signal {
    /// Whether most bodies are floats, see [`crate::float_body`]. They are stored in a shorter form.
    pub fn has_floats(self) -> bool {
        self == Self::Sample
    }

    /// All signals.
    pub const ALL: [Self; 3] = [Self::Line, Self::Sample, Self::Span];

    /// The number that stands for the signal in stored bytes.
    pub fn tag(self) -> u8 {
        self as u8
    }

    /// The signal with this number; `None` when there is none.
    pub fn from_tag(tag: u8) -> Option<Self> {
        Self::ALL.into_iter().find(|signal| signal.tag() == tag)
    }

    /// Whether the metrics of its store are also shown under the names of Loki's ingester, which dashboards use.
    pub fn has_loki_metrics(self) -> bool {
        self == Self::Line
    }

    /// Whether the metrics of this signal's store are also exposed under the names of Mimir's ingester.
    pub fn has_mimir_metrics(self) -> bool {
        self == Self::Sample
    }

    /// Whether the metrics of this signal's store are also exposed under the names of Tempo's ingester.
    pub fn has_tempo_metrics(self) -> bool {
        self == Self::Span
    }

    /// Name in paths of objects and in labels of metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Line => "logs",
            Self::Sample => "metrics",
            Self::Span => "traces",
        }
    }
}
