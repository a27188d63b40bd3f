//! Receives the spans that older Jaeger clients send over UDP, as the Jaeger agent did. UDP has no response, so rejected packets are
//! counted and logged. Packets carry no tenant, so they belong to the single tenant.

use api_common::anonymous::{Action, Allowance};
use api_common::context::Context;
use api_common::local_caller::Trust;
use base::metrics::Metric;
use bytes::Bytes;
use model::{Signal, Tenant};
use network::receive_packets;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::net::UdpSocket;
use wire::port::BodyFormat;

/// Pause after an error of the socket.
const ERROR_PAUSE: Duration = Duration::from_millis(100);

static PACKETS: Metric = Metric::counter(
    "trefoil_jaeger_packets_total",
    "Packets of Jaeger's clients over UDP, by result: stored or refused.",
    &["result"],
);

/// Socket for packets.
pub struct PacketReceiver {
    /// Name of the port.
    pub name: &'static str,
    /// Bound socket.
    pub socket: UdpSocket,
    /// Store and settings of the server.
    pub context: Context,
}

impl PacketReceiver {
    /// Stores the spans of all packets. Never returns.
    pub async fn run(&self) {
        loop {
            let handle = |packet, sender| store_packet(self.context.clone(), packet, sender);
            if let Err(error) = receive_packets(&self.socket, handle).await {
                tracing::warn!(%error, "cannot receive packets of Jaeger");
                tokio::time::sleep(ERROR_PAUSE).await;
            }
        }
    }
}

async fn store_packet(context: Context, packet: Bytes, sender: SocketAddr) {
    let address = sender.ip().to_canonical();
    if !Allowance::with_trust(context.config(), Trust::of_address(address)).allows(Action::Push) {
        let reason = "packets have no identity, and may not be pushed from this address";
        context.refused_senders().add(
            address.to_string(),
            "Jaeger over UDP",
            reason,
            context.clock().now_ns(),
        );
        context.registry().counter(&PACKETS, &["refused"]).add(1.0);
        return;
    }
    let outcome = async {
        let tenant = Tenant::single();
        let body = push_pipeline::body::complete(context.pushes(), packet)?;
        push_pipeline::store(context.pushes(), Signal::Span, &tenant, BodyFormat::PACKET, body).await
    };
    let error = outcome.await.map_or_else(Some, |outcome| outcome.error.filter(|_| outcome.stored == 0));
    let name = if error.is_none() { "stored" } else { "refused" };
    context.registry().counter(&PACKETS, &[name]).add(1.0);
    if let Some(error) = error {
        tracing::debug!(error = error.message(), "rejected a Jaeger packet");
    }
}

#[cfg(test)]
mod tests;
