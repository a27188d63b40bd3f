use super::folder::Folder;
use super::record::Record;
use super::*;
use base::Clock;
use bucket::Bucket;
use config::storage::FaultInjectionConfig;
use futures_util::FutureExt as _;
use model::{Labels, LabelsRef, RowColumns, RowRef, Signal, Stream, Tenant};
use std::num::NonZeroUsize;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use store::block::{self, BlockMeta};
use store::catalogue::{Catalogue, Change, Tombstone};
use tempfile::{TempDir, tempdir};
use tenant_state::{Documents, Edit, StateKind};

fn tenant(name: &str) -> Tenant {
    Tenant::new(name).unwrap()
}

/// Adds a block of metrics that is known by its `number`, in place of the blocks `replaced`.
async fn add(bucket: &Bucket, owner: &str, number: i64, replaced: &[&BlockMeta]) -> BlockMeta {
    let row = RowRef { ts_ns: number * 1000, body: &1f64.to_le_bytes(), metadata: LabelsRef::EMPTY };
    let rows =
        vec![(Arc::new(Stream::new(Labels::from_pairs([("app", "a")]))), RowColumns::from_rows([row]))];
    let (meta, bytes) = block::build(tenant(owner), Signal::Sample, rows, number..=number).unwrap();
    bucket.put(&meta.name, bytes).await.unwrap();
    let tombstone =
        |old: &&BlockMeta| Tombstone { tenant: old.tenant.clone(), name: old.name.clone(), at_ns: 0 };
    let change = Change {
        added: vec![meta.clone()],
        removed: replaced.iter().map(tombstone).collect(),
        ..Change::default()
    };
    let catalogue = Catalogue::new(bucket.clone(), Signal::Sample, "a".to_owned(), Clock::System);
    catalogue.commit(&change).await.unwrap();
    for old in replaced {
        bucket.delete(&old.name).await.unwrap();
    }
    meta
}

/// The numbers of the blocks in `bucket`, whose objects must exist.
async fn numbers(bucket: &Bucket) -> Vec<i64> {
    let mut numbers = Vec::new();
    for meta in store::read_block_list(bucket, Signal::Sample).await.unwrap() {
        bucket.get(&meta.name).await.unwrap();
        numbers.push(meta.min_ns / 1000);
    }
    numbers.sort_unstable();
    numbers
}

async fn write_rules(bucket: &Bucket, owner: &str, content: &str) {
    let rules = Documents::open(bucket, StateKind::RuleGroups);
    let name = format!("{owner}/loki");
    rules.update(&name, |_| Ok(Edit::Replace(content.into(), ()))).await.unwrap();
}

async fn rules(bucket: &Bucket, owner: &str) -> Option<String> {
    let document =
        Documents::open(bucket, StateKind::RuleGroups).read(&format!("{owner}/loki")).await.unwrap()?;
    Some(String::from_utf8(document.content.to_vec()).unwrap())
}

/// A storage and its backup.
struct Setup {
    storage: Bucket,
    folder: TempDir,
    destination: Destination,
}

impl Setup {
    fn new() -> Self {
        let folder = tempdir().unwrap();
        Self { storage: Bucket::memory(), destination: Destination::folder(folder.path()), folder }
    }

    fn in_bucket(bucket: &Bucket) -> Self {
        // All buckets in memory have one address, so the prefix tells them apart.
        let storage = Bucket::memory().with_prefix("data").unwrap();
        Self {
            storage,
            destination: Destination::bucket("s3://backups", bucket.clone()).unwrap(),
            ..Self::new()
        }
    }

    async fn back_up_flushed(&self, flushed_ns: Option<i64>) -> BackupOutcome {
        let options = RunOptions { flushed_ns, ..RunOptions::default() };
        back_up(&self.storage, &self.destination, &options, &mut |_, _, _| {}).await.unwrap()
    }

    fn path(&self) -> &Path {
        self.folder.path()
    }

