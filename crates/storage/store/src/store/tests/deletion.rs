//! Deletion of rows from heads, blocks and compacted blocks.

use super::*;
use base::unit::DAY_NS;
use model::{Deletion, RowColumns};

/// Deletes rows of the application `a` with a text.
struct TextDeletion {
    text: &'static str,
    matchers: Vec<Matcher>,
    tenant: Tenant,
    received_until_ns: i64,
    range: TimeRange,
}

pub(super) fn deletion(text: &'static str) -> Arc<dyn Deletion> {
    deletion_until(text, i64::MAX)
}

fn deletion_until(text: &'static str, received_until_ns: i64) -> Arc<dyn Deletion> {
    deletion_in(text, TimeRange::new(NOW_NS, NOW_NS + 100), received_until_ns)
}

pub(super) fn deletion_in(text: &'static str, range: TimeRange, received_until_ns: i64) -> Arc<dyn Deletion> {
    let matchers = vec![Matcher::new("app", MatchOp::Equal, "a").unwrap()];
    Arc::new(TextDeletion { text, matchers, tenant: Tenant::single(), received_until_ns, range })
}

impl Deletion for TextDeletion {
    fn tenant(&self) -> &Tenant {
        &self.tenant
    }

    fn range(&self) -> TimeRange {
        self.range
    }

    fn matchers(&self) -> &[Matcher] {
        &self.matchers
    }

    fn received_until_ns(&self) -> i64 {
        self.received_until_ns
    }

    fn removes_streams(&self) -> bool {
        false
    }

    fn remaining(&self, _: LabelsRef<'_>, rows: &RowColumns) -> Option<RowColumns> {
        let is_kept = |row: &RowRef<'_>| {
            !self.range().contains(row.ts_ns) || !String::from_utf8_lossy(row.body).contains(self.text)
        };
        Some(RowColumns::from_rows(rows.rows().filter(is_kept))).filter(|kept| kept.len() < rows.len())
    }
}

#[tokio::test]
async fn chosen_rows_leave_heads_and_blocks() {
    let mut setup = TestSetup::new();
    setup.config.compactor.retention_delete_delay = Period(0);
    let store = setup.open().await;
    push(&store, "a", &[(NOW_NS, "secret 1"), (NOW_NS + 1, "kept 1"), (NOW_NS + 200, "secret later")]).await;
    push(&store, "b", &[(NOW_NS, "secret of b")]).await;
    store.flush(None).await.unwrap();
    push(&store, "c", &[(NOW_NS, "secret of c")]).await;
    store.flush(None).await.unwrap();
    push(&store, "a", &[(NOW_NS + 2, "secret 2"), (NOW_NS + 3, "kept 2")]).await;
    let before: Vec<String> =
        store.engine.catalogue.state().all_blocks().map(|meta| meta.name.clone()).collect();

    let model::PlannedDeletion { rows, run } = store.plan_deletion(deletion("secret")).await.unwrap();
    assert_eq!((rows, texts(&store).await.len()), (2, 7), "the rows are counted before any is removed");
    assert_eq!(run.await.unwrap(), 2);
    let left = ["kept 1", "kept 2", "secret later", "secret of b", "secret of c"];
    assert_eq!(texts(&store).await, left);
    assert_eq!(store.delete(deletion("secret")).await.unwrap(), 0, "there is nothing left to delete");
    let after: Vec<String> =
        store.engine.catalogue.state().all_blocks().map(|meta| meta.name.clone()).collect();
    assert_eq!(
        before.iter().filter(|name| after.contains(name)).count(),
        1,
        "only the block of c is unchanged"
    );
    store.engine.delete_removed(NOW_NS).await.unwrap();
    assert_eq!(
        setup.bucket.list("").await.unwrap().iter().filter(|object| object.name.ends_with(".block")).count(),
        3
    );

    assert_eq!(store.delete(deletion("")).await.unwrap(), 2, "a block can lose all its rows");
    assert_eq!(texts(&store).await, left[2..]);
    kill(store).await;
    assert_eq!(texts(&setup.open().await).await, left[2..], "the log does not bring them back");
}

/// Texts of the rows that `deletion` leaves.
async fn remaining(store: &Store, deletion: &Arc<dyn Deletion>) -> Vec<String> {
    let runs = store.select_remaining(selection(Direction::Forward), [deletion.clone()].into());
    let runs: Vec<Run> = runs.map(|run| run.unwrap()).collect().await;
    let rows = rows_of(&runs).into_iter();
    rows.map(|(_, _, text)| text.trim_end_matches("{}").to_owned()).collect()
}

