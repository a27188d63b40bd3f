//! Finds metric queries that cost far more than their result needs. The work of a query is the memory of the rows that the store
//! returns for it, which needs no stopwatch.

use crate::bucket_costs::{END_NS, START_NS, config, open};
use base::unit::SECOND_NS;
use base::{Pool, Result};
use bucket::Bucket;
use futures_util::StreamExt as _;
use limits::Limits;
use model::{Append as _, Batch, BatchBuilder, BoxFuture, Labels, LabelsRef, Operate as _, RowRef, Run};
use model::{RunStream, Select, Selection, Signal, StreamQuery, StreamStats, Tenant};
use query::logql::run::{InstantQuery, LogEngine};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use store::Store;

const BLOCKS: i64 = 2;
const STREAMS: i64 = 6;
/// Lines of a stream in a block.
const LINES: i64 = 60;
/// Fields that no query needs.
const OTHER_FIELDS: i64 = 30;

/// The format of the selected streams, and their parser.
const PARSERS: [(&str, &str); 4] =
    [("json", "json"), ("json", "parse"), ("logfmt", "logfmt"), ("logfmt", "parse")];
const FILTERS: [&str; 3] = ["", r#"| status="500""#, "| status >= 400"];
/// No label, a label of the streams, and a field.
const GROUPS: [&str; 3] = ["", "app", "status"];

/// The forms of queries, each with the name of its function.
const FORMS: [(&str, &str); 15] = [
    ("count_over_time", "sum by (GROUP) (count_over_time(LOG [1d]))"),
    ("bytes_over_time", "sum by (GROUP) (bytes_over_time(LOG [1d]))"),
    ("sum_over_time", "sum by (GROUP) (sum_over_time(LOG | unwrap size [1d]))"),
    ("rate", "sum by (GROUP) (rate(LOG | unwrap size [1d]))"),
    ("avg_over_time", "avg_over_time(LOG | unwrap size [1d]) by (GROUP)"),
    ("stddev_over_time", "stddev_over_time(LOG | unwrap size [1d]) by (GROUP)"),
    ("stdvar_over_time", "stdvar_over_time(LOG | unwrap size [1d]) by (GROUP)"),
    ("quantile_over_time", "quantile_over_time(0.9, LOG | unwrap size [1d]) by (GROUP)"),
    ("max_over_time", "max_over_time(LOG | unwrap size [1d]) by (GROUP)"),
    ("max_over_time", "max by (GROUP) (max_over_time(LOG | unwrap size [1d]))"),
    ("min_over_time", "min_over_time(LOG | unwrap size [1d]) by (GROUP)"),
    ("min_over_time", "min by (GROUP) (min_over_time(LOG | unwrap size [1d]))"),
    ("first_over_time", "first_over_time(LOG | unwrap size [1d]) by (GROUP)"),
    ("last_over_time", "last_over_time(LOG | unwrap size [1d]) by (GROUP)"),
    ("rate_counter", "sum by (GROUP) (rate_counter(LOG | unwrap size [1d]))"),
];

/// The functions that read whole lines, for the reasons in `docs/internals/design/queries.md`.
const READING_WHOLE_LINES: [&str; 4] =
    ["bytes_over_time", "first_over_time", "last_over_time", "rate_counter"];

/// A query needs at most three short fields, so its work must be below this fraction of the lines.
const NEEDED_ONE_IN: u64 = 8;
/// Equivalent queries may differ by this factor.
const EQUIVALENT_FACTOR_MAX: u64 = 3;

/// A store that adds up the memory of the rows that it returns.
struct MeasuredStore {
    store: Arc<Store>,
    returned_bytes: Arc<AtomicU64>,
}

impl Select for MeasuredStore {
    fn select(&self, selection: Selection) -> RunStream {
        let returned_bytes = self.returned_bytes.clone();
        let add = move |run: &Result<Run>| {
            returned_bytes.fetch_add(run.as_ref().unwrap().rows.held_bytes(), Relaxed);
        };
        Box::pin(self.store.select(selection).inspect(add))
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.store.streams(query)
    }
}

impl MeasuredStore {
    async fn work_bytes(self: &Arc<Self>, query: &str) -> u64 {
        let request = InstantQuery {
            tenants: vec![Tenant::single()],
            query: query.to_owned(),
            time_ns: END_NS,
            partial: None,
            now_ns: END_NS,
        };
        LogEngine::new(self.clone(), Pool::inline()).instant(request, &Limits::default()).await.unwrap();
        let bytes = self.returned_bytes.swap(0, Relaxed);
        assert!(bytes > 0, "{query} has read nothing");
        bytes
    }
}

fn line(format: &str, number: i64) -> String {
    let status = [200, 404, 500][number as usize % 3];
    let needed = [("status".to_owned(), status), ("size".to_owned(), number * 7919 % 30_011)];
    let others = (0..OTHER_FIELDS).map(|field| (format!("other_field_{field}"), number * field));
    let fields = needed.into_iter().chain(others);
    if format == "logfmt" {
        return Vec::from_iter(fields.map(|(name, value)| format!("{name}={value}"))).join(" ");
    }
    let members = Vec::from_iter(fields.map(|(name, value)| format!(r#""{name}":{value}"#)));
    format!("{{{}}}", members.join(","))
}

/// The lines of a block. The first line of each stream is late, so that the blocks overlap as they do with concurrent senders.
fn batch(block: i64, format: &str) -> Batch {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, END_NS);
    for stream in 0..STREAMS {
        for at in 0..LINES {
            let second = block * (LINES - 2) + at + 1;
            let ts_ns = START_NS + second * SECOND_NS + block;
            let text = line(format, (block * STREAMS + stream) * LINES + at);
            batch.add_row(RowRef { ts_ns, body: text.as_bytes(), metadata: LabelsRef::EMPTY });
        }
        let app = (stream % 2).to_string();
        let host = stream.to_string();
        batch.end_stream(Labels::from_pairs([("app", &*app), ("format", format), ("host", &*host)]).as_ref());
    }
    batch.build()
}

#[tokio::test]
async fn aggregations_of_fields_cost_what_their_results_need() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(config(folder.path()), Bucket::memory()).await;
    for format in ["json", "logfmt"] {
        for block in 0..BLOCKS {
            assert_eq!(store.append(batch(block, format)).await.unwrap().rejected, []);
            store.flush(None).await.unwrap();
        }
    }
    let store = Arc::new(MeasuredStore { store, returned_bytes: Arc::default() });
    let needed_bytes = batch(0, "logfmt").bytes().len() as u64 * BLOCKS as u64 / NEEDED_ONE_IN;
    let mut cliffs = BTreeSet::new();
    for (filter, group) in FILTERS.into_iter().flat_map(|filter| GROUPS.map(|group| (filter, group))) {
        for equivalent in FORMS.chunk_by(|a, b| a.0 == b.0) {
            let mut works = Vec::new();
            for ((_, form), (format, parser)) in
                equivalent.iter().flat_map(|form| PARSERS.map(|parser| (form, parser)))
            {
                let log = format!(r#"{{format="{format}"}} | {parser} {filter}"#);
                let query = form.replace("LOG", &log).replace("GROUP", group);
                works.push((store.work_bytes(&query).await, query));
            }
            let (least_bytes, _) = works.iter().min().unwrap();
            let (most_bytes, query) = works.iter().max().unwrap();
            if *most_bytes > needed_bytes.min(least_bytes * EQUIVALENT_FACTOR_MAX) {
                println!("{most_bytes} bytes, and {least_bytes} in the cheapest form: {query}");
                cliffs.insert(equivalent[0].0);
            }
        }
    }
    assert_eq!(cliffs, BTreeSet::from(READING_WHOLE_LINES), "a query needs at most {needed_bytes} bytes");
}
