use super::*;
use crate::ErasureStage;
use model::Signal;
use parking_lot::Mutex;

/// Holders with a cache for each of `kinds`, and the kinds whose caches were cleared.
fn caches(kinds: &[StateKind]) -> (Holders, Arc<Mutex<Vec<StateKind>>>) {
    let mut holders = Holders::default();
    let cleared = Arc::new(Mutex::new(Vec::new()));
    for &kind in kinds {
        let cleared = cleared.clone();
        holders.add_cache(kind, move |_| cleared.lock().push(kind));
    }
    (holders, cleared)
}

fn erasure(stage: ErasureStage) -> Erasure {
    Erasure { stage, ..Erasure::of_streams(Tenant::single(), Signal::Line, Vec::new(), 0) }
}

#[tokio::test]
async fn a_request_clears_a_cache_once_if_its_kind_says_so_and_a_removal_clears_all() {
    let kinds = [StateKind::SlowQueries, StateKind::Agents, StateKind::HaElections];
    let (holders, cleared) = caches(&kinds);
    for stage in [ErasureStage::Hidden, ErasureStage::Due] {
        holders.erase(&erasure(stage)).await.unwrap();
        assert_eq!(*cleared.lock(), [StateKind::SlowQueries]);
    }
    holders.forget_tenant(&Tenant::single()).await;
    assert_eq!(cleared.lock()[1..], kinds);
}

#[tokio::test]
async fn a_holder_that_fails_is_named_and_does_not_stop_the_others() {
    let (holders, cleared) = caches(&[StateKind::Pins, StateKind::SlowQueries]);
    let error = holders.erase(&erasure(ErasureStage::Hidden)).await.unwrap_err();
    assert!(error.message().contains(StateKind::Pins.declaration().name), "{error}");
    assert_eq!(*cleared.lock(), [StateKind::SlowQueries]);
}

#[test]
fn kinds_that_need_a_holder_are_missing_until_they_have_one() {
    let missing = caches(&[StateKind::AdmissionCaches]).0.missing();
    for (kind, is_missing) in [
        (StateKind::SlowQueries, true),
        (StateKind::Pins, true),
        (StateKind::AdmissionCaches, false),
        (StateKind::AuditLog, false),
    ] {
        assert_eq!(missing.contains(&kind), is_missing, "{kind:?}");
    }
    assert!(caches(&Holders::default().missing()).0.missing().is_empty());
}
