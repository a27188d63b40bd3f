//! Cluster support for the scraper: answers requests from other nodes, and lists the targets of all nodes.

use super::{Scraper, ScraperState};
use crate::job::Job;
use crate::list::{masked_labels, truncate};
use crate::share::{DescribedTarget, Message, NodeList, Peers, Share, decode, encode};
use crate::{MetricDescription, target};
use base::{Error, Result};
use bytes::Bytes;
use futures_util::future::join_all;
use model::BoxFuture;
use serde::de::DeserializeOwned;
use std::sync::Arc;
use std::time::Duration;
use wire::targets::TargetList;

/// Timeout for fetching a target list from another node.
const LIST_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum size of one node's list as JSON, not counting the discovered labels.
const LIST_BYTES_MAX: usize = 8 << 20;

impl Scraper {
    /// Divides the targets among this process and those `peers` that have discovered them too. Call it before the first job starts.
    #[must_use]
    pub fn with_peers(self, peers: Arc<dyn Peers>) -> Self {
        self.0.shared.share.get_or_init(|| Share::new(peers));
        self
    }

    /// Answers what another node has passed to [`Peers::send`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a message that cannot be read.
    pub fn answer<'a>(&'a self, message: &'a [u8]) -> BoxFuture<'a, Result<Bytes>> {
        Box::pin(async move {
            let ScraperState { shared, .. } = &*self.0;
            let share = shared.share.get().ok_or_else(|| Error::bug("the scraper has no peers"))?;
            match decode(message)? {
                Message::Exchange(exchange) => encode(&share.answer_exchange(exchange)),
                Message::Reach(id) => encode(&target::witness(shared, share, id).await),
                Message::List => encode(&self.node_list()),
                Message::Descriptions { metric } => encode(&self.own_descriptions(&metric)),
            }
        })
    }

    /// The targets that the other nodes scrape. A node that does not answer gives a list with a warning.
    pub fn lists_of_peers(&self) -> BoxFuture<'_, Vec<TargetList>> {
        let with_discovered = |NodeList { mut list, discovered }| {
            for (target, labels) in list.targets.iter_mut().zip(discovered) {
                Arc::make_mut(target).discovered = labels;
            }
            list
        };
        let missing =
            |error: Error| TargetList { warnings: vec![error.to_string()], ..TargetList::default() };
        Box::pin(async move {
            let answers = self.ask_all(&Message::List).await;
            answers.into_iter().map(|answer| answer.map_or_else(missing, with_discovered)).collect()
        })
    }

    /// Returns the targets of all nodes with their descriptions of `metric`, or of all metrics if it is
    /// empty. Also returns a warning for each node whose targets are missing.
    pub fn descriptions<'a>(&'a self, metric: &'a str) -> BoxFuture<'a, (Vec<DescribedTarget>, Vec<String>)> {
        Box::pin(async move {
            let mut targets = self.own_descriptions(metric);
            let mut warnings = Vec::new();
            let message = Message::Descriptions { metric: metric.to_owned() };
            for answer in self.ask_all::<Vec<DescribedTarget>>(&message).await {
                match answer {
                    Ok(more) => targets.extend(more),
                    Err(error) => warnings.push(error.to_string()),
                }
            }
            (targets, warnings)
        })
    }

    async fn ask_all<T: DeserializeOwned>(&self, message: &Message) -> Vec<Result<T>> {
        let Some(share) = self.0.shared.share.get() else { return Vec::new() };
        let ask = async |name: Arc<str>| {
            let missing =
                |error| Error::unavailable(format!("the targets of the node {name} are missing: {error}"));
            share.ask(&name, message, LIST_TIMEOUT).await.map_err(missing)
        };
        join_all(share.possible_owners().into_iter().map(ask)).await
    }

    fn node_list(&self) -> NodeList {
        let mut list = self.list("");
        // The node that asks lists the dropped targets that it has discovered itself.
        list.pools.iter_mut().for_each(|pool| pool.dropped = 0);
        if truncate(&mut list, usize::MAX, LIST_BYTES_MAX) > 0 {
            list.warnings.push(format!(
                "the list of another node is limited to {} MiB and prefers targets that are down; ask that node for the rest",
                LIST_BYTES_MAX >> 20
            ));
        }
        NodeList {
            discovered: list.targets.iter().map(|target| masked_labels(&target.discovered)).collect(),
            list,
        }
    }

    fn own_descriptions(&self, metric: &str) -> Vec<DescribedTarget> {
        let targets: Vec<_> = self.0.jobs.lock().values().flat_map(Job::descriptions).collect();
        let is_wanted = |known: &MetricDescription| metric.is_empty() || known.name == metric;
        let fields =
            |MetricDescription { name, kind, help, unit }| [name, kind.name().to_owned(), help, unit];
        let describe = |(labels, metrics): (_, Vec<_>)| DescribedTarget {
            labels,
            metrics: metrics.into_iter().filter(is_wanted).map(fields).collect(),
        };
        targets.into_iter().map(describe).collect()
    }
}
