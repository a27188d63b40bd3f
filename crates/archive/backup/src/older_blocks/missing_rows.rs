//! Tracks rows that are on a node's disk but not yet in the object store. Each node publishes its missing time ranges as a document
//! (`docs/internals/format/document.md`), and warns about the missing ranges of all nodes.

use crate::report_missing_in;
use base::{Error, Result};
use bucket::Bucket;
use model::{Completeness, Operate, Select, Signal, TimeRange};
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tenant_state::{Documents, Edit, StateKind};

/// Placeholder version for the document that this node writes itself.
const OWN_VERSION: u64 = u64::MAX;

/// Maps each signal name to the first and last timestamp of its missing rows, in nanoseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ranges(BTreeMap<String, (i64, i64)>);

impl Ranges {
    /// The given ranges.
    pub fn new(ranges: impl IntoIterator<Item = (Signal, TimeRange)>) -> Self {
        let times = |range: TimeRange| (range.start_ns, range.end_ns.saturating_sub(1));
        Self(ranges.into_iter().map(|(signal, range)| (signal.name().to_owned(), times(range))).collect())
    }

    /// All times of all signals.
    pub fn everything() -> Self {
        Self::new(Signal::ALL.map(|signal| (signal, TimeRange::ALL)))
    }

    /// The signal with the newest missing row.
    pub fn newest(&self) -> Option<Signal> {
        let last_ns = |signal: &Signal| self.0.get(signal.name()).map(|(_, last_ns)| *last_ns);
        Signal::ALL.into_iter().filter(|signal| last_ns(signal).is_some()).max_by_key(last_ns)
    }

    fn overlap(&self, signal: Signal, range: TimeRange) -> bool {
        self.0.get(signal.name()).is_some_and(|(first_ns, last_ns)| range.overlaps(*first_ns, *last_ns))
    }
}

/// Publishes the time ranges that `node` has not yet copied to `bucket`, for all nodes to read.
///
/// # Errors
/// Errors of the bucket.
pub async fn publish(bucket: &Bucket, node: &str, ranges: &Ranges) -> Result<()> {
    let documents = Documents::open(bucket, StateKind::OlderBlocks);
    let name = document_name(node);
    let content = serde_json::to_vec(ranges)
        .map_err(|error| Error::bug("cannot write the time ranges of missing data").with_source(error))?;
    documents.update(&name, |_| Ok(Edit::Replace(content.clone(), ()))).await
}

/// Whether a node has rows on its disk that it has yet to copy to `bucket`.
///
/// # Errors
/// Errors of the bucket.
pub async fn has_missing_rows(bucket: &Bucket) -> Result<bool> {
    let documents = Documents::open(bucket, StateKind::OlderBlocks);
    for name in documents.versions("").await?.into_keys() {
        let is_done = |content: &[u8]| {
            serde_json::from_slice::<Ranges>(content).is_ok_and(|ranges| ranges.0.is_empty())
        };
        if documents.read(&name).await?.is_some_and(|document| !is_done(&document.content)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Replaces characters that are not allowed in object names. The name of a standalone node may contain them.
fn document_name(node: &str) -> String {
    node.replace(['/', '#'], "-")
}

/// Blocks that the object store lacks.
pub struct MissingRows {
    bucket: Bucket,
    documents: Documents,
    own_name: String,
    /// Stores of this node.
    stores: Vec<Arc<dyn Operate>>,
    /// Each node's document version and missing ranges, by node name. This node's own entry is never loaded from the bucket.
    nodes: RwLock<BTreeMap<String, (u64, Ranges)>>,
}

impl MissingRows {
    /// Creates a tracker for `bucket` that knows of no missing rows yet. `node` and `stores` are this node's name and stores.
    pub fn new(bucket: &Bucket, node: &str, stores: Vec<Arc<dyn Operate>>) -> Self {
        let documents = Documents::open(bucket, StateKind::OlderBlocks);
        let bucket = bucket.clone();
        let own_name = document_name(node);
        Self { bucket, documents, own_name, stores, nodes: RwLock::default() }
    }

    /// Lets `store` warn about missing rows from now on.
    pub fn warn_in(self: &Arc<Self>, store: &mut Arc<dyn Select>) {
        let missing = self.clone();
        report_missing_in(store, move |_, signal, range, completeness| {
            missing.warn(signal, range, completeness)
        });
    }

    /// Sets the rows that this node has not copied yet, without telling the others.
    pub fn set_own(&self, ranges: Ranges) {
        self.nodes.write().insert(self.own_name.clone(), (OWN_VERSION, ranges));
    }

    /// Sets the rows that this node has not copied yet, and tells the others.
    ///
    /// # Errors
    /// Errors of the bucket.
    pub async fn publish_own(&self, ranges: Ranges) -> Result<()> {
        publish(&self.bucket, &self.own_name, &ranges).await?;
        self.read_blocks().await?;
        self.set_own(ranges);
        Ok(())
    }

    /// Reads what other nodes have published.
    ///
    /// # Errors
    /// Errors of the bucket.
    pub async fn refresh(&self) -> Result<()> {
        let mut changed = Vec::new();
        for (name, version) in self.documents.watched_versions("").await? {
            // Versions restart at 1 when the bucket has lost a document, so a known version proves nothing. The document of a
            // copy in progress is therefore always read again.
            let is_settled = |(known, ranges): &(u64, Ranges)| {
                *known == OWN_VERSION || *known == version && *ranges == Ranges::default()
            };
            if self.nodes.read().get(&name).is_some_and(is_settled) {
                continue;
            }
            let Some(document) = self.documents.read(&name).await? else { continue };
            let ranges = serde_json::from_slice(&document.content).map_err(|error| {
                Error::corrupt(format!("the document of the older blocks of {name} is damaged"))
                    .with_source(error)
            })?;
            let entry = (document.version, ranges);
            if self.nodes.read().get(&name) != Some(&entry) {
                changed.push((name, entry));
            }
        }
        if !changed.is_empty() {
            self.read_blocks().await?;
            self.nodes.write().extend(changed);
        }
        Ok(())
    }

    /// Refreshes the stores' lists of blocks. Queries must be able to find a copied block before the warning about it ends.
    async fn read_blocks(&self) -> Result<()> {
        for store in &self.stores {
            store.refresh().await?;
        }
        Ok(())
    }

    /// Reads what other nodes publish from now on. Never returns.
    pub async fn watch(self: Arc<Self>) {
        self.documents.follow(&|| Box::pin(self.refresh())).await;
    }

    /// Reports each node that may have rows of `signal` in `range` which the bucket lacks.
    ///
    /// # Errors
    /// The error of [`Completeness::report_missing`].
    pub fn warn(&self, signal: Signal, range: TimeRange, completeness: &Completeness) -> Result<()> {
        for (name, (_, ranges)) in &*self.nodes.read() {
            if ranges.overlap(signal, range) {
                completeness.report_missing(self.text(name))?;
            }
        }
        Ok(())
    }

    /// A sentence for each node that has not copied all of its blocks.
    pub fn texts(&self) -> Vec<String> {
        let nodes = self.nodes.read();
        let missing = nodes.iter().filter(|(_, (_, ranges))| *ranges != Ranges::default());
        let fix = "keep that node running with its data directory, or run `trefoil restore` on its folder of blocks";
        missing.map(|(name, _)| format!("{}; {fix}", self.text(name))).collect()
    }

    fn text(&self, node: &str) -> String {
        let address = self.bucket.address();
        format!("older data may be missing: {node} has not copied all of its blocks to {address} yet")
    }
}
