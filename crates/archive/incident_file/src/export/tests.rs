use super::*;
use base::unit::{HOUR_NS, MS_NS, SECOND_NS};
use bytes::Bytes;
use model::memory_store::MemoryStore;
use model::sample::STALE_BITS;
use model::span::Span;
use model::{Append as _, Batch, BatchBuilder, Labels, LabelsRef, RowRef, float_body};
use std::collections::BTreeMap;

const START_NS: i64 = 1_800_000_000 * SECOND_NS;
const END_NS: i64 = START_NS + 20 * MINUTE_NS;

/// Signal, labels, time and body.
type Row = (u8, Labels, i64, Vec<u8>);

/// Batches stand for blocks, because they are read without a store.
const AS_BATCH: BlockEncoder = |tenant, signal, streams, _| {
    let mut batch = BatchBuilder::new(tenant, signal, 0);
    for (stream, rows) in &streams {
        assert!(rows.ts_ns.is_sorted());
        batch.add_rows(stream.labels.as_ref(), rows.rows());
    }
    Ok(batch.build().bytes().clone())
};

async fn add(store: &MemoryStore, tenant: &str, (signal, labels, ts_ns, body): &Row) {
    let mut batch = BatchBuilder::new(Tenant::new(tenant).unwrap(), Signal::from_tag(*signal).unwrap(), 0);
    batch.add_rows(labels.as_ref(), [RowRef { ts_ns: *ts_ns, body, metadata: LabelsRef::EMPTY }]);
    store.append(batch.build()).await.unwrap();
}

fn request(store: MemoryStore, services: &[&str]) -> Export {
    let store: Arc<dyn Select> = Arc::new(store);
    let services = services.iter().map(|name| (*name).to_owned()).collect();
    Export {
        tenant: Tenant::new("acme").unwrap(),
        manifest: Manifest {
            start_ms: START_NS / MS_NS,
            end_ms: END_NS / MS_NS,
            services,
            ..Manifest::default()
        },
        oldest_ns: i64::MIN,
        has_service_lines: true,
        has_history: true,
        check_scan: Box::new(|_| Ok(())),
        more_lines: Vec::new(),
        more_series: Vec::new(),
        documents: Vec::new(),
        has_chosen_dashboards: false,
        rules: Vec::new(),
        redactor: None,
        stores: PerSignal::new(|_| store.clone()),
        encoder: AS_BATCH,
        pool: Pool::inline(),
        memory: ByteBudget::new("test", 256 << 10),
    }
}

fn rows_of(file: &IncidentFile) -> Vec<Row> {
    let mut rows = Vec::new();
    for batch in file.blocks.iter().map(|block| Batch::decode(block.clone()).unwrap()) {
        for stream in batch.streams() {
            let row = |row: RowRef<'_>| {
                (batch.signal().tag(), stream.labels.to_owned(), row.ts_ns, row.body.to_vec())
            };
            rows.extend(stream.rows().map(row));
        }
    }
    rows.sort();
    rows
}

/// Rows of all signals and several services, from two hours before the range until two hours after it.
fn random_rows(seed: u64) -> Vec<Row> {
    const SERVICES: [&str; 4] = ["cart", "carts", "a.b", "axb"];
    let rows = (0..1500u64).map(|number| {
        let random = |salt: u64, count: u64| {
            xxhash_rust::xxh3::xxh3_64_with_seed(&number.to_le_bytes(), seed * 10 + salt) % count
        };
        let service = |salt| SERVICES[random(salt, 4) as usize];
        let margin_ns = [10 * MINUTE_NS, 2 * HOUR_NS][random(0, 2) as usize];
        let ts_ns = START_NS - margin_ns + random(1, (END_NS - START_NS + 2 * margin_ns) as u64) as i64;
        match number % 3 {
            0 => (
                0,
                Labels::from_pairs([("service_name", service(2))]),
                ts_ns,
                format!("line {number}").into_bytes(),
            ),
            1 => {
                let job = format!("shop/{}", service(3));
                let labels = Labels::from_pairs([("__name__", "up"), ("job", &job), ("server", service(2))]);
                (1, labels, ts_ns, float_body(number as f64).to_vec())
            }
            _ => {
                let mut body = Vec::new();
                let trace_id = [random(4, 120) as u8 + 1; 16];
                Span { trace_id, span_id: number.to_le_bytes(), ..Span::default() }.encode_body(&mut body);
                (2, Labels::from_pairs([("resource.service.name", service(2))]), ts_ns, body)
            }
        }
    });
    rows.collect()
}

