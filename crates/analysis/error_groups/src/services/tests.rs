//! Services that have the same name.

use crate::tests::{NOW_NS, STACK, World, ago, last_hour, trace};
use crate::*;
use base::unit::MINUTE_NS;
use exceptions::Exception;
use tenant_state::{Documents, StateKind};

const PRODUCTION: &[(&str, &str)] = &[("service_name", "api"), ("namespace", "shop"), ("env", "production")];
const STAGING: &[(&str, &str)] = &[("service_name", "api"), ("namespace", "shop"), ("env", "staging")];
const SPANS: &[(&str, &str)] = &[("resource.service.name", "api"), ("resource.k8s.cluster.name", "eu")];

impl World {
    async fn span(&self, labels: &[(&str, &str)], ts_ns: i64, trace: u128) {
        self.event_of(labels, (ts_ns - MS_NS, ts_ns), trace, ("exception.stacktrace", STACK)).await;
    }

    /// Sorted by the display name.
    async fn groups(&self, request: &Request, marks: &Marks) -> Vec<Group> {
        let mut groups = self.reader.list(request, marks).await.unwrap().errors;
        groups.sort_by(|a, b| a.display_name.cmp(&b.display_name));
        groups
    }

    async fn names_and_counts(&self, request: &Request) -> Vec<String> {
        let groups = self.groups(request, &Marks::new()).await;
        groups.iter().map(|group| format!("{}: {}", group.display_name, group.count)).collect()
    }
}

fn id_everywhere() -> String {
    Exception::of_log(STACK, []).group_id("api")
}

