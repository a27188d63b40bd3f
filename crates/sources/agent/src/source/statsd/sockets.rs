//! The sockets of StatsD. Their tasks never wait for the disk, because the kernel drops the datagrams that are not read in time.

use crate::source::job::Job;
use crate::source::stop::Stop;
use crate::source::udp::KernelDrops;
use agent_config::StatsdConfig;
use base::{Clock, Error, Result};
use parking_lot::Mutex;
use socket2::SockRef;
use statsd::{Aggregator, DropReason, Framing, LINE_BYTES_MAX};
use std::io::{self, Read as _};
use std::os::unix::fs::{FileTypeExt as _, PermissionsExt as _};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::io::AsyncReadExt as _;
use tokio::net::{TcpListener, TcpStream, UdpSocket, UnixDatagram};
use tokio::sync::watch;

/// Maximum number of concurrent TCP connections. Further connections wait.
const CONNECTIONS_MAX: usize = 1024;
/// Bytes that are read from a connection at once.
const READ_BYTES: usize = 8 << 10;
/// Longest time for which a closing socket reads what has already arrived.
const DRAIN_TIME: Duration = Duration::from_secs(2);
const ERROR_PAUSE: Duration = Duration::from_secs(1);

/// The settings that require new sockets when they change.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Addresses {
    udp: String,
    tcp: String,
    unix: String,
    unix_mode: u32,
    buffer_bytes: usize,
}

impl Addresses {
    pub fn new(config: &StatsdConfig) -> Result<Self> {
        let [udp, tcp, unix] =
            [&config.listen_udp, &config.listen_tcp, &config.listen_unixgram].map(String::clone);
        if udp.is_empty() && tcp.is_empty() && unix.is_empty() {
            return Err(Error::invalid("set listen_udp, listen_tcp or listen_unixgram"));
        }
        if let Some(address) =
            [&udp, &tcp].into_iter().find(|address| !address.is_empty() && port(address).is_none())
        {
            return Err(Error::invalid(format!("the address {address:?} is not HOST:PORT or :PORT")));
        }
        let mode = &config.unix_socket_mode;
        let unix_mode = u32::from_str_radix(mode, 8).ok().filter(|mode| *mode <= 0o777).ok_or_else(|| {
            Error::invalid(format!(
                "unix_socket_mode must have three octal digits, such as \"660\", not {mode:?}"
            ))
        })?;
        Ok(Self { udp, tcp, unix, unix_mode, buffer_bytes: config.read_buffer.0.min(1 << 30) as usize })
    }

    /// Returns the names of the UDP, TCP and Unix sockets in the status; `None` for those that are off.
    fn names(&self) -> [Option<String>; 3] {
        [("udp", &self.udp), ("tcp", &self.tcp), ("unixgram", &self.unix)]
            .map(|(scheme, address)| (!address.is_empty()).then(|| format!("{scheme}://{address}")))
    }

    /// Returns the name of the first socket, which no other section has.
    pub fn first_name(&self) -> String {
        self.names().into_iter().flatten().next().unwrap_or_default()
    }

    async fn bind_udp(&self) -> io::Result<UdpSocket> {
        let socket = network::listen::udp(&self.udp).await?;
        if self.buffer_bytes > 0
            && let Err(error) = SockRef::from(&socket).set_recv_buffer_size(self.buffer_bytes)
        {
            tracing::warn!(%error, "cannot set read_buffer of StatsD; lower it");
        }
        Ok(socket)
    }

    async fn bind_tcp(&self) -> io::Result<TcpListener> {
        network::listen::tcp(&self.tcp).await
    }

    fn bind_unix(&self) -> io::Result<UnixDatagram> {
        self.remove_unused_socket_file()?;
        let socket = UnixDatagram::bind(&self.unix)?;
        std::fs::set_permissions(&self.unix, std::fs::Permissions::from_mode(self.unix_mode))?;
        Ok(socket)
    }

    /// Removes the file of the Unix socket if no process listens on it, which a refused connection shows.
    fn remove_unused_socket_file(&self) -> io::Result<()> {
        let is_socket = std::fs::symlink_metadata(&self.unix).is_ok_and(|file| file.file_type().is_socket());
        if is_socket
            && UnixDatagram::unbound()?
                .connect(&self.unix)
                .is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
        {
            std::fs::remove_file(&self.unix)?;
        }
        Ok(())
    }
}

fn port(address: &str) -> Option<u16> {
    address.rsplit_once(':')?.1.parse().ok()
}

/// Runs `bind` if the socket has a `name`, and notes the result in the status.
async fn listen<T>(
    job: &Job,
    name: Option<String>,
    bind: impl Future<Output = io::Result<T>>,
) -> Result<Option<T>> {
    let Some(name) = name else { return Ok(None) };
    job.note_port(&name, bind.await)
        .map(Some)
        .map_err(|error| Error::unavailable(format!("cannot listen on {name}: {error}")))
}

/// Open sockets and their tasks.
pub struct Sockets {
    addresses: Addresses,
    aggregator: Arc<Mutex<Aggregator>>,
    stopping: watch::Sender<bool>,
    tasks: base::task::Group,
    kernel_drops: Option<KernelDrops>,
}