/// The rows that a file must have, chosen one by one.
fn expected(all: &[Row], services: &[&str], oldest_ns: i64) -> Vec<Row> {
    let is_chosen = |labels: &Labels| {
        services.is_empty()
            || labels.iter().any(|(_, value)| services.contains(&value.trim_start_matches("shop/")))
    };
    let is_in_range = |row: &Row| (START_NS..END_NS).contains(&row.2) && is_chosen(&row.1);
    let belongs = |row: &&Row| match row.0 {
        0 => is_in_range(row),
        1 => (START_NS - 5 * MINUTE_NS..END_NS).contains(&row.2) && is_chosen(&row.1),
        _ => all.iter().any(|other| other.0 == 2 && is_in_range(other) && other.3[..16] == row.3[..16]),
    };
    let mut rows: Vec<_> = all.iter().filter(belongs).filter(|row| row.2 >= oldest_ns).cloned().collect();
    rows.sort();
    rows
}

#[tokio::test]
async fn a_file_has_exactly_the_rows_of_its_tenant_range_and_services() {
    let cases: [(&[&str], i64); 4] = [
        (&["cart"], i64::MIN),
        (&["a.b", "carts"], i64::MIN),
        (&[], i64::MIN),
        (&["cart"], START_NS - MINUTE_NS),
    ];
    for (seed, (services, oldest_ns)) in (1..).zip(cases) {
        let store = MemoryStore::new();
        let all = random_rows(seed);
        for (own, other) in all.iter().zip(random_rows(seed + 100)) {
            add(&store, "acme", own).await;
            add(&store, "other", &other).await;
        }
        let (file, _) =
            export(Export { oldest_ns, ..request(store.shuffled(seed), services) }).await.unwrap();
        let rows = expected(&all, services, oldest_ns);
        assert_eq!(rows_of(&file), rows, "{services:?}");
        let counts = [0, 1, 2].map(|signal| rows.iter().filter(|row| row.0 == signal).count() as u64);
        assert_eq!([file.manifest.lines, file.manifest.samples, file.manifest.spans], counts);
        assert!(counts.iter().all(|count| *count > 10), "{counts:?}");
    }
}

#[tokio::test]
async fn failed_traces_bring_the_lines_of_other_services() {
    let store = MemoryStore::new();
    let ts_ns = START_NS + MINUTE_NS;
    let mut expected = Vec::new();
    for (digit, service, status) in [(1, "cart", 2), (2, "cart", 0), (3, "bank", 2)] {
        let trace_id = [digit; 16];
        let mut body = Vec::new();
        Span { trace_id, status, ..Span::default() }.encode_body(&mut body);
        add(&store, "acme", &(2, Labels::from_pairs([("resource.service.name", service)]), ts_ns, body))
            .await;
        let id = base::hex::encode(&trace_id);
        let cart = ("service_name", "cart");
        let bank = ("service_name", "bank");
        let lines = [
            (Labels::from_pairs([cart]), format!("trace_id={id}")),
            (Labels::from_pairs([bank]), format!("refused [{id}]")),
            (Labels::from_pairs([bank, ("trace_id", &id)]), "refused".to_owned()),
            (Labels::from_pairs([bank, ("trace_id", &id)]), format!("refused {id}")),
        ];
        for (at, (labels, text)) in lines.into_iter().enumerate() {
            let row = (0, labels, ts_ns, text.into_bytes());
            add(&store, "acme", &row).await;
            expected.extend((at == 0 || digit == 1).then_some(row));
        }
    }
    expected.sort();
    let (file, _) = export(request(store, &["cart"])).await.unwrap();
    assert_eq!(Vec::from_iter(rows_of(&file).into_iter().filter(|row| row.0 == 0)), expected);
    assert_eq!(file.manifest.lines, 6);
}

#[tokio::test]
async fn rows_that_exceed_the_memory_are_refused() {
    let store = MemoryStore::new();
    for number in 0..400 {
        let labels = Labels::from_pairs([("pod", &*number.to_string())]);
        add(&store, "acme", &(0, labels, START_NS + number, vec![b'x'; 1000])).await;
    }
    let error = export(request(store, &[])).await.map(drop).unwrap_err();
    assert_eq!(error.kind(), base::ErrorKind::Limit, "{error}");
}

