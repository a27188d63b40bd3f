//! The cluster for the HTTP API: ring pages, and requests that another member answers.

mod problems;

use super::access_report::AccessReport;
use super::disk_peers::DiskReports;
use super::peer_reports::PeerReports;
use super::{ClusterNode, ClusterTime, Network};
use crate::alerting_switch::AlertingSwitch;
use crate::process_history::ProcessHistory;
use crate::retention::AgreedRetention;
use crate::sources::Sources;
use crate::stores::Stores;
use api::cluster::{
    Cluster, ClusterDisks, DiskReport, JoinAddressInfo, MaintenanceReport, MemberInfo, Request, Response,
    no_member,
};
use api::format_version::{FormatInfo, NodeRelease};
use api::health::{ClusterHealth, NodeHistory};
use bucket::Bucket;
use cluster::Members;
use cluster::expected::ExpectedMembers;
use cluster::fitness;
use cluster::format_version::FormatVersion;
use cluster::gossip::{Gossip, Notices};
use cluster::handoff::Handoff;
use cluster::identity::presence::Presence;
use cluster::installation::{ExpectedMember, InstallationRecord};
use cluster::lost_rows::LostRows;
use cluster::member::{Member, Role, State};
use cluster::membership::MemberStatus;
use cluster::ring::TOKENS;
use cluster::rpc::{Forwarder, is_refused};
use futures_util::future::BoxFuture;
use std::sync::Arc;
use tokio::sync::watch;

/// The HTTP API's view of the cluster: the members, and the connections for forwarding client requests.
pub struct HttpCluster {
    stores: Stores,
    bucket: Bucket,
    format: Option<Arc<FormatVersion>>,
    members: Members,
    record: Arc<InstallationRecord>,
    expected: Arc<ExpectedMembers>,
    retention: Arc<AgreedRetention>,
    sources: Arc<Sources>,
    own_roles: Vec<Role>,
    readiness: watch::Receiver<Option<&'static str>>,
    handoff: Option<Arc<Handoff>>,
    bucket_move: Option<Arc<bucket::Move>>,
    network: Option<(Forwarder, Arc<Gossip>)>,
    presence: Option<Arc<Presence>>,
    time: ClusterTime,
    disks: PeerReports<DiskReport>,
    history: PeerReports<NodeHistory>,
    access: PeerReports<AccessReport>,
    maintenance: PeerReports<MaintenanceReport>,
    alerting: AlertingSwitch,
    warnings: base::Warnings,
}

/// The components with which this process monitors itself.
pub struct OwnHealth {
    pub disks: Arc<DiskReports>,
    pub history: Arc<ProcessHistory>,
    /// The configuration in force.
    pub config: watch::Receiver<Arc<config::Config>>,
}

impl HttpCluster {
    /// Creates the API's view of `node`.
    pub fn new(
        node: &ClusterNode,
        stores: Stores,
        time: ClusterTime,
        OwnHealth { disks, history, config }: OwnHealth,
    ) -> Self {
        let connect = |network: &Network| (Forwarder::new(network.security.clone()), network.gossip.clone());
        let own_stores = stores.clone();
        let own_name = node.members.own().name.clone();
        let name = node.name();
        let reporter = name.to_string();
        let access = PeerReports::new(node, "access", move || {
            Vec::from_iter(AccessReport::of(&reporter, &config.borrow()))
        });
        Self {
            stores,
            bucket: node.disks.bucket().clone(),
            format: node.format.get().cloned(),
            members: node.members.clone(),
            record: node.record().clone(),
            expected: node.expected.clone(),
            retention: node.retention.clone(),
            own_roles: node.members.own().configured_roles(),
            sources: node.sources.clone(),
            readiness: node.readiness.subscribe(),
            handoff: node.handoff.get().cloned(),
            bucket_move: node.bucket_move.clone(),
            network: node.network.as_ref().map(connect),
            presence: node.claim.as_ref().map(|claim| claim.presence()),
            time,
            disks: PeerReports::new(node, "disk_space", move || disks.get()),
            history: PeerReports::new(node, "history", move || vec![history.report(&name)]),
            access,
            maintenance: PeerReports::new(node, "maintenance", move || {
                own_stores.maintenance_reports(&own_name)
            }),
            alerting: node.alerting(),
            warnings: node.warnings.clone(),
        }
    }

    async fn notices(&self) -> Notices {
        match (&self.network, &self.presence) {
            (Some((_, gossip)), _) => gossip.notices().await,
            (None, Some(presence)) => {
                let mut notices = Notices::of(&self.members.own().name, presence, &self.warnings);
                notices.losses = notices.losses.with_rows(LostRows::of(&self.members.view()));
                notices
            }
            (None, None) => Notices::default(),
        }
    }

