use super::*;
use base::Clock;
use base::metrics::Registry;
use base::unit::ByteSize;
use bucket::Bucket;
use limits::Limits;
use tenant_state::{Documents, StateKind};

fn node(bucket: &Bucket, limits: Limits) -> DashboardStore {
    DashboardStore::new(Documents::open(bucket, StateKind::Dashboards), "", Quotas::fixed(limits))
}

fn at(store: &DashboardStore, now_ns: i64) -> TenantDashboards {
    store.of(&Tenant::single(), now_ns, ByteBudget::unbounded("test"))
}

/// Writes a dashboard, and returns the text of the error if that fails.
async fn put(documents: &TenantDashboards, name: &str, content: &str) -> Result<u64, String> {
    let content = Bytes::from(content.to_owned());
    let written = documents.write(Kind::Dashboard, name, None, &content, Author::default()).await;
    written.map_err(|error| match error {
        WriteError::Outdated(error) | WriteError::Other(error) => error.to_string(),
        WriteError::Forbidden(text) => text,
    })
}

async fn titles(documents: &TenantDashboards) -> Vec<String> {
    documents.list(Kind::Dashboard).await.unwrap().iter().map(|entry| entry.summary.title.clone()).collect()
}

fn sized(bytes: usize) -> String {
    format!(r#"{{"x":"{}"}}"#, "x".repeat(bytes - 8))
}

#[tokio::test]
async fn limits_refuse_growth_only() {
    let bucket = Bucket::memory();
    let before = at(&node(&bucket, Limits::default()), 0);
    for name in ["a", "b", "c"] {
        put(&before, name, &sized(200)).await.unwrap();
    }
    let limits = Limits {
        max_dashboards_count: 2,
        max_dashboard_size_bytes: ByteSize(100),
        max_dashboards_size_bytes: ByteSize(200),
        ..Limits::default()
    };
    let documents = at(&node(&bucket, limits), 0);
    let refusal = async |name, bytes| put(&documents, name, &sized(bytes)).await.unwrap_err();
    assert_eq!(titles(&documents).await.len(), 3);
    assert!(refusal("d", 10).await.contains("the number of dashboards would be 4, but the limit is 2"));
    assert!(refusal("a", 201).await.contains("raise max_dashboard_size_bytes"));
    for (name, content) in [("a", sized(150)), ("b", String::new()), ("c", String::new()), ("d", sized(50))] {
        put(&documents, name, &content).await.unwrap();
    }
    assert!(refusal("d", 51).await.contains("would be 201, but the limit is 200"));
}

#[tokio::test]
async fn writes_at_the_same_time_share_the_limit() {
    let documents = at(&node(&Bucket::memory(), Limits { max_dashboards_count: 5, ..Limits::default() }), 0);
    let names: Vec<String> = (0..50).map(|number| format!("d{number}")).collect();
    let results = futures_util::future::join_all(names.iter().map(|name| put(&documents, name, "{}"))).await;
    assert_eq!(results.iter().flatten().count(), titles(&documents).await.len());
    assert!((1..=5).contains(&results.iter().flatten().count()), "{results:?}");
}

#[tokio::test]
async fn lists_and_uids_have_the_changes_of_other_nodes_at_once_and_limits_after_a_minute() {
    let bucket = Bucket::memory();
    let limits = Limits { max_dashboards_count: 3, ..Limits::default() };
    let nodes = [(); 2].map(|()| node(&bucket, limits.clone()));
    let one = at(&nodes[0], 0);
    let other = at(&nodes[1], 0);
    let name_of = async |uid| other.find(Kind::Dashboard, uid).await.unwrap().map(|(entry, _)| entry.name);
    assert_eq!(name_of("Shop").await, None);
    put(&one, "a", r#"{"title":"A","uid":"Shop"}"#).await.unwrap();
    assert_eq!(name_of("Shop").await.as_deref(), Some("a"));
    put(&one, "a", r#"{"title":"B","uid":"Till"}"#).await.unwrap();
    assert_eq!((name_of("Shop").await, name_of("Till").await.as_deref()), (None, Some("a")));
    put(&one, "a", r#"{"title":"C","uid":"Till"}"#).await.unwrap();
    assert_eq!(titles(&other).await, ["C"]);
    put(&one, "a", "").await.unwrap();
    assert!(titles(&other).await.is_empty());
    for name in ["b", "c", "d"] {
        put(&one, name, "{}").await.unwrap();
    }
    assert!(put(&at(&nodes[1], refresh::AGE_NS_MAX), "e", "{}").await.unwrap_err().contains("would be 4"));
}

#[tokio::test]
async fn saves_do_not_list_the_other_documents() {
    let documents = at(&node(&Bucket::memory(), Limits::default()), 0);
    put(&documents, "first", "{}").await.unwrap();
    let last_refresh = || documents.index().of(Kind::Dashboard).refresh.as_ref().unwrap().step;
    let step = last_refresh();
    for (name, uid) in [("a", "a"), ("b", "Other"), ("c", "c")] {
        assert!(documents.find(Kind::Dashboard, uid).await.unwrap().is_none());
        put(&documents, name, &format!(r#"{{"uid":"{uid}"}}"#)).await.unwrap();
        assert!(documents.find(Kind::Dashboard, uid).await.unwrap().is_some());
    }
    assert_eq!(last_refresh(), step);
}

#[tokio::test]
async fn only_the_last_deleted_documents_stay_in_the_bucket() {
    let bucket = Bucket::memory();
    let store = node(&bucket, Limits::default());
    for number in 0..write::DELETED_MAX + 20 {
        let documents = at(&store, number as i64);
        for content in ["{}", ""] {
            put(&documents, &format!("d{number}"), content).await.unwrap();
        }
    }
    let documents = at(&store, 0);
    put(&documents, "never-saved", "").await.unwrap();
    assert_eq!(bucket.list("").await.unwrap().len(), 4 * write::DELETED_MAX);
    assert!(documents.versions("d19").await.unwrap().is_empty());
    assert_eq!(documents.versions("d20").await.unwrap().len(), 2);
    assert_eq!(put(&documents, "d0", "{}").await, Ok(1));
}

#[tokio::test]
async fn a_uid_that_is_no_valid_name_is_missing_as_a_name() {
    let documents = at(&node(&Bucket::memory(), Limits::default()), 0);
    put(&documents, "node", r#"{"title":"Node","uid":"Node_1"}"#).await.unwrap();
    assert!(documents.read(Kind::Dashboard, "Node_1").await.unwrap().is_none());
    assert_eq!(documents.find(Kind::Dashboard, "Node_1").await.unwrap().unwrap().0.name, "node");
    assert!(put(&documents, "Node_1", "{}").await.unwrap_err().contains("lower-case letters"));
}

#[tokio::test]
async fn histories_share_a_limit() {
    let limits = Limits { max_dashboards_size_bytes: ByteSize(2000), ..Limits::default() };
    let documents = at(&node(&Bucket::memory(), limits), 0);
    for name in ["a", "b"] {
        for _ in 0..20 {
            put(&documents, name, &sized(1000)).await.unwrap();
        }
    }
    assert_eq!(documents.versions("a").await.unwrap().len(), 16);
    assert_eq!(documents.versions("b").await.unwrap().len(), 1);
}

#[tokio::test]
async fn summaries_are_bounded_charged_and_dropped() {
    let quotas = Quotas::new(Limits::default().fixed(), 100_000, Clock::System, Registry::default());
    let store = DashboardStore::new(Documents::in_memory(StateKind::Dashboards), "", quotas.clone());
    let charged = || quotas.charged_bytes(&Tenant::single(), ObjectKind::Dashboard);
    let content =
        serde_json::json!({"title": "€".repeat(9000), "tags": vec!["x".repeat(900); 900]}).to_string();
    put(&at(&store, 0), "a", &content).await.unwrap();
    assert!((26_000..40_000).contains(&charged()), "{}", charged());
    assert!(put(&at(&store, 0), "b", &content).await.unwrap_err().contains("trefoil.object_memory"));
    let later = at(&store, INDEX_AGE_NS_MAX);
    assert_eq!(charged(), 0);
    assert_eq!(titles(&later).await, ["€".repeat(341)]);
}

#[tokio::test]
async fn contents_count_on_the_memory_of_requests() {
    let store = node(&Bucket::memory(), Limits::default());
    let memory = ByteBudget::new("test", 1500);
    put(&at(&store, 0), "a", &sized(1000)).await.unwrap();
    let documents = store.of(&Tenant::single(), 0, memory.clone());
    let held = documents.read(Kind::Dashboard, "a").await.unwrap();
    assert!(documents.read(Kind::Dashboard, "a").await.is_err());
    drop(held);
    assert_eq!(memory.used_bytes(), 0);
}

#[tokio::test]
async fn twenty_saves_of_one_dashboard_on_two_nodes_all_succeed() {
    let bucket = Bucket::memory();
    let nodes = [(); 2].map(|()| at(&node(&bucket.reconnect(), Limits::default()), 0));
    let saves =
        futures_util::future::join_all((0..20).map(|client| put(&nodes[client % 2], "a", "{}"))).await;
    assert!(saves.iter().all(Result::is_ok), "{saves:?}");
    assert!(nodes[0].versions("a").await.unwrap().len() >= 20);
}

#[tokio::test]
async fn a_removed_tenant_has_no_dashboards_and_starts_anew() {
    let bucket = Bucket::memory();
    let tenant = Tenant::single();
    let store = node(&bucket, Limits { max_dashboards_count: 1, ..Limits::default() });
    put(&at(&store, 0), "a", r#"{"title":"Old"}"#).await.unwrap();
    tenant_state::Documents::open(&bucket, tenant_state::StateKind::Pins)
        .empty_all_kinds(&tenant)
        .await
        .unwrap();
    store.forget_tenant(&tenant).await;
    assert_eq!(store.quotas.charged_bytes(&tenant, ObjectKind::Dashboard), 0);
    let documents = at(&store, 0);
    assert!(documents.versions("a").await.unwrap().is_empty());
    put(&documents, "a", r#"{"title":"New"}"#).await.unwrap();
    assert_eq!(titles(&documents).await, ["New"]);
    assert_eq!(documents.versions("a").await.unwrap().len(), 1);
}

#[tokio::test]
async fn a_provisioned_dashboard_takes_the_uid_of_an_imported_one() {
    let store = node(&Bucket::memory(), Limits::default());
    put(&at(&store, 0), "shop", r#"{"title":"Imported","uid":"shop"}"#).await.unwrap();
    let file = ("from-git".to_owned(), Bytes::from(r#"{"title":"From git","uid":"shop"}"#));
    store.provisioned().set(Tenant::single().as_str(), [file].into());
    let documents = at(&store, 0);
    assert_eq!(documents.find(Kind::Dashboard, "shop").await.unwrap().unwrap().0.name, "from-git");
    assert_eq!(documents.find_stored(Kind::Dashboard, "shop").await.unwrap().unwrap().0.name, "shop");
    assert_eq!(
        titles(&documents).await,
        ["From git", "Imported"],
        "the copy stays until somebody deletes it"
    );
}
