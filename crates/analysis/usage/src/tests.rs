use super::*;
use crate::ledger::{Month, MonthTotals};
use crate::report::{Report, ReportRequest, report};
use base::unit::{DAY_NS, HOUR_NS, MS_NS, Period, SECOND_NS};
use base::{ByteBudget, Clock, Pool};
use bucket::Bucket;
use label_access::PseudonymKey;
use label_access::{HiddenFields, Policy};
use limits::Limits;
use limits::StreamRetention;
use model::memory_store::MemoryStore;
use model::{
    Append as _, BatchBuilder, Labels, LabelsRef, PerSignal, RowRef, RunStats, Select, Selection, Signal,
    Tenant, TimeRange,
};
use std::sync::Arc;
use tenant_state::{CurrentErasures, Documents, Erasure, StateKind};

mod records;

/// 2025-03-01T00:00:00Z.
const MARCH_NS: i64 = 1_740_787_200 * SECOND_NS;

pub struct Random(pub u64);

impl Random {
    pub fn below(&mut self, end: usize) -> usize {
        self.0 = model::stream::fingerprint(&self.0.to_le_bytes());
        self.0 as usize % end
    }
}

struct Fixture {
    store: Arc<MemoryStore>,
    bucket: Bucket,
    clock: Clock,
    limits: Limits,
    erasures: Vec<Erasure>,
}

impl Fixture {
    fn new() -> Self {
        let store = Arc::new(MemoryStore::new());
        let clock = Clock::manual(MARCH_NS);
        Self { store, bucket: Bucket::memory(), clock, limits: Limits::default(), erasures: Vec::new() }
    }

    fn node(&self, records_reads: bool) -> UsageService {
        let erasures = self.erasures.clone();
        UsageService::new(UsageParts {
            erasures: CurrentErasures::new(move |_| Ok(erasures.clone())),
            stores: PerSignal::new(|_| -> Arc<dyn Select> { self.store.clone() }),
            documents: Documents::open(&self.bucket, StateKind::UsageRecords),
            limits: self.limits.clone().fixed(),
            memory: ByteBudget::unbounded("test"),
            pool: Pool::inline(),
            clock: self.clock.clone(),
            records_reads,
            tenants: Box::new(|| [Tenant::single()].into()),
        })
    }

    fn source(&self, selectors: &[&str]) -> Source {
        let selectors: Vec<String> = selectors.iter().map(|text| (*text).to_owned()).collect();
        let policy = Policy::new(&selectors, HiddenFields::default()).unwrap();
        Source {
            store: policy.restrict_with_own_streams(
                self.store.clone(),
                Pool::inline(),
                &PseudonymKey::default(),
            ),
            policy,
            tenant: Tenant::single(),
            signal: Signal::Line,
            limits: Arc::new(self.limits.clone()),
            memory: ByteBudget::unbounded("test"),
            pool: Pool::inline(),
            now_ns: self.clock.now_ns(),
        }
    }

    async fn push(&self, labels: &[(&str, &str)], lines: &[(i64, String)]) {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
        let rows = lines.iter().map(|(ts_ns, text)| RowRef {
            ts_ns: *ts_ns,
            body: text.as_bytes(),
            metadata: LabelsRef::EMPTY,
        });
        batch.add_rows(Labels::from_pairs(labels.iter().copied()).as_ref(), rows);
        self.store.append(batch.build()).await.unwrap();
    }

    fn read(&self, node: &UsageService, tenant: &str, selector: &str) {
        let all = Selection::new(
            Tenant::new(tenant).unwrap(),
            Signal::Line,
            TimeRange::ALL,
            ByteBudget::unbounded("test"),
        );
        let store = node.recorder().unwrap().wrap(self.store.clone(), Reader::Query, &Policy::unrestricted());
        drop(store.select(Selection { matchers: promql_syntax::parse_selector(selector).unwrap(), ..all }));
    }

    /// Reports the first day of March.
    async fn report(&self, by: Dimension) -> Report {
        let request = ReportRequest::new(by, TimeRange::new(MARCH_NS, MARCH_NS + DAY_NS), None);
        report(self.source(&[]), ReportRequest { is_detailed: true, ..request }).await.unwrap()
    }

