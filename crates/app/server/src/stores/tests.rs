use super::*;
use base::metrics::Registry;
use base::{Clock, Pool};
use bucket::Bucket;
use config::Config;
use limits::Limits;

fn replaying(done_bytes: u64, total_bytes: u64) -> Phase {
    Phase::Replaying { done_bytes, total_bytes }
}

#[test]
fn phases_are_combined() {
    let failed = || Phase::Failed("disk".to_owned());
    let opening = || Phase::Opening;
    let ready = || Phase::Ready;
    for (phases, expected) in [
        ([ready(), ready(), ready()], ready()),
        ([ready(), opening(), replaying(1, 2)], opening()),
        ([ready(), replaying(5, 10), ready()], replaying(65, 130)),
        ([opening(), ready(), failed()], failed()),
        ([ready(), Phase::Draining, ready()], Phase::Draining),
    ] {
        assert_eq!(combined(&phases, [(20, 20), (5, 10), (40, 100)]), expected);
    }
}

#[test]
fn replayed_logs_stay_in_the_total() {
    let (senders, phases): (Vec<_>, Vec<_>) = (0..3).map(|_| watch::channel(Phase::Opening)).unzip();
    let mut progress = StartupProgress { phases, replayed_bytes: [(0, 0); 3] };
    assert_eq!(progress.phase(), Phase::Opening);
    for (sender, total) in senders.iter().zip([10, 20, 30]) {
        sender.send_replace(replaying(1, total));
    }
    assert_eq!(progress.phase(), replaying(3, 60));
    senders[0].send_replace(Phase::Ready);
    assert_eq!(progress.phase(), replaying(12, 60));
    for sender in &senders {
        sender.send_replace(Phase::Ready);
    }
    assert_eq!(progress.phase(), Phase::Ready);
}

#[tokio::test]
async fn progress_follows_all_stores_until_shutdown() {
    let dir = tempfile::tempdir().unwrap();
    let mut config = Config::for_tests();
    config.common.path_prefix = dir.path().display().to_string();
    let shared = SharedResources::new(
        Arc::new(config),
        Bucket::memory(),
        Limits::default().fixed(),
        Clock::System,
        Registry::default(),
        Pool::new(1).unwrap(),
    );
    let stores = Stores::open(&shared).await.unwrap();
    let mut progress = stores.startup_progress();
    while progress.phase() != Phase::Ready {
        assert!(progress.changed().await);
    }
    assert_eq!(
        stores.phases(),
        [("logs", Phase::Ready), ("metrics", Phase::Ready), ("traces", Phase::Ready)]
    );
    stores.shutdown().await;
    assert!(stores.phases().iter().all(|(_, phase)| *phase == Phase::Closed));
    // The logs are released.
    Stores::open(&shared).await.unwrap();
}