    /// Accepts the loss of the content of the bucket's directory, so that this process can use the directory
    /// again. Returns `false` if nothing was lost.
    async fn give_up_directory(&self) -> base::Result<bool> {
        if self.bucket.check_mount().await.is_ok() {
            return Ok(false);
        }
        let losses = self.notices().await.losses;
        let view = self.members.view();
        let healthy = view.members().iter().filter(|status| status.is_healthy);
        losses.check_directory_is_lost(healthy.map(|status| status.member.name.clone()))?;
        self.bucket.accept_empty_directory().await?;
        tracing::warn!("gave up the earlier content of the {}", self.bucket.address());
        Ok(true)
    }

    /// Forwards `request` to the first of `members` that can be reached.
    async fn forward_to(&self, members: Vec<Arc<Member>>, role: Role, mut request: Request) -> Response {
        let Some((forwarder, _)) = &self.network else { return no_member(role) };
        for member in members {
            match forwarder.forward(&member.address, request).await {
                Ok(response) => return response,
                Err(unsent) => {
                    tracing::debug!(member = %member.name, error = %unsent.error, "cannot forward a request");
                    if is_refused(&unsent.error) {
                        self.members.suspect(&member.name);
                    }
                    match unsent.request {
                        Some(unsent) => request = unsent,
                        // The member may have received the request, so it is not sent again. Return an error, because a push must
                        // not fail silently.
                        None => return no_member(role),
                    }
                }
            }
        }
        no_member(role)
    }
}

/// Describes a missing member that is known only from the installation's record. The times refer to its last
/// start.
fn missing_info((name, member): (&Arc<str>, &ExpectedMember)) -> MemberInfo {
    let started_ns = i64::try_from(member.incarnation).unwrap_or(0);
    MemberInfo {
        name: name.to_string(),
        state: "UNHEALTHY",
        address: String::new(),
        zone: member.zone.clone(),
        roles: Role::ALL.iter().copied().filter(|role| member.has_role(*role)).collect(),
        is_read_only: false,
        registered_ns: started_ns,
        heard_ns: started_ns,
        share: 0.0,
        tokens: Vec::new(),
    }
}

impl Cluster for HttpCluster {
    fn ready(&self) -> base::Result<()> {
        let waits_for = self.readiness.borrow().map(str::to_owned);
        let reason = fitness::unreadiness(&self.members.judged_view()).or(waits_for);
        reason.map_or(Ok(()), |reason| Err(base::Error::unavailable(reason)))
    }

    fn has_role(&self, role: Role) -> bool {
        self.own_roles.contains(&role)
    }

    fn has_withdrawn(&self, role: Role) -> bool {
        let view = self.members.judged_view();
        view.member(view.own_name()).is_some_and(|own| own.member.has_withdrawn(role))
    }

