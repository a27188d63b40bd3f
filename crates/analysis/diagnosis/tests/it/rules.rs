//! Single rules, each with the smallest observations that show it and with a near miss.

use diagnosis::observations::*;
use diagnosis::report::{Confidence, Kind, Section};
use diagnosis::{Finding, diagnose};
use std::sync::Arc;

pub const STEPS: usize = 120;
pub const STEP_NS: i64 = 15_000_000_000;
/// The step at which faults begin, two minutes before the end.
const ONSET: usize = STEPS - 8;

pub fn nothing() -> Observations {
    Observations { grid: Grid { start_ns: 0, step_ns: STEP_NS, steps: STEPS }, ..Observations::default() }
}

/// A series that changes at the step `at`.
pub fn jump(before: f64, at: usize, after: f64) -> Series {
    (0..STEPS).map(|step| if step < at { before } else { after }).collect()
}

fn requests(service: &str, count: Series) -> Requests {
    Requests { service: service.into(), count, ..Requests::default() }
}

pub fn heads(findings: &[Finding]) -> Vec<(&str, Kind, Section)> {
    findings.iter().map(|it| (it.service.as_str(), it.kind, it.section)).collect()
}

/// The findings of a service with 20 requests in each step, whose patterns have these counts before and after the onset.
fn logging(patterns: &[(&str, f64, f64)]) -> Vec<Finding> {
    let message = |&(text, before, after): &(&str, f64, f64)| Message {
        service: "shop".into(),
        level: Level::Info,
        text: text.into(),
        count: jump(before, ONSET, after),
        ..Message::default()
    };
    let lines = jump(patterns.iter().map(|it| it.1).sum(), ONSET, patterns.iter().map(|it| it.2).sum());
    let observations = Observations {
        aggregates: Some(Aggregates {
            requests: vec![requests("shop", vec![20.0; STEPS])],
            calls: Vec::new(),
        }),
        logs: vec![LogVolume { service: "shop".into(), lines, ..LogVolume::default() }],
        messages: patterns.iter().map(message).collect(),
        ..nothing()
    };
    diagnose(&observations).findings
}

#[test]
fn a_skipped_statement_is_found_though_its_arguments_vary() {
    let findings =
        logging(&[("cache read", 50.0, 50.0), ("paid by card", 12.0, 2.0), ("paid by bill", 8.0, 6.0)]);
    assert_eq!(heads(&findings), [("shop", Kind::MissingOperation, Section::Now)]);
    assert!(findings[0].summary.contains("“paid by card” in 60% of cases"), "{}", findings[0].summary);
    assert_eq!(findings[0].confidence, Confidence::Weak);
}

#[test]
fn a_quoted_line_has_neither_its_time_nor_its_ids() {
    let line = "2026-01-05 17:43:34.034 INFO  trace: 39989b32d9a3b7ec09f10055c1eb1b59 paid at 10:00:00";
    let summary = &logging(&[("cache read", 50.0, 50.0), (line, 20.0, 8.0)])[0].summary;
    assert!(summary.contains("“INFO trace: <id> paid at 10:00:00”"), "{summary}");
}

#[test]
fn other_arguments_and_lost_logs_are_no_skipped_statement() {
    let cache = ("cache read", 50.0, 50.0);
    assert!(logging(&[cache, ("paid by card", 20.0, 2.0), ("paid by bill", 0.0, 18.0)]).is_empty());
    assert!(logging(&[cache, ("went to Rome", 20.0, 2.0), ("went to Oslo", 20.0, 38.0)]).is_empty());
    assert!(logging(&[("cache read", 50.0, 25.0), ("paid by card", 20.0, 10.0)]).is_empty());
}

