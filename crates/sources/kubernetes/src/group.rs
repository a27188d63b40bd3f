//! The view that an agent has of its group: whether it is the elected member, and which targets are its own.

use model::stream::fingerprint;
use std::sync::Arc;
use tokio::sync::watch;

/// Place of this process in a group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum GroupView {
    /// There is no group, so this process does all the work.
    #[default]
    Alone,
    /// There is a group.
    Member {
        /// Name of this member.
        name: String,
        /// Whether this member is the elected leader, which does the work that must run only once.
        is_elected: bool,
        /// Sorted names of the members that scrape. Empty until they are known.
        members: Vec<String>,
    },
}

impl GroupView {
    /// Whether this member is the elected leader, which does the work that must run only once.
    pub fn is_elected(&self) -> bool {
        matches!(self, Self::Alone | Self::Member { is_elected: true, .. })
    }

    /// Whether all work on `node` belongs to another member. This is true for every node until the members are known.
    pub fn is_foreign(&self, node: &str) -> bool {
        let Self::Member { name, members, .. } = self else { return false };
        members.is_empty()
            || (node != name && members.binary_search_by(|member| member.as_str().cmp(node)).is_ok())
    }

    /// Whether this member owns the work named `key`. The owner is the member named `node`, if there is one.
    /// Otherwise rendezvous hashing chooses it, so that a member that joins or leaves moves only its own
    /// share.
    pub fn owns(&self, key: &[u8], node: &str) -> bool {
        let Self::Member { name, members, .. } = self else { return true };
        if members.binary_search_by(|member| member.as_str().cmp(node)).is_ok() {
            return node == name;
        }
        let key = fingerprint(key).to_le_bytes();
        let weight = |member: &&String| {
            fingerprint([key, fingerprint(member.as_bytes()).to_le_bytes()].as_flattened())
        };
        members.iter().max_by_key(weight) == Some(name)
    }
}

/// Handle of the current [`GroupView`]. By default this process is alone.
#[derive(Clone, Debug)]
pub struct Group {
    sender: Arc<watch::Sender<GroupView>>,
    changes: watch::Receiver<GroupView>,
}

impl Default for Group {
    fn default() -> Self {
        let (sender, changes) = watch::channel(GroupView::Alone);
        Self { sender: Arc::new(sender), changes }
    }
}

impl Group {
    /// The view of this moment.
    pub fn view(&self) -> GroupView {
        self.changes.borrow().clone()
    }

    /// Gives all handles another view.
    pub fn set(&self, view: GroupView) {
        self.sender.send_if_modified(|old| std::mem::replace(old, view) != *old);
    }

    /// See [`GroupView::is_elected`].
    pub fn is_elected(&self) -> bool {
        self.changes.borrow().is_elected()
    }

    /// See [`GroupView::owns`].
    pub fn owns(&self, key: &[u8], node: &str) -> bool {
        self.changes.borrow().owns(key, node)
    }

    /// Returns after a change of the view that this handle has not waited for yet.
    pub async fn changed(&mut self) {
        // Cannot fail: this handle has the sender.
        let _ = self.changes.changed().await;
    }

    /// Returns as soon as [`Group::is_elected`] has this value.
    pub async fn wait_for_election(&self, is_elected: bool) {
        let _ = self.changes.clone().wait_for(|view| view.is_elected() == is_elected).await;
    }

    /// Runs `work` whenever this member is elected, and cancels it when another member is. Returns when `work` completes.
    pub async fn while_elected<F: Future>(&self, mut work: impl FnMut() -> F) -> F::Output {
        loop {
            self.wait_for_election(true).await;
            tokio::select! {
                output = work() => return output,
                () = self.wait_for_election(false) => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn owners(members: &[&str], node: &str) -> Vec<String> {
        let members: Vec<String> = members.iter().map(|name| (*name).to_owned()).collect();
        let owner = |key: u32| {
            let view = |name: &String| GroupView::Member {
                name: name.clone(),
                is_elected: false,
                members: members.clone(),
            };
            let owners: Vec<_> =
                members.iter().filter(|name| view(name).owns(&key.to_le_bytes(), node)).collect();
            assert_eq!(owners.len(), 1);
            owners[0].clone()
        };
        (0..3000).map(owner).collect()
    }

    #[test]
    fn shares_are_even_and_only_that_of_a_leaving_member_moves() {
        let before = owners(&["a", "b", "c"], "other");
        let after = owners(&["a", "c"], "");
        for name in ["a", "b", "c"] {
            assert!((900..1100).contains(&before.iter().filter(|owner| *owner == name).count()));
        }
        assert!(before.iter().zip(&after).all(|(before, after)| before == after || before == "b"));
    }

    #[test]
    fn targets_on_the_node_of_a_member_are_its_own() {
        assert!(owners(&["a", "b", "c"], "b").iter().all(|owner| owner == "b"));
    }
}
