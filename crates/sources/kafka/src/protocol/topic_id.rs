//! The IDs that distinguish a topic from a deleted one of the same name (KIP-516).

use super::Request;
use super::codec::{Reader, Writer};
use super::log::Metadata;
use base::Result;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

const NO_TAGGED_FIELDS: u64 = 0;

/// The identity of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicId {
    /// Checksum of the ID of the cluster.
    cluster: u32,
    uuid: u128,
}

impl TopicId {
    /// Reads the text form.
    pub fn parse(text: &str) -> Option<Self> {
        let (cluster, uuid) = text.split_once('/')?;
        Some(Self {
            cluster: u32::from_str_radix(cluster, 16).ok()?,
            uuid: u128::from_str_radix(uuid, 16).ok()?,
        })
    }

    /// Whether this topic was recreated in place of `earlier`. A mirror in another cluster does not count: it also has a different ID, but
    /// the offsets translated for it are valid.
    pub fn replaces(&self, earlier: &Self) -> bool {
        self.cluster == earlier.cluster && self.uuid != earlier.uuid
    }
}

/// The text form, which is part of commits.
impl std::fmt::Display for TopicId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:x}/{:x}", self.cluster, self.uuid)
    }
}

/// Requests the IDs of topics. The answer lacks topics that do not exist, and is empty before Kafka 2.8.
pub struct TopicIds<'a>(pub &'a [&'a str]);

impl Request for TopicIds<'_> {
    const NAME: &'static str = Metadata::NAME;
    const KEY: i16 = Metadata::KEY;
    const VERSIONS: RangeInclusive<i16> = 10..=10;
    type Answer = BTreeMap<String, TopicId>;

    fn write(&self, _: i16, out: &mut Writer) {
        // In this version, the headers of the request and the response end with tagged fields. Arrays and
        // strings are compact: their length is written as a varint, plus one.
        out.unsigned_varint(NO_TAGGED_FIELDS).unsigned_varint(self.0.len() as u64 + 1);
        for name in self.0 {
            let no_uuid = [0; 16];
            out.raw(&no_uuid).unsigned_varint(name.len() as u64 + 1).raw(name.as_bytes());
            out.unsigned_varint(NO_TAGGED_FIELDS);
        }
        let creates_topics = 0;
        let lists_cluster_permissions = 0;
        let lists_topic_permissions = 0;
        out.i8(creates_topics).i8(lists_cluster_permissions).i8(lists_topic_permissions);
        out.unsigned_varint(NO_TAGGED_FIELDS);
    }

    fn read(_: i16, answer: &mut Reader) -> Result<Self::Answer> {
        answer.skip_tagged_fields()?;
        answer.skip(4)?.compact_array(skip_broker)?;
        let cluster =
            crc_fast::checksum(crc_fast::CrcAlgorithm::Crc32Iscsi, answer.compact_text()?.as_bytes()) as u32;
        let _controller = answer.i32()?;
        let topics = answer.compact_array(|topic| {
            let _code = topic.code()?;
            let name = topic.compact_text()?;
            let uuid = topic.uuid()?;
            topic.skip(1)?.compact_array(skip_partition)?;
            let _permissions = topic.i32()?;
            topic.skip_tagged_fields()?;
            Ok((name, TopicId { cluster, uuid }))
        })?;
        Ok(topics.into_iter().filter(|(_, id)| id.uuid != 0).collect())
    }

    fn throttle_field(_: i16, answer: &[u8]) -> Option<&[u8; 4]> {
        answer.strip_prefix(&[NO_TAGGED_FIELDS as u8])?.first_chunk()
    }

    fn fallback() -> Option<Self::Answer> {
        Some(BTreeMap::new())
    }
}

fn skip_broker(broker: &mut Reader) -> Result<()> {
    let _id = broker.i32()?;
    let _host = broker.compact_text()?;
    let _port = broker.i32()?;
    let _rack = broker.compact_text()?;
    broker.skip_tagged_fields()
}

fn skip_partition(partition: &mut Reader) -> Result<()> {
    let _code = partition.code()?;
    let _index = partition.i32()?;
    let _leader = partition.i32()?;
    let _epoch = partition.i32()?;
    let _replicas = partition.compact_array(Reader::i32)?;
    let _in_sync = partition.compact_array(Reader::i32)?;
    let _offline = partition.compact_array(Reader::i32)?;
    partition.skip_tagged_fields()
}

#[cfg(test)]
mod tests;
