use super::*;
use tenant_state::{Documents, StateKind};

fn metadata(help: &str) -> CachedMetadata {
    CachedMetadata { kind: MetricType::Counter, help: help.to_owned(), unit: String::new() }
}

#[tokio::test]
async fn metadata_survive_a_restart_and_are_shared_by_nodes() {
    let documents = Documents::in_memory(StateKind::MetricMetadata);
    let node = || StoredMetricMetadata::new(Arc::default(), documents.clone());
    let put = |node: &StoredMetricMetadata, name: &str, help: &str| {
        let metrics = MetadataByMetric::from([(name.to_owned(), metadata(help))]);
        node.state.metric_metadata.put(&Tenant::single(), metrics);
    };
    let a = node();
    let b = node();
    put(&a, "hits_total", "Hits.");
    put(&b, "misses_total", "Misses.");
    a.save().await;
    b.save().await;
    let restarted = node();
    put(&restarted, "hits_total", "All hits.");
    restarted.load(&mut Versions::new()).await.unwrap();
    let all = restarted.state.metric_metadata.all(&Tenant::single());
    let expected = [("hits_total", "All hits."), ("misses_total", "Misses.")];
    assert_eq!(all, expected.map(|(name, help)| (name.to_owned(), metadata(help))));
    assert!(a.state.metric_metadata.take_changed().is_empty(), "nothing is stored again without a change");
    let versions = documents.versions("").await.unwrap();
    let other = node();
    put(&other, "hits_total", "Hits.");
    other.save().await;
    assert_eq!(documents.versions("").await.unwrap(), versions, "another node has stored the same");
    other.state.metric_metadata.forget_tenant(&Tenant::single());
    assert_eq!(other.state.metric_metadata.all(&Tenant::single()), []);
}

#[tokio::test]
async fn a_save_returns_the_versions_that_need_no_load() {
    let documents = Documents::in_memory(StateKind::MetricMetadata);
    for help in ["Hits.", "Hits.", "All hits."] {
        let node = StoredMetricMetadata::new(Arc::default(), documents.clone());
        let metrics = MetadataByMetric::from([("hits_total".to_owned(), metadata(help))]);
        node.state.metric_metadata.put(&Tenant::single(), metrics);
        let saved = node.save_changed().await;
        assert_eq!(saved.len(), 1);
        assert_eq!(saved, documents.versions("").await.unwrap(), "{help}");
    }
}
