//! The allocator of the program: when it returns memory to the system, and its setting for agents.

use libmimalloc_sys::{mi_collect, mi_option_set, mi_option_t};
use std::cell::Cell;
use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::time::{Duration, Instant};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// `mi_option_purge_delay`, in milliseconds. The bindings have no constant for it, so a test checks the number.
const PURGE_DELAY: mi_option_t = 15;

/// Minimum interval at which a thread returns free memory to the OS.
const RETURN_INTERVAL: Duration = Duration::from_secs(5);

/// Returns free memory to the OS, unless this thread did so recently. Call it on threads that are about to sleep.
///
/// The allocator only does this on its own while a thread is allocating. An idle server would otherwise keep the memory of rows that one
/// thread inserted and another thread flushed to a block.
pub fn return_free_memory() {
    thread_local! {
        static RETURNED: Cell<Instant> = Cell::new(Instant::now());
    }
    if RETURNED.get().elapsed() >= RETURN_INTERVAL {
        #[expect(unsafe_code, reason = "the function takes no pointer and can be called at any time")]
        unsafe {
            mi_collect(true);
        };
        RETURNED.set(Instant::now());
    }
}

/// Periodically wakes the runtime's worker threads, so that each gets to call [`return_free_memory`]. Never returns.
pub async fn wake_threads() {
    loop {
        tokio::time::sleep(RETURN_INTERVAL).await;
        for _ in 0..tokio::runtime::Handle::current().metrics().num_workers() {
            // Each task blocks its thread briefly, so that the next task wakes another thread.
            base::task::spawn_job("wake_thread", async { std::thread::sleep(Duration::from_micros(200)) });
        }
    }
}

/// Disables huge pages, which are rarely full. Without them a server uses a sixth less memory, and any slowdown is within measurement
/// noise.
pub fn use_small_pages() {
    // If this is not permitted, the process still works and only uses more memory.
    let _ = base::platform::disable_huge_pages();
}

/// Allocator settings that trade a little CPU time for lower memory use.
const SMALL: [(&str, &str); 2] = [
    // Returns freed memory to the OS immediately, which cuts memory use by a sixth.
    ("MIMALLOC_PURGE_DELAY", "0"),
    // Commits memory on demand instead of in large chunks, which cuts memory use by a quarter.
    ("MIMALLOC_ARENA_EAGER_COMMIT", "0"),
];

/// Reduces the memory use of an agent, which shares its host with more important programs. The allocator reads its settings only at
/// startup, so the program re-executes itself with them set. If `exec` fails, it continues with the current settings.
pub fn restart_with_less_memory() {
    let missing: Vec<_> = SMALL.into_iter().filter(|(name, _)| std::env::var_os(name).is_none()).collect();
    let mut args = std::env::args_os();
    if !missing.is_empty()
        && let (Ok(program), Some(name)) = (std::env::current_exe(), args.next())
    {
        // Returns only after a failure.
        let _ = Command::new(program).arg0(name).args(args).envs(missing).exec();
    }
}

/// Lets an agent keep freed memory for 100 ms, if the purge delay is set to 0. The agent's processors free
/// and allocate the same amount for each request, and would otherwise spend a third of their time getting
/// that memory back from the OS.
pub fn keep_freed_memory_briefly() {
    if std::env::var_os(SMALL[0].0).is_some_and(|delay| delay == SMALL[0].1) {
        #[expect(
            unsafe_code,
            reason = "threads that read the setting at the same time get the old or the new value"
        )]
        unsafe {
            mi_option_set(PURGE_DELAY, 100);
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Re-runs this test with the environment variable set. The allocator looks the variable up by option name, not by number.
    #[test]
    fn the_number_of_the_purge_delay_is_that_of_the_allocator() {
        const DELAY: &str = "4711";
        if std::env::var(SMALL[0].0).is_ok_and(|delay| delay == DELAY) {
            #[expect(unsafe_code, reason = "the function takes no pointer")]
            let delay = unsafe { libmimalloc_sys::mi_option_get(PURGE_DELAY) };
            return assert_eq!(delay.to_string(), DELAY);
        }
        let mut again = Command::new(std::env::current_exe().unwrap());
        let output = again.arg("the_number_of_the_purge_delay").env(SMALL[0].0, DELAY).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(text.contains("1 passed"), "{text}");
    }
}
