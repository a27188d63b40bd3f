//! Encoding of queries about recent rows and of their answers.
//!
//! A query is JSON. An answer begins with the length of its header (u32, little-endian) and the header as JSON; a batch
//! follows. For statistics of streams, each row of the batch stands for a run: its time is the start of the run, its body has
//! the length in ns, the number of rows and their bytes as varints.

use base::{ByteBudget, Error, Result};
use bytes::Bytes;
use model::filter::{AttributeTest, TimeSet};
use model::go_regex::GoRegex;
use model::{
    Batch, BatchBuilder, Completeness, Direction, LabelsRef, LineFilter, MatchOp, Matcher, Needle, Predicate,
    Projection, RecentLogs, RecentPosition, RecentQuery, RecentRows, RecentSource, RecentStreams,
    RecordFilter, Reduction, RowRef, Run, RunRows, RunStats, ScanStats, ScannedRows, Selection, Signal,
    Stream, StreamQuery, Tenant, TimeGrid, TimeRange, varint,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Label name, operator and value of a matcher.
type MatcherMessage = (String, String, String);

#[derive(Serialize, Deserialize)]
struct QueryMessage {
    tenant: Tenant,
    signal: Signal,
    start_ns: i64,
    end_ns: i64,
    matchers: Vec<MatcherMessage>,
    predicates: Vec<PredicateMessage>,
    is_forward: bool,
    row_limit: Option<usize>,
    hashes_bodies: bool,
    bytes_enough: u64,
    from: Option<(i64, u64)>,
    /// The logs whose copies are requested; `None` requests the node's own rows.
    copies_of: Option<Vec<Arc<str>>>,
    /// Only in queries for streams.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    arrived_within_ns: Option<i64>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum PredicateMessage {
    Line {
        negated: bool,
        any: Vec<NeedleMessage>,
    },
    Metadata(MatcherMessage),
    Record {
        negated: bool,
        any: Vec<NeedleMessage>,
        /// Always true. Nodes of the previous release require it.
        searches_values: bool,
        id_names: Vec<String>,
        ids: BTreeSet<String>,
        /// Needles for metadata by its name.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        attributes: Vec<(String, NeedleMessage)>,
    },
    Key([u8; 16]),
    Times(Vec<i64>),
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum NeedleMessage {
    Text(Vec<u8>),
    Regex(String),
}

#[derive(Serialize, Deserialize)]
struct AnswerHeader {
    log: Option<Arc<str>>,
    copied_logs: Vec<Arc<str>>,
    copies_log: Option<Arc<str>>,
    catalogue_entry: u64,
    next: Option<(i64, u64)>,
    /// Scanned rows, their bytes, and bytes of metadata among them.
    scanned: (u64, u64, u64),
}

/// Encodes a query for rows.
///
/// # Errors
/// [`base::ErrorKind::Bug`].
pub fn encode_query(query: &RecentQuery) -> Result<Bytes> {
    to_json(&QueryMessage::new(query))
}

/// Decodes a query for rows.
///
/// # Errors
/// [`base::ErrorKind::Invalid`].
pub fn decode_query(bytes: &[u8]) -> Result<RecentQuery> {
    from_json::<QueryMessage>(bytes)?.into_query()
}

impl QueryMessage {
    fn new(query: &RecentQuery) -> Self {
        Self {
            tenant: query.tenant.clone(),
            signal: query.signal,
            start_ns: query.range.start_ns,
            end_ns: query.range.end_ns,
            matchers: query.matchers.iter().map(matcher_message).collect(),
            predicates: query.predicates.iter().map(predicate_message).collect(),
            is_forward: query.direction == Direction::Forward,
            row_limit: query.row_limit,
            hashes_bodies: query.hashes_bodies,
            bytes_enough: query.bytes_enough,
            from: query.from.map(|from| (from.ts_ns, from.fingerprint)),
            copies_of: copies_of(&query.source),
            arrived_within_ns: None,
        }
    }

    fn into_query(self) -> Result<RecentQuery> {
        Ok(RecentQuery {
            tenant: self.tenant,
            signal: self.signal,
            range: TimeRange::new(self.start_ns, self.end_ns),
            matchers: self.matchers.into_iter().map(matcher).collect::<Result<_>>()?,
            predicates: self.predicates.into_iter().map(predicate).collect::<Result<_>>()?,
            direction: if self.is_forward { Direction::Forward } else { Direction::Backward },
            row_limit: self.row_limit,
            hashes_bodies: self.hashes_bodies,
            bytes_enough: self.bytes_enough,
            from: self.from.map(|(ts_ns, fingerprint)| RecentPosition { ts_ns, fingerprint }),
            source: self.copies_of.map_or(RecentSource::Own, RecentSource::Copies),
        })
    }
}

/// Encodes a query for streams.
///
/// # Errors
/// [`base::ErrorKind::Bug`].
pub fn encode_stream_query(query: &StreamQuery, source: &RecentSource) -> Result<Bytes> {
    to_json(&QueryMessage {
        tenant: query.tenant.clone(),
        signal: query.signal,
        start_ns: query.range.start_ns,
        end_ns: query.range.end_ns,
        matchers: query.matchers.iter().map(matcher_message).collect(),
        predicates: Vec::new(),
        is_forward: false,
        row_limit: None,
        hashes_bodies: false,
        bytes_enough: 0,
        from: None,
        copies_of: copies_of(source),
        arrived_within_ns: query.arrived_within_ns,
    })
}

/// Decodes a query for streams.
///
/// # Errors
/// [`base::ErrorKind::Invalid`].
pub fn decode_stream_query(bytes: &[u8]) -> Result<(StreamQuery, RecentSource)> {
    let message = from_json::<QueryMessage>(bytes)?;
    let arrived_within_ns = message.arrived_within_ns;
    let RecentQuery { tenant, signal, range, matchers, source, .. } = message.into_query()?;
    let budget = ByteBudget::unbounded("streams for another node");
    let all = StreamQuery::new(tenant, signal, range, budget);
    Ok((StreamQuery { matchers, arrived_within_ns, ..all }, source))
}

/// Encodes an answer with rows.
///
/// # Errors
/// [`base::ErrorKind::Bug`].
pub fn encode_rows(answer: &RecentRows) -> Result<Bytes> {
    let ScannedRows { rows, bytes, metadata_bytes } = answer.scanned;
    let next = answer.next.map(|next| (next.ts_ns, next.fingerprint));
    let header =
        AnswerHeader { next, scanned: (rows, bytes, metadata_bytes), ..AnswerHeader::new(&answer.logs) };
    join(&header, &answer.rows)
}

/// Decodes an answer with rows.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn decode_rows(bytes: Bytes) -> Result<RecentRows> {
    let (header, batch) = split(bytes)?;
    let next = header.next.map(|(ts_ns, fingerprint)| RecentPosition { ts_ns, fingerprint });
    let (rows, bytes, metadata_bytes) = header.scanned;
    let scanned = ScannedRows { rows, bytes, metadata_bytes };
    Ok(RecentRows { logs: header.into_logs(), rows: batch, next, scanned })
}

/// Encodes an answer with streams.
///
/// # Errors
/// [`base::ErrorKind::Bug`].
pub fn encode_streams(answer: &RecentStreams, tenant: Tenant, signal: Signal) -> Result<Bytes> {
    let mut batch = BatchBuilder::new(tenant, signal, 0);
    let mut body = Vec::new();
    for (stream, runs) in &answer.streams {
        for run in runs {
            body.clear();
            [run.max_ns.wrapping_sub(run.min_ns) as u64, run.rows, run.bytes]
                .into_iter()
                .for_each(|number| varint::put(&mut body, number));
            batch.add_row(RowRef { ts_ns: run.min_ns, body: &body, metadata: LabelsRef::EMPTY });
        }
        batch.end_stream_with_fingerprint(stream.labels.as_ref(), stream.fingerprint);
    }
    join(&AnswerHeader::new(&answer.logs), &batch.build())
}

/// Decodes an answer with streams.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn decode_streams(bytes: Bytes) -> Result<RecentStreams> {
    let (header, rows) = split(bytes)?;
    let run = |row: RowRef<'_>| -> Option<RunStats> {
        let mut body = row.body;
        let length_ns = varint::take(&mut body)? as i64;
        let rows = varint::take(&mut body)?;
        let bytes = varint::take(&mut body)?;
        Some(RunStats { min_ns: row.ts_ns, max_ns: row.ts_ns.wrapping_add(length_ns), rows, bytes })
    };
    let streams = rows.streams().map(|stream| {
        let runs: Option<Vec<RunStats>> = stream.rows().map(run).collect();
        let runs = runs.ok_or_else(|| damaged("a run is cut"))?;
        Ok((Arc::new(Stream { labels: stream.labels.to_owned(), fingerprint: stream.fingerprint() }), runs))
    });
    Ok(RecentStreams { logs: header.into_logs(), streams: streams.collect::<Result<_>>()? })
}

