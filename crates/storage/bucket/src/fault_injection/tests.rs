use super::*;

#[test]
fn faults_are_as_frequent_as_configured_and_repeatable() {
    let config =
        FaultInjectionConfig { fail_percent: 30, hang_percent: 10, ..FaultInjectionConfig::default() };
    let faults_of = |config: &FaultInjectionConfig| -> Vec<Fault> {
        let injector = FaultInjector::new(config);
        (0..10_000).map(|_| injector.next()).collect()
    };
    let faults = faults_of(&config);
    assert_eq!(faults, faults_of(&config));
    assert_ne!(faults, faults_of(&FaultInjectionConfig { seed: 2, ..config }));
    let count = |expected: Fault| faults.iter().filter(|fault| **fault == expected).count();
    for (fault, expected) in [
        (Fault::Fail { executed: false }, 1500),
        (Fault::Fail { executed: true }, 1500),
        (Fault::Hang { executed: false }, 500),
        (Fault::Hang { executed: true }, 500),
    ] {
        assert!(count(fault).abs_diff(expected) < expected / 5, "{fault:?}");
    }
    let without_faults = FaultInjector::new(&FaultInjectionConfig::default());
    assert!((0..1000).all(|_| without_faults.next() == Fault::None));
}

#[tokio::test(start_paused = true)]
async fn a_repeated_put_succeeds_behind_a_gateway() {
    let bucket = crate::Bucket::memory();
    bucket.set_connection(Connection::HidesConflicts);
    for _ in 0..2 {
        bucket.put("a", "mine".into()).await.unwrap();
    }
    let error = bucket.put_new("a", "mine".into()).await.unwrap_err();
    assert_eq!(error.kind(), base::ErrorKind::Unavailable);
}
