use super::*;
use crate::evaluator::{AlertSink, Environment};
use crate::file::{Namespaces, parse_group, parse_namespaces, to_yaml};
use crate::group::GroupDefaults;
use base::{Clock, Pool};
use bucket::Bucket;
use limits::Limits;
use model::memory_store::MemoryStore;
use model::{PerSignal, Select};
use quota::{ObjectKind, Quotas};
use tenant_state::{Documents, StateKind};

struct NoSink;

impl AlertSink for NoSink {
    fn send(&self, _: &Tenant, _: Vec<crate::alert::AlertMessage>, _: Option<alert_state::GroupState>) {}
}

fn rule_store(bucket: &Bucket, limits: Limits) -> (Arc<Ruler>, RuleStore) {
    with_memory(bucket, limits, u64::MAX)
}

fn with_memory(bucket: &Bucket, limits: Limits, object_bytes: u64) -> (Arc<Ruler>, RuleStore) {
    let pool = Pool::new(1).unwrap();
    let store = Arc::new(MemoryStore::new());
    let stores = PerSignal::new(|_| -> Arc<dyn Select> { store.clone() });
    let environment = Environment {
        engines: crate::engines::Engines::new(stores, limits.clone().fixed(), pool.clone(), Clock::System),
        append: store,
        logs: None,
        sink: Arc::new(NoSink),
        external: Arc::default(),
        pool,
        clock: Clock::System,
        shares: crate::shares::Shares::new(1),
        quotas: Quotas::new(limits.fixed(), object_bytes, Clock::System, base::metrics::Registry::default()),
        resend_ns: 1,
        outage_tolerance_ns: 1,
        predecessor: None,
        registry: base::metrics::Registry::default(),
        evidence: 0,
        analysis: None,
        stops: Default::default(),
    };
    let ruler = Arc::new(Ruler::new(environment, GroupDefaults::every(base::unit::HOUR_NS)));
    let documents = Documents::open(bucket, StateKind::RuleGroups);
    let store = RuleStore::new(documents, ruler.clone(), false);
    (ruler, store)
}

#[tokio::test]
async fn a_request_right_after_the_start_waits_for_the_first_read() {
    let (_, store) = rule_store(&Bucket::memory(), Limits::default());
    let request = async {
        store.wait_for_first_read().await;
        store.groups(&Tenant::single(), Origin::PrometheusApi, None).map(drop)
    };
    let late_read = async {
        tokio::task::yield_now().await;
        store.refresh().await
    };
    tokio::try_join!(request, late_read).unwrap();
}

#[tokio::test]
async fn a_store_catches_up_with_the_group_of_another_process() {
    let bucket = Bucket::memory();
    let tenant = Tenant::single();
    let origin = Origin::PrometheusApi;
    let [(_, writer), (_, reader)] = [(); 2].map(|()| rule_store(&bucket, Limits::default()));
    writer.refresh().await.unwrap();
    reader.refresh().await.unwrap();
    reader.catch_up(&tenant, origin).await;
    assert!(reader.tenants.lock().is_empty(), "a tenant without groups takes no memory");
    writer.set_group(&tenant, origin, "ns", group("g"), &Caller::unrestricted()).await.unwrap();
    reader.catch_up(&tenant, origin).await;
    reader.delete(&tenant, origin, "ns", Some("g"), &Policy::unrestricted()).await.unwrap();
}

fn group(name: &str) -> String {
    format!("{{name: {name}, rules: [{{record: r, expr: '1'}}]}}")
}

