//! Collects the reports of the sources in this process, exchanges them with the other members, and publishes the stops.

mod watched_append;

pub use watched_append::WatchedAppend;

use base::Clock;
use base::metrics::{Metric, Registry};
use cluster::Members;
use cluster::fitness;
use cluster::member::{Role, State};
use cluster::membership::MemberStatus;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use stopped_sources::{
    Announcement, Feed, LabelValues, Peer, PeerState, Report, Source, SourceKind, Stop, Stops, Tracker,
};

/// Time between two updates, which is that between two rounds of gossip.
const INTERVAL: Duration = Duration::from_secs(1);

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
            stops: Stops::default(),
        });
        // The first evaluations of rules must know of the members that are down already.
        sources.update();
        let followed = sources.clone();
        task::spawn_restarting("stopped_sources", move || {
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

    /// Adds sources of this process.
    pub fn add(&self, reporter: impl Fn() -> Vec<Report> + Send + Sync + 'static) {
        self.reporters.lock().push(Box::new(reporter));
    }

    /// Adds the generator of span metrics, which writes to `append`. Any distributor counts the spans that it receives.
    pub fn add_span_metrics(&self, append: Arc<WatchedAppend>) {
        if !self.members.own().configured_roles().contains(&Role::Distributor) {
            return;
        }
        let mut names = LabelValues::of_names(["__name__"]);
        for name in spanmetrics::series_names() {
            names.add(&model::Labels::from_pairs([("__name__", name.as_str())]));
        }
        self.add(move || {
            let report = |tenants, failure| Report {
                source: Source::new(SourceKind::SpanMetrics, Feed::series(tenants, names.clone())),
                failure,
            };
            let failing = Some(append.failing_tenants()).filter(|tenants| !tenants.is_empty());
            let stopped = failing.map(|tenants| report(Some(tenants), Some(WatchedAppend::FAILURE)));
            std::iter::once(report(None, None)).chain(stopped).collect()
        });
    }

    pub fn stops(&self) -> Stops {
        self.stops.clone()
    }

    /// Declares that the node called `name` is gone for good.
    pub fn dismiss(&self, name: &str) {
        self.update();
        self.tracker.lock().dismiss(name);
        self.update();
    }

    /// Whether rules wait for a source of the node called `name`.
    pub fn waits_for(&self, name: &str) -> bool {
        self.stops.get().iter().any(|stop| stop.lasts() && *stop.node == *name)
    }

    /// One note for the status about each source that is stopped.
    pub fn notes(&self) -> Vec<String> {
        let note = |stop: &Stop| {
            if stop.is_orphan() {
                format!(
                    "{stop}; rules that read its data are frozen: start the node, or send forget={} to POST /ring if it was removed on purpose",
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
        let (view, distributors) = (self.members.view(), self.members.with_role(Role::Distributor));
        let is_distributor = |name: &str| distributors.iter().any(|member| *member.name == *name);
        let others = view.members().iter().filter(|status| !view.is_own(&status.member.name));
        let peers: Vec<_> = others.map(|status| peer(status, is_distributor(&status.member.name))).collect();
        let has_wrong_clock = self.members.own().is_unfit_by(fitness::CLOCK);
        let reports = (self.members.own().state == State::Active).then(|| {
            let mut reports: Vec<_> = self.reporters.lock().iter().flat_map(|reporter| reporter()).collect();
            if has_wrong_clock {
                let dates_samples = |report: &&mut Report| {
                    matches!(report.source.kind, SourceKind::Scraper | SourceKind::SpanMetrics)
                };
                reports
                    .iter_mut()
                    .filter(dates_samples)
                    .for_each(|report| report.failure = Some("the clock of its node is wrong"));
            }
            reports.extend(
                is_distributor(view.own_name()).then(|| Report { source: distributor(), failure: None }),
            );
            reports
        });
        let mut tracker = self.tracker.lock();
        tracker.update(
            reports,
            &peers,
            if has_wrong_clock { self.time_of_peers_ns() } else { self.clock.now_ns() },
        );
        self.publish(tracker.stops());
        let announcement = tracker.announcement().encode();
        if self.members.own().sources != announcement {
            self.members.update_own(|own| own.sources = announcement);
        }
    }

    /// The median of the other nodes' clocks, in which a node with a wrong clock must date its stops.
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

fn distributor() -> Source {
    Source::new(SourceKind::Distributor, Feed::everything())
}

/// `takes_pushes` says whether the member is among the distributors now. Its roles show that for every release.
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
