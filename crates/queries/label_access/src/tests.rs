use super::*;
use base::ByteBudget;
use futures_util::TryStreamExt as _;
use model::memory_store::MemoryStore;
use model::{Append as _, BatchBuilder, Direction, Labels, RowRef, Run, Selection, Tenant, TimeRange};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use std::collections::BTreeSet;

pub(crate) fn try_policy(selectors: &[&str]) -> Result<Policy> {
    Policy::new(&Vec::from_iter(selectors.iter().map(|text| (*text).to_owned())), HiddenFields::default())
}

pub(crate) fn policy(selectors: &[&str]) -> Policy {
    try_policy(selectors).unwrap()
}

pub(crate) fn permits(policy: &Policy, signal: Signal, labels: &[(&str, &str)]) -> bool {
    policy.permits(signal, Labels::from_pairs(labels.iter().copied()).as_ref())
}

const NAMES: [&str; 3] = ["namespace", "team", "app"];

/// The labels that the random streams have for `name`, in the order of precedence.
fn spellings(signal: Signal, name: &str) -> Vec<&str> {
    match (signal, name) {
        (Signal::Span, "namespace") => vec!["resource.k8s.namespace.name", "resource.namespace"],
        (Signal::Span, "team") => vec!["resource.team", "resource.team\u{1f}i"],
        (Signal::Span, _) => vec!["resource.app"],
        (_, "namespace") => vec!["namespace", "k8s_namespace_name"],
        _ => vec![name],
    }
}

/// The meaning of selectors, without folding and splitting.
fn naive_permits(policy: &Policy, signal: Signal, labels: &Labels) -> bool {
    let holds = |matcher: &Matcher| {
        let mut values = spellings(signal, &matcher.name).into_iter().filter_map(|name| labels.get(name));
        if matcher.matches_empty() {
            values.all(|value| matcher.matches(value))
        } else {
            values.next().is_some_and(|value| matcher.matches(value))
        }
    };
    policy.matchers().iter().any(|selector| selector.iter().all(holds))
}

fn random_matcher(random: &mut StdRng, names: &[&str]) -> Matcher {
    let op = [MatchOp::Equal, MatchOp::Equal, MatchOp::NotEqual, MatchOp::Regex, MatchOp::NotRegex];
    let value = ["a", "a.", "ab", "7", "", "a|7", "ab|", ".+"].choose(random).unwrap();
    Matcher::new(names.choose(random).unwrap(), *op.choose(random).unwrap(), value).unwrap()
}

fn random_policy(random: &mut StdRng) -> Result<Policy> {
    let selectors = (0..random.random_range(1..4)).map(|_| {
        let matchers = (0..random.random_range(1..3)).map(|_| random_matcher(random, &NAMES).to_string());
        format!("{{{}}}", Vec::from_iter(matchers).join(","))
    });
    Policy::new(&Vec::from_iter(selectors), HiddenFields::default())
}

fn random_streams(random: &mut StdRng, signal: Signal) -> BTreeSet<Labels> {
    let stream = |_| {
        let pairs = NAMES.iter().flat_map(|name| spellings(signal, name)).filter_map(|name| {
            let values: &[&str] = if name.ends_with('i') { &["7", "8"] } else { &["a", "a.", "ab", "7"] };
            random.random_bool(0.6).then(|| (name, *values.choose(random).unwrap()))
        });
        Labels::from_pairs(pairs.chain([("other", "1")]))
    };
    (0..40).map(stream).collect()
}

fn rows(runs: &[Run]) -> Vec<(Labels, i64)> {
    let rows =
        runs.iter().flat_map(|run| run.rows.ts_ns().iter().map(|ts_ns| (run.stream.labels.clone(), *ts_ns)));
    let mut rows = Vec::from_iter(rows);
    rows.sort();
    rows
}