/// Encodes the logs of a node, for each signal.
///
/// # Errors
/// [`base::ErrorKind::Bug`].
pub fn encode_logs(logs: &[RecentLogs]) -> Result<Bytes> {
    to_json(&logs.iter().map(AnswerHeader::new).collect::<Vec<_>>())
}

/// Decodes what [`encode_logs`] made.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn decode_logs(bytes: &[u8]) -> Result<Vec<RecentLogs>> {
    let headers: Vec<AnswerHeader> =
        serde_json::from_slice(bytes).map_err(|e| damaged("it is no JSON").with_source(e))?;
    Ok(headers.into_iter().map(AnswerHeader::into_logs).collect())
}

impl AnswerHeader {
    fn new(logs: &RecentLogs) -> Self {
        Self {
            log: logs.own.clone(),
            copied_logs: logs.copied.clone(),
            copies_log: logs.copies_log.clone(),
            catalogue_entry: logs.catalogue_entry,
            next: None,
            scanned: (0, 0, 0),
        }
    }

    fn into_logs(self) -> RecentLogs {
        RecentLogs {
            own: self.log,
            copied: self.copied_logs,
            copies_log: self.copies_log,
            catalogue_entry: self.catalogue_entry,
        }
    }
}

fn join(header: &AnswerHeader, rows: &Batch) -> Result<Bytes> {
    with_header(header, rows.bytes())
}

