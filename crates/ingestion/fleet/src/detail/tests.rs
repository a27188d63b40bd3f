use super::*;
use base::unit::SECOND_NS;
use limits::Limits;
use model::{Labels, TimeRange};
use tenant_state::{Documents, Erasure, ErasureStage, Holder as _, StateKind};
use wire::agents::DetailProgress;

const NOW_MS: i64 = 1_000_000_000;
const SHOP: &str = r#"{app="shop"}"#;

/// Two nodes with one bucket, and a tenant whose agent has reported to the second.
async fn nodes() -> (Clock, [DetailRequests; 2], Tenant) {
    let clock = Clock::manual(NOW_MS * MS_NS);
    let documents = Documents::in_memory(StateKind::DetailRequests);
    let quotas = Quotas::fixed(Limits { max_agents_count: 2, ..Limits::default() });
    let nodes = [(); 2].map(|()| DetailRequests::new(documents.clone(), clock.clone(), quotas.clone()));
    let tenant = Tenant::new("a").unwrap();
    nodes[1].take_report(&tenant, "web-1", DetailReport::default()).await.unwrap();
    (clock, nodes, tenant)
}

#[tokio::test]
async fn a_request_reaches_the_agents_of_its_tenant_at_another_node_for_an_hour() {
    let (clock, [first, second], tenant) = nodes().await;
    let other = Tenant::new("ab").unwrap();
    let range = (NOW_MS - RANGE_MS, NOW_MS);
    assert_eq!(
        first.ask(&other, SHOP, range, DetailOrigin::User).await.unwrap_err().kind(),
        ErrorKind::Missing
    );
    let mut asked = Vec::new();
    // The second node's copy is several versions behind when it writes.
    for (node, app) in [(&first, "a"), (&first, "b"), (&first, "c"), (&second, "d")] {
        asked.push(node.ask(&tenant, &format!("{{app=`{app}`}}"), range, DetailOrigin::User).await.unwrap());
    }
    asked.push(first.ask(&tenant, "{app=`e`}", range, DetailOrigin::User).await.unwrap());
    second.refresh().await.unwrap();
    let sent = vec![DetailProgress { id: asked[0].id.clone(), lines: 7, spans: 2, is_done: false }];
    for name in ["web-1", "web-2", "web-2", "one-too-many"] {
        assert_eq!(
            second.take_report(&tenant, name, DetailReport { sent: sent.clone() }).await.unwrap(),
            asked
        );
    }
    assert_eq!(second.take_report(&other, "web-1", DetailReport { sent }).await.unwrap(), []);
    let list = second.list(&tenant).await.unwrap();
    let listed = &list.requests[0];
    assert!(list.is_incomplete);
    assert_eq!((listed.agents, listed.lines, listed.spans), (2, 14, 4));
    clock.advance(3600 * SECOND_NS);
    assert_eq!(second.take_report(&tenant, "web-1", DetailReport::default()).await.unwrap(), []);
}

