//! Requests and bytes to the object store in a day, beside the least that Loki, Mimir and Tempo need with their default sizes.
//!
//! The day is replayed without pauses: rows of two hours, a flush, a dashboard over all rows so far, and
//! after every fourth flush a compaction, as the background work does. Requests that a server sends on a
//! timer are counted for an hour.

use crate::Options;
use crate::deployment::Deployment;
use crate::questions::{Period, Request};
use anyhow::Result;
use base::unit::DAY_NS;
use bench::corpus::{self, Corpus};
use bench::object_store::Traffic;
use bench::{pushes, scrapes, shop};
use model::Signal;
use std::collections::BTreeMap;
use std::io::Write as _;
use std::time::Duration;

/// Flushes of a day, by `ingester.max_chunk_age`. Loki's chunks and Mimir's blocks have the same age.
const FLUSHES: u64 = 12;
const FLUSHES_PER_MERGE: u64 = 4;
/// Time in which all periodic work is done at least once, and how often it passes in a day.
const IDLE: Duration = Duration::from_secs(3665);
const IDLE_PER_DAY: u64 = 24;
/// Panels of each signal's dashboard.
const PANELS: u64 = 3;
/// Prices of S3 in dollars for a million requests.
const WRITE_PRICE: f64 = 5.0;
const READ_PRICE: f64 = 0.4;

const PHASES: [&str; 4] = ["writing", "merging", "dashboards", "by the clock"];

/// Traffic in the [`PHASES`].
type Bill = [Traffic; 4];

type Bodies<'b> = Box<dyn Iterator<Item = Vec<u8>> + 'b>;

fn dashboard(signal: Signal, day: Period) -> [Request; PANELS as usize] {
    match signal {
        Signal::Line => [
            "sum by (detected_level) (count_over_time({kind=~\".+\"} [15m]))",
            "sum(count_over_time({kind=\"json\"} | json | status >= 500 [15m]))",
            "{app=\"java-3\"} |= \"ERROR\"",
        ]
        .map(|query| day.logql(query)),
        Signal::Sample => [
            "sum by (job) (rate(http_requests_total[15m]))",
            "histogram_quantile(0.99, sum by (le) (rate(http_request_duration_seconds_bucket[15m])))",
            "sum by (instance) (node_memory_Cached_bytes)",
        ]
        .map(|query| day.promql(query)),
        Signal::Span => [
            day.span_metrics("{} | rate() by(resource.service.name)"),
            day.span_metrics("{ name = \"Charge\" } | quantile_over_time(duration, 0.99)"),
            day.search("{ status = error }"),
        ],
    }
}