#[tokio::test]
async fn namesakes_have_their_own_groups_histories_and_queries() {
    let world = World::new();
    let none = Marks::new();
    world.line_of(PRODUCTION, ago(100), "another", "").await;
    for (labels, minutes) in [(STAGING, 100), (STAGING, 9), (STAGING, 8), (PRODUCTION, 5)] {
        world.line_of(labels, ago(minutes), STACK, &trace(minutes as u128)).await;
    }
    assert_eq!(world.names_and_counts(&last_hour()).await, ["api (production): 1", "api (staging): 2"]);
    let groups = world.groups(&last_hour(), &none).await;
    assert_eq!(Vec::from_iter(groups.iter().map(|group| group.is_new)), [true, false]);
    // Marks are stored under this id.
    assert_eq!(groups[0].id, "8acb27a1e3312999");
    assert!(groups[0].aliases.is_of_place("c36f89a1b646b8cb"), "the id of earlier releases");
    let detail = world.reader.detail(&groups[0].id, &last_hour(), &none).await.unwrap();
    assert_eq!(Vec::from_iter(detail.occurrences.iter().map(|one| &one.trace_id)), [&trace(5)]);
    assert_eq!(detail.log_selector, r#"{service_name="api", env="production", namespace="shop"}"#);
    assert!(detail.group.query.text.starts_with(&detail.log_selector), "{detail:?}");

    let detail = world.reader.detail(&id_everywhere(), &last_hour(), &none).await.unwrap();
    assert_eq!(detail.group.id, groups[1].id);
    assert!(detail.notes[0].contains("also occurs in api (production)"), "{:?}", detail.notes);
    let news = world.reader.news(&mut Watch::default(), &none, NOW_NS).await.unwrap();
    assert_eq!(
        Vec::from_iter(news.iter().map(|news| (&news.id, &news.trace_id))),
        [(&groups[0].id, &trace(5))]
    );
}

#[tokio::test]
async fn signals_with_different_labels_are_one_group_until_that_is_ambiguous() {
    let world = World::new();
    let none = Marks::new();
    world.line_of(PRODUCTION, ago(30), STACK, &trace(1)).await;
    world.line_of(PRODUCTION, ago(29), STACK, "").await;
    for (minutes, trace) in [(30, 1), (29, 2), (10, 3)] {
        world.span(SPANS, ago(minutes), trace).await;
    }
    for request in [last_hour(), Request { cluster: "eu".into(), namespace: "shop".into(), ..last_hour() }] {
        assert_eq!(world.names_and_counts(&request).await, ["api: 3"]);
    }
    let id = world.groups(&last_hour(), &none).await.remove(0).id;
    let marks: Marks =
        [(id.clone(), Mark { state: MarkState::Ignored, time_ms: 0, comment: String::new() })].into();
    let only_span = Request::new(TimeRange::new(ago(15), NOW_NS));
    assert_eq!(world.reader.detail(&id, &only_span, &marks).await.unwrap().group.state, State::Ignored);

    world.line_of(STAGING, ago(50), "another", "").await;
    let request = Request { search: "stock".into(), ..last_hour() };
    assert_eq!(world.names_and_counts(&request).await, ["api (eu): 1", "api (shop, production): 2"]);
    let groups = world.groups(&request, &marks).await;
    assert_eq!((groups[0].state, groups[1].state, &groups[1].id), (State::Unresolved, State::Ignored, &id));
    assert_eq!(groups[1].trace_id, trace(1), "the second trace may be of staging");
    let request = Request { environment: "production".into(), ..last_hour() };
    assert_eq!(world.names_and_counts(&request).await, ["api (shop, production): 2"]);
}

#[tokio::test]
async fn the_query_of_rows_without_a_place_excludes_those_with_one() {
    let world = World::new();
    let spans = |cluster| [("resource.service.name", "api"), ("resource.k8s.cluster.name", cluster)];
    for (trace, labels) in (1..).zip([&spans("eu")[..], &spans("us")[..], &spans("")[..1]]) {
        world.span(labels, ago(5), trace).await;
    }
    let query = world.groups(&last_hour(), &Marks::new()).await.remove(0).query.text;
    assert!(
        query.starts_with(r#"{resource.service.name="api" && resource.k8s.cluster.name=nil &&"#),
        "{query}"
    );
}

#[tokio::test]
async fn a_mark_for_all_places_applies_until_one_place_is_marked() {
    let world = World::new();
    let tenant = Tenant::single();
    let bucket = bucket::Bucket::memory();
    for labels in [PRODUCTION, STAGING] {
        world.line_of(labels, ago(5), STACK, "").await;
    }
    let groups = world.groups(&last_hour(), &Marks::new()).await;
    let production = &groups[0].id;
    let staging = &groups[1].id;
    let everywhere = &id_everywhere();
    let steps = [
        (everywhere, Some(MarkState::Ignored), [State::Ignored, State::Ignored], 1),
        (staging, Some(MarkState::Resolved), [State::Ignored, State::Resolved], 2),
        (production, None, [State::Unresolved, State::Resolved], 3),
        (everywhere, None, [State::Unresolved, State::Unresolved], 3),
        (production, Some(MarkState::Ignored), [State::Ignored, State::Unresolved], 3),
        (staging, None, [State::Ignored, State::Unresolved], 3),
        (production, None, [State::Unresolved, State::Unresolved], 0),
    ];
    for (minutes, (id, state, expected, stored_count)) in (0..).zip(steps) {
        let clock = Clock::manual(NOW_NS + minutes * MINUTE_NS);
        let store =
            MarkStore::new(Documents::open(&bucket, StateKind::Marks), quota::Quotas::default(), clock);
        match state {
            Some(state) => drop(store.set(&tenant, Subject::Error, id, state, "").await.unwrap()),
            None => store.remove(&tenant, Subject::Error, id).await.unwrap(),
        }
        let marks = store.list(&tenant, Subject::Error).await.unwrap();
        let states = Vec::from_iter(world.groups(&last_hour(), &marks).await.iter().map(|group| group.state));
        assert_eq!((&states[..], marks.len()), (&expected[..], stored_count), "step {minutes}");
    }
}

#[tokio::test]
async fn known_errors_and_their_stored_marks_are_no_news_for_a_new_watch() {
    let world = World::new();
    let before_relabelling = &PRODUCTION[..2];
    for (labels, minutes) in [(before_relabelling, 3000), (PRODUCTION, 5)] {
        for line in [STACK, "known"] {
            world.line_of(labels, ago(minutes), line, "").await;
        }
    }
    world.line_of(PRODUCTION, ago(100), "another", "").await;
    let stored = |state: &str, ts_ns: i64| -> Marks {
        let text = format!(
            r#"{{"{}":{{"state":"{state}","timeMs":{},"comment":""}}}}"#,
            id_everywhere(),
            ts_ns / MS_NS
        );
        serde_json::from_str(&text).unwrap()
    };
    for (marks, count) in [
        (Marks::new(), 0),
        (stored("ignored", ago(200)), 0),
        (stored("resolved", ago(4)), 0),
        (stored("resolved", ago(4000)), 0),
        (stored("resolved", ago(6)), 1),
    ] {
        let news = world.reader.news(&mut Watch::default(), &marks, NOW_NS).await.unwrap();
        assert_eq!(news.len(), count, "{marks:?}: {news:?}");
    }
}

#[tokio::test]
async fn a_flood_in_staging_hides_no_news_of_production() {
    let world = World::new();
    world.line_of(PRODUCTION, ago(100), "another", "").await;
    world.line_of(PRODUCTION, ago(6), "fresh", "").await;
    for at in 0..510_i64 {
        let word: String = at.to_string().bytes().map(|digit| char::from(digit + 49)).collect();
        world.line_of(STAGING, ago(5) + at, &word, "").await;
    }
    let mut watch = Watch::default();
    let news = world.reader.news(&mut watch, &Marks::new(), NOW_NS).await.unwrap();
    assert_eq!(Vec::from_iter(news.iter().map(|news| &news.title)), ["fresh"]);
    assert!(watch.notes()[0].contains("missing for api (staging):"), "{:?}", watch.notes());
}

#[tokio::test]
async fn a_display_name_selects_one_of_the_namesakes() {
    let world = World::new();
    let none = Marks::new();
    let literal: &[_] = &[("service_name", "api (old)")];
    for (labels, minutes) in [(STAGING, 9), (STAGING, 8), (PRODUCTION, 5), (literal, 4)] {
        world.line_of(labels, ago(minutes), STACK, "").await;
    }
    let of = |service: &str| Request { service: service.into(), ..last_hour() };
    assert_eq!(world.names_and_counts(&of("api (staging)")).await, ["api (staging): 2"]);
    assert_eq!(world.names_and_counts(&of("api (old)")).await, ["api (old): 1"]);
    let detail = world.reader.detail(&id_everywhere(), &of("api (production)"), &none).await.unwrap();
    assert_eq!((&*detail.group.display_name, detail.occurrences.len()), ("api (production)", 1));
    let unknown = world.reader.list(&of("api (test)"), &none).await.unwrap();
    assert!(unknown.errors.is_empty() && unknown.notes[0].contains("Choose the service api "));
}
