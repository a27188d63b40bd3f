//! Decides which rulers of a cluster hold the alerts of a tenant, and which one evaluates a rule group.
//!
//! Both follow from a ranking of the rulers. A tenant's *holders* are the first `HOLDERS_MAX` rulers in its
//! ranking, and share its alert state. A group is evaluated by the first ruler in its own ranking that is
//! able to (`is_own`). `fate` decides whether a group that has stopped reporting was removed or is only not
//! being evaluated.

use crate::alerting_switch::AlertingSwitch;
use alert_state::Header;
use alertmanager::AlertmanagerService;
use alertmanager::tenant::{Cluster, GroupFate, Knowledge, PostedAlert, Request};
use api::cluster::work_name;
use base::unit::HOUR_NS;
use base::{Error, Result};
use bytes::Bytes;
use cluster::member::{Member, Role};
use cluster::rpc::{Client, Services, is_refused};
use cluster::transport::{self, Service, Transport as _};
use cluster::{Members, fitness};
use config::Config;
use futures_util::future::BoxFuture;
use model::Tenant;
use rules::group::GroupSource;
use rules::ruler::{Ability, Assignment};
use rules::{GroupKey, Ruler};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

/// Names of the operations: for alerts that expire, for a [`Request`] to a holder, and for the [`Ability`] of a ruler.
const ALERTS: &str = "alerts";
const ALERT_STATE: &str = "alert-state";
const ABILITY: &str = "rule-ability";

const TIMEOUT: Duration = Duration::from_secs(10);
/// Time for which an evaluation waits for another node.
pub const EVALUATION_WAIT: Duration = Duration::from_secs(2);

const HOLDERS_MAX: usize = 3;

/// Maximum number of rulers that try a group at the same time. If a group fails on two rulers, the cause is
/// unlikely to be the node.
const EVALUATORS_MAX: usize = 2;

/// Time after which a rule file counts as removed if the node that had it is gone.
const LOST_FILE_NS: i64 = HOUR_NS;

/// The body of [`ALERTS`].
#[derive(Serialize, Deserialize)]
struct ExpiringAlerts {
    tenant: Tenant,
    alerts: Vec<PostedAlert>,
}

pub struct Rulers {
    pub alerting: AlertingSwitch,
    config: Arc<Config>,
    members: Members,
    /// `None` for a process without a cluster.
    network: Option<(Arc<Client>, Services)>,
    /// The ruler and the Alertmanager of this process. The references are weak, because both refer back to
    /// this struct.
    own: OnceLock<(Weak<Ruler>, Weak<AlertmanagerService>)>,
}

/// Returns the rulers that hold the alerts of the tenant whose work name is `work`, in rank order.
pub(super) fn holders(members: &Members, work: &str) -> Vec<Arc<Member>> {
    let mut ranked = members.ranked(Role::Ruler, work);
    ranked.truncate(HOLDERS_MAX);
    ranked
}

impl Rulers {
    pub fn new(node: &super::ClusterNode, config: Arc<Config>) -> Arc<Self> {
        let network = node.network.as_ref().map(|network| (network.client.clone(), network.services.clone()));
        Arc::new(Self {
            alerting: node.alerting(),
            config,
            members: node.members.clone(),
            network,
            own: OnceLock::new(),
        })
    }

    /// Lets other nodes call `ruler` and `service`.
    pub fn serve(self: &Arc<Self>, ruler: &Arc<Ruler>, service: &Arc<AlertmanagerService>) {
        self.own.get_or_init(|| (Arc::downgrade(ruler), Arc::downgrade(service)));
        if let Some((_, services)) = &self.network {
            for name in [ALERTS, ALERT_STATE, ABILITY] {
                services.add(name, Arc::new(Operation(name, self.clone())));
            }
        }
    }

    /// Starts the Alertmanager for each `known` tenant when this node becomes one of its holders. An
    /// Alertmanager without alerts does not run, so it cannot notice the change itself. Never returns.
    pub async fn follow_tenants(self: Arc<Self>, known: Arc<dyn Fn() -> BTreeSet<Tenant> + Send + Sync>) {
        let mut views = self.members.watch();
        let mut rulers = BTreeSet::new();
        let mut held = BTreeSet::new();
        loop {
            let current =
                self.members.with_role(Role::Ruler).iter().map(|ruler| ruler.name.clone()).collect();
            if current != rulers
                && !self.members.may_be_replaced(Role::Ruler)
                && let Ok((_, service)) = self.own()
            {
                let tenants: BTreeSet<_> =
                    known().into_iter().filter(|tenant| self.turn(tenant).is_some()).collect();
                tenants.difference(&held).for_each(|tenant| drop(service.for_tenant(tenant)));
                (rulers, held) = (current, tenants);
            }
            // The sender lives as long as the members.
            let _ = views.changed().await;
        }
    }

