//! Queries over many time slices: their values and their memory.

use super::*;
use base::ByteBudget;
use base::unit::{DAY_NS, HOUR_NS, SECOND_NS};
use model::PartialResponse;

/// The start of a day, and so of a slice.
const MIDNIGHT_NS: i64 = BASE_NS - BASE_NS % DAY_NS;

/// Store with a trace for each of `starts_ns`. Its root starts a second before that time, and its child a second after. All roots have
/// different durations.
async fn store_with_calls(starts_ns: impl Iterator<Item = i64>) -> MemoryStore {
    let of_trace = |(at, start_ns): (u64, i64)| {
        let trace_id = u128::from(at + 1).to_be_bytes();
        let duration_ns = (1_000_000 + at * 7919 % 100_003).try_into().unwrap();
        let root = Span { trace_id, start_ns: start_ns - SECOND_NS, duration_ns, ..span(0, 1, 0, 0, &[]) };
        [root, Span { trace_id, start_ns: start_ns + SECOND_NS, ..span(0, 2, 1, 0, &[]) }]
    };
    let store = MemoryStore::new();
    let spans = (0..).zip(starts_ns).flat_map(of_trace).collect();
    push(&store, &Tenant::single(), &[group("shop", spans)]).await;
    store
}

/// Request with four windows that cover `days` from [`MIDNIGHT_NS`] on.
fn over_days(query: &str, days: i64) -> SpanMetricsRequest {
    let step_ns = days * DAY_NS / 4;
    let steps = Steps { start_ns: MIDNIGHT_NS + step_ns, end_ns: MIDNIGHT_NS + days * DAY_NS, step_ns };
    SpanMetricsRequest { steps, range_ns: step_ns, ..request(query, 1, 1) }
}

fn total(series: &[Series]) -> f64 {
    series.iter().flat_map(|one| &one.points).map(|(_, value)| value).sum()
}

#[tokio::test]
async fn spans_of_traces_that_cross_slices_count_once() {
    let store = store_with_calls((1..=15).map(|at| MIDNIGHT_NS + at * 6 * HOUR_NS)).await;
    for (query, expected) in [
        ("{} | count_over_time()", 30.0),
        ("{} | count_over_time() by(rootName)", 30.0),
        (r#"{ name = "op1" } > { name = "op2" } | count_over_time()"#, 15.0),
        (r#"{ name = "op1" } && { name = "op2" } | count_over_time()"#, 30.0),
    ] {
        let found = engine(&store).metrics(over_days(query, 4), &Limits::default()).await.unwrap();
        assert_eq!(total(&found.series), expected, "{query}");
    }
    let found =
        engine(&store).metrics(over_days("{} | compare({ false })", 4), &Limits::default()).await.unwrap();
    let is_of_roots = |one: &&Series| labels(one).get("name") == Some(&text("op1"));
    assert_eq!(total(&found.series.iter().filter(is_of_roots).cloned().collect::<Vec<_>>()), 15.0);
}

#[tokio::test]
async fn versions_of_a_span_in_two_slices_count_once() {
    let store = MemoryStore::new();
    let version = |start_ns| Span { start_ns, ..span(1, 1, 0, 0, &[]) };
    let versions = [-SECOND_NS, SECOND_NS].map(|offset_ns| version(MIDNIGHT_NS + DAY_NS + offset_ns));
    push(&store, &Tenant::single(), &[group("shop", versions.into())]).await;
    let found = engine(&store).metrics(over_days("{} | count_over_time()", 4), &Limits::default()).await;
    assert_eq!(total(&found.unwrap().series), 1.0);
}

#[tokio::test]
async fn versions_in_a_long_run_count_once() {
    let store = store_with_calls((2..3000).map(|at| MIDNIGHT_NS + at * SECOND_NS)).await;
    let count =
        async || engine(&store).metrics(over_days("{} | count_over_time()", 1), &Limits::default()).await;
    let before = total(&count().await.unwrap().series);
    let versions = [1, 2].map(|at| Span { start_ns: MIDNIGHT_NS + at, ..span(1, 1, 0, 0, &[]) });
    push(&store, &Tenant::single(), &[group("shop", versions.into())]).await;
    assert_eq!(total(&count().await.unwrap().series), before + 1.0);
}

#[tokio::test]
async fn ten_times_the_range_takes_at_most_twice_the_memory() {
    let store = store_with_calls((1..10 * 240).map(|at| MIDNIGHT_NS + at * 6 * MINUTE_NS)).await;
    for query in ["{} | rate() by(rootName)", r#"{ name = "op1" } >> { name = "op2" } | rate()"#] {
        let mut peak_bytes = Vec::new();
        for days in [1, 10] {
            let memory = ByteBudget::unbounded("query");
            let engine = engine(&store).with_memory(memory.clone());
            engine.metrics(over_days(query, days), &Limits::default()).await.unwrap();
            peak_bytes.push(memory.peak_bytes());
        }
        assert!(peak_bytes[1] <= 2 * peak_bytes[0], "{query}: {peak_bytes:?}");
    }
}

#[tokio::test]
async fn a_chart_rounds_quantiles_whose_values_do_not_fit_and_says_so() {
    let store = store_with_calls((1..40 * 720).map(|at| MIDNIGHT_NS + at * 2 * MINUTE_NS)).await;
    let request = || over_days(r#"{ name = "op1" } | quantile_over_time(duration, 0.9)"#, 40);
    let chart = async |memory_bytes| {
        let partial = PartialResponse::default();
        let options = ChartOptions {
            exemplars: 0,
            series_max: 0,
            accepts_part: true,
            completeness: partial.completeness(),
        };
        let engine = engine(&store).with_memory(ByteBudget::new("query", memory_bytes));
        (engine.chart(request(), &options, &Limits::default()).await.unwrap().series, partial.reasons())
    };
    let (exact, no_reasons) = chart(1 << 30).await;
    let (rounded, reasons) = chart(800 << 10).await;
    assert!(no_reasons.is_empty() && reasons[0].starts_with("the quantiles have an error of up to 0.4 %"));
    assert_eq!((exact[0].points.len(), rounded[0].points.len()), (4, 4));
    for ((_, exact), (_, rounded)) in exact[0].points.iter().zip(&rounded[0].points) {
        assert!((rounded / exact - 1.0).abs() < 0.004, "{rounded} {exact}");
    }
    // Rules cannot say that a value is approximate.
    let engine = engine(&store).with_memory(ByteBudget::new("query", 800 << 10));
    assert_eq!(
        engine.metrics(request(), &Limits::default()).await.unwrap_err().kind(),
        base::ErrorKind::Limit
    );
}
