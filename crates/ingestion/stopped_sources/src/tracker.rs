//! Derives the stops from the reports of this node and the announcements of the others. Callers pass the
//! time.
//!
//! A *stop* is a period in which a source delivers no data. `Tracker::update` collects three kinds: failures
//! that a running node reports, overdue scrapes, and *orphans*, which are the sources of a node that has gone
//! down. An orphan ends when its node returns, when another node takes the source over, or when it expires.
//! `set_lasting` then merges these with the known stops, and keeps ended stops for a while.

use crate::stop::DETECTION_NS;
use crate::{Announcement, RECOVERY_NS_MAX, Report, Source, SourceKind, Stop};
use base::unit::{HOUR_NS, MINUTE_NS};
use std::collections::BTreeMap;
use std::sync::Arc;

/// If a source has not worked since its process started, its stop is assumed to have begun up to this long before.
const BEFORE_START_NS: i64 = HOUR_NS;

/// Time after which an orphaned source counts as removed on purpose.
pub(crate) const ORPHAN_EXPIRY_NS: i64 = 24 * HOUR_NS;

/// Time after which an orphaned source counts as removed if its node is no longer a member and another node has a source of that
/// name, as after a rollout. It is longer than a restart, and shorter than the time after which frozen rules raise an alert.
pub(crate) const REPLACED_EXPIRY_NS: i64 = 2 * MINUTE_NS;

/// A source that stops again within this time continues its earlier stop.
const RELAPSE_NS: i64 = MINUTE_NS;

/// Maximum number of stops that are kept. Stops that have ended are evicted first.
const STOPS_MAX: usize = 1024;

/// Another member of the cluster.
#[derive(Clone, Debug)]
pub struct Peer {
    pub name: Arc<str>,
    pub state: PeerState,
    pub announcement: Announcement,
    /// Whether the peer has no announcement that this node can read, so that it may have any source.
    pub has_unknown_sources: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerState {
    /// The peer's sources have not started yet.
    Starting,
    Active,
    /// The peer is unresponsive or is leaving.
    Down,
}

/// Tracks the sources of this node and of its peers, and their stops.
#[derive(Debug)]
pub struct Tracker {
    own_name: Arc<str>,
    /// First update in which the sources of this node could work.
    active_ns: Option<i64>,
    own_sources: Vec<Source>,
    /// The sources of each peer that become orphans when it goes down.
    peer_sources: BTreeMap<Arc<str>, Vec<Source>>,
    stops: Vec<Stop>,
}

impl Tracker {
    pub fn new(own_name: Arc<str>) -> Self {
        Self {
            own_name,
            active_ns: None,
            own_sources: Vec::new(),
            peer_sources: BTreeMap::new(),
            stops: Vec::new(),
        }
    }

    /// Applies the current state. `reports` is `None` while this node is starting or leaving. `overdue` holds the stops of overdue scrapes.
    pub fn update(&mut self, reports: Option<Vec<Report>>, overdue: Vec<Stop>, peers: &[Peer], now_ns: i64) {
        let is_active = reports.is_some();
        let mut failures = reports.map(|reports| self.take_reports(reports, now_ns)).unwrap_or_default();
        let mut orphans = self.new_orphans(peers, now_ns);
        orphans.extend(self.stops.iter().filter(|stop| stop.is_orphan() && stop.lasts()).cloned());
        let active = || peers.iter().filter(|peer| peer.state == PeerState::Active);
        for stop in active().flat_map(|peer| &peer.announcement.stops) {
            let list = if stop.is_orphan() { &mut orphans } else { &mut failures };
            list.push(stop.clone());
        }
        let own = self.own_sources.iter().filter(|_| is_active);
        let running: Vec<_> = active().flat_map(|peer| &peer.announcement.sources).chain(own).collect();
        let has_unknown_sources = active().any(|peer| peer.has_unknown_sources);
        orphans.retain(|stop| {
            let is_back =
                (is_active && stop.node == self.own_name) || active().any(|peer| peer.name == stop.node);
            // A peer with unknown sources may have taken this source over. Distributors are excepted, because every release
            // announces that role.
            let may_be_taken_over = has_unknown_sources && stop.source.kind != SourceKind::Distributor;
            let is_member = peers.iter().any(|peer| peer.name == stop.node);
            let is_replaced = !is_member && running.iter().any(|other| other.is_same(&stop.source));
            let expiry_ns = if is_replaced { REPLACED_EXPIRY_NS } else { ORPHAN_EXPIRY_NS };
            let has_expired = now_ns.saturating_sub(stop.since_ns) > expiry_ns;
            !(is_back || may_be_taken_over || has_expired || stop.source.is_taken_over(&running))
        });
        failures.extend(orphans.into_iter().chain(overdue));
        self.set_lasting(failures, now_ns);
    }

    /// Declares that the node called `name` is gone for good, so that rules do not wait for its sources.
    pub fn dismiss(&mut self, name: &str) {
        let orphans = self.stops.iter_mut().filter(|stop| stop.is_orphan() && *stop.node == *name);
        orphans.for_each(|stop| stop.is_dismissed = true);
    }