    async fn csv(&self, month: &str, selectors: &[&str]) -> Vec<String> {
        let node = self.node(true);
        let month = Month::parse(month).unwrap();
        let text =
            ledger::csv(Some(node.ledger()), vec![self.source(selectors)], &month, Dimension::Team).await;
        text.unwrap().lines().skip(1).map(str::to_owned).collect()
    }
}

#[test]
fn the_parts_of_a_run_add_up() {
    for (min_ns, max_ns) in [(5, 5), (0, 9), (3, 1000), (i64::MIN, i64::MAX - 1)] {
        let run = RunStats { min_ns, max_ns, rows: 7, bytes: u64::MAX };
        let mut sum = Volume::default();
        for ends in [i64::MIN, 4, 5, 6, 500, i64::MAX].windows(2) {
            sum.add(Volume::of_run(&run, TimeRange::new(ends[0], ends[1])));
        }
        assert_eq!((sum.rows, sum.bytes), (run.rows, run.bytes));
    }
}

#[tokio::test]
async fn a_report_equals_a_count_of_the_lines() {
    let fixture = Fixture::new();
    let mut random = Random(1);
    let names = ["a", "b", "c"];
    let mut expected = [[Volume::default(); 96]; 3];
    for pod in 0..300 {
        let service = random.below(3);
        let hour = random.below(96);
        let rows = 1 + random.below(5);
        let bytes = random.below(50);
        let line = |at| (MARCH_NS + (hour as i64 - 48) * HOUR_NS + at as i64, "x".repeat(bytes));
        let labels = [(["app", "job"][pod % 2], names[service]), ("pod", &pod.to_string())];
        fixture.push(&labels, &Vec::from_iter((0..rows).map(line))).await;
        expected[service][hour].add(Volume { bytes: (rows * bytes) as u64, rows: rows as u64, series: 1 });
    }
    let report = fixture.report(Dimension::Service).await;
    for (name, hours) in names.iter().zip(expected) {
        let row = report.rows.iter().find(|row| row.name == *name).unwrap();
        let mut days = [Volume::default(); 4];
        (0..96).for_each(|hour| days[hour / 24].add(hours[hour]));
        assert_eq!([row.previous, row.volume], days[1..3]);
        assert_eq!(row.points, hours.map(|hour| hour.bytes)[48..72]);
        assert_eq!(row.queries.len(), 2);
    }
}

#[tokio::test]
async fn an_uncertain_estimate_has_bounds_around_the_truth() {
    let fixture = Fixture::new();
    let burst = (0..1000).map(|at| (MARCH_NS + HOUR_NS + at, "x".to_owned()));
    let lines = Vec::from_iter([(MARCH_NS - 2 * DAY_NS, "x".to_owned())].into_iter().chain(burst));
    fixture.push(&[("app", "host")], &lines).await;
    fixture.push(&[("app", "shop")], &lines[1..]).await;
    let report = fixture.report(Dimension::Service).await;
    let rows =
        Vec::from_iter(report.rows.iter().map(|row| (row.name.as_str(), row.volume.rows, row.rows_between)));
    assert_eq!(rows, [("shop", 1000, None), ("host", 20, Some([0, 1001]))]);
    assert_eq!(report.total_rows_between, None);
}

#[tokio::test]
async fn a_rule_over_all_services_leaves_them_unread() {
    let fixture = Fixture::new();
    let mut log = reads::ReadLog::default();
    for app in ["named", "other"] {
        fixture.push(&[("app", app)], &[(MARCH_NS, "x".to_owned())]).await;
    }
    for matcher in [["app", "=~", ".+"], ["app", "=", "named"]] {
        let matchers = vec![matcher.map(str::to_owned)];
        let selector = reads::Selector { signal: Signal::Line, matchers, policy: Vec::new() };
        log.add(selector, reads::Reads::one(reads::Reader::Rule, 1));
    }
    let all = ReportRequest::new(
        Dimension::Service,
        TimeRange::new(MARCH_NS, MARCH_NS + DAY_NS),
        Some(Arc::new(log)),
    );
    let report = report(fixture.source(&[]), ReportRequest { only_unread: true, ..all }).await.unwrap();
    let rows = Vec::from_iter(report.rows.iter().map(|row| (row.name.as_str(), row.last_read.rule_ms)));
    assert_eq!(rows, [("other", Some(1))]);
}

