//! Benchmark: costs of storing and querying lines, compared to baselines measured in the same run (zstd for
//! size and encoding, memmem for searching). It measures the CPU time of the server, so that other load on the
//! host has little influence.
//!
//! `cargo x bench [--mb 200] [--streams 1000] [--lines FOLDER] [--keep] [--write-path] [--bucket-delay-ms 30]
//! [--set KEY=VALUE] [--trefoil PROGRAM]`; see `docs/internals/design/speed.md`.

mod bucket;
mod cost;
mod measure;

use anyhow::{Context, Result};
use bench::corpus::Corpus;
use bench::queries::logs as queries;
use bench::row::Row;
use bench::server::{Launch, Server};
use bench::{corpus, pushes, write_path};
use measure::Yardsticks;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The write path runs in this process, so it needs the allocator of the server.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

struct Options {
    mb: usize,
    streams: usize,
    lines: Option<PathBuf>,
    /// Keep the data directory.
    keep: bool,
    /// Measure only the write path.
    write_path: bool,
    /// Measure only queries, over a bucket with this delay.
    bucket_delay: Option<Duration>,
    /// Settings of the servers whose blocks are queried.
    settings: Vec<String>,
    /// The measured server. The write path is always that of this build.
    trefoil: PathBuf,
}

fn options() -> Result<Options> {
    let mut options = Options {
        mb: 200,
        streams: 1000,
        lines: std::env::var_os(testkit::Corpus::Loghub.variable()).map(PathBuf::from),
        keep: false,
        write_path: false,
        bucket_delay: None,
        settings: Vec::new(),
        trefoil: bench::built_server()?,
    };
    let mut args = std::env::args().skip(1);
    while let Some(arg) = args.next() {
        let mut value = || args.next().with_context(|| format!("{arg} needs a value"));
        match arg.as_str() {
            "--mb" => options.mb = value()?.parse()?,
            "--streams" => options.streams = value()?.parse()?,
            "--lines" => options.lines = Some(value()?.into()),
            "--trefoil" => options.trefoil = value()?.into(),
            "--bucket-delay-ms" => options.bucket_delay = Some(Duration::from_millis(value()?.parse()?)),
            "--set" => options.settings.push(value()?),
            "--keep" => options.keep = true,
            "--write-path" => options.write_path = true,
            _ => {
                anyhow::bail!(
                    "unknown option {arg}; known are --mb, --streams, --lines, --keep, --write-path, \
                     --bucket-delay-ms, --set, --trefoil"
                )
            }
        }
    }
    Ok(options)
}

#[tokio::main]
async fn main() -> Result<()> {
    let options = options()?;
    let generated = corpus::generate(options.mb << 20, options.streams);
    let real = options.lines.as_deref().map(corpus::read).transpose()?;
    if options.write_path {
        return bench_write_path(&generated, real.as_ref().unwrap_or(&generated)).await;
    }
    let launch = || cost::launch(&options.trefoil).map(|launch| launch.with_settings(&options.settings));
    if let Some(delay) = options.bucket_delay {
        return bucket::measure(launch()?, real.as_ref().unwrap_or(&generated), delay).await;
    }
    bench_server(launch()?, "generated", &generated, options.keep).await?;
    bench_write_path(&generated, real.as_ref().unwrap_or(&generated)).await?;
    bench_memory_queries(&options.trefoil, &generated).await?;
    drop(generated);
    bench_stream_overhead(&options.trefoil, 100_000).await?;
    match &real {
        Some(real) => bench_server(launch()?, "files", real, false).await?,
        None => println!("skipped: no folder of real log lines (--lines FOLDER)"),
    }
    Ok(())
}

