//! The table that decides what a caller without identity may do.
//!
//! Each route has an [`Action`], and each caller a [`Trust`]. `trefoil.anonymous_permissions` lists the names whose rows apply. Its default
//! is the name of the product whose file the server runs from. The middleware of every port asks this table, so handlers do not.

mod refusal;

pub use crate::action::Action;
pub use refusal::check_enabled;

use crate::authentication::{Caller, Evidence};
use crate::context::Context;
use crate::error::HttpResult;
use crate::local_caller::Trust::{self, OwnHost, Private, Public};
use Action::*;
use auth::Principal;
use config::Config;
use http::request::Parts;
use sessions::SignIn;
use std::collections::BTreeSet;
use std::sync::Arc;

const SETTING: &str = "trefoil.anonymous_permissions";

/// Prometheus' flags, each without its start `--web.enable-`.
const FLAGS: [&str; 4] = ["remote-write-receiver", "otlp-receiver", "admin-api", "lifecycle"];

/// Under these names the server's own host may do everything, until there is an administrator. Other products often stand behind a
/// gateway on the same host, whose callers cannot be told from local ones.
const TRUSTING_NAMES: [&str; 2] = ["trefoil", "all"];

const OTHER_STORES: &[&str] = &["loki", "mimir", "tempo", "prometheus"];
const READS: &[Action] = &[Read, ReadMetrics];
const LIVE_PUSHES: &[Action] = &[Push, RemoteWrite, PushOtlpMetrics];
const OTHER_PUSHES: &[Action] = &[Import, ImportMetrics, PostAlerts];
const DELETES: &[Action] = &[DeleteLogs, DeleteSeries, DeleteAllSeries, Delete];

/// The names, the least trusted caller, the condition, and the actions. No row has [`ManageAccess`].
const TABLE: &[Row] = &[
    // No file, or Trefoil's own. A scrape of `localhost` must not end when somebody becomes administrator.
    row(&["trefoil"], Private, always, LIVE_PUSHES),
    row(&["trefoil"], OwnHost, always, &[ReadMetrics]),
    // The files of other products.
    row(OTHER_STORES, Public, always, READS),
    row(OTHER_STORES, Public, always, LIVE_PUSHES),
    row(OTHER_STORES, Public, always, OTHER_PUSHES),
    row(&["loki", "mimir", "tempo"], Public, always, &[Flush, FlushTenant, ForgetNodes]),
    row(&["loki"], Public, always, &[SetLogLevel]),
    row(&["loki"], Public, loki_deletes, &[DeleteLogs]),
    row(&["loki"], Public, loki_stores_rules, &[ChangeRules]),
    row(&["mimir"], Public, always, &[DeleteAllSeries]),
    row(&["mimir"], Public, mimir_stores_rules, &[ChangeRules]),
    row(&["mimir"], Public, tenants_store_receivers, &[ChangeReceivers, Silence]),
    row(&["alertmanager"], Public, always, &[Read, ReadMetrics, PostAlerts, Silence, ReloadAlertmanager]),
    // The flags of Prometheus.
    row(&["remote-write-receiver"], Public, always, &[RemoteWrite, ImportMetrics]),
    row(&["otlp-receiver"], Public, always, &[PushOtlpMetrics]),
    row(&["admin-api"], Public, always, &[DeleteSeries, Snapshot]),
    row(&["lifecycle"], Public, always, &[Lifecycle]),
    // The permissions of tokens. A refusal suggests the first name of the last row that has its action.
    row(&["admin", "all"], Public, always, &[Flush, ForgetNodes, SetLogLevel, Lifecycle, ReloadAlertmanager]),
    row(&["admin", "all"], Public, always, &[RemoveTenant, Administer]),
    row(&["read", "all"], Public, always, READS),
    row(&["metrics", "admin"], Public, always, &[ReadMetrics]),
    row(&["push", "write", "all"], Public, always, LIVE_PUSHES),
    row(&["push", "write", "all"], Public, always, OTHER_PUSHES),
    row(&["rules", "write", "all"], Public, always, &[ChangeRules, SendMessages]),
    row(&["rules", "write", "all"], Public, tenants_store_receivers, &[ChangeReceivers]),
    row(&["silences", "write", "all"], Public, always, &[Silence, HandleAlerts]),
    row(&["dashboards", "write", "all"], Public, always, &[ChangeDashboards]),
    row(&["deletes", "write", "all"], Public, always, DELETES),
    row(&["deletes", "write", "all"], Public, always, &[ChangeIngestRules]),
    row(&["write", "all"], Public, always, &[FlushTenant, Snapshot, RequestDetail]),
];

fn always(_: &Config) -> bool {
    true
}

/// Loki serves deletes only while its compactor applies retention. Trefoil's key `retention` sets the same switch, but is not Loki's.
fn loki_deletes(config: &Config) -> bool {
    config.compactor.retention_enabled && !config.retention.is_set()
}

/// Loki cannot write rules to a directory.
fn loki_stores_rules(config: &Config) -> bool {
    config.ruler.enable_api && config.rule_directory().is_none() && config.common.storage.names_bucket()
}

