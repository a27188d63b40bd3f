//! The rules that make one finding of one incident, each with the smallest observations that show it and with a near miss.

use crate::rules::{STEP_NS, STEPS, after, heads, jump, nothing, querying, trace};
use crate::untraced::{ONSET, error, findings, from_onset, peer, serving, system};
use diagnosis::diagnose;
use diagnosis::observations::*;
use diagnosis::report::Section::{Now, WorthALook};
use diagnosis::report::{Confidence, Kind};
use std::sync::Arc;

/// A route with `count` requests in each step, of which `failed` fail from the onset.
fn route(service: &str, route: &str, count: f64, failed: f64) -> Requests {
    Requests { operation: route.into(), count: vec![count; STEPS], ..serving(service, failed, 0.05) }
}

#[test]
fn a_proxy_is_linked_to_the_service_that_has_its_routes_and_counts() {
    let incidents = |of_shop: [(&str, f64); 2], others: f64| {
        let mut requests = vec![
            route("nginx", "GET /api/cart", 40.0, 20.0),
            route("nginx", "GET /api/items/{id}", 20.0, 0.0),
        ];
        requests.push(route("nginx", "GET /wiki", others, 0.0));
        requests.extend(
            of_shop
                .iter()
                .zip([20.0, 0.0])
                .map(|((name, count), failed)| route("shop", name, *count, failed)),
        );
        let found = findings(&system(&["nginx", "shop"], requests, Vec::new()));
        Vec::from_iter(found.into_iter().map(|it| (it.service, it.affected)))
    };
    let linked = [("shop".to_owned(), vec!["nginx".to_owned()])];
    assert_eq!(incidents([("/cart", 40.0), ("/items/:id", 20.0)], 0.0), linked);
    assert_eq!(
        incidents([("/cart", 40.0), ("/items/:id", 20.0)], 50.0),
        linked,
        "only some routes lead there"
    );
    assert_eq!(incidents([("/pay", 40.0), ("/refund", 20.0)], 0.0).len(), 2, "other routes");
    assert_eq!(incidents([("/cart", 80.0), ("/items/:id", 40.0)], 0.0).len(), 2, "other counts");
}

#[test]
fn failures_that_the_service_behind_a_proxy_lacks_stay_with_the_proxy() {
    let requests = vec![serving("nginx", 20.0, 0.05), serving("shop", 0.0, 0.05)];
    assert_eq!(
        heads(&findings(&system(&["nginx", "shop"], requests, Vec::new()))),
        [("nginx", Kind::Errors, Now)]
    );
}

#[test]
fn an_effect_that_only_guesses_is_part_of_its_cause_and_does_not_weaken_it() {
    let requests = vec![serving("shop", 20.0, 0.05), serving("web", 10.0, 0.05)];
    let mut observations =
        system(&["shop", "web"], requests, vec![error("shop", "the coupon is unknown", None)]);
    let found = findings(&observations);
    assert_eq!(
        (found[0].confidence, &*found[0].headline),
        (Confidence::Strong, "Errors in shop: “the coupon is unknown”")
    );
    assert_eq!(
        (&found[1].part_of, &*found[1].headline),
        (&Some(found[0].id.clone()), "Errors in web, perhaps caused by shop")
    );
    assert!(found[0].affected.is_empty(), "a guess must not hold back the alerts of web");

    observations.messages.push(error("web", "the template is missing", None));
    let found = findings(&observations);
    assert_eq!(
        Vec::from_iter(found.iter().map(|it| (it.confidence, &it.part_of))),
        [(Confidence::Weak, &None); 2]
    );
}

/// `web` has a slow statement from the onset, which its database reports from `reported_from`. Another client is healthy.
fn slow_statement(reported_from: usize) -> Observations {
    let mut observations = querying(ONSET, 2_000);
    observations
        .spans
        .iter_mut()
        .filter(|span| span.peer.is_some())
        .for_each(|span| span.statement = Some("SELECT a FROM b".into()));
    trace(&mut observations, "stock", |_, _| vec![("SELECT stock", 20)]);
    let report = error("postgresql", "slow statement: SELECT a FROM b", None);
    let report = Message { level: Level::Warning, count: jump(0.0, reported_from, 4.0), ..report };
    Observations { spans: observations.spans, ..system(&[], Vec::new(), vec![report]) }
}

