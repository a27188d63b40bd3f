//! The answers about the recording of real programs in `tests/shop` equal the ledger that these programs kept.

use crate::diagnosis::queries::check_facts;
use crate::harness::Server;
use crate::harness::shop::{Entry, Fact, FactKind, OtlpTarget, Shop};
use base::unit::{MINUTE_NS, SECOND_NS};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

/// The name of a difference that the product still has, and its cause. A test also fails if such a difference has gone.
type KnownDifference = (&'static str, &'static str);

const KNOWN_DIFFERENCES: &[KnownDifference] = &[];

/// A process that crashes has not sent the spans and metrics of its last interval of export.
const UNSENT_SPANS_MS: i64 = 6000;
const UNSENT_METRICS_MS: i64 = 16_000;

/// The counter of requests that the SDK of each service has.
const REQUEST_COUNTERS: [(&str, &str); 4] = [
    ("web", "http_server_request_duration_seconds_count"),
    ("catalog", "http_server_request_duration_seconds_count"),
    ("orders", "http_server_duration_milliseconds_count"),
    ("payments", "http_server_request_duration_seconds_count"),
];

/// The details of each difference between an answer and the ledger, by its name.
#[derive(Default)]
struct Differences(BTreeMap<String, String>);

impl Differences {
    fn expect_none<T: Debug>(&mut self, name: String, found: &[T]) {
        if !found.is_empty() {
            self.0.insert(name, format!("{}, such as {:#?}", found.len(), &found[..found.len().min(3)]));
        }
    }

    fn expect_count(&mut self, name: String, found: usize, expected: std::ops::RangeInclusive<usize>) {
        if !expected.contains(&found) {
            self.0.insert(name, format!("{found} instead of {expected:?}"));
        }
    }
}

#[tokio::test]
async fn the_answers_equal_the_ledger() {
    compare(OtlpTarget::Agent, KNOWN_DIFFERENCES).await;
}

#[tokio::test]
async fn the_answers_equal_the_ledger_if_otlp_goes_directly_to_the_server() {
    compare(OtlpTarget::Server, KNOWN_DIFFERENCES).await;
}

