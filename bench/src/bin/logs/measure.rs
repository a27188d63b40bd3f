//! Baselines: the same text compressed and searched without Trefoil, to which its costs are compared.

use anyhow::Result;
use bench::corpus::Corpus;
use bench::write_path::cpu_seconds;
use model::varint;
use rustix::time::ClockId;
use std::io::Write as _;
use std::time::Instant;

/// Sizes and costs of the same text without Trefoil.
#[derive(Default)]
pub struct Yardsticks {
    /// Bytes of chunks as Loki stores them: blocks of 256 KiB with timestamp, length and text of each line,
    /// compressed with snappy.
    pub snappy_bytes: u64,
    /// Bytes of such chunks compressed with gzip.
    pub gzip_bytes: u64,
    /// Bytes of the text compressed with zstd level 1, 1 MiB at a time.
    pub zstd_bytes: u64,
    /// Seconds for this compression.
    pub zstd_seconds: f64,
    /// Nanoseconds per KiB to search the text for an absent needle.
    pub memmem_ns_per_kib: f64,
    /// Nanoseconds per KiB to decompress the text and match each line against a regular expression without
    /// literals.
    pub regex_ns_per_kib: f64,
}

const BLOCK: usize = 1 << 20;
const CHUNK_BLOCK: usize = 256 << 10;

/// Measures all baselines.
pub fn yardsticks(corpus: &Corpus) -> Result<Yardsticks> {
    let mut totals = Yardsticks::default();
    (totals.snappy_bytes, totals.gzip_bytes) = chunk_bytes(corpus)?;
    let mut compressor = zstd::bulk::Compressor::new(1)?;
    let mut decompressor = zstd::bulk::Decompressor::new()?;
    let finder = memchr::memmem::Finder::new("no such needle anywhere");
    let expression = regex::bytes::Regex::new(bench::queries::logs::DIGITS)?;
    let seconds_since = |started: Instant| started.elapsed().as_secs_f64();
    for stream in &corpus.streams {
        let mut text = Vec::with_capacity(stream.raw_bytes() + stream.len());
        for line in stream.lines() {
            text.extend_from_slice(line.text);
            text.push(b'\n');
        }
        for block in text.chunks(BLOCK) {
            let started = Instant::now();
            let stored = compressor.compress(block)?;
            totals.zstd_seconds += seconds_since(started);
            totals.zstd_bytes += stored.len() as u64;
            let started = Instant::now();
            anyhow::ensure!(finder.find(block).is_none(), "the needle is there");
            totals.memmem_ns_per_kib += seconds_since(started);
            let started = Instant::now();
            let text = decompressor.decompress(&stored, block.len())?;
            let hits = text.split(|b| *b == b'\n').filter(|line| expression.is_match(line)).count();
            std::hint::black_box(hits);
            totals.regex_ns_per_kib += seconds_since(started);
        }
    }
    let per_kib = 1e9 / (corpus.raw_bytes() as f64 / 1024.0);
    totals.memmem_ns_per_kib *= per_kib;
    totals.regex_ns_per_kib *= per_kib;
    Ok(totals)
}

/// CPU seconds to compress a GB of text with zstd level 1, as columns of timestamps, lengths and text. Storing
/// lines cannot cost much less. The write path is compared to it because the speed of hosts varies.
pub fn columns_seconds_per_gb(corpus: &Corpus) -> Result<f64> {
    /// Less text is compressed too quickly to be measured.
    const BYTES_MIN: usize = 500 << 20;
    let mut blocks: Vec<Vec<u8>> = Vec::new();
    for stream in &corpus.streams {
        let mut from = 0;
        let mut before_ns = 0;
        while from < stream.len() {
            let mut times = Vec::new();
            let mut lengths = Vec::new();
            let mut text = Vec::new();
            for line in (from..stream.len()).map(|at| stream.line(at)) {
                varint::put(&mut times, line.ts_ns.wrapping_sub(before_ns) as u64);
                varint::put(&mut lengths, line.text.len() as u64);
                text.extend_from_slice(line.text);
                (from, before_ns) = (from + 1, line.ts_ns);
                if text.len() >= CHUNK_BLOCK {
                    break;
                }
            }
            blocks.push([times, lengths, text].concat());
        }
    }
    let mut compressor = zstd::bulk::Compressor::new(1)?;
    let started = cpu_seconds(ClockId::ThreadCPUTime);
    let mut raw_bytes = 0;
    while raw_bytes < BYTES_MIN {
        for block in &blocks {
            std::hint::black_box(compressor.compress(block)?);
        }
        raw_bytes += corpus.raw_bytes();
    }
    Ok((cpu_seconds(ClockId::ThreadCPUTime) - started) / (raw_bytes as f64 / 1e9))
}

/// Nanoseconds of CPU time per KiB to search text in memory for an absent needle, on all cores at once. The
/// text is too large for the CPU caches and divided into pieces as in the store.
pub fn memmem_in_memory(corpus: &Corpus) -> f64 {
    const PIECE: usize = 64 << 10;
    let finder = memchr::memmem::Finder::new("no such needle anywhere");
    let threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let pieces: Vec<&[u8]> = corpus.streams.iter().flat_map(|stream| stream.text().chunks(PIECE)).collect();
    let search = |from: usize| {
        let started = Instant::now();
        let hits = pieces.iter().skip(from).step_by(threads).filter(|piece| finder.find(piece).is_some());
        std::hint::black_box(hits.count());
        started.elapsed().as_secs_f64()
    };
    let seconds: f64 = std::thread::scope(|scope| {
        let running: Vec<_> = (0..threads).map(|from| scope.spawn(move || search(from))).collect();
        running.into_iter().filter_map(|thread| thread.join().ok()).sum()
    });
    seconds * 1e9 / (corpus.raw_bytes() as f64 / 1024.0)
}

/// Bytes of Loki's chunks with snappy and with gzip.
fn chunk_bytes(corpus: &Corpus) -> Result<(u64, u64)> {
    let mut snappy = 0;
    let mut gzip = 0;
    let mut finish = |block: &mut Vec<u8>| -> Result<()> {
        snappy += snap::raw::Encoder::new().compress_vec(block)?.len() as u64;
        let mut writer = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
        writer.write_all(block)?;
        gzip += writer.finish()?.len() as u64;
        block.clear();
        Ok(())
    };
    for stream in &corpus.streams {
        let mut block = Vec::new();
        for line in stream.lines() {
            varint::put(&mut block, line.ts_ns as u64);
            varint::put(&mut block, line.text.len() as u64);
            block.extend_from_slice(line.text);
            if let Some(trace) = line.trace {
                block.extend_from_slice(format!("{trace:016x}").as_bytes());
            }
            if block.len() >= CHUNK_BLOCK {
                finish(&mut block)?;
            }
        }
        finish(&mut block)?;
    }
    Ok((snappy, gzip))
}
