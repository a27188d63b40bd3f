//! Log lines for the benchmark: generated ones of five kinds, in streams with Zipf-like sizes, or real ones
//! from files.

use crate::line::{self, Random};
use anyhow::Result;
use model::Labels;
use std::path::Path;

/// Lines of one stream, oldest first.
pub struct StreamLines {
    pub labels: Labels,
    text: Vec<u8>,
    rows: Vec<Row>,
}

#[derive(Clone, Copy)]
struct Row {
    ts_ns: i64,
    /// End of its text in `StreamLines::text`.
    end: u32,
    /// Trace ID in structured metadata.
    trace: Option<u64>,
}

/// One line of a stream.
#[derive(Clone, Copy)]
pub struct Line<'a> {
    pub ts_ns: i64,
    pub text: &'a [u8],
    /// Trace ID, pushed as 16 hex digits in structured metadata.
    pub trace: Option<u64>,
}

impl StreamLines {
    fn new<'p>(labels: impl IntoIterator<Item = (&'p str, &'p str)>) -> Self {
        Self { labels: Labels::from_pairs(labels), text: Vec::new(), rows: Vec::new() }
    }

    fn push(&mut self, text: &[u8], trace: Option<u64>) {
        self.text.extend_from_slice(text);
        self.rows.push(Row { ts_ns: 0, end: self.text.len() as u32, trace });
    }

    pub fn len(&self) -> usize {
        self.rows.len()
    }

    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub fn raw_bytes(&self) -> usize {
        self.text.len()
    }

    /// Concatenated text of all lines.
    pub fn text(&self) -> &[u8] {
        &self.text
    }

    pub fn line(&self, at: usize) -> Line<'_> {
        let Row { ts_ns, end, trace } = self.rows[at];
        let start = at.checked_sub(1).map_or(0, |before| self.rows[before].end);
        Line { ts_ns, text: &self.text[start as usize..end as usize], trace }
    }

    pub fn lines(&self) -> impl Iterator<Item = Line<'_>> {
        (0..self.len()).map(|at| self.line(at))
    }

    /// Distributes the lines over the time range that begins at `start_ns`.
    fn set_timestamps(&mut self, random: &mut Random, start_ns: i64) {
        let step = RANGE_NS / self.rows.len().max(1) as i64;
        for (n, row) in (0..).zip(&mut self.rows) {
            row.ts_ns = start_ns + step * n + random.below((step as u64).min(1_000_000)) as i64;
        }
    }
}

/// Lines of all streams.
pub struct Corpus {
    pub streams: Vec<StreamLines>,
    pub needles: Needles,
    /// Timestamps of the first and last line.
    pub range_ns: (i64, i64),
}

/// Texts to search for.
pub struct Needles {
    /// A word in some lines of one stream.
    pub rare: String,
    /// A request ID in one logfmt line.
    pub request: String,
    /// Several words in some lines.
    pub phrase: String,
    /// A trace ID in one JSON line.
    pub trace: String,
    /// A trace ID in the structured metadata of one line.
    pub metadata: Option<String>,
    /// Words in many lines.
    pub common: String,
}

const RANGE_NS: i64 = 24 * 3600 * 1_000_000_000;
const APPS: usize = 40;
const NODES: usize = 7;
pub const KINDS: [&str; 5] = ["nginx", "json", "logfmt", "java", "k8s"];

impl Corpus {
    pub fn raw_bytes(&self) -> usize {
        self.streams.iter().map(StreamLines::raw_bytes).sum()
    }

    pub fn line_count(&self) -> usize {
        self.streams.iter().map(StreamLines::len).sum()
    }

    /// Every line with its stream's labels.
    pub fn lines(&self) -> impl Iterator<Item = (&Labels, Line<'_>)> {
        self.streams.iter().flat_map(|stream| stream.lines().map(|line| (&stream.labels, line)))
    }
}

/// Generates about `bytes` of text in `streams` streams. The size of a stream is proportional to 1 / rank.
pub fn generate(bytes: usize, streams: usize) -> Corpus {
    generate_with(bytes, streams, base::Clock::System.now_ns(), line::generate)
}

