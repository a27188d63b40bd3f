use super::*;
use base::{Clock, Pool};
use model::memory_store::MemoryStore;
use model::{Append as _, BatchBuilder, LabelsRef, Limits, PerSignal, RowRef, Select, Tenant};
use std::sync::Arc;
use std::time::Duration;

const S: i64 = 1_000_000_000;
const NOW_NS: i64 = 1_700_000_000 * S;

async fn engines(streams: &[(Signal, &[(&str, &str)])]) -> (Engines, Scope) {
    let store = Arc::new(MemoryStore::new());
    for (signal, labels) in streams {
        let mut batch = BatchBuilder::new(Tenant::single(), *signal, 0);
        let row = RowRef { ts_ns: NOW_NS - S, body: b"", metadata: LabelsRef::EMPTY };
        batch.add_rows(Labels::from_pairs(labels.iter().copied()).as_ref(), [row]);
        store.append(batch.build()).await.unwrap();
    }
    let stores = PerSignal::new(|_| -> Arc<dyn Select> { store.clone() });
    let engines =
        Engines::new(stores, Limits::default().fixed(), Pool::new(1).unwrap(), Clock::manual(NOW_NS));
    (engines, Scope { tenants: vec![Tenant::single()], window_ns: S })
}

#[tokio::test]
async fn alerts_name_services_that_the_stores_know() {
    let (engines, scope) = engines(&[
        (Signal::Line, &[("service_name", "cart")]),
        (Signal::Line, &[("namespace", "shop")]),
        (Signal::Span, &[("resource.service.name", "payment")]),
    ])
    .await;
    for (labels, expected) in [
        (&[("service", "cart"), ("job", "other")][..], Some(("cart", "{service_name=\"cart\"}"))),
        (&[("job", "shop/payment")], Some(("payment", "{service_name=\"payment\"}"))),
        (&[("job", "node"), ("namespace", "shop")], Some(("shop", "{namespace=\"shop\"}"))),
        (&[("job", "node")], None),
        (&[("host", "cart")], None),
    ] {
        let names = Service::names(&Labels::from_pairs(labels.iter().copied()));
        let found = Service::find(&engines, &scope, &names, NOW_NS).await.unwrap();
        let found = found.as_ref().map(|service| (service.name.as_str(), service.lines.as_str()));
        assert_eq!(found, expected, "{labels:?}");
    }
}

#[tokio::test]
async fn what_is_not_found_in_time_is_missing() {
    let (engines, scope) = engines(&[(Signal::Line, &[("service_name", "cart")])]).await;
    let times = FailureTimes { since_ns: NOW_NS - 60 * S, until_ns: NOW_NS };
    let service = Service::named("cart");
    let over = Instant::now() - Duration::from_secs(1);
    let findings = Findings::find(&engines, &scope, &service, times, over).await;
    assert_eq!(findings.text(&service, "http://trefoil"), "");
    let url = findings.url(&service, times, "http://trefoil");
    assert!(
        url.starts_with("http://trefoil/ui/logs?q=%7Bservice_name%3D%22cart%22%7D&from=16999999"),
        "{url}"
    );
}

#[test]
fn a_usual_message_is_left_out_if_another_service_is_the_cause() {
    let graph = graph::tests::graph(&[("user", "a", 50.0, 20.0), ("a", "b", 50.0, 20.0)]);
    let is_kept = |service: &str, before: f64| {
        let message = Message { text: String::new(), query: String::new(), share: 0.3, before: Some(before) };
        let findings = Findings { message: Some(message), ..Findings::default() };
        findings.with_causes(service, &OngoingFindings::default(), &graph).message.is_some()
    };
    assert_eq!([is_kept("a", 0.2), is_kept("a", 0.1), is_kept("b", 0.2)], [false, true, true]);
}

#[test]
fn findings_are_sentences() {
    let service = Service::named("payment");
    let findings = Findings {
        failed_share: Some(0.683),
        because_of: vec!["bank".to_owned()],
        diagnosis: Some("payment is affected by bank: bank is down.".to_owned()),
        exception: Some("Timeout: no answer".to_owned()),
        message: Some(Message {
            text: "pool exhausted".to_owned(),
            query: String::new(),
            share: 0.021,
            before: Some(0.0),
        }),
        deployment: Some(VersionChange {
            service: service.name.clone(),
            version: "1.9".to_owned(),
            previous: "1.8".to_owned(),
            at_ns: NOW_NS,
        }),
        trace: Some(TraceMatch {
            id: [1; 16],
            root_service: None,
            root_name: None,
            start_ns: 0,
            duration_ns: 2_400_000_000,
            spansets: Vec::new(),
            services: Vec::new(),
        }),
    };
    let expected = "payment fails in 68 % of its requests, because of bank\n\
        payment is affected by bank: bank is down.\n\
        \"pool exhausted\" is in 2.1 % of the lines of payment, before in none\n\
        payment throws \"Timeout: no answer\" more often than before\n\
        payment runs version 1.9 after 1.8 since 2023-11-14T22:13:00Z\n\
        a slow trace of 2.4 s: http://trefoil/ui/traces?id=01010101010101010101010101010101";
    assert_eq!(findings.text(&service, "http://trefoil"), expected);
}
