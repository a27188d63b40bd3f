//! Detects data sources that have stopped, so that the rules that read their data can be frozen.
//!
//! Once a second, `Sources::update` does the following:
//!
//! - It collects the reports of this process's sources, the announcements of the other members, and the
//!   scrapes that are overdue.
//! - It passes them to the `Tracker`, which decides which sources have stopped, and publishes the result in
//!   `Stops`.
//! - It updates this node's own announcement, which reaches the other members by gossip.

mod records;
mod writes;

use api::context::SignalStore;
use base::Clock;
use base::metrics::{Metric, Registry};
use base::unit::SECOND_NS;
use cluster::Members;
use cluster::fitness;
use cluster::member::{Member, Role, State};
use cluster::membership::MemberStatus;
use cluster::view::View;
use model::PerSignal;
use parking_lot::Mutex;
use spanmetrics::SpanMetrics;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use stopped_sources::{
    Announcement, Feed, LabelValues, Peer, PeerState, Report, Scrapes, Source, SourceKind, Stop, Stops,
    Targets, Tracker,
};
use writes::{Failures, WatchedAppend};

/// Time between two updates, which equals the gossip interval.
const INTERVAL: Duration = Duration::from_secs(1);

/// Largest difference between the clocks of two nodes that both pass the clock check.
const SKEW_NS_MAX: i64 = 30 * SECOND_NS;

static STOPPED: Metric = Metric::gauge(
    "trefoil_stopped_sources",
    "Sources of data in Trefoil itself that have stopped on any node, as this node knows them.",
    &["kind"],
);

/// Returns the present state of some sources of this process. It must not wait.
type Reporter = Box<dyn Fn() -> Vec<Report> + Send + Sync>;

/// The sources of all nodes.
pub struct Sources {
    members: Members,
    clock: Clock,
    registry: Registry,
    reporters: Mutex<Vec<Reporter>>,
    tracker: Mutex<Tracker>,
    scrapes: Mutex<Scrapes>,
    /// Time up to which all scrape records have been read. A node that cannot read the records must not
    /// consider scrapes overdue.
    read_ns: Mutex<i64>,
    failures: Arc<Mutex<Failures>>,
    stops: Stops,
}

impl Sources {
    /// Follows the sources of `members` from now on.
    pub fn start(members: Members, clock: Clock, registry: Registry) -> Arc<Self> {
        let tracker = Mutex::new(Tracker::new(members.own().name.clone()));
        let sources = Arc::new(Self {
            members,
            clock,
            registry,
            reporters: Mutex::default(),
            tracker,
            scrapes: Mutex::default(),
            read_ns: Mutex::new(i64::MAX),
            failures: Arc::default(),
            stops: Stops::default(),
        });
        // The first evaluations of rules must know of the members that are down already.
        sources.update();
        let followed = sources.clone();
        base::task::spawn_restarting("stopped_sources", move || {
            let sources = followed.clone();
            async move {
                loop {
                    tokio::time::sleep(INTERVAL).await;
                    sources.update();
                }
            }
        });
        sources
    }

    /// Watches for failing writes to the cluster's `stores`, and shares scrape records through the metrics
    /// store. Call it before the stores are wrapped for remote write, so that the records are not forwarded
    /// to other installations.
    pub fn connect(self: &Arc<Self>, stores: &mut PerSignal<SignalStore>) {
        self.share_records(stores.metrics.clone());
        for store in stores.values_mut() {
            store.append =
                Arc::new(WatchedAppend(store.append.clone(), self.failures.clone(), self.clock.clone()));
        }
    }

    /// Adds sources of this process.
    pub fn add(&self, reporter: impl Fn() -> Vec<Report> + Send + Sync + 'static) {
        self.reporters.lock().push(Box::new(reporter));
    }

    /// Records a scrape of `targets`. `is_stored` is false if its samples have yet to be stored. The next
    /// scrape is due `within` this duration.
    pub fn note_scrape(&self, targets: &Arc<Targets>, within: Duration, is_stored: bool) {
        let now_ns = self.clock.now_ns();
        let due_ns = now_ns.saturating_add(within.as_nanos() as i64);
        self.scrapes.lock().note(&self.members.own().name, targets, now_ns..due_ns, is_stored);
    }

