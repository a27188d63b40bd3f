//! Draws a history from a seed. Each seed uses only a few kinds of faults, so that one kind neither hides nor excuses all others.

mod scenarios;

use super::{
    END, FAULTS_END, Fault, FaultKind, History, Host, Incident, Link, LinkFault, MINUTE, Node, NodeFault,
    NodeId, Replica, Role, Second, Service, Settings, Stop, Stranger, WARM_UP, Workload,
};
use fastrand::Rng;

/// The seeds of `--ci`. The tests of this module say what they must cover.
pub const CI_SEEDS: &[u64] =
    &[18771, 3330, 213638, 132813, 20, 28, 1687, 20367, 10791, 24, 15, 1, 990067, 992001];

/// The faults of members have random numbers of their own, which leave the other draws of a seed as they are.
const MEMBERS_SALT: u64 = 0x9a45_cd88_8d59_f0d6;
/// The same for the faults of a whole installation.
const INSTALLATION_SALT: u64 = 0x51c3_7be0_24af_98a9;
/// The same for slow receivers and failing targets.
const SURROUNDINGS_SALT: u64 = 0x3d07_a6f1_c95b_42e8;
/// The same for the [`scenarios`].
const SCENARIOS_SALT: u64 = 0x7c19_e532_8b63_0612;

#[derive(Clone, Copy, PartialEq)]
enum Family {
    Terminate,
    Kill,
    PowerCut,
    Pause,
    Reload,
    Sleep,
    FullDisk,
    SlowDisk,
    ReceiversDown,
    LinkTo(Host),
    Throttle,
    LostObjects,
    PeerLink,
    WrongClock,
    Replace,
    RestoreSnapshot,
}

/// Faults that must change no result.
const INTERRUPTIONS: [Family; 5] =
    [Family::Terminate, Family::Kill, Family::PowerCut, Family::Pause, Family::Reload];
const OF_ANY_SERVER: [Family; 7] = [
    Family::PowerCut,
    Family::Sleep,
    Family::FullDisk,
    Family::SlowDisk,
    Family::ReceiversDown,
    Family::LinkTo(Host::Receivers),
    Family::LinkTo(Host::Targets),
];
const OF_OBJECT_STORES: [Family; 3] = [Family::LinkTo(Host::Bucket), Family::Throttle, Family::LostObjects];
const OF_CLUSTERS: [Family; 6] = [
    Family::PeerLink,
    Family::PeerLink,
    Family::PeerLink,
    Family::WrongClock,
    Family::Replace,
    Family::RestoreSnapshot,
];

impl History {
    pub fn generate(seed: u64) -> Self {
        let random = &mut Rng::with_seed(seed);
        let nodes = nodes(random);
        let settings = settings(random, nodes.len() > 1);
        let mut workloads =
            vec![Workload::Lines, Workload::Samples, Workload::Spans, Workload::Events, Workload::Objects];
        workloads.extend(chance(random, 15).then_some(Workload::Comparison));
        let mut history = Self {
            seed,
            nodes,
            settings,
            workloads,
            incidents: incidents(random),
            faults: Vec::new(),
            planted_bug: None,
        };
        let families = history.families(random);
        for _ in 0..pick(random, &[1, 2, 3, 5, 8]) {
            let family = pick(random, &families);
            history.add_fault(random, family);
        }
        if history.is_cluster() && !history.workloads.contains(&Workload::Comparison) && chance(random, 35) {
            history.faults = vec![history.lasting_link_fault(random)];
        }
        history.faults.sort_by_key(|fault| fault.time.start);
        history.settings.reads_recorded = chance(random, 35);
        // A delete request flushes all rows, so some histories must do without one.
        let maintenance_percent = if history.is_cluster() { 70 } else { 30 };
        history.workloads.extend(chance(random, maintenance_percent).then_some(Workload::Maintenance));
        if !history.workloads.contains(&Workload::Comparison) {
            history.add_faults_of_members(&mut Rng::with_seed(seed ^ MEMBERS_SALT));
            history.add_faults_of_installation(&mut Rng::with_seed(seed ^ INSTALLATION_SALT));
            history.draw_scenario(&mut Rng::with_seed(seed ^ SCENARIOS_SALT));
        }
        history.add_surroundings(&mut Rng::with_seed(seed ^ SURROUNDINGS_SALT));
        history.settings.has_cluster_secret |= history.is_cluster() && history.may_start_without_secret();
        history
    }