#[tokio::test]
async fn the_view_equals_a_filter_on_all_streams() {
    let mut random = StdRng::seed_from_u64(1);
    let mut merged = 0;
    let mut rejected = 0;
    for (case, signal) in (0..450).zip(Signal::ALL.into_iter().cycle()) {
        let store = MemoryStore::new().shuffled(case);
        let mut batch = BatchBuilder::new(Tenant::single(), signal, 0);
        for labels in random_streams(&mut random, signal) {
            let times = BTreeSet::from_iter((0..4).map(|_| random.random_range(0..100)));
            batch.add_rows(
                labels.as_ref(),
                times.into_iter().map(|ts_ns| RowRef { ts_ns, body: b"a", metadata: LabelsRef::EMPTY }),
            );
        }
        store.append(batch.build()).await.unwrap();
        let Ok(policy) = random_policy(&mut random) else {
            rejected += 1;
            continue;
        };
        let direction = if case % 2 == 0 { Direction::Forward } else { Direction::Backward };
        let names = spellings(signal, "namespace");
        let selection = Selection {
            matchers: (0..random.random_range(0..2)).map(|_| random_matcher(&mut random, &names)).collect(),
            direction,
            limit_hint: (case % 4 < 2).then_some(1),
            ..Selection::new(
                Tenant::single(),
                signal,
                TimeRange::new(0, 100),
                ByteBudget::new("query", 1 << 30),
            )
        };
        let mut expected: Vec<Run> = store.select(selection.clone()).try_collect().await.unwrap();
        expected.retain(|run| naive_permits(&policy, signal, &run.stream.labels));
        let view = policy.restrict(Arc::new(store), Pool::inline(), &PseudonymKey::default());
        let runs: Vec<Run> = view.select(selection.clone()).try_collect().await.unwrap();
        assert_eq!(rows(&runs), rows(&expected), "{policy:?} {:?}", selection.matchers);
        for (at, run) in runs.iter().enumerate() {
            let is_within = |ts_ns: &i64| {
                if direction == Direction::Forward { *ts_ns >= run.bound_ns } else { *ts_ns <= run.bound_ns }
            };
            assert!(runs[at + 1..].iter().flat_map(|later| later.rows.ts_ns()).all(is_within), "{policy:?}");
        }
        let streams = BTreeSet::from_iter(expected.iter().map(|run| &run.stream.labels));
        let values = BTreeSet::from_iter(streams.iter().filter_map(|labels| labels.get(names[0])));
        let all_names =
            BTreeSet::from_iter(streams.iter().flat_map(|labels| labels.iter().map(|(name, _)| name)));
        assert_eq!(view.streams(selection.stream_query()).await.unwrap().len(), streams.len());
        assert_eq!(
            view.label_values(selection.stream_query(), names[0]).await.unwrap(),
            Vec::from_iter(values)
        );
        assert_eq!(view.label_names(selection.stream_query()).await.unwrap(), Vec::from_iter(all_names));
        merged += usize::from(
            !runs.is_empty() && policy.conditions(signal, &selection.matchers).unwrap().len() > 1,
        );
        assert_eq!(view.estimate(selection).await.unwrap().streams, streams.len() as u64);
    }
    assert!(merged > 150 && rejected < 60, "{merged} {rejected}");
}

#[test]
fn operations_on_policies_are_those_on_sets_of_streams() {
    let mut random = StdRng::seed_from_u64(2);
    let mut included = 0;
    for _ in 0..300 {
        let (Ok(one), Ok(other)) = (random_policy(&mut random), random_policy(&mut random)) else { continue };
        let both = one.intersect(&other).unwrap();
        let either = one.union(&other);
        assert!(
            one.includes(&both) && other.includes(&both) && either.includes(&one) && either.includes(&other)
        );
        assert_eq!(serde_json::from_value::<Policy>(serde_json::json!(both)).unwrap(), both);
        included += usize::from(one.includes(&other));
        for labels in random_streams(&mut random, Signal::Line) {
            let [a, b] = [&one, &other].map(|policy| policy.permits(Signal::Line, labels.as_ref()));
            let results = [&both, &either].map(|policy| naive_permits(policy, Signal::Line, &labels));
            assert_eq!(results, [a && b, a || b], "{one:?} {other:?} {labels}");
            assert!(a || !b || !one.includes(&other), "{one:?} {other:?} {labels}");
        }
    }
    assert!(included > 0);
}