    /// Adds the generator of span metrics. Any distributor counts the spans that it receives.
    pub fn add_span_metrics(&self, metrics: &Arc<SpanMetrics>) {
        if !self.members.own().configured_roles().contains(&Role::Distributor) {
            return;
        }
        let mut names = LabelValues::of_names(["__name__"]);
        for name in spanmetrics::series_names() {
            names.add(&model::Labels::from_pairs([("__name__", name.as_str())]));
        }
        let metrics = Arc::downgrade(metrics);
        self.add(move || {
            let report = |tenants, failure| Report {
                source: Source::new(SourceKind::SpanMetrics, Feed::series(tenants, names.clone())),
                failure,
            };
            let failing = metrics
                .upgrade()
                .map(|metrics| metrics.failing_tenants())
                .filter(|tenants| !tenants.is_empty());
            let stopped = failing.map(|tenants| report(Some(tenants), Some("its samples cannot be stored")));
            std::iter::once(report(None, None)).chain(stopped).collect()
        });
    }

    pub fn stops(&self) -> Stops {
        self.stops.clone()
    }

    /// Declares that the node called `name` has been removed permanently.
    pub fn dismiss(&self, name: &str) {
        self.update();
        self.tracker.lock().dismiss(name);
        self.scrapes.lock().dismiss(name);
        self.update();
    }

    /// Whether rules wait for a source of the node called `name`.
    pub fn waits_for(&self, name: &str) -> bool {
        self.stops.get().iter().any(|stop| stop.lasts() && *stop.node == *name)
    }

    /// One note for the status about each source that is stopped.
    pub fn notes(&self) -> Vec<String> {
        let note = |stop: &Stop| {
            if stop.is_orphan() || !self.members.view().is_healthy(&stop.node) {
                format!(
                    "{stop}; rules that read its data are frozen: start the node, or run `trefoil cluster forget {}` if it was removed on purpose",
                    stop.node
                )
            } else {
                format!("{stop}; rules that read its data are frozen, and the log of the node has the cause")
            }
        };
        self.stops.get().iter().filter(|stop| stop.lasts()).map(note).collect()
    }

    fn update(&self) {
        self.stops.note_running(self.members.own().state != State::Joining, self.clock.now_ns());
        let view = self.members.view();
        self.stops.note_others(others_since_ns(&view));
        let distributors = self.members.with_role(Role::Distributor);
        let is_distributor = |name: &str| distributors.iter().any(|member| *member.name == *name);
        let others = view.members().iter().filter(|status| !view.is_own(&status.member.name));
        let peers: Vec<_> = others.map(|status| peer(status, is_distributor(&status.member.name))).collect();
        let has_wrong_clock = self.members.own().is_unfit_by(fitness::CLOCK);
        // Only an active node reports sources.
        let reports = (self.members.own().state == State::Active).then(|| {
            let mut reports: Vec<_> = self.reporters.lock().iter().flat_map(|reporter| reporter()).collect();
            if has_wrong_clock {
                // The span metrics generator timestamps its samples with this node's clock.
                let dates_samples = |report: &&mut Report| report.source.kind == SourceKind::SpanMetrics;
                reports
                    .iter_mut()
                    .filter(dates_samples)
                    .for_each(|report| report.failure = Some("the clock of its node is wrong"));
            }
            if is_distributor(view.own_name()) {
                reports.extend(
                    self.distributor_reports(distributors.iter().filter(|member| !view.is_own(&member.name))),
                );
            }
            reports
        });
        let mut tracker = self.tracker.lock();
        tracker.update(
            reports,
            self.overdue_scrapes(&peers),
            &peers,
            if has_wrong_clock { self.time_of_peers_ns() } else { self.clock.now_ns() },
        );
        self.publish(tracker.stops());
        let announcement = tracker.announcement().encode();
        if self.members.own().sources != announcement {
            self.members.update_own(|own| own.sources = announcement);
        }
    }

