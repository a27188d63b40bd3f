use super::*;
use crate::block;
use crate::catalogue::{Change, Tombstone};
use base::Clock;
use model::{LabelsRef, RowColumns, RowRef, Stream, Tenant};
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

#[tokio::test]
async fn the_names_are_those_of_the_live_blocks_even_without_their_objects() {
    let bucket = Bucket::memory();
    assert!(catalogued_names(&bucket).await.unwrap().is_empty());
    let tenant = Tenant::single();
    let lost = add(&bucket, &tenant, 1).await;
    let merged = add(&bucket, &tenant, 2).await;
    let removed = vec![Tombstone { tenant, name: merged, at_ns: 0 }];
    catalogue(&bucket, Signal::Line).commit(&Change { removed, ..Change::default() }).await.unwrap();
    bucket.delete(&lost).await.unwrap();
    assert_eq!(catalogued_names(&bucket).await.unwrap(), [lost]);
}