pub(super) fn with_header(header: &impl Serialize, rest: &[u8]) -> Result<Bytes> {
    let header = to_json(header)?;
    let mut out = Vec::with_capacity(4 + header.len() + rest.len());
    out.extend_from_slice(&(header.len() as u32).to_le_bytes());
    out.extend_from_slice(&header);
    out.extend_from_slice(rest);
    Ok(out.into())
}

/// Splits a message into its decoded header and the bytes after the header.
pub(super) fn take_header<T: DeserializeOwned>(bytes: &[u8]) -> Result<(T, &[u8])> {
    let cut = || damaged("the header is cut");
    let (length, rest) = bytes.split_first_chunk::<4>().ok_or_else(cut)?;
    let (header, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize).ok_or_else(cut)?;
    let header =
        serde_json::from_slice(header).map_err(|e| damaged("the header is no JSON").with_source(e))?;
    Ok((header, rest))
}

fn split(bytes: Bytes) -> Result<(AnswerHeader, Batch)> {
    let (header, rest) = take_header(&bytes)?;
    Ok((header, Batch::decode(bytes.slice_ref(rest))?))
}

fn damaged(what: &str) -> Error {
    Error::corrupt(format!("another node sent a damaged answer: {what}"))
}

fn copies_of(source: &RecentSource) -> Option<Vec<Arc<str>>> {
    match source {
        RecentSource::Own => None,
        RecentSource::Copies(logs) => Some(logs.clone()),
    }
}

fn matcher_message(matcher: &Matcher) -> MatcherMessage {
    (matcher.name.clone(), matcher.op.text().to_owned(), matcher.value.clone())
}

fn matcher((name, op, value): MatcherMessage) -> Result<Matcher> {
    let ops = [MatchOp::Equal, MatchOp::NotEqual, MatchOp::Regex, MatchOp::NotRegex];
    let known = ops.into_iter().find(|known| known.text() == op);
    let op = known.ok_or_else(|| Error::invalid(format!("another node sent the unknown operator {op:?}")))?;
    Matcher::new(&name, op, &value)
}

