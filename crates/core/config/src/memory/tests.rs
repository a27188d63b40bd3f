use super::*;
use base::unit::ByteSize;

const MB: u64 = 1 << 20;

#[test]
fn defaults_follow_the_container_up_to_their_bounds() {
    let megabytes = |available_mb: u64| {
        let plan = MemoryPlan::new(&Config::default(), available_mb * MB);
        [plan.head_bytes, plan.flush_bytes, plan.push_bytes, plan.query_bytes, plan.page_cache_bytes]
            .map(|bytes| bytes / MB)
    };
    assert_eq!(megabytes(512), [128, 32, 128, 128, 32]);
    assert_eq!(megabytes(1024), [256, 64, 256, 256, 64]);
    assert_eq!(megabytes(65_536), [3072, 128, 2048, 16_384, 256]);
}

#[test]
fn settings_hold_whatever_the_container_has() {
    let mut config = Config::default();
    config.trefoil.head_memory = ByteSize(900 * MB);
    config.trefoil.query_memory = ByteSize(800 * MB);
    config.trefoil.flush_bytes = ByteSize(700 * MB);
    config.distributor.max_inflight_bytes = ByteSize(600 * MB);
    config.trefoil.page_cache = Some(ByteSize(0));
    let plan = MemoryPlan::new(&config, 512 * MB);
    let sizes =
        [plan.head_bytes, plan.query_bytes, plan.flush_bytes, plan.sample_flush_bytes, plan.push_bytes];
    assert_eq!(sizes.map(|bytes| bytes / MB), [900, 800, 700, 700, 600]);
    assert_eq!(plan.page_cache_bytes, 0, "0 switches the cache off");
}

#[test]
fn a_process_without_heads_gives_their_share_to_its_own_work() {
    let megabytes = |target: &str| {
        let plan = MemoryPlan::new(&Config { target: target.to_owned(), ..Config::default() }, 320 * MB);
        [plan.query_bytes / MB, plan.merge_bytes / MB]
    };
    assert_eq!([megabytes("all"), megabytes("ingester"), megabytes("distributor")], [[80, 32]; 3]);
    assert_eq!([megabytes("querier"), megabytes("ruler"), megabytes("backend")], [[200, 32]; 3]);
    assert_eq!(megabytes("distributor,querier"), [160, 32]);
    assert_eq!(megabytes("compactor"), [80, 112]);
}

#[test]
fn a_set_total_has_the_effect_of_a_container_of_that_size() {
    let mut config = Config::default();
    let in_container = MemoryPlan::new(&config, 1 << 30);
    config.trefoil.memory_limit.0 = 1 << 30;
    assert_eq!((MemoryPlan::new(&config, 64 << 30), config.memory_plan()), (in_container, in_container));
    assert_eq!(config.memory_limit().source, "trefoil.memory_limit");
}
