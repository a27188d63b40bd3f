//! Converts OTLP log records to log lines, as Loki stores them.

use crate::entry::Entry;
use limits::OtlpConfig;
use model::{Labels, Tenant};
use std::sync::OnceLock;
use wire::decode_budget::DecodeBudget;
use wire::otlp::proto;
use wire::otlp::rules::AttributeRules;
use wire::otlp::translate::to_push;
use wire::push::{MISSING_TS_NS, MetadataPair};

/// Converts a decoded push to entries. A line without a timestamp gets `now_ns` plus its index in the stream,
/// which keeps the order.
pub fn of_push(push: &wire::Push<'_>, tenant: Option<&Tenant>, now_ns: i64) -> Vec<Entry> {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let mut entries = Vec::with_capacity(push.entry_count());
    for stream in push.streams() {
        let labels =
            Labels::from_pairs(stream.labels.iter().map(|(name, value)| (name.as_ref(), value.as_ref())));
        for (at, entry) in (0..).zip(push.entries(stream)) {
            let ts_ns = if entry.ts_ns == MISSING_TS_NS { now_ns + at } else { entry.ts_ns };
            let pair = |(name, value): &MetadataPair<'_>| (text(name), text(value));
            let metadata = entry.metadata.iter().chain(entry.shared_metadata).map(pair).collect();
            let new = Entry::new(ts_ns, text(entry.line), &labels);
            entries.push(Entry { metadata, tenant: tenant.cloned(), ..new });
        }
    }
    entries
}

/// The lines of an encoded request, with the labels and metadata that Loki would give them.
pub fn as_loki_stores(body: &[u8], tenant: Option<&Tenant>, now_ns: i64) -> Vec<Entry> {
    static RULES: OnceLock<Option<AttributeRules>> = OnceLock::new();
    let Some(rules) = RULES.get_or_init(|| AttributeRules::new(&OtlpConfig::default()).ok()) else {
        return Vec::new();
    };
    let budget = DecodeBudget::new(body.len());
    let push = proto::logs(body).and_then(|logs| to_push(logs, rules, &[], now_ns, &budget));
    match push {
        Ok(push) => {
            if let Some(error) = &push.invalid.first_error {
                tracing::error!(%error, count = push.invalid.count, "log records are invalid, and are lost");
            }
            of_push(&push, tenant, now_ns)
        }
        Err(error) => {
            tracing::error!(%error, "log records cannot be converted to log lines, and are lost");
            Vec::new()
        }
    }
}
