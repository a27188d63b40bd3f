//! After the faults, every warning and freeze ends without an operator, unless data may really be lost.

use crate::client::{Client, RECOVERY_END, Request, items, text};
use crate::configuration::tenant_of;
use crate::history::{END, Fault, MINUTE, Role, Second, Service};
use crate::world::{Check, World, seconds};
use std::rc::Rc;

/// Time within which the status shows a fault.
const NOTICE_S: Second = 20;

pub async fn run(world: &Rc<World>) {
    let mut client = Client::new(world, "recovery", tenant_of(Service::Web));
    for loss in world.history.risky_losses() {
        if !promises_to_survive(&mut client, loss).await {
            return world.may_have_lost_rows.set(true);
        }
    }
    if world.history.has_had_stand_in(END) {
        return world.may_have_lost_rows.set(true);
    }
    world.sleep_until(END).await;
    super::members::forget_former_names(&mut client).await;
    while let Err(problem) = check(&mut client).await {
        if world.now() >= RECOVERY_END {
            return world.fail(Check::NoRecovery, problem);
        }
        tokio::time::sleep(seconds(MINUTE)).await;
    }
}

/// A cluster that calls itself healthy promises that it can lose one more disk.
async fn promises_to_survive(client: &mut Client, loss: &Fault) -> bool {
    // The others may be dead.
    let node = loss.node().unwrap_or_else(|| client.any_node());
    let world = &client.world;
    let time = loss.time.start;
    world.sleep_until(time - 1).await;
    let status = client.send(node, &Request::get("/cluster/status")).await.json();
    let new_faults =
        world.history.faults.iter().filter(|fault| (time - NOTICE_S..=time).contains(&fault.time.start));
    status["healthy"] == true
        && world.now() < time
        && new_faults.count() == 1
        && world.history.count(Role::Ingester) > world.history.terminated_ingesters(time) + 1
}

async fn check(client: &mut Client) -> Result<(), String> {
    for node in client.world.history.node_ids() {
        let ready = client.send(node, &Request::get("/ready")).await;
        if !ready.is_complete() {
            return Err(format!("a node is not ready; {ready}"));
        }
        let status = client.send(node, &Request::get("/cluster/status")).await.json();
        if status["healthy"] != true {
            return Err(format!("{node} reports the problems {}", status["problems"]));
        }
    }
    for service in Service::ALL {
        client.tenant = tenant_of(service);
        let request =
            Request::get("/prometheus/api/v1/rules").with("rule_group%5B%5D", format!("{service:?}"));
        let groups = client.deliver(&request).await.json();
        let rules = &groups["data"]["groups"][0]["rules"];
        if rules.is_null() {
            return Err(format!("nobody evaluates the rules of {service:?}"));
        }
        if let Some(rule) = items(rules).find(|rule| rule["health"] != "ok") {
            return Err(format!(
                "the rule {} has the health {}: {}",
                rule["name"], rule["health"], rule["lastError"]
            ));
        }
        let alerts = client.deliver(&Request::get("/alertmanager/api/v2/alerts")).await.json();
        let may_fire = |name: &str| name.ends_with("Broken") || super::events::is_about_event(name);
        if let Some(alert) = items(&alerts).find(|alert| !may_fire(&text(&alert["labels"]["alertname"]))) {
            return Err(format!("{} still fires", alert["labels"]));
        }
    }
    Ok(())
}
