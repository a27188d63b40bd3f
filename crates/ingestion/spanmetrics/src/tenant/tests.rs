mod dimensions;
mod links;
mod overflow;

use super::*;
use limits::Limits;
use limits::{FilterAttribute, FilterMatch, FilterPolicy, FilterValue};
use model::RowRef;
use model::attribute::Value;
use model::sample::decode_float;
use model::span::{Origin, Span};
use std::collections::BTreeMap;

const SECOND_NS: i64 = 1_000_000_000;

// Numbers of `SpanKind` in OTLP.
const INTERNAL: u8 = 1;
const SERVER: u8 = 2;
const CLIENT: u8 = 3;
const PRODUCER: u8 = 4;
const CONSUMER: u8 = 5;

fn attributes(pairs: &[(&str, &str)]) -> Vec<(String, Value)> {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), Value::String((*value).to_owned()))).collect()
}

/// A span of half a second, with its parent (0 for none).
fn span(own: u8, parent: u8, kind: u8, pairs: &[(&str, &str)]) -> Span {
    Span {
        trace_id: [1; 16],
        span_id: u64::from(own).to_be_bytes(),
        parent_id: u64::from(parent).to_be_bytes(),
        duration_ns: SECOND_NS / 2,
        name: "get".into(),
        kind,
        attributes: attributes(pairs),
        ..Span::default()
    }
}

fn batch(service: &str, spans: &[Span]) -> Batch {
    let mut origin = Origin::default();
    origin.resource.attributes =
        attributes(&[("cloud.region", "eu"), ("service.name", service), ("service.namespace", "prod")]);
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Span, 0);
    for span in spans {
        let metadata = span.metadata();
        let mut body = Vec::new();
        span.encode_body(&mut body);
        batch.add_row(RowRef { ts_ns: span.start_ns, body: &body, metadata: metadata.as_ref() });
    }
    batch.end_stream(origin.labels().as_ref());
    batch.build()
}

fn metrics(limits: Limits) -> TenantMetrics {
    TenantMetrics::new(Settings::new(&limits), None, 0)
}

/// Values of `metric` by the other labels, as `name=value,…`. Zeros are left out.
fn values(metrics: &mut TenantMetrics, metric: &str) -> BTreeMap<String, f64> {
    let now_ns = metrics.collected_ns + 200 * SECOND_NS;
    let (batch, _) = metrics.collect(&Tenant::single(), now_ns);
    let streams = batch.streams().filter(|stream| stream.labels.get("__name__") == Some(metric));
    let value = |stream: model::batch::BatchStream<'_>| {
        let others = stream.labels.iter().filter(|(name, _)| *name != "__name__");
        let labels = others.map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(",");
        let newest = stream.rows().filter(|row| row.ts_ns == now_ns);
        (labels, newest.filter_map(|row| decode_float(row.body)).next().unwrap())
    };
    streams.map(value).filter(|(_, value)| *value != 0.0).collect()
}

#[test]
fn spans_are_counted_by_service_operation_kind_and_status() {
    let mut metrics = metrics(Limits::default());
    let mut failed = span(3, 0, SERVER, &[]);
    failed.status = 2;
    metrics.observe(&batch("shop", &[span(1, 0, SERVER, &[]), span(2, 1, INTERNAL, &[]), failed]), 0);
    metrics.observe(&batch("shop", &[span(4, 0, SERVER, &[])]), 0);
    let labels = |kind: &str, status: &str| {
        format!("service=shop,span_kind=SPAN_KIND_{kind},span_name=get,status_code=STATUS_CODE_{status}")
    };
    let expected = [
        (labels("INTERNAL", "UNSET"), 1.0),
        (labels("SERVER", "ERROR"), 1.0),
        (labels("SERVER", "UNSET"), 2.0),
    ];
    assert_eq!(values(&mut metrics, "traces_spanmetrics_calls_total"), BTreeMap::from(expected));
    let sums = values(&mut metrics, "traces_spanmetrics_latency_sum");
    assert_eq!(sums[&labels("SERVER", "UNSET")], 1.0);
    let buckets = values(&mut metrics, "traces_spanmetrics_latency_bucket");
    assert_eq!(
        buckets
            .keys()
            .filter(|labels| labels.contains("SERVER,span_name=get,status_code=STATUS_CODE_ERROR"))
            .count(),
        7
    );
}

