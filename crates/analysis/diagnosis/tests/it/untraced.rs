//! The rules for systems without traces, each with the smallest observations that show it and with a near miss.

use crate::rules::{STEP_NS, STEPS, after, heads, jump, nothing};
use diagnosis::observations::*;
use diagnosis::report::Section::{Earlier, Now, WorthALook};
use diagnosis::report::{Basis, Confidence, Kind, Language, Query};
use diagnosis::{Finding, diagnose};

/// The step at which faults begin, eight minutes before the end.
pub const ONSET: usize = STEPS - 32;

pub fn from_onset(value: f64) -> Series {
    jump(0.0, ONSET, value)
}

/// 40 requests in each step, with the failures and the mean duration after the onset.
pub fn serving(service: &str, failed: f64, seconds: f64) -> Requests {
    Requests {
        service: service.into(),
        count: vec![40.0; STEPS],
        failed: from_onset(failed),
        seconds: jump(40.0 * 0.05, ONSET, 40.0 * seconds),
        queries: Queries {
            failures: Some(Query { language: Language::Logql, text: format!("failures of {service}") }),
            ..Queries::default()
        },
        ..Requests::default()
    }
}

pub fn error(service: &str, text: &str, dependency: Option<Dependency>) -> Message {
    Message {
        service: service.into(),
        text: text.into(),
        count: from_onset(20.0),
        dependency,
        ..Message::default()
    }
}

pub fn peer(host: &str, port: u16, product: &str) -> Option<Dependency> {
    let kind = if product.is_empty() { PeerKind::Service } else { PeerKind::Database };
    Some(Dependency::Peer { kind, host: host.into(), port: Some(port), product: product.into() })
}

fn measure(kind: MeasureKind, title: &str, service: &str, values: Series) -> Measure {
    Measure { kind, title: title.into(), service: service.into(), values, ..Measure::default() }
}

fn host_cpu(host: &str, values: Series) -> Measure {
    Measure { instance: host.into(), is_of_host: true, ..measure(MeasureKind::Saturation, "CPU", "", values) }
}

/// Observations in which the services `logging` write 40 lines in each step.
pub fn system(logging: &[&str], requests: Vec<Requests>, messages: Vec<Message>) -> Observations {
    let steady =
        |name: &&str| LogVolume { service: (*name).into(), lines: vec![40.0; STEPS], ..LogVolume::default() };
    let of_message = |one: &Message| LogVolume {
        service: one.service.clone(),
        lines: one.count.clone(),
        errors: if one.level == Level::Error { one.count.clone() } else { Vec::new() },
        ..LogVolume::default()
    };
    Observations {
        logs: logging.iter().map(steady).chain(messages.iter().map(of_message)).collect(),
        aggregates: (!requests.is_empty()).then_some(Aggregates { requests, calls: Vec::new() }),
        messages,
        ..nothing()
    }
}

pub fn findings(observations: &Observations) -> Vec<Finding> {
    diagnose(observations).findings
}

#[test]
fn silence_counts_as_no_errors_unless_the_service_is_new() {
    let messages = vec![error("backup", "the volume is read-only", None)];
    let mut observations = system(&["shop"], Vec::new(), messages);
    assert_eq!(heads(&findings(&observations)), [("backup", Kind::NewErrors, Now)]);
    observations.logs.push(LogVolume {
        service: "backup".into(),
        lines: from_onset(200.0),
        ..LogVolume::default()
    });
    assert!(findings(&observations).is_empty());
}

#[test]
fn one_restart_does_not_name_a_problem_that_lasts() {
    let mut observations = system(&["shop"], vec![serving("shop", 20.0, 0.05)], Vec::new());
    let mut restarts = vec![0.0; STEPS];
    restarts[ONSET] = 1.0;
    observations.measures.push(measure(MeasureKind::Restarts, "restarts", "shop", restarts));
    assert_eq!(heads(&findings(&observations)), [("shop", Kind::Errors, Now)]);
}

#[test]
fn a_target_that_nobody_needs_does_not_explain_the_errors_of_others() {
    let messages = vec![error("cart", "unknown currency XAU", None)];
    let mut observations = system(&["cart"], vec![serving("cart", 20.0, 0.05)], messages);
    observations.measures.push(measure(MeasureKind::Up, "up", "wiki", jump(1.0, ONSET, 0.0)));
    assert_eq!(
        heads(&findings(&observations)),
        [("cart", Kind::Errors, Now), ("wiki", Kind::Unreachable, Now)]
    );
}

