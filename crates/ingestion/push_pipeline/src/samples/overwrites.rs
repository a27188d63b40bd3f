//! Warns InfluxDB and Splunk senders when a sample did not overwrite the stored sample with the same timestamp, as they would expect it to.

use crate::context::PushContext;
use base::Result;
use futures_util::TryStreamExt as _;
use model::sample::decode_float;
use model::{Batch, Matcher, PartialResponse, Selection, Signal, TimeRange};
use std::collections::HashMap;
use std::time::Duration;

/// Time for the check. The samples are stored already, so a slow store must not make the sender repeat them.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Counts and describes the samples in the stored `batch` that queries will ignore in favour of another value.
pub async fn find_ignored(context: &PushContext, batch: &Batch) -> Option<(u64, String)> {
    let error = match tokio::time::timeout(TIMEOUT, compare(context, batch)).await {
        Ok(Ok(ignored)) => return ignored,
        Ok(Err(error)) => error.to_string(),
        Err(error) => error.to_string(),
    };
    tracing::warn!(tenant = %batch.tenant(), error, "cannot check whether pushed samples have the times of stored ones");
    None
}

async fn compare(context: &PushContext, batch: &Batch) -> Result<Option<(u64, String)>> {
    let mut pushed = HashMap::new();
    for stream in batch.streams() {
        pushed.extend(
            stream
                .rows()
                .filter_map(|row| Some(((stream.fingerprint(), row.ts_ns), decode_float(row.body)?))),
        );
    }
    let times_ns = || pushed.keys().map(|(_, ts_ns)| *ts_ns);
    let Some((min_ns, max_ns)) = times_ns().min().zip(times_ns().max()) else { return Ok(None) };
    let range = TimeRange::new(min_ns, max_ns.saturating_add(1));
    let selection = Selection {
        matchers: Matcher::covering(batch.streams().map(|stream| stream.labels))?,
        completeness: PartialResponse::default().completeness(),
        ..Selection::new(batch.tenant().clone(), Signal::Sample, range, context.parts().query_memory.clone())
    };
    let mut runs = context.parts().stored_samples.select(selection);
    let mut count = 0;
    let mut example = None;
    while let Some(run) = runs.try_next().await? {
        for row in run.rows.into_plain().rows() {
            let key = (run.stream.fingerprint, row.ts_ns);
            // Queries take the value with the greater bit pattern if two have the same timestamp.
            if pushed
                .get(&key)
                .zip(decode_float(row.body))
                .is_some_and(|(new, old)| old.to_bits() > new.to_bits())
            {
                pushed.remove(&key);
                count += 1;
                // The sender may not have read permission, so reveal neither the stored value nor labels that rules have changed.
                example.get_or_insert_with(|| {
                    (run.stream.labels.get("__name__").unwrap_or_default().to_owned(), row.ts_ns)
                });
            }
        }
    }
    Ok(example.map(|(name, ts_ns)| {
        let time = model::time::rfc3339(ts_ns);
        let text = format!(
            "{count} samples, such as one of {name} at {time}, cannot replace the value that their series has at that time; use \
             another timestamp, or delete the stored sample first"
        );
        (count, text)
    }))
}
