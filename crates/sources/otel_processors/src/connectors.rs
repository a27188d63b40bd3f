//! The Collector's connectors that generate span metrics: `spanmetrics` and `servicegraph`.

mod histogram;
mod series;
mod service_graph;
mod span_metrics;

use crate::data::{Record, Telemetry};
use base::Result;
use base::unit::{MINUTE_NS, Period};
use config::keys::Keys;
use model::Tenant;
use model::span::sampling::{UNSAMPLED_ENTRY, has_entry};
use serde_json::Value;
use wire::protobuf::{FieldReader, FieldValue};

/// Types of the connectors.
pub const NAMES: &[&str] = &["spanmetrics", "servicegraph"];

/// An export request with metrics in protobuf, and its tenant.
pub type MetricsRequest = (Option<Tenant>, Vec<u8>);

/// Numbers of the fields of a span.
pub(crate) mod span {
    pub const TRACE_ID: u32 = 1;
    pub const SPAN_ID: u32 = 2;
    pub const TRACE_STATE: u32 = 3;
    pub const PARENT_ID: u32 = 4;
    pub const NAME: u32 = 5;
    pub const KIND: u32 = 6;
    pub const START: u32 = 7;
    pub const END: u32 = 8;
    pub const STATUS: u32 = 15;
    pub const STATUS_CODE: u32 = 3;
}

trait Aggregation: Send + std::fmt::Debug {
    fn add(&mut self, spans: &mut Telemetry<'_>, tenant: Option<&Tenant>, now_ns: i64);
    fn flush(&mut self, now_ns: i64) -> Vec<MetricsRequest>;
}

/// A connector with its counts, which are in memory only.
#[derive(Debug)]
pub struct SpanConnector {
    aggregation: Box<dyn Aggregation>,
    interval_ns: i64,
    flushed_ns: Option<i64>,
}

impl SpanConnector {
    /// Makes the connector `name`, which is one of [`NAMES`].
    ///
    /// # Errors
    /// All settings that it does not have or cannot use.
    pub fn new(name: &str, settings: &Value) -> Result<Self> {
        let keys = Keys::new("", settings);
        let interval_ns = period_ns(&keys, "metrics_flush_interval").unwrap_or(MINUTE_NS);
        let aggregation: Box<dyn Aggregation> = match name {
            "servicegraph" => Box::new(service_graph::ServiceGraph::new(&keys)),
            _ => Box::new(span_metrics::SpanMetrics::new(&keys)),
        };
        keys.finish()?;
        Ok(Self { aggregation, interval_ns, flushed_ns: None })
    }

    /// Counts spans. Other signals are left alone.
    pub fn add(&mut self, data: &mut Telemetry<'_>, tenant: Option<&Tenant>, now_ns: i64) {
        if data.signal.forms_traces() {
            // Skip spans that a sampler passed on as unsampled, because the sampled spans already represent them.
            for scope in data.resources.iter_mut().flat_map(|group| &mut group.scopes) {
                scope.items.retain_mut(|item| {
                    !has_entry(&String::from_utf8_lossy(&item.text(span::TRACE_STATE)), UNSAMPLED_ENTRY)
                });
            }
            self.aggregation.add(data, tenant, now_ns);
        }
    }

    /// Returns the metrics if their interval has passed, or if this `is_last` call.
    pub fn take_due(&mut self, now_ns: i64, is_last: bool) -> Vec<MetricsRequest> {
        let waited_ns = now_ns - *self.flushed_ns.get_or_insert(now_ns);
        if !is_last && (0..self.interval_ns).contains(&waited_ns) {
            return Vec::new();
        }
        self.flushed_ns = Some(now_ns);
        self.aggregation.flush(now_ns)
    }
}

fn period_ns(keys: &Keys, key: &str) -> Option<i64> {
    keys.read::<Period>(key).map(|period| period.0)
}

fn duration_ns(record: &mut Record<'_>) -> f64 {
    record.number(span::END).saturating_sub(record.number(span::START)) as f64
}

pub(crate) fn status_code(record: &mut Record<'_>) -> u64 {
    let status = record.text(span::STATUS);
    let mut fields = FieldReader::new(&status, "status");
    let mut code = 0;
    while let Ok(Some(field)) = fields.next_field() {
        if let (span::STATUS_CODE, FieldValue::Varint(value)) = field {
            code = value;
        }
    }
    code
}
