//! Senders differ in the answers after which they retry, and no answer suits all of them.

use super::Action;

/// A kind of sender, by its behaviour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sender {
    /// Reads only the statuses of items, into a small buffer. After a rejected item, some outputs and versions repeat the whole body.
    FluentBit,
    /// Repeats all documents after a rejected item, together with new ones.
    Telegraf,
    /// Ignores the status, and retries only if the transfer fails.
    Rsyslog,
    /// The clients for Node and Java. Their bulk helpers retry items with status 429, but give up when a request has it.
    ItemRetrier,
    /// The clients for Go, which retry after 503, but not after 429.
    GoClient,
    /// Retries a request after 429 and 503.
    Other,
}

impl Sender {
    /// Recognises the sender by the headers of its request, whose values `header` returns.
    pub fn new<'a>(header: &dyn Fn(&str) -> &'a str) -> Self {
        match header("user-agent").split('/').next().unwrap_or_default() {
            "Fluent-Bit" => Self::FluentBit,
            "elastic" => Self::Telegraf,
            "elasticsearch-js" | "elastic-transport-js" | "opensearch-js" | "elastic-java" => {
                Self::ItemRetrier
            }
            "go-elasticsearch" | "opensearch-go" => Self::GoClient,
            "" if header("accept") == "*/*"
                && header("content-type") == "application/json; charset=utf-8" =>
            {
                Self::Rsyslog
            }
            _ => Self::Other,
        }
    }

    /// Whether the sender of `actions` repeats the stored documents too after one was rejected.
    pub fn repeats_batch(self, actions: &[Action]) -> bool {
        // winston-elasticsearch has the headers of the client for Node.
        matches!(self, Self::FluentBit | Self::Telegraf)
            || actions.iter().any(|action| action.counts_attempts)
    }
}