/// Mimir writes rules to each of its stores except `local`.
fn mimir_stores_rules(config: &Config) -> bool {
    config.ruler.enable_api && config.ruler_storage.local.directory.is_empty()
}

/// A file of Mimir sets this key if it has an Alertmanager.
fn tenants_store_receivers(config: &Config) -> bool {
    config.alertmanager.enable_api == Some(true)
}

/// Actions that some names allow.
struct Row {
    names: &'static [&'static str],
    least_trust: Trust,
    condition: fn(&Config) -> bool,
    actions: &'static [Action],
}

const fn row(
    names: &'static [&'static str],
    least_trust: Trust,
    condition: fn(&Config) -> bool,
    actions: &'static [Action],
) -> Row {
    Row { names, least_trust, condition, actions }
}

/// The part of the table that applies to one caller.
#[derive(Clone, Copy)]
pub struct Allowance<'a> {
    config: &'a Config,
    /// The names that apply.
    names: &'a [String],
    trust: Trust,
    /// Tells whether there is an administrator; `None` for a caller whom that does not concern.
    sign_in: Option<&'a SignIn>,
    is_password_user: bool,
}

impl<'a> Allowance<'a> {
    /// The allowance of `request` without an identity, whether or not it has one.
    pub fn without_identity(context: &'a Context, request: &Parts) -> Self {
        let sign_in: &SignIn = &context.access().sign_in;
        Self { sign_in: Some(sign_in), ..Self::with_trust(context.config(), Trust::of(request)) }
    }

    /// The rows for a caller without identity that has `trust`. They do not depend on whether there is an administrator.
    pub fn with_trust(config: &'a Config, trust: Trust) -> Self {
        let settings = &config.trefoil;
        let names: &[String] = if settings.require_token { &[] } else { &settings.anonymous_permissions };
        Self { config, names, trust, sign_in: None, is_password_user: false }
    }

    /// The allowance of `caller`, if it is a user of `basic_auth_users` and the server stands in for another product. In that product, the
    /// password only opens the port. `None` for all other callers, whose own permissions decide.
    pub fn of_password_user(context: &'a Context, caller: &Caller) -> Option<Self> {
        let config: &Config = context.config();
        let names = &config.trefoil.anonymous_permissions;
        let Evidence::ServiceToken(token) = &caller.evidence else { return None };
        if names.iter().any(|name| name == "trefoil" || name == "all") {
            return None;
        }
        let allowance = Self { config, names, trust: Public, sign_in: None, is_password_user: true };
        context.access().tokens.is_password_user(token).then_some(allowance)
    }

    /// The allowance of the caller of `request`; `None` if its own permissions decide.
    pub fn of_caller(context: &'a Context, request: &Parts) -> Option<Self> {
        if request.extensions.get::<Arc<Principal>>().is_none() {
            return Some(Self::without_identity(context, request));
        }
        Self::of_password_user(context, request.extensions.get::<Caller>()?)
    }

    /// Whether the caller is on the server's own host, and may do everything because there is no administrator yet.
    pub fn is_operator(self) -> bool {
        self.deciding_sign_in().is_some_and(|sign_in| !sign_in.has_administrator())
    }

    /// The sign-in of the server, if it depends on the administrator whether the caller may do everything.
    fn deciding_sign_in(self) -> Option<&'a SignIn> {
        self.sign_in.filter(|_| self.trust == OwnHost && self.has_any(&TRUSTING_NAMES))
    }

    /// Whether the table allows `action`.
    pub fn allows(self, action: Action) -> bool {
        let is_allowed_by = |row: &Row| {
            row.actions.contains(&action)
                && self.trust >= row.least_trust
                && self.has_any(row.names)
                && (row.condition)(self.config)
        };
        action == Nothing || TABLE.iter().any(is_allowed_by) || self.is_operator()
    }

    /// Checks that the table allows `action`.
    ///
    /// # Errors
    /// 401, or 403 for a caller who may read. The text says how to sign in. 503 while the answer depends on people that are not read yet.
    pub fn check(self, action: Action) -> HttpResult<()> {
        if self.allows(action) { Ok(()) } else { Err(refusal::of(self, action)) }
    }

    fn has_any(self, names: &[&str]) -> bool {
        self.names.iter().any(|name| names.contains(&name.as_str()))
    }
}

/// Whether senders of data or alerts make calls with `action`.
pub fn is_push(action: Action) -> bool {
    LIVE_PUSHES.contains(&action) || OTHER_PUSHES.contains(&action)
}

/// Whether callers without identity may read from other hosts.
pub fn lets_strangers_read(config: &Config) -> bool {
    Allowance::with_trust(config, Private).allows(Read)
}

/// Checks the names in the setting.
///
/// # Errors
/// An unknown name.
pub fn check_names(config: &Config) -> base::Result<()> {
    let known: BTreeSet<&str> = TABLE.iter().flat_map(|row| row.names).copied().collect();
    match config.trefoil.anonymous_permissions.iter().find(|name| !known.contains(name.as_str())) {
        Some(name) => Err(base::Error::invalid(format!(
            "{SETTING} has {name:?}, but may list only {}",
            Vec::from_iter(known).join(", ")
        ))),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests;