#[tokio::test]
async fn groups_are_shared_by_all_servers() {
    let bucket = Bucket::memory();
    let tenant = Tenant::single();
    let (ruler, a) = rule_store(&bucket, Limits::default());
    let (_, b) = rule_store(&bucket, Limits::default());
    assert_eq!(a.groups(&tenant, Origin::LokiApi, None).unwrap_err().kind(), ErrorKind::Unavailable);
    a.refresh().await.unwrap();
    b.refresh().await.unwrap();
    a.set_group(&tenant, Origin::LokiApi, "ns", group("g"), &Caller::unrestricted()).await.unwrap();
    b.set_group(&tenant, Origin::LokiApi, "ns", group("h"), &Caller::unrestricted()).await.unwrap();
    let names = |store: &RuleStore, origin| {
        let groups = store.groups(&tenant, origin, None).unwrap();
        groups.iter().map(|stored| stored.group.key.name.clone()).collect::<Vec<_>>()
    };
    assert_eq!(names(&b, Origin::LokiApi), ["g", "h"], "the change of the other server is kept");
    a.refresh().await.unwrap();
    assert_eq!(names(&a, Origin::LokiApi), ["g", "h"]);
    assert_eq!(names(&a, Origin::PrometheusApi), [""; 0]);
    assert_eq!(ruler.groups(&tenant).len(), 2);
    a.delete(&tenant, Origin::LokiApi, "ns", Some("g"), &Policy::unrestricted()).await.unwrap();
    assert_eq!(ruler.groups(&tenant).len(), 1);
    let missing =
        a.delete(&tenant, Origin::LokiApi, "ns", Some("g"), &Policy::unrestricted()).await.unwrap_err();
    assert_eq!(
        (missing.kind(), missing.to_string()),
        (ErrorKind::Missing, "group does not exist".to_owned())
    );
    a.delete(&tenant, Origin::LokiApi, "ns", None, &Policy::unrestricted()).await.unwrap();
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
    let set = async |group| {
        store.set_group(&tenant, Origin::PrometheusApi, "ns", group, &Caller::unrestricted()).await
    };
    set(group("g")).await.unwrap();
    set(group("g")).await.unwrap();
    let error = set(group("h")).await.unwrap_err().to_string();
    assert_eq!(
        error,
        "per-user rule groups limit (limit: 1 actual: 2) exceeded; delete or merge groups, \
         or raise ruler_max_rule_groups_per_tenant for this tenant"
    );
    let two = "{name: g, rules: [{record: r, expr: '1'}, {record: s, expr: '1'}]}".to_owned();
    let error = set(two).await.unwrap_err().to_string();
    assert_eq!(
        error,
        "per-user rules per rule group limit (limit: 1 actual: 2) exceeded; split the group, \
         or raise ruler_max_rules_per_rule_group for this tenant"
    );
    let foreign = "{name: g, source_tenants: [other]}".to_owned();
    assert!(set(foreign).await.unwrap_err().to_string().contains("tenant_federation"));
}

const API: Origin = Origin::PrometheusApi;

/// The error of a group that is sent to the store; empty if it is accepted.
async fn refusal(store: &RuleStore, namespace: &str, text: &str) -> String {
    let result =
        store.set_group(&Tenant::single(), API, namespace, text.to_owned(), &Caller::unrestricted()).await;
    result.err().map(|error| error.to_string()).unwrap_or_default()
}

fn namespaces(store: &RuleStore) -> Namespaces {
    let mut namespaces = Namespaces::new();
    for stored in store.groups(&Tenant::single(), API, None).unwrap() {
        namespaces
            .entry(stored.group.key.namespace.clone())
            .or_default()
            .push(stored.group.definition.clone());
    }
    namespaces
}

fn slos(name: &str, count: usize) -> String {
    let slos: Vec<_> = (0..count).map(|at| format!("{{service: {name}{at}, target: 99}}")).collect();
    format!("{{name: {name}, slos: [{}]}}", slos.join(", "))
}

#[tokio::test]
async fn limits_of_namespaces_rules_slos_and_intervals_hold() {
    let limits = Limits {
        ruler_max_rules_per_rule_group_by_namespace: [("small".to_owned(), 5)].into(),
        ruler_max_rule_groups_per_tenant: 1,
        ruler_max_rule_groups_per_tenant_by_namespace: [("free".to_owned(), 0), ("two".to_owned(), 2)].into(),
        ruler_max_rules_per_tenant: 19,
        ruler_max_slos_per_tenant: 2,
        ..Limits::default()
    };
    let (_, store) = rule_store(&Bucket::memory(), limits);
    store.refresh().await.unwrap();
    let aliases =
        format!("{{name: a, rules: [&r {{record: r, expr: {}}}{}]}}", "x".repeat(1 << 18), ", *r".repeat(70));
    for (namespace, text, expected) in [
        ("ns", slos("a", 3000), "the number of SLOs would be 3000, but the limit is 2"),
        (
            "small",
            slos("a", 1),
            "(limit: 5 actual: 9) exceeded; split the group, or raise ruler_max_rules_per_rule_group_by_namespace",
        ),
        ("ns", aliases, "with its YAML aliases and SLOs expanded"),
        ("ns", "{name: a, interval: 99ms}".to_owned(), "is 99ms, but the minimum is 100ms"),
        ("ns", slos("a", 2), ""),
        ("free", slos("b", 1), "the number of SLOs would be 3"),
        ("two", group("b"), ""),
        ("two", "{name: c}".to_owned(), "raise ruler_max_rule_groups_per_tenant_by_namespace"),
        ("free", group("c"), "the number of rules would be 20, but the limit is 19"),
        ("free", "{name: c}".to_owned(), ""),
    ] {
        let error = refusal(&store, namespace, &text).await;
        assert!(error.contains(expected) && error.is_empty() == expected.is_empty(), "{expected}: {error}");
    }
}