#[test]
fn errors_lead_from_a_proxy_through_the_application_to_its_database() {
    let messages = vec![
        error("nginx", "upstream prematurely closed connection", peer("127.0.0.1", 8000, "")),
        error("shop", "connection refused", peer("127.0.0.1", 5432, "postgresql")),
    ];
    let mut observations = system(&["nginx", "shop"], vec![serving("nginx", 20.0, 0.05)], messages);
    let found = findings(&observations);
    assert_eq!(heads(&found), [("postgresql", Kind::Unreachable, Now)]);
    assert!(found[0].summary.starts_with("nginx failed in 50%"), "{found:?}");
    assert!(
        found[0]
            .cause
            .sign
            .as_ref()
            .unwrap()
            .starts_with("Calls from shop to postgresql failed: shop logged"),
        "{found:?}"
    );
    assert!(
        found[0].evidence.iter().any(|it| it.query.as_ref().is_some_and(|it| it.text == "failures of nginx"))
    );

    let down = measure(MeasureKind::Availability, "availability", "main", jump(1.0, ONSET, 0.0));
    observations.measures.push(Measure { product: "postgresql".into(), ..down });
    let found = findings(&observations);
    assert_eq!(heads(&found), [("main", Kind::Unreachable, Now)]);
    assert_eq!(found[0].affected.len(), 2);
}

#[test]
fn a_deployed_client_is_blamed_if_no_other_complains() {
    let refused = |service| error(service, "connection refused", peer("billing", 80, ""));
    let cause = |messages| {
        let deployment =
            Deployment { service: "shop".into(), at_ns: ONSET as i64 * STEP_NS, ..Deployment::default() };
        let observations = system(&["shop", "web", "billing"], Vec::new(), messages);
        findings(&Observations { deployments: vec![deployment], ..observations }).remove(0).service
    };
    assert_eq!(cause(vec![refused("shop")]), "shop");
    assert_eq!(cause(vec![refused("shop"), refused("web")]), "billing");
}

#[test]
fn several_unresolved_names_mean_that_dns_fails() {
    let cause = |names: [&str; 2]| {
        let unknown = |(service, name): (&str, &str)| {
            error(service, "no such host", Some(Dependency::Dns(name.into())))
        };
        let messages = ["shop", "web"].into_iter().zip(names).map(unknown).collect();
        let found = findings(&system(&["shop", "web"], Vec::new(), messages));
        found.into_iter().map(|it| it.service).collect::<Vec<_>>()
    };
    assert_eq!(cause(["billing", "stock"]), ["DNS"]);
    assert_eq!(cause(["billing", "billing"]), ["billing"]);
}

#[test]
fn slow_statements_are_a_weak_guess_for_slowness_that_began_with_them() {
    let cause = |onset| {
        let slow = error("postgres", "duration: 900 ms statement: SELECT 1", None);
        let slow = Message { level: Level::Warning, count: jump(0.0, onset, 20.0), ..slow };
        let requests = vec![serving("nginx", 0.0, 1.0), serving("shop", 0.0, 1.0)];
        let found = findings(&system(&["nginx", "shop"], requests, vec![slow])).remove(0);
        assert_eq!((found.confidence, &found.affected[..]), (Confidence::Weak, &["nginx".to_owned()][..]));
        (crate::truth::stated_cause(&found).clone(), found.kind, found.section)
    };
    assert_eq!(cause(ONSET), ("postgres".into(), Kind::Latency, Now));
    assert_eq!(cause(ONSET - 50), ("shop".into(), Kind::Latency, Now));
}

#[test]
fn problems_that_begin_together_become_one_only_if_they_are_alike() {
    let count = |fingerprints: [u64; 2]| {
        let own = |(service, fingerprint)| Message {
            fingerprint,
            ..error(service, "the licence has expired", None)
        };
        let messages = ["shop", "web"].into_iter().zip(fingerprints).map(own).collect();
        findings(&system(&["shop", "web"], Vec::new(), messages)).len()
    };
    assert_eq!([count([7, 7]), count([7, 8])], [1, 2]);
    let unlike = system(&[], vec![serving("web", 40.0, 0.05), serving("api", 0.0, 2.0)], Vec::new());
    assert_eq!(findings(&unlike).len(), 2);
}

