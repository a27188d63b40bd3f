//! The Parquet schemas of the three signals. Rows are written in the order of their columns.

// Parquet stores a null in each leaf column of a group that is absent or empty, so writers need the numbers of these columns.

/// Leaf columns of a single number or text.
pub const SCALAR_COLUMNS: usize = 1;
/// Leaf columns of a `STRING_MAP`: key and value.
pub const MAP_COLUMNS: usize = 2;
/// Leaf columns of an element of `buckets` in [`SAMPLES`].
pub const BUCKET_COLUMNS: usize = 3;
/// Leaf columns of `histogram` in [`SAMPLES`].
pub const HISTOGRAM_COLUMNS: usize = 5 + BUCKET_COLUMNS;
/// Leaf columns of `exemplar` in [`SAMPLES`].
pub const EXEMPLAR_COLUMNS: usize = 1 + MAP_COLUMNS;
/// Leaf columns of an element of `events` in [`SPANS`].
pub const EVENT_COLUMNS: usize = 3 + MAP_COLUMNS;
/// Leaf columns of an element of `links` in [`SPANS`].
pub const LINK_COLUMNS: usize = 5 + MAP_COLUMNS;

pub const LINES: &str = "message logs {
    required int64 timestamp (TIMESTAMP(NANOS,true));
    required binary line (STRING);
    optional binary line_bytes;
    required group labels STRING_MAP
    required group structured_metadata STRING_MAP
    required group parsed STRING_MAP
}";

pub const SAMPLES: &str = "message metrics {
    required int64 timestamp (TIMESTAMP(NANOS,true));
    required binary name (STRING);
    required group labels STRING_MAP
    required binary kind (STRING);
    optional double value;
    optional group histogram {
        required double count;
        required double sum;
        required int64 schema;
        required double zero_threshold;
        required binary reset_hint (STRING);
        required group buckets (LIST) { repeated group list { required group element {
            required double lower;
            required double upper;
            required double count;
        } } }
    }
    optional group exemplar {
        required double value;
        required group labels STRING_MAP
    }
}";

pub const SPANS: &str = "message traces {
    required int64 timestamp (TIMESTAMP(NANOS,true));
    required int64 duration_ns;
    required binary trace_id (STRING);
    required binary span_id (STRING);
    optional binary parent_span_id (STRING);
    required binary name (STRING);
    required binary kind (STRING);
    required binary status (STRING);
    required binary status_message (STRING);
    required group attributes STRING_MAP
    optional binary service_name (STRING);
    required group resource STRING_MAP
    required binary resource_schema_url (STRING);
    required int64 resource_dropped_attributes;
    required group scope {
        required binary name (STRING);
        required binary version (STRING);
        required group attributes STRING_MAP
        required binary schema_url (STRING);
        required int64 dropped_attributes;
    }
    required group events (LIST) { repeated group list { required group element {
        required int64 timestamp (TIMESTAMP(NANOS,true));
        required binary name (STRING);
        required group attributes STRING_MAP
        required int64 dropped_attributes;
    } } }
    required group links (LIST) { repeated group list { required group element {
        required binary trace_id (STRING);
        required binary span_id (STRING);
        required binary trace_state (STRING);
        required int64 flags;
        required group attributes STRING_MAP
        required int64 dropped_attributes;
    } } }
    required binary trace_state (STRING);
    required int64 flags;
    required int64 dropped_attributes;
    required int64 dropped_events;
    required int64 dropped_links;
}";