pub async fn run(options: &Options) -> Result<()> {
    let bucket = tempfile::tempdir()?;
    let now_ns = base::Clock::System.now_ns();
    let deployment = Deployment::start(&options.server, bucket.path()).await?;
    let lines = corpus::generate((2 << 20) * options.percent, 1000);
    let scrapes = scrapes::Scrapes::new(options.percent.div_ceil(12), 24 * 60);
    let traces = shop::Traces::between(now_ns - DAY_NS, now_ns, 250 * options.percent, 1);
    let line_bodies: Vec<_> = pushes::bodies(&lines).collect();
    let spans = traces.counts.spans;
    let mut bodies: [(Signal, usize, Bodies<'_>); 3] = [
        (Signal::Line, line_bodies.len(), Box::new(line_bodies.into_iter())),
        (Signal::Sample, 4 * 24 * 60 * scrapes.requests_per_scrape(), Box::new(scrapes.bodies())),
        (Signal::Span, traces.bodies.len(), Box::new(traces.bodies.into_iter())),
    ];
    let mut bills: BTreeMap<&str, Bill> = BTreeMap::new();
    let mut book = |phase: usize, times: u64| {
        for (signal, Traffic { writes, reads, bytes }) in
            std::mem::take(&mut *deployment.store.traffic.lock())
        {
            bills.entry(signal).or_default()[phase] += traffic(writes * times, reads * times, bytes * times);
        }
    };
    book(0, 0);
    for flush in 1..=FLUSHES {
        for (signal, count, bodies) in &mut bodies {
            let until = |flush: u64| *count * flush as usize / FLUSHES as usize;
            for body in bodies.take(until(flush) - until(flush - 1)) {
                deployment.write(*signal, body).await?;
            }
        }
        deployment.post("flush").await?;
        book(0, 1);
        for request in
            Signal::ALL.into_iter().flat_map(|signal| dashboard(signal, Period::until(now_ns, DAY_NS)))
        {
            deployment.ask(&request).await?;
        }
        book(2, 1);
        if flush % FLUSHES_PER_MERGE == 0 {
            deployment.post("compact").await?;
            book(1, 1);
        }
    }
    println!("counting the requests of an idle server for an hour");
    tokio::time::sleep(IDLE).await;
    book(3, IDLE_PER_DAY);
    println!("a day of {} lines, {} samples and {spans} spans", lines.line_count(), scrapes.sample_count());
    println!("  {:<28}{:>16}{:>12}{:>12}{:>12}", "", "puts, listings", "others", "MB", "cents");
    let peers = [
        ("Loki", loki(&lines)?),
        ("Mimir", mimir(scrapes.sample_count() as u64)),
        ("Tempo", tempo(spans as u64)),
    ];
    let mut our_sum = print("no signal", &bills.remove("").unwrap_or_default());
    let mut their_sum = [0.0; 3];
    for (signal, (peer, theirs)) in [Signal::Line, Signal::Sample, Signal::Span].into_iter().zip(peers) {
        let ours = print(signal.name(), &bills.remove(signal.name()).unwrap_or_default());
        let theirs = print(peer, &theirs);
        print_shares(peer, ours, theirs);
        our_sum = std::array::from_fn(|at| our_sum[at] + ours[at]);
        their_sum = std::array::from_fn(|at| their_sum[at] + theirs[at]);
    }
    print_shares("all three, with the requests for no signal", our_sum, their_sum);
    Ok(())
}

fn print_shares(peer: &str, ours: [f64; 3], theirs: [f64; 3]) {
    let [requests, bytes, price] = std::array::from_fn(|at| ours[at] / theirs[at]);
    println!(
        "  as a share of {peer}: requests {requests:.3}, bytes {bytes:.2}, price of requests {price:.3}\n"
    );
}

/// Prints a bill. Returns its requests, bytes and price.
fn print(name: &str, bill: &Bill) -> [f64; 3] {
    let cents =
        |traffic: &Traffic| (traffic.writes as f64 * WRITE_PRICE + traffic.reads as f64 * READ_PRICE) / 1e4;
    let mut sum = Traffic::default();
    bill.iter().for_each(|traffic| sum += *traffic);
    for (phase, traffic) in PHASES.iter().zip(bill).chain([(&"all", &sum)]) {
        let name = format!("{name}, {phase}");
        let mb = traffic.bytes as f64 / 1e6;
        println!("  {name:<28}{:>16}{:>12}{mb:>12.1}{:>12.3}", traffic.writes, traffic.reads, cents(traffic));
    }
    [(sum.writes + sum.reads) as f64, sum.bytes as f64, cents(&sum)]
}

fn traffic(writes: u64, reads: u64, bytes: u64) -> Traffic {
    Traffic { writes, reads, bytes }
}

/// A chunk of each stream every two hours, or at 1.5 MB; gzip in pieces of 256 KiB. An index file every 15 minutes, which is merged
/// once. Dashboards read each chunk once, as with a cache that loses nothing. Queriers list the index every five minutes, and the
/// compactor every ten.
fn loki(lines: &Corpus) -> Result<Bill> {
    let mut chunks = 0;
    let mut bytes = 0;
    for stream in &lines.streams {
        for text in stream.text().chunks(stream.raw_bytes().div_ceil(FLUSHES as usize)) {
            let mut size = 0;
            for piece in text.chunks(256 << 10) {
                let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
                gzip.write_all(piece)?;
                size += gzip.finish()?.len() as u64;
            }
            (chunks, bytes) = (chunks + size.div_ceil(1536 << 10), bytes + size);
        }
    }
    Ok([
        traffic(chunks + 96, 0, bytes),
        traffic(96, 2 * 96, 0),
        traffic(0, chunks, bytes),
        traffic(288 + 144, 0, 0),
    ])
}

/// A block of three objects every two hours, compacted into blocks of 12 and of 24 hours. A sample takes the
/// 3.58 bytes that Prometheus needs in `cargo x bench --metrics`. Each panel reads postings, series and
/// chunks of each block once. Every 15 minutes the bucket index is read, made of two listings and put, and
/// two components read it.
fn mimir(samples: u64) -> Bill {
    let bytes = samples * 358 / 100;
    [
        traffic(3 * FLUSHES, 0, bytes),
        traffic(3 * 3, 2 * 3 * (FLUSHES + 2), 4 * bytes),
        traffic(0, 3 * PANELS * FLUSHES, 0),
        traffic(3 * 96, 3 * 96, 0),
    ]
}

/// A block of four objects every 30 minutes; those of an hour are compacted. A span takes the 79 bytes of
/// `cargo x bench --traces`. Each panel reads the footer and one column of each block so far. Every five
/// minutes tenants and blocks are listed, and their index is put and read.
fn tempo(spans: u64) -> Bill {
    let bytes = spans * 79;
    let blocks_asked = (1..=FLUSHES).map(|flush| 2 * flush).sum::<u64>();
    [
        traffic(4 * 48, 0, bytes),
        traffic(4 * 24, 2 * 4 * 48, 2 * bytes),
        traffic(0, 2 * PANELS * blocks_asked, 0),
        traffic(3 * 288, 288, 0),
    ]
}
