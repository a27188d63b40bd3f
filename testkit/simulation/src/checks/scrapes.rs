//! The targets, which are slow and fail. Each scheduled scrape must end in one sample of `up`, however many nodes there are.

use crate::client::{Client, Request, items, text};
use crate::configuration::{DEFAULT_TENANT, SCRAPE_INTERVAL_S};
use crate::history::{END, Host, Replica, SETTLING_S, Second, Service, WARM_UP};
use crate::http;
use crate::world::{Check, World, milliseconds, seconds};
use bytes::Bytes;
use hyper::{Response, StatusCode};
use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

/// Longer than the default scrape timeout.
const COLLECTION: Duration = Duration::from_secs(12);
/// Time for which an exporter answers with what it has collected.
const CACHE_AGE_MAX: Duration = Duration::from_secs(1);

/// Time from the start of a scrape until it is stored, which a later fault may still interrupt.
const SCRAPE_S_MAX: Second = 30;
/// Samples that are further apart than this have lost one between them. On one server, a late scrape has the time of its start.
const DISTANCE_S_MAX: Second = 2 * SCRAPE_INTERVAL_S - 2;
/// Scrapes in a row that a lasting fault of one node may cost, because a failed write is not repeated.
const LOST_COUNT_MAX: Second = 2;

/// A series that the rules of the database read, and that ends while its exporter fails.
const SPARE: &str = "broken{service=\"Database\",replica=\"spare\"} 0\n";

pub fn serve(world: &Rc<World>) {
    let served = world.clone();
    let collected_at = Cell::default();
    let answer = move |_, request: hyper::Request<Bytes>| match Replica::exporters()
        .find(|replica| request.uri().path() == format!("/{replica}"))
    {
        Some(replica) => exporter(&served, replica, &collected_at),
        None => metrics(exposition(&served)),
    };
    http::serve(world, Host::Targets, Rc::new(answer));
}

fn metrics(body: impl Into<Bytes>) -> Response<Bytes> {
    http::response(StatusCode::OK, &[("content-type", "text/plain; version=0.0.4")], body)
}

fn exposition(world: &World) -> String {
    let line = |replica: Replica| {
        let value = u8::from(world.history.is_broken(replica, world.now()));
        format!("broken{{service=\"{:?}\",replica=\"{replica}\"}} {value}\n", replica.service)
    };
    Replica::all()
        .filter(|replica| matches!(replica.service, Service::Web | Service::Database))
        .map(line)
        .collect()
}

/// The first exporter fails with an error, and the others with timeouts. The last one then answers from a cache for a moment.
fn exporter(world: &World, replica: Replica, collected_at: &Cell<Duration>) -> Response<Bytes> {
    let now = world.elapsed();
    let delay = match (world.history.is_broken(replica, world.now()), replica.number) {
        (false, 0 | 1) => Duration::ZERO,
        (false, _) => milliseconds(world.random(replica).u32(..4000)),
        (true, 0) => return http::response(StatusCode::SERVICE_UNAVAILABLE, &[], ""),
        (true, Replica::SILENCED) => {
            if now > collected_at.get() + CACHE_AGE_MAX {
                collected_at.set(now + COLLECTION);
            }
            collected_at.get().saturating_sub(now)
        }
        (true, _) => 2 * COLLECTION,
    };
    http::delayed(delay, metrics(SPARE))
}

pub async fn check(world: &Rc<World>) {
    world.sleep_until(END).await;
    let answer = Client::new(world, "scrapes", DEFAULT_TENANT).deliver(&Request::samples(world, "up")).await;
    let history = &world.history;
    let result = answer.json();
    let all = Vec::from_iter(items(&result["data"]["result"]));
    if all.len() <= Replica::exporters().count() && !world.may_have_lost_rows.get() {
        world.fail(Check::Unavailable, format!("only {} targets have scrapes; {answer}", all.len()));
    }
    // A fault may shift the schedule when it begins and when it ends.
    let count_max = (END / SCRAPE_INTERVAL_S) as usize + 2 * (history.faults.len() + 1);
    for series in all {
        let name = text(&series["metric"]["instance"]);
        let samples = items(&series["values"]);
        let times =
            Vec::from_iter(samples.filter_map(|sample| sample[0].as_f64()).map(Duration::from_secs_f64));
        if times.len() > count_max {
            world.fail(
                Check::ExtraScrapes,
                format!("{name} has {} scrapes, and may have {count_max}", times.len()),
            );
        }
        let has_all_rows = answer.is_complete() && !history.may_have_lost_data(END);
        if let Some(time) = first_gap(world, &times).filter(|_| has_all_rows) {
            world.fail(Check::MissingScrapes, format!("{name} lacks samples of up after {time} s"));
        }
    }
}

/// The start of the first gap between `times` that no fault explains.
fn first_gap(world: &World, times: &[Duration]) -> Option<Second> {
    let has_gap = |start: Second, length_s| {
        let time = world.unix_time(start)..world.unix_time(start) + seconds(length_s);
        !times.iter().any(|sample| time.contains(sample))
    };
    let longest_s = DISTANCE_S_MAX + LOST_COUNT_MAX * SCRAPE_INTERVAL_S;
    (WARM_UP..END - longest_s - SCRAPE_S_MAX).find(|start| {
        let end = start + longest_s + SCRAPE_S_MAX;
        let is_calm = || world.history.faults_during(start.saturating_sub(SETTLING_S)..end).next().is_none();
        has_gap(*start, DISTANCE_S_MAX)
            && (is_calm()
                || has_gap(*start, longest_s) && world.history.must_page(*start..end, |node| node.scrapes))
    })
}