    /// Returns the stops that rules must allow for. Ongoing stops come first, and then the order is by kind,
    /// the most specific first.
    pub fn stops(&self) -> Vec<Stop> {
        let mut stops: Vec<_> = self.stops.iter().filter(|stop| !stop.is_dismissed).cloned().collect();
        stops.sort_by_key(|stop| (!stop.lasts(), stop.source.kind));
        stops
    }

    /// Returns what this node tells its peers: its sources, its own ongoing failures, and the orphans that it
    /// knows. Overdue scrapes are not announced.
    pub fn announcement(&self) -> Announcement {
        let is_announced = |stop: &&Stop| {
            stop.lasts()
                && stop.source.feed.targets.is_none()
                && (stop.is_orphan() || stop.node == self.own_name)
        };
        Announcement {
            sources: self.own_sources.clone(),
            stops: self.stops.iter().filter(is_announced).cloned().collect(),
        }
    }

    /// Notes the sources of this node, and returns those that have stopped.
    fn take_reports(&mut self, reports: Vec<Report>, now_ns: i64) -> Vec<Stop> {
        let is_starting = now_ns - *self.active_ns.get_or_insert(now_ns) < DETECTION_NS;
        let earliest_ns = now_ns - if is_starting { BEFORE_START_NS } else { DETECTION_NS };
        let mut stops = Vec::new();
        self.own_sources.clear();
        for Report { source, failure } in reports {
            stops.extend(
                failure.map(|_| Stop {
                    earliest_ns,
                    ..Stop::new(&self.own_name, source.clone(), failure, now_ns)
                }),
            );
            if !self.own_sources.iter().any(|known| known.is_same(&source)) {
                self.own_sources.push(source);
            }
        }
        stops
    }

    /// Returns a stop for each source of the peers that have gone down since the last update, or were down
    /// when they became known.
    fn new_orphans(&mut self, peers: &[Peer], now_ns: i64) -> Vec<Stop> {
        // `left` starts with the sources from the last update. Active peers are removed from it, so what
        // remains belongs to peers that are down, restarting or no longer members. A peer that stays down has
        // an empty entry, so it yields orphans only once.
        let mut left = std::mem::take(&mut self.peer_sources);
        for Peer { name, state, announcement, .. } in peers {
            let mut running = Vec::new();
            match state {
                PeerState::Active => {
                    left.remove(name);
                    running.clone_from(&announcement.sources);
                }
                PeerState::Down => {
                    _ = left.entry(name.clone()).or_insert_with(|| announcement.sources.clone());
                }
                PeerState::Starting => {}
            }
            self.peer_sources.insert(name.clone(), running);
        }
        let mut orphans = Vec::new();
        for (node, sources) in left {
            for source in sources.into_iter().filter(|source| *source != Source::any_scraper()) {
                let mut stop = Stop::new(&node, source, None, now_ns);
                let has_failed =
                    |known: &&Stop| known.lasts() && known.node == node && known.source.is_same(&stop.source);
                if let Some(failed) = self.stops.iter().find(has_failed) {
                    (stop.since_ns, stop.earliest_ns) = (failed.since_ns, failed.earliest_ns);
                }
                orphans.push(stop);
            }
        }
        orphans
    }

    /// Begins or continues the stops in `lasting`, which may have duplicates, and ends all others.
    fn set_lasting(&mut self, lasting: Vec<Stop>, now_ns: i64) {
        self.stops.retain(|stop| {
            stop.ended_ns
                .is_none_or(|ended_ns| !stop.is_dismissed && (now_ns - ended_ns).abs() <= RECOVERY_NS_MAX)
        });
        // End all stops provisionally. The loop below reopens those that are in `lasting`.
        self.stops.iter_mut().for_each(|stop| _ = stop.ended_ns.get_or_insert(now_ns));
        for mut stop in lasting {
            // The clock of another node may be ahead.
            let ahead_ns = stop.since_ns.saturating_sub(now_ns).max(0);
            stop.since_ns -= ahead_ns;
            stop.earliest_ns = stop.earliest_ns.saturating_sub(ahead_ns);
            let is_continued = |known: &&mut Stop| {
                known.is_same(&stop) && known.ended_ns.is_none_or(|ended_ns| now_ns - ended_ns < RELAPSE_NS)
            };
            match self.stops.iter_mut().find(is_continued) {
                Some(known) => {
                    *known = Stop {
                        since_ns: known.since_ns.min(stop.since_ns),
                        earliest_ns: known.earliest_ns.min(stop.earliest_ns),
                        is_dismissed: known.is_dismissed || stop.is_dismissed,
                        ..stop
                    };
                }
                None => self.stops.push(stop),
            }
        }
        self.stops.sort_by_key(|stop| !stop.lasts());
        self.stops.truncate(STOPS_MAX);
    }
}

#[cfg(test)]
mod tests;
