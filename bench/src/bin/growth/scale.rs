//! Large numbers: a server with up to 1.5 million blocks in its catalogue, and ring and gossip of up to a thousand nodes.
//!
//! Ten blocks are real. The others exist only in the catalogue and in a key index, with random keys, so a query that opens one of
//! them fails.

use crate::copies::Day;
use crate::deployment::{Cost, Deployment};
use crate::questions::{self, Period, Request};
use crate::{Options, bodies, first_day, measure};
use anyhow::{Result, ensure};
use base::unit::{DAY_NS, HOUR_NS};
use bench::usage::Usage;
use cluster::member::{Member, Role};
use cluster::membership::{Membership, ROUND_NS};
use cluster::ring::{Ring, TOKENS};
use index::keys::{IndexedBlock, KeyMerger, MergeStep, entry};
use model::{Signal, Tenant, TimeRange};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;
use store::block::BlockMeta;
use store::catalogue::{Catalogue, Change, OUTLINE_ENTRIES, PartPolicy};

const REAL_DAYS: usize = 10;
/// Keys of each block that is not real.
const KEYS_PER_BLOCK: usize = 20;
/// Blocks that are not real, and the days over which they are spread. The last have the density of 100 TB a day.
const SIZES: [(usize, i64); 4] = [(1000, 365), (100_000, 365), (1_000_000, 365), (1_500_000, 2)];

pub async fn run(options: &Options) -> Result<()> {
    let data = tempfile::tempdir()?;
    let day = first_day(Signal::Span, &data.path().join("first"), options).await?;
    for size in SIZES {
        let mut bucket = tempfile::tempdir_in(options.data.as_deref().unwrap_or(data.path()))?;
        bucket.disable_cleanup(options.data.is_some());
        day.copy(REAL_DAYS, &data.path().join("copies"), bucket.path())?;
        bench_catalogue(options, &day, bucket.path(), size).await?;
    }
    for nodes in [10, 100, 1000] {
        bench_ring(nodes);
        bench_gossip(nodes)?;
    }
    Ok(())
}

async fn bench_catalogue(
    options: &Options,
    day: &Day,
    bucket: &Path,
    (blocks, days): (usize, i64),
) -> Result<()> {
    let mut deployment = Deployment::start(&options.server, bucket).await?;
    deployment.post("compact").await?;
    println!("\n{blocks} blocks of {days} days");
    let end_ns = (day.end_ns / DAY_NS - REAL_DAYS as i64) * DAY_NS;
    add_blocks(bucket, blocks, TimeRange::new(end_ns - days * DAY_NS, end_ns)).await?;
    let old_ns = end_ns - days / 2 * DAY_NS;
    for (name, length_ns) in [("hour", HOUR_NS), ("day", DAY_NS)] {
        bench_old_blocks(bucket, name, TimeRange::new(old_ns - length_ns, old_ns)).await?;
        // A query of few blocks opens them without consulting a key index, and these do not exist.
        if blocks as i64 / days < 200 {
            continue;
        }
        let search = Period::until(old_ns, length_ns).search("{ span.request.id = \"0123456789abcdef\" }");
        let search = Request { results: 0..=0, ..search };
        deployment.restart().await?;
        let first = deployment.ask(&search).await?;
        let again = deployment.ask(&search).await?;
        println!(
            "  an id in an old {name}: {:.1} CPU ms, {} requests, {:.1} MB; again: {:.1} CPU ms; memory: {:.0} MB",
            first.cpu_ms,
            first.requests,
            first.bytes as f64 / 1e6,
            again.cpu_ms,
            deployment.usage()?.memory_mb
        );
    }
    let Cost { cpu_ms, requests, bytes, .. } = deployment.restart().await?;
    let mb = bytes as f64 / 1e6;
    let memory_mb = deployment.usage()?.memory_mb;
    println!("  start: {cpu_ms:.0} CPU ms, {requests} requests, {mb:.1} MB read; memory: {memory_mb:.0} MB");
    let search = Period::until(day.end_ns, HOUR_NS).search("{ status = error }");
    let first = deployment.ask(&search).await?;
    let again = deployment.ask(&search).await?;
    println!(
        "  errors of the last hour: {:.1} CPU ms, {} requests; again: {:.1} CPU ms",
        first.cpu_ms, first.requests, again.cpu_ms
    );
    let [cold_ms, requests, mb, _, distant_ms, later_ms, later_requests, again_ms] =
        measure(&mut deployment, &questions::trace_by_id(day, REAL_DAYS)).await?;
    println!(
        "  a trace by id, cold: {cold_ms:.1} CPU ms, {requests} requests, {mb:.1} MB, {distant_ms:.0} ms at 30 ms"
    );
    println!("  later: {later_ms:.1} CPU ms, {later_requests:.1} requests; again: {again_ms:.1} CPU ms");
    for body in bodies(Signal::Span, 1) {
        deployment.write(Signal::Span, body).await?;
    }
    println!("  a flush: {:.1} CPU ms", deployment.post("flush").await?.cpu_ms);
    let usage = deployment.usage()?;
    println!("  memory with all blocks: {:.0} MB, at most {:.0} MB", usage.memory_mb, usage.peak_memory_mb);
    Ok(())
}

