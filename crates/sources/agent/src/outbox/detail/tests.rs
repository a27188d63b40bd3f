use super::*;
use agent_config::ClientConfig;
use base::unit::{ByteSize, HOUR_NS, MS_NS};
use model::{BatchBuilder, Labels, LabelsRef, RowRef, Signal, Tenant};
use wire::agents::DetailRequest;

#[test]
fn only_clear_debug_lines_are_held_back() {
    let is_debug = |labels: &[(&str, &str)], text: &str| {
        let row = RowRef { ts_ns: 0, body: text.as_bytes(), metadata: LabelsRef::EMPTY };
        debug_lines::is_debug(Labels::from_pairs(labels.iter().copied()).as_ref(), &row)
    };
    for text in [
        "ts=1 level=debug msg=\"no error\"",
        r#"{"msg":"cache miss","level": "TRACE"}"#,
        "2026-01-01 10:00:00,123 DEBUG [main] retry after error",
        "2026/01/01 10:00:00 [debug] 7#7: accept",
        "DEBUG:root:hello",
        "10:00:00 \x1b[34mDEBUG\x1b[0m cache miss",
    ] {
        assert!(is_debug(&[], text), "{text}");
    }
    for text in [
        "trace_id=1 msg=paid",
        "stack trace follows",
        "GET /debug/pprof 200",
        r#"10.0.0.1 - - [01/Jan/2026] "TRACE / HTTP/1.1" 405"#,
        "starting with DEBUG=1",
        "starting with log_level=debug",
        "\x1b[31mERROR\x1b[0m cannot set level=debug",
        "ERROR cannot set level=debug",
        r#"msg="set level=debug" level=error"#,
        r#"{"msg":"the DEBUG port is open"}"#,
        "",
    ] {
        assert!(!is_debug(&[], text), "{text}");
    }
    assert!(is_debug(&[("level", "DEBUG2")], "x") && !is_debug(&[("level", "info")], "DEBUG x"));
    assert!(is_debug(&[("level", "100"), ("level_name", "DEBUG")], "x"));
}

/// A record with a debug line and another one at the time `ms`.
fn record(tenant: &str, app: &str, ms: i64, servers: Servers) -> Record {
    let noise: String = (0..200)
        .map(|at| format!("{:x}", model::stream::fingerprint(format!("{ms} {at}").as_bytes())))
        .collect();
    let texts = [format!("DEBUG {noise}"), "INFO sent".to_owned()];
    let rows = texts.iter().map(|text| RowRef {
        ts_ns: ms * MS_NS,
        body: text.as_bytes(),
        metadata: LabelsRef::EMPTY,
    });
    let mut batch = BatchBuilder::new(Tenant::new(tenant).unwrap(), Signal::Line, 0);
    batch.add_rows(Labels::from_pairs([("app", app)]).as_ref(), rows);
    let part = Part { servers, importance: Importance::Normal, content: Content::Lines(batch.build()) };
    Record { parts: vec![part], ..Record::default() }
}

/// Times in milliseconds of the lines that the server `main` gets, whose client has the tenant `own`.
fn fetch(detail: &Detail, tenant: &str, selector: &str, (start_ms, end_ms): (i64, i64)) -> Vec<i64> {
    let client = ClientConfig { name: "main".into(), tenant_id: "own".into(), ..ClientConfig::default() };
    let request = DetailRequest { selector: selector.into(), start_ms, end_ms, ..DetailRequest::default() };
    let selection = DetailSelection::new(&request, &client, tenant).unwrap();
    let mut times = Vec::new();
    let mut from = START;
    loop {
        let portion = detail.read(&selection, from).unwrap();
        for part in &portion.record.parts {
            let Content::Lines(batch) = &part.content else { panic!("no lines") };
            times.extend(batch.streams().flat_map(|stream| stream.rows()).map(|row| row.ts_ns / MS_NS));
        }
        if portion.is_last {
            return times;
        }
        from = portion.next;
    }
}

fn open(directory: &Path, max_bytes: u64, clock: &Clock) -> Arc<Detail> {
    let config = DetailConfig { enabled: true, max_size: ByteSize(max_bytes), ..DetailConfig::default() };
    Detail::open(directory, &config, clock.clone(), Registry::default()).unwrap()
}

#[tokio::test]
async fn a_request_gets_its_tenant_server_streams_and_times_also_after_a_restart() {
    let directory = tempfile::tempdir().unwrap();
    let detail = open(directory.path(), 4 << 20, &Clock::System);
    // Times are not in order, and the rows fill many segments and several portions.
    let row = |at: i64| {
        (["*", "own", "other"][at as usize % 3], ["a", "b"][at as usize % 2], at * 7 % 1201, at % 5 == 0)
    };
    for (tenant, app, ms, is_for_another) in (0..1200).map(row) {
        let mut record = record(tenant, app, ms, is_for_another.then(|| vec!["second".to_owned()].into()));
        detail.take_debug_lines(&mut record).await;
        assert!(record.content_bytes() < 200, "the other line stays");
    }
    detail.close().await;
    let detail = open(directory.path(), 4 << 20, &Clock::System);
    assert_eq!(detail.tenants("main").into_iter().collect::<Vec<_>>(), ["*", "other", "own"]);
    for (asking, selector, range) in [
        ("own", "{}", (0, 2000)),
        ("other", r#"{service_name="a"}"#, (100, 400)),
        ("own", r#"{app="b"}"#, (1190, 1195)),
        ("third", "{}", (0, 2000)),
    ] {
        let naive = (0..1200).map(row).filter(|(tenant, app, ms, is_for_another)| {
            let matches = selector == "{}" || selector.contains(&format!("\"{app}\""));
            tenant.replace('*', "own") == asking
                && matches
                && (range.0..range.1).contains(ms)
                && !is_for_another
        });
        let naive: Vec<i64> = naive.map(|(_, _, ms, _)| ms).collect();
        assert_eq!(fetch(&detail, asking, selector, range), naive, "{asking} {selector}");
    }
}

#[tokio::test]
async fn the_oldest_detail_goes_by_size_and_by_age() {
    let directory = tempfile::tempdir().unwrap();
    let clock = Clock::manual(0);
    let detail = open(directory.path(), 1 << 20, &clock);
    let file_bytes = || -> u64 {
        let files = std::fs::read_dir(directory.path().join(DIRECTORY)).unwrap();
        files.map(|file| file.unwrap().metadata().unwrap().len()).sum()
    };
    for ms in 0..1500 {
        detail.take_debug_lines(&mut record("own", "a", ms, None)).await;
        assert!(file_bytes() <= (1 << 20) + 1024, "{} at {ms}", file_bytes());
    }
    let kept = fetch(&detail, "own", "{}", (0, 9000));
    assert!(kept.len() > 400 && kept.iter().copied().eq(1500 - kept.len() as i64..1500), "{kept:?}");
    clock.advance(23 * HOUR_NS);
    detail.take_debug_lines(&mut record("own", "a", 5000, None)).await;
    assert!(fetch(&detail, "own", "{}", (0, 9000)).len() > 400);
    clock.advance(2 * HOUR_NS);
    detail.trim(0).await.unwrap();
    assert_eq!(fetch(&detail, "own", "{}", (0, 9000)), [5000]);
    clock.advance(23 * HOUR_NS);
    detail.trim(0).await.unwrap();
    assert!(detail.tenants("main").is_empty() && file_bytes() < 1024);
}
