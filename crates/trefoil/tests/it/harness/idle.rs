//! Finds out when the servers in this process have nothing left to do. Time may only jump then: a request that is still in progress
//! would time out. The operating system knows it for all kinds of work, be it a task, a compute job, a sync or a request between nodes.

use super::{TIMEOUT, in_process::THREAD_NAME};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// Names of the threads of a server: its runtime, `base::Pool`, and the writers of write-ahead logs and of the disk cache.
const THREAD_NAMES: [&str; 4] = [THREAD_NAME, "compute", "wal", "cache"];

/// Pauses between two readings. They grow while the servers work, so that the readings take little of their CPU.
const SHORTEST_PAUSE: Duration = Duration::from_micros(500);
const LONGEST_PAUSE: Duration = Duration::from_millis(20);

/// Turns of the test's runtime in which a mock server on it can accept, read and answer a request that has arrived.
const MOCK_TURNS: usize = 8;

/// Time that the servers get where the system does not show the states of threads.
const PAUSE_WITHOUT_PROC: Duration = Duration::from_millis(50);

const THREADS_FOLDER: &str = "/proc/self/task";

#[derive(PartialEq)]
struct Thread {
    folder: PathBuf,
    /// Whether it waits for an event. One that waits for a CPU or for a disk does not.
    is_sleeping: bool,
    /// Number of times that it has gone to sleep.
    sleeps: String,
}

/// Returns when all threads of servers sleep at the same time.
pub async fn wait() {
    if !Path::new(THREADS_FOLDER).exists() {
        return tokio::time::sleep(PAUSE_WITHOUT_PROC).await;
    }
    let (started, mut previous) = (Instant::now(), sleeping_threads());
    loop {
        tokio::time::sleep((started.elapsed() / 10).clamp(SHORTEST_PAUSE, LONGEST_PAUSE)).await;
        for _ in 0..MOCK_TURNS {
            tokio::task::yield_now().await;
        }
        assert!(started.elapsed() < TIMEOUT, "the servers are still busy after {TIMEOUT:?}");
        // Reading all threads takes about as much CPU as a tick of an idle server, so one busy thread is watched alone.
        if previous.as_ref().is_err_and(|busy| server_thread(busy).is_some_and(|thread| !thread.is_sleeping))
        {
            continue;
        }
        // Threads are read one by one, so only two equal readings show that none has woken another in between.
        let current = sleeping_threads();
        if current.is_ok() && current == previous {
            return;
        }
        previous = current;
    }
}

/// All threads of servers if they sleep, and otherwise the folder of a busy one.
fn sleeping_threads() -> Result<Vec<Thread>, PathBuf> {
    let folders = fs::read_dir(THREADS_FOLDER).unwrap().flatten();
    let threads = folders.filter_map(|folder| server_thread(&folder.path()));
    threads.map(|thread| if thread.is_sleeping { Ok(thread) } else { Err(thread.folder) }).collect()
}

/// Returns `None` for a thread that has ended, or that belongs to no server.
fn server_thread(folder: &Path) -> Option<Thread> {
    let status = fs::read_to_string(folder.join("status")).ok()?;
    let field = |name: &str| status.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
    if !THREAD_NAMES.contains(&field("Name:")?) {
        return None;
    }
    // It is among the last of sixty lines.
    let sleeps = status.lines().rev().find_map(|line| line.strip_prefix("voluntary_ctxt_switches:"))?;
    Some(Thread {
        folder: folder.to_owned(),
        is_sleeping: field("State:")?.starts_with('S'),
        sleeps: sleeps.to_owned(),
    })
}
