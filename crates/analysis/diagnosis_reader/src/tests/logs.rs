//! Messages, requests and instances from logs.

use super::*;
use diagnosis::observations::Requests;

const WEB: Pairs<'static> = &[("service_name", "web")];

impl World {
    /// Lines with a level, each at its second after [`START_NS`].
    async fn lines(&self, stream: Pairs<'_>, level: &str, lines: impl IntoIterator<Item = (i64, String)>) {
        let metadata = labels(&[("detected_level", level)]);
        let row = |(second, text): (i64, String)| {
            (START_NS + second * SECOND_NS, text.into_bytes(), metadata.clone())
        };
        self.append(Signal::Line, stream, lines.into_iter().map(row).collect()).await;
    }
}

fn access(path: &str, status: u16) -> String {
    format!(r#"192.0.2.1 - - [30/Dec/2026:21:00:00 +0000] "GET {path} HTTP/1.1" {status} 512"#)
}

/// A request in each minute from `start_second` on. Those of the last ten minutes fail.
fn failing_hour(start_second: i64) -> impl Iterator<Item = (i64, String)> {
    (0..60).map(move |minute| (start_second + minute * 60, access("/", if minute < 50 { 200 } else { 503 })))
}

fn totals(seen: &Observations) -> Vec<(&str, &str, f64, f64)> {
    fn total(one: &Requests) -> (&str, &str, f64, f64) {
        (&one.service, &one.operation, grid::total(&one.count).round(), grid::total(&one.failed).round())
    }
    seen.aggregates.iter().flat_map(|all| &all.requests).map(total).collect()
}

#[tokio::test]
async fn access_logs_give_requests_by_route_and_no_patterns() {
    let world = World::new();
    let line = |second: i64| match second % 4 {
        0 => (second, access(&format!("/scan/{}", "x".repeat(second as usize % 30)), 404)),
        1 => (second, access("/cart", 503)),
        _ => (second, access(&format!("/products/{second}"), 200)),
    };
    world.lines(WEB, "unknown", (0..200).map(line)).await;
    let seen = world.observe().await;
    let expected = [
        ("web", "GET /products/{id}", 100.0, 0.0),
        ("web", "GET /cart", 50.0, 50.0),
        ("web", "other operations", 50.0, 0.0),
    ];
    assert_eq!((totals(&seen), seen.messages.len(), seen.notes.len()), (expected.to_vec(), 0, 0));
}

#[tokio::test]
async fn a_request_with_the_level_of_its_status_is_no_error_line_and_no_message() {
    let world = World::new();
    // The first failures were stored by a release that gave them no level.
    for (level, status, seconds) in
        [("unknown", 503, 0..10), ("error", 503, 10..40), ("warn", 404, 40..60), ("info", 200, 60..100)]
    {
        world.lines(WEB, level, seconds.map(|second| (second, access("/", status)))).await;
    }
    world.lines(WEB, "error", [(20, "no disk".to_owned())]).await;
    let seen = world.observe().await;
    assert_eq!(totals(&seen), [("web", "GET /", 100.0, 40.0)]);
    assert_eq!(Vec::from_iter(seen.messages.iter().map(|one| one.text.as_str())), ["no disk"]);
    let volume = &seen.logs[0];
    assert_eq!((grid::total(&volume.errors), grid::total(&volume.failed_requests)), (31.0, 30.0));
}

#[tokio::test]
async fn an_access_log_with_only_failures_gives_requests() {
    let world = World::new();
    world.lines(WEB, "error", (0..30).map(|second| (second, access("/", 503)))).await;
    assert_eq!(totals(&world.observe().await), [("web", "GET /", 30.0, 30.0)]);
}

#[tokio::test]
async fn the_failed_requests_of_a_traced_service_are_no_error_lines_either() {
    let world = World::new();
    world.lines(WEB, "error", (0..30).map(|second| (second, access("/", 503)))).await;
    world.spans("web", [span(1, (1, 0), 2, START_NS)]).await;
    let seen = world.observe().await;
    assert_eq!(grid::total(&seen.logs[0].failed_requests), 30.0);
    assert!(seen.messages.iter().all(|one| one.level == Level::Info), "{:?}", seen.messages);
}

#[tokio::test]
async fn logs_give_no_requests_to_traced_services_or_to_those_that_log_only_failures() {
    let world = World::new();
    world.lines(WEB, "unknown", failing_hour(0)).await;
    world.spans("web", [span(1, (1, 0), 2, START_NS)]).await;
    let failure = |second| (second, r#"{"level":"error","msg":"failed","path":"/","status":500}"#.to_owned());
    world.lines(&[("service_name", "api")], "error", (0..50).map(failure)).await;
    assert_eq!(totals(&world.observe().await), []);
}

#[tokio::test]
async fn a_duration_without_a_unit_has_one_guess_and_a_note() {
    let world = World::new();
    let line = |second: i64| {
        (second, format!("method=GET status=200 duration={}", if second < 15 { 0.5 } else { 2.5 }))
    };
    world.lines(WEB, "info", (0..30).map(line)).await;
    let seen = world.observe().await;
    let requests = &seen.aggregates.as_ref().unwrap().requests[0];
    assert_eq!((&requests.seconds[..2], &requests.p95_seconds[..2]), (&[7.5, 37.5][..], &[0.5, 2.5][..]));
    assert!(seen.notes[0].contains("durations in the logs of web have no unit"), "{:?}", seen.notes);
}

#[tokio::test]
async fn a_proxy_calls_the_known_services_that_its_lines_name() {
    let world = World::new();
    for service in ["cart", "shop", "stock-api", "api"] {
        let stream = [("service_name", service), ("instance", &format!("{service}-host:80"))];
        world.lines(&stream, "info", [(0, "started".to_owned())]).await;
    }
    for (upstream, expected) in [
        ("shop-cart-80", Some("cart")),
        ("shop-stock-api-http", Some("stock-api")),
        ("outbound|80||cart.shop.svc.cluster.local", Some("cart")),
        ("cart@docker", Some("cart")),
        ("http://api-host:80", Some("api")),
        ("api.example.com:443", None),
        ("10.0.0.9:80", None),
    ] {
        let line = |second| (second, format!(r#"{{"path":"/","status":502,"upstream":"{upstream}"}}"#));
        let client = format!("proxy of {upstream}");
        world.lines(&[("service_name", &client)], "info", (0..5).map(line)).await;
        let calls = world.observe().await.aggregates.unwrap().calls;
        let call = calls.iter().find(|call| *call.client == *client);
        assert_eq!(call.map(|call| (&*call.server, call.failed[0])), expected.map(|server| (server, 5.0)));
    }
}

#[tokio::test]
async fn errors_are_grouped_as_on_the_errors_page_and_a_crash_is_one_at_any_level() {
    let world = World::new();
    let reasons = [
        "client closed connection",
        "unknown currency XAU",
        "pay answered with status 401",
        "pay answered with status 503",
    ];
    let lines = reasons.map(|reason| format!(r#"{{"msg":"request failed","error":"{reason}"}}"#));
    world.lines(WEB, "error", (0..).zip(lines.clone())).await;
    let crash = "INFO started\nTraceback (most recent call last):\n  File \"/app/main.py\", line 3, in <module>\nKeyError: 'port'";
    world.lines(WEB, "info", [(9, crash.to_owned())]).await;
    let messages = world.observe().await.messages;
    let fingerprints = lines
        .iter()
        .map(String::as_str)
        .chain([crash])
        .map(|line| exceptions::Exception::of_log(line, []).fingerprint());
    let found = messages.iter().map(|one| one.fingerprint);
    assert_eq!(std::collections::BTreeSet::from_iter(found), fingerprints.collect());
    let last = messages.last().unwrap();
    assert_eq!((last.level, last.is_crash, &*last.text), (Level::Error, true, "KeyError: 'port'"));
}

#[tokio::test]
async fn instances_have_their_place_lines_and_requests() {
    let world = World::new();
    world.lines(&[WEB[0], ("pod", "web-0"), ("node", "n1")], "info", failing_hour(0)).await;
    world.lines(&[WEB[0], ("pod", "web-1")], "error", [(0, "no disk".to_owned())]).await;
    world
        .lines(&[("service_name", "db"), ("host", "h1"), ("zone", "b")], "info", [(0, "up".to_owned())])
        .await;
    let pod = [("__name__", "kube_pod_info"), ("pod", "web-1"), ("node", "n2")];
    let node = [("__name__", "kube_node_labels"), ("node", "n2"), ("label_topology_kubernetes_io_zone", "a")];
    for series in [&pod[..], &node, &[("__name__", "up"), ("job", "cache"), ("instance", "h2:9121")]] {
        world.samples(series, 0..2, |_| 1.0).await;
    }
    let described = world.observe().await.instances.into_iter().map(|one| {
        let logs = one.logs.map(|logs| (grid::total(&logs.lines), grid::total(&logs.errors)));
        let failed = one.requests.map(|requests| grid::total(&requests.failed));
        format!("{}/{}/{}/{} {logs:?} {failed:?}", one.service, one.name, one.node, one.zone)
    });
    let expected = [
        "cache/h2:9121/h2/ None None",
        "db/h1/h1/b Some((1.0, 0.0)) None",
        "web/web-0/n1/ Some((60.0, 0.0)) Some(10.0)",
        "web/web-1/n2/a Some((1.0, 1.0)) None",
    ];
    assert_eq!(Vec::from_iter(described), expected);
}

#[tokio::test]
async fn the_day_before_has_logs_errors_and_requests() {
    let world = World::new();
    let start_second = 600 - DAY_NS / SECOND_NS;
    for second in [start_second, 0] {
        world.lines(WEB, "unknown", failing_hour(second)).await;
        world.lines(WEB, "error", [(second, format!("order {} was refused", second.abs()))]).await;
    }
    let seen = world.observe().await;
    let earlier = &seen.earlier[0];
    assert_eq!(
        (totals(earlier), grid::total(&earlier.logs[0].lines)),
        (vec![("web", "GET /", 60.0, 10.0)], 61.0)
    );
    assert_eq!(
        Vec::from_iter(earlier.messages.iter().map(|one| one.fingerprint)),
        [seen.messages[0].fingerprint]
    );
}

/// Observes 14,400 lines with times in whole seconds, of which one in 50 fails, and all from the 55th minute on. Among them is a crash.
async fn observe_busy_service(share: f64) -> Observations {
    let world = World::new();
    for (position, pod) in (0..).zip(["a", "b"]) {
        let line = |number: i64| {
            let is_failed = number >= 6_600
                || model::stream::fingerprint(&(2 * number + position).to_le_bytes()).is_multiple_of(50);
            (number / 2, format!(r#""GET /" {} {number}"#, if is_failed { 503 } else { 200 }))
        };
        world.lines(&[WEB[0], ("pod", pod)], "info", (0..7_200).map(line)).await;
    }
    let crash = "INFO started\npanic: no port\n\ngoroutine 1 [running]:\nmain.main()\n\t/app/main.go:7 +0x1d";
    world.lines(WEB, "info", [(3_301, crash.to_owned())]).await;
    let context = world.reader.context(world.request.range).unwrap();
    let inventory = Inventory::read(&context, &world.request).await.unwrap();
    let mut seen = observations(&context, &inventory, &world.request);
    let logs = crate::logs::read_within(&context, &inventory, share).await.unwrap();
    logs.add_to(&mut seen, Vec::new(), &context, &inventory).await.unwrap();
    Observations { notes: context.notes(), ..seen }
}

#[tokio::test]
async fn a_sample_shows_an_outage_and_a_crash_but_makes_no_bursts_of_rare_failures() {
    // With the lower share, the service has too many lines for its other messages, and is read only for requests.
    for (share, instances) in [(0.04, 2), (0.005, 0)] {
        let seen = observe_busy_service(share).await;
        let requests = &seen.aggregates.as_ref().unwrap().requests[0];
        assert!(requests.count.iter().all(|count| (55.0..62.0).contains(count)), "{:?}", requests.count);
        let fails = |line: &i64| model::stream::fingerprint(&line.to_le_bytes()).is_multiple_of(50);
        let exact = (0..220).map(|step| (60 * step..60 * step + 60).filter(fails).count() as f64);
        assert!(
            requests.failed[..220].iter().map(|failed| failed.round()).eq(exact),
            "{:?}",
            requests.failed
        );
        assert!(requests.failed[220..].iter().all(|failed| *failed > 55.0), "{:?}", requests.failed);
        assert_eq!(seen.instances.iter().filter(|one| one.requests.is_some()).count(), instances);
        let crashes = seen.messages.iter().filter(|one| one.is_crash).map(|one| grid::total(&one.count));
        assert_eq!(Vec::from_iter(crashes), [1.0]);
        assert!(seen.notes.concat().contains("requests in the logs of web were estimated from a sample"));
    }
    let seen = observe_busy_service(0.000_5).await;
    assert!(
        seen.aggregates.is_none() && seen.notes.concat().contains("logs of web were not counted"),
        "{:?}",
        seen.notes
    );
}

#[test]
fn damaged_lines_give_valid_queries() {
    let texts = [
        include_str!("../../../../core/logline/src/line/requests.txt"),
        include_str!("../logs/meaning/lines.txt"),
    ];
    let insertions: [&[u8]; 8] = [b"\"", b"`", b"\\", b"\xff", "é".as_bytes(), b"=", b"\n", b"{{"];
    for line in texts.into_iter().flat_map(str::lines).filter(|line| line.len() > 50) {
        let line = line.replace("STATUS", "503").into_bytes();
        for (position, insertion) in (0..line.len()).step_by(13).zip(insertions.into_iter().cycle()) {
            let damaged = [&line[..position], insertion, &line[position..]].concat();
            for query in queries_of_line(&damaged, model::LabelsRef::EMPTY) {
                assert!(logql_syntax::parse(&query).is_ok(), "{query}");
            }
        }
    }
}

#[tokio::test]
async fn a_statement_is_one_message_whatever_separators_its_values_have() {
    let world = World::new();
    let dates = ["2026-12-30", "2026-12-30 21:00:00", "30 / 12 / 2026"];
    let line = |(minute, date): (i64, &&str)| (minute * 60, format!("seat booked for {date}"));
    world.lines(WEB, "info", (0..60).zip(dates.iter().cycle()).map(line)).await;
    let counts = Vec::from_iter(world.observe().await.messages.iter().map(|one| grid::total(&one.count)));
    assert_eq!(counts, [60.0]);
}
