use super::*;
use crate::block;
use crate::catalogue::Tombstone;
use base::Clock;
use model::{LabelsRef, RowColumns, RowRef, Stream, TimeRange};
use std::collections::BTreeSet;
use std::sync::Arc;

async fn add(bucket: &Bucket, tenant: &Tenant, number: i64) -> String {
    let text = format!("row {number}");
    let row = RowRef { ts_ns: number, body: text.as_bytes(), metadata: LabelsRef::EMPTY };
    let stream = Arc::new(Stream::new(model::Labels::from_pairs([("app", "a")])));
    let rows = vec![(stream, RowColumns::from_rows([row]))];
    let (meta, bytes) = block::build(tenant.clone(), Signal::Line, rows, number..=number).unwrap();
    bucket.put(&meta.name, bytes).await.unwrap();
    let catalogue = Catalogue::new(bucket.clone(), Signal::Line, "a".to_owned(), Clock::System);
    catalogue.commit(&Change { added: vec![meta.clone()], ..Change::default() }).await.unwrap();
    meta.name
}

async fn names(bucket: &Bucket, tenant: &Tenant) -> BTreeSet<String> {
    let catalogue = Catalogue::new(bucket.clone(), Signal::Line, "b".to_owned(), Clock::System);
    catalogue.refresh().await.unwrap();
    let blocks = catalogue.state().blocks(tenant, TimeRange::ALL);
    blocks.iter().map(|meta| meta.name.clone()).collect()
}

/// Runs a [`BlockCopy`] to its end.
async fn copy_blocks(
    from: &Bucket,
    to: &Bucket,
    signal: Signal,
    tenant: Option<&Tenant>,
    mut on_progress: impl FnMut(u64, u64) + Send,
) -> Result<CopyStats> {
    let mut copy = BlockCopy::new(from, to, signal, tenant).await?;
    while copy.missing_range().is_some() {
        copy.copy_next(&mut on_progress).await?;
    }
    copy.check_complete().map(|()| copy.stats())
}

async fn copy(from: &Bucket, to: &Bucket, tenant: Option<&Tenant>) -> CopyStats {
    copy_blocks(from, to, Signal::Line, tenant, |done, total| assert!(done <= total)).await.unwrap()
}

#[tokio::test]
async fn a_repeated_copy_adds_only_new_blocks() {
    let from = Bucket::memory();
    let to = Bucket::memory();
    let tenant = Tenant::single();
    let mut expected = BTreeSet::new();
    for number in 0..70 {
        expected.insert(add(&from, &tenant, number).await);
    }
    assert_eq!(copy(&from, &to, None).await.blocks, 70);
    assert_eq!(names(&to, &tenant).await, expected);
    expected.insert(add(&from, &tenant, 100).await);
    let stats = copy(&from, &to, None).await;
    assert_eq!((stats.blocks, stats.present), (1, 70));
    assert_eq!(names(&to, &tenant).await, expected);
}

#[tokio::test]
async fn blocks_that_are_merged_during_the_copy_are_not_missing() {
    let from = Bucket::memory();
    let to = Bucket::memory();
    let tenant = Tenant::single();
    let kept = add(&from, &tenant, 1).await;
    let merged = add(&from, &tenant, 2).await;
    let mut copy = BlockCopy::new(&from, &to, Signal::Line, None).await.unwrap();
    // The object of a compacted block is deleted after a while, which a long copy exceeds.
    let into = add(&from, &tenant, 3).await;
    let catalogue = Catalogue::new(from.clone(), Signal::Line, "a".to_owned(), Clock::System);
    let removed = vec![Tombstone { tenant: tenant.clone(), name: merged.clone(), at_ns: 0 }];
    catalogue.commit(&Change { removed, ..Change::default() }).await.unwrap();
    from.delete(&merged).await.unwrap();
    while copy.missing_range().is_some() {
        copy.copy_next(|done, total| assert!(done <= total)).await.unwrap();
    }
    assert_eq!(names(&to, &tenant).await, BTreeSet::from([kept, into]));
    copy.check_complete().unwrap();
}

#[tokio::test]
async fn lost_blocks_fail_a_copy_after_the_others_and_return_from_a_backup() {
    let from = Bucket::memory();
    let backup = Bucket::memory();
    let tenant = Tenant::single();
    let gone = add(&from, &tenant, 1).await;
    let cut = add(&from, &tenant, 2).await;
    let kept = add(&from, &tenant, 3).await;
    copy(&from, &backup, None).await;
    from.delete(&gone).await.unwrap();
    from.delete(&cut).await.unwrap();
    from.put(&cut, "short".into()).await.unwrap();
    let to = Bucket::memory();
    let error = copy_blocks(&from, &to, Signal::Line, None, |_, _| {}).await.unwrap_err();
    assert!(error.to_string().ends_with(&format!("{gone}, {cut}")), "{error}");
    assert_eq!(names(&to, &tenant).await, BTreeSet::from([kept]));

    let mut moving = BlockCopy::new(&from, &to, Signal::Line, None).await.unwrap();
    moving.copy_next(|_, _| {}).await.unwrap();
    moving.hand_over_losses().await.unwrap();
    assert_eq!(names(&to, &tenant).await.len(), 3);

    let stats = copy(&backup, &from, None).await;
    assert_eq!((stats.blocks, stats.present), (2, 1));
    assert_eq!(copy(&from, &to, None).await.blocks, 2);
}

#[tokio::test]
async fn a_damaged_block_fails_each_backup_and_is_moved_as_it_is() {
    let from = Bucket::memory();
    let to = Bucket::memory();
    let tenant = Tenant::single();
    let damaged = add(&from, &tenant, 1).await;
    let kept = add(&from, &tenant, 2).await;
    let mut bytes = from.get(&damaged).await.unwrap().to_vec();
    bytes[10] ^= 1;
    from.delete(&damaged).await.unwrap();
    from.put(&damaged, bytes.clone().into()).await.unwrap();
    for _ in 0..2 {
        let error = copy_blocks(&from, &to, Signal::Line, None, |_, _| {}).await.unwrap_err();
        assert!(error.to_string().ends_with(&format!(": {damaged}")), "{error}");
        assert_eq!(names(&to, &tenant).await, BTreeSet::from([kept.clone()]));
    }

    let mut moving = BlockCopy::new(&from, &to, Signal::Line, None).await.unwrap();
    moving.copy_next(|_, _| {}).await.unwrap();
    moving.hand_over_losses().await.unwrap();
    assert_eq!(to.get(&damaged).await.unwrap(), bytes);
    assert_eq!(names(&to, &tenant).await, BTreeSet::from([damaged, kept]));
}

#[tokio::test]
async fn one_tenant_is_copied_into_a_bucket_with_others() {
    let from = Bucket::memory();
    let to = Bucket::memory();
    let [blue, red] = ["blue", "red"].map(|name| Tenant::new(name).unwrap());
    let moved = add(&from, &blue, 1).await;
    add(&from, &red, 2).await;
    let kept = add(&to, &red, 3).await;
    assert_eq!(copy(&from, &to, Some(&blue)).await.blocks, 1);
    assert_eq!(names(&to, &blue).await, BTreeSet::from([moved]));
    assert_eq!(names(&to, &red).await, BTreeSet::from([kept]));
}