fn predicate_message(predicate: &Predicate) -> PredicateMessage {
    let needle = |needle: &Needle| match needle {
        Needle::Text(text) => NeedleMessage::Text(text.bytes().to_vec()),
        Needle::Regex(regex) => NeedleMessage::Regex(regex.text().to_owned()),
    };
    match predicate {
        Predicate::Line(LineFilter { negated, any }) => {
            PredicateMessage::Line { negated: *negated, any: any.iter().map(needle).collect() }
        }
        Predicate::Metadata(matcher) => PredicateMessage::Metadata(matcher_message(matcher)),
        Predicate::Record(filter) => PredicateMessage::Record {
            negated: filter.text.negated,
            any: filter.text.any.iter().map(needle).collect(),
            searches_values: true,
            id_names: filter.id_names.clone(),
            ids: filter.ids.clone(),
            attributes: filter
                .attributes
                .iter()
                .map(|test| (test.name.clone(), needle(&test.value)))
                .collect(),
        },
        Predicate::Key(key) => PredicateMessage::Key(*key),
        // Understood by all versions. Rows that contain a key elsewhere pass too, and the querying node drops
        // them.
        Predicate::Keys(keys) => {
            let any = keys.iter().map(|key| NeedleMessage::Text(key.to_vec())).collect();
            PredicateMessage::Line { negated: false, any }
        }
        Predicate::Times(times) => PredicateMessage::Times(times.times_ns().to_vec()),
    }
}

fn predicate(message: PredicateMessage) -> Result<Predicate> {
    let needle = |needle| match needle {
        NeedleMessage::Text(text) => Ok(Needle::text(&text)),
        NeedleMessage::Regex(regex) => Ok(Needle::Regex(Arc::new(GoRegex::new(&regex)?))),
    };
    Ok(match message {
        PredicateMessage::Line { negated, any } => {
            let any = any.into_iter().map(needle).collect::<Result<_>>()?;
            Predicate::Line(LineFilter { negated, any })
        }
        PredicateMessage::Metadata(message) => Predicate::Metadata(matcher(message)?),
        PredicateMessage::Record { negated, any, id_names, ids, attributes, .. } => {
            let text = LineFilter { negated, any: any.into_iter().map(needle).collect::<Result<_>>()? };
            let test = |(name, value)| needle(value).map(|value| AttributeTest { name, value });
            let attributes = attributes.into_iter().map(test).collect::<Result<_>>()?;
            Predicate::Record(Arc::new(RecordFilter { text, id_names, ids, attributes }))
        }
        PredicateMessage::Key(key) => Predicate::Key(key),
        PredicateMessage::Times(times_ns) => Predicate::Times(TimeSet::new(times_ns)),
    })
}

pub(super) fn to_json(message: &impl Serialize) -> Result<Bytes> {
    let json = serde_json::to_vec(message).map_err(|e| Error::bug("a message has no JSON").with_source(e))?;
    Ok(json.into())
}

pub(super) fn from_json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    let invalid = "this node does not understand the request of another node, which may have a newer version";
    serde_json::from_slice(bytes).map_err(|e| Error::invalid(invalid).with_source(e))
}

/// A query for counts, as it is sent to another querier.
#[derive(Serialize, Deserialize)]
pub struct CountMessage {
    rows: QueryMessage,
    needs_metadata: bool,
    /// Names of the labels and metadata by which the counts are grouped; `None` for all.
    names: Option<Vec<String>>,
    edge_ns: i64,
    width_ns: i64,
    /// Memory that the selection may use.
    pub memory_bytes: u64,
}

/// Header of an answer with runs.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct RunsHeader {
    /// Values of [`ScanStats`].
    pub counters: Vec<u64>,
    /// Reasons why rows are missing.
    pub warnings: Vec<String>,
    /// Number of runs.
    pub runs: usize,
}

