//! Makes records of deliveries.

use super::record::{Content, Importance, Part, Record};
use super::{Delivery, Entry};
use crate::route::Servers;
use indexmap::IndexMap;
use model::{BatchBuilder, Labels, RowRef, Signal, Tenant};

/// Tenant of lines for which no stage has chosen one. Each server has its own for them.
pub const CLIENT_TENANT: &str = "*";

/// Lines of one tenant by stream, in their order.
type Streams = IndexMap<Labels, Vec<Entry>>;

/// The record of `deliveries`, and the number of its lines.
pub fn record(deliveries: Vec<Delivery>, now_ns: i64) -> (Record, usize) {
    let mut record = Record::default();
    let mut groups: IndexMap<(Importance, Option<Tenant>, Servers), Streams> = IndexMap::new();
    // Only the last position of a key counts, so a line that is held and released within one record is not stored unmasked.
    let mut positions: IndexMap<String, String> = IndexMap::new();
    let mut lines = 0;
    for delivery in deliveries {
        positions.extend(delivery.positions);
        lines += delivery.entries.len();
        for mut entry in delivery.entries {
            let labels = entry.labels.build();
            let servers = entry.route.as_ref().and_then(|route| route.servers.clone());
            let streams = groups.entry((delivery.importance, entry.tenant.clone(), servers)).or_default();
            streams.entry(labels).or_default().push(entry);
        }
        for (request, servers) in delivery.requests {
            let content = Content::Request(request);
            record.parts.push(Part { servers, importance: delivery.importance, content });
        }
    }
    for ((importance, tenant, servers), streams) in groups {
        // The name is valid, so the fallback is never used.
        let tenant = tenant.or_else(|| Tenant::new(CLIENT_TENANT).ok()).unwrap_or_else(Tenant::single);
        let mut batch = BatchBuilder::new(tenant, Signal::Line, now_ns);
        for (labels, entries) in streams {
            for entry in &entries {
                let metadata = if entry.metadata.is_empty() {
                    Labels::default()
                } else {
                    Labels::from_pairs(entry.metadata.iter().map(|(n, v)| (n.as_str(), v.as_str())))
                };
                let body = entry.line.as_bytes();
                batch.add_row(RowRef { ts_ns: entry.ts_ns, body, metadata: metadata.as_ref() });
            }
            batch.end_stream(labels.as_ref());
        }
        record.parts.push(Part { servers, importance, content: Content::Lines(batch.build()) });
    }
    record.positions.extend(positions);
    (record, lines)
}