#[tokio::test]
async fn what_is_stored_loads_beyond_all_limits_and_can_shrink() {
    let bucket = Bucket::memory();
    let tenant = Tenant::single();
    let (_, before) = rule_store(&bucket, Limits::default());
    before.refresh().await.unwrap();
    assert_eq!(
        refusal(&before, "ns", &slos("a", 3)).await + &refusal(&before, "ns", &slos("b", 3)).await,
        ""
    );
    let limits =
        Limits { ruler_max_slos_per_tenant: 1, ruler_max_rule_groups_per_tenant: 1, ..Limits::default() };
    let (ruler, store) = with_memory(&bucket, limits, 10_000);
    store.refresh().await.unwrap();
    assert_eq!(namespaces(&store), namespaces(&before));
    let charged_bytes = || ruler.environment().quotas.charged_bytes(&tenant, ObjectKind::RuleGroup);
    assert!(charged_bytes() > 300_000);
    assert_eq!(refusal(&store, "ns", &slos("a", 3).replace("99", "98")).await, "");
    let larger = slos("b", 3).replace("99}", "99, labels: {a: b}}");
    assert!(refusal(&store, "ns", &larger).await.contains("raise trefoil.object_memory"));
    assert_eq!(refusal(&store, "ns", &slos("b", 2)).await, "");
    store.delete(&tenant, API, "ns", None, &Policy::unrestricted()).await.unwrap();
    while charged_bytes() > 0 {
        tokio::task::yield_now().await;
    }
}

#[tokio::test]
async fn two_stores_and_the_parser_of_whole_documents_agree_with_a_simple_list() {
    let bucket = Bucket::memory();
    let tenant = Tenant::single();
    let long = "n".repeat(2000);
    let names = ["ns", "ns 1", "- name: x", "a:\nb", "1.0", "null", "é #", "-x", "? y", &long];
    let text = |name: u64, step: u64| {
        let note = format!("{step}\\n- name: x\\n\\nkey:\\n {}", "word ".repeat(100));
        format!("{{name: '{name}', rules: [{{alert: A, expr: up, annotations: {{a: \"{note}\"}}}}]}}")
    };
    // The document of an earlier release.
    let group = |name| parse_group(&text(name, 0)).unwrap();
    let mut expected: Namespaces =
        names[..9].iter().map(|name| ((*name).to_owned(), vec![group(3), group(1)])).collect();
    let documents = Documents::open(&bucket, StateKind::RuleGroups);
    let name = format!("{tenant}/prometheus");
    let yaml = to_yaml(&expected).unwrap();
    documents.update(&name, |_| Ok(tenant_state::Edit::Replace(yaml.clone().into(), ()))).await.unwrap();
    let stores = [(); 2].map(|()| rule_store(&bucket, Limits::default()));
    stores[0].1.refresh().await.unwrap();
    let groups = stores[0].1.groups(&tenant, API, None).unwrap();
    let listed = groups.chunks(2).flat_map(|pair| [pair[0].heading(), pair[0].item(), pair[1].item()]);
    assert_eq!(String::from_utf8(listed.flatten().copied().collect()).unwrap(), yaml);
    assert_eq!(document::items(&yaml).map(|items| items.len()), Some(18));
    for step in 1..150_u64 {
        let random = xxhash_rust::xxh3::xxh3_64(&step.to_le_bytes());
        let store = &stores[random as usize % 2].1;
        let namespace = names[(random >> 8) as usize % 10];
        let name = (random >> 16) % 8;
        store.refresh().await.unwrap();
        let groups = expected.entry(namespace.to_owned()).or_default();
        let new = parse_group(&text(name, step)).unwrap();
        match groups.iter().position(|group| group.name == new.name) {
            Some(at) if (random >> 32).is_multiple_of(2) => {
                store
                    .delete(&tenant, API, namespace, Some(&groups.remove(at).name), &Policy::unrestricted())
                    .await
                    .unwrap();
            }
            at => {
                assert_eq!(refusal(store, namespace, &text(name, step)).await, "");
                groups.splice(at.map_or(groups.len()..groups.len(), |at| at..at + 1), [new]);
            }
        }
        expected.retain(|_, groups| !groups.is_empty());
        assert_eq!(namespaces(store), expected, "step {step}");
    }
    let content = String::from_utf8(documents.read(&name).await.unwrap().unwrap().content.to_vec()).unwrap();
    assert_eq!(parse_namespaces(&content).unwrap(), expected);
    let count = expected.values().map(Vec::len).sum();
    assert_eq!(document::items(&content).map(|items| items.len()), Some(count));
    for (ruler, store) in stores.into_iter().chain([rule_store(&bucket, Limits::default())]) {
        store.refresh().await.unwrap();
        assert_eq!((namespaces(&store), ruler.groups(&tenant).len()), (expected.clone(), count));
    }
}