#[test]
fn attributes_become_labels() {
    let text = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>();
    let mut metrics = metrics(Limits {
        metrics_generator_processors: text(&["span-metrics-count"]),
        metrics_generator_processor_span_metrics_dimensions: text(&[
            "http.method",
            "service.namespace",
            "service",
        ]),
        metrics_generator_processor_span_metrics_intrinsic_dimensions: [
            ("span_name", false),
            ("span_kind", false),
        ]
        .map(|(name, is_on)| (name.to_owned(), is_on))
        .into(),
        metrics_generator_processor_span_metrics_enable_target_info: true,
        ..Limits::default()
    });
    metrics.observe(&batch("shop", &[span(1, 0, SERVER, &[("http.method", "GET"), ("service", "x")])]), 0);
    let labels = "__service=x,http_method=GET,job=prod/shop,service=shop,service_namespace=prod,status_code=STATUS_CODE_UNSET";
    let expected = BTreeMap::from([(labels.to_owned(), 1.0)]);
    assert_eq!(values(&mut metrics, "traces_spanmetrics_calls_total"), expected);
    let expected = BTreeMap::from([("cloud_region=eu,job=prod/shop".to_owned(), 1.0)]);
    assert_eq!(values(&mut metrics, "traces_target_info"), expected);
    assert!(values(&mut metrics, "traces_spanmetrics_latency_count").is_empty());
    assert!(values(&mut metrics, "traces_service_graph_request_total").is_empty());
}

#[test]
fn values_that_are_cut_alike_are_one_series() {
    let mut metrics = metrics(Limits {
        metrics_generator_processors: vec!["span-metrics-count".to_owned()],
        metrics_generator_processor_span_metrics_dimensions: vec!["query".to_owned()],
        ..Limits::default()
    });
    for end in ["a", "b"] {
        let text = "x".repeat(3_000) + end;
        metrics.observe(&batch("shop", &[span(1, 0, SERVER, &[("query", &text)])]), 0);
    }
    let counts: Vec<f64> = values(&mut metrics, "traces_spanmetrics_calls_total").into_values().collect();
    assert_eq!(counts, [2.0]);
}

/// Requests between services after `batches` and the time that unpaired spans wait.
fn requests(batches: &[(&str, Span)]) -> BTreeMap<String, f64> {
    let mut metrics = metrics(Limits::default());
    batches
        .iter()
        .for_each(|(service, span)| metrics.observe(&batch(service, std::slice::from_ref(span)), 0));
    metrics.expire(11 * SECOND_NS);
    let requests = values(&mut metrics, "traces_service_graph_request_total");
    // Producers are remembered for an hour.
    metrics.expire(3611 * SECOND_NS);
    assert!(metrics.graph.is_empty());
    requests
}

#[test]
fn requests_are_found_in_pairs_of_spans() {
    let client = ("front", span(1, 9, CLIENT, &[]));
    let server = ("back", span(2, 1, SERVER, &[]));
    let pair = BTreeMap::from([("client=front,server=back".to_owned(), 1.0)]);
    assert_eq!(requests(&[client.clone(), server.clone()]), pair);
    assert_eq!(requests(&[server.clone(), client.clone()]), pair, "in any order");
    assert_eq!(requests(&[client.clone(), client.clone(), server.clone()]), pair, "sent again");
    assert!(requests(&[client]).is_empty() && requests(&[server]).is_empty());
}