/// Stores `corpus` in a new server and measures queries.
async fn bench_server(launch: Launch, name: &str, corpus: &Corpus, keep: bool) -> Result<()> {
    let raw = corpus.raw_bytes();
    println!(
        "\n{name}: {} lines in {} streams, {:.1} MB raw",
        corpus.line_count(),
        corpus.streams.len(),
        raw as f64 / 1e6
    );
    let mut server = launch.start().await?;
    let yardsticks = bench_storing(&server, corpus).await?;
    let needles = queries::needle_queries(corpus);
    Row::new("restart to ready", "ms", cost::restart(&mut server).await? * 1e3).print();
    for query in &needles {
        cost::restart(&mut server).await?;
        let cost = cost::query_once(&server, query, corpus).await?;
        let row = Row::new(format!("{}, cold", query.name), "ms", cost.wall_seconds * 1e3);
        row.with_note(format!("{:.1} MB fetched", cost.fetched_bytes as f64 / 1e6)).print();
    }
    for query in needles.iter().chain(&queries::scan_queries(corpus)) {
        let cost = cost::query(&server, query, corpus).await?;
        let ns_per_kib = cost.cpu_seconds * 1e9 / (raw as f64 / 1024.0);
        let row = Row::new(query.name, "ms CPU", cost.cpu_seconds * 1e3);
        row.with_note(format!(
            "{:8.1} the first time, {:8.1} ms wall, {:7.1} ns/KiB, {:6.2}x memmem, {:6.1} MB read: {}",
            cost.first_cpu_seconds * 1e3,
            cost.wall_seconds * 1e3,
            ns_per_kib,
            ns_per_kib / yardsticks.memmem_ns_per_kib,
            cost.fetched_bytes as f64 / 1e6,
            cost.result
        ))
        .print();
    }
    if keep {
        server.keep_data();
        println!("the data is kept; start a server with {}", server.command_line());
    }
    Ok(())
}

/// Measures the write path without HTTP and storage, also as a multiple of compressing the columns of `lines`.
async fn bench_write_path(corpus: &Corpus, lines: &Corpus) -> Result<()> {
    const FLUSH_BYTES: u64 = 128 << 20;
    println!("\nthe same lines from bodies of pushes to the synced log and to blocks in memory");
    let gb = corpus.raw_bytes() as f64 / 1e9;
    // Created before the measurement, because agents run on other hosts.
    let bodies: Vec<_> = pushes::bodies(corpus).map(Ok).collect();
    let before = measure::columns_seconds_per_gb(lines)?;
    let costs = write_path::measure(bodies.into_iter(), write_path::Stage::Flush, FLUSH_BYTES).await?;
    // Measured before and after, because the speed of the host varies.
    let yardstick = f64::midpoint(before, measure::columns_seconds_per_gb(lines)?);
    Row::new("baseline: columns with zstd -1", "CPU s/GB", yardstick).print();
    costs.print(corpus.raw_bytes() as f64);
    let total = costs.total() / gb;
    Row::new("all of it", "CPU s/GB", total)
        .with_note(format!("{:.2} times the baseline", total / yardstick))
        .print();
    Ok(())
}

/// Measures memory and queries of lines that are not in blocks yet.
async fn bench_memory_queries(program: &Path, corpus: &Corpus) -> Result<()> {
    println!("\nthe same lines in memory, no block");
    let raw = corpus.raw_bytes() as f64;
    let server =
        cost::start_server(program, &[("trefoil.head_memory", "16GB"), ("trefoil.flush_bytes", "16GB")])
            .await?;
    let empty = cost::resident_memory_mb(&server)?;
    cost::push(&server, corpus).await?;
    let memory = cost::resident_memory_mb(&server)? - empty;
    Row::new("memory", "MB", memory).with_note(format!("{:.3} of the text", memory * 1e6 / raw)).print();
    let memmem = measure::memmem_in_memory(corpus);
    Row::new("baseline: memmem over memory", "ns/KiB", memmem).print();
    for query in queries::needle_queries(corpus) {
        let cost = cost::query(&server, &query, corpus).await?;
        let row = Row::new(query.name, "ms CPU", cost.cpu_seconds * 1e3);
        let ns_per_kib = cost.cpu_seconds * 1e9 / (raw / 1024.0);
        row.with_note(format!("{ns_per_kib:.1} ns/KiB, {:.2}x memmem", ns_per_kib / memmem)).print();
    }
    Ok(())
}

