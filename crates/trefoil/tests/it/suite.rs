//! Lets the crash tests, the chaos tests and all other tests take turns. The first two put the host under load, and all three have
//! time limits. Tests of the same suite run side by side.
//!
//! This concerns `cargo test`. A runner that gives each test a process must keep the suites apart by the names of their modules.

use std::cell::OnceCell;
use std::sync::{Condvar, Mutex};

#[derive(Clone, Copy, PartialEq)]
enum Suite {
    Chaos,
    Crash,
    Other,
}

/// The suite that has its turn, and the number of its running tests.
static RUNNING: Mutex<(Suite, usize)> = Mutex::new((Suite::Other, 0));
static TEST_ENDED: Condvar = Condvar::new();

thread_local! {
    /// Each test has a thread of its own, so this is dropped when the test ends.
    static TURN: OnceCell<Turn> = const { OnceCell::new() };
}

struct Turn;

impl Turn {
    fn wait(suite: Suite) -> Self {
        let is_taken = |(running, tests): &mut (Suite, usize)| *tests > 0 && *running != suite;
        let mut running = TEST_ENDED.wait_while(RUNNING.lock().unwrap(), is_taken).unwrap();
        *running = (suite, running.1 + 1);
        Self
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        RUNNING.lock().unwrap().1 -= 1;
        TEST_ENDED.notify_all();
    }
}

/// Waits until no test of another suite runs, and keeps those waiting until the calling test ends. Does nothing on a thread that is
/// not named after a test, such as those of a runtime.
pub fn wait_for_turn() {
    let suite = match std::thread::current().name().and_then(|test| test.split_once("::")) {
        Some(("chaos", _)) => Suite::Chaos,
        Some(("crash", _)) => Suite::Crash,
        Some(_) => Suite::Other,
        None => return,
    };
    TURN.with(|turn| {
        turn.get_or_init(|| Turn::wait(suite));
    });
}