#[test]
fn sides_may_have_one_id() {
    // As Zipkin's clients send them: the server has the id and the parent of the client.
    let page = ("shop", span(1, 0, SERVER, &[]));
    let client = ("shop", span(2, 1, CLIENT, &[("peer.service", "stock")]));
    let server = ("stock", span(2, 1, SERVER, &[]));
    let orders = [
        [page.clone(), client.clone(), server.clone()],
        [page.clone(), server.clone(), client.clone()],
        [server.clone(), client.clone(), page.clone()],
        [server.clone(), page.clone(), client.clone()],
        [client.clone(), page.clone(), server.clone()],
        [client, server, page],
    ];
    for order in orders {
        let expected = [
            ("client=shop,server=stock", 1.0),
            ("client=user,connection_type=virtual_node,server=shop", 1.0),
        ];
        assert_eq!(requests(&order), expected.map(|(labels, count)| (labels.to_owned(), count)).into());
    }
}

#[test]
fn a_shared_span_without_a_parent_waits_for_its_client() {
    let server = ("stock", span(2, 0, SERVER, &[("zipkin.shared", "true")]));
    let pair = BTreeMap::from([("client=shop,server=stock".to_owned(), 1.0)]);
    for parent in [0, 1] {
        let client = ("shop", span(2, parent, CLIENT, &[("peer.service", "stock.local")]));
        assert_eq!(requests(&[server.clone(), client.clone()]), pair);
        assert_eq!(requests(&[client, server.clone()]), pair);
    }
    let alone = [("client=user,connection_type=virtual_node,server=stock".to_owned(), 1.0)];
    assert_eq!(requests(std::slice::from_ref(&server)), alone.into());
    assert!(requests(&[("stock", span(2, 1, SERVER, &[("peer.service", "shop")]))]).is_empty());

    // Both spans reach one node, one after the other, and meet on another node.
    let mut here = metrics(Limits::default());
    let mut there = metrics(Limits::default());
    for (service, span) in [server, ("shop", span(2, 1, CLIENT, &[]))] {
        here.observe(&batch(service, &[span]), 0);
        let moving = here.take_moving(|_| true).into_iter();
        there.pair(
            &Vec::from_iter(moving.map(|(key, span)| MovingSpan { tenant: Tenant::single(), key, span })),
            0,
        );
    }
    assert_eq!(values(&mut there, crate::graph::REQUESTS), pair);
}

#[test]
fn a_parent_may_ask_several_servers() {
    let slow = |own, parent, kind| Span { duration_ns: SECOND_NS, ..span(own, parent, kind, &[]) };
    // Two calls whose sides have one id each, and then the page from which they come.
    let pages = [
        ("stock", span(2, 1, SERVER, &[])),
        ("stock", slow(3, 1, SERVER)),
        ("shop", span(2, 1, CLIENT, &[("peer.service", "stock")])),
        ("shop", span(3, 1, CLIENT, &[("peer.service", "stock")])),
        ("shop", span(1, 9, SERVER, &[])),
    ];
    assert_eq!(requests(&pages), BTreeMap::from([("client=shop,server=stock".to_owned(), 2.0)]));
    let receivers = [
        ("mail", span(2, 1, CONSUMER, &[])),
        ("bill", span(3, 1, CONSUMER, &[])),
        ("bill", span(3, 1, CONSUMER, &[])),
        ("shop", span(1, 9, PRODUCER, &[])),
        ("log", span(4, 1, CONSUMER, &[])),
    ];
    let expected = ["bill", "log", "mail"]
        .map(|server| (format!("client=shop,connection_type=messaging_system,server={server}"), 1.0));
    assert_eq!(requests(&receivers), expected.into(), "also those that come before the message was sent");
}

#[test]
fn the_service_of_a_parent_asks_where_no_client_sends_a_span() {
    for kind in [INTERNAL, SERVER] {
        let parent = ("gate", span(1, 9, kind, &[]));
        let child = ("orders", span(2, 1, SERVER, &[]));
        let expected = BTreeMap::from([("client=gate,server=orders".to_owned(), 1.0)]);
        assert_eq!(requests(&[parent.clone(), child.clone()]), expected);
        assert_eq!(requests(&[child, parent.clone()]), expected, "in any order");
        assert!(requests(&[parent, ("gate", span(2, 1, SERVER, &[]))]).is_empty(), "within a service");
    }
}

