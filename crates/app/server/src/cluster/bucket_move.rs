//! Tells a move to another bucket which processes must pause their writes for it.

use super::ClusterNode;
use bucket::{Move, Participants, Process};
use cluster::member::{Member, Role, State};
use cluster::view::View;
use std::collections::BTreeSet;
use std::sync::Arc;

impl ClusterNode {
    /// Registers the members of this node's cluster as the participants of `bucket_move`.
    pub fn take_part_in(&mut self, bucket_move: Option<Arc<Move>>) {
        let Some(bucket_move) = bucket_move else { return };
        let members = self.members.clone();
        let claim = self.claim.clone();
        let record = self.record.clone();
        bucket_move.set_participants(Box::new(move || {
            let view = members.judged_view();
            let own = members.own();
            let mut absent = absent_members(&view);
            // A node that has not read the record, or is still starting, does not know all members.
            if own.state != State::Active || record.current().number == 0 {
                absent.insert(own.name.to_string());
            }
            if view.may_have_strangers() || claim.as_ref().is_some_and(|claim| !claim.is_undisputed()) {
                absent.insert("the check that no other server uses the bucket".to_owned());
            }
            let running = view.members().iter().filter(|status| status.is_healthy);
            let running = running.map(|status| process_of(&status.member)).collect();
            Participants { own: process_of(&own), running, absent: absent.into_iter().collect() }
        }));
        self.bucket_move = Some(bucket_move);
    }
}

/// The members that may still write to the bucket, although they do not answer.
fn absent_members(view: &View) -> BTreeSet<String> {
    let may_flush = |member: &Member| member.roles.contains(&Role::Ingester) && !member.has_written_all;
    let silent =
        view.members().iter().filter(|status| !status.is_healthy && status.member.state == State::Leaving);
    let flushing =
        silent.map(|status| &status.member).filter(|member| may_flush(member)).map(|member| &member.name);
    view.missing_members().map(|(name, _)| name).chain(flushing).map(ToString::to_string).collect()
}

fn process_of(member: &Member) -> Process {
    Process { node: member.name.clone(), incarnation: member.incarnation }
}