/// Four requests of `client` in each step. `calls` gives the servers and the client's milliseconds for a step and a request.
pub fn trace(
    observations: &mut Observations,
    client: &str,
    calls: impl Fn(usize, usize) -> Vec<(&'static str, i64)>,
) {
    for (step, request) in (0..STEPS).flat_map(|step| (0..4).map(move |request| (step, request))) {
        let trace_id = observations.spans.len() as u128;
        let calls = calls(step, request);
        let mut add = |service: &str, name: &str, kind, [span_id, parent_id]: [u64; 2], ms: i64| {
            observations.spans.push(Span {
                trace_id,
                span_id,
                parent_id,
                source: Arc::new(Source { service: service.into(), ..Source::default() }),
                name: name.into(),
                kind,
                start_ns: step as i64 * STEP_NS + span_id as i64,
                duration_ns: ms * 1_000_000,
                peer: (name == "SELECT stock").then(|| (PeerKind::Database, "postgresql".into())),
                ..Span::default()
            });
        };
        add(client, "GET /", SpanKind::Server, [1, 0], 5 + calls.iter().map(|call| call.1).sum::<i64>());
        for (id, (server, ms)) in (2..).step_by(2).zip(calls) {
            add(client, server, SpanKind::Client, [id, 1], ms);
            if server != "SELECT stock" {
                add(server, "GET /", SpanKind::Server, [id + 1, id], 2);
            }
        }
    }
}

#[test]
fn a_callee_is_blamed_if_several_callers_give_up_after_its_answer() {
    let calls = |step: usize, _| [("stock", 3), ("price", 3)][..if step < ONSET { 2 } else { 1 }].to_vec();
    let mut observations = nothing();
    trace(&mut observations, "web", calls);
    let findings = diagnose(&observations).findings;
    assert_eq!((findings[0].service.as_str(), findings[0].candidates[0].as_str()), ("web", "stock"));
    trace(&mut observations, "app", calls);
    assert_eq!(heads(&diagnose(&observations).findings), [("stock", Kind::MissingOperation, Section::Now)]);
}

#[test]
fn short_slowness_is_an_incident_only_if_it_is_stark() {
    let findings = |is_slow: &dyn Fn(usize, usize) -> bool, ms| {
        let mut observations = nothing();
        trace(&mut observations, "web", |step, request| {
            vec![("stock", if is_slow(step, request) { ms } else { 3 })]
        });
        diagnose(&observations).findings
    };
    assert_eq!(heads(&findings(&|step, _| step >= ONSET, 200)), [("stock", Kind::Network, Section::Now)]);
    assert!(findings(&|step, request| step >= ONSET && request < 2, 200).is_empty());
    let hiccup = findings(&|step, _| step >= STEPS - 2, 900);
    assert_eq!(heads(&hiccup), [("stock", Kind::Network, Section::WorthALook)]);
}

#[test]
fn the_slow_statement_is_named() {
    let mut observations = nothing();
    trace(&mut observations, "web", |step, _| vec![("SELECT stock", if step < ONSET { 20 } else { 9_000 })]);
    let findings = diagnose(&observations).findings;
    assert!(findings[0].evidence.iter().any(|it| it.text.ends_with("postgresql is “SELECT stock”.")));
}

#[test]
fn the_query_and_the_trace_of_the_most_frequent_statement_show_that_statement() {
    let mut observations = querying(ONSET, 9_000);
    let is_rare = |trace_id: u128| trace_id.is_multiple_of(8);
    for span in observations.spans.iter_mut().filter(|span| span.peer.is_some() && is_rare(span.trace_id)) {
        span.name = "BEGIN".into();
    }
    let evidence = diagnose(&observations).findings.remove(0).evidence;
    let fact = evidence.iter().find(|it| it.text.ends_with("is “SELECT stock”.")).unwrap();
    assert!(fact.query.as_ref().unwrap().text.contains(r#"name = "SELECT stock""#), "{fact:?}");
    assert!(!is_rare(u128::from_str_radix(fact.trace_id.as_ref().unwrap(), 16).unwrap()));
}

#[test]
fn the_onset_is_that_of_the_first_slow_span() {
    let mut observations = nothing();
    trace(&mut observations, "web", |step, _| vec![("SELECT stock", if step < ONSET { 20 } else { 9_000 })]);
    observations.spans.iter_mut().for_each(|span| span.start_ns += 11_000_000_000);
    assert_eq!(diagnose(&observations).findings[0].start_ms, ONSET as i64 * 15_000 + 11_000);
}

/// Makes `earlier` the day before. Its grid ends five minutes after the time of day at which that of `today` does.
pub fn after(mut earlier: Observations, today: Observations) -> Vec<Finding> {
    earlier.grid.start_ns = 20 * STEP_NS - 86_400_000_000_000;
    earlier.spans.iter_mut().for_each(|span| span.start_ns += earlier.grid.start_ns);
    diagnose(&Observations { earlier: vec![earlier], ..today }).findings
}

/// A service whose statement takes `ms` from the step `at`, and 20 ms before.
pub fn querying(at: usize, ms: i64) -> Observations {
    let mut observations = nothing();
    trace(&mut observations, "web", |step, _| vec![("SELECT stock", if step < at { 20 } else { ms })]);
    observations
}

#[test]
fn slowness_that_is_older_than_the_data_is_compared_with_the_day_before() {
    let findings = after(querying(0, 20), querying(0, 9_000));
    assert_eq!(heads(&findings), [("postgresql", Kind::Latency, Section::Now)]);
    let Finding { summary, evidence, chart, start_ms, .. } = &findings[0];
    assert!(summary.ends_with("up from 20 ms at the same time a day before."), "{summary}");
    assert!(evidence.iter().any(|it| it.text.ends_with("postgresql is “SELECT stock”.")));
    assert_eq!((chart.values.len(), *start_ms), (STEPS, 0));

    assert!(after(nothing(), querying(0, 9_000)).is_empty());
    assert!(after(querying(0, 8_000), querying(0, 9_000)).is_empty());
    assert!(after(querying(STEPS - 20, 9_000), querying(0, 3_000)).is_empty(), "a daily peak");
    assert!(after(querying(0, 20), querying(0, 150)).is_empty());
    for onset in [15, 25, 35, 45, 80] {
        let findings = after(querying(0, 20), querying(onset, 9_000));
        assert_eq!((findings.len(), findings[0].start_ms), (1, onset as i64 * 15_000));
    }
}

#[test]
fn operations_are_compared_with_themselves_a_day_before() {
    let day = |operations: [(&str, f64, f64, f64); 2]| {
        let one = |(name, count, failed, mean): (&str, f64, f64, f64)| Requests {
            operation: name.into(),
            failed: vec![failed; STEPS],
            seconds: vec![count * mean; STEPS],
            ..requests("shop", vec![count; STEPS])
        };
        let aggregates = Aggregates { requests: operations.map(one).into(), calls: Vec::new() };
        Observations { aggregates: Some(aggregates), ..nothing() }
    };
    let list = ("list", 100.0, 0.0, 0.02);
    let export = ("export", 2.0, 0.0, 3.0);
    let findings = |today| after(day([list, export]), day(today));
    assert!(findings([list, ("export", 100.0, 0.0, 3.0)]).is_empty(), "another mix");
    assert!(findings([list, ("import", 100.0, 9.0, 30.0)]).is_empty(), "a new operation");
    assert_eq!(
        heads(&findings([("list", 100.0, 0.0, 2.0), export])),
        [("shop", Kind::Latency, Section::Now)]
    );
    let failing = findings([("list", 100.0, 15.0, 0.02), export]);
    assert_eq!(heads(&failing), [("shop", Kind::Errors, Section::Now)]);
    assert!(failing[0].summary.ends_with("up from none at the same time a day before."), "{failing:?}");
}

#[test]
fn slowness_that_began_at_the_same_time_a_day_before_is_no_incident() {
    let section = |earlier| after(earlier, querying(80, 900))[0].section;
    assert_eq!(section(querying(60, 900)), Section::WorthALook);
    assert_eq!(section(querying(68, 800)), Section::WorthALook);
    assert_eq!(section(querying(60, 200)), Section::Now);
    assert_eq!(section(querying(0, 900)), Section::Now);
    assert_eq!(section(nothing()), Section::Now);
}

#[test]
fn a_burst_of_a_few_requests_is_not_listed() {
    let findings = |at| {
        let aggregates =
            Aggregates { requests: vec![requests("shop", jump(7.0, at, 20.0))], calls: Vec::new() };
        diagnose(&Observations { aggregates: Some(aggregates), ..nothing() }).findings
    };
    assert!(findings(ONSET).is_empty());
    assert_eq!(heads(&findings(STEPS - 30)), [("shop", Kind::TrafficSurge, Section::WorthALook)]);
}

#[test]
fn a_resource_that_became_full_and_stays_so_is_an_incident() {
    let section = |kind, title: &str, values| {
        let measure =
            Measure { kind, title: title.into(), instance: "db-2".into(), values, ..Measure::default() };
        diagnose(&Observations { measures: vec![measure], ..nothing() }).findings[0].section
    };
    assert_eq!(section(MeasureKind::Saturation, "disk", jump(0.5, 60, 0.97)), Section::Now);
    assert_eq!(section(MeasureKind::Saturation, "disk", jump(0.5, 100, 0.97)), Section::WorthALook);
    assert_eq!(section(MeasureKind::Saturation, "disk", vec![0.97; STEPS]), Section::WorthALook);
    let ramp = |from: f64, to: f64, period: usize| -> Series {
        (0..STEPS).map(|step| from + (to - from) * (step % period) as f64 / period as f64).collect()
    };
    assert_eq!(section(MeasureKind::Saturation, "disk", ramp(0.65, 0.96, STEPS)), Section::Now);
    assert_eq!(section(MeasureKind::Saturation, "disk", ramp(0.95, 0.96, STEPS)), Section::WorthALook);
    assert_eq!(section(MeasureKind::Saturation, "memory", ramp(0.8, 0.96, STEPS / 2)), Section::WorthALook);
    assert_eq!(section(MeasureKind::Other, "cpu_percent", jump(22.0, 60, 95.0)), Section::Now);
    assert_eq!(section(MeasureKind::Other, "connections", jump(22.0, 60, 95.0)), Section::WorthALook);
}

#[test]
fn a_delay_of_the_network_cites_only_a_deployment_right_before_it() {
    let cites = |steps_before: usize| {
        let mut observations = nothing();
        trace(&mut observations, "web", |step, _| vec![("stock", if step < ONSET { 3 } else { 900 })]);
        let at_ns = (ONSET - steps_before) as i64 * STEP_NS;
        let deployment = |service: &str| Deployment {
            service: service.into(),
            version: "2.0.1".into(),
            at_ns,
            ..Deployment::default()
        };
        observations.deployments = vec![deployment("web"), deployment("stock")];
        let finding = diagnose(&observations).findings.remove(0);
        assert_eq!(finding.kind, Kind::Network);
        finding.summary.contains("2.0.1")
    };
    assert_eq!([cites(4), cites(40)], [true, false]);
}

#[test]
fn a_few_busy_minutes_at_the_start_are_no_baseline_for_less_traffic() {
    let is_incident = |step_ns: i64, onset: usize, after: f64| {
        let grid = Grid { step_ns, ..nothing().grid };
        let requests = vec![requests("shop", jump(100.0, onset, after))];
        let aggregates = Some(Aggregates { requests, calls: Vec::new() });
        let findings = diagnose(&Observations { grid, aggregates, ..nothing() }).findings;
        findings.iter().any(|finding| finding.section == Section::Now)
    };
    assert!(!is_incident(STEP_NS, 16, 45.0));
    assert!(is_incident(STEP_NS, 16, 5.0));
    assert!(is_incident(STEP_NS, 60, 45.0));
    assert!(is_incident(16 * STEP_NS, 16, 45.0));
}

#[test]
fn a_crash_does_not_explain_the_silence_of_a_service_without_a_link() {
    let affected = |callees: &[(&'static str, i64)]| {
        let mut observations = nothing();
        trace(&mut observations, "import", |_, _| callees.to_vec());
        let count = (0..STEPS).map(|step| f64::from(step == STEPS - 20)).collect();
        let crash = Message { service: "import".into(), is_crash: true, count, ..Message::default() };
        observations.messages.push(crash);
        let requests = vec![requests("shop", jump(40.0, STEPS - 18, 0.0))];
        observations.aggregates = Some(Aggregates { requests, calls: Vec::new() });
        diagnose(&observations).findings.into_iter().find(|it| it.service == "import").map(|it| it.affected)
    };
    assert_eq!(affected(&[]), Some(Vec::new()));
    assert_eq!(affected(&[("gateway", 3)]), Some(Vec::new()));
}

#[test]
fn the_evidence_of_a_second_outage_links_none_of_the_traces_of_the_first() {
    let first = STEPS - 40..STEPS - 16;
    let second = STEPS - 10;
    let mut observations = nothing();
    trace(&mut observations, "web", |_, _| Vec::new());
    for span in &mut observations.spans {
        let step = (span.start_ns / STEP_NS) as usize;
        span.is_failed = first.contains(&step) || step >= second;
        span.error = span.is_failed.then(|| "the table is locked".into());
    }
    let is_of_first = |span: &&Span| first.contains(&((span.start_ns / STEP_NS) as usize));
    let trace_ids: Vec<u128> = observations.spans.iter().filter(is_of_first).map(|it| it.trace_id).collect();
    let count = (0..STEPS).map(|step| 4.0 * f64::from(first.contains(&step) || step >= second)).collect();
    let message =
        Message { service: "web".into(), count, trace_ids: trace_ids.clone(), ..Message::default() };
    observations.messages.push(message);
    let down = Measure { kind: MeasureKind::Up, service: "web".into(), ..Measure::default() };
    observations.measures.push(Measure { values: jump(1.0, second, 0.0), ..down });

    let finding = diagnose(&observations).findings.remove(0);
    let linked: Vec<&String> = finding.evidence.iter().filter_map(|it| it.trace_id.as_ref()).collect();
    assert_eq!((finding.occurrences, linked.is_empty()), (2, false));
    assert!(trace_ids.iter().all(|id| !linked.contains(&&format!("{id:032x}"))), "{:?}", finding.evidence);
}

#[test]
fn slow_calls_of_several_services_from_one_zone_name_that_zone() {
    let mut observations = nothing();
    for service in ["cart", "search", "users"] {
        for (zone, ms) in [("east", 20), ("west", 2_000)] {
            let first = observations.spans.len();
            trace(&mut observations, service, |step, _| {
                vec![("SELECT stock", if step < 90 { 20 } else { ms })]
            });
            let attributes = vec![("cloud.availability_zone".into(), zone.into())];
            let instance = format!("{service}-{zone}").into();
            let source =
                Arc::new(Source { service: service.into(), instance, attributes, ..Source::default() });
            observations.spans[first..].iter_mut().for_each(|span| span.source = source.clone());
        }
    }
    let findings = diagnose(&observations).findings;
    assert_eq!(heads(&findings), [("west", Kind::Latency, Section::Now)]);
    assert!(!findings[0].summary.contains("instance ="), "{}", findings[0].summary);
}

#[test]
fn a_sample_shows_the_rejections_that_span_metrics_lack() {
    let incidents = |requests_after| {
        let mut observations = querying(0, 20);
        observations
            .spans
            .iter_mut()
            .for_each(|span| span.is_rejected = span.start_ns >= 80 * STEP_NS && span.trace_id % 8 > 0);
        let requests = vec![requests("web", jump(400.0, 80, requests_after))];
        observations.aggregates = Some(Aggregates { requests, calls: Vec::new() });
        diagnose(&observations).findings.iter().filter(|it| it.section == Section::Now).count()
    };
    assert_eq!([incidents(400.0), incidents(1600.0)], [1, 0]);
}

#[test]
fn a_sparse_sample_shows_rejections_of_a_minority_and_those_that_have_ended() {
    let sections = |steps: std::ops::Range<usize>, requests_during| {
        let mut observations = nothing();
        (0..10).for_each(|_| trace(&mut observations, "web", |_, _| Vec::new()));
        let step_of = |span: &Span| (span.start_ns / STEP_NS) as usize;
        observations.spans.retain(|span| step_of(span) % 5 == 4);
        observations.spans.sort_by_key(step_of);
        for (at, span) in observations.spans.iter_mut().enumerate() {
            span.is_rejected = at % 20 < if steps.contains(&step_of(span)) { 9 } else { 1 };
        }
        let count = (0..STEPS).map(|step| if steps.contains(&step) { requests_during } else { 400.0 });
        let requests = vec![requests("web", count.collect())];
        observations.aggregates = Some(Aggregates { requests, calls: Vec::new() });
        Vec::from_iter(diagnose(&observations).findings.iter().map(|it| (it.kind, it.section)))
    };
    assert_eq!(sections(80..STEPS, 400.0), [(Kind::Errors, Section::Now)]);
    assert_eq!(sections(50..80, 400.0), [(Kind::Errors, Section::Earlier)]);
    assert_eq!(sections(80..STEPS, 690.0), [], "a scanner");
    assert_eq!(sections(0..STEPS, 400.0), [], "a steady share");
}

#[test]
fn a_schema_in_the_service_graph_leads_to_its_server_also_on_the_day_before() {
    let graph = |onset| {
        let count = vec![40.0; STEPS];
        let seconds = jump(0.8, onset, 360.0);
        let served = |name| Requests { seconds: seconds.clone(), ..requests(name, count.clone()) };
        let calls = |name: &str| Calls {
            client: name.into(),
            server: "shop".into(),
            kind: PeerKind::Database,
            count: count.clone(),
            client_seconds: seconds.clone(),
            ..Calls::default()
        };
        let clients = ["web", "unsampled"];
        Some(Aggregates { requests: clients.map(served).into(), calls: clients.map(calls).into() })
    };
    for onset in [80, 0] {
        let mut today = Observations { aggregates: graph(onset), ..querying(onset, 9_000) };
        for span in today.spans.iter_mut().filter(|span| span.peer.is_some()) {
            span.peer = Some((PeerKind::Database, "postgres".into()));
            span.attributes = [("db.name".into(), "shop".into())].into();
        }
        today.logs.push(LogVolume {
            service: "postgres".into(),
            lines: vec![1.0; STEPS],
            ..LogVolume::default()
        });
        let findings = after(Observations { aggregates: graph(STEPS), ..nothing() }, today);
        assert_eq!(heads(&findings), [("postgres", Kind::Latency, Section::Now)], "{onset}");
    }
}
