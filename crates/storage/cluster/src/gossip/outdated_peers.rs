//! Refuses the nodes whose release is [too old](Member::is_outdated) for one cluster with this one.
//!
//! A node that starts beside such a node ends with the refusal. The reverse is not always possible: the first message of a starting
//! node does not name its release, and after that it ignores errors. So it is refused from its first record on. Both sides then act as
//! in a network partition, where queries warn of the rows that they cannot read, and the status has the refusal as a problem.

use super::SenderInfo;
use crate::member::{Member, OLDEST_PEER_RELEASE, State};
use crate::membership::News;
use base::{Error, ErrorKind, Result};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Time without a sign of life after which an outdated node counts as stopped. It calls its join addresses twice in this time.
const SILENCE_MAX: Duration = Duration::from_secs(60);
/// Stands in messages for a release that a node does not name.
const UNNAMED_RELEASE: &str = "a release before 0.2.0";

/// The outdated nodes that are running, by name.
#[derive(Default)]
pub struct OutdatedPeers(Mutex<BTreeMap<Arc<str>, OutdatedPeer>>);

struct OutdatedPeer {
    incarnation: u64,
    /// The message for the operator.
    refusal: String,
    heard_at: Instant,
}

impl OutdatedPeers {
    /// Notes the outdated nodes among `news`, and forgets those that have left or were upgraded.
    pub fn note(&self, news: &News) {
        for member in news.running_members() {
            if member.is_outdated() && member.state != State::Leaving {
                self.add(&member.name, member.incarnation, release_of(member));
            } else {
                self.forget(member);
            }
        }
    }

    /// Checks that `sender` is not known to be outdated.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`].
    pub(super) fn check(&self, sender: &SenderInfo) -> Result<()> {
        if sender.reads_format == 0 {
            self.add(&sender.name, sender.incarnation, UNNAMED_RELEASE);
        }
        match self.0.lock().get_mut(&sender.name) {
            Some(peer) if peer.incarnation == sender.incarnation => {
                peer.heard_at = Instant::now();
                Err(Error::new(ErrorKind::Conflict, peer.refusal.clone()))
            }
            _ => Ok(()),
        }
    }

    /// Returns a message for each outdated node that is running.
    pub fn refusals(&self) -> Vec<String> {
        let mut peers = self.0.lock();
        peers.retain(|_, peer| peer.heard_at.elapsed() <= SILENCE_MAX);
        peers.values().map(|peer| peer.refusal.clone()).collect()
    }

    fn add(&self, name: &Arc<str>, incarnation: u64, release: &str) {
        let [major, minor] = OLDEST_PEER_RELEASE;
        let refusal = format!(
            "node {name:?} runs {release}, but a rolling upgrade needs {major}.{minor}.0 or later on every node; stop all nodes and \
             upgrade them together"
        );
        let mut peers = self.0.lock();
        if !peers.contains_key(name) {
            tracing::error!("{refusal}");
        }
        peers.insert(name.clone(), OutdatedPeer { incarnation, refusal, heard_at: Instant::now() });
    }

    /// Forgets the process of `member`, or an earlier one with its name.
    fn forget(&self, member: &Member) {
        self.0.lock().retain(|name, peer| *name != member.name || peer.incarnation > member.incarnation);
    }
}

fn release_of(member: &Member) -> &str {
    member.format.as_ref().map_or(UNNAMED_RELEASE, |format| format.release.as_str())
}
