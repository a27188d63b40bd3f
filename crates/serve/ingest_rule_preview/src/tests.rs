use super::pieces::scatter;
use super::*;
use model::memory_store::MemoryStore;
use model::{Append as _, BatchBuilder, LabelsRef, RowRef, RunStats, Stream, float_body};
use serde_json::{Value, json};

/// Parses `name=value` pairs that blanks separate.
pub fn labels(text: &str) -> Labels {
    Labels::from_pairs(text.split(' ').filter_map(|pair| pair.split_once('=')))
}

pub async fn push(store: &MemoryStore, signal: Signal, stream: &str, rows: impl Iterator<Item = RowRef<'_>>) {
    let mut batch = BatchBuilder::new(Tenant::single(), signal, 0);
    batch.add_rows(labels(stream).as_ref(), rows);
    store.append(batch.build()).await.unwrap();
}

pub async fn push_lines(store: &MemoryStore, stream: &str, lines: &[&str]) {
    let rows = lines.iter().zip(0..).map(|(line, ts_ns)| RowRef {
        ts_ns,
        body: line.as_bytes(),
        metadata: LabelsRef::EMPTY,
    });
    push(store, Signal::Line, stream, rows).await;
}

pub async fn push_series(store: &MemoryStore, series: &str, times_ns: std::ops::Range<i64>) {
    let body = float_body(1.0);
    push(
        store,
        Signal::Sample,
        series,
        times_ns.map(|ts_ns| RowRef { ts_ns, body: &body, metadata: LabelsRef::EMPTY }),
    )
    .await;
}

/// The preview of the rule with `keys` besides its name.
pub fn preview(store: &Arc<MemoryStore>, keys: &str) -> Preview {
    let rule = ingest_rules::stored::text::parse_rule(format!("{{name: rule, {keys}}}").as_bytes()).unwrap();
    Preview {
        signal: rule.parse_signal().unwrap(),
        rules: vec![rule],
        active_rules: Vec::new(),
        hash_key: HashKey::new("a key of sixteen bytes"),
        tenant: Tenant::single(),
        range: TimeRange::new(0, 1_000_000),
        read_bytes_max: READ_BYTES_MAX,
        store: store.clone(),
        dashboards: None,
        groups: Vec::new(),
        reads: None,
        limits: Arc::default(),
        memory: ByteBudget::unbounded("test"),
        pool: Pool::inline(),
    }
}

pub async fn report(preview: Preview) -> Value {
    json!(preview.run().await.unwrap())
}

#[tokio::test(start_paused = true)]
async fn collisions_are_those_that_a_comparison_of_all_pairs_finds() {
    let store = Arc::new(MemoryStore::new());
    let mut series = Vec::new();
    for number in 0..60 {
        let job = number % 6;
        let start = (scatter(number) % 200) as i64;
        let times = start..start + 1 + (scatter(number + 100) % 30) as i64;
        // The rule does not select the series without a pod.
        let pod = if number < 3 { String::new() } else { format!("pod={number}") };
        push_series(&store, &format!("__name__=up job={job} {pod}"), times.clone()).await;
        series.push((number, job, times));
    }
    let colliding = series.iter().filter(|a| {
        series.iter().any(|b| a.0 != b.0 && a.1 == b.1 && a.2.start < b.2.end && b.2.start < a.2.end)
    });
    let expected = colliding.count();
    assert!((10..55).contains(&expected), "{expected}");
    let rule = r#"signal: metrics, selector: 'up{pod!=""}', action: relabel, relabel_configs: [{action: labeldrop, regex: pod}]"#;
    for read_bytes_max in [READ_BYTES_MAX, 100] {
        let report = report(Preview { read_bytes_max, ..preview(&store, rule) }).await;
        assert_eq!(report["sampled"], read_bytes_max == 100);
        assert_eq!(report["collisions"]["series"], expected);
        assert_eq!(report["saved"], json!({"rows": 0, "bytes": 0, "streams": 54}));
    }
}

