//! A restore of series into a store that has their sums, and the reverse.

use super::*;
use crate::StoredForm::{Series, Sums};
use crate::store::tests::restore::{Backup, deletion_of};

/// The answers that show a series beside its sum, or a needless cut at midnight.
async fn totals(metrics: &Metrics) -> [Points; 2] {
    [metrics.points(QUERIES[0].0, 50, 5 * MINUTE_NS).await, metrics.points(QUERIES[2].0, 50, MINUTE_NS).await]
}

#[tokio::test(flavor = "multi_thread")]
async fn series_never_return_beside_their_sums_but_other_rows_of_their_blocks_do() {
    let metrics = Metrics::new().await;
    let mut backups = Vec::new();
    let summaries = metrics.points("summary", 50, MINUTE_NS).await;
    for (now_ns, without) in [(FIRST_DAY_DUE_NS, "pod"), (NOW_NS, "pod"), (NOW_NS, "zone")] {
        backups.push(Backup::of(&metrics.store).await);
        metrics.limits.lock().label_aggregation.extend((without == "zone").then(|| rule(without)));
        assert!(metrics.aggregate(now_ns).await > 0);
        let before = totals(&metrics).await;
        for backup in &backups {
            let mistake = deletion_of("__name__", "summary", TimeRange::ALL);
            metrics.store.delete(mistake.clone()).await.unwrap();
            assert_eq!(backup.restore(&metrics.store, &[mistake]).await, [(Sums, false)]);
            assert_eq!(totals(&metrics).await, before);
            assert_eq!(metrics.points("summary", 50, MINUTE_NS).await, summaries);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sums_never_arrive_beside_their_series() {
    let metrics = Metrics::new().await;
    let raw = Metrics::new().await;
    let before = totals(&raw).await;
    for now_ns in [FIRST_DAY_DUE_NS, NOW_NS] {
        metrics.aggregate(now_ns).await;
        assert_eq!(Backup::of(&metrics.store).await.restore(&raw.store, &[]).await, [(Series, false)]);
        assert_eq!(totals(&raw).await, before);
    }
    raw.store.delete(deletion_of("pod", "1", TimeRange::ALL)).await.unwrap();
    // Pod 3 keeps the sum of its zone out after midnight. Before, the storage has no member of it.
    let left_out = Backup::of(&metrics.store).await.restore(&raw.store, &[]).await;
    assert_eq!(left_out, [(Series, false), (Series, true)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_sum_has_lost_returns_only_from_a_backup_with_that_sum() {
    let metrics = Metrics::new().await;
    let raw = Backup::of(&metrics.store).await;
    metrics.aggregate(NOW_NS).await;
    let aggregated = Backup::of(&metrics.store).await;
    let before = totals(&metrics).await;
    // The second request also removes the record of the members.
    for end_ns in [MIDNIGHT_NS - 10 * MINUTE_NS, MIDNIGHT_NS + 10 * MINUTE_NS] {
        let mistake =
            [deletion_of("__name__", "queue", TimeRange::new(MIDNIGHT_NS - 20 * MINUTE_NS, end_ns))];
        metrics.store.delete(mistake[0].clone()).await.unwrap();
        let damaged = totals(&metrics).await;
        assert_eq!(raw.restore(&metrics.store, &mistake).await, [(Sums, false), (Sums, true)]);
        assert_eq!(totals(&metrics).await, damaged);
        assert_eq!(aggregated.restore(&metrics.store, &mistake).await, []);
        assert_eq!(totals(&metrics).await, before);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn downsampled_series_get_their_samples_back() {
    let metrics = Metrics::new().await;
    let backup = Backup::of(&metrics.store).await;
    let before = totals(&metrics).await;
    let after = Period(DAY_NS);
    let interval = Period(10 * MINUTE_NS);
    metrics.limits.lock().downsampling =
        vec![DownsamplingRule { after, interval, ..DownsamplingRule::default() }];
    assert!(metrics.store.engine.downsample(NOW_NS, CompactionMode::Forced).await.unwrap() > 0);
    assert_eq!(backup.restore(&metrics.store, &[]).await, []);
    assert_eq!(totals(&metrics).await[1], before[1]);
}
