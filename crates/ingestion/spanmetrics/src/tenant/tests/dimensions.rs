//! Dimensions with the name of an access label.

use super::*;

/// The labels about teams in the series of `metric`, after one request for each of `spans` with these attributes. The access label
/// `team` comes from the resource attribute `source`.
fn team_labels(source: &str, dimension: &str, spans: &[&[(&str, &str)]], metric: &str) -> Vec<(String, f64)> {
    let sources = vec![format!("resource.{source}"), "resource.team.name".to_owned()];
    let limits = Limits {
        metrics_generator_processor_span_metrics_dimensions: vec![dimension.to_owned()],
        metrics_generator_processor_service_graphs_dimensions: vec![dimension.to_owned()],
        ..Limits::default()
    };
    let mut metrics =
        TenantMetrics { access: Arc::new([("team".to_owned(), sources)].into()), ..metrics(limits) };
    for (id, pairs) in (1..).zip(spans) {
        metrics.observe(&batch("bank", &[span(id, 0, SERVER, pairs)]), 0);
    }
    metrics.expire(100 * SECOND_NS);
    let of_teams =
        |labels: &str| Vec::from_iter(labels.split(',').filter(|one| one.contains("team"))).join(",");
    values(&mut metrics, metric).into_iter().map(|(labels, count)| (of_teams(&labels), count)).collect()
}

#[test]
fn the_team_of_the_resource_wins_over_an_attribute_of_a_span() {
    for metric in [crate::spans::CALLS, crate::graph::REQUESTS] {
        for (source, dimension, spans, expected) in [
            ("service.name", "team", &[&[][..], &[("team", "bank")]][..], ("team=bank", 2.0)),
            ("service.name", "team", &[&[("team", "shop")]], ("__team=shop,team=bank", 1.0)),
            ("missing", "team", &[&[("team", "shop")]], ("team=shop", 1.0)),
            ("service.name", "team.name", &[&[("team.name", "shop")]], ("__team_name=shop,team=bank", 1.0)),
            ("service.name", "team.name", &[&[("team.name", "bank")]], ("team=bank,team_name=bank", 1.0)),
        ] {
            let expected = [(expected.0.to_owned(), expected.1)];
            assert_eq!(team_labels(source, dimension, spans, metric), expected, "{metric} {spans:?}");
        }
    }
}

#[test]
fn an_attribute_is_found_under_its_other_names_unless_they_are_configured_too() {
    let former = "http.method";
    let current = "http.request.method";
    for (configured, sent, expected) in [
        (&[former][..], current, "http_method=GET"),
        (&[current], former, "http_request_method=GET"),
        (&[former, current], former, "http_method=GET"),
    ] {
        let dimensions = Vec::from_iter(configured.iter().map(|name| (*name).to_owned()));
        let mut metrics = metrics(Limits {
            metrics_generator_processor_span_metrics_dimensions: dimensions.clone(),
            metrics_generator_processor_service_graphs_dimensions: dimensions,
            ..Limits::default()
        });
        metrics.observe(&batch("bank", &[span(1, 0, SERVER, &[(sent, "GET")])]), 0);
        for metric in [crate::spans::CALLS, crate::graph::REQUESTS] {
            let labels = values(&mut metrics, metric).into_keys().next().unwrap();
            assert_eq!(Vec::from_iter(labels.split(',').filter(|one| one.starts_with("http"))), [expected]);
        }
    }
    for name in ["peer.service", "service.peer.name"] {
        let found = requests(&[("shop", span(1, 9, CLIENT, &[(name, "bank")]))]);
        assert_eq!(Vec::from_iter(found.keys()), ["client=shop,connection_type=virtual_node,server=bank"]);
    }
}