/// Pushes a line of ten bytes at noon of each of the 60 days before the fixture's time, from `pods` pods that live for that day.
async fn push_months_of_pods(fixture: &Fixture, pods: usize) -> ReportRequest {
    for (day, pod) in (0..60).flat_map(|day| (0..pods).map(move |pod| (day, pod))) {
        let line = (MARCH_NS - day * DAY_NS - 12 * HOUR_NS, "x".repeat(10));
        fixture.push(&[("app", "shop"), ("pod", &format!("shop-{day}-{pod:0100}"))], &[line]).await;
    }
    let range = TimeRange::new(MARCH_NS - 30 * DAY_NS, MARCH_NS);
    ReportRequest { is_detailed: true, ..ReportRequest::new(Dimension::Service, range, None) }
}

/// A store in which two nodes have written each run, and whose memory is too short to keep them apart unasked.
struct CopyingStore(Arc<MemoryStore>);

impl Select for CopyingStore {
    fn select(&self, selection: Selection) -> model::RunStream {
        self.0.select(selection)
    }

    fn streams(
        &self,
        query: model::StreamQuery,
    ) -> model::BoxFuture<'_, base::Result<Vec<model::StreamStats>>> {
        Box::pin(async move {
            let keeps_runs = query.keeps_runs;
            let mut streams = self.0.streams(query).await?;
            for stats in &mut streams {
                if keeps_runs {
                    stats.runs.extend_from_within(..);
                } else {
                    for run in &mut stats.runs {
                        run.rows *= 2;
                    }
                }
            }
            Ok(streams)
        })
    }
}

#[tokio::test]
async fn rows_that_two_nodes_have_written_count_once_when_memory_is_short() {
    let fixture = Fixture::new();
    let request = push_months_of_pods(&fixture, 1).await;
    let source = Source { store: Arc::new(CopyingStore(fixture.store.clone())), ..fixture.source(&[]) };
    assert_eq!(report(source, request).await.unwrap().total.rows, 30);
}

