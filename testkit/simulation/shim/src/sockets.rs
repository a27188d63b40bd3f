//! Non-blocking TCP sockets in memory, with the edge-triggered events of one epoll instance. Their packets go to the simulator, so
//! none reaches a real network. Writes never block.

use crate::Errno;
use simulation_protocol::{Output, Packet, SocketId};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::Read as _;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::RawFd;

/// The port of the end that has opened a connection.
pub const EPHEMERAL_PORT: u16 = 40_000;

#[derive(Default)]
pub struct Sockets {
    by_descriptor: BTreeMap<RawFd, Socket>,
    connections: BTreeMap<SocketId, Connection>,
    /// Descriptors whose state has changed since their last event.
    changed: BTreeSet<RawFd>,
    outgoing_count: u32,
    pub outputs: Vec<Output>,
}

#[derive(Default)]
pub struct Socket {
    pub port: Option<u16>,
    /// Connections that were not accepted yet, if the socket listens.
    pub backlog: Option<VecDeque<SocketId>>,
    connection: Option<SocketId>,
    epoll_token: Option<u64>,
}

pub struct Connection {
    pub peer: SocketAddrV4,
    pub error: Option<Errno>,
    descriptor: Option<RawFd>,
    is_established: bool,
    has_peer_finished: bool,
    received: VecDeque<u8>,
}

impl Connection {
    fn new(peer: SocketAddrV4, descriptor: Option<RawFd>, is_established: bool) -> Self {
        Self {
            peer,
            descriptor,
            is_established,
            error: None,
            has_peer_finished: false,
            received: VecDeque::new(),
        }
    }

    pub fn read(&mut self, buffer: &mut [u8], is_peek: bool) -> Result<usize, Errno> {
        if self.received.is_empty() && !self.has_peer_finished {
            return Err(self.error.unwrap_or(libc::EAGAIN));
        }
        let count = (&*self.received.make_contiguous()).read(buffer).map_err(|_| libc::EIO)?;
        if !is_peek {
            self.received.drain(..count);
        }
        Ok(count)
    }

    fn events(&self) -> libc::c_int {
        let conditions = [
            (self.is_established, libc::EPOLLOUT),
            (!self.received.is_empty(), libc::EPOLLIN),
            (self.has_peer_finished, libc::EPOLLIN | libc::EPOLLRDHUP),
            (self.error.is_some(), libc::EPOLLIN | libc::EPOLLOUT | libc::EPOLLERR | libc::EPOLLHUP),
        ];
        conditions.into_iter().filter(|(holds, _)| *holds).fold(0, |all, (_, events)| all | events)
    }
}

impl Sockets {
    pub fn contains(&self, descriptor: RawFd) -> bool {
        self.by_descriptor.contains_key(&descriptor)
    }

    /// The socket with `descriptor`, which is created if it is new.
    pub fn socket(&mut self, descriptor: RawFd) -> &mut Socket {
        self.by_descriptor.entry(descriptor).or_default()
    }

    pub fn connection(&mut self, descriptor: RawFd) -> Result<&mut Connection, Errno> {
        let id = self.socket(descriptor).connection;
        id.and_then(|id| self.connections.get_mut(&id)).ok_or(libc::ENOTCONN)
    }

    pub fn connect(&mut self, descriptor: RawFd, to: SocketAddrV4) {
        self.outgoing_count += 1;
        let socket = SocketId::Outgoing(self.outgoing_count);
        self.socket(descriptor).connection = Some(socket);
        self.connections.insert(socket, Connection::new(to, Some(descriptor), false));
        self.outputs.push(Output::Connect { socket, to });
    }

    /// Returns the descriptor and the peer of the next connection to `listener`.
    pub fn accept(
        &mut self,
        listener: RawFd,
        new_descriptor: fn() -> RawFd,
    ) -> Result<(RawFd, SocketAddrV4), Errno> {
        let Socket { backlog, port, .. } = self.socket(listener);
        let id = backlog.as_mut().and_then(VecDeque::pop_front).ok_or(libc::EAGAIN)?;
        let descriptor = new_descriptor();
        *self.socket(descriptor) = Socket { port: *port, connection: Some(id), ..Socket::default() };
        let connection = self.connection(descriptor)?;
        connection.descriptor = Some(descriptor);
        Ok((descriptor, connection.peer))
    }

    pub fn send(&mut self, descriptor: RawFd, packet: Packet) -> Result<(), Errno> {
        if let Some(error) = self.connection(descriptor)?.error {
            return Err(error);
        }
        let id = self.socket(descriptor).connection.ok_or(libc::ENOTCONN)?;
        self.outputs.push(Output::Packet(id, packet));
        Ok(())
    }

    /// Has no effect if `descriptor` is no socket.
    pub fn close(&mut self, descriptor: RawFd) {
        let Some(socket) = self.by_descriptor.remove(&descriptor) else { return };
        for id in socket.backlog.into_iter().flatten().chain(socket.connection) {
            self.connections.remove(&id);
            self.outputs.push(Output::Close(id));
        }
    }

    pub fn receive_connection(&mut self, id: SocketId, from: Ipv4Addr, port: u16) {
        let mut bound = self.by_descriptor.iter_mut().filter(|(_, socket)| socket.port == Some(port));
        let listener = bound.find_map(|(descriptor, socket)| Some((*descriptor, socket.backlog.as_mut()?)));
        let Some((descriptor, backlog)) = listener else {
            return self.outputs.extend([Output::Packet(id, Packet::Reset), Output::Close(id)]);
        };
        backlog.push_back(id);
        self.changed.insert(descriptor);
        self.connections.insert(id, Connection::new(SocketAddrV4::new(from, EPHEMERAL_PORT), None, true));
        self.outputs.push(Output::Packet(id, Packet::Accept));
    }

    pub fn receive_packet(&mut self, id: SocketId, packet: Packet) {
        let Some(connection) = self.connections.get_mut(&id).filter(|it| it.error.is_none()) else { return };
        match packet {
            Packet::Accept => connection.is_established = true,
            Packet::Data(bytes) => connection.received.extend(bytes),
            Packet::Finish => connection.has_peer_finished = true,
            Packet::Reset if connection.is_established => connection.error = Some(libc::ECONNRESET),
            Packet::Reset => connection.error = Some(libc::ECONNREFUSED),
        }
        self.changed.extend(connection.descriptor);
    }

    /// Begins the events of `descriptor`, or ends them without a token.
    pub fn watch(&mut self, descriptor: RawFd, epoll_token: Option<u64>) {
        self.socket(descriptor).epoll_token = epoll_token;
        self.changed.insert(descriptor);
    }

    pub fn has_events(&self) -> bool {
        !self.changed.is_empty()
    }

    pub fn next_event(&mut self) -> Option<libc::epoll_event> {
        loop {
            let Some(socket) = self.by_descriptor.get(&self.changed.pop_first()?) else { continue };
            let events = socket.connection.map_or(libc::EPOLLIN, |id| self.connections[&id].events());
            if let Some(token) = socket.epoll_token.filter(|_| events != 0) {
                return Some(libc::epoll_event { events: events as u32, u64: token });
            }
        }
    }
}