/// CPU time in milliseconds that this process takes for `work`.
async fn own_cpu_ms(work: impl Future<Output = base::Result<()>>) -> Result<f64> {
    let before = Usage::of_process(std::process::id())?;
    work.await?;
    Ok(Usage::of_process(std::process::id())?.cpu_since(&before) * 1e3)
}

fn open_catalogue(folder: &Path, maintains: bool) -> Result<Catalogue> {
    let policy = PartPolicy {
        may_begin_parts: true,
        leads: Arc::new(move || maintains),
        snapshot_entries: OUTLINE_ENTRIES as usize,
        ..PartPolicy::default()
    };
    let bucket = store::folder_bucket(folder)?;
    Ok(Catalogue::new(bucket, Signal::Span, "0".repeat(32), base::Clock::System).with_policy(policy))
}

/// Measures the catalogue alone, without key indexes: a process that has just started lists the blocks in `range`.
async fn bench_old_blocks(folder: &Path, name: &str, range: TimeRange) -> Result<()> {
    let catalogue = open_catalogue(folder, false)?;
    let mut blocks = 0;
    catalogue.open_recent().await?;
    let cpu_ms = own_cpu_ms(async {
        blocks = catalogue.state_of(&Tenant::single(), range).await?.block_count();
        Ok(())
    })
    .await?;
    println!("  the catalogue of an old {name}: {cpu_ms:.1} CPU ms, {blocks} blocks in memory");
    Ok(())
}

fn count_snapshots(folder: &Path) -> Result<usize> {
    let files = std::fs::read_dir(folder.join("catalogue/traces"))?.flatten();
    Ok(files.filter(|file| file.file_name().to_string_lossy().ends_with(".snapshot")).count())
}

/// Commits a change of the day of `block` until at least two snapshots are written.
async fn bench_commits(catalogue: &Catalogue, folder: &Path, block: BlockMeta) -> Result<()> {
    let change = Change { added: vec![block], ..Change::default() };
    let mut commits_ms = Vec::new();
    let mut snapshots_ms = Vec::new();
    let before = count_snapshots(folder)?;
    // A start finds half as many entries behind the outline as there can be.
    let last = catalogue.state().sequence.next_multiple_of(OUTLINE_ENTRIES) + OUTLINE_ENTRIES * 5 / 2;
    while catalogue.state().sequence < last {
        let cpu_ms = own_cpu_ms(catalogue.commit(&change)).await?;
        if count_snapshots(folder)? > snapshots_ms.len() + before {
            snapshots_ms.push(cpu_ms);
        } else {
            commits_ms.push(cpu_ms);
        }
    }
    commits_ms.sort_by(f64::total_cmp);
    println!(
        "  with all blocks: a commit takes {:.1} CPU ms; the first snapshot and those after a change of a day {snapshots_ms:.0?}",
        commits_ms[commits_ms.len() / 2]
    );
    Ok(())
}

