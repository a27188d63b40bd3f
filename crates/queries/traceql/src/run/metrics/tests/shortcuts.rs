//! Compares the shortcuts for runs with the evaluation of complete traces, which has none of them.

use super::charts::chart;
use super::*;
use base::unit::SECOND_NS;
use model::stream::fingerprint;

/// Store with 300 spans of three services, of which some lie on the borders of steps, and some were sent twice.
async fn store() -> MemoryStore {
    let store = MemoryStore::new();
    let values =
        [text("1"), Value::Int(1), text("x"), Value::Array(vec![text("x"), text("y")]), Value::Empty];
    for number in 0..300u64 {
        let random = |salt: u64, below: u64| fingerprint(&(number << 4 | salt).to_le_bytes()) % below;
        let attributes = Vec::from_iter(values.get(random(0, 6) as usize).map(|value| ("a", value.clone())));
        let mut span = span(number as u8, 1 + random(1, 3) as u8, random(2, 2) as u8 * 9, 0, &attributes);
        span.span_id = (number + 1).to_be_bytes();
        span.start_ns += random(3, 80) as i64 * 5 * SECOND_NS - 80 * SECOND_NS + random(4, 2) as i64;
        let mut versions = vec![span.clone()];
        // Runs with versions are counted span by span, so only one service has any.
        if random(6, 3) == 0 && random(5, 7) == 0 {
            versions.push(Span { status: 2, ..span });
        }
        for version in versions {
            let mut group = group(&format!("op{}", random(6, 3)), vec![version]);
            if random(6, 3) == 1 {
                group
                    .origin
                    .resource
                    .attributes
                    .push(("tags".to_owned(), Value::Array(vec![text("op1"), text("op2")])));
            }
            push(&store, &Tenant::single(), &[group]).await;
        }
    }
    store
}

#[tokio::test]
async fn series_and_exemplars_equal_those_of_complete_traces() {
    let store = store().await;
    let limits = Limits::default();
    for (condition, function) in [
        ("true", "rate()"),
        ("true", "count_over_time() by(resource.service.name)"),
        ("true", "count_over_time() by(resource.service.name, span.a)"),
        ("span.a = \"y\" || name = \"op1\"", "count_over_time() by(.a)"),
        ("resource.tags = name", "count_over_time() by(resource.tags, span.a)"),
        ("resource.tags = name", "count_over_time() by(.tags)"),
        ("nestedSetParent < 0", "count_over_time()"),
        ("status = error", "count_over_time()"),
    ] {
        let by_trace = format!("{{ ({condition}) && traceDuration >= 0ns }} | {function}");
        let (expected, _) = chart(&store, &by_trace, 0, &limits).await;
        assert!(expected.stats.traces > 0 && !expected.exemplars.concat().is_empty(), "{by_trace}");
        let query = format!("{{ {condition} }} | {function}").replace("{ true }", "{}");
        for store in [store.clone(), store.shuffled(1)] {
            let (found, _) = chart(&store, &query, 0, &limits).await;
            assert_eq!(found.stats.traces, 0, "{query}");
            assert_eq!(
                (found.series, found.exemplars),
                (expected.series.clone(), expected.exemplars.clone()),
                "{query}"
            );
        }
    }
}

#[tokio::test]
async fn compare_counts_each_value_as_a_grouping_does() {
    let store = store().await;
    let compared = series_texts(&run(&store, "{} | compare({ name = \"op1\" }, 10)").await.unwrap());
    for (condition, meta_type) in [("name = \"op1\"", "selection"), ("name != \"op1\"", "baseline")] {
        let query = format!("{{ {condition} && span.a != nil }} | count_over_time() by(span.a)");
        let grouped = series_texts(&run(&store, &query).await.unwrap());
        let prefix = format!("__meta_type={meta_type},");
        let of_type = compared.iter().filter_map(|line| line.strip_prefix(&prefix));
        let found: Vec<&str> = of_type.filter(|line| line.starts_with("span.a=")).collect();
        assert_eq!(found.len(), 4);
        assert_eq!(found, grouped);
    }
}