#[test]
fn some_requests_need_no_pair() {
    for (service, span, labels) in [
        ("shop", span(1, 0, SERVER, &[]), "client=user,connection_type=virtual_node,server=shop"),
        (
            "shop",
            span(1, 9, CLIENT, &[("peer.service", "bank")]),
            "client=shop,connection_type=virtual_node,server=bank",
        ),
        (
            "shop",
            span(1, 9, CLIENT, &[("db.system", "pg")]),
            "client=shop,connection_type=database,db_system_name=pg,server=pg",
        ),
        (
            "shop",
            span(
                1,
                9,
                CLIENT,
                &[("db.name", "a"), ("network.peer.address", "db1"), ("network.peer.port", "5")],
            ),
            "client=shop,connection_type=database,server=db1:5,server_address=db1,server_port=5",
        ),
    ] {
        assert_eq!(requests(&[(service, span)]), BTreeMap::from([(labels.to_owned(), 1.0)]));
    }
}

#[test]
fn a_message_may_have_several_receivers() {
    let sent = ("shop", span(1, 9, PRODUCER, &[("peer.service", "kafka")]));
    let received = span(2, 1, CONSUMER, &[]);
    let all = [("mail", received.clone()), sent, ("stock", received)];
    let labels = |server: &str| format!("client=shop,connection_type=messaging_system,server={server}");
    assert_eq!(requests(&all), BTreeMap::from([(labels("mail"), 1.0), (labels("stock"), 1.0)]));
}

#[test]
fn waiting_spans_are_bounded() {
    let limits = Limits { metrics_generator_processor_service_graphs_max_items: 2, ..Limits::default() };
    let mut metrics = metrics(limits);
    let spans: Vec<_> = (1..6).map(|id| span(id, 9, CLIENT, &[])).collect();
    metrics.observe(&batch("shop", &spans), 0);
    metrics.expire(11 * SECOND_NS);
    let (_, counts) = metrics.collect(&Tenant::single(), 12 * SECOND_NS);
    assert_eq!((counts.dropped_spans, counts.expired_spans), (3, 2));
}

#[test]
fn zero_disables_the_limit_on_series() {
    let mut metrics = metrics(Limits { metrics_generator_max_active_series: 0, ..Limits::default() });
    metrics.observe(&batch("shop", &[span(1, 0, SERVER, &[])]), 0);
    let series: Vec<_> = values(&mut metrics, "traces_spanmetrics_calls_total").into_keys().collect();
    assert!(series.len() == 1 && !series[0].contains("metric_overflow"), "{series:?}");
}

#[test]
fn slos_count_beyond_the_limit_on_series() {
    let mut metrics = metrics(Limits { metrics_generator_max_active_series: 1, ..Limits::default() });
    let thresholds = [None, Some(SECOND_NS / 2), Some(SECOND_NS / 4)];
    metrics.slos = Some(Arc::new([("shop".to_owned(), thresholds.into())].into_iter().collect()));
    let failed = Span { status: 2, ..span(3, 0, CONSUMER, &[]) };
    let spans = [span(1, 0, SERVER, &[]), span(2, 1, CLIENT, &[]), failed];
    metrics.observe(&batch("shop", &spans), 0);
    metrics.observe(&batch("cart", &spans), 0);
    assert_eq!(values(&mut metrics, slo::REQUESTS).into_values().collect::<Vec<_>>(), [2.0; 3]);
    let bad = [("latency=0.25,service=shop".to_owned(), 2.0), ("service=shop".to_owned(), 1.0)];
    assert_eq!(values(&mut metrics, slo::BAD_REQUESTS), BTreeMap::from(bad));
}