#[test]
fn a_host_is_blamed_if_several_services_are_slow_only_there() {
    let cause = |slow: &[&str]| {
        let mut observations = nothing();
        let mut requests = Vec::new();
        for service in ["cart", "search", "users"] {
            let seconds = if slow.contains(&service) { 1.0 } else { 0.05 };
            for (node, seconds) in [("node-1", 0.05), ("node-2", seconds)] {
                requests.push(serving(service, 0.0, seconds));
                let name = format!("{service}-{node}").into();
                let requests = requests.last().cloned();
                observations.instances.push(Instance {
                    service: service.into(),
                    name,
                    node: node.into(),
                    requests,
                    ..Instance::default()
                });
            }
        }
        observations.aggregates = Some(Aggregates { requests, calls: Vec::new() });
        findings(&observations).into_iter().map(|it| it.service).collect::<Vec<_>>()
    };
    assert_eq!(cause(&["cart", "users"]), ["node-2"]);
    assert_eq!(cause(&["cart"]), ["cart"]);
}

#[test]
fn an_old_failure_in_a_corner_is_no_incident() {
    let broken = |count| Requests {
        service: "thumbnails".into(),
        count: vec![count; STEPS],
        failed: vec![count; STEPS],
        ..Requests::default()
    };
    let today = |count| system(&[], vec![broken(count), serving("checkout", 2.0, 0.05)], Vec::new());
    let checkout = ("checkout", Kind::Errors, Now);
    assert_eq!(heads(&findings(&today(0.5))), [checkout, ("thumbnails", Kind::Errors, WorthALook)]);
    assert_eq!(heads(&findings(&today(5.0))), [checkout, ("thumbnails", Kind::Errors, Now)]);
    assert_eq!(after(system(&[], vec![broken(5.0)], Vec::new()), today(5.0))[1].section, WorthALook);
    assert_eq!(after(system(&[], vec![broken(30.0)], Vec::new()), today(30.0))[1].section, Now);
}

#[test]
fn a_nightly_job_is_no_incident() {
    let busy = |from| Observations { measures: vec![host_cpu("batch-1", jump(0.2, from, 1.0))], ..nothing() };
    assert_eq!(after(busy(STEPS), busy(65))[0].section, Now);
    assert_eq!(after(busy(45), busy(65))[0].section, WorthALook);
}

#[test]
fn client_errors_are_an_incident_only_if_they_replace_good_requests() {
    let incidents = |requests: f64| {
        let missing = Message { is_client_error: true, ..error("nginx", "open() failed", None) };
        let requests =
            Requests { service: "nginx".into(), count: jump(40.0, ONSET, requests), ..Requests::default() };
        findings(&system(&["nginx"], vec![requests], vec![missing]))
            .iter()
            .filter(|it| it.section == Now)
            .count()
    };
    assert_eq!([incidents(60.0), incidents(40.0)], [0, 1]);
}

#[test]
fn one_crash_is_an_incident() {
    let crashed = |step: usize| {
        let count = (0..STEPS).map(|other| f64::from(other == step)).collect();
        let crash =
            Message { is_crash: true, level: Level::Info, count, ..error("shop", "panic: nil map", None) };
        findings(&system(&["shop"], Vec::new(), vec![crash]))
    };
    assert_eq!(heads(&crashed(STEPS - 5)), [("shop", Kind::Restarts, Now)]);
    assert_eq!(heads(&crashed(60)), [("shop", Kind::Restarts, Earlier)]);
}

