use super::RestoreScope::{Documents as NoBlocks, DocumentsAndBlocks as Blocks};
use super::*;
use crate::deletes::requests::removal::ALL_ROWS;
use base::Clock;
use base::unit::{DAY_NS, HOUR_NS};
use bucket::Bucket;
use model::TimeRange;
use tenant_state::{Documents, StateKind};

struct Storage {
    bucket: Bucket,
    clock: Clock,
    tenant: Tenant,
}

impl Storage {
    fn new(clock: &Clock) -> Self {
        Self { bucket: Bucket::memory(), clock: clock.clone(), tenant: Tenant::single() }
    }

    /// Each call is another process, which knows only what is stored.
    async fn requests(&self) -> DeleteRequests {
        let documents = Documents::open(&self.bucket, StateKind::DeleteRequests);
        let requests = DeleteRequests::new(documents, self.clock.clone());
        requests.refresh().await.unwrap();
        requests
    }

    async fn add(&self, id: &str, queries: &[(Signal, &str)]) {
        self.requests().await.put(&self.tenant, id.to_owned(), queries, TimeRange::ALL).await.unwrap();
        self.clock.advance(HOUR_NS);
    }

    async fn finish_all(&self) {
        let requests = self.requests().await;
        for (tenant, request, _) in requests.due(0) {
            requests.finish(&tenant, &request, 1).await.unwrap();
        }
        self.clock.advance(HOUR_NS);
    }

    async fn back_up(&self) -> SavedRequests {
        let requests = self.requests().await;
        let of_state = requests.saved(&self.tenant, &requests).await.unwrap();
        SavedRequests { newest: of_state.clone(), of_state, recorded_ns: Some(self.clock.now_ns()) }
    }

    async fn restore(&self, saved: &SavedRequests, scope: RestoreScope) -> RestoredRequests {
        let requests = self.requests().await;
        let before = requests.all(&self.tenant).unwrap();
        let preview = requests.restore(&self.tenant, saved, scope, true).await.unwrap();
        assert_eq!(self.requests().await.all(&self.tenant).unwrap(), before, "a dry run writes nothing");
        let restored = requests.restore(&self.tenant, saved, scope, false).await.unwrap();
        assert_eq!((&preview.reopened, preview.is_changed), (&restored.reopened, restored.is_changed));
        restored
    }

    async fn reopened(&self, saved: &SavedRequests, scope: RestoreScope) -> Vec<String> {
        Vec::from_iter(self.restore(saved, scope).await.reopened)
    }
}