    /// Whether a node may start when neither its disk nor the bucket has the secret of the cluster. Unless the settings state a
    /// secret, that node waits, while the checks expect it to serve.
    fn may_start_without_secret(&self) -> bool {
        let hits_bucket = |fault: &Fault| {
            matches!(
                fault.kind,
                FaultKind::Node(_, NodeFault::Link(Link::To(Host::Bucket), _))
                    | FaultKind::Throttle { .. }
                    | FaultKind::LostObjects { .. }
            )
        };
        let has_new_disk = self.faults.iter().any(Fault::loses_disk);
        self.has_late_store() || (has_new_disk && self.faults.iter().any(hits_bucket))
    }

    /// Targets mostly begin to fail during a fault, or just after it.
    fn add_surroundings(&mut self, random: &mut Rng) {
        self.settings.receiver_delay_s = pick(random, &[0, 0, 1, 4]);
        for replica in Replica::exporters() {
            let fault = random.choice(&self.faults).filter(|_| chance(random, 75));
            let near =
                fault.map_or(WARM_UP..FAULTS_END, |fault| fault.time.start..fault.time.start + 2 * MINUTE);
            let start = random.u32(near).max(WARM_UP);
            let end = start + pick(random, &[20, 4 * MINUTE, 9 * MINUTE, 10 * END]);
            self.incidents.push(Incident { replica, time: start..end });
        }
    }

    fn add_faults_of_members(&mut self, random: &mut Rng) {
        if self.count(Role::Ingester) > 1 && chance(random, 15) {
            self.faults = self.successive_deaths(random);
        }
        let compactors = self.with_role(Role::Compactor, random);
        // A node with a new name may rightly replace the only compactor with the longer retention.
        let can_differ = compactors.len() > 1 && !self.faults.iter().any(Fault::renames_node);
        if can_differ && self.workloads.contains(&Workload::Maintenance) && chance(random, 30) {
            let kind = FaultKind::Node(compactors[0], NodeFault::ShortRetention);
            self.faults.push(Fault { time: random.u32(WARM_UP..3 * MINUTE)..FAULTS_END, kind });
        }
        self.faults.sort_by_key(|fault| fault.time.start);
    }

    /// A late store, a second installation and a move follow each other, and the other faults fall among them.
    fn add_faults_of_installation(&mut self, random: &mut Rng) {
        if chance(random, 12) {
            self.faults = vec![self.lasting_fault(random)];
        } else if self.settings.has_object_store {
            let mut free_from = WARM_UP;
            if chance(random, 20) {
                free_from = self.add_late_store(random) + MINUTE;
            }
            if chance(random, 25) && free_from < FAULTS_END / 2 {
                free_from = self.add_second_installation(random, free_from);
            }
            if chance(random, 30) && free_from < FAULTS_END / 2 {
                self.add_move(random, free_from);
            }
        }
        self.faults.sort_by_key(|fault| fault.time.start);
    }

    /// A fault that must raise a built-in alert, which a mix of faults rarely leaves time for.
    fn lasting_fault(&self, random: &mut Rng) -> Fault {
        let mut families = vec![Family::FullDisk];
        families.extend(self.settings.has_object_store.then_some(Family::Throttle));
        let of_clusters = [Family::Kill, Family::PowerCut, Family::Pause, Family::WrongClock];
        families.extend(of_clusters.into_iter().filter(|_| self.is_cluster()));
        let family = pick(random, &families);
        let start = random.u32(WARM_UP..3 * MINUTE);
        let kind = match self.faults.iter().find(|fault| fault.shortens_retention()) {
            Some(fault) => fault.kind.clone(),
            None if family == Family::Throttle => FaultKind::Throttle { prefix: String::new(), percent: 100 },
            None => self.fault_kind(random, family, start),
        };
        Fault { time: start..FAULTS_END, kind }
    }

    /// Returns the time at which the store appears.
    fn add_late_store(&mut self, random: &mut Rng) -> Second {
        let end = pick(random, &[10, 40, 2 * MINUTE, 5 * MINUTE, 11 * MINUTE]) + random.u32(..30);
        // Other faults would excuse a missing page about the store.
        if end > 10 * MINUTE {
            self.faults.clear();
        }
        // No silence can be stored in time.
        self.incidents.retain(|incident| incident.replica.number != Replica::SILENCED);
        let how = pick(random, &[LinkFault::Drop, LinkFault::Reset { percent: 100 }]);
        self.faults.push(Fault { time: 0..end, kind: FaultKind::LateStore(how) });
        end
    }

