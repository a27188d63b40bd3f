//! The retention that this process applies: the longest that any compactor has, including compactors that are
//! down.
//!
//! `State::others` holds only the other compactors' settings, never this node's. Each lookup combines this
//! node's current limits with them, so a reload cannot delete anything before the new settings have been
//! compared with those of the other compactors.

mod differences;
mod settings;
mod stored_setting;

pub use settings::{RetentionSettings, enforced_limits};
pub use stored_setting::{Setting, places};

use arc_swap::{ArcSwap, ArcSwapOption};
use base::{Warning, Warnings};
use cluster::expected::{ExpectedMembers, PeerRetention};
use cluster::installation::Standing;
use cluster::member::{Member, Role};
use differences::{Group, describe};
use limits::TenantLimits;
use serde::Deserialize as _;
use settings::TenantRetention;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use store::ReadSizeLimits;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

/// Time for which compactors may disagree without a warning, as they do during a rollout.
const ROLLOUT_TIME: Duration = Duration::from_secs(300);

static DISAGREEMENT: Warning = Warning {
    cause: "the compactors disagree about retention, so the longest period holds",
    fix: "give them the same settings, whose difference `trefoil cluster status` names",
};

static UNREAD: Warning = Warning {
    cause: "retention is suspended, because the installation's record has not been read since the start",
    fix: "restore the access to `cluster/installation` in the bucket, whose error is in the log",
};

/// Combines this node's retention settings with the other compactors' settings.
pub struct AgreedRetention {
    name: Arc<str>,
    is_compactor: bool,
    own: OnceLock<watch::Receiver<Arc<RetentionSettings>>>,
    state: ArcSwap<State>,
    /// The retention that the bucket has stored, while it limits this node. It counts like one more compactor.
    ceiling: ArcSwapOption<RetentionSettings>,
}

#[derive(Default)]
struct State {
    /// The distinct settings of the other compactors. Unknown settings count as the default, which keeps
    /// everything.
    others: Vec<Arc<RetentionSettings>>,
    /// Sentences for the status.
    notes: Vec<String>,
    /// Whether compactors that are still members disagree. Only an operator can resolve that.
    is_disputed: bool,
    /// Tenants whose overrides differ. They appear only in the log, because the status is readable without a
    /// token.
    tenants: Vec<String>,
}

impl AgreedRetention {
    /// Keeps everything until [`AgreedRetention::run`] knows the other compactors. `member` is this node.
    pub fn new(member: &Member) -> Arc<Self> {
        let is_compactor = member.configured_roles().contains(&Role::Compactor);
        let state = ArcSwap::from_pointee(State { others: vec![Arc::default()], ..State::default() });
        let ceiling = ArcSwapOption::empty();
        Arc::new(Self { name: member.name.clone(), is_compactor, own: OnceLock::new(), state, ceiling })
    }

    /// Whether this node is configured to apply retention.
    pub fn is_compactor(&self) -> bool {
        self.is_compactor
    }

    /// Whether there is a compactor, and all other compactors are known to have `settings`.
    pub fn all_have(&self, settings: &RetentionSettings) -> bool {
        let state = self.state.load();
        let has_compactor = self.is_compactor || !state.others.is_empty();
        has_compactor && state.others.iter().all(|other| **other == *settings)
    }

    /// Whether this node may store its `own` settings in place of those `in_bucket`, once all compactors have them.
    pub fn may_replace(
        &self,
        in_bucket: &RetentionSettings,
        own: &RetentionSettings,
        standing: Standing,
    ) -> bool {
        match standing {
            // It vouches for compactors without volumes. Unknown settings look like the default, so that proves nothing.
            Standing::Owner => self.is_compactor || *own != RetentionSettings::default(),
            // Otherwise another guest could still delete the data that this one keeps.
            Standing::Guest => self.is_compactor && own.holds_back(in_bucket) && !in_bucket.holds_back(own),
            Standing::Undecided => false,
        }
    }

    /// From now on, this node deletes nothing that `ceiling` keeps.
    pub fn set_ceiling(&self, ceiling: Option<RetentionSettings>) {
        self.ceiling.store(ceiling.map(Arc::new));
    }

    /// Sets the source of the settings of this node. Call it before [`AgreedRetention::run`].
    pub fn set_own(&self, own: watch::Receiver<Arc<RetentionSettings>>) {
        let _ = self.own.set(own);
    }

