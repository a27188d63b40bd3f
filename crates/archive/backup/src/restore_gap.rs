//! The time between a backup and its restore to a new storage, whose rows were lost with the old one.
//!
//! The restore records that time in the storage, and responses about it warn until an operator confirms the loss. It counts as a doubt,
//! which freezes no rule: the rows cannot return, and a rule with a long window would otherwise stay frozen for that long.

use crate::warning_store::report_missing_in;
use base::unit::SECOND_NS;
use base::{ErrorKind, Result};
use bucket::{Bucket, ChangeCursor};
use model::time::rfc3339;
use model::{Select, TimeRange};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;

/// Name of the object with the start and the end of the gap.
const GAP: &str = "cluster/restore-gap";
/// Time between two checks for a change. They share their bucket requests with other change checks.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);

/// Records that `storage` gets the rows up to `complete_until_ns`. A restore that makes a copy (`is_copy`) lacks the time from then until
/// now. Any other restore can only shorten an existing gap.
pub(crate) async fn record(storage: &Bucket, complete_until_ns: Option<i64>, is_copy: bool) -> Result<()> {
    let Some(until_ns) = complete_until_ns else { return Ok(()) };
    let known = read(storage).await?;
    let start_ns = known.map_or(until_ns, |known| known.start_ns.max(until_ns));
    let end_ns = match known {
        _ if is_copy => storage.clock().now_ns(),
        Some(known) if known.start_ns < start_ns => known.end_ns,
        _ => return Ok(()),
    };
    storage.delete(GAP).await?;
    if start_ns < end_ns {
        storage.create(GAP, format!("{start_ns} {end_ns}").into()).await?;
    }
    storage.announce_change().await;
    Ok(())
}

/// Ends the warnings. Returns whether there was a gap.
///
/// # Errors
/// Errors of the bucket.
pub async fn confirm(bucket: &Bucket) -> Result<bool> {
    if read(bucket).await?.is_none() {
        return Ok(false);
    }
    bucket.delete(GAP).await?;
    bucket.announce_change().await;
    Ok(true)
}

async fn read(bucket: &Bucket) -> Result<Option<TimeRange>> {
    match bucket.unless_away(bucket.get(GAP)).await {
        Ok(bytes) => Ok(parse(&String::from_utf8_lossy(&bytes))),
        Err(error) if error.kind() == ErrorKind::Missing => Ok(None),
        Err(error) => Err(error),
    }
}

fn parse(text: &str) -> Option<TimeRange> {
    let (start, end) = text.split_once(' ')?;
    let start_ns = start.parse().ok()?;
    let end_ns = end.parse().ok()?;
    (start_ns < end_ns).then(|| TimeRange::new(start_ns, end_ns))
}

/// The gap as a server knows it.
type KnownGap = Arc<Mutex<Option<TimeRange>>>;

/// Lets `stores` warn about the gap of `bucket`, also after a restore while the server runs.
pub fn warn_in<'a>(bucket: &Bucket, stores: impl IntoIterator<Item = &'a mut Arc<dyn Select>>) {
    let gap = KnownGap::default();
    for store in stores {
        let gap = gap.clone();
        report_missing_in(store, move |_, _, range, completeness| {
            let known = *gap.lock();
            if let Some(text) = known.and_then(|known| warning(known, range)) {
                completeness.report_doubt(text);
            }
            Ok(())
        });
    }
    let bucket = bucket.clone();
    base::task::spawn_restarting("restore_gap_watch", move || watch(bucket.clone(), gap.clone()));
}

async fn watch(bucket: Bucket, gap: KnownGap) {
    let folder = bucket.with_prefix("cluster").unwrap_or_else(|_| bucket.clone());
    let mut cursor = ChangeCursor::default();
    loop {
        if folder.may_have_changed(&mut cursor).await {
            match read(&bucket).await {
                Ok(found) => *gap.lock() = found,
                // A new cursor makes the next round read again.
                Err(_) => cursor = ChangeCursor::default(),
            }
        }
        tokio::time::sleep(WATCH_INTERVAL).await;
    }
}

/// Returns the warning for a read of `range`; `None` if it lies outside the `gap`.
fn warning(gap: TimeRange, range: TimeRange) -> Option<String> {
    let overlaps = gap.start_ns < range.end_ns && range.start_ns < gap.end_ns;
    let time = |ns: i64| rfc3339(ns / SECOND_NS * SECOND_NS);
    overlaps.then(|| {
        format!(
            "data from {} to {} may be missing, because the storage was restored from an earlier backup; \
             `trefoil cluster confirm-loss --all` ends this warning",
            time(gap.start_ns),
            time(gap.end_ns)
        )
    })
}

#[cfg(test)]
mod tests;
