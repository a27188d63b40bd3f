//! Indexes of the streams in a head, with which queries find streams and labels without reading every stream.
//!
//! The lists are made when a query needs them. Streams are only added to a head, so each later query adds the
//! new streams.

use super::StreamId;
use super::label_lists::LabelLists;
use super::metric_streams::StreamsByMetric;
use crate::label_set::{LabelPart, TextSet};
use model::{Matcher, Stream};
use std::sync::Arc;

/// Memory per stream in `StreamLists::streams`, doubled because the `Vec` may be half empty.
const STREAM_BYTES: u64 = 2 * size_of::<(StreamId, Arc<Stream>)>() as u64;

/// Lists of one head.
#[derive(Debug, Default)]
pub struct StreamLists {
    /// All streams that were read from the shards. Other lists refer to positions here.
    streams: Vec<(StreamId, Arc<Stream>)>,
    by_metric: StreamsByMetric,
    labels: LabelLists,
}

impl StreamLists {
    /// Number of streams that were read from the shards.
    pub fn len(&self) -> usize {
        self.streams.len()
    }

    /// Adds a stream.
    pub fn push(&mut self, id: StreamId, stream: Arc<Stream>) {
        self.streams.push((id, stream));
    }

    /// Streams that match `matchers`, by shard and index. The matchers must name a metric.
    pub fn matching(&mut self, matchers: &[Matcher]) -> Vec<StreamId> {
        let streams = &self.streams;
        let labels = |at: usize| streams.get(at).map(|(_, stream)| stream.labels.as_ref());
        let candidates = self.by_metric.candidates(matchers, streams.len(), labels);
        let candidates = candidates.iter().filter_map(|at| streams.get(*at as usize));
        let matches =
            |stream: &Stream| matchers.iter().all(|matcher| matcher.matches_labels(stream.labels.as_ref()));
        let mut ids: Vec<StreamId> =
            candidates.filter(|(_, stream)| matches(stream)).map(|(id, _)| *id).collect();
        ids.sort_unstable_by_key(|id| (id.shard, id.index));
        ids
    }

    /// Whether the metric that `matchers` name has at most `most` streams in the lists.
    pub fn has_few(&self, matchers: &[Matcher], most: usize) -> bool {
        self.by_metric.stream_count(matchers) <= most
    }

    /// Whether the list of these label names or values exists and has at most `most` entries.
    pub fn has_few_texts(&self, part: &LabelPart, most: usize) -> bool {
        self.labels.len(part).is_some_and(|count| count <= most)
    }

    /// Adds the label names or values of all streams to `texts`.
    pub fn add_label_texts(&mut self, part: &LabelPart, texts: &mut TextSet) {
        let streams = &self.streams;
        let labels = |at: usize| streams.get(at).map(|(_, stream)| stream.labels.as_ref());
        self.labels.add_to(part, streams.len(), labels, texts);
    }

    /// Bytes of memory.
    pub fn held_bytes(&self) -> u64 {
        self.streams.len() as u64 * STREAM_BYTES + self.by_metric.held_bytes() + self.labels.held_bytes()
    }
}

#[cfg(test)]
mod tests;
