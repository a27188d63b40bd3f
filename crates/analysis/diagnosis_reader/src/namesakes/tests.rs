use super::*;
use model::MatchOp;

/// Labels that are written as `name=value` with spaces between them.
fn labels(text: &str) -> Labels {
    Labels::from_pairs(text.split_whitespace().map(|pair| pair.split_once('=').unwrap()))
}

fn namesakes(signal: Signal, streams: &[Labels]) -> Namesakes {
    let mut sightings = Sightings::default();
    streams.iter().for_each(|labels| sightings.add(signal, labels.as_ref()));
    Namesakes::new("api", sightings)
}

/// The filter for the service of the first of `streams`.
fn filter(signal: Signal, streams: &[&str]) -> PlaceFilter {
    let streams: Vec<_> = streams.iter().map(|text| labels(text)).collect();
    namesakes(signal, &streams).filter(signal, &Place::of(streams[0].as_ref()))
}

#[test]
fn filters_have_only_the_conditions_that_they_need() {
    for (streams, expected) in [
        (&["namespace=shop cluster=eu", "env=prod", ""][..], r#"{app="api"}"#),
        (
            &["namespace=shop cluster=eu", "namespace=billing cluster=eu", ""],
            r#"{app="api", namespace="shop"}"#,
        ),
        (&["namespace=shop env=prod", "env=prod", "namespace=test env=test"], r#"{app="api", env="prod"}"#),
        (&["", "env=prod", "env=test"], r#"{app="api", env=""}"#),
    ] {
        assert_eq!(filter(Signal::Line, streams).selector("app", MatchOp::Equal, "api"), expected);
    }
    let spans = filter(Signal::Span, &["", "resource.k8s.cluster.name=eu", "resource.k8s.cluster.name=us"]);
    assert_eq!(
        spans.span_condition("api"),
        r#"resource.service.name = "api" && resource.k8s.cluster.name = nil"#
    );
}

#[test]
fn names_and_filters_agree_with_the_directory_for_all_sets_of_three_streams() {
    let namespaces =
        ["", "namespace=shop", "k8s_namespace_name=shop", "namespace=billing", "service_namespace=shop"];
    let all: Vec<Labels> = namespaces
        .iter()
        .flat_map(|namespace| {
            ["", "cluster=eu", "cluster=us"].map(|cluster| labels(&format!("{namespace} {cluster}")))
        })
        .collect();
    let id = |labels: &Labels| ServiceId { name: "api".to_owned(), place: Place::of(labels.as_ref()) };
    let passes = |filter: &PlaceFilter, labels: &Labels| {
        filter.matchers().unwrap().iter().all(|matcher| matcher.matches_labels(labels.as_ref()))
    };
    let triples = (0..all.len()).flat_map(|a| (0..a).flat_map(move |b| (0..b).map(move |c| [a, b, c])));
    for streams in triples.map(|triple| triple.map(|at| all[at].clone())) {
        let namesakes = namesakes(Signal::Line, &streams);
        for own in &streams {
            let owner = namesakes.owner(&id(own).place).unwrap();
            let name = namesakes.display_name(&id(own).place);
            let (wanted, others): (Vec<_>, Vec<_>) =
                streams.iter().partition(|labels| namesakes.owner(&id(labels).place) == Some(owner));
            assert!(
                others.iter().all(|labels| namesakes.display_name(&id(labels).place) != name),
                "{streams:?}"
            );
            let one = namesakes.filter(Signal::Line, owner);
            let several = PlaceFilter::of_all(&wanted, &others);
            assert!(wanted.iter().any(|labels| passes(&one, labels)), "{streams:?}");
            assert!(!others.iter().any(|labels| passes(&one, labels)), "{streams:?}");
            for labels in &streams {
                assert_eq!(
                    several.iter().any(|filter| passes(filter, labels)),
                    wanted.contains(&labels),
                    "{streams:?}"
                );
            }
        }
    }
}

#[test]
fn very_many_places_stay_apart() {
    let streams = (0..=model::service::PLACES_MAX).map(|number| labels(&format!("namespace=n{number}")));
    let namesakes = namesakes(Signal::Line, &Vec::from_iter(streams.chain([labels("")])));
    let seventh = Place::of(labels("namespace=n7").as_ref());
    assert_eq!(
        (namesakes.service_at(&seventh), namesakes.service_at(&Place::default())),
        (Some(&seventh), None)
    );
}

#[test]
fn each_end_of_an_edge_has_its_place() {
    let edge =
        labels("client=web server=api cluster=eu client_namespace=front server_k8s_namespace_name=shop");
    let places = ["client", "server"].map(|side| labels_of(&edge_end(edge.as_ref(), side).place));
    assert_eq!(places, [labels("cluster=eu namespace=front"), labels("cluster=eu namespace=shop")]);
}
