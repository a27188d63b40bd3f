//! Finds out when the servers in this process have nothing left to do. Time may only jump then: a request that is still in progress
//! would time out. The operating system knows it for all kinds of work, be it a task, a compute job, a sync or a request between nodes.

use super::{TIMEOUT, in_process::THREAD_NAME};
use std::fs;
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

#[derive(PartialEq)]
struct Thread {
    id: String,
    /// Whether it waits for an event. One that waits for a CPU or for a disk does not.
    is_sleeping: bool,
    /// Number of times that it has gone to sleep.
    sleeps: String,
}

/// Returns when all threads of servers sleep at the same time.
pub async fn wait() {
    let started = Instant::now();
    let Some(mut previous) = threads() else { return tokio::time::sleep(PAUSE_WITHOUT_PROC).await };
    loop {
        tokio::time::sleep((started.elapsed() / 10).clamp(SHORTEST_PAUSE, LONGEST_PAUSE)).await;
        for _ in 0..MOCK_TURNS {
            tokio::task::yield_now().await;
        }
        // Threads are read one by one, so only two equal readings show that none has woken another in between.
        let current = threads().unwrap();
        if current == previous && current.iter().all(|thread| thread.is_sleeping) {
            return;
        }
        assert!(started.elapsed() < TIMEOUT, "the servers are still busy after {TIMEOUT:?}");
        previous = current;
    }
}

fn threads() -> Option<Vec<Thread>> {
    let folders = fs::read_dir("/proc/self/task").ok()?.flatten();
    // A thread may end before its file is read.
    let statuses = folders.filter_map(|folder| fs::read_to_string(folder.path().join("status")).ok());
    Some(statuses.filter_map(|status| server_thread(&status)).collect())
}

fn server_thread(status: &str) -> Option<Thread> {
    let field = |name: &str| status.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
    if !THREAD_NAMES.contains(&field("Name:")?) {
        return None;
    }
    Some(Thread {
        id: field("Pid:")?.to_owned(),
        is_sleeping: field("State:")?.starts_with('S'),
        sleeps: field("voluntary_ctxt_switches:")?.to_owned(),
    })
}