    /// The folder as a server or an earlier release sees it.
    fn root(&self) -> Bucket {
        store::folder_bucket(self.path()).unwrap()
    }

    async fn back_up(&self, only: Option<&str>) -> BackupOutcome {
        back_up(&self.storage, &self.destination, &only_of(only), &mut |_, _, _| {}).await.unwrap()
    }

    async fn open(&self, id: Option<&str>) -> State {
        State::open(&self.destination, id, None).await.unwrap()
    }

    /// Restores into an empty storage.
    async fn restore(&self, id: Option<&str>) -> (Vec<i64>, RestoredBlocks) {
        let target = Bucket::memory();
        let restored = self.open(id).await.restore_blocks(&target, false, &mut |_, _, _| {}).await.unwrap();
        (numbers(&target).await, restored)
    }

    async fn ids(&self) -> Vec<u64> {
        list_states(&self.destination, None).await.unwrap().iter().map(|state| state.id).collect()
    }

    async fn prune_to_one(&self) -> PruneOutcome {
        prune(&self.destination, Keep::States(NonZeroUsize::MIN)).await.unwrap()
    }

    /// Whether a file of the backup has `text` in its name or content.
    async fn has(&self, text: &str) -> bool {
        let root = self.root();
        let mut has = false;
        for object in root.list("").await.unwrap() {
            has |= object.name.contains(text);
            has |= object.name.contains("rules")
                && root.get(&object.name).await.unwrap().ends_with(text.as_bytes());
        }
        has
    }
}

fn only_of(only: Option<&str>) -> RunOptions {
    RunOptions { tenant: only.map(tenant), ..RunOptions::default() }
}

fn says(texts: &[String], part: &str) -> bool {
    texts.iter().any(|text| text.contains(part))
}

#[tokio::test]
async fn each_state_is_restored_as_it_was_until_it_is_pruned() {
    let setup = Setup::new();
    let storage = &setup.storage;
    let raw = add(storage, "acme", 1, &[]).await;
    let _ = add(storage, "acme", 2, &[]).await;
    write_rules(storage, "acme", "secret").await;
    write_rules(storage, "gone", "removed outright").await;
    assert_eq!(setup.back_up(None).await.state, 1);
    add(storage, "acme", 3, &[&raw]).await;
    write_rules(storage, "acme", "clean").await;
    storage.delete(&storage.list("rules/gone").await.unwrap()[0].name).await.unwrap();
    let second = setup.back_up(None).await;
    assert_eq!((second.state, second.blocks.blocks, second.blocks.present, second.documents), (2, 1, 1, 1));

    let objects = setup.root().list("").await.unwrap();
    let third = setup.back_up(None).await;
    assert_eq!((third.state, third.is_new, third.found_state), (2, false, None));
    assert_eq!(setup.root().list("").await.unwrap(), objects, "a run without changes writes nothing");

    assert_eq!((setup.restore(None).await.0, setup.restore(Some("1")).await.0), (vec![2, 3], vec![1, 2]));
    assert_eq!((numbers(&setup.root()).await, rules(&setup.root(), "gone").await), (vec![2, 3], None));
    let first = setup.open(Some("1")).await;
    assert_eq!(rules(first.documents(), "acme").await.unwrap(), "secret");
    assert_eq!(rules(first.newest_documents(), "acme").await.unwrap(), "clean");

    assert_eq!(setup.prune_to_one().await, PruneOutcome { kept_in_use: vec![1], ..PruneOutcome::default() });
    drop(first);
    assert!(setup.has(&raw.name).await && setup.has("secret").await);
    let freed = PruneOutcome { states: vec![1], blocks: 1, bytes: raw.size_bytes, ..PruneOutcome::default() };
    assert_eq!(setup.prune_to_one().await, freed);
    assert!(!setup.has(&raw.name).await && !setup.has("secret").await);
    assert_eq!(setup.restore(None).await.0, [2, 3]);
    let error = State::open(&setup.destination, Some("1"), None).await.err().unwrap().to_string();
    assert!(error.contains("has no state \"1\""), "{error}");
}

