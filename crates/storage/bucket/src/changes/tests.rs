use super::*;
use crate::backend;
use base::metrics::Registry;
use base::unit::{Period, SECOND_NS};
use config::Config;
use config::storage::FaultInjectionConfig;
use object_store::throttle::{ThrottleConfig, ThrottledStore};
use std::sync::Arc;

/// A process over a bucket that others have, too.
struct Process {
    bucket: Bucket,
    rules: Bucket,
}

fn process(backend: &backend::Backend, others: OtherServers) -> Process {
    faulty_process(backend, others, FaultInjectionConfig::default())
}

fn faulty_process(backend: &backend::Backend, others: OtherServers, faults: FaultInjectionConfig) -> Process {
    let mut config = Config::for_tests();
    config.trefoil.bucket_faults = faults;
    config.trefoil.cache_size.0 = 0;
    "blue".clone_into(&mut config.common.storage.object_store.storage_prefix);
    let bucket = Bucket::open_backend(backend.clone(), &config, &Registry::default()).unwrap();
    bucket.set_other_servers(move || others);
    Process { rules: bucket.with_prefix("rules").unwrap(), bucket }
}

impl Process {
    async fn version(&self) -> u64 {
        self.rules.list_watched("").await.unwrap().len() as u64
    }

    /// Changes the document as a program that does not know the mark.
    async fn replace_silently(&self, version: u64) {
        assert!(self.rules.create(&format!("a/{}", version + 1), Bytes::new()).await.unwrap());
    }

    async fn replace(&self, version: u64) {
        self.replace_silently(version).await;
        self.bucket.announce_change().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_sees_announced_changes_at_once_and_others_within_minutes() {
    let backend = backend::memory();
    let [reader, writer] = [(); 2].map(|()| process(&backend, OtherServers::Announcing));
    for version in 0..3 {
        assert_eq!([reader.version().await, writer.version().await], [version; 2]);
        writer.replace(version).await;
    }
    // The writer creates the next mark.
    assert_eq!([writer.version().await, reader.version().await], [3; 2]);
    assert_eq!(reader.bucket.size(NAME).await.unwrap(), 32, "it is below the prefix");
    writer.replace_silently(3).await;
    assert_eq!(reader.version().await, 3, "nothing is listed");
    tokio::time::advance(CLUSTER_LISTING_AGE).await;
    assert_eq!(reader.version().await, 4);
}

#[tokio::test(start_paused = true)]
async fn the_only_server_sees_its_own_changes_at_once_and_those_of_commands_after_a_minute() {
    let backend = backend::memory();
    let server = process(&backend, OtherServers::None);
    let command = process(&backend, OtherServers::Unknown);
    assert_eq!(server.version().await, 0);
    server.replace(0).await;
    assert_eq!(server.version().await, 1);
    command.replace(1).await;
    assert_eq!(server.version().await, 1, "the mark is not read");
    tokio::time::advance(QUIET_MARK_AGE).await;
    assert_eq!(server.version().await, 2);
    command.replace_silently(2).await;
    tokio::time::advance(ALONE_LISTING_AGE).await;
    assert_eq!(server.version().await, 3);
}

#[tokio::test(start_paused = true)]
async fn beside_unknown_servers_each_look_lists() {
    let server = process(&backend::memory(), OtherServers::Unknown);
    for version in 0..3 {
        assert_eq!(server.version().await, version);
        server.replace_silently(version).await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_announcement_that_failed_follows_with_the_next_look_or_at_the_end_of_a_command() {
    for is_command in [false, true] {
        let mut repeated = 0;
        for seed in 0..32 {
            let backend = backend::memory();
            let reader = process(&backend, OtherServers::Announcing);
            // A request that hangs takes longer than an announcement may.
            let slow = FaultInjectionConfig {
                hang_percent: 100,
                hang: Period(3 * SECOND_NS),
                seed,
                ..Default::default()
            };
            let writer = faulty_process(&backend, OtherServers::Announcing, slow);
            assert_eq!(reader.version().await, 0);
            writer.replace(0).await;
            if reader.version().await == 1 {
                continue;
            }
            if is_command {
                writer.bucket.finish_announcements().await.unwrap();
            } else {
                assert_eq!(writer.version().await, 1);
            }
            let version = reader.version().await;
            // The next look is as short of time as the first attempt.
            assert!(version == 1 || !is_command, "{seed}");
            repeated += version;
        }
        assert!(repeated > 0, "no announcement was lost and repeated");
    }
}

#[tokio::test(start_paused = true)]
async fn a_command_learns_that_its_change_is_not_announced() {
    let failing = FaultInjectionConfig { fail_percent: 100, ..Default::default() };
    let command = faulty_process(&backend::memory(), OtherServers::Unknown, failing);
    command.bucket.finish_announcements().await.expect("nothing has changed");
    command.bucket.announce_change().await;
    assert_eq!(command.bucket.finish_announcements().await.unwrap_err().kind(), ErrorKind::Unavailable);
}

#[tokio::test(start_paused = true)]
async fn a_mark_that_cannot_be_deleted_is_overwritten() {
    let backend = backend::memory();
    let never =
        ThrottleConfig { wait_delete_per_call: Duration::from_secs(3600), ..ThrottleConfig::default() };
    let store = Arc::new(ThrottledStore::new(backend.store.clone(), never));
    let writer = process(&backend::Backend { store, ..backend.clone() }, OtherServers::Announcing);
    let reader = process(&backend, OtherServers::Announcing);
    for version in 0..2 {
        assert_eq!(reader.version().await, version);
        writer.replace(version).await;
    }
    assert_eq!(reader.version().await, 2);
}

#[tokio::test(start_paused = true)]
async fn a_store_with_a_rate_limit_gets_no_new_mark_during_a_series_of_changes() {
    let server = process(&backend::memory(), OtherServers::Announcing);
    server.bucket.inner.requests.has_rate_limit.store(true, Ordering::Relaxed);
    for version in 0..5 {
        server.replace(version).await;
        assert_eq!(server.version().await, version + 1);
        assert_eq!(server.bucket.size(NAME).await.unwrap_err().kind(), ErrorKind::Missing);
    }
    tokio::time::advance(CREATION_PAUSE).await;
    assert_eq!((server.version().await, server.bucket.size(NAME).await.unwrap()), (5, 32));
}

#[tokio::test(start_paused = true)]
async fn a_slow_store_gets_no_further_listings() {
    let backend = backend::memory();
    let store = Arc::new(ThrottledStore::new(backend.store.clone(), ThrottleConfig::default()));
    let server = process(&backend::Backend { store: store.clone(), ..backend }, OtherServers::None);
    let mut cursor = ChangeCursor::default();
    assert!(server.rules.may_have_changed(&mut cursor).await);
    store.config_mut(|config| config.wait_get_per_call = 2 * TIMEOUT);
    for _ in 0..600 {
        sleep(Duration::from_secs(1)).await;
        assert!(!server.rules.may_have_changed(&mut cursor).await);
    }
}