    /// Wraps this node's [`enforced_limits`] so that they have the agreed retention. Code that deletes data
    /// must use the result.
    pub fn limits(self: &Arc<Self>, limits: TenantLimits) -> TenantLimits {
        let agreed = self.clone();
        Arc::new(move |tenant| {
            let mut limits = limits(tenant);
            let state = agreed.state.load();
            let ceiling = agreed.ceiling.load();
            for other in
                state.others.iter().chain(ceiling.iter()).map(|settings| settings.of(tenant.as_str()))
            {
                if *other != TenantRetention::new(&limits, true) {
                    other.extend(Arc::make_mut(&mut limits));
                }
            }
            limits
        })
    }

    /// Returns the agreed limits on the size of stored data. `own` reads this node's limits.
    pub fn size_limits(self: &Arc<Self>, own: ReadSizeLimits) -> ReadSizeLimits {
        let agreed = self.clone();
        Arc::new(move || {
            let state = agreed.state.load();
            let ceiling = agreed.ceiling.load();
            state.others.iter().chain(ceiling.iter()).fold(own(), |limits, other| other.extend_sizes(limits))
        })
    }

    /// Sentences about the differences between the compactors.
    pub fn notes(&self) -> Vec<String> {
        self.state.load().notes.clone()
    }

    /// Runs `expected`, announces this node's settings through it, and follows the other nodes' settings.
    /// Runs until it is dropped.
    pub async fn run(&self, expected: &ExpectedMembers, warnings: &Warnings) {
        // The settings come first, so that the first entry of this node in the record has them.
        tokio::join!(biased; self.follow(expected, warnings), expected.run());
    }

    /// Announces this node's settings and updates the state whenever they or the peers' settings change.
    /// Raises a warning if a disagreement, or an unread record, lasts for `ROLLOUT_TIME`.
    async fn follow(&self, expected: &ExpectedMembers, warnings: &Warnings) {
        let Some(mut own) = self.own.get().cloned() else { return };
        let mut peers = expected.watch_peer_retention();
        let mut warn_at = None::<Instant>;
        loop {
            let settings = own.borrow_and_update().clone();
            let known = peers.borrow_and_update().clone();
            expected.set_retention(serde_json::to_value(&*settings).unwrap_or_default());
            if let Some(peers) = &known {
                self.update(&settings, peers);
            }
            let is_unread = known.is_none() && *settings != RetentionSettings::default();
            let is_held = self.is_compactor && (is_unread || self.state.load().is_disputed);
            warn_at = is_held.then(|| warn_at.unwrap_or_else(|| Instant::now() + ROLLOUT_TIME));
            let is_lasting = warn_at.is_some_and(|at| at <= Instant::now());
            warnings.set(&DISAGREEMENT, "", is_lasting && !is_unread);
            warnings.set(&UNREAD, "", is_lasting && is_unread);
            tokio::select! {
                // With a fixed order, simulations can be repeated.
                biased;
                Ok(()) = own.changed() => {}
                Ok(()) = peers.changed() => {}
                () = sleep_until(warn_at.unwrap_or_else(Instant::now)), if is_held && !is_lasting => {}
                else => return,
            }
        }
    }

    fn update(&self, own: &Arc<RetentionSettings>, peers: &[PeerRetention]) {
        let state = State::new(self.is_compactor.then_some((&self.name, own)), peers);
        if self.is_compactor && state.notes != self.state.load().notes {
            for note in &state.notes {
                tracing::warn!(tenants = state.tenants.join(" "), "{note}");
            }
        }
        self.state.store(Arc::new(state));
    }
}

impl State {
    /// Compares `peers` with each other, and with the name and settings of this node if it is a compactor.
    fn new(own: Option<(&Arc<str>, &Arc<RetentionSettings>)>, peers: &[PeerRetention]) -> Self {
        let mut parsed = BTreeMap::new();
        let mut groups = Vec::new();
        let mut unknown = Vec::new();
        for PeerRetention { node, settings, has_left } in peers {
            let settings = settings.as_ref().and_then(|(digest, value)| {
                let parse = || RetentionSettings::deserialize(&**value).ok().map(Arc::new);
                parsed.entry(digest).or_insert_with(parse).clone()
            });
            match settings {
                Some(settings) => Group::add(&mut groups, &settings, node, *has_left),
                None => unknown.push(node.clone()),
            }
        }
        let mut others: Vec<_> = groups.iter().map(|group| group.settings.clone()).collect();
        others.extend((!unknown.is_empty()).then(Arc::default));
        if let Some((name, settings)) = own {
            Group::add(&mut groups, settings, name, false);
        }
        let (notes, tenants) = describe(&groups, &unknown);
        let is_disputed = groups.iter().filter(|group| !group.staying.is_empty()).count() > 1;
        Self { others, notes, is_disputed, tenants }
    }
}

#[cfg(test)]
mod tests;
