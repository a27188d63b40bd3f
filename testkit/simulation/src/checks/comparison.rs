//! Sends the same requests in any history, and notes the sums and admissions that follow. Interruptions must not change them.

use crate::client::{Answer, Client, Request, items, text};
use crate::configuration::{LIMITED_TENANT, TEAM_TENANT};
use crate::history::{END, FAULTS_END, FaultKind, NodeFault, Second, WARM_UP};
use crate::pushes;
use crate::world::{Check, World};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::rc::Rc;

const INTERVAL_S: Second = 15;
/// More than any history's limit.
const STREAM_COUNT: u32 = 12;
/// Longest time from the count of a span to its sample: the collection interval, and one late check for due collections.
const COLLECTION_MAX_S: Second = 17;
/// Longest time for which a kill waits for a sync.
const KILL_DELAY_MAX_S: Second = 10;

pub async fn run(world: &Rc<World>) {
    let mut team = Client::new(world, "sums", TEAM_TENANT);
    let mut limited = Client::new(world, "admissions", LIMITED_TENANT);
    let mut admitted = BTreeSet::new();
    let mut rejected = BTreeSet::new();
    for (round, time) in (0..).zip((WARM_UP..FAULTS_END).step_by(INTERVAL_S as usize)) {
        team.wait_for(time).await;
        // Some deltas overtake the one before them, and some are sent again although they were acknowledged.
        let delta_times = match round % 8 {
            2 => vec![],
            3 | 5 => vec![time, time - INTERVAL_S],
            _ => vec![time],
        };
        for time in delta_times {
            team.deliver(&delta(world, time)).await;
        }
        for replica in 0..2 {
            team.deliver(&sample_of_pair(world, time, replica)).await;
        }
        let stream = round % STREAM_COUNT;
        let line = pushes::lines([pushes::stream(stream, world.unix_time(time), "a line")].into_iter());
        if limited.deliver(&line).await.is_complete() { &mut admitted } else { &mut rejected }.insert(stream);
        if round % 4 == 0 {
            let push = Request::post(&format!("/metrics/job/batch-{round}"), format!("batch_rows {round}\n"));
            team.deliver(&Request { content_type: "text/plain", ..push }).await;
        }
    }
    world.sleep_until(END).await;
    let deltas = team.deliver(&Request::samples(world, "orders_total")).await;
    let histograms = team.deliver(&Request::samples(world, "order_sizes")).await;
    let spans = team.deliver(&Request::samples(world, "traces_spanmetrics_calls_total")).await;
    let pair = team.deliver(&Request::samples(world, "scraped_twice")).await;
    let pushed =
        team.deliver(&Request::get("/prometheus/api/v1/query").with("query", "sum(batch_rows)")).await;
    if let Some(answer) =
        [&deltas, &histograms, &spans, &pair, &pushed].into_iter().find(|answer| !answer.is_complete())
    {
        world.fail(Check::Unavailable, format!("cannot read a sum; {answer}"));
    }
    check_span_count(world, total(spans.values()) as usize);
    world.results.borrow_mut().extend([
        (Check::DifferentDeltaSum, format!("{} and {}", total(deltas.values()), total(counts(&histograms)))),
        (Check::DifferentSpanCount, total(spans.values()).to_string()),
        (Check::DifferentScrapes, format!("{:?}", BTreeSet::from_iter(pair.values().concat()))),
        (Check::DifferentPushedValue, pushed.json()["data"]["result"][0]["value"][1].to_string()),
        (
            Check::DifferentAdmissions,
            format!("the admitted streams {admitted:?} and the rejected ones {rejected:?}"),
        ),
    ]);
    world.print(format_args!("results: {:?}", world.results.borrow()));
}

/// Bounds the known issue of span metrics, whose expected failure would otherwise excuse any count.
fn check_span_count(world: &World, counted: usize) {
    let deliveries = world.span_deliveries.borrow();
    let stops = world
        .history
        .faults
        .iter()
        .filter(|fault| matches!(fault.kind, FaultKind::Node(_, NodeFault::Down(_))));
    let at_risk = deliveries.iter().filter(|delivery| {
        let unstored = delivery.start.saturating_sub(KILL_DELAY_MAX_S)..=delivery.end + COLLECTION_MAX_S;
        stops.clone().any(|stop| unstored.contains(&stop.time.start))
    });
    let sent = deliveries.len();
    let at_risk = at_risk.count();
    if counted.abs_diff(sent) > at_risk {
        let text =
            format!("{counted} of {sent} spans are counted, and only {at_risk} arrived just before a stop");
        world.fail(Check::WrongSpanCount, text);
    }
}

fn delta(world: &World, time: Second) -> Request {
    let mut point = pushes::point(&[], world.unix_time(time), time);
    point["startTimeUnixNano"] = pushes::nanoseconds(world.unix_time(time - INTERVAL_S)).into();
    (point["count"], point["scale"]) = (time.into(), (time % 4).into());
    point["positive"] = json!({"offset": time % 7, "bucketCounts": [time]});
    let data = json!({"aggregationTemporality": 1, "isMonotonic": true, "dataPoints": [point]});
    pushes::metrics(&[
        json!({"name": "orders", "sum": data}),
        json!({"name": "order_sizes", "exponentialHistogram": data}),
    ])
}

/// The scrape at `time` by one replica of an HA pair. Whichever is elected, no scrape may be missing.
fn sample_of_pair(world: &World, time: Second, replica: Second) -> Request {
    let labels = [("cluster", "pair".to_owned()), ("__replica__", replica.to_string())];
    pushes::gauge(
        "scraped_twice",
        [pushes::point(&labels, world.unix_time(time - replica), time)].into_iter(),
    )
}

/// The counts of the histograms of each series.
fn counts(answer: &Answer) -> Vec<Vec<String>> {
    let counts =
        |series: &Value| items(&series["histograms"]).map(|point| text(&point[1]["count"])).collect();
    items(&answer.json()["data"]["result"]).map(counts).collect()
}

/// The increase of all counters from 0, across their resets.
fn total(counters: Vec<Vec<String>>) -> f64 {
    let mut total = 0.0;
    for series in counters {
        let mut previous = 0.0;
        for value in series.iter().filter_map(|value| value.parse::<f64>().ok()) {
            total += if value < previous { value } else { value - previous };
            previous = value;
        }
    }
    total
}
