//! TCP connections between the hosts of a history. Each direction delivers its packets in order, after the delays of its faults.

use crate::history::{FaultKind, Host, Link, LinkFault, NodeFault, NodeId, PlantedBug};
use crate::world::{Sink, World, milliseconds};
use simulation_protocol::Packet;
use std::cell::Cell;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::rc::Rc;
use std::time::Duration;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::task::spawn_local;
use tokio::time::{Instant, sleep, sleep_until};

/// The services around the servers share 127.0.0.1.
pub const BUCKET_PORT: u16 = 9000;
pub const RECEIVERS_PORT: u16 = 9001;
pub const TARGETS_PORT: u16 = 9002;

const RETRANSMISSION_PAUSE: Duration = Duration::from_secs(1);
/// A connection breaks if a packet has not arrived after this time.
const RETRANSMISSION_MAX: Duration = Duration::from_secs(30);

/// All addresses are on loopback, so that not even a server without the shim could reach another machine.
pub fn address_of(host: Host) -> Ipv4Addr {
    match host {
        Host::Node(node) => Ipv4Addr::new(127, 0, 1, node.0 + 1),
        _ => Ipv4Addr::LOCALHOST,
    }
}

/// The host that `node` reaches at `address`.
pub fn route(node: NodeId, address: SocketAddrV4) -> Host {
    match (address.ip().octets(), address.port()) {
        ([127, 0, 1, number @ 1..=255], _) => Host::Node(NodeId(number - 1)),
        (_, BUCKET_PORT) => Host::Bucket,
        (_, RECEIVERS_PORT) => Host::Receivers,
        (_, TARGETS_PORT) => Host::Targets,
        _ => Host::Node(node),
    }
}

/// Opens a connection, and returns the sink for the client's packets. The first reply is `Accept` or `Reset`.
pub fn connect(world: &Rc<World>, client: Host, server: Host, port: u16, to_client: Sink) -> Sink {
    let mut random = world.random(format_args!("{client:?} {server:?}"));
    let latency = milliseconds(random.u32(1..=if server == Host::Bucket { 40 } else { 3 }));
    let is_broken = Cell::new(false);
    let connection =
        Rc::new(Connection { world: world.clone(), client, server, latency, is_broken, to_client });
    let (send_request, requests) = queue();
    let (send_reply, replies) = queue();
    spawn_local(async move {
        let has_arrived = connection.travel(Direction::Request, Instant::now(), &mut random).await;
        let listener = connection.world.listeners.borrow().get(&server).cloned();
        let Some(listener) = listener.filter(|_| has_arrived) else {
            return (connection.to_client)(Packet::Reset);
        };
        let to_server = listener(client, port, send_reply);
        tokio::join!(
            connection.deliver(Direction::Request, requests, &to_server, random.fork()),
            connection.deliver(Direction::Reply, replies, &to_server, random.fork()),
        );
    });
    send_request
}

/// Packets with the times at which they were sent.
type Queue = UnboundedReceiver<(Instant, Packet)>;

fn queue() -> (Sink, Queue) {
    let (sender, queue) = unbounded_channel();
    (Box::new(move |packet| drop(sender.send((Instant::now(), packet)))), queue)
}

#[derive(Clone, Copy, PartialEq)]
enum Direction {
    Request,
    Reply,
}

struct Connection {
    world: Rc<World>,
    client: Host,
    server: Host,
    latency: Duration,
    is_broken: Cell<bool>,
    to_client: Sink,
}

impl Connection {
    async fn deliver(
        &self,
        direction: Direction,
        mut packets: Queue,
        to_server: &Sink,
        mut random: fastrand::Rng,
    ) {
        while let Some((sent_at, packet)) = packets.recv().await {
            if !self.travel(direction, sent_at, &mut random).await || self.is_broken.get() {
                self.is_broken.set(true);
                to_server(Packet::Reset);
                return (self.to_client)(Packet::Reset);
            }
            // The keys of TLS come from the processor, so only the length of a packet repeats.
            if let Packet::Data(bytes) = &packet {
                self.world.trace(&bytes.len().to_le_bytes());
            }
            match direction {
                Direction::Request => to_server(packet),
                Direction::Reply => (self.to_client)(self.as_client_reads(packet)),
            }
        }
    }

    fn as_client_reads(&self, reply: Packet) -> Packet {
        let ignores_status = self.server == Host::Receivers
            && self.world.history.planted_bug == Some(PlantedBug::IgnoredDeliveryFailure);
        match reply {
            Packet::Data(bytes) if ignores_status => Packet::Data(
                String::from_utf8_lossy(&bytes).replace("503 Service Unavailable", "200 OK").into(),
            ),
            reply => reply,
        }
    }

    /// Waits until a packet arrives. Returns false if the connection breaks instead.
    async fn travel(&self, direction: Direction, sent_at: Instant, random: &mut fastrand::Rng) -> bool {
        let mut delay = self.latency;
        let mut is_reset = false;
        for fault in self.faults() {
            match fault {
                LinkFault::Delay { ms } => delay += milliseconds(random.u32(..=ms)),
                LinkFault::Reset { percent } => is_reset |= random.u8(..100) < percent,
                LinkFault::Drop | LinkFault::DropReplies => {}
            }
        }
        sleep_until(sent_at + delay).await;
        while self.drops(direction) {
            sleep(RETRANSMISSION_PAUSE).await;
        }
        !is_reset && sent_at.elapsed() < RETRANSMISSION_MAX
    }

    fn drops(&self, direction: Direction) -> bool {
        let is_off =
            |host| matches!(host, Host::Node(node) if self.world.powered_off.borrow().contains(&node));
        let drops = |fault| {
            fault == LinkFault::Drop || fault == LinkFault::DropReplies && direction == Direction::Reply
        };
        is_off(self.client) || is_off(self.server) || self.faults().any(drops)
    }

    fn faults(&self) -> impl Iterator<Item = LinkFault> {
        let now = self.world.now();
        self.world.history.faults_during(now..now).filter_map(move |fault| match fault.kind {
            FaultKind::Node(node, NodeFault::Link(link, how)) if self.belongs_to(node, link) => Some(how),
            FaultKind::LateStore(how) if self.server == Host::Bucket => Some(how),
            FaultKind::SecondInstallation { blind_s, .. } => {
                let is_cut = |link| self.belongs_to(NodeId::STRANGER, link);
                let is_blind = now < fault.time.start + blind_s && is_cut(Link::To(Host::Bucket));
                (is_blind || is_cut(Link::Peers)).then_some(LinkFault::Drop)
            }
            _ => None,
        })
    }

    fn belongs_to(&self, node: NodeId, link: Link) -> bool {
        let node = Host::Node(node);
        let joins_peers = matches!((self.client, self.server), (Host::Node(a), Host::Node(b)) if a != b);
        match link {
            Link::FromPeers => joins_peers && self.server == node,
            Link::ToPeers => joins_peers && self.client == node,
            Link::Peers => joins_peers && (self.server == node || self.client == node),
            Link::To(server) => self.client == node && self.server == server,
        }
    }
}