/// Adds `count` blocks in `range` to the catalogue and to a key index.
async fn add_blocks(folder: &Path, count: usize, range: TimeRange) -> Result<()> {
    let bucket = store::folder_bucket(folder)?;
    let mut random = StdRng::seed_from_u64(1);
    let catalogue = open_catalogue(folder, true)?;
    catalogue.refresh().await?;
    let state = catalogue.state();
    let tenant = Tenant::single();
    let Some(real) = state.all_blocks().next() else { anyhow::bail!("the catalogue has no block") };
    let mut added = Vec::new();
    let mut indexed = Vec::new();
    let mut entries = Vec::new();
    for number in 0..count {
        let max_ns = range.end_ns - range.length_ns() / count as i64 * (count - number) as i64;
        let min_ns = max_ns - HOUR_NS;
        let hash = random.random::<u128>();
        let name = format!("{tenant}/traces/{}/{hash:032x}.block", &model::time::rfc3339(min_ns)[..10]);
        indexed.push(IndexedBlock { name: name.as_str().into(), min_ns, max_ns, missing_classes: 0 });
        added.push(BlockMeta { name, min_ns, max_ns, ..(**real).clone() });
        entries.extend((0..KEYS_PER_BLOCK).map(|_| entry(random.random(), number as u32)));
    }
    let changed = added[count / 4].clone();
    catalogue.commit(&Change { added, ..Change::default() }).await?;
    bench_commits(&catalogue, folder, changed).await?;
    drop(catalogue);
    let mut merger = KeyMerger::of_entries(indexed, entries, 16 << 20);
    loop {
        match merger.step()? {
            MergeStep::Part(part, bytes) => {
                bucket
                    .put(&format!("keys/traces/{tenant}/parts/{:032x}.keys", part.hash), bytes.into())
                    .await?;
            }
            MergeStep::End(manifest) => {
                let name = format!("keys/traces/{tenant}/manifests/0.manifest");
                return Ok(bucket.put(&name, manifest.encode().into()).await?);
            }
            MergeStep::Fetch(..) => anyhow::bail!("a new index has no inputs"),
        }
    }
}

fn node_name(at: usize) -> Arc<str> {
    format!("trefoil-{at}").into()
}

fn bench_ring(nodes: usize) {
    let began = Instant::now();
    let ring = Ring::new((0..nodes).map(node_name));
    let took_ms = began.elapsed().as_secs_f64() * 1e3;
    let larger = Ring::new((0..=nodes).map(node_name));
    let fullest = ring.names().iter().map(|name| ring.tokens_of(name).len()).max().unwrap_or(0);
    let moved = (0..TOKENS as u16).filter(|token| ring.owner(*token) != larger.owner(*token)).count();
    println!(
        "\n{nodes} nodes\n  ring: {took_ms:.0} ms, the fullest node has {:.2} times the mean, a new one moves {:.2} % of the tokens",
        (fullest * nodes) as f64 / TOKENS as f64,
        100.0 * moved as f64 / TOKENS as f64
    );
}

/// Lets nodes that know each other gossip in simulated time, and changes the record of one.
fn bench_gossip(count: usize) -> Result<()> {
    let new = |at| {
        Membership::new(Member::new(&node_name(at), &format!("10.0.0.{at}:9095"), vec![Role::Ingester]), 0)
    };
    let mut nodes: Vec<_> = (0..count).map(new).collect();
    let mut random = StdRng::seed_from_u64(1);
    for (from, to) in (1..count).map(|at| (at, 0)).chain((1..count).map(|at| (0, at))) {
        exchange(&mut nodes, (from, to), 0, false)?;
    }
    nodes[0].update_own(|own| own.read_only = true);
    let knows = |node: &Membership| {
        node.news_of(&[node_name(0)], 0).member(&node_name(0)).is_some_and(|m| m.read_only)
    };
    let mut now_ns = 0;
    while !nodes.iter().all(knows) {
        now_ns += ROUND_NS;
        for from in 0..count {
            for peer in nodes[from].begin_round(now_ns, &mut random) {
                let to = peer.name.rsplit('-').next().unwrap_or_default().parse()?;
                exchange(&mut nodes, (from, to), now_ns, false)?;
            }
        }
    }
    let began = Instant::now();
    let pairs = (0..5).map(|at| (at, count - 1 - at));
    let bytes: usize = pairs.map(|pair| exchange(&mut nodes, pair, now_ns, true)).sum::<Result<_>>()?;
    println!(
        "  gossip: all know a change after {} s; an exchange takes {:.2} ms and {:.0} kB",
        now_ns / ROUND_NS,
        began.elapsed().as_secs_f64() * 1e3 / 5.0,
        bytes as f64 / 5e3
    );
    Ok(())
}

/// One exchange between two nodes. Returns the bytes of its messages if they are `encoded`.
fn exchange(
    nodes: &mut [Membership],
    (from, to): (usize, usize),
    now_ns: i64,
    encoded: bool,
) -> Result<usize> {
    let digest = nodes[from].digest();
    let reply = nodes[to].reply(&digest, now_ns);
    let back = nodes[from].news_of(&reply.wanted, now_ns);
    let mut messages = (digest, reply, back);
    let mut bytes = Vec::new();
    if encoded {
        bytes = serde_json::to_vec(&messages)?;
        messages = serde_json::from_slice(&bytes)?;
    }
    let is_merged =
        nodes[from].merge(messages.1.news, now_ns).is_ok() && nodes[to].merge(messages.2, now_ns).is_ok();
    ensure!(is_merged, "two nodes have one name");
    Ok(bytes.len())
}
