use super::*;

/// First start of the demo.
const ORIGIN: i64 = 1_766_214_600;

/// Rows and metrics of an hour.
fn hour(start: i64) -> (Activity, Vec<Sample>) {
    let (mut shop, mut activity) = (Shop::new(ORIGIN), Activity::default());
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
    for span in &failed {
        let lines: Vec<&ShopLine> =
            activity.lines.iter().filter(|line| line.trace_id == span.trace_id).collect();
        assert!(lines.iter().any(|line| line.text.contains("level=error msg=\"connection pool exhausted\"")));
        assert!(lines.iter().any(|line| line.service == "frontend" && line.text.contains("\" 502 ")));
    }
    let counted = samples.iter().find(|(name, labels, _)| {
        *name == "http_requests_total" && labels.iter().any(|(_, value)| value == "503")
    });
    assert_eq!(counted.unwrap().2, failed.len() as f64);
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