    /// Returns the time at which it gives up.
    fn add_second_installation(&mut self, random: &mut Rng, earliest: Second) -> Second {
        let start = earliest + random.u32(..3 * MINUTE);
        let blind_s = pick(random, &[0, 0, 20, MINUTE]);
        let time = start..start + blind_s + 3 * MINUTE;
        // Only an installation that shows itself in the bucket keeps another one out.
        let can_hide = |fault: &Fault| match fault.kind {
            FaultKind::Node(_, NodeFault::Down(_) | NodeFault::Link(Link::To(Host::Bucket), _))
            | FaultKind::Throttle { .. }
            | FaultKind::LostObjects { .. } => fault.touches(&(start - MINUTE..time.end)),
            _ => false,
        };
        self.faults.retain(|fault| !can_hide(fault));
        if !self.workloads.contains(&Workload::Maintenance) {
            self.workloads.push(Workload::Maintenance);
        }
        let kind = pick(random, &[Stranger::SingleServer, Stranger::Cluster, Stranger::ClusterWithOwnSecret]);
        self.faults.push(Fault { time: time.clone(), kind: FaultKind::SecondInstallation { kind, blind_s } });
        time.end
    }

    /// A rollout restarts each node with the new bucket. One node restarts again when the old bucket is usually gone.
    fn add_move(&mut self, random: &mut Rng, earliest: Second) {
        let mut start = random.u32(earliest..=FAULTS_END / 2);
        let kind = FaultKind::Move { keeps_previous: random.bool() };
        self.faults.push(Fault { time: start..start + 1, kind });
        let restart = |node, start: Second| Fault {
            time: start..start + 5,
            kind: FaultKind::Node(node, NodeFault::Down(Stop::Terminate)),
        };
        for node in self.node_ids() {
            self.faults.push(restart(node, start));
            start += random.u32(30..70);
        }
        self.faults.push(restart(NodeId(random.u8(..self.nodes.len() as u8)), FAULTS_END - 5));
    }

    /// All ingesters but one die in turn, each when the rows of the one before are in blocks. The last one often loses its disk.
    fn successive_deaths(&self, random: &mut Rng) -> Vec<Fault> {
        let mut ingesters = self.with_role(Role::Ingester, random);
        let mut faults = Vec::new();
        let mut start = WARM_UP;
        let last = ingesters.pop();
        for node in ingesters {
            start += random.u32(40..80);
            let kind = FaultKind::Node(node, NodeFault::Down(Stop::Kill { after_syncs: random.u8(..12) }));
            faults.push(Fault { time: start..FAULTS_END, kind });
        }
        let loss = last.filter(|_| chance(random, 70)).map(|node| Fault {
            time: FAULTS_END - MINUTE..FAULTS_END,
            kind: FaultKind::Node(node, NodeFault::Down(Stop::Replace { has_new_name: false })),
        });
        faults.into_iter().chain(loss).collect()
    }

    /// The nodes with `role`, in random order.
    fn with_role(&self, role: Role, random: &mut Rng) -> Vec<NodeId> {
        let mut nodes: Vec<_> = self.node_ids().filter(|id| self.node(*id).roles.contains(&role)).collect();
        random.shuffle(&mut nodes);
        nodes
    }

    /// Pages are due only when a fault has lasted for minutes without any other, which a mix of faults rarely leaves time for.
    fn lasting_link_fault(&self, random: &mut Rng) -> Fault {
        let peers = Family::PeerLink;
        let receivers = Family::LinkTo(Host::Receivers);
        let family = pick(random, &[peers, peers, peers, receivers, receivers, Family::LinkTo(Host::Bucket)]);
        let start = random.u32(WARM_UP..3 * MINUTE);
        Fault { time: start..FAULTS_END, kind: self.fault_kind(random, family, start) }
    }

