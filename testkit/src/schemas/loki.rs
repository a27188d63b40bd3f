//! Answers of Loki's API. Clients written in Go read integers of 64 bits as JSON numbers.

use super::Kind::{self, *};
use super::messages;

const LABELS: Kind = Map(&Text);
/// Time in seconds and value.
const SAMPLE: Kind = Tuple(&[Double, NumberText]);
/// Time in nanoseconds, line, and its labels by category.
const LINE: Kind = Tuple(&[Text, Text, Message(categories)]);

messages! {
    categories {
        0 structuredMetadata: LABELS,
        0 parsed: LABELS,
    }
    stream {
        0 stream: LABELS,
        0 values: List(&LINE),
    }
    matrix_series {
        0 metric: LABELS,
        0 values: List(&SAMPLE),
    }
    vector_series {
        0 metric: LABELS,
        0 value: SAMPLE,
    }
    streams_data {
        0 resultType: Enum(&["streams"]),
        0 encodingFlags: List(&Text),
        0 result: List(&Message(stream)),
        0 stats: Message(stats),
    }
    matrix_data {
        0 resultType: Enum(&["matrix"]),
        0 encodingFlags: List(&Text),
        0 result: List(&Message(matrix_series)),
        0 stats: Message(stats),
    }
    vector_data {
        0 resultType: Enum(&["vector"]),
        0 encodingFlags: List(&Text),
        0 result: List(&Message(vector_series)),
        0 stats: Message(stats),
    }
    /// Lines of `query_range`, with labels by category.
    streams {
        0 status: Enum(&["success"]),
        0 data: Message(streams_data),
        0 warnings: List(&Text),
    }
    /// Series of `query_range` and `index/volume_range`.
    matrix {
        0 status: Enum(&["success"]),
        0 data: Message(matrix_data),
        0 warnings: List(&Text),
    }
    /// Series of `query` and `index/volume`.
    vector {
        0 status: Enum(&["success"]),
        0 data: Message(vector_data),
        0 warnings: List(&Text),
    }
    /// `labels` and `label/{name}/values`
    names {
        0 status: Enum(&["success"]),
        0 data: List(&Text),
    }
    /// `series`
    series {
        0 status: Enum(&["success"]),
        0 data: List(&LABELS),
    }
    /// `index/stats`
    index_stats {
        0 streams: Uint64,
        0 chunks: Uint64,
        0 bytes: Uint64,
        0 entries: Uint64,
    }
    detected_label {
        0 label: Text,
        0 cardinality: Uint64,
    }
    /// `detected_labels`
    detected_labels {
        0 detectedLabels: List(&Message(detected_label)),
    }
    detected_field {
        0 label: Text,
        0 type: Enum(&["string", "int", "float", "boolean", "duration", "bytes"]),
        0 cardinality: Uint64,
        0 parsers: List(&Text),
        0 jsonPath: List(&Text),
    }
    /// `detected_fields`
    detected_fields {
        0 fields: List(&Message(detected_field)),
        0 limit: Uint32,
    }
    stats {
        0 summary: Message(summary),
        0 querier: Message(querier),
        0 ingester: Message(ingester),
        0 cache: Message(caches),
        0 index: Message(index),
    }
    summary {
        0 bytesProcessedPerSecond: Int64,
        0 linesProcessedPerSecond: Int64,
        0 totalBytesProcessed: Int64,
        0 totalLinesProcessed: Int64,
        0 execTime: Double,
        0 queueTime: Double,
        0 subqueries: Int64,
        0 totalEntriesReturned: Int64,
        0 splits: Int64,
        0 shards: Int64,
        0 totalPostFilterLines: Int64,
        0 totalStructuredMetadataBytesProcessed: Int64,
    }
    querier {
        0 store: Message(store),
        0 querierExecTime: Double,
    }
    ingester {
        0 totalReached: Int32,
        0 totalChunksMatched: Int64,
        0 totalBatches: Int64,
        0 totalLinesSent: Int64,
        0 store: Message(store),
    }
    store {
        0 totalChunksRef: Int64,
        0 totalChunksDownloaded: Int64,
        0 chunksDownloadTime: Int64,
        0 queryReferencedStructuredMetadata: Bool,
        0 chunk: Message(chunk),
        0 chunkRefsFetchTime: Int64,
        0 congestionControlLatency: Int64,
        0 pipelineWrapperFilteredLines: Int64,
        0 bucketRequests: Int64, // Trefoil's own. Clients of Loki pass unknown fields over.
        0 bucketRounds: Int64,
    }
    chunk {
        0 headChunkBytes: Int64,
        0 headChunkLines: Int64,
        0 decompressedBytes: Int64,
        0 decompressedLines: Int64,
        0 compressedBytes: Int64,
        0 totalDuplicates: Int64,
        0 postFilterLines: Int64,
        0 headChunkStructuredMetadataBytes: Int64,
        0 decompressedStructuredMetadataBytes: Int64,
    }
    caches {
        0 chunk: Message(cache),
        0 index: Message(cache),
        0 result: Message(cache),
        0 statsResult: Message(cache),
        0 volumeResult: Message(cache),
        0 seriesResult: Message(cache),
        0 labelResult: Message(cache),
        0 instantMetricResult: Message(cache),
        0 logResult: Message(cache),
        0 taskResult: Message(cache),
    }
    cache {
        0 entriesFound: Int32,
        0 entriesRequested: Int32,
        0 entriesStored: Int32,
        0 bytesReceived: Int64,
        0 bytesSent: Int64,
        0 requests: Int32,
        0 downloadTime: Int64,
        0 queryLengthServed: Int64,
    }
    index {
        0 totalChunks: Int64,
        0 postFilterChunks: Int64,
        0 shardsDuration: Int64,
        0 usedBloomFilters: Bool,
        0 totalStreams: Int64,
        0 chunkRefsLookupTime: Double,
        0 bloomFilterTime: Double,
    }
}