/// Like [`generate`], for the day before `end_ns` and with the lines that `line_of_kind` makes.
pub fn generate_with(
    bytes: usize,
    streams: usize,
    end_ns: i64,
    line_of_kind: fn(&str, &mut Random) -> String,
) -> Corpus {
    let mut random = Random::default();
    let shares: f64 = (1..=streams).map(|rank| 1.0 / rank as f64).sum();
    let needles = generated_needles();
    let mut all = Vec::with_capacity(streams);
    for rank in 0..streams {
        let share = (bytes as f64 / (rank + 1) as f64 / shares) as usize;
        let kind = KINDS[rank % KINDS.len()];
        let app = format!("{kind}-{}", rank % APPS);
        let pod = format!("pod-{rank}");
        let node = format!("node-{}", rank % NODES);
        let mut stream =
            StreamLines::new([("app", app.as_str()), ("kind", kind), ("pod", &pod), ("node", &node)]);
        let traced = rank % (2 * KINDS.len()) == 2;
        while stream.raw_bytes() < share.max(300) {
            let at = stream.len();
            let needle = needle_line(rank, at, &needles);
            let text = needle.unwrap_or_else(|| line_of_kind(kind, &mut random));
            let mut trace = traced.then(|| random.next_u64());
            if rank == 2 && at == 11 {
                trace = u64::from_str_radix(needles.metadata.as_deref().unwrap_or_default(), 16).ok();
            }
            stream.push(text.as_bytes(), trace);
        }
        stream.set_timestamps(&mut random, end_ns - RANGE_NS);
        all.push(stream);
    }
    Corpus { streams: all, needles, range_ns: (end_ns - RANGE_NS, end_ns) }
}

/// Generates about `bytes` of JSON lines with nested fields in `streams` streams of equal size, for the day before `end_ns`. They contain
/// no needles.
pub fn generate_nested(bytes: usize, streams: usize, end_ns: i64) -> Corpus {
    let mut random = Random::default();
    let stream = |rank: usize| {
        let app = format!("json-{}", rank % APPS);
        let pod = format!("pod-{rank}");
        let mut stream = StreamLines::new([("app", app.as_str()), ("kind", "json"), ("pod", &pod)]);
        while stream.raw_bytes() < bytes / streams {
            stream.push(line::generate_nested(&mut random).as_bytes(), None);
        }
        stream.set_timestamps(&mut random, end_ns - RANGE_NS);
        stream
    };
    let streams = (0..streams).map(stream).collect();
    Corpus { streams, needles: generated_needles(), range_ns: (end_ns - RANGE_NS, end_ns) }
}

fn generated_needles() -> Needles {
    Needles {
        rare: "QuotaExceededException".to_owned(),
        request: "00c4be5d3a9177f2".to_owned(),
        phrase: "volume is nearly full".to_owned(),
        trace: "5f1e9d3c77aa40b2".to_owned(),
        metadata: Some("0a11ce5eed00b0b5".to_owned()),
        common: "connection refused".to_owned(),
    }
}

/// The line number `at` of a stream when it contains a needle.
fn needle_line(rank: usize, at: usize, needles: &Needles) -> Option<String> {
    Some(match (rank, at) {
        (1, 7) => format!(
            "{{\"level\":\"warn\",\"msg\":\"order lost\",\"trace_id\":\"{}\",\"latency_ms\":17}}",
            needles.trace
        ),
        (2, 9) => format!("level=error msg=\"order lost\" request_id={} shard=7", needles.request),
        (3, at) if at % 5000 == 4999 => {
            format!(
                "2026-11-21 10:00:01,017 ERROR [worker-3] com.shop.pay.PayClient - {}: limit 100",
                needles.rare
            )
        }
        (4, at) if at % 5000 == 4998 => {
            format!("W1121 10:00:01.000017       1 disk.go:88] {} on /data", needles.phrase)
        }
        _ => return None,
    })
}

/// Reads the `*.log` files of a directory, one stream per file.
pub fn read(folder: &Path) -> Result<Corpus> {
    let mut files: Vec<_> = std::fs::read_dir(folder)?.flatten().map(|entry| entry.path()).collect();
    files.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
    files.sort();
    let mut random = Random::default();
    let end_ns = base::Clock::System.now_ns();
    let needle = "nova-needle-77aa40b25f1e9d3c".to_owned();
    let mut streams = Vec::new();
    for (rank, file) in files.iter().enumerate() {
        let name = file.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let bytes = std::fs::read(file)?;
        let mut stream = StreamLines::new([("app", name.as_str()), ("kind", "file")]);
        for text in bytes.split(|b| *b == b'\n').filter(|line| !line.is_empty()) {
            let text: Vec<u8> = match (rank, stream.len()) {
                (0, 7) => [text, needle.as_bytes()].concat(),
                _ => text.to_vec(),
            };
            stream.push(&text, None);
        }
        stream.set_timestamps(&mut random, end_ns - RANGE_NS);
        streams.push(stream);
    }
    let needles = Needles {
        rare: "PacketResponder".to_owned(),
        request: needle.clone(),
        phrase: "Connection broken for id".to_owned(),
        trace: needle,
        metadata: None,
        common: "INFO".to_owned(),
    };
    Ok(Corpus { streams, needles, range_ns: (end_ns - RANGE_NS, end_ns) })
}
