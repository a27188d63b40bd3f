use super::*;

/// First start of the demo.
const ORIGIN: i64 = 1_766_214_600;

/// Rows and metrics of an hour.
fn hour(start: i64) -> (Activity, Vec<Sample>) {
    let mut shop = Shop::new(ORIGIN);
    let mut activity = Activity::default();
    (start..start + 3600).for_each(|second| shop.run_second(second, &mut activity));
    (activity, shop.samples())
}

#[test]
fn an_hour_has_a_fault_whose_lines_traces_and_metrics_agree() {
    let (activity, samples) = hour(1_766_211_000);
    assert!((5_000..40_000).contains(&activity.lines.len()), "{}", activity.lines.len());
    let failed: Vec<&ShopSpan> = activity
        .spans
        .iter()
        .filter(|span| span.service == "payment" && span.kind == SpanKind::Server && span.error.is_some())
        .collect();
    assert!(failed.len() > 100);
    let lines_with = |service: &str, text: &str| -> Vec<&ShopLine> {
        activity.lines.iter().filter(|line| line.service == service && line.text.contains(text)).collect()
    };
    let exhausted = lines_with("payment", "level=error msg=\"connection pool exhausted\"");
    let answers = lines_with("frontend", r#""statusCode":502"#);
    for span in &failed {
        assert!(exhausted.iter().any(|line| line.metadata.contains(&("trace_id", span.trace_id.clone()))));
        assert!(answers.iter().any(|line| line.text.contains(&span.trace_id)));
    }
    assert_eq!(lines_with("nginx", "\" 502 ").len(), answers.len());
    let counted = samples.iter().find(|(name, labels, _)| {
        *name == "http_requests_total" && labels.iter().any(|(_, value)| value == "503")
    });
    assert_eq!(counted.unwrap().2, failed.len() as f64);
}

#[test]
fn an_hour_has_each_untidy_kind_of_line() {
    let (activity, _) = hour(1_766_211_000);
    let kinds = [
        (
            "nginx",
            r#"^[\d.]+ - - \[\d\d/Dec/2025:[\d:]{8} \+0000\] "GET /items HTTP/1.1" 200 \d+ "[^"]+" "[^"]+"$"#,
        ),
        ("nginx", r"^2025/12/20 [\d:]{8} \[error\] \d+#\d+: \*\d+ open\(\) "),
        ("postgresql", r"^2025-12-20 [\d:]{8}\.\d{3} UTC \[\d+\] LOG:  checkpoint complete"),
        ("postgresql", r"\] stock@inventory LOG:  duration: [\d.]+ ms "),
        ("postgresql", r"\] stock@inventory STATEMENT:  UPDATE "),
        ("frontend", r#"^\{"level":50,"time":\d{13},.*"trace_id":"[0-9a-f]{32}""#),
        ("stock", r"^2025-12-20T[\d:]{8}\.\d{3}Z  INFO 1 --- .* \[[0-9a-f]{32}-[0-9a-f]{16}\] "),
        ("mailer", r"^2025-12-20 [\d:]{8},\d{3} INFO .* \[trace_id=[0-9a-f]{32} "),
        // No time and no level.
        ("mailer", r"^rendering \S+ for \d+$"),
        // Stack traces of Java, Python, Node and Go.
        ("stock", r"(?s) ERROR .*\n\tat org\.shop.*\nCaused by: "),
        ("mailer", r" ERROR .*\nTraceback \(most recent call last\):\n  File "),
        ("frontend", r"^TypeError: .*\n    at "),
        ("checkout", r"panic: .*\ngoroutine \d+ \[running\]:\n"),
    ];
    for (service, pattern) in kinds {
        let regex = regex::Regex::new(pattern).unwrap();
        let mut lines = activity.lines.iter().filter(|line| line.service == service);
        assert!(
            lines.any(|line| line.metadata.is_empty() && regex.is_match(&line.text)),
            "{service}: {pattern}"
        );
    }
    for line in activity.lines.iter().filter(|line| line.text.starts_with('{')) {
        assert!(serde_json::from_str::<serde_json::Value>(&line.text).is_ok(), "{line:?}");
    }
}

#[test]
fn spans_are_within_their_parents() {
    let (activity, _) = hour(1_766_211_000);
    let by_id: BTreeMap<&str, &ShopSpan> =
        activity.spans.iter().map(|span| (span.span_id.as_str(), span)).collect();
    assert_eq!(by_id.len(), activity.spans.len());
    for span in
        activity.spans.iter().filter(|span| !span.parent_id.is_empty() && span.kind != SpanKind::Consumer)
    {
        let parent = by_id[span.parent_id.as_str()];
        assert!(parent.start_ns <= span.start_ns, "{span:?}");
        assert!(
            span.start_ns + span.duration_ns <= parent.start_ns + parent.duration_ns,
            "{span:?} {parent:?}"
        );
    }
}

#[test]
fn a_second_is_the_same_whenever_it_is_simulated() {
    let second = |shop: &mut Shop| {
        let mut activity = Activity::default();
        shop.run_second(1_766_214_500, &mut activity);
        activity
    };
    let mut late = Shop::new(ORIGIN);
    late.run_second(1_766_214_400, &mut Activity::default());
    assert_eq!(second(&mut Shop::new(ORIGIN)), second(&mut late));
}

#[test]
fn counters_are_the_same_whenever_the_demo_starts() {
    let samples_at_end = |start: i64| {
        let mut shop = Shop::at(ORIGIN, start);
        (start..1_766_217_900).for_each(|second| shop.run_second(second, &mut Activity::default()));
        shop.samples()
    };
    let early = samples_at_end(1_766_217_300);
    assert_eq!(early, samples_at_end(1_766_217_850));
    assert!(early.iter().any(|(name, _, value)| *name == "http_requests_total" && *value > 100.0));
}

#[test]
fn incidents_take_turns_and_one_goes_on_at_the_start() {
    let mut incidents: Vec<_> = (-PAST_S..=0).map(|at| Moment::new(ORIGIN, ORIGIN + at).incident()).collect();
    incidents.dedup();
    let kinds = [Incident::SlowNetwork, Incident::OomKills, Incident::SlowDatabase, Incident::PoolExhausted];
    assert_eq!(incidents, kinds.map(|kind| [None, Some(kind)]).concat());
    let version = |at: i64| Moment::new(ORIGIN, ORIGIN + at).pod("payment").version;
    assert_eq!([-PAST_S, -600, 0, 600].map(version), ["1.8.1", "1.8.1", "1.9.0", "1.9.1"]);
    assert_eq!([-PAST_S, 0, 3600].map(|at| Moment::new(ORIGIN, ORIGIN + at).oom_kills()), [0, 3, 6]);
}
