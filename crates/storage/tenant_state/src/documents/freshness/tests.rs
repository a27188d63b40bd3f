use super::*;
use base::unit::DAY_NS;
use std::sync::atomic::{AtomicUsize, Ordering};

#[test]
fn a_look_is_old_20_seconds_later_and_after_the_clock_was_set_back() {
    let freshness = Freshness::default();
    assert!(freshness.is_old(&Clock::manual(0)));
    freshness.note(DAY_NS);
    for (later_ns, is_old) in
        [(0, false), (20 * SECOND_NS, false), (20 * SECOND_NS + 1, true), (-21 * SECOND_NS, true)]
    {
        assert_eq!(freshness.is_old(&Clock::manual(DAY_NS + later_ns)), is_old, "{later_ns}");
    }
}

#[tokio::test(start_paused = true)]
async fn callers_share_one_refresh_and_go_on_if_it_hangs() {
    let freshness = Freshness::default();
    let clock = Clock::manual(DAY_NS);
    let refreshes = AtomicUsize::new(0);
    let refresh = async || -> Result<()> {
        refreshes.fetch_add(1, Ordering::Relaxed);
        std::future::pending().await
    };
    let began = tokio::time::Instant::now();
    tokio::join!(
        freshness.ensure(&clock, Box::pin(refresh())),
        freshness.ensure(&clock, Box::pin(refresh()))
    );
    assert_eq!((refreshes.load(Ordering::Relaxed), freshness.is_old(&clock)), (1, false));
    assert!(began.elapsed() < 2 * TIMEOUT);
}
