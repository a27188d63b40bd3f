//! The sockets of syslog. Senders never repeat a message, so a stop first reads everything that has arrived.

use super::{Ends, Receiver, tls};
use crate::source::stop::Stop;
use crate::source::udp::watch_buffer;
use axum::serve::Listener;
use network::PortTls;
use socket2::SockRef;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::sync::Semaphore;
use tokio::time::timeout;

/// Maximum number of concurrent connections. Further connections wait.
const CONNECTIONS_MAX: usize = 4096;
/// Number of bytes that are read at once.
const READ_BYTES: usize = 64 << 10;
/// After this much silence, the line breaks that have arrived count as ends of messages. Senders write a
/// whole message at once.
const MESSAGE_GAP: Duration = Duration::from_millis(500);
/// Time after a stop in which a sender can finish its writes and close its connection.
const CLOSE_TIME: Duration = Duration::from_millis(200);
/// After [`CLOSE_TIME`], a connection is read until it has no data for this long.
const DRAIN_GAP: Duration = Duration::from_millis(1);
/// Longest time for which a socket is read after a stop. It is below the time that a shutdown gives the sources.
const DRAIN_TIME: Duration = Duration::from_secs(4);

/// The reason for which a connection is no longer read.
enum End {
    /// The sender has closed the connection or is idle, so its last message needs no delimiter.
    Sender(io::Result<()>),
    /// The source has stopped while the sender was writing.
    Interruption,
    /// The source has stopped, and [`DRAIN_TIME`] was too short for the data.
    Deadline,
}

/// Accepts a connection from the backlog of `listener`. It calls the kernel directly, because the async
/// runtime may not have seen the readiness yet.
fn accept_waiting(listener: &TcpListener) -> io::Result<(TcpStream, Option<SocketAddr>)> {
    let (socket, peer) = SockRef::from(listener).accept()?;
    socket.set_nonblocking(true)?;
    Ok((TcpStream::from_std(socket.into())?, peer.as_socket()))
}

impl Receiver {
    pub(super) async fn receive_datagrams(&self, stop: &mut Stop) -> io::Result<()> {
        let address = &self.config.listen_address;
        let socket = self.note_port(network::listen::udp(address).await)?;
        watch_buffer(&self.job, address, &socket, self.read_datagrams(&socket, stop)).await
    }

    async fn read_datagrams(&self, socket: &UdpSocket, stop: &mut Stop) -> io::Result<()> {
        let mut buffer = vec![0; READ_BYTES];
        let local = socket.local_addr()?;
        loop {
            let (length, peer) = tokio::select! {
                received = socket.recv_from(&mut buffer) => received?,
                () = stop.wait() => break,
            };
            self.deliver(self.messages_of_datagram(&buffer[..length]), 0, Ends::new(peer, local)).await;
        }
        // The runtime may not know of the last datagrams yet, so they are read without it. The socket does not block.
        let socket = std::net::UdpSocket::from(SockRef::from(socket).try_clone()?);
        let stopped = Instant::now();
        while let Ok((length, peer)) = socket.recv_from(&mut buffer) {
            self.deliver(self.messages_of_datagram(&buffer[..length]), 0, Ends::new(peer, local)).await;
            if stopped.elapsed() >= DRAIN_TIME {
                self.warn_of_unread_messages(peer);
                break;
            }
        }
        Ok(())
    }

    pub(super) async fn accept_connections(self: Arc<Self>, stop: &mut Stop) -> io::Result<()> {
        let tls = tls(&self.config).map_err(io::Error::other)?;
        let address = &self.config.listen_address;
        let mut listener = self.note_port(network::listen::tcp(address).await)?;
        let wanted = self.input.as_ref().and_then(|input| input.connections_max);
        let room = Arc::new(Semaphore::new(wanted.unwrap_or(CONNECTIONS_MAX).min(CONNECTIONS_MAX)));
        let mut connections = base::task::Group::new();
        loop {
            let (stream, peer) = tokio::select! {
                // This `accept` retries after errors, so open connections survive when the process has too many files open.
                accepted = Listener::accept(&mut listener) => accepted,
                Some(_) = connections.join_next() => continue,
                () = stop.wait() => break,
            };
            let Ok(permit) = room.clone().acquire_owned().await else { break };
            let reading = self.clone().serve(stream, peer, tls.clone(), stop.clone());
            connections.spawn_job("syslog_connection", async move {
                reading.await;
                drop(permit);
            });
        }
        // Connections in the backlog are served too, because senders can write to them before they are
        // accepted.
        for (stream, peer) in std::iter::from_fn(|| accept_waiting(&listener).ok()).take(CONNECTIONS_MAX) {
            let Some(peer) = peer else { continue };
            connections
                .spawn_job("syslog_connection", self.clone().serve(stream, peer, tls.clone(), stop.clone()));
        }
        // A sender that reconnects must be refused, so that it keeps its messages.
        drop(listener);
        while connections.join_next().await.is_some() {}
        Ok(())
    }

