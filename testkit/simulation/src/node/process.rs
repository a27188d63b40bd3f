//! A process of the real program under the shim, and its connections.

use crate::configuration::SERVER_FILE;
use crate::history::{Host, NodeId};
use crate::network;
use crate::world::{Sink, World};
use anyhow::Context as _;
use simulation_protocol::{
    Clocks, Input, Machine, Output, Packet, Report, SocketId, SyncStep, Turn, receive, send,
};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus};
use std::rc::Rc;
use std::time::Duration;
use tokio::sync::Notify;

/// Names in the working directory. The command and its environment have no other paths, because their lengths would move the stack.
pub const PROGRAM_LINK: &str = "./trefoil";
pub const SHIM_LINK: &str = "./shim.so";
pub const LOG_FILE: &str = "log";

/// Real time after which a process that has not ended its turn counts as being in an endless loop.
const TURN_TIMEOUT: Duration = Duration::from_secs(120);

/// Dropping it kills the process, and resets its connections.
pub struct Process {
    world: Rc<World>,
    node: NodeId,
    child: Child,
    shim: BufReader<UnixStream>,
    pub inbox: Rc<Inbox>,
    /// The monotonic time at which the process needs its next turn, even without inputs.
    pub wake_at: Option<Duration>,
}

#[derive(Default)]
pub struct Inbox {
    inputs: RefCell<Vec<Input>>,
    pub arrival: Notify,
    peers: RefCell<BTreeMap<SocketId, Sink>>,
    incoming_count: Cell<u32>,
}

impl Inbox {
    pub fn push(&self, input: Input) {
        self.inputs.borrow_mut().push(input);
        self.arrival.notify_waiters();
    }

    pub fn is_empty(&self) -> bool {
        self.inputs.borrow().is_empty()
    }

    fn sink(self: Rc<Self>, socket: SocketId) -> Sink {
        Box::new(move |packet| self.push(Input::Packet(socket, packet)))
    }

    fn accept(self: Rc<Self>, client: Host, port: u16, replies: Sink) -> Sink {
        let socket = SocketId::Incoming(self.incoming_count.replace(self.incoming_count.get() + 1));
        self.peers.borrow_mut().insert(socket, replies);
        self.push(Input::Connect { socket, from: network::address_of(client), port });
        self.sink(socket)
    }
}

impl Process {
    pub fn start(
        world: &Rc<World>,
        node: NodeId,
        directory: &Path,
        machine: &Machine,
    ) -> anyhow::Result<Self> {
        let (mut shim, standard_input) = UnixStream::pair()?;
        shim.set_read_timeout(Some(TURN_TIMEOUT))?;
        send(&mut shim, machine)?;
        let log = File::options().append(true).open(directory.join(LOG_FILE))?;
        let mut command = Command::new(PROGRAM_LINK);
        command.arg(format!("-config.file={SERVER_FILE}")).current_dir(directory).env_clear();
        command.envs([
            ("LD_PRELOAD", SHIM_LINK),
            ("TZ", "UTC"),
            ("AWS_METADATA_ENDPOINT", "http://127.0.0.1:9"),
        ]);
        command.stdin(OwnedFd::from(standard_input)).stdout(log.try_clone()?).stderr(log);
        let child = command.spawn().context("cannot start the server")?;
        let inbox = Rc::<Inbox>::default();
        let listening = inbox.clone();
        let listener = Rc::new(move |client, port, replies| listening.clone().accept(client, port, replies));
        world.listeners.borrow_mut().insert(Host::Node(node), listener);
        Ok(Self {
            world: world.clone(),
            node,
            child,
            shim: BufReader::new(shim),
            inbox,
            wake_at: Some(Duration::ZERO),
        })
    }

    /// Lets the process run until it waits, and sends its packets. Returns an error if it has ended.
    pub fn take_turn(&mut self, clocks: Clocks, sync_latency: Duration) -> io::Result<Vec<SyncStep>> {
        send(self.shim.get_mut(), &Turn { clocks, sync_latency, inputs: self.inbox.inputs.take() })?;
        let Report { wake_at, outputs, syncs } = receive(&mut self.shim)?;
        self.wake_at = wake_at;
        let mut peers = self.inbox.peers.borrow_mut();
        for output in outputs {
            match output {
                Output::Connect { socket, to } => {
                    let server = network::route(self.node, to);
                    let replies = self.inbox.clone().sink(socket);
                    peers.insert(
                        socket,
                        network::connect(&self.world, Host::Node(self.node), server, to.port(), replies),
                    );
                }
                Output::Packet(socket, packet) => peers[&socket](packet),
                Output::Close(socket) => {
                    peers[&socket](Packet::Finish);
                    peers.remove(&socket);
                }
            }
        }
        Ok(syncs)
    }

    pub fn path_of(&self, descriptor: i32) -> PathBuf {
        format!("/proc/{}/fd/{descriptor}", self.child.id()).into()
    }

    /// Has no effect on a process that has already closed its socket.
    pub fn kill(&mut self) -> io::Result<ExitStatus> {
        self.child.kill()?;
        self.child.wait()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.kill();
        self.world.listeners.borrow_mut().remove(&Host::Node(self.node));
        self.inbox.peers.take().into_values().for_each(|peer| peer(Packet::Reset));
    }
}
