//! The on-call users of the shop. Their notifications go to a port of this process, which discards them.

use anyhow::Result;
use std::net::Ipv4Addr;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

const CONFIG: &str = include_str!("alertmanager.yaml");
const REQUEST_BYTES_MAX: u64 = 16 << 20;
const TIMEOUT: Duration = Duration::from_secs(2);

/// A configuration of the Alertmanager that sends webhooks to `port`.
pub fn config(port: u16) -> String {
    CONFIG.replace("ADDRESS", &format!("{}:{port}", Ipv4Addr::LOCALHOST))
}

/// Starts to accept webhooks on the loopback interface, and returns the port: `preferred_port` if it is free.
///
/// # Errors
/// No port is free.
pub fn start(preferred_port: Option<u16>) -> Result<u16> {
    let bind = |port| std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, port));
    let listener = bind(preferred_port.unwrap_or(0)).or_else(|_| bind(0))?;
    listener.set_nonblocking(true)?;
    let listener = TcpListener::from_std(listener)?;
    let port = listener.local_addr()?.port();
    base::task::spawn("demo_receiver", async move {
        loop {
            match listener.accept().await {
                // If this fails, the Alertmanager reports the failure and retries.
                Ok((stream, _)) => drop(tokio::time::timeout(TIMEOUT, answer(stream)).await),
                // A lack of file descriptors would otherwise make this loop spin.
                Err(_) => tokio::time::sleep(TIMEOUT).await,
            }
        }
    });
    Ok(port)
}

/// Reads the whole request first, because closing a socket with unread bytes resets the connection.
async fn answer(mut stream: TcpStream) -> std::io::Result<()> {
    let mut request = BufReader::new((&mut stream).take(REQUEST_BYTES_MAX));
    let mut line = String::new();
    let mut body_bytes = 0;
    while request.read_line(&mut line).await? > "\r\n".len() {
        if let Some(value) = line.to_ascii_lowercase().strip_prefix("content-length:") {
            body_bytes = value.trim().parse().unwrap_or(0);
        }
        line.clear();
    }
    tokio::io::copy(&mut request.take(body_bytes), &mut tokio::io::sink()).await?;
    stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\nconnection: close\r\n\r\n").await
}