#[tokio::test]
async fn runs_for_tenants_share_a_folder_and_wait_for_each_other() {
    let setup = Setup::new();
    let blue = add(&setup.storage, "blue", 1, &[]).await;
    let red = add(&setup.storage, "red", 2, &[]).await;
    write_rules(&setup.storage, "red", "first").await;
    let (one, other) = tokio::join!(setup.back_up(Some("blue")), setup.back_up(Some("red")));
    assert_eq!((one.state + other.state, setup.restore(None).await.0), (3, vec![1, 2]));

    add(&setup.storage, "blue", 3, &[&blue]).await;
    add(&setup.storage, "red", 4, &[&red]).await;
    write_rules(&setup.storage, "red", "second").await;
    setup.back_up(Some("blue")).await;
    setup.prune_to_one().await;
    assert_eq!((setup.restore(None).await.0, numbers(&setup.root()).await), (vec![2, 3], vec![2, 3]));
    assert_eq!(rules(setup.open(None).await.documents(), "red").await.unwrap(), "first");

    let target = Bucket::memory();
    let state = State::open(&setup.destination, None, Some(&tenant("red"))).await.unwrap();
    let restored = state.restore_blocks(&target, false, &mut |_, _, _| {}).await.unwrap();
    assert_eq!(restored.tenants, [tenant("red")]);
    let last_run_ns = list_states(&setup.destination, None).await.unwrap()[0].created_ns;
    assert!(state.recorded_ns().unwrap() < last_run_ns, "the blocks of this tenant are from an earlier run");
    assert_eq!(numbers(&target).await, [2]);
    let unknown =
        back_up(&setup.storage, &setup.destination, &only_of(Some("green")), &mut |_, _, _| {}).await;
    assert!(unknown.unwrap_err().to_string().contains("no blocks of the tenant green"));
    assert_eq!(setup.ids().await, [3]);
}