    fn families(&self, random: &mut Rng) -> Vec<Family> {
        let mut families = INTERRUPTIONS.to_vec();
        if !self.workloads.contains(&Workload::Comparison) {
            families.extend(OF_ANY_SERVER);
            families.extend(OF_OBJECT_STORES.iter().filter(|_| self.settings.has_object_store));
            families.extend(OF_CLUSTERS.iter().filter(|_| self.is_cluster()));
        }
        random.shuffle(&mut families);
        families.truncate(random.usize(1..=4));
        families
    }

    fn add_fault(&mut self, random: &mut Rng, family: Family) {
        let length_s = match family {
            Family::Reload | Family::Sleep | Family::LostObjects => 1,
            _ if self.workloads.contains(&Workload::Comparison) => random.u32(2..30),
            _ if INTERRUPTIONS.contains(&family) => pick(random, &[1, 3, 8, 20, 60, 200]) * random.u32(1..=3),
            _ => pick(random, &[5, 30, 100, 240]) * random.u32(2..=3),
        };
        let mut start = random.u32(WARM_UP..=FAULTS_END - length_s);
        // Many bugs need a second fault during the first one, or during the recovery from it.
        if let Some(previous) = self.faults.last().filter(|_| chance(random, 30)) {
            start = (previous.time.end + random.u32(0..30) - 15).clamp(WARM_UP, FAULTS_END - length_s);
        }
        let time = start..start + length_s;
        let kind = self.fault_kind(random, family, start);
        let is_wrong_clock =
            |kind: &FaultKind| matches!(kind, FaultKind::Node(_, NodeFault::WrongClock { .. }));
        // With several wrong clocks, no node can know which are right.
        if is_wrong_clock(&kind) && self.faults_during(time.clone()).any(|other| is_wrong_clock(&other.kind))
        {
            return;
        }
        let hits_all_nodes = [Family::PowerCut, Family::Terminate, Family::LinkTo(Host::Bucket)]
            .contains(&family)
            && chance(random, 30);
        let kinds = match kind {
            FaultKind::Node(_, fault) if hits_all_nodes => {
                self.node_ids().map(|id| FaultKind::Node(id, fault)).collect()
            }
            _ => vec![kind],
        };
        self.faults.extend(kinds.into_iter().map(|kind| Fault { time: time.clone(), kind }));
    }

    fn fault_kind(&self, random: &mut Rng, family: Family, start: Second) -> FaultKind {
        let node_count = self.nodes.len() as u8;
        let node = NodeId(random.u8(..node_count));
        let peer = NodeId((node.0 + random.u8(1..node_count.max(2))) % node_count);
        let fault = match family {
            Family::Sleep => return FaultKind::Sleep { minutes: pick(random, &[2, 30, 480]) },
            Family::ReceiversDown => return FaultKind::ReceiversDown,
            Family::Throttle => {
                let prefix =
                    pick(random, &["", "catalogue/", "cluster/", "team/", "alerts/", "rules/"]).to_owned();
                return FaultKind::Throttle { prefix, percent: pick(random, &[20, 60, 100]) };
            }
            Family::LostObjects => {
                return FaultKind::LostObjects {
                    prefix: pick(random, &["catalogue/", "cluster/", "rules/", "alerts/"]).to_owned(),
                };
            }
            Family::Terminate => NodeFault::Down(Stop::Terminate),
            Family::Kill => NodeFault::Down(Stop::Kill { after_syncs: random.u8(..12) }),
            Family::PowerCut => NodeFault::Down(Stop::PowerCut { after_syncs: random.u8(..12) }),
            Family::Pause => NodeFault::Down(Stop::Pause),
            Family::Replace => NodeFault::Down(Stop::Replace { has_new_name: random.bool() }),
            Family::RestoreSnapshot => NodeFault::Down(Stop::RestoreSnapshot {
                of: pick(random, &[node, node, peer]),
                taken_at: random.u32(WARM_UP / 2..start),
            }),
            Family::Reload => NodeFault::Reload,
            Family::WrongClock => {
                NodeFault::WrongClock { ahead_s: pick(random, &[-86_400, -600, -45, 45, 600, 86_400]) }
            }
            Family::FullDisk => NodeFault::FullDisk { free_bytes: random.u32(..4000) },
            Family::SlowDisk => NodeFault::SlowDisk { sync_ms: pick(random, &[100, 800, 3000]) },
            Family::LinkTo(host) => NodeFault::Link(Link::To(host), link_fault(random)),
            Family::PeerLink => {
                let link =
                    pick(random, &[Link::FromPeers, Link::ToPeers, Link::Peers, Link::To(Host::Node(peer))]);
                NodeFault::Link(link, link_fault(random))
            }
        };
        FaultKind::Node(node, fault)
    }
}