impl Sockets {
    /// Opens all sockets or none.
    pub async fn open(addresses: &Addresses, job: &Job, aggregator: Arc<Mutex<Aggregator>>) -> Result<Self> {
        let (stopping, stop) = Stop::new();
        let reader = Reader { aggregator: aggregator.clone(), clock: job.clock.clone(), stop, stopped: None };
        let [udp, tcp, unix] = addresses.names();
        let udp = listen(job, udp, addresses.bind_udp()).await?;
        let tcp = listen(job, tcp, addresses.bind_tcp()).await?;
        let unix = listen(job, unix, async { addresses.bind_unix() }).await?;
        let kernel_drops = udp.as_ref().map(KernelDrops::of);
        let mut tasks = base::task::Group::new();
        for input in udp.map(Input::Udp).into_iter().chain(unix.map(Input::Unix)) {
            tasks.spawn("statsd_datagrams", reader.clone().read_datagrams(input));
        }
        if let Some(listener) = tcp {
            tasks.spawn("statsd_listener", reader.accept(listener));
        }
        Ok(Self { addresses: addresses.clone(), aggregator, stopping, tasks, kernel_drops })
    }

    pub fn note_open(&self, job: &Job) {
        self.addresses.names().iter().flatten().for_each(|name| job.note_start(name));
    }

    /// Counts the datagrams that Linux has dropped since the last call.
    pub fn count_kernel_drops(&mut self) {
        if let Some(count) = self.kernel_drops.as_mut().and_then(KernelDrops::take) {
            self.aggregator.lock().count_drops(DropReason::ReceiveBuffer, count);
        }
    }

    /// Reads what has arrived, and closes the sockets.
    pub async fn close(mut self) {
        self.count_kernel_drops();
        self.stopping.send_replace(true);
        while self.tasks.join_next().await.is_some() {}
        if let Err(error) = self.addresses.remove_unused_socket_file() {
            tracing::warn!(%error, path = %self.addresses.unix, "cannot remove the socket of StatsD");
        }
    }
}

enum Input {
    Udp(UdpSocket),
    Unix(UnixDatagram),
    Tcp(TcpStream),
}

#[derive(Clone)]
struct Reader {
    aggregator: Arc<Mutex<Aggregator>>,
    clock: Clock,
    stop: Stop,
    stopped: Option<Instant>,
}

impl Reader {
    async fn unless_stopped<T>(&mut self, future: impl Future<Output = T>) -> Option<T> {
        tokio::task::coop::consume_budget().await;
        if self.stop.is_set() {
            return None;
        }
        tokio::select! {
            biased;
            output = future => Some(output),
            () = self.stop.wait() => None,
        }
    }

    /// After a stop, reads what had already arrived; `None` if nothing is left or time is up. `take` calls
    /// the kernel directly, because the async runtime may not have seen the readiness yet.
    fn drain<T>(&mut self, take: impl FnOnce() -> io::Result<T>) -> Option<io::Result<T>> {
        let has_time = self.stopped.get_or_insert_with(Instant::now).elapsed() < DRAIN_TIME;
        if has_time { take().ok().map(Ok) } else { None }
    }

    /// Reads the next bytes from `input`. After a stop, only data that has already arrived is returned, and
    /// then `None`.
    async fn read(&mut self, input: &mut Input, buffer: &mut [u8]) -> Option<io::Result<usize>> {
        let (read, socket) = match input {
            Input::Udp(own) => (self.unless_stopped(own.recv(buffer)).await, SockRef::from(&*own)),
            Input::Unix(own) => (self.unless_stopped(own.recv(buffer)).await, SockRef::from(&*own)),
            Input::Tcp(own) => (self.unless_stopped(own.read(buffer)).await, SockRef::from(&*own)),
        };
        read.or_else(|| self.drain(|| (&*socket).read(buffer)))
    }

    async fn next_connection(&mut self, listener: &TcpListener) -> Option<io::Result<TcpStream>> {
        match self.unless_stopped(listener.accept()).await {
            Some(accepted) => Some(accepted.map(|(stream, _)| stream)),
            None => self.drain(|| {
                let (socket, _) = SockRef::from(listener).accept()?;
                socket.set_nonblocking(true)?;
                TcpStream::from_std(socket.into())
            }),
        }
    }

    async fn pause_after(&mut self, error: io::Error) {
        tracing::warn!(%error, "cannot receive StatsD; trying again");
        self.stop.sleep(ERROR_PAUSE).await;
    }

    async fn read_datagrams(mut self, mut input: Input) {
        // The additional byte shows that a datagram was truncated.
        let mut buffer = vec![0; LINE_BYTES_MAX + 1];
        while let Some(read) = self.read(&mut input, &mut buffer).await {
            match read {
                Ok(length) => self.aggregator.lock().add(&buffer[..length], self.clock.now_ns()),
                Err(error) => self.pause_after(error).await,
            }
        }
    }

    async fn accept(mut self, listener: TcpListener) {
        let mut connections = base::task::Group::new();
        while let Some(accepted) = self.next_connection(&listener).await {
            // Senders may be silent for hours, so only keep-alive can find dead connections.
            let input = accepted.and_then(|stream| {
                SockRef::from(&stream).set_keepalive(true)?;
                Ok(Input::Tcp(stream))
            });
            match input {
                Ok(input) => {
                    drop(connections.spawn_job("statsd_connection", self.clone().read_stream(input)));
                }
                Err(error) => self.pause_after(error).await,
            }
            while connections.try_join_next().is_some() {}
            if connections.len() >= CONNECTIONS_MAX {
                tracing::warn!(
                    "StatsD has {CONNECTIONS_MAX} TCP connections; further ones wait until one closes"
                );
                connections.join_next().await;
            }
        }
        while connections.join_next().await.is_some() {}
    }

    async fn read_stream(mut self, mut input: Input) {
        let mut buffer = vec![0; READ_BYTES];
        let mut framing = Framing::default();
        let is_complete = loop {
            match self.read(&mut input, &mut buffer).await {
                Some(Ok(0)) => break true,
                Some(Ok(length)) => {
                    framing.add(&buffer[..length], &mut self.aggregator.lock(), self.clock.now_ns());
                }
                _ => break false,
            }
        };
        framing.end(is_complete, &mut self.aggregator.lock(), self.clock.now_ns());
    }
}