#[tokio::test]
async fn an_interrupted_run_adds_no_state_and_is_resumed() {
    let setup = Setup::new();
    let raw = add(&setup.storage, "acme", 1, &[]).await;
    setup.back_up(None).await;
    add(&setup.storage, "acme", 2, &[&raw]).await;
    let mut panics = |_, _, _| std::panic::resume_unwind(Box::new("interrupted"));
    let options = only_of(None);
    let run =
        std::panic::AssertUnwindSafe(back_up(&setup.storage, &setup.destination, &options, &mut panics));
    assert!(run.catch_unwind().await.is_err());
    assert_eq!((setup.ids().await, numbers(&setup.root()).await), (vec![1], vec![1]));
    let resumed = setup.back_up(None).await;
    assert_eq!((resumed.state, resumed.blocks.blocks, setup.restore(None).await.0), (2, 0, vec![2]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_state_has_the_blocks_and_the_progress_of_one_moment() {
    let setup = Setup::new();
    let progress = |bucket: &Bucket| Documents::open(bucket, StateKind::SamplingProgress);
    let mut last = add(&setup.storage, "acme", 1, &[]).await;
    // The second rewrite comes after the documents were copied.
    let mut rewrites = [2_u8, 3].into_iter();
    let mut rewrite = |_, _, _| {
        let Some(number) = rewrites.next() else { return };
        let step = async {
            last = add(&setup.storage, "acme", number.into(), &[&last]).await;
            progress(&setup.storage).update("acme", |_| Ok(Edit::Replace(vec![number], ()))).await.unwrap();
        };
        tokio::task::block_in_place(|| tokio::runtime::Handle::current().block_on(step));
    };
    back_up(&setup.storage, &setup.destination, &only_of(None), &mut rewrite).await.unwrap();
    let stored = progress(setup.open(None).await.documents()).read("acme").await.unwrap().unwrap();
    assert_eq!((setup.restore(None).await.0, stored.content.to_vec()), (vec![3], vec![3]));
}

#[tokio::test]
async fn an_incomplete_state_is_restored_only_on_request() {
    let setup = Setup::new();
    let raw = add(&setup.storage, "acme", 1, &[]).await;
    setup.back_up(None).await;
    let lost = add(&setup.storage, "acme", 2, &[&raw]).await;
    let _ = add(&setup.storage, "acme", 3, &[]).await;
    setup.storage.delete(&lost.name).await.unwrap();
    assert_eq!(setup.back_up(None).await.lost, std::slice::from_ref(&lost));
    assert_eq!(
        setup.prune_to_one().await,
        PruneOutcome { kept_complete: Some(1), ..PruneOutcome::default() }
    );

    let (found, restored) = setup.restore(None).await;
    assert!(found == [1] && says(&restored.omissions, "`--state 2`"), "{restored:?}");
    assert!(setup.restore(Some("1")).await.1.omissions.is_empty());
    let (found, restored) = setup.restore(Some("2")).await;
    assert!(found == [3] && says(&restored.omissions, &lost.name), "{restored:?}");

    std::fs::remove_file(Folder::new(setup.path()).blocks().join(&raw.name)).unwrap();
    assert!(says(&setup.restore(None).await.1.omissions, &raw.name));
}

#[tokio::test]
async fn the_stored_retention_is_restored_only_to_an_unused_storage() {
    use cluster::installation::{Description, InstallationRecord};
    let setup = Setup::new();
    add(&setup.storage, "acme", 1, &[]).await;
    let edit = |description: &mut Description| description.stored_retention = Some("30d".into());
    InstallationRecord::open(&setup.storage).await.change(&edit).await.unwrap();
    setup.back_up(None).await;
    let used = Bucket::memory();
    add(&used, "acme", 2, &[]).await;
    for (target, has_retention) in [(Bucket::memory(), true), (used, false)] {
        setup.open(None).await.restore_retention(&target).await.unwrap();
        let revision = InstallationRecord::open(&target).await.refresh().await.unwrap();
        assert_eq!(revision.description.stored_retention.is_some(), has_retention);
    }
}

#[tokio::test]
async fn an_empty_storage_does_not_become_the_newest_state() {
    let setup = Setup::new();
    add(&setup.storage, "acme", 1, &[]).await;
    setup.back_up(None).await;
    let error =
        back_up(&Bucket::memory(), &setup.destination, &only_of(None), &mut |_, _, _| {}).await.unwrap_err();
    assert!(error.to_string().contains("has no blocks"), "{error}");
    assert_eq!(setup.restore(None).await.0, [1]);
}

#[tokio::test]
async fn what_others_write_into_the_folder_becomes_a_state_and_harms_none() {
    let setup = Setup::new();
    // An earlier release has copied a block, and later its replacement.
    for number in [1, 2] {
        add(&setup.root(), "acme", number, &[]).await;
    }
    write_rules(&setup.root(), "acme", "old").await;
    let (found, restored) = setup.restore(None).await;
    assert!(found == [1, 2] && says(&restored.notes, "may count twice"), "{restored:?}");

    let live = add(&setup.storage, "acme", 2, &[]).await;
    let first = setup.back_up(None).await;
    assert_eq!((first.found_state, first.state, first.blocks.blocks), (Some(1), 2, 0));
    let states = list_states(&setup.destination, None).await.unwrap();
    assert_eq!(Vec::from_iter(states.iter().map(|state| state.may_count_twice)), [true, false]);
    assert_eq!(rules(setup.open(Some("1")).await.documents(), "acme").await.unwrap(), "old");

    // A server reads the folder, replaces a block and deletes its object.
    add(&setup.root(), "acme", 3, &[&live]).await;
    let (found, restored) = setup.restore(None).await;
    assert!(found == [2] && says(&restored.omissions, "`--state unrecorded`"), "{restored:?}");
    assert!(!says(&restored.notes, "may count twice"));
    assert_eq!(
        (setup.restore(Some("1")).await.0, setup.restore(Some("unrecorded")).await.0),
        (vec![1, 2], vec![3])
    );
    assert_eq!(setup.back_up(None).await.found_state, Some(3));
    assert_eq!((numbers(&setup.root()).await, setup.restore(None).await.0), (vec![2], vec![2]));

    let error =
        back_up(&setup.root(), &setup.destination, &only_of(None), &mut |_, _, _| {}).await.unwrap_err();
    assert!(error.to_string().contains("is the storage itself"), "{error}");
}

#[test]
fn the_golden_record_stays_readable_and_no_name_leads_out_of_the_folder() {
    let golden = include_bytes!("golden/version-1.state");
    let mut record = Record::decode("golden", golden).unwrap();
    assert_eq!((&record.tenant, record.blocks.len(), record.lost.len()), (&Some(tenant("acme")), 3, 1));
    let times_ns = ["acme", "shop", "old"].map(|name| record.listed_ns(&tenant(name)));
    assert_eq!(times_ns, [Some(1_760_000_000_000_000_000), Some(1_750_000_000_000_000_000), None]);
    assert_eq!(Record::decode("again", &record.encode().unwrap()).unwrap(), record);
    assert!(Record::decode("cut", &golden[..golden.len() - 1]).is_err());
    record.blocks[0].name = "acme/logs/../../../other.block".to_owned();
    assert!(Record::decode("hostile", &record.encode().unwrap()).is_err());
}

#[tokio::test]
async fn spans_stay_out_of_a_window_that_the_sampler_has_weighted() {
    let add_span = async |bucket: &Bucket, trace: u8, trace_state: &str| {
        let mut span = model::span::Span { trace_id: [trace; 16], ..Default::default() };
        let mut body = Vec::new();
        span.details.trace_state = trace_state.to_owned();
        span.encode_body(&mut body);
        let rows = RowColumns::from_rows([RowRef { ts_ns: 0, body: &body, metadata: LabelsRef::EMPTY }]);
        let stream = Arc::new(Stream::new(Labels::from_pairs([("resource.service.name", "shop")])));
        let (meta, bytes) = block::build(tenant("acme"), Signal::Span, vec![(stream, rows)], 0..=0).unwrap();
        bucket.put(&meta.name, bytes).await.unwrap();
        store::write_block_list(bucket, Signal::Span, &[meta]).await.unwrap();
    };
    let setup = Setup::new();
    add_span(&setup.storage, 1, "").await;
    setup.back_up(None).await;
    let state = setup.open(None).await;
    for (trace_state, copied) in [("ot=th:8,trefoil=sampled", 0), ("ot=th:8", 1)] {
        let target = Bucket::memory();
        add_span(&target, 2, trace_state).await;
        let restored = state.restore_blocks(&target, false, &mut |_, _, _| {}).await.unwrap();
        assert_eq!((restored.stats.blocks, says(&restored.notes, "left out spans")), (copied, copied == 0));
        assert!(restored.omissions.is_empty(), "{restored:?}");
    }
}

#[tokio::test]
async fn states_in_a_bucket_are_restored_as_they_were_until_they_are_pruned() {
    let bucket = Bucket::memory();
    let setup = Setup::in_bucket(&bucket);
    let raw = add(&setup.storage, "acme", 1, &[]).await;
    let _ = add(&setup.storage, "red", 2, &[]).await;
    write_rules(&setup.storage, "acme", "secret").await;
    write_rules(&setup.storage, "red", "first").await;
    assert_eq!((setup.back_up(None).await.state, setup.back_up(None).await.is_new), (1, false));
    add(&setup.storage, "acme", 3, &[&raw]).await;
    write_rules(&setup.storage, "acme", "clean").await;
    write_rules(&setup.storage, "red", "second").await;
    // An interrupted run has left a document behind.
    bucket.put("@states/2/documents/rules/left/loki/1", "secret".into()).await.unwrap();
    let id = setup.back_up(Some("acme")).await.state;
    assert_eq!(setup.ids().await, [1, id]);
    assert_eq!((setup.restore(None).await.0, setup.restore(Some("1")).await.0), (vec![2, 3], vec![1, 2]));
    assert_eq!(rules(setup.open(Some("1")).await.documents(), "acme").await.unwrap(), "secret");
    assert_eq!(rules(setup.open(None).await.documents(), "red").await.unwrap(), "first");

    let freed = PruneOutcome { states: vec![1], blocks: 1, bytes: raw.size_bytes, ..PruneOutcome::default() };
    assert_eq!((setup.prune_to_one().await, setup.restore(None).await.0), (freed, vec![2, 3]));
    for object in bucket.list("").await.unwrap() {
        assert!(!bucket.get(&object.name).await.unwrap().ends_with(b"secret"), "{object:?}");
    }
    let error = back_up(&bucket, &setup.destination, &only_of(None), &mut |_, _, _| {}).await.unwrap_err();
    assert!(error.to_string().contains("lies within the storage"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn failures_of_the_bucket_leave_only_whole_states() {
    let bucket = Bucket::memory();
    let mut failures = 0;
    let setup = Setup::in_bucket(&bucket);
    let mut last = add(&setup.storage, "acme", 0, &[]).await;
    setup.back_up_flushed(Some(0)).await;
    for number in 1..40 {
        last = add(&setup.storage, "acme", number, &[&last]).await;
        write_rules(&setup.storage, "acme", &number.to_string()).await;
        // A process dies at the first request that hangs, in each round after another number of requests.
        let faults = FaultInjectionConfig { hang_percent: 1, seed: number as u64, ..Default::default() };
        let destination = Destination::bucket("s3://backups", bucket.reconnect_with(&faults)).unwrap();
        let destination = destination.with_owner("node".to_owned());
        let options = RunOptions { flushed_ns: Some(number), ..RunOptions::default() };
        let run = async {
            back_up(&setup.storage, &destination, &options, &mut |_, _, _| {}).await.unwrap();
            prune(&destination, Keep::Complete(NonZeroUsize::new(2).unwrap())).await.unwrap();
        };
        failures += u32::from(tokio::time::timeout(Duration::from_secs(3), run).await.is_err());
        for state in list_states(&setup.destination, None).await.unwrap() {
            let id = state.id.to_string();
            let number = state.complete_until_ns.unwrap();
            assert_eq!(setup.restore(Some(&id)).await.0, [number]);
            let saved = rules(setup.open(Some(&id)).await.documents(), "acme").await;
            assert_eq!(saved, (number > 0).then(|| number.to_string()));
        }
    }
    let newest = *setup.ids().await.last().unwrap();
    assert!(failures >= 10 && newest > 3, "{failures} failures, and the state {newest}");
}

#[tokio::test]
async fn states_without_a_flush_push_no_complete_one_out() {
    for setup in [Setup::new(), Setup::in_bucket(&Bucket::memory())] {
        for (number, is_flushed) in [(1, true), (2, true), (3, false), (4, true), (5, false), (6, false)] {
            add(&setup.storage, "acme", number, &[]).await;
            let flushed_ns = is_flushed.then_some(number);
            assert_eq!(setup.back_up_flushed(flushed_ns).await.complete_until_ns, flushed_ns);
        }
        prune(&setup.destination, Keep::Complete(NonZeroUsize::new(2).unwrap())).await.unwrap();
        assert_eq!(setup.ids().await, [2, 3, 4, 5, 6]);
        assert_eq!(
            setup.back_up_flushed(Some(7)).await.state,
            7,
            "equal content is complete up to a later time"
        );
    }
}

#[tokio::test]
async fn only_the_owner_can_read_a_backup() {
    let setup = Setup::new();
    add(&setup.storage, "acme", 1, &[]).await;
    setup.back_up(None).await;
    std::fs::set_permissions(setup.path(), std::fs::Permissions::from_mode(0o755)).unwrap();
    setup.back_up(None).await;
    assert_eq!(setup.path().metadata().unwrap().permissions().mode() & 0o777, 0o700);
}
