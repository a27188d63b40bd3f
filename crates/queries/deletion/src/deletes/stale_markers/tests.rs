use super::*;
use crate::deletes::VisibleRows;
use base::unit::{DAY_NS, SECOND_NS};
use base::{Clock, Pool};
use bucket::Bucket;
use model::memory_store::MemoryStore;
use model::sample::STALE_BITS;
use model::{BatchBuilder, Labels, LabelsRef, RejectReason, RejectedStream, RowRef, Tenant, float_body};
use parking_lot::Mutex;
use tenant_state::{Documents, StateKind};

const STALE: f64 = f64::from_bits(STALE_BITS);

/// Notes the users of the last batch, and reports its last stream as rejected.
#[derive(Default)]
struct LastBatch(Mutex<Vec<String>>);

impl Append for LastBatch {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        *self.0.lock() =
            batch.streams().map(|stream| stream.labels.get("user").unwrap().to_owned()).collect();
        let last = RejectedStream {
            stream: batch.stream_count() - 1,
            reason: RejectReason::OwnerLimit { limit: 1 },
        };
        Box::pin(std::future::ready(Ok(Ack { rejected: vec![last] })))
    }
}

fn batch(clock: &Clock, samples: &[(&str, f64)]) -> Batch {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, clock.now_ns());
    for (user, value) in samples {
        let row = RowRef { ts_ns: clock.now_ns(), body: &float_body(*value), metadata: LabelsRef::EMPTY };
        batch.add_rows(Labels::from_pairs([("__name__", "cart"), ("user", user)]).as_ref(), [row]);
    }
    batch.build()
}

#[tokio::test]
async fn only_a_marker_that_would_be_the_only_row_of_a_deleted_series_is_dropped() {
    let store = Arc::new(MemoryStore::new());
    let clock = Clock::manual(DAY_NS);
    let last = Arc::new(LastBatch::default());
    let documents = Documents::open(&Bucket::memory(), StateKind::DeleteRequests);
    let requests = Arc::new(DeleteRequests::new(documents, clock.clone()));
    requests.refresh().await.unwrap();
    let visible = Arc::new(VisibleRows::new(store.clone(), requests.clone(), Pool::inline()));
    let filter = StaleMarkerFilter::new(last.clone(), visible, requests.clone());

    store.append(batch(&clock, &[("gone", 1.0), ("sent again", 1.0), ("in batch", 1.0)])).await.unwrap();
    let selection = [(Signal::Sample, r#"{user=~"gone|sent again|in batch"}"#)];
    requests.add(&Tenant::single(), &selection, TimeRange::new(0, DAY_NS + 1)).await.unwrap();
    clock.advance(15 * SECOND_NS);
    store.append(batch(&clock, &[("sent again", 2.0)])).await.unwrap();
    clock.advance(15 * SECOND_NS);
    let samples =
        [("gone", STALE), ("sent again", STALE), ("in batch", 2.0), ("in batch", STALE), ("other", STALE)];
    let ack = filter.append(batch(&clock, &samples)).await.unwrap();
    assert_eq!(*last.0.lock(), ["sent again", "in batch", "in batch", "other"]);
    assert_eq!(ack.rejected[0].stream, 4, "positions are those of the caller's batch");
    assert_eq!(filter.append(batch(&clock, &samples[..1])).await.unwrap(), Ack::default());

    clock.advance(SCRAPE_INTERVAL_MAX_NS);
    filter.append(batch(&clock, &samples[..1])).await.unwrap();
    assert_eq!(*last.0.lock(), ["gone"], "older requests cost a push nothing");

    requests
        .add(&Tenant::single(), &[(Signal::Sample, r#"{user="old"}"#)], TimeRange::new(0, 1))
        .await
        .unwrap();
    filter.append(batch(&clock, &[("old", STALE)])).await.unwrap();
    assert_eq!(*last.0.lock(), ["old"], "a request for a past range has not emptied the series");
}