#[test]
fn selectors_on_one_label_take_as_many_selections_as_one() {
    let selectors = Vec::from_iter((0..200).map(|team| format!(r#"{{team="a",namespace="team-{team}"}}"#)));
    let many = Policy::new(&selectors, HiddenFields::default()).unwrap();
    assert_eq!(many.conditions(Signal::Line, &[]).unwrap().len(), 2);
    assert!(permits(&many, Signal::Line, &[("team", "a"), ("namespace", "team-199")]));
    let named = |value| [Matcher::new("namespace", MatchOp::Equal, value).unwrap()];
    assert_eq!(many.conditions(Signal::Sample, &named("team-7")).unwrap().len(), 1);
    assert!(many.conditions(Signal::Sample, &named("bank")).unwrap().is_empty());
}

#[test]
fn an_exclusion_holds_for_every_spelling_and_type() {
    let policy = policy(&[r#"{cost_center_id!="7"}"#]);
    for name in ["cost.center_id", "cost_center.id", "cost.center.id\u{1f}i", "cost_center_id\u{1f}x"] {
        assert!(!permits(&policy, Signal::Span, &[(&format!("resource.{name}"), "7")]), "{name}");
    }
    assert!(permits(&policy, Signal::Span, &[("resource.cost.center_id", "8")]));
}

#[test]
fn an_edge_between_teams_needs_both_ends() {
    let edge = [
        ("__name__", "traces_service_graph_request_total"),
        ("client_team", "shop"),
        ("server_team", "bank"),
    ];
    for selector in [r#"{team="shop"}"#, r#"{team=~"bank|post"}"#, r#"{team!="bank"}"#] {
        assert!(!permits(&policy(&[selector]), Signal::Sample, &edge), "{selector}");
    }
    assert!(permits(&policy(&[r#"{team="shop"}"#, r#"{team="bank"}"#]), Signal::Sample, &edge));
}

#[test]
fn no_selector_permits_the_streams_about_all_teams() {
    let negative = policy(&[r#"{namespace!="bank"}"#]);
    let viewer = Policy::unrestricted().without_audit_log();
    for job in ["audit", "alerts", "notifications", "failed-notifications", "held-notifications", "server"] {
        let value = format!("trefoil/{job}");
        assert_eq!(permits(&negative, Signal::Line, &[("job", &value)]), job == "server");
        let masked = Policy::new(&[], HiddenFields::new("a", &["a".into()], &[], &[]).unwrap()).unwrap();
        assert_eq!(permits(&masked, Signal::Line, &[("job", &value)]), job == "server");
        for policy in [viewer.union(&negative), Policy::unrestricted().intersect(&viewer).unwrap()] {
            assert_eq!(permits(&policy, Signal::Line, &[("job", &value)]), job != "audit");
            let named = [Matcher::new("job", MatchOp::Equal, &value).unwrap()];
            assert_eq!(policy.conditions(Signal::Line, &named).unwrap().is_empty(), job == "audit");
        }
    }
}

#[test]
fn a_reader_cannot_test_hidden_values_by_narrowing() {
    let hidden =
        HiddenFields::new("private", &["card".into(), "k8s.pod.name".into()], &["email".into()], &[])
            .unwrap();
    let support = Policy::new(&[], hidden).unwrap();
    for selector in [r#"{card="1"}"#, r#"{pod="a"}"#, r#"{user!="buyer@shop.test"}"#, r#"{user=~"b.*"}"#] {
        assert!(
            support.intersect(&policy(&[selector])).unwrap_err().message().contains("hidden value"),
            "{selector}"
        );
    }
    let teams = policy(&[r#"{namespace=~"shop|bank"}"#]);
    assert_eq!(support.intersect(&teams).unwrap().hidden(), support.hidden());
    assert_eq!(teams.union(&support), support);
}

#[test]
fn a_reader_cannot_test_hidden_values_as_the_ends_of_an_edge() {
    let hidden = HiddenFields::new("private", &["client.id".into()], &[], &[]).unwrap();
    let support = Policy::new(&[], hidden).unwrap();
    for selector in [r#"{id!="a"}"#, r#"{id=~"a|b"}"#] {
        assert!(support.intersect(&policy(&[selector])).is_err(), "{selector}");
    }
    assert!(support.intersect(&policy(&[r#"{id="a"}"#])).is_ok());
}

#[test]
fn wrong_selectors_are_rejected() {
    let complex = r#"{a_a="a",b_b="b",c_c="c",d_d="d",e_e="e",f_f="f",g_g="g"}"#;
    for selector in ["", "{}", "shop", r#"{a=~"("}"#, r#"{a="b"} |= "c""#, complex] {
        assert!(try_policy(&[selector]).is_err(), "{selector}");
    }
    assert!(serde_json::from_str::<Policy>("{}").is_err());
}

/// A policy that hides the field `card` and email addresses.
pub(crate) fn masking(selectors: &[&str]) -> Policy {
    let hidden = HiddenFields::new("private", &["card".into()], &["email".into()], &[]).unwrap();
    Policy { hidden, ..policy(selectors) }
}

pub(crate) fn matchers(selector: &str) -> Vec<Matcher> {
    promql_syntax::parse_selector(selector).unwrap()
}

pub(crate) fn selection(signal: Signal) -> Selection {
    Selection::new(Tenant::single(), signal, TimeRange::new(0, 100), ByteBudget::new("query", 1 << 30))
}

pub(crate) const SHOP: &str = r#"{team="shop"}"#;

/// One line in a stream of each job.
fn lines(tenant: Tenant, jobs: &[&str]) -> Batch {
    let mut batch = BatchBuilder::new(tenant, Signal::Line, 0);
    for job in jobs {
        let row = RowRef { ts_ns: 1, body: b"a", metadata: LabelsRef::EMPTY };
        batch.add_rows(Labels::from_pairs([("job", *job)]).as_ref(), [row]);
    }
    batch.build()
}

async fn store(tenant: Tenant, jobs: &[&str]) -> Arc<dyn Select> {
    let store = MemoryStore::new();
    store.append(lines(tenant, jobs)).await.unwrap();
    Arc::new(store)
}

/// The jobs that `selection` finds, after checking that all kinds of reads agree on them.
async fn jobs(view: &dyn Select, selection: Selection) -> Vec<String> {
    let query = || selection.stream_query();
    let none = || model::Deletions::from([]);
    let jobs = view.label_values(query(), "job").await.unwrap();
    let counts = [
        view.select(selection.clone()).try_collect::<Vec<_>>().await.unwrap().len(),
        view.select_remaining(selection.clone(), none()).try_collect::<Vec<_>>().await.unwrap().len(),
        view.streams(query()).await.unwrap().len(),
        view.remaining_streams(query(), none()).await.unwrap().len(),
        view.estimate(selection.clone()).await.unwrap().streams as usize,
    ];
    assert_eq!(counts, [jobs.len(); 5], "{jobs:?}");
    assert_eq!(view.label_names(query()).await.unwrap(), Vec::from_iter((!jobs.is_empty()).then_some("job")));
    jobs
}

#[tokio::test]
async fn own_streams_are_read_only_if_they_are_named_and_permitted() {
    let store = store(Tenant::single(), &["shop", "trefoil/alerts", "trefoil/audit"]).await;
    let any = r#"{job=~".+"}"#;
    let named = r#"{job=~"trefoil/.+"}"#;
    let select = |selector| Selection { matchers: matchers(selector), ..selection(Signal::Line) };
    for (policy, own) in [
        (Policy::unrestricted(), &["trefoil/alerts", "trefoil/audit"][..]),
        (Policy::unrestricted().without_audit_log(), &["trefoil/alerts"]),
        (masking(&[]), &[]),
        (policy(&[any]), &[]),
    ] {
        let view = policy.restrict(store.clone(), Pool::inline(), &PseudonymKey::default());
        assert_eq!(jobs(&*view, select(any)).await, ["shop"], "{policy:?}");
        assert_eq!(jobs(&*view, select(named)).await, own, "{policy:?}");
        let view = policy.restrict_with_own_streams(store.clone(), Pool::inline(), &PseudonymKey::default());
        assert_eq!(jobs(&*view, select(any)).await, [&["shop"], own].concat(), "{policy:?}");
    }
    let view = Policy::unrestricted().restrict(store, Pool::inline(), &PseudonymKey::default());
    assert_eq!(view.label_values(selection(Signal::Line).stream_query(), "job").await.unwrap().len(), 3);
}

#[tokio::test]
async fn each_tenant_is_read_through_its_own_view_and_others_not_at_all() {
    let mut views = TenantViews(Default::default());
    for id in ["a", "b"] {
        views.0.insert(Tenant::new(id).unwrap(), store(Tenant::new(id).unwrap(), &[id]).await);
    }
    let of = |id| Selection { tenant: Tenant::new(id).unwrap(), ..selection(Signal::Line) };
    assert_eq!([jobs(&views, of("a")).await, jobs(&views, of("b")).await], [["a"], ["b"]]);
    assert!(views.select(of("c")).try_next().await.is_err());
    assert!(views.streams(of("c").stream_query()).await.is_err());
}

#[test]
fn a_batch_keeps_only_the_permitted_streams() {
    for (selector, expected) in
        [(r#"{job="b"}"#, &["b"][..]), (r#"{job!="c"}"#, &["a", "b"]), (r#"{job="c"}"#, &[])]
    {
        let batch = policy(&[selector]).permitted_streams(lines(Tenant::single(), &["a", "b"]));
        assert_eq!(Vec::from_iter(batch.streams().filter_map(|stream| stream.labels.get("job"))), expected);
    }
}

#[test]
fn removing_the_hidden_fields_keeps_the_other_restrictions() {
    assert_eq!(masking(&[SHOP]).without_hidden_fields(), policy(&[SHOP]));
    assert_eq!(masking(&[]).without_audit_log().without_hidden_fields(), policy(&[]).without_audit_log());
}

#[test]
fn the_audit_log_is_shown_by_a_union_if_one_shows_it_and_by_an_intersection_if_both_do() {
    let shows = |policy: &Policy| permits(policy, Signal::Line, &[("job", "trefoil/audit")]);
    let policies = [Policy::unrestricted(), Policy::unrestricted().without_audit_log(), policy(&[SHOP])];
    assert_eq!(policies.each_ref().map(shows), [true, false, false]);
    for (at, one) in policies.iter().enumerate() {
        for (other_at, other) in policies.iter().enumerate() {
            assert_eq!(one.includes(other), at <= other_at, "{one:?} {other:?}");
            assert_eq!(one.union(other), policies[at.min(other_at)]);
            assert_eq!(one.intersect(other).unwrap(), policies[at.max(other_at)]);
        }
    }
    assert!(permits(&policies[1], Signal::Sample, &[("job", "trefoil/audit")]));
}

#[test]
fn a_union_hides_values_unless_one_policy_shows_everything() {
    let bank = r#"{team="bank"}"#;
    for (one, other, expected) in [
        (masking(&[SHOP]), policy(&[bank]), masking(&[SHOP, bank])),
        (masking(&[SHOP]), policy(&[SHOP, bank]), policy(&[SHOP, bank])),
        (masking(&[]).without_audit_log(), policy(&[SHOP]), masking(&[]).without_audit_log()),
    ] {
        assert_eq!([one.union(&other), other.union(&one)], [expected.clone(), expected]);
    }
}

#[test]
fn a_granted_matcher_on_a_hidden_field_does_not_prevent_narrowing() {
    let narrowed = masking(&[r#"{card=~"4.*"}"#]).intersect(&policy(&[SHOP])).unwrap();
    assert_eq!(narrowed, masking(&[r#"{card=~"4.*", team="shop"}"#]));
}

#[test]
fn results_get_the_labels_that_all_selectors_fix_and_no_hidden_values() {
    let policy = policy(&[
        r#"{"resource.cost.center"="7", team="a", app=~"x", zone="", __name__="up"}"#,
        r#"{"resource.cost.center"="7", team="b", app=~"x", zone="", __name__="up"}"#,
    ]);
    assert_eq!(Vec::from_iter(policy.fixed_labels()), [("cost_center".to_owned(), "7")]);
    let card = |value| Labels::from_pairs([("card", value)]);
    assert_eq!(masking(&[]).confine(card("4111")).unwrap(), card(hidden_fields::MASK));
}

#[test]
fn plain_relations_to_matchers_are_recognised() {
    for (selectors, selector, [overlaps, covers, is_within]) in [
        (&[][..], r#"{t="a"}"#, [true, true, false]),
        (&[r#"{t="a"}"#], r#"{t="b"}"#, [false, false, false]),
        (&[r#"{t="a"}"#], r#"{u="a"}"#, [true, false, false]),
        (&[r#"{t="a"}"#], r#"{t="a", u="a"}"#, [true, true, false]),
        (&[r#"{t="a"}"#], r#"{t=~"a|b"}"#, [true, false, true]),
        (&[r#"{t=~"a|b"}"#], r#"{t="a"}"#, [true, true, false]),
        (&[r#"{t="a"}"#, r#"{t="b"}"#], r#"{t="a"}"#, [true, true, false]),
        (&[r#"{"resource.t.u"="a"}"#], r#"{t_u="a"}"#, [true, true, true]),
    ] {
        let policy = policy(selectors);
        let matchers = matchers(selector);
        let found = [policy.overlaps(&matchers), policy.covers(&matchers), policy.is_within(&matchers)];
        assert_eq!(found, [overlaps, covers, is_within], "{selectors:?} {selector}");
        assert!(policy.is_within(&[]));
    }
}
