//! HTTP/1.1 over the simulated network.

use crate::history::Host;
use crate::network;
use crate::world::{Sink, World};
use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use simulation_protocol::Packet;
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::task::spawn_local;

/// Answers a request from a host. A [`Duration`] among the extensions of the response delays it.
pub type Handler = Rc<dyn Fn(Host, Request<Bytes>) -> Response<Bytes>>;

pub fn serve(world: &World, host: Host, handler: Handler) {
    let listener = move |client, _port, replies: Sink| {
        replies(Packet::Accept);
        let (sink, packets) = inbox();
        let handler = handler.clone();
        let service = hyper::service::service_fn(move |request: Request<Incoming>| {
            let handler = handler.clone();
            let (head, body) = request.into_parts();
            async move {
                let request = Request::from_parts(head, body.collect().await?.to_bytes());
                let response = handler(client, request);
                if let Some(delay) = response.extensions().get::<Duration>() {
                    tokio::time::sleep(*delay).await;
                }
                hyper::Result::Ok(response.map(Full::new))
            }
        });
        let mut server = hyper::server::conn::http1::Builder::new();
        // A request takes effect even if its client has given up.
        spawn_local(
            server
                .auto_date_header(false)
                .half_close(true)
                .serve_connection(Stream::new(packets, replies), service),
        );
        sink
    };
    world.listeners.borrow_mut().insert(host, Rc::new(listener));
}

/// Sends `request` on a new connection from the clients' host.
pub async fn send(
    world: &Rc<World>,
    server: Host,
    port: u16,
    request: Request<Bytes>,
) -> hyper::Result<Response<Bytes>> {
    let (sink, packets) = inbox();
    let stream = Stream::new(packets, network::connect(world, Host::Clients, server, port, sink));
    let (mut sender, connection) = hyper::client::conn::http1::handshake(stream).await?;
    spawn_local(connection);
    let (head, body) = sender.send_request(request.map(Full::new)).await?.into_parts();
    Ok(Response::from_parts(head, body.collect().await?.to_bytes()))
}

pub fn response(status: StatusCode, headers: &[(&str, &str)], body: impl Into<Bytes>) -> Response<Bytes> {
    let response =
        headers.iter().fold(Response::builder(), |response, (name, value)| response.header(*name, *value));
    response.status(status).body(body.into()).expect("the headers are valid")
}

pub fn delayed(delay: Duration, mut response: Response<Bytes>) -> Response<Bytes> {
    response.extensions_mut().insert(delay);
    response
}

fn inbox() -> (Sink, UnboundedReceiver<Packet>) {
    let (sender, packets) = unbounded_channel();
    (Box::new(move |packet| drop(sender.send(packet))), packets)
}

struct Stream {
    packets: UnboundedReceiver<Packet>,
    unread: Bytes,
    peer: Sink,
}

impl Stream {
    fn new(packets: UnboundedReceiver<Packet>, peer: Sink) -> TokioIo<Self> {
        TokioIo::new(Self { packets, unread: Bytes::new(), peer })
    }
}

impl AsyncRead for Stream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        while self.unread.is_empty() {
            match ready!(self.packets.poll_recv(context)) {
                Some(Packet::Accept) => {}
                Some(Packet::Data(bytes)) => self.unread = bytes.into(),
                Some(Packet::Finish) | None => return Poll::Ready(Ok(())),
                Some(Packet::Reset) => return Poll::Ready(Err(io::ErrorKind::ConnectionReset.into())),
            }
        }
        let count = buffer.remaining().min(self.unread.len());
        buffer.put_slice(&self.unread.split_to(count));
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Stream {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        (self.peer)(Packet::Data(bytes.to_vec()));
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        (self.peer)(Packet::Finish);
    }
}