#[test]
fn the_reports_of_a_called_database_belong_to_the_finding_of_its_client() {
    let found = findings(&slow_statement(ONSET));
    assert_eq!(heads(&found), [("postgresql", Kind::Latency, Now)]);
    assert!(
        found[0].evidence.iter().any(|it| it.text.ends_with("to postgresql is “SELECT a FROM b”.")),
        "{found:?}"
    );
    assert_eq!(heads(&findings(&slow_statement(30)))[0], ("web", Kind::Latency, Now), "an older report");

    let mut released = slow_statement(ONSET);
    released.deployments.push(Deployment {
        service: "web".into(),
        version: "2".into(),
        at_ns: ONSET as i64 * STEP_NS,
        ..Deployment::default()
    });
    let found = findings(&released);
    assert_eq!((heads(&found), &*found[0].candidates[0]), (vec![("web", Kind::Latency, Now)], "postgresql"));
    assert!(
        found[0].evidence.iter().any(|it| it.text.starts_with("postgresql logged “slow statement")),
        "{found:?}"
    );
}

#[test]
fn a_call_without_a_parent_is_no_request() {
    let mut observations = querying(0, 20);
    let calls = Vec::from_iter(observations.spans.iter().filter(|span| span.peer.is_some()).cloned());
    observations.spans.extend(calls.into_iter().map(|call| Span {
        trace_id: call.trace_id + (1 << 64),
        parent_id: 0,
        ..call
    }));
    assert_eq!(diagnose(&observations).services[0].requests_per_second.recent, Some(4.0 / 15.0));
}

#[test]
fn an_error_that_only_repeats_the_status_is_no_fact() {
    let has_fact = |text: &str| {
        let mut observations = querying(0, 20);
        for span in observations
            .spans
            .iter_mut()
            .filter(|span| span.peer.is_none() && span.start_ns >= ONSET as i64 * STEP_NS)
        {
            (span.is_failed, span.error) = (true, Some(text.into()));
        }
        findings(&observations)[0].evidence.iter().any(|it| it.text.starts_with("The most frequent error"))
    };
    assert_eq!([has_fact("HTTP 500"), has_fact("no such coupon")], [false, true]);
}

#[test]
fn the_metrics_of_a_client_library_lead_to_the_slow_callee() {
    let cause = |server: &str, of_stock: f64| {
        let mut stock = serving("stock", 0.0, of_stock);
        stock.count = vec![20.0; STEPS];
        let mut observations = system(&[], vec![serving("shop", 0.0, 2.0), stock], Vec::new());
        observations.aggregates.as_mut().unwrap().calls.push(Calls {
            client: "shop".into(),
            server: server.into(),
            is_unanswered: true,
            is_partial: true,
            count: vec![20.0; STEPS],
            client_seconds: jump(1.0, ONSET, 79.0),
            ..Calls::default()
        });
        Vec::from_iter(findings(&observations).into_iter().map(|it| it.service))
    };
    assert_eq!(cause("api.bank.example", 0.05), ["api.bank.example"]);
    assert_eq!(cause("127.0.0.1:8080", 2.0), ["stock"], "the address of the service with the same counts");
}

#[test]
fn a_few_refused_connections_do_not_explain_many_other_errors() {
    let mut refused = error("web", "connection refused", peer("billing", 80, ""));
    refused.count = vec![0.0; STEPS];
    refused.count[ONSET] = 60.0;
    let messages = vec![refused, error("web", "the upstream answered with status 500", None)];
    assert_eq!(findings(&system(&["web"], vec![serving("web", 20.0, 0.05)], messages))[0].service, "web");
}