#[tokio::test]
async fn a_query_that_is_repeated_fetches_each_minute_once() {
    let (clock, [node, _], tenant) = nodes().await;
    for _ in 0..60 {
        let now_ns = clock.now_ns();
        let range = TimeRange::new(now_ns - HOUR_NS, now_ns);
        let (selector, range) = for_query(r#"{app="shop"} | detected_level="debug""#, range, now_ns).unwrap();
        node.ask(&tenant, &selector, range, DetailOrigin::Query).await.unwrap();
        clock.advance(10 * SECOND_NS);
    }
    let requests = node.list(&tenant).await.unwrap().requests;
    assert_eq!(requests.len(), 5);
    assert!(requests.windows(2).all(|pair| pair[0].request.end_ms == pair[1].request.start_ms));
}

#[tokio::test]
async fn reports_are_stored_twice_a_day() {
    let (clock, [_, node], tenant) = nodes().await;
    for _ in 0..24 {
        clock.advance(HOUR_NS);
        node.take_report(&tenant, "web-1", DetailReport::default()).await.unwrap();
        assert!(node.list(&tenant).await.unwrap().is_kept);
    }
    assert_eq!(node.documents.versions("").await.unwrap()["a"], 3);
}

#[tokio::test]
async fn a_delete_request_removes_the_requests_that_quote_it() {
    for (stage, age_ns) in [(ErasureStage::Hidden, 0), (ErasureStage::Due, DAY_NS)] {
        let (clock, [first, second], tenant) = nodes().await;
        for selector in [SHOP, r#"{app="shop", user="secret"}"#] {
            second.ask(&tenant, selector, (NOW_MS - 1, NOW_MS), DetailOrigin::User).await.unwrap();
        }
        let matchers = vec![model::Matcher::new("user", model::MatchOp::Equal, "secret").unwrap()];
        let erasure = Erasure::of_streams(tenant.clone(), model::Signal::Line, matchers, clock.now_ns());
        clock.advance(age_ns);
        for node in [&first, &second] {
            node.erase(&Erasure { stage, ..erasure.clone() }).await.unwrap();
            assert_eq!(node.list(&tenant).await.unwrap().requests.len(), usize::from(age_ns == 0));
        }
        let stored = first.documents.read("a").await.unwrap().unwrap().content;
        let stored = String::from_utf8_lossy(&stored);
        assert!(stored.contains("shop") && !stored.contains("secret"), "{stored}");
    }
}

#[tokio::test]
async fn requests_are_bounded() {
    let (_, [node, _], tenant) = nodes().await;
    let ask = async |selector: &str, length_ms, origin| {
        node.ask(&tenant, selector, (NOW_MS - length_ms, NOW_MS), origin).await
    };
    for (selector, length_ms) in
        [(SHOP, RANGE_MS + 1), (SHOP, 0), ("shop", 1), (&format!("{{a=`{}`}}", "x".repeat(2000)), 1)]
    {
        assert_eq!(
            ask(selector, length_ms, DetailOrigin::User).await.unwrap_err().kind(),
            ErrorKind::Invalid
        );
    }
    let error = ask(r"{a=~`\pL{50}`}", 1, DetailOrigin::User).await.unwrap_err();
    assert!(error.message().contains("the limit for detail is 1048576"), "{error}");
    for app in 0..32 {
        ask(&format!("{{app=`{app}`}}"), 1, DetailOrigin::Alert).await.unwrap();
    }
    assert_eq!(ask(SHOP, 1, DetailOrigin::Alert).await.unwrap_err().kind(), ErrorKind::Limit);
    ask(SHOP, 1, DetailOrigin::User).await.unwrap();
}

#[test]
fn queries_ask_by_naming_the_level_and_alerts_by_their_labels() {
    let range = TimeRange::new(0, HOUR_NS);
    let selector = |query| for_query(query, range, DAY_NS).map(|(selector, _)| selector);
    assert_eq!(
        for_query(r#"{app="shop", level="debug"}"#, range, DAY_NS),
        Some((SHOP.into(), (3_000_000, 3_600_000)))
    );
    assert_eq!(
        selector(r#"{app="shop"} | json | level=~"DEBUG|INFO" | stats count()"#).as_deref(),
        Some(SHOP)
    );
    assert_eq!(selector(r#"{level="trace", app!="a"}"#).as_deref(), Some(r#"{app!="a", service_name!=""}"#));
    for query in
        [SHOP, r#"{a="b"} | level!="debug""#, r#"{level=~".+"} |= "debug""#, r#"rate({level="debug"}[1m])"#]
    {
        assert_eq!(selector(query), None, "{query}");
    }
    let labels = Labels::from_pairs([("namespace", "n"), ("service", "pay")]);
    let wanted = Some((r#"{service_name="pay"}"#.to_owned(), (3_120_000, 3_720_000)));
    assert_eq!(for_alert(&labels, None, HOUR_NS), wanted);
    assert_eq!(for_alert(&labels, Some(SHOP), 0).unwrap().0, SHOP);
    assert_eq!(for_alert(&Labels::default(), None, 0).unwrap().0, "{}");
    assert_eq!(for_alert(&labels, Some("off"), 0), None);
}