fn link_fault(random: &mut Rng) -> LinkFault {
    let ms = pick(random, &[100, 700, 3000]);
    let percent = pick(random, &[5, 30, 100]);
    pick(
        random,
        &[
            LinkFault::Drop,
            LinkFault::Drop,
            LinkFault::DropReplies,
            LinkFault::Delay { ms },
            LinkFault::Reset { percent },
        ],
    )
}

fn nodes(random: &mut Rng) -> Vec<Node> {
    // A cluster costs so much more than one server that these few still take most of the time.
    let count = if chance(random, 27) { pick(random, &[3, 3, 3, 3, 4, 5]) } else { 1 };
    let role_percent = pick(random, &[100, 100, 60]);
    let rule_file_percent = pick(random, &[100, 100, 100, 100, 60]);
    let scrape_percent = pick(random, &[0, 100, 100, 100]);
    let node = |_| Node {
        roles: Role::ALL.into_iter().filter(|_| chance(random, role_percent)).collect(),
        has_rule_file: chance(random, rule_file_percent),
        scrapes: chance(random, scrape_percent),
        clock_ahead_ms: random.i32(-500..500),
        cores: pick(random, &[1, 1, 1, 1, 2]),
        timer_slack_ms: pick(random, &[50, 200, 200, 200]),
    };
    let mut nodes: Vec<Node> = (0..count).map(node).collect();
    // Every kind of work needs at least one node.
    for role in Role::ALL {
        let node = &mut nodes[random.usize(..count)];
        if !node.roles.contains(&role) {
            node.roles.push(role);
        }
        node.has_rule_file |= role == Role::Ruler;
        node.scrapes |= role == Role::Distributor;
    }
    nodes.iter_mut().for_each(|node| node.scrapes &= node.roles.contains(&Role::Distributor));
    nodes
}

fn settings(random: &mut Rng, is_cluster: bool) -> Settings {
    let has_default_timers = chance(random, 65);
    let (evaluation_interval_s, group_wait_s, group_interval_s) =
        if has_default_timers { (MINUTE, 30, 5 * MINUTE) } else { (20, 5, 30) };
    let mut group_intervals_s = vec![group_interval_s];
    group_intervals_s.extend(chance(random, 25).then_some(pick(random, &[MINUTE, 10 * MINUTE])));
    Settings {
        has_object_store: is_cluster || chance(random, 35),
        has_cluster_secret: is_cluster && chance(random, 20),
        flush_bytes: pick(random, &[20_000, 100_000, 100_000_000]),
        cache_bytes: pick(random, &[50_000, 1_000_000_000, 1_000_000_000]),
        chunk_age_s: pick(random, &[MINUTE, 4 * MINUTE, 120 * MINUTE]),
        compaction_interval_s: pick(random, &[2 * MINUTE, 10 * MINUTE]),
        streams_max: random.u32(3..8),
        evaluation_interval_s,
        for_s: pick(random, &[0, MINUTE]),
        group_wait_s,
        group_intervals_s,
        groups_by_replica: random.bool(),
        shares_alert_name: chance(random, 15),
        reads_recorded: false,
        receiver_delay_s: 0,
    }
}

fn incidents(random: &mut Rng) -> Vec<Incident> {
    let mut incidents = Vec::new();
    for replica in Replica::all().filter(|replica| replica.service != Service::Exporter) {
        let latest_start = pick(random, &[2 * MINUTE, 6 * MINUTE, 12 * MINUTE, 2 * END]);
        let mut start = random.u32(WARM_UP..latest_start);
        while start < FAULTS_END {
            let end = start + pick(random, &[20, 3 * MINUTE, 4 * MINUTE, 9 * MINUTE, 10 * END]);
            incidents.push(Incident { replica, time: start..end });
            start = end + pick(random, &[MINUTE, 5 * MINUTE, END, END]);
        }
    }
    incidents
}

fn pick<T: Copy>(random: &mut Rng, choices: &[T]) -> T {
    choices[random.usize(..choices.len())]
}

fn chance(random: &mut Rng, percent: u8) -> bool {
    random.u8(..100) < percent
}

#[cfg(test)]
mod tests;
