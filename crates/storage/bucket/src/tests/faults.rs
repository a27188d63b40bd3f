//! Backends that fail and hang at random. The clock is simulated, so hanging takes no time.

use super::*;
use object_store::chunked::ChunkedStore;
use object_store::memory::InMemory;
use object_store::throttle::{ThrottleConfig, ThrottledStore};

fn faulty(faults: FaultInjectionConfig) -> Bucket {
    Bucket::faulty_memory(&faults, RETRIES_MAX)
}

#[tokio::test(start_paused = true)]
async fn a_hanging_backend_becomes_unavailable() {
    let faults = FaultInjectionConfig {
        hang_percent: 100,
        hang: Period::seconds(1 << 30),
        ..FaultInjectionConfig::default()
    };
    let bucket = faulty(faults);
    let started = tokio::time::Instant::now();
    let hung = bucket.get("some/name").await.unwrap_err();
    assert_eq!(hung.kind(), ErrorKind::Unavailable);
    assert_eq!(hung.message(), "memory: no response to get some/name within 10s");
    assert_eq!(
        crate::write_failures::public_cause(&crate::copy_error(&hung)).unwrap(),
        "the bucket does not answer"
    );
    let took = started.elapsed();
    assert!(took >= Duration::from_secs(20) && took <= Duration::from_secs(31), "{took:?}");
    assert_eq!(bucket.list("x").await.unwrap_err().kind(), ErrorKind::Unavailable);
    assert_eq!(bucket.delete("x").await.unwrap_err().kind(), ErrorKind::Unavailable);
    assert_eq!(bucket.get_ranges("x", 9, &[0..9]).await.unwrap_err().kind(), ErrorKind::Unavailable);
}

#[tokio::test(start_paused = true)]
async fn larger_transfers_get_more_time() {
    let faults = FaultInjectionConfig {
        hang_percent: 100,
        hang: Period::seconds(60),
        ..FaultInjectionConfig::default()
    };
    let bucket = faulty(faults);
    bucket.put("large", Bytes::from(vec![0; 60 << 20])).await.unwrap();
    assert_eq!(bucket.put("small", Bytes::new()).await.unwrap_err().kind(), ErrorKind::Unavailable);
}

#[tokio::test(start_paused = true)]
async fn a_slow_response_is_read_to_its_end() {
    const BYTES: u64 = 20 << 20;
    let parts = ChunkedStore::new(Arc::new(InMemory::new()), 1 << 20);
    // More than eight seconds for each part.
    let speed = ThrottleConfig { wait_get_per_byte: Duration::from_micros(8), ..ThrottleConfig::default() };
    let backend = Backend { store: Arc::new(ThrottledStore::new(parts, speed)), ..backend::memory() };
    let bucket = Bucket::open_backend(backend, &Config::for_tests(), &Registry::default()).unwrap();
    let content = Bytes::from(vec![7; BYTES as usize]);
    bucket.put("block", content.clone()).await.unwrap();
    let started = tokio::time::Instant::now();
    assert!(bucket.get("block").await.unwrap() == content);
    assert!(bucket.get_range("block", BYTES, 0..BYTES).await.unwrap() == content);
    assert!(started.elapsed() > Duration::from_secs(300), "{:?}", started.elapsed());
}

#[tokio::test(start_paused = true)]
async fn failed_requests_are_retried() {
    let bucket = faulty(FaultInjectionConfig { fail_percent: 20, ..FaultInjectionConfig::default() });
    let mut failed = 0;
    for number in 0..200 {
        let content = Bytes::from(number.to_string());
        let done = bucket.put(&format!("{number}"), content).await;
        failed += usize::from(done.is_err());
    }
    // One request in 125 fails three times.
    assert!(failed < 10, "{failed} of 200 failed");
}

#[tokio::test(start_paused = true)]
async fn creations_stay_exclusive_despite_faults() {
    for seed in 0..10 {
        let hang = Period::seconds(15);
        let bucket = faulty(FaultInjectionConfig { fail_percent: 30, hang_percent: 20, hang, seed });
        // Four writers count up together: each number is created by one of them.
        let writers: Vec<_> = (0..4)
            .map(|who| {
                let bucket = bucket.clone();
                tokio::spawn(async move {
                    let mut won = Vec::new();
                    let mut next = 0;
                    while won.len() < 10 {
                        let name = format!("{next:03}");
                        let content = Bytes::from(format!("{who}"));
                        match bucket.create(&name, content).await {
                            Ok(true) => {
                                won.push(next);
                                next += 1;
                            }
                            Ok(false) => next += 1,
                            Err(e) => assert_eq!(e.kind(), ErrorKind::Unavailable, "{e}"),
                        }
                    }
                    won
                })
            })
            .collect();
        let mut all = Vec::new();
        for writer in writers {
            all.extend(writer.await.unwrap());
        }
        all.sort_unstable();
        assert_eq!(all, (0..40).collect::<Vec<_>>(), "every number is won once");
    }
}