#[test]
fn states_and_rare_events_are_incidents_if_they_are_new_and_last() {
    let sections = |kind, values| {
        let up = measure(MeasureKind::Up, "up", "shop", vec![1.0; STEPS]);
        let measures = vec![up, measure(kind, "things", "shop", values)];
        findings(&Observations { measures, ..nothing() }).iter().map(|it| it.section).collect::<Vec<_>>()
    };
    assert_eq!(sections(MeasureKind::Availability, jump(1.0, ONSET, 0.0)), [Now]);
    assert_eq!(sections(MeasureKind::Availability, vec![0.0; STEPS]), [WorthALook]);
    assert_eq!(sections(MeasureKind::Faults, jump(f64::NAN, ONSET, 1.0)), [Now]);
    assert_eq!(sections(MeasureKind::Faults, jump(0.0, STEPS - 12, 1.0)), [WorthALook]);
    assert_eq!(sections(MeasureKind::Faults, vec![2.0; STEPS]), [WorthALook]);
    assert_eq!(sections(MeasureKind::Errors, from_onset(3.0)), [Now]);
    assert_eq!(sections(MeasureKind::Errors, vec![3.0; STEPS]), []);
}

#[test]
fn the_service_graph_is_followed_without_any_span() {
    let Requests { count, failed, seconds, .. } = serving("stock", 20.0, 0.05);
    let client_seconds = seconds.clone();
    let server_seconds = seconds;
    let calls = Calls {
        client: "web".into(),
        server: "stock".into(),
        count,
        failed,
        client_seconds,
        server_seconds,
        ..Calls::default()
    };
    let requests = vec![serving("web", 20.0, 0.05), serving("stock", 20.0, 0.05)];
    let aggregates = Some(Aggregates { requests, calls: vec![calls] });
    assert_eq!(heads(&findings(&Observations { aggregates, ..nothing() })), [("stock", Kind::Errors, Now)]);
}

#[test]
fn a_proxy_that_was_just_reloaded_is_blamed_for_its_refused_connections() {
    let cause = |step: usize| {
        let refused =
            error("front", "connect() failed while connecting to upstream", peer("127.0.0.1", 8001, ""));
        let count = (0..STEPS).map(|other| f64::from(other == step)).collect();
        let reload = Message { level: Level::Info, count, ..error("front", "signal process started", None) };
        findings(&system(&["front", "shop"], vec![serving("front", 40.0, 0.05)], vec![refused, reload]))
            .remove(0)
            .service
    };
    assert_eq!([cause(ONSET), cause(10)], ["front", "shop"]);
}

#[test]
fn far_fewer_lines_are_worth_a_look_where_requests_are_not_counted() {
    let found = |after| {
        let volume =
            LogVolume { service: "worker".into(), lines: jump(40.0, ONSET, after), ..LogVolume::default() };
        findings(&Observations { logs: vec![volume], ..nothing() })
    };
    assert_eq!(heads(&found(8.0)), [("worker", Kind::TrafficDrop, WorthALook)]);
    assert!(found(30.0).is_empty());
}

/// The CPU usage and the scrapes of a host whose node exporter ends at the step `end`.
fn lost_exporter(end: usize) -> Vec<Measure> {
    let up = measure(MeasureKind::Up, "up", "node", jump(1.0, end, 0.0));
    vec![host_cpu("node-1", jump(0.3, end, f64::NAN)), Measure { instance: "node-1:9100".into(), ..up }]
}

#[test]
fn a_later_outage_does_not_explain_failures_that_paused_and_went_on() {
    let causes = |outage: usize| {
        let mut locked = error("payment", "unable to open the database file", None);
        locked.count[ONSET + 9..ONSET + 12].fill(0.0);
        let observations = system(&["payment"], vec![serving("payment", 20.0, 0.05)], vec![locked]);
        let on = |node: &str| Instance {
            service: "payment".into(),
            name: node.into(),
            node: node.into(),
            ..Instance::default()
        };
        let instances = vec![on("node-1"), on("node-2")];
        let found = findings(&Observations { measures: lost_exporter(outage), instances, ..observations });
        found.into_iter().map(|it| (it.service, it.start_ms / 15_000)).collect::<Vec<_>>()
    };
    assert_eq!(causes(ONSET), [("node-1".into(), ONSET as i64)]);
    for outage in [ONSET + 8, ONSET + 12] {
        assert_eq!(causes(outage), [("payment".into(), ONSET as i64), ("node-1".into(), outage as i64)]);
    }
}

