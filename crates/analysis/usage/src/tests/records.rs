//! The requests of idle tenants, delete requests and removed tenants.

use super::*;
use crate::reads::Selector;
use tenant_state::{ErasureStage, Holder as _};

fn record(node: &UsageService, reader: Reader, matchers: &[[&str; 2]]) {
    let matchers = matchers.iter().map(|[name, value]| [*name, "=", *value].map(str::to_owned)).collect();
    let selector = Selector { signal: Signal::Line, matchers, policy: Vec::new() };
    node.recorder().unwrap().record(&Tenant::single(), selector, reader);
}

impl Fixture {
    /// The number of writes of the tenant's documents so far.
    async fn writes(&self) -> u64 {
        Documents::open(&self.bucket, StateKind::UsageRecords).versions("fake").await.unwrap().values().sum()
    }

    async fn has_stored(&self, text: &str) -> bool {
        let mut stored = String::new();
        for object in self.bucket.list("usage").await.unwrap() {
            stored += &String::from_utf8_lossy(&self.bucket.get(&object.name).await.unwrap());
        }
        stored.contains(text)
    }

    fn request(&self, selector: &str, stage: ErasureStage) -> Erasure {
        let matchers = promql_syntax::parse_selector(selector).unwrap();
        Erasure {
            stage,
            ..Erasure::of_streams(Tenant::single(), Signal::Line, matchers, self.clock.now_ns())
        }
    }

    /// Counts a line of each of two services of team `a` in March.
    async fn count_march(&self) -> UsageService {
        for app in ["secret", "shop"] {
            self.push(&[("team", "a"), ("app", app)], &[(MARCH_NS, "ab".into())]).await;
        }
        self.clock.advance(33 * DAY_NS);
        let node = self.node(true);
        node.update_ledger(Signal::Line).await;
        node
    }

    /// Team, service and bytes of the services in March.
    async fn march(&self, selectors: &[&str]) -> Vec<String> {
        let node = self.node(true);
        let month = Month::parse("2025-03").unwrap();
        let text =
            ledger::csv(Some(node.ledger()), vec![self.source(selectors)], &month, Dimension::Service).await;
        let cells = |line: &str| Vec::from_iter(line.split(',').skip(2).take(3)).join(" ").replace('"', "");
        text.unwrap().lines().skip(1).map(cells).collect()
    }
}

#[tokio::test]
async fn repeated_reads_of_rules_are_saved_daily_and_at_the_end() {
    let fixture = Fixture::new();
    let tenant = Tenant::single();
    let node = fixture.node(true);
    let count = async |node: &UsageService| {
        node.reads(&tenant).await.unwrap().unwrap().selectors.values().map(|reads| reads.count).sum::<u64>()
    };
    for hour in 0..48 {
        record(&node, Reader::Rule, &[["app", "a"]]);
        node.save_reads(false).await;
        assert_eq!((fixture.writes().await, count(&node).await), (1 + hour / 24, 1 + hour));
        fixture.clock.advance(HOUR_NS);
    }
    for (reader, app, writes) in
        [(Reader::Rule, "a", 3), (Reader::Rule, "b", 4), (Reader::Query, "a", 5), (Reader::Rule, "a", 5)]
    {
        record(&node, reader, &[["app", app]]);
        node.save_reads(false).await;
        assert_eq!(fixture.writes().await, writes);
    }
    node.shutdown().await;
    assert_eq!(count(&fixture.node(true)).await, 52);
}

#[tokio::test]
async fn days_without_rows_are_saved_with_the_next_rows_or_the_month() {
    let fixture = Fixture::new();
    let node = fixture.count_march().await;
    let mut writes = fixture.writes().await;
    let mut days = Vec::new();
    fixture.push(&[("team", "a")], &[(MARCH_NS + 40 * DAY_NS, "ab".into())]).await;
    for day in 34..70 {
        fixture.clock.advance(DAY_NS);
        node.update_ledger(Signal::Line).await;
        let before = std::mem::replace(&mut writes, fixture.writes().await);
        days.extend((writes > before).then_some(day));
    }
    assert_eq!(days, [42, 62]);
    let april = r#"2025-04,logs,"a",2,1,1,2025-04-01T00:00:00Z,2025-05-01T00:00:00Z"#;
    assert_eq!(fixture.csv("2025-04", &[]).await, [april]);
}

