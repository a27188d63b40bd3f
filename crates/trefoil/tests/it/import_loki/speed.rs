//! Speed and memory of an import, from its start with the plan to its end.

use super::old_bucket::OldBucket;
use crate::harness::Server;
use base::unit::{DAY_NS, MS_NS};
use importer::loki_files::Encoding;
use std::time::{Duration, Instant};

const LATENCY: Duration = Duration::from_millis(50);

struct Measurement {
    megabytes_per_core_second: f64,
    chunks_per_second: f64,
    peak_megabytes: f64,
}

/// Returns the CPU time in the text of `/proc/PID/stat`.
fn cpu_seconds(stat: &str) -> f64 {
    let ticks = stat.rsplit(") ").next().unwrap().split(' ').skip(11).take(2);
    ticks.map(|ticks| ticks.parse::<f64>().unwrap()).sum::<f64>()
        / rustix::param::clock_ticks_per_second() as f64
}

/// Returns the peak memory in the text of `/proc/PID/status`, or `None` if the process has ended.
fn peak_megabytes(status: &str) -> Option<f64> {
    Some(status.split_once("VmHWM:")?.1.split_whitespace().next()?.parse::<f64>().ok()? * 1024.0 / 1e6)
}

fn line(number: u64) -> String {
    let random =
        number.wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let level = ["info", "info", "debug", "warn", "error"][(random % 5) as usize];
    let item = random % 9973;
    let user = random % 499;
    let duration = random % 1999;
    format!(
        "level={level} caller=handler.go:212 msg=\"request completed\" method=GET path=/api/v1/items/{item} status=200 \
         user=customer-{user} duration={duration}ms request_id={random:016x} agent=\"Mozilla/5.0 (X11; Linux)\""
    )
}

async fn measure(chunks: usize, chunk_lines: usize, encoding: Encoding) -> Measurement {
    let texts: Vec<String> = (0..100_003).map(line).collect();
    let mut texts = texts.iter().map(String::as_str).cycle();
    let mut bytes = 0;
    let now_ns = crate::harness::now_ns();
    let mut bucket = OldBucket::new(encoding);
    for at in 0..chunks {
        let start_ns = now_ns - (1 + at as i64 % 5) * DAY_NS;
        let lines: Vec<_> =
            (0..chunk_lines as i64).map(|at| start_ns + at * 37 * MS_NS).zip(&mut texts).collect();
        bytes += lines.iter().map(|(_, text)| text.len()).sum::<usize>();
        bucket.add("fake", &[("app", "shop"), ("pod", &format!("pod-{}", at / 2))], &lines);
    }
    let bucket = bucket.serve(LATENCY).await;
    let mut server = Server::new("");
    server.start().await;
    let started = Instant::now();
    let mut child = bucket.import(&server).spawn().unwrap();
    let mut peak = 0.0;
    let file = |name: &str| std::fs::read_to_string(format!("/proc/{}/{name}", child.id())).unwrap();
    while let Some(megabytes) = peak_megabytes(&file("status")) {
        peak = megabytes;
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let seconds = started.elapsed().as_secs_f64();
    let cpu = cpu_seconds(&file("stat"));
    let megabytes = bytes as f64 / 1e6;
    assert!(child.wait().unwrap().success());
    server.flush().await;
    let server_cpu = cpu_seconds(&server.proc_file("stat"));
    let megabytes_per_core_second = megabytes / cpu;
    let chunks_per_second = chunks as f64 / seconds;
    println!(
        "{chunks} chunks with {megabytes:.0} MB in {seconds:.1} s: {chunks_per_second:.0} chunks/s, {megabytes_per_core_second:.0} MB/s \
         per core, {peak:.0} MB of memory; with the server and its flush {:.0} MB/s per core, and {:.0} MB of memory there",
        megabytes / (cpu + server_cpu),
        peak_megabytes(&server.proc_file("status")).unwrap()
    );
    let count =
        server.get("/loki/api/v1/query", &[("query", r#"sum(count_over_time({app="shop"}[7d]))"#)]).await;
    assert_eq!(count["result"][0]["value"][1], (chunks * chunk_lines).to_string());
    Measurement { megabytes_per_core_second, chunks_per_second, peak_megabytes: peak }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an optimised program in TREFOIL_BINARY"]
async fn large_and_small_chunks_are_imported_fast_in_bounded_memory() {
    assert!(std::env::var_os("TREFOIL_BINARY").is_some(), "TREFOIL_BINARY is not set");
    let percent: usize = std::env::var("TREFOIL_TEST_PERCENT").map_or(100, |text| text.parse().unwrap());
    let large = measure(60 * percent / 100, 40_000, Encoding::Gzip).await;
    let small = measure(200 * percent, 10, Encoding::Snappy).await;
    assert!(large.megabytes_per_core_second >= 50.0);
    assert!(small.chunks_per_second >= 1000.0);
    assert!(large.peak_megabytes.max(small.peak_megabytes) <= 500.0);
}
