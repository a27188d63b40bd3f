use super::*;

#[test]
fn by_default_a_query_can_read_all_series_of_a_tenant() {
    let limits = Limits::default();
    assert_eq!((limits.max_fetched_series_per_query, limits.max_query_samples), (0, 0));
}

#[test]
fn limits_of_several_tenants_are_combined_as_declared() {
    let a =
        Limits { max_query_series: 0, volume_enabled: false, minimum_labels_number: 1, ..Limits::default() };
    let b = Limits {
        max_query_series: 7,
        max_bytes_per_tag_values_query: ByteSize(3),
        required_labels: strings(&["app"]),
        split_queries_by_interval: Period(0),
        retention_period: Period(DAY_NS),
        max_metrics_exemplars: 0,
        ..Limits::default()
    };
    for both in [a.combined(&b), b.combined(&a)] {
        assert_eq!((both.max_query_series, both.max_bytes_per_tag_values_query), (7, ByteSize(3)));
        assert_eq!((both.volume_enabled, both.minimum_labels_number), (false, 1));
        assert_eq!(both.max_metrics_exemplars, 0);
        assert_eq!((both.required_labels, both.split_queries_by_interval), (strings(&["app"]), Period(0)));
    }
    assert_eq!(a.combined(&b).retention_period, Period(0));
}

#[test]
fn distributors_get_equal_parts_of_shared_limits() {
    let global = Limits { metrics_generator_max_active_series: 10, ..Limits::default() };
    let part = global.part(3);
    assert_eq!((part.metrics_generator_max_active_series, part.ingestion_rate_mb), (4, 4.0));
}

#[test]
fn by_default_spans_are_weighted_by_their_trace_state() {
    assert_eq!(Limits::default().span_weights(), model::SpanWeights::new(true, ""));
}

#[test]
fn a_line_can_have_any_plausible_age_unless_the_server_is_shared() {
    let now_ns = 20_000 * DAY_NS;
    let oldest_day = |limits: &Limits| limits.oldest_line_ns(now_ns) / DAY_NS;
    let shared = |mut limits: Limits| {
        limits.bound_age();
        oldest_day(&limits)
    };
    assert_eq!(oldest_day(&Limits::default()), 365);
    assert_eq!(shared(Limits::default()), 19_635);
    assert_eq!(shared(Limits { retention_period: Period(1000 * DAY_NS), ..Limits::default() }), 19_000);
    assert_eq!(shared(Limits { reject_old_samples_max_age: Period(DAY_NS), ..Limits::default() }), 19_999);
    assert_eq!(shared(Limits { reject_old_samples: false, ..Limits::default() }), 0);
}
