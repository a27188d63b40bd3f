//! The members of the cluster, as pages for browsers and as Loki's JSON.

use crate::page::{escape, page};
use api_common::cluster::{JoinAddressInfo, MaintenanceReport, MemberInfo};
use api_common::context::Context;
use api_common::error::HttpError;
use api_common::health::ClusterHealth;
use api_common::params::Params;
use api_common::tenant::Administrator;
use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use base::Error;
use config::Role;
use http::{HeaderMap, StatusCode, header};
use model::time::rfc3339;
use serde::Serialize;
use std::fmt::Write as _;

/// The ring in Loki's JSON.
#[derive(Serialize)]
struct RingJson<'a> {
    shards: Vec<ShardJson<'a>>,
    now: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    maintenance: Vec<MaintenanceReport>,
}

#[derive(Serialize)]
struct ShardJson<'a> {
    id: &'a str,
    state: &'a str,
    address: &'a str,
    timestamp: String,
    registered_timestamp: String,
    read_only: bool,
    zone: &'a str,
    tokens: &'a [u32],
}

/// The path of each ring page that Loki, Mimir or Tempo has, with the role whose members the page lists.
pub const RINGS: [(&str, Role); 11] = [
    ("/ring", Role::Ingester),
    ("/ingester/ring", Role::Ingester),
    ("/distributor/ring", Role::Distributor),
    ("/metrics-generator/ring", Role::Distributor),
    ("/indexgateway/ring", Role::Querier),
    ("/store-gateway/ring", Role::Querier),
    ("/scheduler/ring", Role::QueryFrontend),
    ("/query-scheduler/ring", Role::QueryFrontend),
    ("/compactor/ring", Role::Compactor),
    ("/ruler/ring", Role::Ruler),
    ("/multitenant_alertmanager/ring", Role::Ruler),
];

/// `GET /memberlist`
pub async fn members(_: Administrator, State(context): State<Context>) -> Response {
    let members = context.cluster().members();
    let addresses = context.cluster().join_addresses();
    page("Members", &(member_table(&members) + &address_table(&addresses)))
}

/// `POST /ring` and the like, with `forget=<name>`
pub async fn forget(_: Administrator, State(context): State<Context>, params: Params) -> Response {
    match params.get("forget") {
        "" => HttpError::bad_request("the parameter forget is missing").into_response(),
        name => match context.cluster().forget(name).await {
            // Forgetting a running member is no error, as in Loki, because it is back at once.
            Err(error) if error.kind() != base::ErrorKind::Conflict => HttpError::from(error).into_response(),
            _ => (StatusCode::FOUND, [(header::LOCATION, "#")]).into_response(),
        },
    }
}

/// `GET` of one of the [`RINGS`]
pub async fn ring(
    _: Administrator,
    State(context): State<Context>,
    headers: HeaderMap,
    role: Role,
) -> Response {
    let mut members = context.cluster().members();
    members.retain(|member| member.roles.contains(&role));
    let mut maintenance =
        if role == Role::Compactor { context.cluster().maintenance().await } else { Vec::new() };
    maintenance.retain(|report| members.iter().any(|member| member.name == report.node));
    maintenance.sort_by(|a, b| (&a.signal, &a.node).cmp(&(&b.signal, &b.node)));
    if !is_json_wanted(&headers) {
        let table = member_table(&members);
        let content = match role {
            Role::Ingester => health_text(&context.cluster().health().await) + &table,
            Role::Compactor => table + &maintenance_table(&maintenance, &members),
            _ => table,
        };
        return page(&format!("Ring of role {}", role.name()), &content);
    }
    let shards = members.iter().map(|member| shard(member, role)).collect();
    let ring = RingJson { shards, now: rfc3339(context.clock().now_ns()), maintenance };
    match serde_json::to_string(&ring) {
        Ok(json) => ([(header::CONTENT_TYPE, "application/json")], json).into_response(),
        Err(error) => HttpError::from(Error::bug("cannot write the ring").with_source(error)).into_response(),
    }
}

