//! Finds the leaders of partitions.
//!
//! A broker that is cut off from its cluster keeps answering with its last state. Each request therefore
//! starts at a different broker, and a response whose leader epochs are older than the known ones is checked
//! against the other brokers (`current_layout`).

use super::Client;
use crate::protocol::PartitionId;
use crate::protocol::log::{Layout, Metadata};
use base::{Error, Result};
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use model::BoxFuture;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::timeout;

/// Time without a response after which the next broker is queried as well.
const HEDGE_DELAY: Duration = Duration::from_secs(2);
/// This many responses with older epochs confirm that a topic was deleted, however large the cluster is.
const CONFIRMATIONS_MAX: usize = 8;

/// The newest known leader epochs, by topic and partition.
#[derive(Default)]
pub struct Epochs(BTreeMap<String, BTreeMap<i32, i32>>);

impl Epochs {
    /// Whether `layout`, the response for `topics`, lacks a known partition or has an older epoch for it.
    /// `None` stands for all topics.
    fn is_ahead_of(&self, layout: &Layout, topics: Option<&[String]>) -> bool {
        self.0.iter().any(|(name, epochs)| {
            let Some(topic) = layout.topics.get(name) else { return topics.is_none() };
            epochs.iter().any(|(index, epoch)| {
                topic.leaders.get(*index as usize).is_none_or(|leader| (0..*epoch).contains(&leader.epoch))
            })
        })
    }

    fn replace(&mut self, layout: &Layout, topics: Option<&[String]>) {
        if topics.is_none() {
            self.0.clear();
        }
        for (name, topic) in &layout.topics {
            self.0.insert(name.clone(), (0..).zip(topic.leaders.iter().map(|leader| leader.epoch)).collect());
        }
        self.0.retain(|_, epochs| !epochs.is_empty());
    }
}

impl Client {
    /// Notes that a partition has had a leader in `epoch`, as a committed offset proves.
    pub fn note_epoch(&self, id: &PartitionId, epoch: i32) {
        let mut epochs = self.epochs.lock();
        let known = epochs.0.entry(id.topic.clone()).or_default().entry(id.index).or_insert(epoch);
        *known = epoch.max(*known);
    }

    /// Partitions and leaders of `topics`, or of all.
    pub fn layout<'a>(
        &'a self,
        topics: Option<&'a [String]>,
        creates_topics: bool,
    ) -> BoxFuture<'a, Result<Layout>> {
        Box::pin(async move {
            let layout = self.current_layout(&Metadata { topics, creates_topics }).await?;
            self.epochs.lock().replace(&layout, topics);
            let mut known = self.known.lock();
            known.retain(|address| self.seeds.contains(address) || layout.brokers.contains(address));
            for address in &layout.brokers {
                if !known.contains(address) {
                    known.push(address.clone());
                }
            }
            // Move the broker that answered to the end, so that the next request starts at another one.
            known.sort_by_key(|address| *address == layout.source);
            Ok(layout)
        })
    }

    async fn layout_of(&self, source: String, request: &Metadata<'_>) -> Result<Layout> {
        self.known.lock().sort_by_key(|address| *address == source);
        let layout = self.call(&source, request).await?;
        Ok(Layout { source, ..layout })
    }

    /// Queries the known brokers one after the other, and returns the first response that is not outdated.
    ///
    /// If all responses are outdated, the last one is accepted. The exception is that a broker has failed,
    /// and neither a majority of the cluster nor `CONFIRMATIONS_MAX` brokers have answered.
    async fn current_layout(&self, request: &Metadata<'_>) -> Result<Layout> {
        let mut addresses = self.known.lock().clone().into_iter();
        let mut calls = FuturesUnordered::new();
        let mut older = Vec::<Layout>::new();
        let mut first_error = None;
        while older.len() < CONFIRMATIONS_MAX {
            if let Some(address) = addresses.next() {
                calls.push(self.layout_of(address, request));
            }
            let Ok(answer) = timeout(HEDGE_DELAY, calls.next()).await else { continue };
            match answer {
                None => break,
                Some(Err(error)) => _ = first_error.get_or_insert(error),
                Some(Ok(layout)) if self.epochs.lock().is_ahead_of(&layout, request.topics) => {
                    older.push(layout);
                }
                Some(Ok(layout)) => {
                    older.iter().for_each(|layout| self.warn(&outdated(layout)));
                    return Ok(layout);
                }
            }
        }
        // Epochs restart at 0 when a topic is recreated. In that case most brokers agree on the lower epoch, and none reports a newer one.
        let Some(layout) = older.pop() else {
            return Err(first_error.unwrap_or_else(|| Error::bug("no broker is known")));
        };
        // Count only responses from the brokers' advertised addresses, because a seed may be a second address
        // of the same broker.
        let votes =
            older.iter().chain([&layout]).filter(|other| layout.brokers.contains(&other.source)).count();
        match first_error {
            Some(error) if votes * 2 <= layout.brokers.len() && older.len() + 1 < CONFIRMATIONS_MAX => {
                Err(Error::unavailable(format!("{}; {error}", outdated(&layout))))
            }
            _ => Ok(layout),
        }
    }
}

fn outdated(layout: &Layout) -> String {
    format!("Kafka broker {} has outdated metadata and may be cut off from its cluster", layout.source)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Code;
    use crate::protocol::log::{Leader, TopicLayout};

    fn layout(epochs: &[i32]) -> Layout {
        let leaders = epochs.iter().map(|epoch| Leader { address: None, epoch: *epoch }).collect();
        Layout {
            topics: [("app".to_owned(), TopicLayout { code: Code::NONE, leaders })].into(),
            ..Layout::default()
        }
    }

    #[test]
    fn older_epochs_and_missing_partitions_are_noticed() {
        let mut known = Epochs::default();
        known.replace(&layout(&[3, 5]), None);
        for (epochs, is_older) in
            [(&[3, 5][..], false), (&[4, 5, 0], false), (&[-1, -1], false), (&[3, 4], true), (&[3], true)]
        {
            assert_eq!(known.is_ahead_of(&layout(epochs), None), is_older, "{epochs:?}");
        }
        assert!(known.is_ahead_of(&Layout::default(), None));
        assert!(!known.is_ahead_of(&Layout::default(), Some(&["other".to_owned()])));
    }
}
