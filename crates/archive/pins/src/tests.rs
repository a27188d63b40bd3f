mod storage;

use crate::alerts::{add_for_alert, link_and_pin};
use crate::selections::compile;
use crate::{Pin, PinService, PinStore};
use base::metrics::Registry;
use base::unit::{ByteSize, DAY_NS, MINUTE_NS, MS_NS};
use base::{ByteBudget, Clock, ErrorKind, Result};
use bucket::Bucket;
use label_access::{HiddenFields, Policy};
use limits::Limits;
use model::memory_store::MemoryStore;
use model::{
    Append as _, BatchBuilder, Labels, LabelsRef, PerSignal, ReadPins as _, RowRef, Select, Signal, Tenant,
};
use quota::Quotas;
use rules::alert::AlertMessage;
use rules::expand::AlertTexts;
use rules::expression::Ambiguous;
use serde_json::{Value, json};
use std::sync::Arc;
use tenant_state::{Documents, Edit, StateKind};

const NOW_MS: i64 = 1_760_002_000_000;
const WINDOW_MS: i64 = 15 * 60_000;
const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";

struct Setup {
    service: PinService,
    data: MemoryStore,
    bucket: Bucket,
}

impl Setup {
    fn new(max_bytes: u64) -> Self {
        let data = MemoryStore::new();
        let bucket = Bucket::memory();
        let registry = Registry::default();
        let limits = Limits { max_pinned_size_bytes: ByteSize(max_bytes), ..Limits::default() };
        let clock = Clock::manual(NOW_MS * MS_NS);
        let service = PinService {
            store: Arc::new(PinStore::new(Documents::open(&bucket, StateKind::Pins))),
            stores: PerSignal::new(|_| Arc::new(data.clone()) as Arc<dyn Select>),
            query_memory: ByteBudget::unbounded("query"),
            quotas: Quotas::new(limits.fixed(), u64::MAX, clock.clone(), registry.clone()),
            clock,
            registry,
        };
        service.store.set_quotas(service.quotas.clone());
        Self { service, data, bucket }
    }

    /// Adds a line of the shop in a stream that two selectors of the service match.
    async fn push(&self, pod: &str, bytes: usize) {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
        let body = vec![b'x'; bytes];
        let row = RowRef { ts_ns: self.service.clock.now_ns(), body: &body, metadata: LabelsRef::EMPTY };
        batch.add_rows(
            Labels::from_pairs([("app", "shop"), ("service_name", "shop"), ("pod", pod)]).as_ref(),
            [row],
        );
        self.data.append(batch.build()).await.unwrap();
    }

    async fn add(&self, pin: Pin) -> Result<Pin> {
        self.service.add(&Tenant::single(), pin, false).await
    }

    async fn list(&self) -> Vec<Pin> {
        self.service.list(&Tenant::single()).await.unwrap().into_iter().map(Arc::unwrap_or_clone).collect()
    }

    async fn fire(&self, service: &str, starts_ns: i64) -> Result<()> {
        let mut messages = [alert(service, starts_ns, &[])];
        for pin in link_and_pin(&mut messages, Ambiguous::LogQl, WINDOW_MS, self.service.clock.now_ns()) {
            add_for_alert(&self.service, &Tenant::single(), pin).await?;
        }
        Ok(())
    }
}

fn pin(subjects: Value) -> Pin {
    Pin::new(NOW_MS - 1000, NOW_MS, serde_json::from_value(subjects).unwrap(), Policy::unrestricted())
}

fn shop() -> Pin {
    pin(json!({"services": ["shop"]}))
}

fn alert(service: &str, starts_ns: i64, annotations: &[(&str, &str)]) -> AlertMessage {
    let labels = Labels::from_pairs([("alertname", "Down"), ("job", service)]);
    let annotations =
        annotations.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect();
    AlertMessage {
        texts: AlertTexts::new(labels, annotations),
        starts_ns,
        ends_ns: i64::MAX,
        generator_url: rules::expand::result_url("http://host", "up == 0"),
        value: None,
        provenance: None,
        failure: None,
        causes: Vec::new(),
        reading: None,
    }
}

fn keeps(pin: &Pin, signal: Signal, labels: &[(&str, &str)], body: &str) -> bool {
    let labels = Labels::from_pairs(labels.iter().copied());
    let row = RowRef { ts_ns: pin.end_ms * MS_NS, body: body.as_bytes(), metadata: LabelsRef::EMPTY };
    compile(pin).unwrap()[signal]
        .0
        .iter()
        .any(|one| one.matches_stream(labels.as_ref()) && one.matches_row(&row))
}