#[tokio::test]
async fn a_server_that_has_not_seen_an_owner_yet_does_not_drop_it() {
    let golden = include_str!("golden/owner-v1.yaml");
    assert!(parse_namespaces(&golden.replace("\"version\":1", "\"version\":2")).is_err());
    let policy = parse_namespaces(golden).unwrap()["ns"][0].policy();
    assert_eq!(policy.selectors(), [r#"{namespace="shop"}"#]);
    assert!(policy.hidden().names().eq(["customers"]));

    let bucket = Bucket::memory();
    let tenant = Tenant::single();
    let origin = Origin::LokiApi;
    let [a, b, c] = [(); 3].map(|()| rule_store(&bucket, Limits::default()).1);
    a.refresh().await.unwrap();
    b.refresh().await.unwrap();
    let admin = Caller::unrestricted();
    let team = Caller { name: "'a\": #\n- name: b\u{85}\u{2028}\u{7f}", policy, ..Caller::unrestricted() };
    a.set_group(&tenant, origin, "ns", group("g"), &team).await.unwrap();
    b.set_group(&tenant, origin, "ns", group("g"), &admin).await.unwrap();
    c.refresh().await.unwrap();
    let stored = c.group(&tenant, origin, "ns", "g").unwrap().unwrap();
    assert_eq!(stored.group.definition.owner, team.owner());
}

#[tokio::test]
async fn twenty_writers_succeed_and_a_removed_tenant_starts_anew() {
    let bucket = Bucket::memory();
    let tenant = Tenant::single();
    let nodes = [(); 2].map(|()| rule_store(&bucket.reconnect(), Limits::default()));
    for (_, store) in &nodes {
        store.refresh().await.unwrap();
    }
    let texts = Vec::from_iter((0..20).map(|client| (client % 2, group(&format!("g{client}")))));
    let writes = texts.iter().map(|(node, text)| refusal(&nodes[*node].1, "ns", text));
    assert_eq!(futures_util::future::join_all(writes).await.concat(), "");
    let (ruler, store) = &nodes[0];
    store.refresh().await.unwrap();
    assert_eq!(ruler.groups(&tenant).len(), 20);
    tenant_state::Documents::open(&bucket, tenant_state::StateKind::Pins)
        .empty_all_kinds(&tenant)
        .await
        .unwrap();
    store.forget_tenant(&tenant).await;
    assert!(ruler.groups(&tenant).is_empty());
    // This node has not learned of the removal, and must not bring the groups back.
    assert_eq!(refusal(&nodes[1].1, "ns", &group("new")).await, "");
    store.refresh().await.unwrap();
    assert_eq!(Vec::from_iter(namespaces(store)["ns"].iter().map(|group| group.name.as_str())), ["new"]);
}

#[tokio::test]
async fn a_new_slo_cannot_count_other_requests_into_the_budget_of_another_group() {
    let (_, store) = rule_store(&Bucket::memory(), Limits::default());
    store.refresh().await.unwrap();
    for (group, service, is_rejected) in
        [("a", "web", false), ("b", "db", true), ("a", "db", false), ("b", "db", false)]
    {
        let text = format!("{{name: {group}, slos: [{{name: shop, service: {service}, target: 99}}]}}");
        let error = refusal(&store, "ns", &text).await;
        assert_eq!(error.contains("share one error budget"), is_rejected, "{text}: {error}");
    }
}