#[test]
fn a_host_whose_services_still_work_is_not_down() {
    let cause = |requests_after: f64| {
        let count = jump(40.0, ONSET, requests_after);
        let requests =
            vec![Requests { count, ..serving("shop", 0.0, 0.05) }, serving("elsewhere", 0.0, 0.05)];
        let shop = Instance {
            service: "shop".into(),
            name: "shop-1".into(),
            node: "node-1".into(),
            ..Instance::default()
        };
        let observations = system(&[], requests, Vec::new());
        let found =
            findings(&Observations { measures: lost_exporter(ONSET), instances: vec![shop], ..observations });
        found.into_iter().map(|it| it.service).find(|name| name.starts_with("node"))
    };
    assert_eq!([cause(0.0), cause(40.0)], [Some("node-1".into()), Some("node".into())]);
}

#[test]
fn the_first_failures_of_an_outage_are_not_called_usual() {
    let texts = |failed_long_before: f64| {
        let mut requests = serving("shop", 28.0, 0.05);
        let mut locked = error("shop", "the table is locked", None);
        for counts in [&mut requests.failed, &mut locked.count] {
            (counts[20], counts[ONSET - 1]) = (failed_long_before, 2.0);
        }
        let evidence = findings(&system(&["shop"], vec![requests], vec![locked])).remove(0).evidence;
        evidence.into_iter().map(|it| it.text).collect::<Vec<_>>().join(" ")
    };
    let new = texts(0.0);
    let known = texts(2.0);
    assert!(new.contains("up from none") && new.contains("which is new"), "{new}");
    assert!(known.contains("up from 0.1") && known.contains("would be usual"), "{known}");
}

#[test]
fn an_error_that_comes_back_is_not_new() {
    let mut locked = error("shop", "the table is locked", None);
    locked.count[30..40].fill(20.0);
    let summary = findings(&system(&["shop"], Vec::new(), vec![locked])).remove(0).summary;
    assert!(summary.contains("in the last 8 minutes, as in an earlier burst"), "{summary}");
}

#[test]
fn failures_after_a_short_healthy_start_are_not_as_old_as_the_data() {
    let finding = |healthy_steps: usize| {
        let count = jump(0.0, ONSET - healthy_steps, 40.0);
        findings(&system(&[], vec![Requests { count, ..serving("shop", 28.0, 0.05) }], Vec::new())).remove(0)
    };
    let new = finding(5);
    let old = finding(0);
    assert!(new.summary.ends_with("up from none."), "{}", new.summary);
    assert_eq!((new.start_ms, new.section), (ONSET as i64 * 15_000, Now));
    assert!(old.summary.ends_with("for as long as there is data."), "{}", old.summary);
}

#[test]
fn a_problem_has_happened_twice_only_if_it_was_the_same() {
    let summary = |fails_twice: bool| {
        let mut requests = serving("shop", 28.0, 0.05);
        let mut up = jump(1.0, ONSET, 0.0);
        requests.failed[ONSET - 13..ONSET - 4].fill(28.0 * f64::from(fails_twice));
        up[ONSET - 13..ONSET - 4].fill(0.0);
        let measures = vec![measure(MeasureKind::Up, "up", "shop", up)];
        findings(&Observations { measures, ..system(&[], vec![requests], Vec::new()) }).remove(0).summary
    };
    let once = summary(false);
    let twice = summary(true);
    assert!(once.contains("failed in") && once.contains("shop had problems 2 times"), "{once}");
    assert!(twice.contains("failed in") && twice.contains("it happened 2 times"), "{twice}");
}

#[test]
fn the_summary_has_the_harm_and_the_evidence_only_related_deployments() {
    let mut observations = system(
        &["shop", "stock"],
        vec![serving("shop", 20.0, 0.05)],
        vec![error("shop", "connection refused", peer("billing", 80, ""))],
    );
    let at_ns = ONSET as i64 * STEP_NS;
    for service in ["stock", "billing"] {
        let deployment =
            Deployment { service: service.into(), version: "2".into(), at_ns, ..Deployment::default() };
        observations.deployments.push(deployment);
    }
    let Finding { summary, cause, evidence, .. } = findings(&observations).remove(0);
    assert!(summary.starts_with("shop failed in 50% of its requests"), "{summary}");
    assert_eq!((cause.basis, &*evidence[1].text), (Basis::Named, "Errors name billing as the cause."));
    let deployed = evidence.iter().filter(|it| it.text.contains("deploy")).map(|it| &*it.text);
    assert_eq!(Vec::from_iter(deployed), ["Version 2 of billing was deployed."]);
}