fn is_json_wanted(headers: &HeaderMap) -> bool {
    let accept = headers.get(header::ACCEPT).and_then(|value| value.to_str().ok());
    accept.is_some_and(|accept| accept.contains("application/json"))
}

fn health_text(health: &ClusterHealth) -> String {
    if health.is_healthy() {
        let mut notes = health.texts(false);
        notes.extend(health.notes.iter().map(String::as_str));
        return if notes.is_empty() {
            "<p>Healthy: all acknowledged data survives the loss of one more node.</p>".to_owned()
        } else {
            format!("<p>Healthy, but {}.</p>", escape(&notes.join(", ")))
        };
    }
    let problems: String =
        health.texts(true).into_iter().map(|text| format!("<li>{}", escape(text))).collect();
    format!("<p>The loss of one more node could lose data:</p><ul>{problems}</ul>")
}

fn shard(member: &MemberInfo, role: Role) -> ShardJson<'_> {
    ShardJson {
        id: &member.name,
        state: member.state,
        address: &member.address,
        timestamp: rfc3339(member.heard_ns),
        registered_timestamp: rfc3339(member.registered_ns),
        read_only: member.is_read_only,
        zone: &member.zone,
        tokens: if role == Role::Ingester { &member.tokens } else { &[] },
    }
}

fn member_table(members: &[MemberInfo]) -> String {
    let mut table = "<table><tr><th>Name<th>State<th>Address<th>Zone<th>Roles<th>Last heartbeat<th>Joined\
        <th>Share of streams<th></tr>"
        .to_owned();
    for member in members {
        let roles: Vec<&str> = member.roles.iter().map(|role| role.name()).collect();
        let name = escape(&member.name);
        let read_only = if member.is_read_only { ", read-only" } else { "" };
        let percent = member.share * 100.0;
        // Writing to a string cannot fail.
        let _ = write!(
            table,
            "\n<tr><td>{name}<td>{}{read_only}<td>{}<td>{}<td>{}<td>{}<td>{}<td>{percent:.1} %\
             <td><form method=post><button name=forget value=\"{name}\">Forget</button></form></tr>",
            member.state,
            escape(&member.address),
            escape(&member.zone),
            roles.join(", "),
            rfc3339(member.heard_ns),
            rfc3339(member.registered_ns),
        );
    }
    table + "</table>"
}

fn maintenance_table(reports: &[MaintenanceReport], members: &[MemberInfo]) -> String {
    let mut table = "<h2>Maintenance</h2><table><tr><th>Signal<th>Compactor<th>Days, for each tenant<th>Backlog, in jobs</tr>".to_owned();
    for MaintenanceReport { node, signal, is_leader, days, backlog } in reports {
        let signal = escape(signal);
        let node = escape(node);
        let leader = if *is_leader { " (leader)" } else { "" };
        let _ = write!(table, "<tr><td>{signal}<td>{node}{leader}<td>{days}<td>{backlog}</tr>");
    }
    for member in members.iter().filter(|member| !reports.iter().any(|report| report.node == member.name)) {
        let _ = write!(table, "<tr><td><td>{}<td colspan=2>No answer</tr>", escape(&member.name));
    }
    table + "</table>"
}

fn address_table(addresses: &[JoinAddressInfo]) -> String {
    let mut table = "<h2>Join addresses</h2><table><tr><th>Address<th>Last answer<th>Time</tr>".to_owned();
    for JoinAddressInfo { address, answer, at_ns } in addresses {
        let answer = answer.as_ref().map_or_else(ToString::to_string, ToString::to_string);
        let _ =
            write!(table, "<tr><td>{}<td>{}<td>{}</tr>", escape(address), escape(&answer), rfc3339(*at_ns));
    }
    table + "</table>"
}
