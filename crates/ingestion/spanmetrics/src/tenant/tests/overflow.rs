//! Metrics at the limit on series.

use super::*;

/// A limit for two groups of 19 series.
fn small() -> Limits {
    Limits { metrics_generator_max_active_series: 38, ..Limits::default() }
}

fn named(name: String, status: u8) -> Span {
    Span { name, status, ..span(1, 0, SERVER, &[]) }
}

/// The sum of the `values` whose labels have all of `parts`.
fn total(values: &BTreeMap<String, f64>, parts: &[&str]) -> f64 {
    let has_parts = |labels: &str| parts.iter().all(|part| labels.split(',').any(|label| label == *part));
    values.iter().filter(|(labels, _)| has_parts(labels)).map(|(_, value)| value).sum()
}

#[test]
fn each_service_keeps_its_counts_by_status_at_any_limit() {
    for limit in [1, 3000, 30_000] {
        let mut metrics = metrics(Limits { metrics_generator_max_active_series: limit, ..Limits::default() });
        for (status, routes) in [(0, 40), (2, 3)] {
            let spans: Vec<_> = (0..routes).map(|route| named(format!("GET /{route}"), status)).collect();
            (0..60).for_each(|service| metrics.observe(&batch(&format!("s{service}"), &spans), 0));
        }
        assert!(metrics.table.overflowed > 0 && metrics.table.unattributed == 0);
        let calls = values(&mut metrics, crate::spans::CALLS);
        let failed = values(&mut metrics, crate::graph::FAILED);
        for at in 0..60 {
            let service = format!("service=s{at}");
            let of = |status| total(&calls, &[&service, "span_kind=SPAN_KIND_SERVER", status]);
            let counts = [of("status_code=STATUS_CODE_UNSET"), of("status_code=STATUS_CODE_ERROR")];
            assert_eq!(counts, [40.0, 3.0], "{service} with the limit {limit}");
            assert_eq!(total(&failed, &["client=user", &format!("server=s{at}")]), 3.0);
        }
    }
}

#[test]
fn endless_services_are_bounded_and_hide_no_failure_of_a_known_one() {
    let mut metrics = metrics(small());
    metrics.observe(&batch("shop", &[named("get".into(), 0)]), 0);
    let mut sizes = Vec::new();
    for round in 0..2 {
        for at in 0..1000 {
            metrics.observe(&batch(&format!("id{round}-{at}"), &[named("get".into(), 2)]), 0);
        }
        sizes.push(metrics.table.len());
    }
    assert!(sizes[0] == sizes[1] && sizes[1] < 15_000, "{sizes:?}");
    assert!(metrics.table.unattributed > 0);
    metrics.observe(&batch("shop", &[named("get".into(), 2)]), 0);
    let calls = values(&mut metrics, crate::spans::CALLS);
    assert_eq!(total(&calls, &["service=shop", "status_code=STATUS_CODE_ERROR"]), 1.0);
    assert_eq!(total(&calls, &["status_code=STATUS_CODE_ERROR"]), 2001.0);

    metrics.collect(&Tenant::single(), 3600 * SECOND_NS);
    assert_eq!(metrics.table.len(), 0, "the reserves are given back");
}

#[test]
fn labels_of_policies_stay_and_other_dimensions_go() {
    let limits = Limits {
        metrics_generator_max_active_series: 1,
        metrics_generator_processor_span_metrics_dimensions: vec!["team".into(), "user".into()],
        metrics_generator_processor_service_graphs_dimensions: vec!["team".into(), "user".into()],
        metrics_generator_processor_service_graphs_enable_client_server_prefix: true,
        ..Limits::default()
    };
    let names = [("region", "resource.cloud.region"), ("team", "resource.team")];
    let access = Arc::new(AccessLabels::from(names.map(|(name, source)| (name.into(), vec![source.into()]))));
    let mut metrics = TenantMetrics { access, ..metrics(limits) };
    metrics.slos = Some(Arc::new([("bank".to_owned(), [Some(SECOND_NS), None].into())].into()));
    metrics.observe(&batch("bank", &[span(1, 0, SERVER, &[("team", "red"), ("user", "anna")])]), 0);
    let mut labels = |metric| Vec::from_iter(values(&mut metrics, metric).into_keys());
    assert_eq!(
        labels(crate::spans::CALLS),
        [
            "metric_overflow=true,region=eu,service=bank,span_kind=SPAN_KIND_SERVER,status_code=STATUS_CODE_UNSET,team=red"
        ]
    );
    assert_eq!(
        labels(crate::graph::REQUESTS),
        [
            "client=user,connection_type=virtual_node,metric_overflow=true,region=eu,server=bank,server_team=red"
        ]
    );
    assert_eq!(
        labels(slo::REQUESTS),
        ["latency=1,metric_overflow=true,region=eu,service=bank", "region=eu,service=bank"]
    );
}
