use super::*;

#[test]
fn refuses_beyond_the_limit_and_counts_returned_bytes() {
    let budget = ByteBudget::new("test", 10);
    let mut lease = budget.lease(6).unwrap();
    let error = budget.lease(5).unwrap_err();
    assert_eq!(error.kind(), crate::ErrorKind::Limit);
    assert!(error.message().contains("limit 10 bytes"), "{error}");
    lease.grow(4).unwrap();
    assert!(lease.grow(1).is_err());
    lease.shrink(3);
    assert_eq!((lease.bytes(), budget.used_bytes()), (7, 7));
    drop(lease);
    assert_eq!((budget.used_bytes(), budget.peak_bytes()), (0, 10));
}

#[test]
fn a_refused_lease_does_not_block_smaller_ones() {
    let budget = ByteBudget::new("test", 10);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for _ in 0..20_000 {
                assert!(budget.lease(11).is_err());
            }
        });
        for _ in 0..20_000 {
            assert!(budget.lease(10).is_ok());
        }
    });
}

#[test]
fn a_part_counts_in_the_whole_in_steps() {
    let busy = Refusal { kind: ErrorKind::Unavailable, advice: "ask again later" };
    let whole = ByteBudget::with_refusal("server", 3 * STEP_BYTES as u64, busy);
    let part = |limit_bytes| whole.part("query", limit_bytes, Refusal::default());
    let one = part(u64::MAX);
    let other = part(100);
    let mut lease = one.lease(1).unwrap();
    assert_eq!((one.used_bytes(), whole.used_bytes()), (1, STEP_BYTES as u64));
    lease.grow(STEP_BYTES as u64).unwrap();
    assert_eq!(whole.used_bytes(), 2 * STEP_BYTES as u64);
    let small = other.lease(100).unwrap();
    assert_eq!(other.lease(1).unwrap_err().kind(), ErrorKind::Limit);
    let refused = lease.grow(STEP_BYTES as u64).unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::Unavailable);
    assert!(refused.message().starts_with("server memory limit exceeded"), "{refused}");
    assert!(refused.message().ends_with("; ask again later"), "{refused}");
    assert_eq!((lease.bytes(), one.used_bytes()), (1 + STEP_BYTES as u64, 1 + STEP_BYTES as u64));
    lease.resize(5).unwrap();
    assert_eq!(whole.used_bytes(), 2 * STEP_BYTES as u64);
    drop((lease, small));
    assert_eq!(whole.used_bytes(), 0);
}

#[test]
fn the_whole_is_exact_after_concurrent_use_of_a_part() {
    let whole = ByteBudget::new("server", 5 * STEP_BYTES as u64);
    let part = whole.part("query", u64::MAX, Refusal::default());
    std::thread::scope(|scope| {
        for thread in 1..=4_u64 {
            let part = &part;
            scope.spawn(move || {
                for round in 0..5_000 {
                    let lease = part.lease(thread * 20_011 + round);
                    let _more = part.lease(STEP_BYTES as u64 - 1);
                    drop(lease);
                }
            });
        }
    });
    assert_eq!((part.used_bytes(), whole.used_bytes()), (0, 0));
    assert!(whole.lease(whole.limit_bytes()).is_ok());
}