#[tokio::test]
async fn alerts_are_listed_with_the_times_in_which_they_fired() {
    let store = MemoryStore::new();
    let stale = f64::from_bits(STALE_BITS);
    let firing =
        [(-4, 1.0), (-3, stale), (1, 1.0), (2, 1.0), (3, stale), (5, 1.0), (6, 1.0), (18, 1.0), (19, 1.0)];
    for (state, service) in [("firing", "cart"), ("pending", "cart"), ("firing", "other")] {
        let pairs =
            [("__name__", "ALERTS"), ("alertname", "Slow"), ("alertstate", state), ("service", service)];
        for (minute, value) in firing {
            let row =
                (1, Labels::from_pairs(pairs), START_NS + minute * MINUTE_NS, float_body(value).to_vec());
            add(&store, "acme", &row).await;
        }
    }
    for service in ["cart", "other"] {
        let labels = serde_json::json!({"alertname": "Slow", "service": service});
        let line = serde_json::json!({"labels": labels, "annotations": {"evidence": service}}).to_string();
        let stream = Labels::from_pairs([("job", "trefoil/alerts"), ("service_name", "trefoil")]);
        add(&store, "acme", &(0, stream, START_NS + MINUTE_NS, line.into_bytes())).await;
    }
    let texts = |pairs: &[(&str, &str)]| -> BTreeMap<_, _> {
        pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    };
    let active =
        (texts(&[("alertname", "Slow"), ("service", "cart")]), texts(&[("summary", "password=abc")]));
    let rules = vec![Rule { name: "Slow".into(), query: "up".into(), alerts: vec![active] }];
    let redactor = Some(Arc::new(Redactor::new(&[]).unwrap()));
    let (file, _) = export(Export { rules, redactor, ..request(store, &["cart"]) }).await.unwrap();
    let minute = |ms: i64| (ms * MS_NS - START_NS) / MINUTE_NS;
    let alerts = file.manifest.alerts;
    let times: Vec<_> = alerts.iter().map(|one| (minute(one.start_ms), one.end_ms.map(minute))).collect();
    assert_eq!(times, [(1, Some(3)), (5, Some(6)), (18, None)]);
    assert!(alerts.iter().all(|one| one.query == "up" && one.labels == texts(&[("service", "cart")])));
    assert_eq!((&alerts[0].annotations, file.manifest.lines), (&texts(&[("evidence", "cart")]), 1));
    assert!(alerts[1].annotations.is_empty());
    assert!(alerts[2].annotations["summary"].starts_with("password=REDACTED-"));
}

#[tokio::test]
async fn dashboards_are_those_about_the_services_with_their_folders() {
    let store = MemoryStore::new();
    let labels = Labels::from_pairs([("__name__", "orders_total"), ("job", "cart")]);
    add(&store, "acme", &(1, labels, START_NS, float_body(1.0).to_vec())).await;
    let documents = [
        ("board/by-name", r#"{"expr":"{app=\"cart\"}"}"#, Some("folder/inner")),
        ("board/by-metric", r#"{"expr":"sum(\norders_total)"}"#, None),
        ("board/payroll", r#"{"expr":"salary{app=\"carts\"}"}"#, Some("folder/people")),
        ("folder/inner", "{}", Some("folder/outer")),
        ("folder/outer", "{}", Some("folder/inner")),
        ("folder/people", "{}", None),
    ];
    let documents = documents.map(|(name, content, folder)| {
        (Document { name: name.into(), content: Bytes::from(content) }, folder.map(str::to_owned))
    });
    let (file, _) =
        export(Export { documents: documents.into(), ..request(store, &["cart"]) }).await.unwrap();
    let names: Vec<_> = file.documents.iter().map(|one| one.name.as_str()).collect();
    assert_eq!(names, ["board/by-name", "board/by-metric", "folder/inner", "folder/outer"]);
    assert_eq!(file.manifest.dashboards, 2);
}

#[test]
fn alerts_lose_each_form_of_secret() {
    let redactor = Redactor::new(&[]).unwrap();
    for redact::forms::Form { text, .. } in redact::forms::secrets() {
        let texts = |pairs: &[(&str, &str)]| {
            pairs.iter().map(|(name, text)| (name.to_string(), text.to_string())).collect()
        };
        let own = [("alertname", text.as_str()), ("note", text.as_str())];
        let series =
            Labels::from_pairs(own.into_iter().chain([("__name__", "ALERTS"), ("alertstate", "firing")]));
        let rule =
            Rule { name: text.clone(), query: text.clone(), alerts: vec![(texts(&own), texts(&own[1..]))] };
        let mut firing = FiringTimes::new(ByteBudget::unbounded("test").lease(0).unwrap());
        let sample = model::RowRef { ts_ns: 1, body: &float_body(1.0), metadata: model::LabelsRef::EMPTY };
        firing.add(&series, &RowColumns::from_rows([sample])).unwrap();
        let alert = firing
            .into_alerts(&[rule], Some(&redactor), &mut Manifest { end_ms: 1, ..Manifest::default() })
            .remove(0);
        let expected = redactor.text(&text);
        assert_ne!(expected, text);
        assert_eq!(
            [&alert.name, &alert.query, &alert.labels["note"], &alert.annotations["note"]],
            [&*expected; 4]
        );
    }
}