#[tokio::test(start_paused = true)]
async fn a_label_that_an_active_rule_removes_does_not_keep_series_apart() {
    let store = Arc::new(MemoryStore::new());
    for series in ["__name__=up pod=a instance=a", "__name__=up pod=b instance=b"] {
        push_series(&store, series, 0..2).await;
    }
    let without = |label: &str| {
        let configs = format!("[{{action: labeldrop, regex: {label}}}]");
        preview(
            &store,
            &format!("signal: metrics, selector: up, action: relabel, relabel_configs: {configs}"),
        )
    };
    for (name, disabled, expected) in [("other", false, 2), ("other", true, 0), ("rule", false, 0)] {
        let active = IngestRule { name: name.to_owned(), disabled, ..without("pod").rules.remove(0) };
        let report = report(Preview { active_rules: vec![active], ..without("instance") }).await;
        assert_eq!(report["collisions"]["series"], expected, "{name} {disabled}");
    }
}

#[test]
fn a_bounded_sample_and_its_beginning_stand_for_a_large_tenant() {
    let stream = |number: u64| {
        let bytes =
            |hour: u64| (1 + scatter(number * 24 + hour) % 100) * (1 + hour) * 100_000 / (1 + number % 97);
        let run = |hour: i64| RunStats {
            min_ns: hour * 1000,
            max_ns: hour * 1000 + 999,
            rows: 1,
            bytes: bytes(hour as u64),
        };
        let stream = Arc::new(Stream::new(labels(&format!("app={} pod={number}", number % 5))));
        StreamStats { stream, runs: (0..24).map(run).collect() }
    };
    let mut streams = Vec::from_iter((0..3000).map(stream));
    let range = TimeRange::new(500, 23_500);
    let pieces = pieces::choose(&streams, range, READ_BYTES_MAX);
    let total = pieces::bytes_within(&streams, range);
    let used: f64 = pieces.iter().map(|piece| piece.represented_bytes() / piece.row_weight()).sum();
    assert!(total > 1e11 && pieces.len() <= 1024 && used <= READ_BYTES_MAX as f64, "{total} {used}");
    streams.retain(|stats| stats.stream.labels.get("app") == Some("3"));
    for count in [pieces.len(), 100] {
        let of_app = pieces[..count].iter().filter(|piece| piece.labels.get("app") == Some("3"));
        let estimate = of_app.map(Piece::represented_bytes).sum::<f64>() * pieces.len() as f64 / count as f64;
        assert!((estimate / pieces::bytes_within(&streams, range) - 1.0).abs() < 0.1, "{count}: {estimate}");
    }
}