    pub fn own_name(&self) -> Arc<str> {
        self.members.own().name.clone()
    }

    /// Whether this process has handed its rules to other rulers because its clock is wrong.
    pub fn has_wrong_clock(&self) -> bool {
        let view = self.members.judged_view();
        let own = view.member(view.own_name()).map(|own| &own.member);
        own.is_some_and(|own| own.is_unfit_by(fitness::CLOCK) && own.has_withdrawn(Role::Ruler))
    }

    /// Names of the nodes that hold `tenant`'s alerts, in the order of their turns.
    pub fn holders(&self, tenant: &Tenant) -> Vec<Arc<str>> {
        match self.network {
            _ if !self.alerting.is_on() => Vec::new(),
            Some(_) => {
                holders(&self.members, &work_name(tenant)).iter().map(|holder| holder.name.clone()).collect()
            }
            None => vec![self.own_name()],
        }
    }

    /// Sends an expiring `alert` to the node `holder`.
    pub async fn post(&self, holder: &str, tenant: &Tenant, alert: PostedAlert) -> Result<()> {
        let alerts = vec![alert];
        if self.members.view().is_own(holder) {
            return self.own()?.1.put(tenant, alerts);
        }
        self.call(holder, ALERTS, encode(&ExpiringAlerts { tenant: tenant.clone(), alerts })?, TIMEOUT)
            .await
            .map(drop)
    }

    fn own(&self) -> Result<(Arc<Ruler>, Arc<AlertmanagerService>)> {
        let own = self.own.get().and_then(|(ruler, service)| ruler.upgrade().zip(service.upgrade()));
        own.ok_or_else(|| Error::unavailable("the ruler is not running"))
    }

    async fn call(
        &self,
        node: &str,
        operation: &'static str,
        body: Bytes,
        timeout: Duration,
    ) -> Result<Bytes> {
        let view = self.members.view();
        let (Some((client, _)), Some(status)) = (&self.network, view.member(node)) else {
            return Err(Error::unavailable(format!("{node} is no member of the cluster")));
        };
        let answer =
            client.send(&status.member.address, transport::Request { operation, body, timeout }).await;
        answer.inspect_err(|error| {
            tracing::debug!(node, operation, %error, "a ruler does not answer");
            if is_refused(error) {
                self.members.suspect(node);
            }
        })
    }

    fn own_ability(&self, group: &GroupKey) -> Ability {
        let settings = &self.config.ruler;
        let tenant = group.tenant.as_str();
        let is_in = |names: &str| names.split(',').any(|name| name.trim() == tenant);
        let is_enabled =
            settings.enabled_tenants.trim_matches([' ', ',']).is_empty() || is_in(&settings.enabled_tenants);
        if !self.alerting.is_on() || !is_enabled || is_in(&settings.disabled_tenants) {
            return Ability::Lacking;
        }
        self.own().map_or(Ability::Loading, |(ruler, _)| ruler.ability(group))
    }

    async fn ability_of(&self, node: &str, group: &GroupKey) -> Result<Ability> {
        if self.network.is_none() || self.members.view().is_own(node) {
            return Ok(self.own_ability(group));
        }
        decode(&self.call(node, ABILITY, encode(group)?, EVALUATION_WAIT).await?)
    }
}

