//! Sends the same requests in any history, and notes the sums and admissions that follow. Interruptions must not change them.

use crate::client::{Answer, Client, Request};
use crate::configuration::{LIMITED_TENANT, TEAM_TENANT};
use crate::history::{END, FAULTS_END, Second, WARM_UP};
use crate::pushes;
use crate::world::{Check, World};
use serde_json::json;
use std::collections::BTreeSet;
use std::rc::Rc;

const INTERVAL_S: Second = 15;
/// More than any history's limit.
const STREAM_COUNT: u32 = 12;

pub async fn run(world: &Rc<World>) {
    let mut team = Client::new(world, "sums", TEAM_TENANT);
    let mut limited = Client::new(world, "admissions", LIMITED_TENANT);
    let (mut admitted, mut rejected) = (BTreeSet::new(), BTreeSet::new());
    for (round, time) in (0..).zip((WARM_UP..FAULTS_END).step_by(INTERVAL_S as usize)) {
        team.wait_for(time).await;
        team.deliver(&delta(world, time)).await;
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
    let spans = team.deliver(&Request::samples(world, "traces_spanmetrics_calls_total")).await;
    let pushed =
        team.deliver(&Request::get("/prometheus/api/v1/query").with("query", "sum(batch_rows)")).await;
    if let Some(answer) = [&deltas, &spans, &pushed].into_iter().find(|answer| !answer.is_complete()) {
        world.fail(Check::Unavailable, format!("cannot read a sum; {answer}"));
    }
    world.results.borrow_mut().extend([
        (Check::DifferentDeltaSum, total(&deltas).to_string()),
        (Check::DifferentSpanCount, total(&spans).to_string()),
        (Check::DifferentPushedValue, pushed.json()["data"]["result"][0]["value"][1].to_string()),
        (
            Check::DifferentAdmissions,
            format!("the admitted streams {admitted:?} and the rejected ones {rejected:?}"),
        ),
    ]);
    world.print(format_args!("results: {:?}", world.results.borrow()));
}

fn delta(world: &World, time: Second) -> Request {
    let mut point = pushes::point(&[], world.unix_time(time), time);
    point["startTimeUnixNano"] = pushes::nanoseconds(world.unix_time(time - INTERVAL_S)).into();
    pushes::metric(
        json!({"name": "orders", "sum": {"aggregationTemporality": 1, "isMonotonic": true, "dataPoints": [point]}}),
    )
}

/// The increase of all counters from 0, across their resets.
fn total(answer: &Answer) -> f64 {
    let mut total = 0.0;
    for series in answer.values() {
        let mut previous = 0.0;
        for value in series.iter().filter_map(|value| value.parse::<f64>().ok()) {
            total += if value < previous { value } else { value - previous };
            previous = value;
        }
    }
    total
}
