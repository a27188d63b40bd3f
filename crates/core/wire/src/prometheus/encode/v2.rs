//! Encoder for `io.prometheus.write.v2.Request` of remote write 2.0: each string appears once in the request's symbol table, and every
//! series has the metadata of its metric.

use super::{put_float, put_histogram, put_message};
use crate::protobuf::{put_bytes, put_varint};
use crate::series::{Label, MetricMetadata, Series};
use model::varint;
use std::collections::HashMap;

/// Content type of such a request.
pub const CONTENT_TYPE: &str = "application/x-protobuf;proto=io.prometheus.write.v2.Request";

/// A request to which series are added.
#[derive(Debug)]
pub struct RequestV2 {
    /// Index of each string in the symbol table.
    symbols: HashMap<Vec<u8>, u64>,
    message: Vec<u8>,
}

impl Default for RequestV2 {
    fn default() -> Self {
        let mut request = Self { symbols: HashMap::new(), message: Vec::new() };
        // The protocol requires the first symbol to be the empty string.
        request.symbol(b"");
        request
    }
}

impl RequestV2 {
    /// Adds a series with the metadata of its metric, if they are known.
    pub fn add(&mut self, series: &Series<'_>, metadata: Option<&MetricMetadata<'_>>) {
        let mut out = Vec::new();
        let labels = self.label_references(&series.labels);
        put_bytes(&mut out, 1, &labels);
        for (ts_ms, value) in &series.floats {
            put_message(&mut out, 2, |out| {
                put_float(out, 1, *value);
                put_varint(out, 2, *ts_ms as u64);
            });
        }
        for (ts_ms, histogram) in &series.histograms {
            put_message(&mut out, 3, |out| put_histogram(out, *ts_ms, histogram));
        }
        for exemplar in &series.exemplars {
            let labels = self.label_references(&exemplar.labels);
            put_message(&mut out, 4, |out| {
                put_bytes(out, 1, &labels);
                put_float(out, 2, exemplar.value);
                put_varint(out, 3, exemplar.ts_ms as u64);
            });
        }
        if let Some(metadata) = metadata {
            let help = self.symbol(metadata.help);
            let unit = self.symbol(metadata.unit);
            put_message(&mut out, 5, |out| {
                put_varint(out, 1, metadata.kind as u64);
                put_varint(out, 3, help);
                put_varint(out, 4, unit);
            });
        }
        put_message(&mut self.message, 5, |message| message.extend_from_slice(&out));
    }

    /// The encoded request, which the caller compresses.
    pub fn encode(&self) -> Vec<u8> {
        let mut symbols: Vec<(&u64, &Vec<u8>)> = self.symbols.iter().map(|(text, at)| (at, text)).collect();
        symbols.sort_unstable();
        let mut out = Vec::with_capacity(self.message.len());
        for (_, text) in symbols {
            put_message(&mut out, 4, |out| out.extend_from_slice(text));
        }
        out.extend_from_slice(&self.message);
        out
    }

    /// Encodes `labels` as symbol indices, alternating between name and value.
    fn label_references(&mut self, labels: &[Label<'_>]) -> Vec<u8> {
        let mut out = Vec::new();
        for text in labels.iter().flat_map(|(name, value)| [name, value]) {
            varint::put(&mut out, self.symbol(text));
        }
        out
    }

    /// Position of `text` in the table, to which it is added if it is new.
    fn symbol(&mut self, text: &[u8]) -> u64 {
        if let Some(position) = self.symbols.get(text) {
            return *position;
        }
        let position = self.symbols.len() as u64;
        self.symbols.insert(text.to_vec(), position);
        position
    }
}
