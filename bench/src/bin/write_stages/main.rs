//! Measures the stages of the write path and their memory, like `cargo x bench`, but in a process that does
//! nothing else. Meant for profilers.
//!
//! ```text
//! cargo x bench --write-stages [--mb 400] [--streams 1067] [--until STAGE] [--flush-mb 100000]
//! ```
//!
//! `--until` ends the measurement after the stage `append`, `flush` or `merge`, so that `perf stat` can be
//! compared between stages. Use `--mb 1 --streams 100000` for many small streams, and `--flush-mb 4` for blocks
//! to compact.

use anyhow::{Context, Result};
use bench::row::Row;
use bench::write_path::Stage;
use bench::{corpus, pushes, write_path};
use model::varint;
use std::fs::File;
use std::io::{BufReader, BufWriter, Read, Write as _};
use std::path::{Path, PathBuf};
use std::process::Command;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

struct Options {
    mb: usize,
    streams: usize,
    until: Stage,
    flush_bytes: u64,
    /// File with push bodies. They are created by another process, whose memory does not count.
    bodies: Option<PathBuf>,
}

fn options() -> Result<Options> {
    let mut options =
        Options { mb: 400, streams: 1067, until: Stage::Merge, flush_bytes: 1 << 40, bodies: None };
    let mut args = std::env::args().skip(1);
    while let Some(arg) = args.next() {
        let value = args.next().with_context(|| format!("{arg} needs a value"))?;
        match (arg.as_str(), value.as_str()) {
            ("--mb", mb) => options.mb = mb.parse()?,
            ("--streams", streams) => options.streams = streams.parse()?,
            ("--flush-mb", mb) => options.flush_bytes = mb.parse::<u64>()? << 20,
            ("--bodies", file) => options.bodies = Some(file.into()),
            ("--until", "append") => options.until = Stage::Append,
            ("--until", "flush") => options.until = Stage::Flush,
            ("--until", "merge") => options.until = Stage::Merge,
            _ => anyhow::bail!("unknown option {arg} {value}"),
        }
    }
    Ok(options)
}

fn peak_memory_mb() -> Result<f64> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).context("VmHWM")?;
    Ok(line.trim().trim_end_matches("kB").trim().parse::<f64>()? * 1.024 / 1000.0)
}

fn main() -> Result<()> {
    let options = options()?;
    match &options.bodies {
        Some(file) => {
            let mut runtime = tokio::runtime::Builder::new_multi_thread();
            runtime.worker_threads(1).enable_all().build()?.block_on(measure(&options, file))
        }
        None => generate(&options),
    }
}

/// Writes push bodies to a file and starts another process that measures them.
fn generate(options: &Options) -> Result<()> {
    let corpus = corpus::generate(options.mb << 20, options.streams);
    let raw_bytes = corpus.raw_bytes();
    let lines = corpus.line_count();
    let dir = tempfile::tempdir()?;
    let file = dir.path().join("bodies");
    let mut out = BufWriter::new(File::create(&file)?);
    out.write_all(&(raw_bytes as u64).to_le_bytes())?;
    let mut count = 0;
    for body in pushes::bodies(&corpus) {
        let mut length = Vec::new();
        varint::put(&mut length, body.len() as u64);
        out.write_all(&length)?;
        out.write_all(&body)?;
        count += 1;
    }
    out.flush()?;
    drop(corpus);
    println!(
        "{lines} lines in {} streams, {:.1} MB raw, {count} pushes",
        options.streams,
        raw_bytes as f64 / 1e6
    );
    let mut measuring = Command::new(std::env::current_exe()?);
    let measured = measuring.args(std::env::args().skip(1)).arg("--bodies").arg(&file).status()?;
    anyhow::ensure!(measured.success(), "measuring failed");
    Ok(())
}

async fn measure(options: &Options, file: &Path) -> Result<()> {
    let mut bodies = BufReader::new(File::open(file)?);
    let mut raw_bytes = [0; 8];
    bodies.read_exact(&mut raw_bytes)?;
    let raw_bytes = u64::from_le_bytes(raw_bytes) as f64;
    let bodies = std::iter::from_fn(|| next_body(&mut bodies).transpose());
    let costs = write_path::measure(bodies, options.until, options.flush_bytes).await?;
    costs.print(raw_bytes);
    let speed = format!("{:.0} MB per CPU second", raw_bytes / 1e6 / costs.total());
    Row::new("from bodies to blocks", "CPU s/GB", costs.total() / (raw_bytes / 1e9)).with_note(speed).print();
    Row::new("peak memory", "MB", peak_memory_mb()?).print();
    Ok(())
}

fn next_body(bodies: &mut impl Read) -> Result<Option<Vec<u8>>> {
    let mut length = Vec::new();
    let mut byte = [0];
    while bodies.read(&mut byte)? == 1 {
        length.push(byte[0]);
        if byte[0] < 0x80 {
            let length = varint::take(&mut length.as_slice()).context("length of a body")?;
            let mut body = vec![0; length as usize];
            bodies.read_exact(&mut body)?;
            return Ok(Some(body));
        }
    }
    Ok(None)
}
