//! Chooses peers for requests that any of them can answer.

use crate::member::{Member, State};
use crate::transport::{Request, Transport};
use crate::view::View;
use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use model::BoxFuture;
use std::future::ready;
use std::sync::Arc;

/// Nodes that are queried at the same time. Several may have the answer, and each of them sends it.
const PARALLEL_REQUESTS: usize = 8;

/// Returns the healthy peers that share catalogue entries and cached blocks. They are in name order, starting
/// after this node and wrapping around.
pub fn sharing_members(view: &View) -> Vec<Arc<Member>> {
    let healthy = view.members().iter().filter(|status| status.is_healthy).map(|status| &status.member);
    let mut members: Vec<_> = healthy
        .filter(|member| member.state != State::Joining && !view.is_own(&member.name))
        .cloned()
        .collect();
    members.sort_by_key(|member| member.name < *view.own_name());
    members
}

/// Sends `request` to the [`sharing_members`] until one answers it without an error.
pub fn first_answer<'a>(
    transport: &'a dyn Transport,
    view: &View,
    request: Request,
) -> BoxFuture<'a, Option<Bytes>> {
    let send = move |member: Arc<Member>| transport.send(&member.address, request.clone());
    let answers = stream::iter(sharing_members(view)).map(send).buffer_unordered(PARALLEL_REQUESTS);
    let mut answers = answers.filter_map(|answer| ready(answer.ok())).boxed();
    Box::pin(async move { answers.next().await })
}