#[tokio::test]
async fn rows_that_are_loaded_after_a_deletion_stay() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    store.keep_separate(Arc::new(|_| Ok(vec![NOW_NS])));
    push(&store, "a", &[(NOW_NS, "secret"), (NOW_NS + 1, "kept")]).await;
    store.separate(&Tenant::single(), NOW_NS).await.unwrap();
    // Received in the same moment, and one row equals a deleted one.
    push(&store, "a", &[(NOW_NS, "secret"), (NOW_NS + 2, "secret again")]).await;
    let deletion = deletion_until("secret", NOW_NS);
    let left = ["secret", "kept", "secret again"];
    assert_eq!(remaining(&store, &deletion).await, left);
    store.flush(None).await.unwrap();
    store.compact_now().await.unwrap();
    assert_eq!(blocks(&store), 2, "they are not merged");
    assert_eq!(remaining(&store, &deletion).await, left);
    assert_eq!(store.delete(deletion.clone()).await.unwrap(), 1);
    assert_eq!(texts(&store).await, left);
}

#[tokio::test]
async fn rows_that_are_loaded_after_a_deletion_outlive_a_restart() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    push(&store, "a", &[(NOW_NS, "secret")]).await;
    store.separate(&Tenant::single(), NOW_NS).await.unwrap();
    let mut later = BatchBuilder::new(Tenant::single(), Signal::Line, NOW_NS + 1);
    let row = RowRef { ts_ns: NOW_NS + 1, body: b"secret again", metadata: LabelsRef::EMPTY };
    later.add_rows(Labels::from_pairs([("app", "a")]).as_ref(), [row]);
    store.append(later.build()).await.unwrap();
    kill(store).await;

    let store = setup.open().await;
    let deletion = deletion_until("secret", NOW_NS);
    assert_eq!(remaining(&store, &deletion).await, ["secret again"]);
    assert_eq!(store.delete(deletion).await.unwrap(), 1);
    assert_eq!(texts(&store).await, ["secret again"]);
}

/// Deletes all rows of the application `a`, received until [`NOW_NS`].
struct StreamDeletion {
    tenant: Tenant,
    matchers: Vec<Matcher>,
    range: TimeRange,
}

impl Deletion for StreamDeletion {
    fn tenant(&self) -> &Tenant {
        &self.tenant
    }

    fn range(&self) -> TimeRange {
        self.range
    }

    fn matchers(&self) -> &[Matcher] {
        &self.matchers
    }

    fn received_until_ns(&self) -> i64 {
        NOW_NS
    }

    fn removes_streams(&self) -> bool {
        true
    }

    fn remaining(&self, _: LabelsRef<'_>, _: &RowColumns) -> Option<RowColumns> {
        Some(RowColumns::default())
    }
}

#[tokio::test]
async fn deleted_streams_leave_room_for_others_at_once() {
    let mut setup = TestSetup::new();
    setup.limits = Limits { max_global_streams_per_user: 2, ..Limits::default() }.fixed();
    let store = setup.open().await;
    let refused = async |app| store.append(batch(app, &[(NOW_NS, "x")])).await.unwrap().rejected.len();
    let end = async |range| {
        let matchers = vec![Matcher::new("app", MatchOp::Equal, "a").unwrap()];
        store
            .end_streams(Arc::new(StreamDeletion { tenant: Tenant::single(), matchers, range }))
            .await
            .unwrap();
    };
    for is_in_block in [false, true] {
        let others = if is_in_block { ["d", "e"] } else { ["b", "c"] };
        assert_eq!([refused("a").await, refused(others[0]).await, refused(others[1]).await], [0, 0, 1]);
        if is_in_block {
            store.flush(None).await.unwrap();
        }
        end(TimeRange::new(0, NOW_NS - DAY_NS)).await;
        assert_eq!(refused(others[1]).await, 1, "its recent rows stay");
        end(TimeRange::new(0, NOW_NS + 1)).await;
        assert_eq!([refused(others[1]).await, refused("a").await], [0, 1]);
        let tenant = store.engine.tenant(&Tenant::single());
        assert_eq!(tenant.admission.remove_idle(i64::MAX), 2);
    }
}

#[tokio::test]
async fn a_deletion_passes_over_a_lost_block_and_ends_when_it_is_given_up() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    for text in ["secret 1", "secret 2"] {
        push(&store, "a", &[(NOW_NS, text)]).await;
        store.flush(None).await.unwrap();
    }
    let lost = store.engine.catalogue.state().all_blocks().next().unwrap().name.clone();
    setup.bucket.delete(&lost).await.unwrap();
    store.engine.block_cache.remove(&lost);
    let error = store.delete(deletion("secret")).await.unwrap_err();
    assert!(error.to_string().contains(&lost), "{error}");
    assert_eq!(blocks(&store), 1);
    assert_eq!(store.give_up_lost_blocks().await.unwrap(), 1);
    assert_eq!(store.delete(deletion("secret")).await.unwrap(), 0);
}
