//! Exchanges what nodes know about disks. A starting node learns from its peers which disks exist, and up to which log positions
//! its own disk has acknowledged records (its [`Reach`]). A disk that holds less has lost data.

use crate::checked_json::to_json;
use crate::disks::Disk;
use crate::member::Member;
use crate::members::Members;
use crate::membership::News;
use crate::reach::Reach;
use crate::transport::{Request, Service, Transport};
use base::{Error, Result};
use bytes::Bytes;
use futures_util::future::join_all;
use model::BoxFuture;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

/// Name of the operation.
pub const DISKS: &str = "disks";

/// Timeout of a request to one peer.
const TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Serialize, Deserialize)]
struct Call {
    /// Incarnation of the receiver. The address of a member that is gone may lead to another process, even of another cluster.
    receiver: u64,
    /// Disk whose reaches are wanted.
    disk: Arc<str>,
    /// Reaches for the receiver to merge into its own.
    reaches: Vec<Reach>,
    /// Member records for the receiver to merge.
    news: News,
}

impl Call {
    fn new(receiver: &Member, disk: Arc<str>) -> Self {
        Self { receiver: receiver.incarnation, disk, reaches: Vec::new(), news: News::default() }
    }
}

#[derive(Serialize, Deserialize)]
struct Answer {
    name: Arc<str>,
    disk: Arc<str>,
    reaches: Vec<Reach>,
    /// Disks that may hold unflushed rows; `None` if the node does not know them.
    disks: Option<Vec<Disk>>,
}

/// Answers the operation [`DISKS`]. It needs no store, so nodes that start together do not wait for each other.
pub struct DisksService(pub Members);

impl Service for DisksService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let Call { receiver, disk, reaches, news } = serde_json::from_slice(&body).map_err(damaged)?;
            let members = &self.0;
            let own = self.0.own();
            if receiver != own.incarnation {
                return Err(Error::unavailable("the process that was queried about disks has ended"));
            }
            members.reaches().note(&reaches);
            // A name conflict is ignored here, because gossip detects it too.
            let _ = members.merge(news);
            let disks = members.view().knows_disks().then(|| members.announced_disks());
            let reaches = members.reaches().of(&disk);
            Ok(to_json(&Answer { name: own.name.clone(), disk: own.disk.clone(), reaches, disks })?.into())
        })
    }
}

/// Queries the other members about this node's disk and the list of disks, and records their answers in `members`. Returns the
/// name of a running node whose disk has the same id as this node's, if there is one.
pub fn ask_witnesses<'a>(
    transport: &'a dyn Transport,
    members: &'a Members,
) -> BoxFuture<'a, Option<Arc<str>>> {
    Box::pin(async move {
        let own = members.own();
        let mut owner = None;
        for answer in send_to_all(transport, members, News::default()).await {
            members.reaches().note(&answer.reaches);
            if let Some(disks) = answer.disks {
                members.add_disks(disks);
            }
            if answer.disk == own.disk {
                owner = Some(answer.name);
            }
        }
        owner
    })
}

/// Sends `member` the `reaches` that its disk no longer holds, so that it gives the disk a new id. If the request fails, the next
/// survey repeats it.
pub fn tell_reaches<'a>(
    transport: &'a dyn Transport,
    member: &'a Member,
    reaches: Vec<Reach>,
) -> BoxFuture<'a, ()> {
    Box::pin(async move {
        drop(send(transport, member, Call { reaches, ..Call::new(member, member.disk_id()) }).await);
    })
}

/// Sends this node's record to all members without waiting for gossip, because its disk has a new id. Until they learn that, they
/// rely on copies that no longer exist.
pub async fn tell_new_id(transport: &dyn Transport, members: &Members) {
    let news =
        members.read(|membership, now_ns| membership.news_of(&[membership.own().name.clone()], now_ns));
    send_to_all(transport, members, news).await;
}

/// Queries the healthy members about this node's disk. Returns the answers that come in time.
async fn send_to_all(transport: &dyn Transport, members: &Members, news: News) -> Vec<Answer> {
    let view = members.view();
    let own = members.own();
    let others = view.members().iter().filter(|status| status.is_healthy).map(|status| &status.member);
    let witnesses = others.filter(|member| member.name != own.name);
    let call = |member: &Member| Call { news: news.clone(), ..Call::new(member, own.disk.clone()) };
    join_all(witnesses.map(|member| send(transport, member, call(member))))
        .await
        .into_iter()
        .flatten()
        .collect()
}

async fn send(transport: &dyn Transport, member: &Member, call: Call) -> Result<Answer> {
    let request = Request { operation: DISKS, body: to_json(&call)?.into(), timeout: TIMEOUT };
    serde_json::from_slice(&transport.send(&member.address, request).await?).map_err(damaged)
}

fn damaged(error: serde_json::Error) -> Error {
    Error::corrupt("another node sent a damaged message about disks").with_source(error)
}

pub(super) fn decode_untrusted(bytes: &[u8]) {
    let _ = (serde_json::from_slice::<Call>(bytes), serde_json::from_slice::<Answer>(bytes));
}