#[tokio::test]
async fn the_memory_of_a_report_does_not_grow_with_the_pods_of_its_range() {
    let fixture = Fixture::new();
    let mut log = reads::ReadLog::default();
    for pod in ["shop-0-.+", "shop-(3|59)-.+", "shop-60-.+"] {
        let matchers = vec![["pod", "=~", pod].map(str::to_owned)];
        let selector = reads::Selector { signal: Signal::Line, matchers, policy: Vec::new() };
        log.add(selector, reads::Reads::one(reads::Reader::Query, 1));
    }
    let request = ReportRequest { reads: Some(Arc::new(log)), ..push_months_of_pods(&fixture, 50).await };
    // The labels of all pods take 360 kB.
    let source = Source { memory: ByteBudget::new("test", 100_000), ..fixture.source(&[]) };
    let report = report(source, request).await.unwrap();
    let month = Volume { bytes: 15_000, rows: 1500, series: 1500 };
    assert_eq!((report.total, report.previous_total, report.rows[0].last_read.count), (month, month, 2));
    assert_eq!(report.rows[0].queries, [r#"{app="shop", service="", service_name=""}"#]);
    assert!(report.warnings.concat().contains("may be counted twice"), "{:?}", report.warnings);
}

/// A store that takes two seconds to list streams.
struct SlowIndex(Arc<dyn Select>);

impl Select for SlowIndex {
    fn select(&self, selection: Selection) -> model::RunStream {
        self.0.select(selection)
    }

    fn streams(
        &self,
        query: model::StreamQuery,
    ) -> model::BoxFuture<'_, base::Result<Vec<model::StreamStats>>> {
        Box::pin(async move {
            tokio::time::sleep(std::time::Duration::from_secs(2)).await;
            self.0.streams(query).await
        })
    }
}

#[tokio::test(start_paused = true)]
async fn days_for_which_there_is_no_time_are_estimated() {
    let fixture = Fixture::new();
    let request = push_months_of_pods(&fixture, 2).await;
    let exact = report(fixture.source(&[]), request.clone()).await.unwrap();
    let source = Source { store: Arc::new(SlowIndex(fixture.store.clone())), ..fixture.source(&[]) };
    let estimate = report(source, request).await.unwrap();
    assert_eq!((estimate.points, estimate.previous_total.bytes), (exact.points, exact.previous_total.bytes));
    assert!(exact.warnings.is_empty() && estimate.warnings[0].contains("only 15 of 60 days"), "{estimate:?}");
}

#[tokio::test]
async fn patterns_are_within_a_tenth_of_their_real_bytes() {
    let fixture = Fixture::new();
    let mut random = Random(1);
    let line = |at: i64| match random.below(3) {
        0 => (MARCH_NS + at * 9 * SECOND_NS, format!("order {at:04} was paid with the usual card")),
        _ => (MARCH_NS + at * 9 * SECOND_NS, format!("GET /health {at:04}")),
    };
    let lines: Vec<_> = (0..9600).map(line).collect();
    fixture.push(&[("service_name", "shop")], &lines).await;
    let rows = fixture.report(Dimension::Pattern).await.rows;
    assert_eq!(rows.len(), 2);
    assert_eq!(rows[1].queries, [r#"{service_name="shop"} |~ `^GET /health \S+$`"#]);
    for row in rows {
        let real: usize =
            lines.iter().filter(|(_, text)| text[..3] == row.name[..3]).map(|(_, text)| text.len()).sum();
        assert!(row.volume.bytes.abs_diff(real as u64) < real as u64 / 10, "{real}: {row:?}");
    }
}

#[tokio::test]
async fn a_proposed_retention_is_shorter_and_spares_exceptions() {
    let mut fixture = Fixture::new();
    for kind in ["audit", "web"] {
        fixture.push(&[("service_name", "shop"), ("kind", kind)], &[(MARCH_NS, "a".into())]).await;
    }
    for (selector, priority, days, expected) in [
        (r#"{kind="audit"}"#, 0, 400, Some((-1, "7d"))),
        (r#"{service_name="shop"}"#, 5, 7, Some((5, "3d"))),
        (r#"{service_name="shop"}"#, 5, 1, None),
        (r#"{service_name="shop"}"#, 5, 0, None),
    ] {
        let selector = selector.to_owned();
        let period = Period(days * DAY_NS);
        fixture.limits.retention_stream =
            vec![StreamRetention { selector, priority, period, signal: "logs".into() }];
        let report = fixture.report(Dimension::Service).await;
        let entry = report.rows[0].proposals.retention.first();
        assert_eq!(
            entry.map(|one| (one["priority"].as_i64().unwrap(), one["period"].as_str().unwrap())),
            expected
        );
    }
}

#[tokio::test]
async fn a_proposed_rule_spares_server_errors_in_common_formats() {
    use logql::run::pipeline::{Pipeline, PipelineOutput, Scratch};
    let fixture = Fixture::new();
    fixture.push(&[("app", "web")], &[(MARCH_NS, "a".into())]).await;
    let rule = fixture.report(Dimension::Service).await.rows.remove(0).proposals.ingest_rules.remove(0);
    let logql::parse::ast::Expr::Log(log) = logql::parse(rule["selector"].as_str().unwrap()).unwrap() else {
        panic!("{rule}");
    };
    let pipeline =
        Pipeline::compile(&log.stages, PipelineOutput::Lines).unwrap().for_stream(&Labels::default());
    let lines = [
        r#"10.0.0.1 "GET /x HTTP/1.1" STATUS 12"#,
        "[10:00:00.512 INF] HTTP GET /x responded STATUS in 1512 ms",
        "10:00:00,512 {'status': STATUS}",
        r#"{"log":"{\"response\":\"STATUS\"}"}"#,
        r#"{"log":"GET\tSTATUS"}"#,
        "10.0.0.1:80 0.000 0.501 STATUS - 34",
        "GET,10.0.0.1,STATUS,12",
        "GET,12,STATUS",
        r#""GET /x HTTP/1.1" STATUS 512"#,
        "took 120 STATUS",
        "GET /x \x1b[31mSTATUS\x1b[0m",
        "STATUS",
    ];
    let fields = ["status", "status_code", "http_status_code", "http_response_status_code"];
    for (line, field) in lines.map(|line| (line, "a")).into_iter().chain(fields.map(|field| ("done", field)))
    {
        for status in ["200", "503"] {
            let body = line.replace("STATUS", status);
            let metadata = Labels::from_pairs([(field, status)]);
            let row = RowRef { ts_ns: 0, body: body.as_bytes(), metadata: metadata.as_ref() };
            let is_selected = pipeline.line(&mut Scratch::default(), row).is_some();
            assert_eq!(is_selected, status == "200", "{body} {field}");
        }
    }
}

#[tokio::test]
async fn nothing_is_proposed_for_the_service_of_the_audit_log() {
    let fixture = Fixture::new();
    fixture.push(&[("service_name", "trefoil"), ("job", "trefoil/alerts")], &[(MARCH_NS, "a".into())]).await;
    let row = fixture.report(Dimension::Service).await.rows.remove(0);
    assert_eq!(
        (row.queries.len(), row.proposals.retention.len(), row.proposals.ingest_rules.len()),
        (1, 0, 0)
    );
}

#[tokio::test]
async fn months_count_each_line_once_and_outlive_it() {
    let mut fixture = Fixture::new();
    fixture.limits.retention_period = Period(3 * DAY_NS);
    let nodes = [fixture.node(true), fixture.node(true)];
    for turn in 0..35 * 3 {
        for team in ["a", "b"] {
            fixture
                .push(&[("team", team), ("pod", &turn.to_string())], &[(fixture.clock.now_ns(), "ab".into())])
                .await;
        }
        nodes[turn % 2].update_ledger(Signal::Line).await;
        fixture.clock.advance(8 * HOUR_NS);
    }
    let april = r#"2025-04,logs,"a",24,12,3,2025-04-01T00:00:00Z,2025-04-05T00:00:00Z"#;
    assert_eq!(fixture.csv("2025-04", &[]).await[0], april);
    fixture.store = Arc::new(MemoryStore::new());
    let march = ["a", "b"]
        .map(|team| format!("2025-03,logs,\"{team}\",186,93,3,2025-03-01T00:00:00Z,2025-04-01T00:00:00Z"));
    assert_eq!(fixture.csv("2025-03", &[]).await, march);
    for selector in [r#"{team="a"}"#, r#"{team!="b"}"#, r#"{team=~"a|c", namespace!="x"}"#] {
        assert_eq!(fixture.csv("2025-03", &[selector]).await, march[..1]);
    }
    let unknown = r#"2025-03,logs,"",0,0,0,2025-04-01T00:00:00Z,2025-04-01T00:00:00Z"#;
    assert_eq!(fixture.csv("2025-03", &[r#"{pod!="1"}"#]).await, [unknown]);
}

#[tokio::test]
async fn too_many_groups_merge_without_changing_the_sums_of_teams() {
    let fixture = Fixture::new();
    for app in 0..100 {
        fixture
            .push(&[("team", ["a", "b"][app % 2]), ("app", &app.to_string())], &[(MARCH_NS, "a".into())])
            .await;
    }
    let source = fixture.source(&[]);
    let day = TimeRange::new(MARCH_NS, MARCH_NS + DAY_NS);
    let mut totals = MonthTotals::default().extend(&source, day).await.unwrap();
    totals.trim(2000);
    let of_team = totals.groups.iter().filter(|(group, _)| group.names[0] == "a");
    assert_eq!((totals.groups.len() < 10, of_team.map(|(_, volume)| volume.rows).sum::<u64>()), (true, 50));
    assert_eq!(
        totals.restrict(&fixture.source(&[r#"{app!="1"}"#]).policy, Signal::Line).unwrap().until_ns,
        0
    );
}

#[tokio::test]
async fn names_never_become_formulas() {
    for (name, cell) in
        [("=1+1", "'=1+1"), ("\t@a", " '@a"), ("a-b;-1", "a-b;'-1"), ("a\",\r\nb", "a\"\",  b")]
    {
        let fixture = Fixture::new();
        fixture.push(&[("team", name)], &[(MARCH_NS - 1, "a".into())]).await;
        let lines = fixture.csv("2025-02", &[]).await;
        assert!(lines[0].starts_with(&format!("2025-02,logs,\"{cell}\",1,1,1,")), "{lines:?}");
    }
}

#[tokio::test]
async fn reads_of_nodes_add_up_and_a_pause_restarts_the_period() {
    let fixture = Fixture::new();
    let tenant = Tenant::single();
    for node in [fixture.node(true), fixture.node(true)] {
        fixture.read(&node, "fake", r#"{app="a"}"#);
        fixture.read(&node, "fake", r#"{app=~"[a-z].*", job!="a"}"#);
        fixture.read(&node, "nobody", r#"{app="a"}"#);
        node.save_reads(false).await;
        node.save_reads(false).await;
    }
    assert!(fixture.bucket.list("nobody").await.unwrap().is_empty());
    fixture.clock.advance(DAY_NS);
    for since_ns in [MARCH_NS, MARCH_NS + DAY_NS] {
        let log = fixture.node(true).reads(&tenant).await.unwrap().unwrap();
        assert_eq!(Vec::from_iter(log.selectors.values().map(|reads| reads.count)), [2]);
        assert_eq!(log.since_ms, since_ns / MS_NS);
        fixture.node(false).shutdown().await;
    }
}

#[tokio::test]
async fn reads_beyond_the_memory_restart_the_period() {
    let fixture = Fixture::new();
    let node = fixture.node(true);
    fixture.clock.advance(DAY_NS);
    (0..20_000).for_each(|tenant| fixture.read(&node, &tenant.to_string(), r#"{app="a"}"#));
    assert!(node.recorder().unwrap().unsaved.lock().logs.len() < 20_000);
    assert!(node.reads(&Tenant::single()).await.unwrap().unwrap().since_ms > fixture.clock.now_ns() / MS_NS);
}

#[test]
fn golden_documents_stay_readable() {
    let reads = include_str!("golden/reads.json");
    let month = include_str!("golden/month.json");
    assert_eq!(serde_json::to_string(&serde_json::from_str::<ReadLog>(reads).unwrap()).unwrap(), reads);
    assert_eq!(serde_json::to_string(&serde_json::from_str::<MonthTotals>(month).unwrap()).unwrap(), month);
}

#[tokio::test]
async fn a_read_of_span_metrics_is_a_read_of_their_spans() {
    for (reader, selector, expected) in [
        (Reader::Rule, r#"traces_slo_requests_total{service="shop"}"#, &["resource.service.name=shop"][..]),
        (
            Reader::Query,
            r#"traces_service_graph_request_total{server=~"a|b"}"#,
            &["resource.service.name=~a|b"],
        ),
        (Reader::Rule, "traces_spanmetrics_calls_total", &[""]),
        (Reader::Dashboard, r#"traces_spanmetrics_calls_total{service=~".+"}"#, &[]),
        (Reader::Rule, r#"requests_total{service="shop"}"#, &[]),
    ] {
        let fixture = Fixture::new();
        let node = fixture.node(true);
        let memory = ByteBudget::unbounded("test");
        let all = Selection::new(Tenant::single(), Signal::Sample, TimeRange::ALL, memory);
        let store = node.recorder().unwrap().wrap(fixture.store.clone(), reader, &Policy::unrestricted());
        drop(store.select(Selection { matchers: promql_syntax::parse_selector(selector).unwrap(), ..all }));
        let log = node.reads(&Tenant::single()).await.unwrap().unwrap();
        let of_spans = log.selectors.keys().filter(|one| one.signal == Signal::Span);
        assert_eq!(
            Vec::from_iter(of_spans.map(|one| one.matchers.concat().concat())),
            expected,
            "{selector}"
        );
    }
}