/// Measures the memory overhead of a stream: many streams with two lines, compared to the same text in few
/// streams.
async fn bench_stream_overhead(program: &Path, streams: usize) -> Result<()> {
    const FEW: usize = 10;
    println!("\n{streams} streams of two lines");
    let many = corpus::generate(0, streams);
    let few = corpus::generate(many.raw_bytes(), FEW);
    let many = memory_mb_for(program, &many).await?;
    let few = memory_mb_for(program, &few).await?;
    let note = format!("{many:.1} MB in all, of which as much text takes {few:.1} in {FEW} streams");
    Row::new("memory for the streams", "MB", many - few).with_note(note).print();
    Ok(())
}

/// Memory that a server needs for the lines of `corpus`.
async fn memory_mb_for(program: &Path, corpus: &Corpus) -> Result<f64> {
    let server = cost::start_server(program, &[]).await?;
    let empty = cost::resident_memory_mb(&server)?;
    cost::push(&server, corpus).await?;
    Ok(cost::resident_memory_mb(&server)? - empty)
}

/// Measures pushes, flushes and compactions.
async fn bench_storing(server: &Server, corpus: &Corpus) -> Result<Yardsticks> {
    let raw = corpus.raw_bytes() as f64;
    let yardsticks = measure::yardsticks(corpus)?;
    Row::new("baseline: memmem over raw", "ns/KiB", yardsticks.memmem_ns_per_kib).print();
    Row::new("baseline: zstd -1 and a regex", "ns/KiB", yardsticks.regex_ns_per_kib).print();
    Row::new("baseline: zstd -1", "CPU s/GB", yardsticks.zstd_seconds / (raw / 1e9)).print();
    let pushed = cost::push(server, corpus).await?;
    let wall = format!("{:.1} MB/s", raw / 1e6 / pushed.wall_seconds);
    Row::new("push, flushes meanwhile", "CPU s/GB", pushed.cpu_seconds / (raw / 1e9)).with_note(wall).print();
    let needle = &queries::needle_queries(corpus)[0];
    let head = cost::query(server, needle, corpus).await?;
    Row::new("rare token, last lines in the head", "ms CPU", head.cpu_seconds * 1e3).print();
    let flushed = cost::operate(server, "flush").await?;
    let both = pushed.cpu_seconds + flushed.cpu_seconds;
    let times = format!("{:.2} times zstd -1", both / yardsticks.zstd_seconds);
    Row::new("push and flush", "CPU s/GB", both / (raw / 1e9)).with_note(times).print();
    Row::new("peak memory of the server", "MB", server.usage()?.peak_memory_mb).print();
    let (objects, bytes) = cost::stored_objects(server)?;
    Row::new("stored, before compaction", "MB", bytes as f64 / 1e6)
        .with_note(format!("{objects} objects"))
        .print();
    let merged = cost::operate(server, "compact").await?;
    Row::new("merging", "CPU s/GB", merged.cpu_seconds / (raw / 1e9)).print();
    let (objects, bytes) = cost::stored_objects(server)?;
    let stored = bytes as f64;
    let note = format!("{objects} objects, including the compacted ones");
    Row::new("stored, all parts", "MB", stored / 1e6).with_note(note).print();
    Row::new("blocks with snappy / stored", "ratio", yardsticks.snappy_bytes as f64 / stored).print();
    Row::new("blocks with gzip / stored", "ratio", yardsticks.gzip_bytes as f64 / stored).print();
    Row::new("text with zstd -1 / stored", "ratio", yardsticks.zstd_bytes as f64 / stored).print();
    Row::new("memory after that", "MB", cost::resident_memory_mb(server)?).print();
    Ok(yardsticks)
}