impl Assignment for Rulers {
    /// A ruler evaluates a group unless a ruler that ranks before it reports that it can evaluate the group,
    /// or `EVALUATORS_MAX` of those rulers are already failing at it.
    fn is_own<'a>(&'a self, group: &'a GroupKey) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            let has_group = self.own_ability(group) != Ability::Lacking;
            if !has_group || self.network.is_none() {
                return has_group;
            }
            let ranked = self.members.ranked(Role::Ruler, &format!("{};{group}", group.tenant));
            let mut failing = 0;
            let Some(rank) = ranked.iter().position(|ruler| ruler.name == self.own_name()) else {
                return false;
            };
            for ruler in &ranked[..rank] {
                let ability = self.ability_of(&ruler.name, group).await.unwrap_or(Ability::Lacking);
                failing += usize::from(ability == Ability::Failing);
                if ability == Ability::Able || failing == EVALUATORS_MAX {
                    return false;
                }
            }
            true
        })
    }

    /// Whether this node may be in the minority of a network partition: more than half of the members appear
    /// unhealthy, and a ruler is among them.
    fn is_cut_off(&self) -> bool {
        let view = self.members.view();
        let lost: Vec<_> = view.members().iter().filter(|status| !status.is_healthy).collect();
        let has_lost_ruler = lost.iter().any(|status| status.member.roles.contains(&Role::Ruler));
        view.has_other_side() && has_lost_ruler && 2 * lost.len() > view.members().len()
    }

    /// Returns the most by which this node's clock is ahead of a peer's, or 0. Leads of more than a minute
    /// are ignored.
    fn clock_lead_ns(&self) -> i64 {
        let leads_ns = self.members.peer_clocks().into_iter().map(|peer| -peer.ahead_ns);
        leads_ns.filter(|lead_ns| *lead_ns <= base::unit::MINUTE_NS).fold(0, i64::max)
    }
}

impl Cluster for Rulers {
    /// Returns this node's rank among the tenant's holders. Returns `None` if it is not a holder, or has just
    /// resumed from a pause and does not know the other holders yet.
    fn turn(&self, tenant: &Tenant) -> Option<u32> {
        let turn = self.holders(tenant).iter().position(|holder| *holder == self.own_name())?;
        (!self.members.may_be_replaced(Role::Ruler)).then_some(turn as u32)
    }

    fn peers(&self, tenant: &Tenant) -> Vec<Arc<str>> {
        self.holders(tenant).into_iter().filter(|holder| *holder != self.own_name()).collect()
    }

    fn ask<'a>(
        &'a self,
        holder: &'a str,
        tenant: &'a Tenant,
        request: &'a Request,
    ) -> BoxFuture<'a, Result<Knowledge>> {
        Box::pin(async move {
            if self.members.view().is_own(holder) {
                return Ok(self.own()?.1.for_tenant(tenant).answer(request.clone()).await);
            }
            decode(&self.call(holder, ALERT_STATE, encode(&(tenant, request))?, TIMEOUT).await?)
        })
    }

    fn fate<'a>(&'a self, header: &'a Header, silent_ns: i64) -> BoxFuture<'a, GroupFate> {
        Box::pin(async move {
            let (Ok(group), Ok((ruler, _))) = (decode::<GroupKey>(header.key.as_bytes()), self.own()) else {
                return GroupFate::Unknown;
            };
            // The interval may have been raised since the last evaluation.
            let is_not_due =
                |own: &Arc<rules::Group>| own.key == group && silent_ns < own.interval_ns.saturating_mul(2);
            if self.is_cut_off() || ruler.groups(&group.tenant).iter().any(is_not_due) {
                return GroupFate::Unknown;
            }
            // Any ruler that has the group would evaluate it, so only the ruler that evaluated it last is
            // asked. If that ruler is gone, the group may have been in a file that only it had.
            let has_source = group.source() != GroupSource::Files;
            let last = self.ability_of(&header.ruler, &group).await;
            let is_gone =
                last.map_or(has_source || silent_ns > LOST_FILE_NS, |ability| ability == Ability::Lacking);
            if is_gone && self.own_ability(&group) == Ability::Lacking {
                GroupFate::Removed
            } else {
                GroupFate::NotEvaluated
            }
        })
    }
}

/// Answers the operation with this name.
struct Operation(&'static str, Arc<Rulers>);

impl Service for Operation {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let (_, service) = self.1.own()?;
            match self.0 {
                ABILITY => encode(&self.1.own_ability(&decode(&body)?)),
                ALERTS => base::task::run_blocking(move || put(&service, &body)).await,
                _ => {
                    let (tenant, request) = decode(&body)?;
                    encode(&service.for_tenant(&tenant).answer(request).await)
                }
            }
        })
    }
}

fn put(service: &AlertmanagerService, body: &[u8]) -> Result<Bytes> {
    let ExpiringAlerts { tenant, alerts } = decode(body)?;
    service.put(&tenant, alerts)?;
    Ok(Bytes::new())
}

fn encode(value: &impl Serialize) -> Result<Bytes> {
    serde_json::to_vec(value)
        .map(Bytes::from)
        .map_err(|error| Error::bug("alerts have no JSON").with_source(error))
}

fn decode<T: DeserializeOwned>(body: &[u8]) -> Result<T> {
    serde_json::from_slice(body)
        .map_err(|error| Error::invalid("cannot read the message of a ruler").with_source(error))
}