#[test]
fn a_zone_is_named_if_all_its_hosts_are_slow() {
    let cause = |slow_hosts: &[&str]| {
        let mut observations = nothing();
        let of_all = ["a1", "a2", "b1", "b2", "b3", "b4", "c1", "c2"].into_iter();
        for (service, host) in ["cart", "search", "users"]
            .into_iter()
            .flat_map(|one| of_all.clone().map(move |host| (one, host)))
        {
            let first = observations.spans.len();
            let ms = if slow_hosts.contains(&host) { 2_000 } else { 20 };
            trace(&mut observations, service, |step, _| {
                vec![("SELECT stock", if step < ONSET { 20 } else { ms })]
            });
            let attributes = vec![
                ("cloud.availability_zone".into(), host[..1].into()),
                ("k8s.node.name".into(), host.into()),
            ];
            let instance = format!("{service}-{host}").into();
            let source =
                Arc::new(Source { service: service.into(), instance, attributes, ..Source::default() });
            observations.spans[first..].iter_mut().for_each(|span| span.source = source.clone());
        }
        findings(&observations).remove(0).service
    };
    assert_eq!([cause(&["a1", "a2"]), cause(&["a1"])], ["a", "a1"]);
}

fn lines(service: &str, lines: Series) -> LogVolume {
    LogVolume { service: service.into(), lines, ..LogVolume::default() }
}

#[test]
fn a_job_that_has_finished_earlier_than_the_day_before_is_no_finding() {
    let grid = Grid { steps: 2 * STEPS, ..nothing().grid };
    let day = |first: usize, end: usize| {
        let of_job =
            Vec::from_iter((0..grid.steps).map(|step| 40.0 * f64::from((first..end).contains(&step))));
        Observations {
            grid,
            logs: vec![lines("shop", vec![40.0; grid.steps]), lines("export", of_job)],
            ..nothing()
        }
    };
    let sections = |first| {
        let earlier = Observations { has_only_volumes: true, ..day(first, grid.steps) };
        Vec::from_iter(after(earlier, day(0, 200)).iter().map(|it| it.section))
    };
    assert_eq!([sections(60), sections(0)], [vec![], vec![Now]]);
}

#[test]
fn a_service_that_goes_on_under_another_name_is_no_outage() {
    let section = |name: &str, rate: f64| {
        let today = Observations {
            logs: vec![lines("shop", vec![40.0; STEPS]), lines(name, vec![rate; STEPS])],
            ..nothing()
        };
        after(system(&["shop", "wiki"], Vec::new(), Vec::new()), today).remove(0).section
    };
    assert_eq!(
        [section("wiki-v2", 40.0), section("wiki-v2", 4.0), section("mail", 40.0)],
        [WorthALook, Now, Now]
    );

    let old = Requests { count: jump(40.0, ONSET, 0.0), ..serving("wiki", 0.0, 0.05) };
    let new = Requests { count: from_onset(40.0), ..serving("team-wiki", 0.0, 0.05) };
    let found = findings(&system(&["shop"], vec![old, new], Vec::new()));
    assert!(
        found.iter().all(|it| it.section == WorthALook)
            && found[0].summary.contains("team-wiki has taken over"),
        "{found:?}"
    );
}

#[test]
fn slight_slowness_does_not_join_two_incidents() {
    let mut observations = nothing();
    let ms = |step| match step {
        50..60 | 100.. => 3_000,
        60..100 => 45,
        _ => 20,
    };
    (0..2).for_each(|_| trace(&mut observations, "web", |step, _| vec![("SELECT stock", ms(step))]));
    let found = findings(&observations);
    assert_eq!((found[0].start_ms, found[0].occurrences), (100 * 15_000, 2), "{found:?}");
}

#[test]
fn a_service_that_passes_on_a_failed_answer_is_not_the_origin() {
    let messages =
        vec![error("web", "the call ended with status 500", None), error("bank", "read timed out", None)];
    let found = findings(&system(&["web", "bank"], vec![serving("web", 20.0, 0.05)], messages));
    assert_eq!(crate::truth::stated_cause(&found[0]), "bank");
}

