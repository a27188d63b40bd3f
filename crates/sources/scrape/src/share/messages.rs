//! The messages between the scrapers of a cluster, in JSON.

use super::claims::{Claims, TargetId};
use base::{Error, Result};
use bytes::Bytes;
use model::Labels;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use wire::targets::TargetList;

/// A request to the scraper of another node.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// The answer is the receiver's [`Exchange`].
    Exchange(Exchange),
    /// Asks the receiver to scrape a target. The answer says whether it reached the target. If so, the
    /// receiver also stores that scrape.
    Reach(TargetId),
    /// The answer is a [`NodeList`].
    List,
    /// The answer has a [`DescribedTarget`] for each target that the receiver scrapes. An empty `metric` stands for all.
    Descriptions { metric: String },
}

/// One half of an exchange of claims. Both halves count as signs of life, so two nodes agree if either can call the other.
#[derive(Serialize, Deserialize)]
pub struct Exchange {
    /// Name of the sender.
    pub node: Arc<str>,
    /// The sender's claims; `None` if the receiver already has them.
    pub claims: Option<Claims>,
    /// Digest of the sender's copy of the receiver's claims.
    pub known_digest: Option<u64>,
}

/// The targets that one node scrapes.
#[derive(Serialize, Deserialize)]
pub struct NodeList {
    pub list: TargetList,
    /// The discovered labels of each target without secrets, which the JSON of a list omits.
    pub discovered: Vec<Labels>,
}

/// A target with the metrics that it describes.
#[derive(Debug, Serialize, Deserialize)]
pub struct DescribedTarget {
    /// Labels of its series.
    pub labels: Labels,
    /// Name, type, help and unit of each metric.
    pub metrics: Vec<[String; 4]>,
}

pub fn encode(value: &impl Serialize) -> Result<Bytes> {
    let json = serde_json::to_vec(value);
    json.map(Bytes::from)
        .map_err(|error| Error::bug("a message about targets has no JSON").with_source(error))
}

pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    let invalid =
        |error| Error::invalid("cannot read another node's message about targets").with_source(error);
    serde_json::from_slice(bytes).map_err(invalid)
}

/// Decodes `bytes` as each kind of message. The fuzz target calls this.
pub fn decode_untrusted(bytes: &[u8]) {
    let _ = (decode::<Message>(bytes), decode::<NodeList>(bytes), decode::<Vec<DescribedTarget>>(bytes));
}
