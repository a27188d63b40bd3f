use super::*;

#[test]
fn full_traces_are_rejected_until_they_are_dropped() {
    let sizes = TraceSizes::default();
    let tenant = Tenant::single();
    let add = |trace: u8, bytes, now_ns| sizes.try_add(&tenant, [trace; 16], bytes, 100, now_ns);
    assert!(add(1, 60, 0) && add(1, 40, 0));
    assert!(!add(1, 1, 0), "full");
    assert!(add(2, 100, 0), "another one");
    let other = Tenant::new("other").unwrap();
    assert!(sizes.try_add(&other, [1; 16], 100, 100, 0), "another tenant's");
    assert!(!add(1, 1, GENERATION_NS), "kept for a generation, and for another one since it was used");
    assert!(!add(1, 1, 2 * GENERATION_NS));
    assert!(add(2, 1, 2 * GENERATION_NS), "not used for two generations");
}

#[test]
fn memory_is_bounded() {
    let sizes = TraceSizes::default();
    let tenant = Tenant::single();
    for trace in 0..250_000u128 {
        sizes.try_add(&tenant, trace.to_be_bytes(), 1, 100, 0);
    }
    let generations = sizes.0.lock();
    assert!(generations.new.len() + generations.old.len() <= 2 * TRACES_MAX);
}