#[test]
fn states_and_resources_are_incidents_only_where_no_requests_show_that_all_is_well() {
    for (kind, values) in
        [(MeasureKind::Faults, jump(0.0, 60, 2.0)), (MeasureKind::CpuCores, jump(0.2, 60, 3.0))]
    {
        let section = |requests| {
            let measures = vec![measure(kind, "things", "shop", values.clone())];
            findings(&Observations { measures, ..system(&["shop"], requests, Vec::new()) })[0].section
        };
        assert_eq!([section(Vec::new()), section(vec![serving("shop", 0.0, 0.05)])], [Now, WorthALook]);
    }
}

#[test]
fn a_new_pattern_is_an_incident_only_if_it_displaces_the_usual_lines() {
    let count = |usual: f64| {
        let info = |text, count| Message { level: Level::Info, count, ..error("worker", text, None) };
        let messages = vec![info("done", jump(20.0, ONSET, usual)), info("no room", from_onset(20.0))];
        findings(&system(&[], Vec::new(), messages)).iter().filter(|it| it.section == Now).count()
    };
    assert_eq!([count(0.0), count(20.0)], [1, 0]);
}

#[test]
fn a_latency_that_climbs_is_an_incident_once_it_has_multiplied() {
    let incidents = |last_seconds: f64| {
        let mean = |step| 0.05 + (last_seconds - 0.05) * step as f64 / STEPS as f64;
        let seconds = (0..STEPS).map(|step| 40.0 * mean(step)).collect();
        let requests = vec![Requests { seconds, ..serving("shop", 0.0, 0.05) }];
        findings(&system(&[], requests, Vec::new())).iter().filter(|it| it.section == Now).count()
    };
    assert_eq!([0.07, 1.0, 3.0, 30.0].map(incidents), [0, 1, 1, 1]);
}

#[test]
fn a_busy_service_does_not_hide_the_slowness_of_a_quiet_one() {
    let quiet =
        Requests { count: vec![1.0; STEPS], seconds: jump(0.05, ONSET, 5.0), ..serving("pay", 0.0, 0.0) };
    let busy = Requests { count: vec![4000.0; STEPS], ..serving("shop", 0.0, 0.05) };
    assert_eq!(heads(&findings(&system(&[], vec![quiet, busy], Vec::new()))), [("pay", Kind::Latency, Now)]);
}

#[test]
fn full_memory_is_an_incident_only_while_it_is_running_out() {
    let section = |service, steps_to_fill: f64| {
        let values = (0..STEPS).map(|step| 0.5 + 0.48 * (step as f64 / steps_to_fill).min(1.0)).collect();
        let measures = vec![measure(MeasureKind::Saturation, "memory", service, values)];
        findings(&Observations { measures, ..system(&[], vec![serving("shop", 0.0, 0.05)], Vec::new()) })[0]
            .section
    };
    assert_eq!(
        [section("shop", 120.0), section("shop", 80.0), section("redis", 120.0)],
        [Now, WorthALook, WorthALook]
    );
}

#[test]
fn errors_that_come_with_the_requests_of_a_scanner_are_no_incident() {
    let incidents = |strays: f64| {
        let requests = Requests {
            count: jump(40.0, ONSET, 40.0 + strays),
            rejected: from_onset(strays),
            ..serving("shop", 0.0, 0.05)
        };
        let observations = system(&["shop"], vec![requests], vec![error("shop", "no handler", None)]);
        findings(&observations).iter().filter(|it| it.section == Now).count()
    };
    assert_eq!([incidents(20.0), incidents(0.0)], [0, 1]);
}

#[test]
fn the_writer_of_an_error_is_named_outside_the_quote() {
    for is_crash in [false, true] {
        let message = Message { writer: Some("h7".into()), is_crash, ..error("worker", "disk failed", None) };
        let summary = findings(&system(&["worker"], Vec::new(), vec![message])).remove(0).summary;
        assert!(summary.contains("“disk failed”") && summary.ends_with("mainly from h7."), "{summary}");
    }
}

#[test]
fn the_id_under_which_a_mark_is_stored_stays_the_same() {
    let messages = vec![error("api (shop)", "disk failed", None)];
    assert_eq!(
        findings(&system(&["api (shop)"], Vec::new(), messages))[0].id,
        "newerrors-apishop-12e949e0314b6e26"
    );
}

