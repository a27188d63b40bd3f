use super::*;

fn one(name: &str, help: &str) -> MetadataByMetric {
    let metadata = MetricMetadata { name: b"", kind: MetricType::Gauge, help: help.as_bytes(), unit: b"s" };
    [(name.to_owned(), CachedMetadata::new(&metadata, 1 << 20))].into_iter().collect()
}

#[test]
fn the_newest_metadata_counts_per_tenant() {
    let cache = MetricMetadataCache::default();
    let [a, b] = ["a", "b"].map(|id| Tenant::new(id).unwrap());
    cache.put(&a, one("up", "old"));
    cache.put(&a, one("up", "new"));
    cache.put(&a, one("down", "other"));
    cache.put(&b, one("up", "of b"));
    let shown = |tenant| {
        let all = cache.all(tenant);
        all.into_iter().map(|(name, metadata)| format!("{name} {}", metadata.help)).collect::<Vec<_>>()
    };
    assert_eq!(shown(&a), ["down other", "up new"]);
    assert_eq!(shown(&b), ["up of b"]);
    assert_eq!(cache.get(&a, "up").unwrap().unit, "s");
    assert_eq!(cache.get(&a, "none"), None);
}

#[test]
fn memory_is_bounded() {
    let cache = MetricMetadataCache::default();
    let help = "x".repeat(1 << 20);
    for tenant in 0..10 {
        let tenant = Tenant::new(&format!("t{tenant}")).unwrap();
        (0..20).for_each(|at| cache.put(&tenant, one(&format!("m{at}"), &help)));
        assert!(cache.all(&tenant).len() < 16);
        // An entry can be replaced by a smaller one although the budget is used up.
        if let Some((name, _)) = cache.all(&tenant).first() {
            cache.put(&tenant, one(name, "short"));
            assert_eq!(cache.get(&tenant, name).unwrap().help, "short");
        }
    }
    assert!(cache.state.lock().bytes <= BYTES_MAX);
    let long = MetricMetadata { help: "éé".as_bytes(), ..MetricMetadata::default() };
    assert_eq!(CachedMetadata::new(&long, 3).help, "é");
}