#[test]
fn series_inherit_access_labels_also_from_other_nodes() {
    let names = [
        ("team", "resource.service.name"),
        ("region", "resource.cloud.region"),
        ("le", "resource.cloud.region"),
    ];
    let access = Arc::new(AccessLabels::from(names.map(|(name, source)| (name.into(), vec![source.into()]))));
    let [mut here, mut there] =
        [0; 2].map(|_| TenantMetrics { access: access.clone(), ..metrics(Limits::default()) });
    here.slos = Some(Arc::new([("bank".to_owned(), [None].into())].into()));
    there.observe(&batch("shop", &[span(2, 1, CLIENT, &[])]), 0);
    let moving = there.take_moving(|_| true).into_iter();
    let moving: Vec<_> =
        moving.map(|(key, span)| MovingSpan { tenant: Tenant::single(), key, span }).collect();
    here.pair(&crate::moving_spans::decode(&crate::moving_spans::encode(&moving)).unwrap(), 0);
    here.observe(&batch("bank", &[span(3, 2, SERVER, &[]), span(4, 3, CLIENT, &[("db.name", "db")])]), 0);
    here.observe(&batch("mail", &[span(5, 3, SERVER, &[])]), 0);
    assert_eq!(
        Vec::from_iter(values(&mut here, crate::graph::REQUESTS).into_keys()),
        [
            "client=bank,client_team=bank,region=eu,server=mail,server_team=mail",
            "client=bank,connection_type=database,region=eu,server=db,team=bank",
            "client=shop,client_team=shop,region=eu,server=bank,server_team=bank",
        ]
    );
    assert_eq!(
        Vec::from_iter(values(&mut here, slo::REQUESTS).into_keys()),
        ["region=eu,service=bank,team=bank"]
    );
    let calls = values(&mut there, crate::spans::CALLS).into_keys().next().unwrap();
    assert!(calls.starts_with("region=eu,service=shop,") && calls.ends_with(",team=shop"), "{calls}");
}

#[test]
fn a_sampled_span_counts_for_those_that_were_dropped() {
    let total = |limits: &Limits, metric: &str| {
        let mut metrics = metrics(limits.clone());
        metrics.slos = Some(Arc::new([("shop".to_owned(), [None].into())].into_iter().collect()));
        let mut client = span(1, 9, CLIENT, &[]);
        let mut server = span(2, 1, SERVER, &[]);
        client.details.trace_state = "ot=th:8".to_owned();
        server.details.trace_state = "ot=th:c".to_owned();
        let mut failed = span(3, 0, SERVER, &[("ratio", "0.5")]);
        let mut fetched = span(4, 0, SERVER, &[]);
        failed.status = 2;
        fetched.details.trace_state = "trefoil=unsampled".to_owned();
        metrics.observe(&batch("web", &[client]), 0);
        metrics.observe(&batch("shop", &[server, failed, fetched]), 0);
        values(&mut metrics, metric).values().sum::<f64>()
    };
    let totals = |limits: Limits| {
        [
            "traces_spanmetrics_calls_total",
            "traces_spanmetrics_latency_count",
            "traces_spanmetrics_latency_sum",
            "traces_slo_requests_total",
            "traces_slo_bad_requests_total",
            "traces_service_graph_request_total",
            "traces_service_graph_request_failed_total",
        ]
        .map(|metric| total(&limits, metric))
    };
    assert_eq!(totals(Limits::default()), [7.0, 7.0, 3.5, 5.0, 1.0, 5.0, 1.0]);
    let by_attribute = Limits {
        metrics_generator_processor_span_metrics_span_multiplier_key: "ratio".to_owned(),
        metrics_generator_processor_service_graphs_enable_tracestate_span_multiplier: false,
        ..Limits::default()
    };
    assert_eq!(totals(by_attribute), [8.0, 8.0, 4.0, 6.0, 2.0, 3.0, 1.0]);
}