#[test]
fn a_pin_keeps_the_streams_that_its_subjects_read() {
    let name = "resource.service.name";
    let failed = r#"{ status = error && resource.service.name = "a" } | rate()"#;
    for (subjects, signal, label, kept, other) in [
        (json!({"services": ["a.b", "c"]}), Signal::Line, "service_name", "a.b", "axb"),
        (json!({"services": ["a"]}), Signal::Sample, "job", "prod/a", "prod/ab"),
        (json!({"services": ["a"]}), Signal::Span, name, "a", "b"),
        (json!({"logs": [r#"sum(rate({app="a"} |= "x" [1m]))"#]}), Signal::Line, "app", "a", "b"),
        (json!({"metrics": ["rate(a[1m]) or absent(b)"]}), Signal::Sample, "__name__", "b", "c"),
        (json!({"metrics": [r#"up / logql(rate({app="a"}[5m]))"#]}), Signal::Line, "app", "a", "b"),
        (json!({"traces": [failed]}), Signal::Span, name, "a", "b"),
    ] {
        let pin = pin(subjects);
        assert_eq!(
            [kept, other].map(|value| keeps(&pin, signal, &[(label, value)], "")),
            [true, false],
            "{pin:?}"
        );
    }
    let trace = pin(json!({"traceIds": [TRACE]}));
    assert_eq!([TRACE, "other"].map(|line| keeps(&trace, Signal::Line, &[], line)), [true, false]);
}

#[test]
fn a_pin_keeps_the_series_from_which_info_takes_labels() {
    for (query, name) in [("info(a)", "target_info"), (r#"info(a, {__name__="build_info"})"#, "build_info")] {
        let pin = pin(json!({"metrics": [query]}));
        let kept = ["a", name, "b"].map(|name| keeps(&pin, Signal::Sample, &[("__name__", name)], ""));
        assert_eq!(kept, [true, true, false], "{query}");
    }
    let pin = pin(json!({"metrics": [r#"info(a, {version="1"})"#]}));
    assert!(!keeps(&pin, Signal::Sample, &[("__name__", "b"), ("version", "1")], ""));
}

#[test]
fn a_pinned_trace_keeps_its_lines_in_each_spelling_of_the_id() {
    let upper = TRACE.to_uppercase();
    let short = "af7651916cd43dd";
    let others = (1..99).map(|number| format!("0aB{number:012x}"));
    let pin = pin(json!({"traceIds": Vec::from_iter(others.chain([TRACE, short].map(str::to_owned)))}));
    let pinned = compile(&pin).unwrap();
    for id in [TRACE, &upper, short, &format!("0{short}"), "0aB000000000001", "4bf92f3577b34da6"] {
        let named = Labels::from_pairs([("trace_id", id)]);
        let none = LabelsRef::EMPTY;
        for (labels, metadata, body) in
            [(none, none, id), (none, named.as_ref(), ""), (named.as_ref(), none, "")]
        {
            let row = RowRef { ts_ns: pin.end_ms * MS_NS, body: body.as_bytes(), metadata };
            let is_kept = pinned.logs.0.iter().any(|one| one.matches_stream(labels) && one.matches_row(&row));
            assert_eq!(is_kept, id != "4bf92f3577b34da6", "{id} in {labels:?} {metadata:?} {body}");
        }
    }
}

#[tokio::test]
async fn the_size_does_not_confirm_a_guess_of_a_hidden_value() {
    let setup = Setup::new(1000);
    setup.push("secret", 10).await;
    let policy = Policy::new(&[], HiddenFields::new("pods", &["pod".into()], &[], &[]).unwrap()).unwrap();
    for guess in [r#"="secret""#, r#"="wrong""#, r#"=~"w.*""#] {
        let pin = Pin { policy: policy.clone(), ..pin(json!({"logs": [format!("{{pod{guess}}}")]})) };
        assert_eq!(setup.add(pin).await.unwrap().bytes, 10, "{guess}");
    }
}

#[tokio::test]
async fn stored_pins_hold_until_they_expire_even_if_new_ones_are_disabled() {
    let setup = Setup::new(0);
    let tenant = Tenant::single();
    let golden = include_str!("golden/pins.json");
    assert!(setup.add(shop()).await.unwrap_err().message().contains("max_pinned_size_bytes"));
    let documents = Documents::open(&setup.bucket, StateKind::Pins);
    documents.update(tenant.as_str(), |_| Ok(Edit::Replace(golden.into(), ()))).await.unwrap();
    let pins = setup.list().await;
    assert_eq!(serde_json::to_string(&pins).unwrap(), golden);
    let of_team = |team| keeps(&pins[0], Signal::Line, &[("app", "till"), ("namespace", team)], "");
    assert_eq!(["shop", "bank"].map(of_team), [true, false]);
    let rows = |ms: i64| setup.service.store.pinned_rows(&tenant, Signal::Span, ms * MS_NS);
    assert!(!rows(pins[0].expires_ms - 1).await.unwrap().is_empty());
    assert!(rows(pins[0].expires_ms).await.unwrap().is_empty());
    let newer = golden.replace("traceIds", "profiles");
    documents.update(tenant.as_str(), |_| Ok(Edit::Replace(newer.clone().into(), ()))).await.unwrap();
    assert_eq!(rows(NOW_MS).await.unwrap_err().kind(), ErrorKind::Corrupt);
}

#[tokio::test]
async fn invalid_pins_are_refused_with_the_reason() {
    let setup = Setup::new(1000);
    for (pin, reason) in [
        (pin(json!({})), "1 to 100"),
        (pin(json!({"services": [""]})), "is empty"),
        (pin(json!({"logs": ["{"]})), "invalid for logs"),
        (pin(json!({"traceIds": ["xyz"]})), "hexadecimal"),
        (Pin { start_ms: i64::MIN, ..shop() }, "max_pin_age"),
        (Pin { start_ms: i64::MAX, end_ms: i64::MAX, ..shop() }, "in the past"),
        (Pin { expires_ms: i64::MAX, ..shop() }, "max_pin_age"),
        (Pin { note: "x".repeat(1025), ..shop() }, "1025 bytes"),
    ] {
        let error = setup.add(pin).await.unwrap_err();
        assert!(error.message().contains(reason), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_pins_stay_within_the_budget_until_they_expire() {
    let setup = Setup::new(350);
    setup.push("a", 100).await;
    let added =
        futures_util::future::join_all((0..8).map(|at| setup.add(Pin { note: format!("{at}"), ..shop() })))
            .await;
    assert_eq!((added.iter().flatten().count(), setup.list().await.len()), (3, 3));
    setup.service.maintain(true, &mut Vec::new()).await;
    let metrics = setup.service.registry.render();
    let has =
        |part: &str, value: &str| metrics.lines().any(|line| line.contains(part) && line.ends_with(value));
    assert!(has(r#"source="user""#, " 300") && has("max_pinned_size_bytes", " 5"), "{metrics}");
    setup.service.clock.advance(365 * DAY_NS);
    setup.service.maintain(true, &mut Vec::new()).await;
    assert_eq!(setup.service.store.read(&Tenant::single()).await.unwrap(), []);
}

#[tokio::test]
async fn the_minutes_after_an_alert_are_kept_if_they_fit_into_half_of_the_budget() {
    for (later_bytes, expected) in [(400, (500, NOW_MS + WINDOW_MS, false)), (401, (100, NOW_MS, true))] {
        let setup = Setup::new(1000);
        setup.push("a", 100).await;
        setup.fire("shop", NOW_MS * MS_NS).await.unwrap();
        setup.service.clock.advance(MINUTE_NS);
        setup.push("b", later_bytes).await;
        setup.service.clock.advance(16 * MINUTE_NS);
        setup.service.maintain(true, &mut Vec::new()).await;
        let stored = &setup.list().await[0];
        assert_eq!((stored.bytes, stored.end_ms, stored.truncated), expected);
        setup.add(shop()).await.unwrap();
    }
}

#[tokio::test]
async fn flapping_and_lasting_alerts_make_few_pins() {
    let flapping = Setup::new(1000);
    let lasting = Setup::new(1000);
    for step in 0..30 {
        assert_eq!(flapping.fire("shop", flapping.service.clock.now_ns()).await.is_ok(), step < 12, "{step}");
        lasting.fire("shop", NOW_MS * MS_NS).await.unwrap();
        [&flapping, &lasting].iter().for_each(|setup| setup.service.clock.advance(5 * MINUTE_NS));
    }
    assert_eq!((flapping.list().await.len(), lasting.list().await.len()), (4, 1));
    flapping.fire("bank", flapping.service.clock.now_ns()).await.unwrap();
}

#[test]
fn a_thousand_alerts_of_a_rule_make_one_pin() {
    let mut messages = Vec::from_iter((0..1000).map(|at| alert(&format!("s{at}"), NOW_MS * MS_NS, &[])));
    let pins = link_and_pin(&mut messages, Ambiguous::LogQl, WINDOW_MS, NOW_MS * MS_NS);
    assert_eq!((pins.len(), pins[0].subjects.services.len(), pins[0].truncated), (1, 99, true));
}

#[test]
fn links_get_an_absolute_range_and_what_they_open_is_pinned() {
    let send = |annotations: &[(&str, &str)]| {
        let mut messages = [alert("prod/shop", NOW_MS * MS_NS, annotations)];
        let pin = link_and_pin(&mut messages, Ambiguous::LogQl, WINDOW_MS, NOW_MS * MS_NS).remove(0);
        (messages[0].texts.annotations.last().unwrap().1.clone(), pin)
    };
    let range = format!("&from={}&to={}", NOW_MS - WINDOW_MS, NOW_MS + WINDOW_MS);
    assert_eq!(send(&[]).0, format!("http://host/ui/metrics?q=up+%3D%3D+0{range}"));
    let error = "http://host/ui/errors?id=1&service=cart";
    let (link, of_error) = send(&[("evidence_url", error)]);
    assert!(link == format!("{error}{range}") && of_error.subjects.services.contains("cart"), "{link}");
    let logs = format!("http://host/ui/logs?q=%7Ba%3D%22b%22%7D&from={}&to={NOW_MS}", NOW_MS - 4 * WINDOW_MS);
    let (link, of_logs) = send(&[("evidence", &format!("/ui/traces?id={TRACE}")), ("evidence_url", &logs)]);
    let expected =
        json!({"services": ["shop"], "logs": [r#"{a="b"}"#], "metrics": ["up == 0"], "traceIds": [TRACE]});
    assert_eq!(
        (link, of_logs.start_ms, json!(of_logs.subjects)),
        (logs, NOW_MS - 4 * WINDOW_MS, json!(pin(expected).subjects))
    );
}

#[tokio::test]
async fn a_pin_of_one_service_keeps_no_rows_of_its_namesakes() {
    let setup = Setup::new(1000);
    let streams = |namespace| {
        [
            (Signal::Line, [("service_name", "api"), ("namespace", namespace)]),
            (Signal::Sample, [("job", "team/api"), ("k8s.namespace.name", namespace)]),
            (Signal::Span, [("resource.service.name", "api"), ("resource.service.namespace", namespace)]),
        ]
    };
    let unplaced = (Signal::Sample, [("service", "api"), ("span_kind", "server")]);
    let cart = (Signal::Line, [("service_name", "cart"), ("pod", "a")]);
    // Its metrics have the namespace of their exporter.
    let db = [
        (Signal::Line, [("app", "db"), ("namespace", "data")]),
        (Signal::Sample, [("job", "db"), ("namespace", "shop")]),
    ];
    for (signal, labels) in
        streams("shop").into_iter().chain(streams("billing")).chain([unplaced, cart]).chain(db)
    {
        let mut batch = BatchBuilder::new(Tenant::single(), signal, 0);
        let row = RowRef { ts_ns: NOW_MS * MS_NS, body: b"x", metadata: LabelsRef::EMPTY };
        batch.add_rows(Labels::from_pairs(labels).as_ref(), [row]);
        setup.data.append(batch.build()).await.unwrap();
    }
    let of_alert = async |service: &str| {
        let mut messages = [alert(service, NOW_MS * MS_NS, &[])];
        messages[0].texts.labels =
            Labels::from_pairs([("alertname", service), ("job", service), ("namespace", "shop")]);
        let pin = link_and_pin(&mut messages, Ambiguous::LogQl, WINDOW_MS, NOW_MS * MS_NS).remove(0);
        add_for_alert(&setup.service, &Tenant::single(), pin).await.unwrap();
        setup.list().await.into_iter().find(|pin| pin.alert == service).unwrap()
    };
    let of_person = async |name: &str| setup.add(pin(json!({"services": [name]}))).await.unwrap();
    for (pin, keeps_billing) in [
        (of_alert("api").await, false),
        (of_person("api (shop)").await, false),
        (of_person("api").await, true),
    ] {
        let kept = |namespace| streams(namespace).map(|(signal, labels)| keeps(&pin, signal, &labels, ""));
        assert_eq!([kept("shop"), kept("billing")], [[true; 3], [keeps_billing; 3]], "{pin:?}");
        assert!(keeps(&pin, unplaced.0, &unplaced.1, ""), "{pin:?}");
    }
    for name in ["cart", "db"] {
        assert_eq!(Vec::from_iter(of_alert(name).await.subjects.services), [name]);
    }
}

#[test]
fn the_causes_in_the_evidence_are_pinned() {
    let causes = vec![model::service::ServiceId { name: "payment".to_owned(), ..Default::default() }];
    let mut messages = [AlertMessage { causes, ..alert("nginx", NOW_MS * MS_NS, &[]) }];
    let pin = link_and_pin(&mut messages, Ambiguous::LogQl, WINDOW_MS, NOW_MS * MS_NS).remove(0);
    assert_eq!(Vec::from_iter(pin.subjects.services), ["nginx", "payment"]);
}
