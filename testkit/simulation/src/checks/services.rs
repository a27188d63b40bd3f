//! The service that pushes its incidents, and the operator who sets up rules and silences.

use crate::client::{Client, Request};
use crate::configuration::{DEFAULT_TENANT, SCRAPE_INTERVAL_S, TEAM_TENANT, rule_group};
use crate::history::{Replica, Service, WARM_UP};
use crate::pushes;
use crate::world::{Check, World};
use std::rc::Rc;

/// Never returns.
pub async fn run(world: Rc<World>) {
    tokio::join!(set_up(&world), push_metrics(&world));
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
