//! The datagrams that the kernel drops because the receive buffer of a socket is full.

use super::job::Job;
use base::metrics::Metric;
use socket2::SockRef;
use std::time::{Duration, Instant};
use tokio::net::UdpSocket;

/// Receive buffer of a port without a setting for it. Linux limits it to `net.core.rmem_max`.
const BUFFER_BYTES: usize = 8 << 20;
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Drops that keep occurring are logged again after this time.
const LOG_INTERVAL: Duration = Duration::from_secs(300);

static DROPPED: Metric = Metric::counter(
    "trefoil_agent_udp_dropped_total",
    "Datagrams of syslog and Jaeger that were dropped because the receive buffer was full.",
    &["source", "address"],
);

/// Tracks the datagrams that the kernel has dropped for one socket. Only Linux reports them.
pub struct KernelDrops {
    inode: Option<u64>,
    total: u64,
}

impl KernelDrops {
    pub fn of(socket: &UdpSocket) -> Self {
        Self { inode: rustix::fs::fstat(socket).ok().map(|file| file.st_ino), total: 0 }
    }

    /// Returns the number of datagrams that were dropped since the last call, if there are any.
    pub fn take(&mut self) -> Option<u64> {
        let total = base::platform::udp_drops(self.inode?)?;
        (total > self.total).then(|| total - std::mem::replace(&mut self.total, total))
    }
}

/// Enlarges the receive buffer of `socket`, and counts and logs its drops until `reading` ends.
pub async fn watch_buffer<T>(
    job: &Job,
    address: &str,
    socket: &UdpSocket,
    reading: impl Future<Output = T>,
) -> T {
    if let Err(error) = SockRef::from(socket).set_recv_buffer_size(BUFFER_BYTES) {
        tracing::debug!(address, %error, "cannot enlarge the receive buffer of a UDP port");
    }
    let dropped = job.registry().counter(&DROPPED, &[job.name.as_str(), address]);
    let mut drops = KernelDrops::of(socket);
    let mut logged = None::<Instant>;
    let mut reading = std::pin::pin!(reading);
    loop {
        let result = tokio::time::timeout(CHECK_INTERVAL, &mut reading).await;
        if let Some(count) = drops.take() {
            dropped.add(count as f64);
            if logged.is_none_or(|at| at.elapsed() > LOG_INTERVAL) {
                tracing::warn!(
                    job = %job.name, address, count,
                    "datagrams were dropped because the receive buffer was full; raise net.core.rmem_max to {BUFFER_BYTES}, or use TCP"
                );
                logged = Some(Instant::now());
            }
        }
        if let Ok(output) = result {
            return output;
        }
    }
}

#[cfg(test)]
mod tests;
