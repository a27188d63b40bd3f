//! A TCP proxy on 127.0.0.1 that counts the bytes of both directions.

use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

/// A running proxy. It stops listening when this is dropped.
pub struct CountingProxy {
    pub port: u16,
    bytes: Arc<AtomicU64>,
    listener: JoinHandle<()>,
}

impl CountingProxy {
    /// Listens on a free port, and passes each connection to `target_port`.
    pub async fn start(target_port: u16) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let port = listener.local_addr()?.port();
        let bytes = Arc::<AtomicU64>::default();
        let counter = Arc::clone(&bytes);
        let listener = tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                // A failure closes the connection, which the client notices.
                tokio::spawn(relay(client, target_port, Arc::clone(&counter)));
            }
        });
        Ok(Self { port, bytes, listener })
    }

    pub fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }
}

impl Drop for CountingProxy {
    fn drop(&mut self) {
        self.listener.abort();
    }
}

async fn relay(mut client: TcpStream, target_port: u16, bytes: Arc<AtomicU64>) -> io::Result<()> {
    let mut target = TcpStream::connect((Ipv4Addr::LOCALHOST, target_port)).await?;
    client.set_nodelay(true)?;
    target.set_nodelay(true)?;
    let (from_client, to_client) = client.split();
    let (from_target, to_target) = target.split();
    tokio::try_join!(copy(from_client, to_target, &bytes), copy(from_target, to_client, &bytes)).map(drop)
}

async fn copy(mut from: ReadHalf<'_>, mut to: WriteHalf<'_>, bytes: &AtomicU64) -> io::Result<()> {
    let mut buffer = vec![0; 64 << 10];
    loop {
        let length = from.read(&mut buffer).await?;
        if length == 0 {
            return to.shutdown().await;
        }
        bytes.fetch_add(length as u64, Ordering::Relaxed);
        to.write_all(&buffer[..length]).await?;
    }
}