/// Encodes a selection that counts rows.
///
/// # Errors
/// [`base::ErrorKind::Bug`] for another selection.
pub fn encode_count(selection: &Selection) -> Result<Bytes> {
    let reduction = selection.reduction.as_deref();
    let grid = reduction.and_then(|reduction| reduction.grid);
    let grid = grid
        .filter(|_| !selection.projection.body)
        .ok_or_else(|| Error::bug("a selection does not count"))?;
    let Selection { tenant, signal, range, matchers, predicates, direction, .. } = selection.clone();
    let rows = RecentQuery {
        tenant,
        signal,
        range,
        matchers,
        predicates,
        direction,
        row_limit: None,
        hashes_bodies: false,
        bytes_enough: 0,
        from: None,
        source: RecentSource::Own,
    };
    to_json(&CountMessage {
        rows: QueryMessage::new(&rows),
        needs_metadata: selection.projection.metadata,
        names: reduction.and_then(|reduction| reduction.names.clone()),
        edge_ns: grid.edge_ns,
        width_ns: grid.width_ns,
        memory_bytes: selection.budget.limit_bytes(),
    })
}

/// Decodes a query for counts.
///
/// # Errors
/// [`base::ErrorKind::Invalid`].
pub fn decode_count(bytes: &[u8]) -> Result<CountMessage> {
    from_json(bytes)
}

impl CountMessage {
    /// Builds the selection that this message describes, with the memory `budget` and the statistics `stats`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`].
    pub fn into_selection(self, budget: ByteBudget, stats: Arc<ScanStats>) -> Result<Selection> {
        let Self { edge_ns, width_ns, names, .. } = self;
        if width_ns <= 0 {
            return Err(Error::invalid("another node sent a time grid without width"));
        }
        let grid = Some(TimeGrid { edge_ns, width_ns });
        let RecentQuery { tenant, signal, range, matchers, predicates, direction, .. } =
            self.rows.into_query()?;
        Ok(Selection {
            tenant,
            signal,
            range,
            matchers,
            predicates,
            fields: Vec::new(),
            projection: Projection { body: false, metadata: self.needs_metadata },
            reduction: Some(Arc::new(Reduction { names, grid, ..Reduction::default() })),
            direction,
            limit_hint: None,
            row_limit: None,
            shard: None,
            running_at_ns: None,
            budget,
            stats,
            completeness: Completeness::REQUIRED,
        })
    }
}

/// Appends an encoded run to `out`: its bound, number of new streams, labels and rows.
pub fn encode_run(run: Run, out: &mut Vec<u8>) {
    out.extend_from_slice(&run.bound_ns.to_le_bytes());
    varint::put(out, u64::from(run.new_streams));
    varint::put_bytes(out, run.stream.labels.bytes());
    run.rows.encode(out);
}

/// Encodes an answer with runs, which [`encode_run`] has encoded.
///
/// # Errors
/// [`base::ErrorKind::Bug`].
pub fn encode_runs(header: &RunsHeader, runs: &[u8]) -> Result<Bytes> {
    with_header(header, runs)
}

/// Decodes an answer with runs.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn decode_runs(bytes: &[u8]) -> Result<(RunsHeader, Vec<Run>)> {
    let (header, mut rest): (RunsHeader, _) = take_header(bytes)?;
    let mut runs = Vec::new();
    for _ in 0..header.runs {
        let cut = || damaged("a run is cut");
        let bound_ns = varint::take_i64(&mut rest).ok_or_else(cut)?;
        let new_streams =
            varint::take(&mut rest).and_then(|count| u32::try_from(count).ok()).ok_or_else(cut)?;
        let labels = varint::take_bytes(&mut rest).ok_or_else(cut)?;
        LabelsRef::check(labels)?;
        let stream = Arc::new(Stream::new(LabelsRef::from_canonical(labels).to_owned()));
        runs.push(Run { stream, rows: RunRows::decode(&mut rest)?, new_streams, bound_ns });
    }
    Ok((header, runs))
}

/// Decodes `bytes` as each kind of message. The fuzz target calls this.
pub fn decode_untrusted(bytes: &[u8]) {
    let _ = decode_query(bytes);
    let _ = decode_logs(bytes);
    let _ = decode_count(bytes);
    let _ = decode_runs(bytes);
    let _ = decode_rows(Bytes::copy_from_slice(bytes));
    let _ = decode_streams(Bytes::copy_from_slice(bytes));
}

#[cfg(test)]
mod tests;
