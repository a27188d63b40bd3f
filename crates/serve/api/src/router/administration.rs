//! The routes that concern the whole server or its cluster.

use super::effect::Effect::{self, Operates, Removes, Stores};
use super::methods::{get, on, post};
use super::table::Table;
use super::{DELETE, POST, POST_OR_PUT};
use api_admin::{cluster_status, ha_tracker, lifecycle, process, ring, storage, targets, tenants, tokens};
use api_common::anonymous::Action::{
    Administer, Flush, FlushTenant, ForgetNodes, Lifecycle, ManageAccess, ReadMetrics, ReloadAlertmanager,
    RemoveTenant, SetLogLevel,
};
use api_common::guard::Public::Always;
use api_push::refused_senders;
use api_query::prometheus;
use auth::token::Permission;
use http::Method;
use quota::ObjectKind::Token;

/// The effect of requests that concern the whole server.
const ADMINISTERS: Effect = Operates(Permission::Admin);

pub fn endpoints() -> Table {
    admin_endpoints().merge(ring_endpoints())
}

/// Administration and monitoring of the process.
fn admin_endpoints() -> Table {
    Table::new()
        .route("/ready", get(process::ready).public(Always))
        .route("/tempo/ready", get(process::ready).public(Always))
        .route("/-/ready", get(process::ready).public(Always))
        .route("/-/healthy", get(prometheus::status::healthy).public(Always))
        .route("/-/reload", on(POST_OR_PUT, lifecycle::reload, ADMINISTERS).action(Lifecycle))
        .route(
            "/alertmanager/-/reload",
            on(POST_OR_PUT, lifecycle::reload_alertmanager, ADMINISTERS).action(ReloadAlertmanager),
        )
        .route("/-/quit", on(POST_OR_PUT, lifecycle::quit, ADMINISTERS).action(Lifecycle))
        .route("/targets", get(targets::targets))
        .route("/metrics", get(process::metrics).action(ReadMetrics))
        .route("/config", get(process::config))
        .route("/config/tenant/v1/limits", get(process::tenant_limits))
        .route("/services", get(process::services))
        .route(
            "/trefoil/api/v1/tokens",
            get(tokens::list).action(ManageAccess).and(POST, tokens::create, Stores(Token)),
        )
        .route("/trefoil/api/v1/tokens/{name}", on(DELETE, tokens::revoke, Removes(Token)))
        .route("/trefoil/api/v1/refused-senders", get(refused_senders::list).action(Administer))
        .route(
            "/trefoil/api/v1/tenants/{tenant}",
            on(DELETE, tenants::remove, ADMINISTERS).parameters(&["dry_run"]).action(RemoveTenant),
        )
        .route(
            "/trefoil/api/v1/retention",
            get(api_admin::retention::get)
                .and(&[Method::PUT], api_admin::retention::put, ADMINISTERS)
                .parameters(&["retention"]),
        )
        .route("/distributor/ha_tracker", get(ha_tracker::elections))
        .route("/distributor/all_user_stats", get(prometheus::usage::of_all))
        .route(
            "/log_level",
            get(process::log_level).and(POST, process::set_log_level, ADMINISTERS).action(SetLogLevel),
        )
        .route("/flush", on(&[Method::GET, Method::POST], storage::flush, ADMINISTERS).action(Flush))
        .route("/flush/tenant", post(storage::flush_tenant, Operates(Permission::Write)).action(FlushTenant))
        .route("/compact", post(storage::compact, ADMINISTERS))
}

/// Members of the cluster.
fn ring_endpoints() -> Table {
    let rings = ring::RINGS.into_iter().fold(Table::new(), |table, (path, role)| {
        let page = move |caller, state, headers| ring::ring(caller, state, headers, role);
        table.route(path, get(page).and(POST, ring::forget, ADMINISTERS).action(ForgetNodes))
    });
    rings
        .route("/memberlist", get(ring::members).and(POST, ring::forget, ADMINISTERS).action(ForgetNodes))
        .route("/cluster/raise-format", post(cluster_status::raise_format, ADMINISTERS))
        .route("/cluster/status", get(cluster_status::status).public(Always))
        .route("/cluster/forget", post(cluster_status::forget, ADMINISTERS).parameters(&["node"]))
        .route("/cluster/disks", get(cluster_status::disks))
        .route("/cluster/history", get(cluster_status::history))
        .route(
            "/cluster/confirm-loss",
            post(cluster_status::confirm_loss, ADMINISTERS).parameters(&["node", "all", "retention"]),
        )
        .route("/cluster/confirm-time", post(cluster_status::confirm_time, ADMINISTERS))
}
