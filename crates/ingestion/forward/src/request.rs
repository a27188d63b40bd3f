//! Puts samples into requests.

use crate::description::DescriptionTable;
use crate::version::Version;
use base::unit::MS_NS;
use base::{Error, Result};
use discovery::relabel::Relabeling;
use hashbrown::HashMap;
use model::sample::Sample;
use model::{Batch, Labels, LabelsBuilder, LabelsRef};
use wire::prometheus::encode::v2::RequestV2;
use wire::series::{Exemplar, METRIC_NAME, MetricDescription, Series};

/// Series whose labels are kept after relabelling.
const KNOWN_SERIES_MAX: usize = 500_000;

/// Samples and labels that a server wants.
pub struct Selection {
    /// Labels of this server, for series that do not have them.
    pub external_labels: Vec<(String, String)>,
    /// Changes of the labels.
    pub relabeling: Vec<Relabeling>,
    /// Whether exemplars are sent.
    pub has_exemplars: bool,
    /// Whether native histograms are sent.
    pub has_histograms: bool,
    /// Samples before this time are left out, Unix milliseconds.
    pub oldest_ms: i64,
    /// Version of the messages.
    pub version: Version,
    /// Descriptions of metrics, which version 2.0 sends with their series.
    pub descriptions: DescriptionTable,
}

/// A message of remote write.
pub struct Request {
    message: Message,
    /// Number of samples.
    pub samples: u64,
}

enum Message {
    V1(Vec<u8>),
    V2(Box<RequestV2>),
}

impl Request {
    fn new(version: Version) -> Self {
        let message = match version {
            Version::V1 => Message::V1(Vec::new()),
            Version::V2 => Message::V2(Box::default()),
        };
        Self { message, samples: 0 }
    }

    fn add(&mut self, series: Series<'_>, descriptions: &DescriptionTable) {
        match &mut self.message {
            Message::V1(message) => message.extend(wire::prometheus::encode::write_request(&[series], &[])),
            Message::V2(request) => {
                let name = series.label(METRIC_NAME).and_then(|name| std::str::from_utf8(name).ok());
                let metric = name.and_then(|name| descriptions.get(name));
                request.add(&series, metric.map(MetricDescription::as_metadata).as_ref());
            }
        }
    }

    /// The compressed message.
    pub fn body(&self) -> Result<Vec<u8>> {
        let encoded;
        let message = match &self.message {
            Message::V1(message) => message,
            Message::V2(request) => {
                encoded = request.encode();
                &encoded
            }
        };
        snap::raw::Encoder::new()
            .compress_vec(message)
            .map_err(|error| Error::bug("cannot compress a request").with_source(error))
    }
}

/// Puts series into requests, with their labels after relabelling.
#[derive(Default)]
pub struct RequestBuilder {
    /// New labels by the bytes of the old ones; `None` for series that are dropped.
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
            let mut series = Series {
                labels: labels.iter().map(|(name, value)| (name.as_bytes(), value.as_bytes())).collect(),
                ..Series::default()
            };
            for row in stream.rows() {
                let ts_ms = row.ts_ns / MS_NS;
                match Sample::decode(row.body) {
                    _ if ts_ms < selection.oldest_ms => dropped += 1,
                    Some(Sample::Float(value)) => series.floats.push((ts_ms, value)),
                    Some(Sample::Histogram(histogram)) if selection.has_histograms => {
                        series.histograms.push((ts_ms, *histogram));
                    }
                    Some(Sample::Exemplar(value)) if selection.has_exemplars => {
                        let labels = row.metadata.pairs().collect();
                        series.exemplars.push(Exemplar { ts_ms, value, labels });
                    }
                    _ => dropped += 1,
                }
            }
            let samples = (series.floats.len() + series.histograms.len() + series.exemplars.len()) as u64;
            if samples == 0 {
                continue;
            }
            let shard = model::stream::fingerprint(labels.bytes()) as usize % shards;
            let list = &mut lists[shard];
            if list.last().is_none_or(|request| request.samples + samples > samples_max) {
                list.push(Request::new(selection.version));
            }
            if let Some(request) = list.last_mut() {
                request.samples += samples;
                request.add(series, &selection.descriptions);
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