fn condition(match_type: &str, key: &str, value: FilterValue) -> Option<FilterMatch> {
    let attributes = vec![FilterAttribute { key: key.into(), value: Some(value) }];
    Some(FilterMatch { match_type: match_type.into(), attributes })
}

#[test]
fn filter_policies_choose_the_spans_that_count() {
    let strict = |key, value| condition("strict", key, value);
    let text = |key, text: &str| strict(key, FilterValue::Text(text.into()));
    let regex = |key, text: &str| condition("regex", key, FilterValue::Text(text.into()));
    let include = |include| FilterPolicy { include, ..FilterPolicy::default() };
    let any = |include_any| FilterPolicy { include_any, ..FilterPolicy::default() };
    let exclude = |exclude| FilterPolicy { exclude, ..FilterPolicy::default() };
    let spans = [
        ("a", SERVER, 0, Value::Int(200)),
        ("b", SERVER, 2, Value::String("200".into())),
        ("c", CLIENT, 2, Value::Double(200.0)),
        ("d", INTERNAL, 0, Value::Bool(true)),
    ]
    .map(|(name, kind, status, value)| Span {
        name: name.into(),
        status,
        attributes: vec![("x.y".into(), value)],
        ..span(1, 0, kind, &[])
    });
    let servers = || text("kind", "SPAN_KIND_SERVER");
    let errors = || regex("status", "ERROR");
    for (policies, expected) in [
        (vec![include(strict("span.x.y", FilterValue::Int(200)))], "a"),
        (vec![include(text("span.x.y", "200"))], "b"),
        (vec![include(strict("span.x.y", FilterValue::Double(200.0)))], "c"),
        (vec![exclude(strict("span.x.y", FilterValue::Bool(true)))], "abc"),
        (vec![include(regex("span.x.y", "20"))], "b"),
        (vec![include(regex("span.x.y", ".*")), exclude(regex("span.none", ".*"))], "abcd"),
        (vec![include(text("resource.cloud.region", "eu")), include(servers())], "ab"),
        (vec![include(text("span.cloud.region", "eu"))], ""),
        (vec![include(servers()), include(errors()), any(text("name", "d"))], "bd"),
        (vec![any(servers()), any(errors()), exclude(text("span:name", "b"))], "ac"),
    ] {
        let mut metrics = metrics(Limits {
            metrics_generator_processor_span_metrics_filter_policies: policies.clone(),
            ..Limits::default()
        });
        metrics.observe(&batch("shop", &spans), 0);
        assert_eq!(metrics.filtered_spans, 4 - expected.len() as u64, "{policies:?}");
        let calls = values(&mut metrics, "traces_spanmetrics_calls_total");
        let is_counted =
            |name: &char| calls.keys().any(|labels| labels.contains(&format!("span_name={name}")));
        assert_eq!("abcd".chars().filter(is_counted).collect::<String>(), expected, "{policies:?}");
    }
}

#[test]
fn a_request_with_a_filtered_side_is_left_out_of_the_graph() {
    for (excluded, requests) in [("web", 0), ("shop", 0), ("other", 1)] {
        for order in [[0, 1], [1, 0]] {
            let exclude = condition("strict", "resource.service.name", FilterValue::Text(excluded.into()));
            let policies = vec![FilterPolicy { exclude, ..FilterPolicy::default() }];
            let mut metrics = metrics(Limits {
                metrics_generator_processor_service_graphs_filter_policies: policies,
                ..Limits::default()
            });
            let sides = [
                batch("web", &[span(1, 0, CLIENT, &[("peer.service", "shop")])]),
                batch("shop", &[span(2, 1, SERVER, &[])]),
            ];
            order.into_iter().for_each(|at: usize| metrics.observe(&sides[at], 0));
            metrics.expire(100 * SECOND_NS);
            assert_eq!(
                values(&mut metrics, "traces_service_graph_request_total").len(),
                requests,
                "{excluded}"
            );
            assert_eq!(values(&mut metrics, "traces_spanmetrics_calls_total").len(), 2);
        }
    }
}