#[tokio::test(start_paused = true)]
async fn more_streams_than_pieces_give_the_numbers_of_a_complete_read() {
    let store = Arc::new(MemoryStore::new());
    for pod in 0..1500 {
        let lines = ["GET /health", "paid an order"].repeat(2 + pod % 7);
        push_lines(&store, &format!("app={} pod={pod}", pod % 3), &lines).await;
    }
    let previews = [READ_BYTES_MAX, 40_000].map(|read_bytes_max| {
        let mut first = preview(&store, r#"signal: logs, selector: '{app=~".+"} |= "health"', action: drop"#);
        first.rules.extend(preview(&store, r#"signal: logs, selector: '{app="1"}', action: drop"#).rules);
        Preview { read_bytes_max, ..first }
    });
    let [exact, sampled]: [Value; 2] =
        futures_util::future::join_all(previews.map(report)).await.try_into().unwrap();
    assert_eq!([&exact["saved"]["streams"], &sampled["saved"]["streams"]], [500, 500]);
    assert!(sampled["read_share"].as_f64().unwrap() < 0.25);
    for key in ["rows", "bytes"] {
        let ratio = sampled["saved"][key].as_f64().unwrap() / exact["saved"][key].as_f64().unwrap();
        assert!((ratio - 1.0).abs() < 0.05, "{key}: {ratio}");
    }
}

#[tokio::test(start_paused = true)]
async fn examples_do_not_depend_on_the_hash_key_and_leave_out_the_audit_log() {
    let store = Arc::new(MemoryStore::new());
    for stream in ["job=shop", "job=trefoil/audit"] {
        push_lines(&store, stream, &["started", "mail to anna@shop.test"]).await;
    }
    let with_key = |key| Preview {
        hash_key: HashKey::new(key),
        ..preview(&store, "signal: logs, selector: '{}', action: hash, values: [email], disabled: true")
    };
    let first = report(with_key("the first long secret")).await;
    assert_eq!(first, report(with_key("the second long secret")).await);
    assert_eq!([&first["before"]["rows"], &first["changed_rows"]], [2, 1]);
    let has_address = |side: &str| first["examples"][0][side]["text"].as_str().unwrap().contains("anna");
    assert!(has_address("before") && !has_address("after"));
    assert!(with_key("").run().await.is_err());
}

#[tokio::test(start_paused = true)]
async fn the_predicted_rows_are_those_that_a_store_keeps_after_the_rule() {
    use futures_util::TryStreamExt as _;
    use model::Select as _;
    let texts: Vec<String> = (0..50).map(|user| format!("login failed for user{user}@example.com")).collect();
    let mut pushed = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
    for pod in ["app=a pod=1", "app=a pod=2"] {
        let rows =
            texts.iter().map(|text| RowRef { ts_ns: 0, body: text.as_bytes(), metadata: LabelsRef::EMPTY });
        pushed.add_rows(labels(pod).as_ref(), rows);
    }
    let pushed = pushed.build();
    let before = Arc::new(MemoryStore::new());
    before.append(pushed.clone()).await.unwrap();
    for (rule, rows) in [
        ("selector: '{}', action: mask, values: [email]", 100),
        ("selector: '{}', action: relabel, relabel_configs: [{action: labeldrop, regex: pod}]", 100),
        (r#"selector: '{app="a"} |= "user1"', action: drop"#, 78),
    ] {
        let preview = preview(&before, &format!("signal: logs, {rule}"));
        let after = MemoryStore::new();
        let rules = ingest_rules::RuleSet::compile(&preview.rules, &preview.hash_key).unwrap();
        after.append(rules.apply(&pushed, &preview.limits).unwrap().batch).await.unwrap();
        let all =
            model::Selection::new(Tenant::single(), Signal::Line, TimeRange::ALL, preview.memory.clone());
        let runs: Vec<model::Run> = after.select(all).try_collect().await.unwrap();
        assert_eq!(runs.iter().map(|run| run.rows.len()).sum::<usize>(), rows, "{rule}");
        assert_eq!(report(preview).await["after"]["rows"], rows, "{rule}");
    }
}

#[tokio::test(start_paused = true)]
async fn sampling_spans_warns_that_slos_become_estimates() {
    let store = Arc::new(MemoryStore::new());
    for (action, warns) in [("sample, rate: 0.1", true), ("drop", false)] {
        let report =
            report(preview(&store, &format!("signal: traces, selector: '{{}}', action: {action}"))).await;
        assert_eq!(report["warnings"].to_string().contains("SLOs"), warns, "{action}");
    }
}

#[tokio::test]
async fn a_dashboard_that_is_known_only_by_its_reads_gives_a_warning() {
    let store = Arc::new(MemoryStore::new());
    for app in ["shop", "bank"] {
        push_lines(&store, &format!("app={app}"), &["debug", "paid"]).await;
    }
    let selector = json!({"signal": Signal::Line, "matchers": [["app", "=", "shop"]]});
    let log = json!({"sinceMs": 0, "selectors": [[selector, {"dashboardMs": 60_000, "count": 1}]]});
    let reads = Some(Arc::new(serde_json::from_value::<usage::ReadLog>(log).unwrap()));
    for (selector, warns) in [
        (r#"{app="shop"}"#, true),
        (r#"{app="shop"} |= "debug""#, true),
        (r#"{app="shop"} |= "never""#, false),
        (r#"{app="bank"}"#, false),
    ] {
        let rule = preview(&store, &format!("signal: logs, action: drop, selector: '{selector}'"));
        let warnings = report(Preview { reads: reads.clone(), ..rule }).await["warnings"].to_string();
        assert_eq!(warnings.contains("A dashboard last read"), warns, "{selector}: {warnings}");
    }
}
