//! Types shared by all crates that deal with logs, metrics and traces: time, tenant, labels, matcher, stream, batch
//! and predicate.
//!
//! Two traits separate the protocols from the storage: rows are written through [`Append`] and read through
//! [`Select`].

#![deny(missing_docs)]

pub mod append;
pub mod attribute;
pub mod batch;
pub mod colours;
pub mod completeness;
pub mod day_border;
pub mod deletion;
pub mod estimate;
pub mod fields;
pub mod filter;
pub mod go_regex;
pub mod json;
pub mod labels;
pub mod late_days;
pub mod log_copy;
pub mod log_fields;
pub mod log_level;
pub mod matcher;
pub mod memory_store;
mod own_stream;
pub mod path_pattern;
pub mod per_signal;
pub mod pinned;
pub mod projection;
pub mod query_result;
pub mod recent;
pub mod reduction;
pub mod row;
mod row_shard;
pub mod run_rows;
pub mod run_stats;
pub mod sample;
pub mod scan_stats;
pub mod segment;
pub mod select;
pub mod semconv;
pub mod service;
pub mod signal;
pub mod span;
pub mod span_columns;
mod span_weights;
pub mod sparse_time;
pub mod stream;
pub mod stream_owner;
pub mod tenant;
pub mod tenant_label;
pub mod time;
pub mod trace;
pub mod varint;

pub use append::{Ack, Append, RejectReason, RejectedStream};
pub use batch::{Batch, BatchBuilder};
pub use completeness::{Completeness, PartialResponse};
pub use deletion::Deletion;
pub use estimate::{Estimate, RowsEstimate, SectionKind, SectionsEstimate};
pub use fields::FieldProjection;
pub use filter::{LineFilter, Needle, Predicate, RecordFilter};
pub use labels::{Labels, LabelsBuilder, LabelsRef};
pub use log_copy::{Copies, LogCopy, LogName, Replicate};
pub use matcher::{MatchOp, Matcher, RowSelector};
pub use own_stream::OwnStream;
pub use per_signal::PerSignal;
pub use pinned::{PinnedRows, PinnedSelection, ReadPins};
pub use projection::Projection;
pub use query_result::{Point, QueryResult, ResultLine, ResultStream, STATISTIC_LABEL, Series, TableColumns};
pub use recent::{
    LogState, NewerEntries, PeerReader, PeerRows, PeerStreams, Peers, Recent, RecentLogs, RecentPosition,
    RecentQuery, RecentRows, RecentSource, RecentStreams, RecordPosition, ScannedRows, UNCONFIRMED_ENTRY,
};
pub use reduction::{Reduction, TimeGrid};
pub use row::{DETECTED_LEVEL, RENAMED_FIELDS, RowColumns, RowRef, SURPLUS_LABELS, is_never_surplus};
pub use row_shard::RowShard;
pub use run_rows::{
    EncodedFloats, NumberBodies, NumberTemplate, ReducedBodies, ReducedRows, RowsRef, RunRows,
};
pub use sample::{FLOAT_BODY_BYTES, METRIC_NAME, decode_float, float_body};
pub use select::{
    BoxFuture, Deletions, Direction, EraseStep, FieldValue, Follow, FollowEvent, Operate, PlannedDeletion,
    Run, RunStats, RunStream, ScanCounts, ScanStats, Select, Selection, SeparationTimes, StreamQuery,
    StreamStats,
};
pub use signal::Signal;
pub use span_columns::{SpanColumns, SpanFields, SpanRef, SpanRows};
pub use span_weights::SpanWeights;
pub use sparse_time::{SparseTime, SparseTimes};
pub use stream::Stream;
pub use stream_owner::StreamOwner;
pub use tenant::Tenant;
pub use time::TimeRange;