    async fn serve(
        self: Arc<Self>,
        stream: TcpStream,
        peer: SocketAddr,
        tls: Option<PortTls>,
        mut stop: Stop,
    ) {
        let read = async {
            let ends = Ends::new(peer, stream.local_addr()?);
            let Some(tls) = tls else { return self.read_connection(stream, ends, &mut stop).await };
            let closing = async {
                stop.wait().await;
                tokio::time::sleep(CLOSE_TIME).await;
            };
            let stream = tokio::select! {
                stream = tls.accept(stream) => stream?,
                () = closing => return Ok(()),
            };
            self.read_connection(stream, ends, &mut stop).await
        };
        if let Err(error) = read.await {
            tracing::debug!(%peer, %error, "a syslog connection has failed");
        }
    }

    /// Reads messages until the sender closes the connection or is idle, or the source stops.
    ///
    /// After a stop, the agent shuts down its sending side, gives the sender `CLOSE_TIME` to finish, and then
    /// keeps reading for as long as data arrives without a gap, up to `DRAIN_TIME` after the stop.
    async fn read_connection(
        &self,
        mut stream: impl AsyncRead + AsyncWrite + Unpin,
        ends: Ends,
        stop: &mut Stop,
    ) -> io::Result<()> {
        let source = self.last_source.fetch_add(1, Ordering::Relaxed) + 1;
        let idle_timeout = self.config.idle_timeout.duration().max(Duration::from_secs(1));
        let mut buffer = Vec::new();
        let mut framing = self.framing();
        let mut stopped = None::<Instant>;
        // Whether data has been read since the stop.
        let mut is_writing = false;
        let end = loop {
            if stopped.is_none() && stop.is_set() {
                stopped = Some(Instant::now());
                // Senders such as rsyslog notice this before their next write, and keep their messages for a new connection.
                _ = timeout(CLOSE_TIME, stream.shutdown()).await;
            }
            let wait = match stopped.map(|at| at.elapsed()) {
                None if framing.is_waiting() => MESSAGE_GAP,
                None => idle_timeout,
                Some(elapsed) if elapsed >= DRAIN_TIME => break End::Deadline,
                Some(elapsed) => CLOSE_TIME.saturating_sub(elapsed).max(DRAIN_GAP),
            };
            buffer.reserve(READ_BYTES);
            let read = tokio::select! {
                read = timeout(wait, stream.read_buf(&mut buffer)) => read,
                () = stop.wait(), if stopped.is_none() => continue,
            };
            match read {
                // `Err` is the timeout of `wait`, and `Ok(Err(_))` an error of the connection.
                Err(_) if framing.is_waiting() => {
                    framing.stop_waiting();
                    self.deliver(self.take_messages(&mut framing, &mut buffer, false), source, ends).await;
                }
                Err(_) if is_writing => break End::Interruption,
                Ok(Ok(0)) | Err(_) => break End::Sender(Ok(())),
                Ok(Ok(_)) => {
                    is_writing = stopped.is_some();
                    self.deliver(self.take_messages(&mut framing, &mut buffer, false), source, ends).await;
                }
                Ok(Err(error)) => break End::Sender(Err(error)),
            }
        };
        match end {
            End::Sender(_) => {
                self.deliver(self.take_messages(&mut framing, &mut buffer, true), source, ends).await
            }
            End::Interruption if buffer.is_empty() => {}
            End::Interruption | End::Deadline => self.warn_of_unread_messages(ends.peer),
        }
        self.job.end_input(source).await;
        if let End::Sender(result) = end { result } else { Ok(()) }
    }

    fn warn_of_unread_messages(&self, peer: SocketAddr) {
        tracing::warn!(
            job = %self.job.name, %peer,
            "a syslog sender was still writing when the job stopped, so its last messages are lost"
        );
    }
}
