//! The messages of a streaming call: any number of early replies, and then the last reply or an error.

use crate::query_notes::NOTES_HEADER;
use api_common::response::answer_response;
use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use http::{HeaderValue, header};
use http_body_util::StreamBody;
use hyper::body::Frame;
use std::convert::Infallible;
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};
use wire::port::Answer;
use wire::port::PushError;
use wire::port::grpc::{self, Code};
use wire::protobuf::split;
use wire::response::missing_data;

/// Longest message of an answer. Grafana rejects more than 4 MiB.
pub(super) const ANSWER_BYTES_MAX: usize = 3 << 20;

/// A response of the HTTP API in protobuf, or a part of it.
pub(super) struct Reply {
    pub message: Bytes,
    /// Value of the header that says why data may be missing.
    pub missing: Option<HeaderValue>,
    /// Value of [`NOTES_HEADER`].
    pub notes: Option<HeaderValue>,
}

enum Step {
    Early(Reply),
    Last(Result<Reply, PushError>),
}

/// Request extension that lets a handler stream partial results before it returns the final one. A request that is forwarded to another
/// node loses this extension, and gets a single reply.
#[derive(Clone)]
pub struct EarlyReplies(UnboundedSender<Step>);

impl EarlyReplies {
    /// Queues `message`, with the reasons why data may be missing. The message must hold a lease on the memory for replies, which
    /// bounds the queue: a query never waits for its client.
    pub fn send(&self, message: Bytes, missing: &[String]) {
        let missing = (!missing.is_empty()).then(|| missing_data::header_value(missing));
        // If the client has left, the query is being aborted.
        let _ = self.0.send(Step::Early(Reply { message, missing, notes: None }));
    }
}

/// A running call. Dropping it aborts the query.
struct Call {
    steps: UnboundedReceiver<Step>,
    _job: base::task::Group,
}

impl Call {
    async fn next_step(&mut self) -> Step {
        let panicked = || Step::Last(Err(PushError::of_call(Code::Internal, "internal error")));
        self.steps.recv().await.unwrap_or_else(panicked)
    }
}

/// Runs `query` and responds with its replies. It runs as a task, so that a client that does not read cannot hold its slot in the queue.
pub(super) async fn respond<F>(message_bytes_max: usize, query: impl FnOnce(EarlyReplies) -> F) -> Response
where
    F: Future<Output = Result<Reply, PushError>> + Send + 'static,
{
    let (sender, steps) = mpsc::unbounded_channel();
    let query = query(EarlyReplies(sender.clone()));
    let mut job = base::task::Group::new();
    job.spawn_job("streaming_query", async move {
        let _ = sender.send(Step::Last(query.await));
    });
    let mut call = Call { steps, _job: job };
    let first = match call.next_step().await {
        Step::Last(last) => return answer_response(encode(last, message_bytes_max)),
        Step::Early(first) => encode(Ok(first), message_bytes_max),
    };
    // An answer without trailers is an error, which ends the call.
    if first.trailers.is_none() {
        return answer_response(first);
    }
    let later = stream::unfold(Some(call), move |call| async move {
        let mut call = call?;
        let frames = frames(call.next_step().await, message_bytes_max);
        let goes_on = !frames.iter().any(Frame::is_trailers);
        Some((stream::iter(frames), goes_on.then_some(call)))
    });
    let frames = stream::iter([Frame::data(first.body)]).chain(later.flatten());
    let mut response = Response::new(Body::new(StreamBody::new(frames.map(Ok::<_, Infallible>))));
    *response.headers_mut() = first.headers;
    response
}

/// Encodes `reply` as a complete gRPC response. An error response has no trailers.
fn encode(reply: Result<Reply, PushError>, message_bytes_max: usize) -> Answer {
    let answer = reply.and_then(|Reply { message, missing, notes }| {
        let mut answer = grpc::answer(Ok(&split(&message, message_bytes_max)?));
        answer.headers.extend(missing.map(|reasons| (missing_data::HEADER, reasons)));
        answer.headers.extend(notes.map(|notes| (NOTES_HEADER, notes)));
        Ok(answer)
    });
    answer.unwrap_or_else(|error| grpc::refusal(&error))
}

/// Returns the frames of a step after the headers were sent. An error, and the reasons why data may be missing, therefore go into
/// the trailers.
fn frames(step: Step, message_bytes_max: usize) -> Vec<Frame<Bytes>> {
    let (Answer { mut headers, body, trailers, .. }, is_last) = match step {
        Step::Early(reply) => (encode(Ok(reply), message_bytes_max), false),
        Step::Last(last) => (encode(last, message_bytes_max), true),
    };
    headers.remove(header::CONTENT_TYPE);
    match trailers {
        Some(_) if !is_last => vec![Frame::data(body)],
        Some(trailers) => {
            headers.extend(trailers);
            vec![Frame::data(body), Frame::trailers(headers)]
        }
        None => vec![Frame::trailers(headers)],
    }
}

#[cfg(test)]
mod tests;