#[test]
fn one_early_failure_does_not_make_an_outage_doubtful() {
    let mut shop = serving("shop", 20.0, 0.05);
    shop.failed[ONSET - 1] = 2.0;
    let found = findings(&system(&["shop"], vec![shop], Vec::new()));
    let clean = findings(&system(&["shop"], vec![serving("shop", 20.0, 0.05)], Vec::new()));
    assert!(found[0].score > 0.95 * clean[0].score, "{} and {}", found[0].score, clean[0].score);
}

#[test]
fn a_proxy_keeps_the_blame_for_its_own_limit_and_for_a_wrong_route() {
    let cause = |message: Message, of_items: f64| {
        let of_proxy =
            [route("nginx", "GET /cart", 40.0, 40.0), route("nginx", "GET /items", 40.0, of_items)];
        let passed = |sent: &Requests| Requests {
            count: sent.count.iter().zip(&sent.failed).map(|(all, failed)| all - failed).collect(),
            seconds: Vec::new(),
            ..route("shop", &sent.operation, 0.0, 0.0)
        };
        let requests = of_proxy.iter().map(passed).chain(of_proxy.clone()).collect();
        let found = findings(&system(&["nginx", "shop"], requests, vec![message]));
        Vec::from_iter(found.into_iter().filter(|it| it.section == Now).map(|it| it.service))
    };
    let refused = || error("nginx", "connection refused", peer("127.0.0.1", 8000, ""));
    assert_eq!(cause(error("nginx", "limiting requests in the zone one", None), 0.0), ["nginx"]);
    assert_eq!(cause(refused(), 0.0), ["nginx"]);
    assert_eq!(cause(refused(), 40.0), ["shop"], "all routes fail");
    assert_eq!(
        cause(error("cron", "late", None), 40.0).iter().find(|name| *name != "cron").unwrap(),
        "shop",
        "without an error log"
    );
}

/// The cause if the calls of `web` fail from the onset, and `change` is applied to them.
fn cause_of_failed_calls(change: impl Fn(&mut Span)) -> String {
    let mut observations = nothing();
    trace(&mut observations, "web", |_, _| vec![("stock", 3)]);
    let is_late = |span: &Span| span.start_ns >= ONSET as i64 * STEP_NS;
    observations.spans.retain(|span| !(is_late(span) && &*span.source.service == "stock"));
    for span in &mut observations.spans {
        span.is_failed = is_late(span);
        if span.kind == SpanKind::Client {
            span.peer = Some((PeerKind::Service, "10.0.0.1:80".into()));
            change(span);
        }
    }
    findings(&observations).remove(0).service
}

#[test]
fn a_client_is_blamed_for_a_new_address_that_never_answers() {
    let moved = |span: &mut Span| {
        span.peer = Some((PeerKind::Service, format!("10.0.0.{}:80", 1 + u8::from(span.is_failed)).into()))
    };
    assert_eq!([cause_of_failed_calls(moved), cause_of_failed_calls(|_| {})], ["web", "stock"]);
}

#[test]
fn a_client_is_blamed_for_calls_that_an_outside_host_rejects() {
    let cause = |is_rejected: bool| {
        let mut observations = querying(0, 20);
        for span in &mut observations.spans {
            span.is_failed = span.start_ns >= ONSET as i64 * STEP_NS;
            if span.peer.is_some() {
                (span.peer, span.is_rejected) =
                    (Some((PeerKind::Service, "api.bank.example".into())), is_rejected && span.is_failed);
            }
        }
        findings(&observations).remove(0).service
    };
    assert_eq!([cause(true), cause(false)], ["web", "api.bank.example"]);
}

#[test]
fn errors_of_a_moment_do_not_explain_a_long_slowness() {
    let mut refused = error("web", "connection refused", peer("billing", 80, ""));
    let mut cause = |end: usize| {
        refused.count = (0..STEPS).map(|step| 20.0 * f64::from((ONSET..end).contains(&step))).collect();
        findings(&system(&["web"], vec![serving("web", 0.0, 2.0)], vec![refused.clone()])).remove(0).service
    };
    assert_eq!([cause(ONSET + 1), cause(STEPS)], ["web", "billing"]);
}
