//! The monitored services, which report the incidents of the history, and the operator who sets up their rules and silences.

use crate::client::{Client, Request};
use crate::configuration::{DEFAULT_TENANT, SCRAPE_INTERVAL_S, TEAM_TENANT, rule_group};
use crate::history::{END, Host, Replica, Service, WARM_UP};
use crate::world::{Check, World};
use crate::{http, pushes};
use hyper::StatusCode;
use std::rc::Rc;

/// Never returns.
pub async fn run(world: Rc<World>) {
    let scraped = world.clone();
    let headers = [("content-type", "text/plain; version=0.0.4")];
    http::serve(
        &world,
        Host::Targets,
        Rc::new(move |_, _| http::response(StatusCode::OK, &headers, exposition(&scraped))),
    );
    tokio::join!(set_up(&world), push_metrics(&world));
}

fn exposition(world: &World) -> String {
    let line = |replica: Replica| {
        let value = u8::from(world.history.is_broken(replica, world.now()));
        format!("broken{{service=\"{:?}\",replica=\"{replica}\"}} {value}\n", replica.service)
    };
    Replica::all().filter(|replica| replica.service.is_scraped()).map(line).collect()
}

/// Like an agent, the sender keeps its samples until a server takes them.
async fn push_metrics(world: &Rc<World>) {
    let mut client = Client::new(world, "service", TEAM_TENANT);
    for time in (SCRAPE_INTERVAL_S..).step_by(SCRAPE_INTERVAL_S as usize) {
        client.wait_for(time).await;
        let point = |replica: Replica| {
            let labels = [("service", format!("{:?}", replica.service)), ("replica", replica.to_string())];
            pushes::point(&labels, world.unix_time(time), world.history.is_broken(replica, time).into())
        };
        let pushing = Replica::all().filter(|replica| !replica.service.is_scraped());
        client.deliver(&pushes::gauge("broken", pushing.map(point))).await;
    }
}

async fn set_up(world: &Rc<World>) {
    world.sleep_until(WARM_UP / 2).await;
    let rules = Request::post(
        "/prometheus/config/v1/rules/services",
        rule_group(&world.history.settings, Service::Queue),
    );
    let silence = pushes::silence(&format!(".*-{}", Replica::SILENCED));
    for (tenant, request) in [(TEAM_TENANT, &rules), (TEAM_TENANT, &silence), (DEFAULT_TENANT, &silence)] {
        let answer = Client::new(world, "operator", tenant).deliver(request).await;
        if !answer.is_complete() || world.now() >= WARM_UP && !world.history.has_late_store() {
            world.fail(
                Check::Unavailable,
                format!("{} is not accepted during the warm-up; {answer}", request.path),
            );
        }
    }
}

pub async fn check_scrapes(world: &Rc<World>) {
    world.sleep_until(END).await;
    let answer = Client::new(world, "scrapes", DEFAULT_TENANT).deliver(&Request::samples(world, "up")).await;
    // A fault may shift the schedule when it begins and when it ends.
    let count_max = (END / SCRAPE_INTERVAL_S) as usize + 2 * (world.history.faults.len() + 1);
    let count = answer.values().concat().len();
    if count == 0 && !world.may_have_lost_rows.get() {
        world.fail(Check::Unavailable, format!("the target has no scrapes; {answer}"));
    }
    if count > count_max {
        world.fail(Check::ExtraScrapes, format!("the target has {count} scrapes, and may have {count_max}"));
    }
}