    fn forward(&self, role: Role, request: Request) -> BoxFuture<'_, Response> {
        Box::pin(self.forward_to(self.members.with_role(role), role, request))
    }

    fn format_info(&self) -> Option<FormatInfo> {
        let status = self.format.as_ref()?.status();
        let view = self.members.view();
        let node = |status: &MemberStatus| NodeRelease {
            name: status.member.name.to_string(),
            release: status.member.format.as_ref().map(|record| record.release.clone()),
            reads: status.member.reads_format(),
        };
        Some(FormatInfo {
            version: status.version,
            newest: status.newest,
            rises_in_seconds: status.rises_in_ns.map(|left_ns| left_ns / base::unit::SECOND_NS),
            outlook: status.outlook,
            nodes: view.members().iter().map(node).collect(),
        })
    }

    fn raise_format(&self) -> BoxFuture<'_, base::Result<u32>> {
        match &self.format {
            Some(format) => format.raise(),
            None => Box::pin(std::future::ready(Err(base::Error::bug("this node has no format version")))),
        }
    }

    fn installation(&self) -> BoxFuture<'_, base::Result<Option<String>>> {
        Box::pin(self.bucket.unless_away(cluster::identity::stored_id(&self.bucket)))
    }

    fn is_alone(&self) -> bool {
        self.network.is_none()
    }

    fn owns(&self, role: Role, work: &str) -> bool {
        self.members.owns(role, work)
    }

    fn forward_to_owner(&self, role: Role, work: String, request: Request) -> BoxFuture<'_, Response> {
        let owners = match role {
            Role::Ruler => super::alerts::holders(&self.members, &work),
            _ => self.members.owner(role, &work).into_iter().collect(),
        };
        Box::pin(self.forward_to(owners, role, request))
    }

    /// Returns the index of this node among the members with `role`, in the order of their names, and the
    /// number of these members.
    fn position(&self, role: Role) -> (usize, usize) {
        let view = self.members.view();
        let own = self.members.own().name.clone();
        // Unfit members are counted too, so that positions do not shift while a member is unfit.
        let has_role = |member: &Member| member.roles.contains(&role) || member.has_withdrawn(role);
        let peers = view.members().iter().filter(|status| has_role(&status.member));
        (peers.clone().filter(|status| status.member.name < own).count(), peers.count())
    }

    fn members(&self) -> Vec<MemberInfo> {
        let view = self.members.view();
        let info = |status: &MemberStatus| {
            let member = &status.member;
            let tokens = view.ring().tokens_of(&member.name);
            MemberInfo {
                name: member.name.to_string(),
                state: match member.state {
                    _ if !status.is_healthy => "UNHEALTHY",
                    State::Joining => "JOINING",
                    State::Active => "ACTIVE",
                    State::Leaving => "LEAVING",
                },
                address: member.address.clone(),
                zone: member.zone.clone(),
                roles: member.configured_roles(),
                is_read_only: member.read_only,
                registered_ns: member.registered_ns,
                heard_ns: status.heard_ns,
                share: tokens.len() as f64 / TOKENS as f64,
                tokens,
            }
        };
        let mut members: Vec<_> =
            view.members().iter().map(info).chain(view.unlisted_members().map(missing_info)).collect();
        members.sort_by(|a, b| a.name.cmp(&b.name));
        members
    }

    fn join_addresses(&self) -> Vec<JoinAddressInfo> {
        let contacts = self.network.iter().flat_map(|(_, gossip)| gossip.contacts());
        let info = |(address, contact): (String, cluster::gossip::Contact)| JoinAddressInfo {
            address,
            answer: contact.answer,
            at_ns: contact.at_ns,
        };
        contacts.map(info).collect()
    }

    fn forget<'a>(&'a self, name: &'a str) -> BoxFuture<'a, base::Result<bool>> {
        Box::pin(async move {
            let is_known = self.members.view().member(name).is_some() || self.sources.waits_for(name);
            let was_expected = self.expected.forget(name).await;
            // Even if the bucket is down, rules must stop waiting for the node.
            if !was_expected.as_ref().is_err_and(|error| error.kind() == base::ErrorKind::Conflict) {
                self.members.forget(name);
                self.sources.dismiss(name);
            }
            Ok(was_expected? || is_known)
        })
    }

    fn health(&self) -> BoxFuture<'_, ClusterHealth> {
        Box::pin(async move {
            let Some(handoff) = &self.handoff else { return ClusterHealth::default() };
            let checked_notices = async {
                // The result of this check appears in the notices.
                let _ = self.bucket.check_mount().await;
                self.stores.check_lost_blocks().await;
                self.notices().await
            };
            let (health, notices, disks, (access, _)) =
                tokio::join!(handoff.health(), checked_notices, self.disks(), self.access.collect());
            let mut problems = self.problems(&health, &notices).await;
            problems.extend(disks.disks.iter().filter_map(DiskReport::problem));
            let mut notes = notices.notes(self.members.read(|_, now_ns| now_ns));
            if handoff.copies() <= 1 || self.members.view().ingester_count() <= 1 {
                notes.push("unflushed data is on the disk of a single ingester".to_owned());
            }
            notes.extend(self.alerting.note().map(str::to_owned));
            notes.extend(self.retention.notes());
            notes.extend(AccessReport::difference(access));
            notes.extend(self.bucket_move.as_ref().map(|bucket_move| bucket_move.note()));
            let unhealthy_count = problems.iter().filter(|problem| problem.is_unhealthy).count();
            let has_only_lost_blocks =
                unhealthy_count > 0 && unhealthy_count == notices.losses.block_problem_count();
            ClusterHealth { problems, has_only_lost_blocks, notes }
        })
    }

    fn history(&self) -> BoxFuture<'_, (Vec<NodeHistory>, Vec<String>)> {
        Box::pin(self.history.collect())
    }

    fn disks(&self) -> BoxFuture<'_, ClusterDisks> {
        Box::pin(async move {
            let (mut disks, unanswered) = self.disks.collect().await;
            disks.sort_by(|a, b| a.node.cmp(&b.node));
            ClusterDisks { disks, unanswered }
        })
    }

    fn maintenance(&self) -> BoxFuture<'_, Vec<MaintenanceReport>> {
        Box::pin(async move { self.maintenance.collect().await.0 })
    }

    fn confirm_time(&self, time_ns: i64) -> BoxFuture<'_, Vec<api::cluster::TimeConfirmation>> {
        Box::pin(self.time.confirm(time_ns))
    }

    fn confirm_takeover(&self) -> BoxFuture<'_, base::Result<()>> {
        Box::pin(super::standing::confirm(&self.record, &self.members))
    }

    fn confirm_loss(&self, name: Option<String>) -> BoxFuture<'_, base::Result<bool>> {
        Box::pin(async move {
            let had_lost_directory = name.is_none() && self.give_up_directory().await?;
            let had_lost_rows = match &self.handoff {
                Some(handoff) => handoff.confirm_loss(name.as_deref()).await?,
                None => false,
            };
            let had_lost_blocks = name.is_none() && self.stores.give_up_lost_blocks().await? > 0;
            let had_gap = name.is_none() && backup::restore_gap::confirm(&self.bucket).await?;
            Ok(had_gap || had_lost_directory || had_lost_rows || had_lost_blocks)
        })
    }
}
