//! Puts samples into requests.

use crate::message::series_of;
use base::unit::MS_NS;
use hashbrown::HashMap;
use model::{Batch, Labels, LabelsBuilder, LabelsRef};
use relabel::Relabeling;
use wire::prometheus::encode::write_request;

/// Maximum number of cached relabelling results. The cache is cleared when it is full.
const KNOWN_SERIES_MAX: usize = 500_000;

/// Samples and labels that a server wants.
pub struct Selection {
    /// The sender's external labels, which are added to series that do not have them.
    pub external_labels: Vec<(String, String)>,
    /// Changes of the labels.
    pub relabeling: Vec<Relabeling>,
    /// Whether exemplars are sent.
    pub has_exemplars: bool,
    /// Whether native histograms are sent.
    pub has_histograms: bool,
    /// Samples before this time are left out, Unix milliseconds.
    pub oldest_ms: i64,
}

/// A request of remote write.
#[derive(Default)]
pub struct Request {
    /// Message of version 1.0, not compressed.
    pub message: Vec<u8>,
    /// Number of samples.
    pub samples: u64,
}

/// Puts series into requests, with their labels after relabelling.
#[derive(Default)]
pub struct RequestBuilder {
    /// Cache from the encoded original labels to the relabelled ones; `None` for series that are dropped.
    known: HashMap<Vec<u8>, Option<Labels>>,
}

impl RequestBuilder {
    /// Distributes the samples of `batches` to `shards` lists of requests with at most about `samples_max` samples. All samples of
    /// a series are in one list, in their order. Returns also the number of samples that are left out.
    pub fn build(
        &mut self,
        batches: &[Batch],
        selection: &Selection,
        shards: usize,
        samples_max: u64,
    ) -> (Vec<Vec<Request>>, u64) {
        let mut lists: Vec<Vec<Request>> = (0..shards).map(|_| Vec::new()).collect();
        let mut dropped = 0;
        for stream in batches.iter().flat_map(Batch::streams) {
            let Some(labels) = self.labels(stream.labels, selection) else {
                dropped += stream.row_count;
                continue;
            };
            let rows = stream.rows().filter(|row| row.ts_ns / MS_NS >= selection.oldest_ms);
            let mut series = series_of(labels.as_ref(), rows);
            series.histograms.retain(|_| selection.has_histograms);
            series.exemplars.retain(|_| selection.has_exemplars);
            let samples = (series.floats.len() + series.histograms.len() + series.exemplars.len()) as u64;
            dropped += stream.row_count - samples;
            if samples == 0 {
                continue;
            }
            let shard = model::stream::fingerprint(labels.bytes()) as usize % shards;
            let list = &mut lists[shard];
            if list.last().is_none_or(|request| request.samples + samples > samples_max) {
                list.push(Request::default());
            }
            if let Some(request) = list.last_mut() {
                request.samples += samples;
                request.message.extend(write_request(&[series], &[]));
            }
        }
        (lists, dropped)
    }

    /// The labels with which a series is sent; `None` if it is not.
    fn labels(&mut self, labels: LabelsRef<'_>, selection: &Selection) -> Option<Labels> {
        if let Some(known) = self.known.get(labels.bytes()) {
            return known.clone();
        }
        let mut builder = LabelsBuilder::from(labels);
        for (name, value) in &selection.external_labels {
            if labels.get(name).is_none() {
                builder.set(name, value);
            }
        }
        let changed = Relabeling::apply_all(&selection.relabeling, &builder.build());
        if self.known.len() >= KNOWN_SERIES_MAX {
            self.known.clear();
        }
        self.known.insert(labels.bytes().to_vec(), changed.clone());
        changed
    }
}