#[test]
fn the_finding_of_a_silent_service_says_what_to_do_if_it_was_removed() {
    let day = |logging: &[&str]| system(logging, Vec::new(), Vec::new());
    let found = after(day(&["shop", "wiki"]), day(&["shop"]));
    assert!(found[0].cause.text.contains("If wiki was removed or renamed, mark"), "{found:?}");
}

/// Half of the requests of `shop` fail from the onset, and so do its calls to `server`, which it makes from the step `since`.
fn calling(server: &str, since: usize, messages: Vec<Message>) -> Observations {
    let mut observations = system(&["shop"], Vec::new(), messages);
    let requests = vec![Requests { queries: Queries::default(), ..serving("shop", 20.0, 0.05) }];
    let calls = vec![Calls {
        client: "shop".into(),
        server: server.into(),
        is_unanswered: true,
        count: jump(0.0, since, 20.0),
        failed: from_onset(20.0),
        ..Calls::default()
    }];
    observations.aggregates = Some(Aggregates { requests, calls });
    observations
}

#[test]
fn a_client_is_blamed_for_calling_a_peer_that_has_never_answered() {
    let found = findings(&calling("orders", ONSET, Vec::new()));
    assert_eq!(heads(&found), [("shop", Kind::Errors, Now)]);
    assert_eq!(found[0].candidates, ["orders"]);
    assert_eq!(heads(&findings(&calling("orders", 0, Vec::new()))), [("orders", Kind::Errors, Now)]);
}

#[test]
fn errors_that_name_a_new_address_do_not_move_the_blame_from_its_client() {
    let cause = |since| {
        let refused = error("shop", "connection refused", peer("127.0.0.1", 81, ""));
        findings(&calling("127.0.0.1:81", since, vec![refused])).remove(0).service
    };
    assert_eq!([cause(ONSET), cause(0)], ["shop", "127.0.0.1:81"]);
}

#[test]
fn a_client_that_runs_out_of_memory_is_blamed_but_one_that_only_restarts_is_not() {
    let cause = |kind| {
        let refused = error("shop", "connection refused", peer("billing", 80, ""));
        let mut observations = system(&["shop", "billing"], Vec::new(), vec![refused]);
        let ends = (0..STEPS).map(|step| f64::from(step >= ONSET && step % 4 == 0)).collect();
        observations.measures.push(measure(kind, "ends", "shop", ends));
        findings(&observations).remove(0).service
    };
    assert_eq!([cause(MeasureKind::OomKills), cause(MeasureKind::Restarts)], ["shop", "billing"]);
}

#[test]
fn a_service_without_requests_is_unreachable_if_calls_to_it_are_lost() {
    let kind = |lost| {
        let mut observations = calling("stock", 0, Vec::new());
        let Aggregates { requests, calls } = observations.aggregates.as_mut().unwrap();
        requests[0].failed.clear();
        requests.push(Requests {
            service: "stock".into(),
            count: jump(20.0, ONSET, 0.0),
            ..Requests::default()
        });
        // A steady share of failures is no symptom itself, so only the missing requests lead to the verdict.
        calls[0].failed = vec![lost; STEPS];
        findings(&observations).into_iter().find(|it| it.service == "stock").map(|it| it.kind)
    };
    assert_eq!([kind(3.0), kind(0.0)], [Some(Kind::Unreachable), Some(Kind::Silence)]);
}

#[test]
fn the_recent_rate_of_a_service_does_not_depend_on_when_it_started() {
    let recent_rate = |count: Series| {
        let new = Requests { service: "new".into(), count, ..Requests::default() };
        let report = diagnose(&system(&[], vec![new, serving("old", 0.0, 0.05)], Vec::new()));
        report.services[0].requests_per_second.recent.unwrap()
    };
    for start in 0..STEPS - 1 {
        for share_of_first_step in [0.1, 0.5, 1.0] {
            let mut count = jump(0.0, start, 30.0);
            count[start] *= share_of_first_step;
            assert_eq!(recent_rate(count), 2.0, "started in the step {start}");
        }
    }
    assert_eq!(recent_rate(jump(0.0, STEPS - 2, 3.0)), 0.02, "a rarely used service has not just started");
}