#[tokio::test]
async fn deleted_selectors_are_widened_or_shorten_the_period_on_all_nodes() {
    let fixture = Fixture::new();
    let tenant = Tenant::single();
    let nodes = [fixture.node(true), fixture.node(true)];
    record(&nodes[0], Reader::Query, &[["app", "a"], ["user", "secret"]]);
    nodes[0].save_reads(false).await;
    fixture.clock.advance(DAY_NS);
    record(&nodes[1], Reader::Query, &[["user", "secret"]]);
    nodes[1].erase(&fixture.request(r#"{user="secret"}"#, ErasureStage::Hidden)).await.unwrap();
    nodes[0].erase(&fixture.request(r#"{app=~".+"}"#, ErasureStage::Due)).await.unwrap();
    assert!(fixture.has_stored("secret").await, "a request for all streams names no value");
    nodes[0].erase(&fixture.request(r#"{user="secret"}"#, ErasureStage::Due)).await.unwrap();
    assert!(!fixture.has_stored("secret").await);
    nodes[1].save_reads(false).await;
    assert!(
        !fixture.has_stored("secret").await && nodes[1].recorder().unwrap().unsaved.lock().logs.is_empty()
    );
    let log = nodes[0].reads(&tenant).await.unwrap().unwrap();
    assert_eq!(Vec::from_iter(log.selectors.keys().map(|one| one.matchers.concat().concat())), ["app=a"]);
    assert_eq!(log.since_ms, fixture.clock.now_ns() / MS_NS + 1);
}

#[tokio::test]
async fn months_hide_deleted_names_and_then_lose_them() {
    let mut fixture = Fixture::new();
    let node = fixture.count_march().await;
    for (selector, expected) in [
        (r#"{app="secret"}"#, &["a (deleted) 2", "a shop 2"][..]),
        (r#"{team="a"}"#, &["(deleted) (deleted) 4"]),
        (r#"{app=~".+"}"#, &["a secret 2", "a shop 2"]),
    ] {
        fixture.erasures = vec![fixture.request(selector, ErasureStage::Hidden)];
        assert_eq!(fixture.march(&[]).await, expected);
    }
    fixture.erasures.clear();
    node.erase(&fixture.request(r#"{app="secret"}"#, ErasureStage::Due)).await.unwrap();
    assert!(!fixture.has_stored("secret").await);
    assert_eq!(fixture.march(&[]).await, ["a (deleted) 2", "a shop 2"]);
    assert_eq!(fixture.march(&[r#"{app!="secret"}"#]).await, ["a shop 2"]);
}

#[tokio::test]
async fn a_removed_tenant_has_empty_documents_and_gets_nothing_back() {
    let mut fixture = Fixture::new();
    let tenant = Tenant::single();
    let node = fixture.count_march().await;
    record(&node, Reader::Query, &[["app", "secret"]]);
    node.save_reads(false).await;
    record(&node, Reader::Query, &[["app", "secret"]]);
    tenant_state::Documents::open(&fixture.bucket, tenant_state::StateKind::Pins)
        .empty_all_kinds(&tenant)
        .await
        .unwrap();
    node.forget_tenant(&tenant).await;
    node.shutdown().await;
    fixture.store = Arc::new(MemoryStore::new());
    assert!(!fixture.has_stored("secret").await);
    assert!(node.reads(&tenant).await.unwrap().unwrap().selectors.is_empty());
    assert!(fixture.march(&[]).await.iter().all(|line| line.ends_with(" 0")));
}