async fn compare(otlp_target: OtlpTarget, known: &[KnownDifference]) {
    let shop = Shop::replay(Server::with_defaults(), otlp_target).await;
    let mut differences = Differences::default();
    let mut entry_count = 0;
    for source in shop.facts(FactKind::Source) {
        let entries = shop.entries(&source.query).await;
        entry_count += entries.len();
        compare_logs(&shop, &source.source, entries, &mut differences);
    }
    let all = shop.entries(r#"{service_name=~".+"}"#).await.len();
    differences.expect_count("entries of all sources".to_owned(), all, entry_count..=entry_count);
    compare_exceptions(&shop, &mut differences).await;
    compare_spans(&shop, &mut differences).await;
    compare_metrics(&shop, &mut differences).await;
    compare_diagnosis(&shop, &mut differences).await;

    let mut report = Vec::new();
    for (name, cause) in known {
        if differences.0.remove(*name).is_none() {
            report.push(format!("{name}: this known difference has gone, so remove it ({cause})"));
        }
    }
    report.extend(differences.0.iter().map(|(name, details)| format!("{name}: {details}")));
    assert!(report.is_empty(), "{}", report.join("\n"));
}

/// Each log call has an entry of its own, with its text, its time and, for an error, its level. No other entry exists.
fn compare_logs(shop: &Shop, source: &str, mut entries: Vec<Entry>, differences: &mut Differences) {
    let mut calls: Vec<&Fact> = shop.facts(FactKind::Log).filter(|call| call.source == source).collect();
    println!("{source}: {} entries for {} log calls", entries.len(), calls.len());
    // A short text can be a part of a longer one, and must not take its entry.
    calls.sort_by_key(|call| Reverse(call.text.len()));
    let mut missing = Vec::new();
    let mut lost_errors = Vec::new();
    let mut false_errors = Vec::new();
    for call in calls {
        let is_own = |entry: &Entry| entry.text.contains(&call.text) && has_time_of(call, entry);
        let Some(entry) = entries.iter().position(is_own).map(|at| entries.remove(at)) else {
            missing.push(call);
            continue;
        };
        let is_error = ["error", "critical", "fatal"].contains(&entry.level.as_str());
        // An access log does not write the level of its calls, and has that of their status.
        let is_failed_request = entry.text.contains(r#" HTTP/1.1" 5"#);
        let level = if is_failed_request { Some("error") } else { call.level.as_deref() };
        match level {
            Some("error") if !is_error => lost_errors.push(entry),
            Some(level) if level != "error" && is_error => false_errors.push(entry),
            _ => {}
        }
    }
    let texts: BTreeSet<&str> = missing.iter().map(|call| call.text.as_str()).collect();
    let texts: BTreeSet<&str> = texts.into_iter().take(3).collect();
    let times: Vec<i64> = missing.iter().map(|call| call.time_ms).collect();
    differences.expect_none(format!("{source}: calls without an entry: {texts:?}"), &times);
    differences.expect_none(format!("{source}: entries without a call"), &entries);
    differences.expect_none(format!("{source}: errors with another level"), &lost_errors);
    differences.expect_none(format!("{source}: other calls with the level of an error"), &false_errors);
}

fn has_time_of(call: &Fact, entry: &Entry) -> bool {
    // The shop ran in UTC. The agent reads a time without a zone in the zone of this host, and nginx writes such times.
    let time = jiff::Timestamp::from_millisecond(call.time_ms).unwrap();
    let zone_s =
        if call.source == "nginx-error" { jiff::tz::TimeZone::system().to_offset(time).seconds() } else { 0 };
    let early_ns = call.time_ms * 1_000_000 - entry.time_ns;
    [0, i64::from(zone_s) * SECOND_NS].iter().any(|shift_ns| (early_ns - shift_ns).abs() <= MINUTE_NS)
}

/// The groups of errors count each exception once, whether it is in a log, in a span or in both.
async fn compare_exceptions(shop: &Shop, differences: &mut Differences) {
    let answer = shop.query("/trefoil/api/v1/errors", &[]).await;
    let mut counts = BTreeMap::<(&str, &str), (usize, usize)>::new();
    for exception in shop.facts(FactKind::Exception) {
        counts.entry((&exception.service, short_type(&exception.type_name))).or_default().1 += 1;
    }
    for group in answer["errors"].as_array().unwrap() {
        println!("{} {} {} {}", group["service"], group["type"], group["count"], group["message"]);
        let type_name = short_type(group["type"].as_str().unwrap_or_default());
        // Other groups have error lines, or errors that the instrumentation of a library has seen before the application.
        if let Some((found, _)) = counts.get_mut(&(group["service"].as_str().unwrap(), type_name)) {
            *found += group["count"].as_u64().unwrap() as usize;
        }
    }
    for ((service, type_name), (found, thrown)) in counts {
        differences.expect_count(
            format!("{service}: exceptions of the type {type_name}"),
            found,
            thrown..=thrown,
        );
    }
}

/// The name of a type without its package.
fn short_type(name: &str) -> &str {
    name.rsplit('.').next().unwrap()
}

/// Each request has a server span, which is an error if the request failed. Each job has a span with a link to its producer.
async fn compare_spans(shop: &Shop, differences: &mut Differences) {
    for (service, _) in REQUEST_COUNTERS {
        let requests = shop.facts(FactKind::Request).filter(|request| request.service == service);
        let failed = requests.clone().filter(|request| request.status >= 500);
        let server = format!(r#"resource.service.name = "{service}" && kind = server"#);
        compare_traces(shop, &server, requests.collect(), differences).await;
        compare_traces(shop, &format!("{server} && status = error"), failed.collect(), differences).await;
    }
    let jobs = shop.facts(FactKind::Job);
    compare_traces(shop, "kind = consumer", jobs.clone().collect(), differences).await;
    let linked = jobs.filter(|job| job.producer_trace_id.is_some());
    compare_traces(shop, r#"link:traceID =~ ".+""#, linked.clone().collect(), differences).await;
    compare_messages(shop, linked.count(), differences).await;
}

/// The service graph counts each job whose producer is stored as a message from `orders`, and only jobs without a link as requests
/// of `user`.
async fn compare_messages(shop: &Shop, linked_jobs: usize, differences: &mut Differences) {
    let q = "{ link:spanID in span:id of traceql({ kind = producer }) }";
    let answer = shop.query("/api/search", &[("q", q), ("limit", "5000")]).await;
    let jobs = answer["traces"].as_array().unwrap().len();
    // A crash loses some producers.
    differences.expect_count("jobs with a producer".to_owned(), jobs, linked_jobs * 9 / 10..=linked_jobs);
    for (client, jobs) in [("orders", jobs), ("user", shop.facts(FactKind::Job).count() - linked_jobs)] {
        let requests = format!(r#"traces_service_graph_request_total{{client="{client}", server="worker"}}"#);
        let query = format!("sum(max_over_time({requests}[1h]))");
        let answer = shop.server.get("/api/v1/query", &[("query", &query)]).await;
        let counted = answer["result"][0]["value"][1].as_str().map_or(0, |value| value.parse().unwrap());
        differences.expect_count(format!("jobs from {client} in the service graph"), counted, jobs..=jobs);
    }
    let map = shop.query("/trefoil/api/v1/service-map", &[("service", "orders")]).await;
    let calls = map["calls"].as_array().unwrap().iter();
    let queues =
        calls.filter(|call| call["server"] == "worker" && call["connectionType"] == "messaging_system");
    differences.expect_count("queues in the service map".to_owned(), queues.count(), 1..=1);
}

/// The spans that meet `condition` belong to the traces of `facts`, one for each.
async fn compare_traces(shop: &Shop, condition: &str, facts: Vec<&Fact>, differences: &mut Differences) {
    assert!(!facts.is_empty(), "the recording has nothing for {condition}");
    let answer = shop.query("/api/search", &[("q", &format!("{{ {condition} }}")), ("limit", "5000")]).await;
    let mut spans = Vec::new();
    for trace in answer["traces"].as_array().unwrap() {
        let id = format!("{:0>32}", trace["traceID"].as_str().unwrap());
        spans.extend(vec![id; trace["spanSets"][0]["matched"].as_u64().unwrap() as usize]);
    }
    let mut missing = Vec::new();
    for fact in facts {
        match spans.iter().position(|id| Some(id) == fact.trace_id.as_ref()) {
            Some(at) => drop(spans.swap_remove(at)),
            None if precedes_crash(shop, fact, UNSENT_SPANS_MS) => {}
            None => missing.push(fact),
        }
    }
    differences.expect_none(format!("{condition}: missing spans"), &missing);
    differences.expect_none(format!("{condition}: spans that the ledger lacks"), &spans);
}

/// The counters of all processes of a service add up to its requests. The exporters' metrics are there.
async fn compare_metrics(shop: &Shop, differences: &mut Differences) {
    let value = async |query: &str| {
        let answer = shop.server.get("/api/v1/query", &[("query", query)]).await;
        answer["result"][0]["value"][1].as_str().map_or(0, |value| value.parse().unwrap())
    };
    for (service, counter) in REQUEST_COUNTERS {
        // Python's instrumentation has the former name of the attribute.
        let status = if service == "orders" { "http_status_code" } else { "http_response_status_code" };
        // Go's instrumentation does not count a request that ends in a panic, whose status is 0.
        for (what, statuses, pattern) in [("requests", 1..600, ".*"), ("errors", 500..600, "5..")] {
            let is_counted =
                |request: &&Fact| request.service == service && statuses.contains(&request.status);
            let requests = shop.facts(FactKind::Request).filter(is_counted);
            let sent = requests.clone().filter(|request| !precedes_crash(shop, request, UNSENT_METRICS_MS));
            let series = format!(r#"{counter}{{job="{service}", {status}=~"{pattern}"}}"#);
            let found = value(&format!("sum(increase({series}[1h] anchored))")).await;
            let name = format!("{service}: {what} in metrics");
            differences.expect_count(name, found, sent.count()..=requests.count());
        }
    }
    let exporters = value(r#"count(count by (job) ({__name__=~"(pg|redis|nginx)_up"}))"#).await;
    differences.expect_count("exporters".to_owned(), exporters, 3..=3);
}

/// Each database is one node under the name of its log, and the queries of the findings return what these state.
async fn compare_diagnosis(shop: &Shop, differences: &mut Differences) {
    let map = shop.query("/trefoil/api/v1/service-map", &[("durations", "false")]).await;
    let calls = map["calls"].as_array().unwrap().iter().filter(|call| call["connectionType"] == "database");
    let databases = BTreeSet::from_iter(calls.map(|call| call["server"].as_str().unwrap()));
    let expected = BTreeSet::from(["postgres", "redis"]);
    let wrong = Vec::from_iter(databases.symmetric_difference(&expected));
    differences.expect_none("names of databases".to_owned(), &wrong);

    let answer = shop.get("/trefoil/api/v1/findings", &[("since", "15m")]).await;
    let checked = check_facts(answer["findings"].as_array().unwrap(), async |path, params| {
        shop.get(path, params).await
    })
    .await;
    differences.expect_count("facts with a query".to_owned(), checked, 3..=usize::MAX);
}

fn precedes_crash(shop: &Shop, fact: &Fact, by_ms: i64) -> bool {
    let mut crashes = shop.facts(FactKind::Crash).filter(|crash| crash.source == fact.source);
    crashes.any(|crash| (0..by_ms).contains(&(crash.time_ms - fact.time_ms)))
}
