//! Samples that are stored beside the sum that contains them.

use super::*;
use futures_util::TryStreamExt as _;

#[tokio::test(flavor = "multi_thread")]
async fn samples_that_wait_in_a_head_while_their_day_is_aggregated_count_once_even_without_the_rule() {
    let mut metrics = Metrics::new().await;
    let raw = Metrics::new().await;
    raw.write(4, SCRAPES).await;
    let before = raw.answers().await;
    for (pod, scrapes) in [(1, SCRAPES), (0, -3..3), (2, -240..-70), (4, SCRAPES)] {
        metrics.store.append(Metrics::batch(pod, scrapes)).await.unwrap();
    }
    for now_ns in [FIRST_DAY_DUE_NS, NOW_NS] {
        assert_eq!(metrics.aggregate(now_ns).await, 15);
        metrics.check(&before).await;
    }
    metrics.limits.lock().label_aggregation.clear();
    kill(metrics.store.clone()).await;
    metrics.store = open(&metrics.setup, &metrics.pins).await;
    metrics.store.flush(None).await.unwrap();
    assert_eq!(metrics.pods().await, "4");
    metrics.check(&before).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_changed_rule_adds_no_series_to_a_second_sum() {
    let metrics = Metrics::new().await;
    let raw = Metrics::new().await;
    raw.write(4, SCRAPES).await;
    metrics.aggregate(NOW_NS).await;
    metrics.limits.lock().label_aggregation.push(rule("zone"));
    metrics.aggregate(NOW_NS).await;
    metrics.limits.lock().label_aggregation.pop();
    metrics.write(1, -200..200).await;
    metrics.write(4, SCRAPES).await;
    let replaced = metrics.aggregate(NOW_NS).await;
    metrics.check(&raw.answers().await).await;
    assert_eq!((replaced, metrics.skipped("other_sum")), (10, 10.0));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_selection_reports_an_aggregation_during_it_only_if_samples_can_count_twice() {
    for has_repeats in [false, true] {
        let metrics = Metrics::new().await;
        let partial = model::PartialResponse::default();
        metrics.store.append(Metrics::batch(if has_repeats { 1 } else { 4 }, SCRAPES)).await.unwrap();
        let signal = Signal::Sample;
        let range = TimeRange::ALL;
        let completeness = partial.completeness();
        let all =
            Selection { signal, range, completeness, matchers: Vec::new(), ..selection(Direction::Forward) };
        let mut runs = metrics.store.select(all);
        runs.try_next().await.unwrap();
        metrics.aggregate(NOW_NS).await;
        while runs.try_next().await.unwrap().is_some() {}
        assert_eq!(partial.reasons().concat().contains("may count twice"), has_repeats);
    }
}
