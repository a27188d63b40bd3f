use super::*;
use crate::evaluator::{AlertSink, Environment};
use crate::file::parse_group;
use crate::group::GroupDefaults;
use base::{Clock, Pool};
use bucket::Bucket;
use model::memory_store::MemoryStore;
use model::{PerSignal, Select};

struct NoSink;

impl AlertSink for NoSink {
    fn send(&self, _: &Tenant, _: Vec<crate::alert::AlertMessage>) {}
}

fn rule_store(bucket: &Bucket, limits: Limits) -> (Arc<Ruler>, RuleStore) {
    let (pool, store) = (Pool::new(1).unwrap(), Arc::new(MemoryStore::new()));
    let stores = PerSignal::new(|_| -> Arc<dyn Select> { store.clone() });
    let environment = Environment {
        engines: crate::engines::Engines::new(stores, limits.clone().fixed(), pool.clone(), Clock::System),
        append: store,
        logs: None,
        sink: Arc::new(NoSink),
        external: Arc::default(),
        pool,
        clock: Clock::System,
        permits: tokio::sync::Semaphore::new(1),
        resend_ns: 1,
        outage_tolerance_ns: 1,
        registry: base::metrics::Registry::default(),
        evidence: 0,
    };
    let ruler = Arc::new(Ruler::new(environment, GroupDefaults::every(base::unit::HOUR_NS)));
    let documents = Documents::new(bucket.with_prefix("rules").unwrap());
    let store = RuleStore::new(documents, ruler.clone(), limits.fixed(), false);
    (ruler, store)
}

fn group(name: &str) -> RuleGroup {
    parse_group(&format!("{{name: {name}, rules: [{{record: r, expr: '1'}}]}}")).unwrap()
}

#[tokio::test]
async fn groups_are_shared_by_all_servers() {
    let (bucket, tenant) = (Bucket::memory(), Tenant::single());
    let (ruler, a) = rule_store(&bucket, Limits::default());
    let (_, b) = rule_store(&bucket, Limits::default());
    assert_eq!(a.namespaces(&tenant, Origin::LokiApi).unwrap_err().kind(), ErrorKind::Unavailable);
    a.refresh().await.unwrap();
    b.refresh().await.unwrap();
    a.set_group(&tenant, Origin::LokiApi, "ns", group("g")).await.unwrap();
    b.set_group(&tenant, Origin::LokiApi, "ns", group("h")).await.unwrap();
    let names = |store: &RuleStore, origin| {
        let namespaces = store.namespaces(&tenant, origin).unwrap();
        namespaces.values().flatten().map(|group| group.name.clone()).collect::<Vec<_>>()
    };
    assert_eq!(names(&b, Origin::LokiApi), ["g", "h"], "the change of the other server is kept");
    a.refresh().await.unwrap();
    assert_eq!(names(&a, Origin::LokiApi), ["g", "h"]);
    assert_eq!(names(&a, Origin::PrometheusApi), [""; 0]);
    assert_eq!(ruler.groups(&tenant).len(), 2);
    a.delete_group(&tenant, Origin::LokiApi, "ns", "g").await.unwrap();
    assert_eq!(ruler.groups(&tenant).len(), 1);
    let missing = a.delete_group(&tenant, Origin::LokiApi, "ns", "g").await.unwrap_err();
    assert_eq!(
        (missing.kind(), missing.to_string()),
        (ErrorKind::Missing, "group does not exist".to_owned())
    );
    a.delete_namespace(&tenant, Origin::LokiApi, "ns").await.unwrap();
    assert!(names(&a, Origin::LokiApi).is_empty());
}

#[tokio::test]
async fn limits_hold() {
    let limits = Limits {
        ruler_max_rules_per_rule_group: 1,
        ruler_max_rule_groups_per_tenant: 1,
        ..Limits::default()
    };
    let (_, store) = rule_store(&Bucket::memory(), limits);
    store.refresh().await.unwrap();
    let tenant = Tenant::single();
    let set = async |group| store.set_group(&tenant, Origin::PrometheusApi, "ns", group).await;
    set(group("g")).await.unwrap();
    set(group("g")).await.unwrap();
    let error = set(group("h")).await.unwrap_err().to_string();
    assert_eq!(error, "per-user rule groups limit (limit: 1 actual: 2) exceeded");
    let two = parse_group("{name: g, rules: [{record: r, expr: '1'}, {record: s, expr: '1'}]}").unwrap();
    let error = set(two).await.unwrap_err().to_string();
    assert_eq!(error, "per-user rules per rule group limit (limit: 1 actual: 2) exceeded");
    let foreign = RuleGroup { source_tenants: vec!["other".to_owned()], ..group("g") };
    assert!(set(foreign).await.unwrap_err().to_string().contains("tenant_federation"));
}
