//! An acknowledged silence, rule, dashboard or token stays, and so does its acknowledged deletion.

use crate::client::{Client, Request, text};
use crate::configuration::TEAM_TENANT;
use crate::history::{END, FAULTS_END, MINUTE, NodeId, Second, WARM_UP};
use crate::pushes;
use crate::world::{Check, World};
use hyper::StatusCode;
use serde_json::{Value, json};
use std::rc::Rc;

const CHANGE_INTERVAL_S: Second = 20;
/// Time within which all nodes know of a change.
const SPREAD_S: Second = 15;

#[derive(Clone, Copy, Debug)]
enum Kind {
    Silence,
    Rule,
    Dashboard,
    Token,
}

/// An object whose last change was acknowledged. The others may be in either state.
struct Object {
    kind: Kind,
    name: String,
    exists: bool,
    changed_at: Second,
    read: Request,
    delete: Request,
}

pub async fn run(world: &Rc<World>) {
    let mut client = Client::new(world, "objects", TEAM_TENANT);
    let mut objects = Vec::<Object>::new();
    for time in (WARM_UP..FAULTS_END).step_by(CHANGE_INTERVAL_S as usize) {
        let delay_s = client.random.u32(..CHANGE_INTERVAL_S);
        let node = client.any_node();
        client.wait_for(time + delay_s).await;
        client.random.shuffle(&mut objects);
        // A server that cannot reach the bucket answers from its local copy, which may be old.
        if let Some(object) = objects
            .first()
            .filter(|it| world.history.is_calm(world.now()) && it.changed_at + SPREAD_S < world.now())
        {
            check(&client, node, object).await;
        }
        if let Some(object) = objects.pop_if(|object| object.exists && client.random.bool()) {
            let is_deleted = client.send(node, &object.delete).await.is_complete();
            objects.extend(is_deleted.then(|| Object { exists: false, changed_at: world.now(), ..object }));
        } else {
            let kind = [Kind::Silence, Kind::Rule, Kind::Dashboard, Kind::Token][client.random.usize(..4)];
            objects.extend(create(&client, node, kind, format!("object-{time}")).await);
        }
    }
    world.sleep_until(END - MINUTE).await;
    for object in &objects {
        let node = client.any_node();
        check(&client, node, object).await;
    }
}

async fn create(client: &Client, node: NodeId, kind: Kind, name: String) -> Option<Object> {
    let request = match kind {
        Kind::Silence => pushes::silence(&name),
        Kind::Rule => {
            let group = json!({"name": name, "interval": "10m", "rules": [{"record": "nothing", "expr": "vector(0) > 1"}]});
            Request::post("/prometheus/config/v1/rules/objects", group)
        }
        Kind::Dashboard => Request::post(
            "/api/dashboards/db",
            json!({"dashboard": {"uid": name, "title": name, "panels": []}}),
        ),
        Kind::Token => Request::post(
            "/trefoil/api/v1/tokens",
            json!({"name": name, "tenants": [TEAM_TENANT], "permissions": ["read"]}),
        ),
    };
    let world = &client.world;
    let answer = client.send(node, &request).await;
    if !answer.is_complete()
        && world.history.is_calm(world.now())
        && !world.history.may_have_lost_data(world.now())
    {
        world.fail(Check::Unavailable, format!("cannot create a {kind:?}; {answer}"));
    }
    let created: Value = answer.is_complete().then(|| answer.json())?;
    let path = match kind {
        Kind::Silence => format!("/alertmanager/api/v2/silence/{}", text(&created["silenceID"])),
        Kind::Dashboard => format!("/api/dashboards/uid/{name}"),
        Kind::Rule | Kind::Token => format!("{}/{name}", request.path),
    };
    let read = match kind {
        Kind::Token => Request {
            token: text(&created["token"]),
            ..Request::get("/prometheus/api/v1/query").with("query", 1)
        },
        _ => Request::get(&path),
    };
    Some(Object { kind, name, exists: true, changed_at: world.now(), read, delete: Request::delete(path) })
}

async fn check(client: &Client, node: NodeId, object: &Object) {
    let world = &client.world;
    let answer = client.send(node, &object.read).await;
    let Object { kind, name, changed_at, .. } = object;
    let history = &world.history;
    let exists = match answer.status {
        _ if !history.is_calm(world.now()) => return,
        StatusCode::OK => answer.json()["status"]["state"] != "expired",
        StatusCode::NOT_FOUND | StatusCode::UNAUTHORIZED => false,
        _ if history.may_have_lost_data(world.now()) => return,
        _ => return world.fail(Check::Unavailable, format!("cannot read the {kind:?} {name}; {answer}")),
    };
    if exists != object.exists && !history.may_lose_objects() {
        let change = if object.exists { "creation" } else { "deletion" };
        world.fail(
            Check::LostChange,
            format!("the {change} of the {kind:?} {name} at {changed_at} s is undone; {answer}"),
        );
    }
}
