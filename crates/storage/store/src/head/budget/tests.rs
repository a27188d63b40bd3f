use super::*;
use base::ErrorKind;

#[tokio::test(start_paused = true)]
async fn a_reservation_waits_and_fails_if_memory_is_not_released() {
    let budget = HeadBudget::new(100);
    let wait = Duration::from_secs(5);
    budget.charge(60);
    let reserved = budget.reserve(40, wait).await.unwrap();
    assert_eq!(budget.reserve(1, wait).await.unwrap_err().kind(), ErrorKind::Busy);
    assert_eq!(budget.reserve(101, wait).await.unwrap_err().kind(), ErrorKind::Limit);
    drop(reserved);
    assert_eq!(budget.used_bytes(), 60);
}

#[tokio::test(start_paused = true)]
async fn released_memory_wakes_a_waiting_reservation() {
    let budget = HeadBudget::new(100);
    budget.charge(100);
    let waiting = budget.clone();
    let waiter =
        tokio::spawn(async move { waiting.reserve(50, Duration::from_secs(5)).await.map(|r| r.bytes) });
    tokio::task::yield_now().await;
    budget.release(30);
    tokio::task::yield_now().await;
    assert!(!waiter.is_finished());
    budget.release(30);
    assert_eq!(waiter.await.unwrap().unwrap(), 50);
}

#[test]
fn rows_from_the_log_may_exceed_the_budget() {
    let budget = HeadBudget::new(100);
    budget.charge(150);
    assert!(budget.should_flush());
    assert!(budget.try_reserve(1).is_none());
    budget.release(150);
    assert_eq!(budget.used_bytes(), 0);
}

#[test]
fn only_stores_with_a_large_share_must_flush() {
    let logs = HeadBudget::new(800);
    let [metrics, traces] = [Signal::Sample, Signal::Span].map(|signal| logs.for_signal(signal));
    logs.charge(590);
    assert!(![&logs, &metrics, &traces].iter().any(|budget| budget.should_flush()));
    metrics.charge(99);
    assert_eq!([&logs, &metrics, &traces].map(|budget| budget.should_flush()), [true, false, false]);
    let reserved = metrics.try_reserve(1).unwrap();
    assert_eq!([&logs, &metrics, &traces].map(|budget| budget.should_flush()), [true, true, false]);
    assert_eq!((metrics.share_bytes(), metrics.used_bytes()), (100, 690));
    traces.charge(110);
    assert!(!logs.must_flush() && traces.should_flush() && traces.try_reserve(1).is_none());
    logs.charge(400);
    assert!(!logs.must_flush());
    traces.charge(1);
    assert!(logs.must_flush());
    drop(reserved);
    logs.release(990);
    metrics.release(99);
    assert_eq!((logs.share_bytes(), metrics.share_bytes(), traces.used_bytes()), (0, 0, 111));
}

#[test]
fn a_backlog_of_lines_leaves_room_for_samples() {
    let logs = HeadBudget::new(800);
    let [metrics, traces] = [Signal::Sample, Signal::Span].map(|signal| logs.for_signal(signal));
    logs.charge(800);
    assert!(logs.try_reserve(1).is_none() && traces.try_reserve(1).is_none());
    let _reserved = metrics.try_reserve(100).unwrap();
    assert!(metrics.try_reserve(1).is_none());
    assert!(!logs.must_flush(), "a replay has room for all that was acknowledged");
}
