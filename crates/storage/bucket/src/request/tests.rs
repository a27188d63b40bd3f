use super::*;
use base::metrics::Registry;
use std::sync::atomic::{AtomicU32, Ordering};

fn executor(retries_max: u32) -> RequestExecutor {
    let faults = FaultInjectionConfig::default();
    let backend = Backend { address: "test".to_owned(), ..crate::backend::memory() };
    RequestExecutor::new(&backend, retries_max, &faults, BucketMetrics::new(&Registry::default()))
}

fn request() -> Request<'static> {
    Request::new(Operation::Get, "name", 0)
}

fn broken() -> StoreError {
    StoreError::Generic { store: "test", source: "broken".into() }
}

#[tokio::test(start_paused = true)]
async fn only_temporary_errors_are_retried() {
    let sent = AtomicU32::new(0);
    let send = |failures: u32, error: fn() -> StoreError| {
        let before = sent.fetch_add(1, Ordering::Relaxed);
        async move { if before < failures { Err(error()) } else { Ok(before) } }
    };
    assert_eq!(executor(2).execute(request(), || send(2, broken)).await.unwrap(), 2);

    sent.store(0, Ordering::Relaxed);
    let failed = executor(2).execute(request(), || send(3, broken)).await.unwrap_err();
    assert_eq!((failed.kind(), sent.load(Ordering::Relaxed)), (ErrorKind::Unavailable, 3));
    assert_eq!(failed.message(), "test: get name: Generic test error: broken");

    sent.store(0, Ordering::Relaxed);
    let missing = || StoreError::NotFound { path: "name".to_owned(), source: "gone".into() };
    let failed = executor(2).execute(request(), || send(3, missing)).await.unwrap_err();
    assert_eq!((failed.kind(), sent.load(Ordering::Relaxed)), (ErrorKind::Missing, 1));
}

#[tokio::test(start_paused = true)]
async fn a_full_disk_is_recognised_by_the_cause_and_not_by_the_text() {
    let reason_for = async |source: fn() -> io::Error| {
        let send = || async { Err::<(), _>(StoreError::Generic { store: "test", source: source().into() }) };
        crate::copy_error(&executor(0).execute(request(), send).await.unwrap_err()).reason()
    };
    assert_eq!(reason_for(|| io::ErrorKind::StorageFull.into()).await, Some(ErrorReason::DiskFull));
    assert_eq!(reason_for(|| io::ErrorKind::QuotaExceeded.into()).await, Some(ErrorReason::DiskFull));
    // Retention deletes blocks early for this reason, so the text of a remote store must not give it.
    assert_eq!(reason_for(|| io::Error::other("no space left on device (os error 28)")).await, None);
}

#[tokio::test(start_paused = true)]
async fn all_attempts_together_keep_the_deadline() {
    let started = Instant::now();
    let failed = executor(1000).execute(request(), || async { Err::<(), _>(broken()) }).await.unwrap_err();
    assert_eq!(failed.kind(), ErrorKind::Unavailable);
    assert!(started.elapsed() <= Duration::from_secs(30));
}

#[tokio::test(start_paused = true)]
async fn a_busy_store_gets_longer_pauses_until_the_deadline() {
    let busy =
        || StoreError::Generic { store: "test", source: "status code: 503 Service Unavailable".into() };
    for transfer_time in [0, 512, 3600].map(Duration::from_secs) {
        let sent = parking_lot::Mutex::new(Vec::new());
        let send = || async {
            sent.lock().push(Instant::now());
            Err::<(), _>(busy())
        };
        let failed = executor(2).execute(Request { transfer_time, ..request() }, send).await.unwrap_err();
        assert_eq!(failed.kind(), ErrorKind::Unavailable);
        let sent = sent.into_inner();
        let pauses: Vec<f64> = sent.windows(2).map(|pair| (pair[1] - pair[0]).as_secs_f64()).collect();
        assert!(pauses.len() >= 2 && pauses[0] >= 1.6 && pauses[1] >= 3.2, "{pauses:?}");
        assert!(pauses.iter().sum::<f64>() <= 30.0, "{transfer_time:?}: {pauses:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_response_may_take_long_while_its_parts_arrive() {
    async fn receive(progress: &Progress, pause_s: u64) -> object_store::Result<()> {
        for _ in 0..20 {
            tokio::time::sleep(Duration::from_secs(pause_s)).await;
            progress.note();
        }
        Ok(())
    }
    for (pause_s, expected) in [(9, Ok(())), (11, Err("test: no response to get name within 10s"))] {
        let executor = executor(0);
        let progress = Progress::default();
        let send = || receive(&progress, pause_s);
        let received = executor.execute_with_progress(request(), &progress, send).await;
        assert_eq!(received.as_ref().copied().map_err(Error::message), expected, "{pause_s} s between parts");
    }
}