const LINES: &[(Signal, &str)] = &[(Signal::Line, r#"{app="shop"}"#)];

#[tokio::test]
async fn only_requests_whose_rows_may_return_are_reopened() {
    let clock = Clock::manual(DAY_NS);
    let old = Storage::new(&clock);
    let new = Storage::new(&clock);
    old.add("before", LINES).await;
    old.finish_all().await;
    old.add("during", LINES).await;
    let mut saved = old.back_up().await;
    old.add("after", LINES).await;
    old.finish_all().await;
    saved.newest = old.back_up().await.newest;

    let without_blocks = old.restore(&saved, NoBlocks).await;
    assert!(without_blocks.reopened.is_empty() && !without_blocks.is_changed);
    assert_eq!(Vec::from_iter(without_blocks.erasures.iter().map(|one| one.stage)), [ErasureStage::Due; 2]);
    assert_eq!(old.reopened(&saved, Blocks).await, ["after", "during"]);

    // The state has never met the request of another storage, however early that was finished.
    new.add("foreign", LINES).await;
    new.finish_all().await;
    let later = SavedRequests { recorded_ns: Some(clock.now_ns()), newest: Vec::new(), ..saved.clone() };
    assert_eq!(new.reopened(&later, Blocks).await, ["during", "foreign"]);
    assert_eq!(new.requests().await.all(&new.tenant).unwrap().len(), 3, "the finished one is listed");

    let of_earlier_release = SavedRequests { recorded_ns: None, ..saved };
    assert_eq!(old.reopened(&of_earlier_release, Blocks).await, ["after", "before", "during"]);
}

#[tokio::test]
async fn a_reopened_request_can_be_cancelled_and_stays_cancelled() {
    let storage = Storage::new(&Clock::manual(DAY_NS));
    let mut saved = storage.back_up().await;
    storage.add("mistake", &[LINES[0], (Signal::Sample, "up")]).await;
    storage.finish_all().await;
    saved.newest = storage.back_up().await.newest;
    storage.clock.advance(2 * DAY_NS);

    assert_eq!(storage.reopened(&saved, Blocks).await, ["mistake"]);
    let requests = storage.requests().await;
    assert_eq!((requests.due(0).len(), requests.due(1).len()), (2, 0));
    assert_eq!(requests.separation_times(Signal::Line, &storage.tenant).unwrap(), [DAY_NS]);
    requests.cancel(&storage.tenant, "mistake", 1).await.unwrap();

    let again = storage.restore(&saved, Blocks).await;
    assert!(!again.is_changed && again.erasures.is_empty());
    assert_eq!(storage.requests().await.all(&storage.tenant).unwrap(), []);
}

#[tokio::test]
async fn a_request_that_was_cancelled_after_its_state_is_not_saved() {
    let storage = Storage::new(&Clock::manual(DAY_NS));
    storage.add("cancelled", LINES).await;
    let of_state = storage.requests().await;
    let newest = storage.requests().await;
    let unaware = Storage::new(&storage.clock).requests().await;
    newest.cancel(&storage.tenant, "cancelled", DAY_NS).await.unwrap();
    assert_eq!(of_state.saved(&storage.tenant, &unaware).await.unwrap().len(), 1);
    assert_eq!(of_state.saved(&storage.tenant, &newest).await.unwrap(), []);
}

#[tokio::test]
async fn an_open_request_goes_on_hiding_blocks_that_also_have_later_rows() {
    let storage = Storage::new(&Clock::manual(DAY_NS));
    let saved = storage.back_up().await;
    storage.add("open", LINES).await;
    let hides_mixed_blocks = async || {
        let hidden = storage.requests().await.hidden(Signal::Line, &storage.tenant, TimeRange::ALL).unwrap();
        hidden[0].concerns(DAY_NS, 2 * DAY_NS)
    };
    for _ in 0..2 {
        assert_eq!(storage.reopened(&saved, Blocks).await, ["open"]);
        assert!(hides_mixed_blocks().await);
        storage.clock.advance(HOUR_NS);
    }
    storage.finish_all().await;
    storage.restore(&saved, Blocks).await;
    assert!(!hides_mixed_blocks().await, "they were compacted after the deletion");
}

#[tokio::test]
async fn the_removal_of_a_restored_tenant_erases_no_state() {
    for scope in [NoBlocks, Blocks] {
        let storage = Storage::new(&Clock::manual(DAY_NS));
        let saved = storage.back_up().await;
        storage.add("removal", &ALL_ROWS).await;
        let erasure_count = async || storage.requests().await.erasures(&storage.tenant).await.unwrap().len();
        assert_eq!(erasure_count().await, 3);
        assert!(storage.restore(&saved, scope).await.erasures.is_empty());
        assert_eq!(erasure_count().await, 0);
        assert_eq!(storage.requests().await.due(0).len(), 3, "its rows stay hidden");
        assert!(!storage.restore(&saved, NoBlocks).await.is_changed);
    }
}

#[tokio::test]
async fn a_pending_request_is_told_from_a_processed_one() {
    let storage = Storage::new(&Clock::manual(DAY_NS));
    let saved = storage.back_up().await;
    storage.add("processed", LINES).await;
    storage.finish_all().await;
    storage.add("pending", LINES).await;
    let restored = storage.restore(&saved, Blocks).await;
    assert_eq!(Vec::from_iter(restored.reopened), ["pending", "processed"]);
    assert_eq!(Vec::from_iter(restored.processed), ["processed"]);
}
