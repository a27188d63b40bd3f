//! Decides whether this node is unfit compared with its peers, because of its clock or its bucket access, and
//! which roles it gives up then.
//!
//! Each node judges only itself, and publishes the result in its record. It takes the roles that it gives up out of
//! [`Member::roles`], so every node computes the same owners, whatever its release. `docs/internals/design/outages.md#fitness` has the reasons.

mod bucket_trial;
mod clock_vote;

pub use crate::member::unfitness::{BUCKET, CLOCK, Unfitness};
pub(crate) use bucket_trial::BucketTrial;

use crate::member::{Member, Role, State};
use crate::peer_clocks::PeerClock;
use crate::view::View;
use base::unit::{SECOND_NS, go_duration_text};
use clock_vote::{ClockVote, TOLERANCE_NS};
use std::sync::Arc;

/// The evidence that a node has about itself.
#[derive(Debug)]
pub(crate) struct Judge {
    clock: ClockVote,
    pub bucket: BucketTrial,
}

impl Judge {
    /// The judge of a node whose wall clock is `offset_ns` ahead of its monotonic clock.
    pub fn new(offset_ns: i64) -> Self {
        Self { clock: ClockVote::new(offset_ns), bucket: BucketTrial::default() }
    }

    /// Returns why this node is unfit and which roles it gives up, or `None` if it is fit. It gives up only
    /// roles that a fit peer has. `offset_ns` is as in [`Judge::new`].
    pub fn judge(&mut self, view: &View, peers: &[PeerClock], offset_ns: i64) -> Option<Unfitness> {
        let peers_ahead_ns: Vec<i64> = peers.iter().map(|peer| peer.ahead_ns).collect();
        // A wrong clock comes first, because it also makes an object store reject signatures.
        let (cause, reason) = match (self.clock.judge(&peers_ahead_ns, offset_ns), self.bucket.failure()) {
            (Some(ahead_ns), _) => (
                CLOCK,
                format!(
                    "its clock is {} those of the other nodes; correct the time of its host",
                    distance(ahead_ns)
                ),
            ),
            (None, Some(failure)) => (
                BUCKET,
                format!(
                    "it cannot use the bucket although other nodes can ({failure}); check its credentials and its \
                     connection to the bucket"
                ),
            ),
            (None, None) => return None,
        };
        let mut withdrawn_roles = view.member(view.own_name())?.member.configured_roles();
        // An unfit node stays an ingester, because the rows and copies on its disk are as safe as before.
        withdrawn_roles
            .retain(|role| *role != Role::Ingester && fit_peers(view).any(|peer| peer.roles.contains(role)));
        Some(Unfitness { cause: cause.to_owned(), reason, withdrawn_roles })
    }
}

fn fit_peers(view: &View) -> impl Iterator<Item = &Arc<Member>> {
    let peers =
        view.members().iter().filter(move |status| status.is_healthy && !view.is_own(&status.member.name));
    peers.map(|status| &status.member).filter(|peer| peer.state == State::Active && peer.unfitness.is_none())
}

/// Returns why clients should not be sent to this node, or `None` if its fitness is no obstacle. An unfit
/// node stays ready while it has a role that no fit node has, or while no fit node is ready, so that clients
/// always have a node to go to.
pub fn unreadiness(view: &View) -> Option<String> {
    let own = &view.member(view.own_name())?.member;
    let unfitness = own.unfitness.as_ref().filter(|unfitness| !unfitness.withdrawn_roles.is_empty())?;
    let is_replaced =
        own.roles.iter().all(|role| *role == Role::Ingester) && fit_peers(view).any(|peer| peer.is_ready);
    is_replaced.then(|| format!("this node is unfit: {}", unfitness.reason))
}

/// Returns status messages about unfit nodes, and about `clocks` that differ without a majority to decide
/// which one is wrong.
pub fn problems(view: &View, clocks: &[PeerClock]) -> Vec<String> {
    let healthy = view.members().iter().filter(|status| status.is_healthy);
    let mut problems: Vec<String> = healthy.filter_map(|status| problem_of(&status.member)).collect();
    let is_trusted = |name: &str| view.member(name).is_some_and(|status| !status.member.is_unfit_by(CLOCK));
    let times = clocks.iter().map(|peer| (peer.ahead_ns, &peer.name)).chain([(0, view.own_name())]);
    let times = times.filter(|(_, name)| is_trusted(name));
    if let (Some((first_ns, behind)), Some((last_ns, ahead))) = (times.clone().min(), times.max())
        && last_ns.saturating_sub(first_ns) > TOLERANCE_NS
    {
        problems.push(format!(
            "the clock of {ahead} is {} that of {behind}, and both go on because neither is outvoted; correct the time \
             of the host that is wrong",
            distance(last_ns.saturating_sub(first_ns))
        ));
    }
    problems
}

fn problem_of(member: &Member) -> Option<String> {
    let Unfitness { reason, withdrawn_roles, .. } = member.unfitness.as_ref()?;
    let mut problem = format!("{} is unfit: {reason}", member.name);
    let kept: Vec<Role> = member.roles.iter().copied().filter(|role| *role != Role::Ingester).collect();
    for (text, roles) in
        [("other nodes do its work as", withdrawn_roles), ("no fit node can replace it as", &kept)]
    {
        if !roles.is_empty() {
            let names: Vec<&str> = roles.iter().map(|role| role.name()).collect();
            problem = format!("{problem}; {text} {}", names.join(", "));
        }
    }
    Some(problem)
}

/// Describes a clock that is `ahead_ns` ahead, such as `1m30s behind`.
fn distance(ahead_ns: i64) -> String {
    let rounded_ns = ahead_ns.saturating_abs().saturating_add(SECOND_NS / 2) / SECOND_NS * SECOND_NS;
    format!("{} {}", go_duration_text(rounded_ns), if ahead_ns > 0 { "ahead of" } else { "behind" })
}

/// Names of the `peers` whose clocks differ from this node's, the one with the oldest sample first.
pub(crate) fn dissenters(mut peers: Vec<PeerClock>) -> impl Iterator<Item = Arc<str>> {
    peers.retain(|peer| peer.ahead_ns.saturating_abs() > clock_vote::RECOVERY_TOLERANCE_NS);
    peers.sort_by_key(|peer| std::cmp::Reverse(peer.age_ns));
    peers.into_iter().map(|peer| peer.name)
}

/// Logs a change of the cause or of the withdrawn roles.
pub(crate) fn log_change(before: Option<&Unfitness>, after: Option<&Unfitness>) {
    match (before, after) {
        (Some(old), Some(new)) if old.cause == new.cause && old.withdrawn_roles == new.withdrawn_roles => {}
        (_, Some(Unfitness { reason, withdrawn_roles, .. })) => {
            tracing::error!(reason, ?withdrawn_roles, "this node is unfit, and leaves its work to fit nodes");
        }
        (Some(_), None) => tracing::info!("this node is fit again, and takes its work back"),
        (None, None) => {}
    }
}

#[cfg(test)]
mod tests;
