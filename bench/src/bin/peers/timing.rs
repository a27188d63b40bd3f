//! Measures a single query, and puts a server into the state for it.

use anyhow::{Result, bail, ensure};
use bench::server::Server;
use bench::usage::files_below;
use std::time::{Duration, Instant};

/// The kernel adds a thread's CPU time when the thread pauses, which is shortly after the answer.
const ACCOUNTING_DELAY: Duration = Duration::from_millis(2);
/// Short queries vary most, so a warm query is repeated until its rounds have taken this long.
const WARM_TIME: Duration = Duration::from_secs(1);
/// Most rounds of a warm query, as a multiple of `--rounds`.
const WARM_ROUNDS_FACTOR: usize = 8;

/// State of the caches before a query.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Cache {
    Warm,
    /// The server was just started, and its files are not in the kernel's cache.
    Cold,
}

impl Cache {
    pub const BOTH: [Self; 2] = [Self::Warm, Self::Cold];

    pub fn name(self) -> &'static str {
        match self {
            Self::Warm => "warm",
            Self::Cold => "cold",
        }
    }
}

#[derive(Clone, Copy, Default)]
pub struct Cost {
    pub cpu_ms: f64,
    pub wall_ms: f64,
}

/// Runs `work`, and returns its result with its cost for `server`.
pub async fn cost<T>(server: &Server, work: impl Future<Output = Result<T>>) -> Result<(T, Cost)> {
    let before = server.usage()?;
    let started = Instant::now();
    let result = work.await?;
    let wall_ms = started.elapsed().as_secs_f64() * 1e3;
    tokio::time::sleep(ACCOUNTING_DELAY).await;
    Ok((result, Cost { cpu_ms: server.usage()?.cpu_since(&before) * 1e3, wall_ms }))
}

/// Numbers of the rounds of a warm query. Round 0 fills the caches, and at least `rounds` follow.
pub fn warm_rounds(rounds: usize) -> impl Iterator<Item = usize> {
    let started = Instant::now();
    (0..=rounds * WARM_ROUNDS_FACTOR)
        .take_while(move |round| *round <= rounds || started.elapsed() < WARM_TIME)
}

/// Positions of `count` servers in their order in `round`. Each is first in turn, so that none always follows the same other one.
pub fn turns(count: usize, round: usize) -> impl Iterator<Item = usize> {
    (0..count).map(move |turn| (turn + round) % count)
}

/// Restarts the server with files that are not in the kernel's page cache.
pub async fn make_cold(server: &mut Server) -> Result<()> {
    server.stop().await?;
    for path in files_below(&server.data())? {
        let file = std::fs::File::open(path)?;
        // Dirty pages would stay.
        file.sync_data()?;
        base::platform::evict_from_cache(&file)?;
    }
    server.start_again().await?;
    wait_until_idle(server).await
}

/// Waits until the server uses less than a tenth of a core, because work that follows a start does not belong to the first query.
pub async fn wait_until_idle(server: &Server) -> Result<()> {
    const WINDOW: Duration = Duration::from_millis(50);
    for _ in 0..2400 {
        let before = server.usage()?;
        tokio::time::sleep(WINDOW).await;
        if server.usage()?.cpu_since(&before) < WINDOW.as_secs_f64() / 10.0 {
            return Ok(());
        }
    }
    bail!("{:?} is still busy two minutes after its start", server.kind())
}

/// Fails unless an answer has the `expected` number of rows, or this sum.
pub fn check(found: usize, expected: usize) -> Result<()> {
    ensure!(found == expected, "the answer counts {found} instead of {expected}");
    Ok(())
}
