//! A node that runs the real gossip in simulated time, and has no rows. A seed does not decide which peers it calls, so a failed
//! history with such nodes may need several runs to fail again.

use base::metrics::Registry;
use base::{Clock, Result};
use bucket::Bucket;
use cluster::Members;
use cluster::gossip::{Gossip, OPERATION};
use cluster::identity::Identity;
use cluster::join::JoinAddresses;
use cluster::member::{Member, State};
use cluster::memory_network::MemoryNetwork;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

/// Time between two checks of a history.
pub const TICK: Duration = Duration::from_millis(500);

/// The node is killed when this is dropped.
pub struct Gossiping {
    pub members: Members,
    /// Its own connection.
    pub bucket: Bucket,
    gossip: Arc<Gossip>,
    network: MemoryNetwork,
    tasks: JoinSet<()>,
}

pub fn address(number: usize) -> String {
    format!("127.0.0.1:{}", number + 1)
}

impl Gossiping {
    /// Looks for the other nodes at the first `count` addresses. `bucket` is the connection of this node.
    ///
    /// # Errors
    /// The refusal of the other nodes.
    pub async fn join(
        own: Member,
        count: usize,
        network: &MemoryNetwork,
        bucket: Bucket,
        clock: &Clock,
    ) -> Result<Self> {
        let own_address = own.address.clone();
        bucket.set_clock(clock.clone());
        let join = JoinAddresses::new(&Vec::from_iter((0..count).map(address)), &own.name, &bucket)?;
        let members = Members::new(own, clock.clone());
        let identity = Identity::new(&bucket, "");
        let transport = network.transport(&own_address);
        let registry = Registry::default();
        let gossip = Gossip::new(members.clone(), transport, bucket.clone(), identity, join, &registry);
        network.serve(&own_address, OPERATION, gossip.clone());
        let node = Self { members, bucket, gossip, network: network.clone(), tasks: JoinSet::new() };
        node.gossip.join().await?;
        Ok(node)
    }

    /// Tells the others that the node takes work, and gossips from now on.
    pub async fn activate(&mut self) {
        self.members.update_own(|own| (own.state, own.is_ready) = (State::Active, true));
        self.gossip.announce().await;
        let running = self.gossip.clone().run();
        self.spawn(async move { drop(running.await) });
    }

    /// Runs `task` until the node is killed.
    pub fn spawn(&mut self, task: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(task);
    }
}

impl Drop for Gossiping {
    fn drop(&mut self) {
        self.network.remove(&self.members.own().address);
    }
}