    /// Returns the reports of this node's distributor. The distributor counts as stopped only if all `others`
    /// cannot store data either, because senders retry.
    ///
    /// To tell the other nodes that it cannot store data, a distributor announces a source whose feed has no
    /// signals.
    fn distributor_reports<'a>(&self, others: impl Iterator<Item = &'a Arc<Member>>) -> Vec<Report> {
        if !self.failures.lock().last(self.clock.monotonic_ns()) {
            return vec![Report { source: distributor(), failure: None }];
        }
        let source = Source::new(SourceKind::Distributor, Feed { signals: [].into(), ..Feed::everything() });
        let mut announcements =
            others.map(|member| Announcement::decode(&member.sources).unwrap_or_default());
        let is_stopped = announcements.all(|announcement| announcement.sources.contains(&source));
        let stopped =
            is_stopped.then(|| Report { source: distributor(), failure: Some("it cannot store pushes") });
        std::iter::once(Report { source, failure: None }).chain(stopped).collect()
    }

    /// Whether this node may decide that scrapes are overdue: it must be active, and its clock must be right.
    fn can_judge_scrapes(&self) -> bool {
        let view = self.members.judged_view();
        let own = view.member(view.own_name()).map(|own| &own.member);
        own.is_some_and(|own| own.state == State::Active && !own.is_unfit_by(fitness::CLOCK))
    }

    fn overdue_scrapes(&self, peers: &[Peer]) -> Vec<Stop> {
        let name = self.members.own().name.clone();
        let now_ns = self.clock.now_ns();
        let can_judge = self.can_judge_scrapes();
        let names = peers.iter().map(|peer| &peer.name).chain([&name]);
        // How far each node's clock is behind this node's, up to `SKEW_NS_MAX`. A clock that is ahead or has
        // not been measured counts as 0.
        let mut lags_ns: BTreeMap<_, _> = names.map(|name| (name.clone(), 0)).collect();
        let clocks = self.members.peer_clocks().into_iter();
        lags_ns.extend(clocks.map(|peer| (peer.name, -peer.ahead_ns.clamp(-SKEW_NS_MAX, 0))));
        let mut scrapes = self.scrapes.lock();
        if can_judge {
            scrapes.end_removed(&name, self.stops.awake_since_ns(now_ns).unwrap_or(now_ns), now_ns);
        }
        // A node whose sources are unknown may have taken over any target.
        let mut active = peers.iter().filter(|peer| peer.state == PeerState::Active);
        if active.any(|peer| peer.has_unknown_sources) {
            return Vec::new();
        }
        scrapes.stops(now_ns.min(*self.read_ns.lock()), &lags_ns)
    }

    /// Returns the median of the other nodes' clocks. A node whose own clock is wrong uses it to timestamp
    /// stops.
    fn time_of_peers_ns(&self) -> i64 {
        let mut ahead_ns: Vec<i64> = self.members.peer_clocks().iter().map(|peer| peer.ahead_ns).collect();
        ahead_ns.sort_unstable();
        self.clock.now_ns().saturating_add(ahead_ns.get(ahead_ns.len() / 2).copied().unwrap_or(0))
    }

    fn publish(&self, stops: Vec<Stop>) {
        let before = self.stops.get();
        let is_new =
            |stop: &&Stop| !before.iter().any(|known| known.is_same(stop) && known.ended_ns == stop.ended_ns);
        for stop in stops.iter().filter(is_new) {
            if stop.lasts() { tracing::warn!("{stop}") } else { tracing::info!("{stop}") }
        }
        for kind in SourceKind::ALL {
            let count = stops.iter().filter(|stop| stop.lasts() && stop.source.kind == kind).count();
            self.registry.gauge(&STOPPED, &[kind.name()]).set(count as f64);
        }
        self.stops.set(stops);
    }
}

/// The time since which both a distributor and an ingester have run on other nodes without a restart.
fn others_since_ns(view: &View) -> Option<i64> {
    let first_start_ns = |role: Role| {
        let running = view.members().iter().filter(|status| status.is_healthy).map(|status| &status.member);
        let others = running.filter(|member| member.state == State::Active && !view.is_own(&member.name));
        others.filter(|member| member.roles.contains(&role)).map(|member| member.incarnation).min()
    };
    i64::try_from(first_start_ns(Role::Distributor)?.max(first_start_ns(Role::Ingester)?)).ok()
}

fn distributor() -> Source {
    Source::new(SourceKind::Distributor, Feed::everything())
}

/// Describes a member for the tracker. `takes_pushes` says whether the member is a distributor now. That is
/// derived from its roles.
fn peer(status: &MemberStatus, takes_pushes: bool) -> Peer {
    let member = &status.member;
    let state = match member.state {
        State::Joining => PeerState::Starting,
        State::Active if status.is_healthy => PeerState::Active,
        State::Active | State::Leaving => PeerState::Down,
    };
    let announced = Announcement::decode(&member.sources);
    let has_unknown_sources = announced.is_none();
    let mut announcement = announced.unwrap_or_default();
    announcement.sources.retain(|source| source.kind != SourceKind::Distributor);
    if takes_pushes || (state == PeerState::Down && member.roles.contains(&Role::Distributor)) {
        announcement.sources.push(distributor());
    }
    Peer { name: member.name.clone(), state, announcement, has_unknown_sources }
}
