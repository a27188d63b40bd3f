//! A clock that the test advances. Servers that start while it exists run inside the test's process, and follow it.

use super::{idle, in_process::TimeControl};
use base::Clock;
use std::cell::RefCell;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

pub const MINUTE: Duration = Duration::from_mins(1);
pub const HOUR: Duration = Duration::from_hours(1);
pub const DAY: Duration = Duration::from_hours(24);

/// The shortest interval of a server's background work, with default settings.
pub(super) const TICK: Duration = Duration::from_secs(1);

/// Lets one test of a process have a clock at a time, because [`idle::wait`] watches the threads of all servers in the process.
static TURN: Mutex<()> = Mutex::new(());

thread_local! {
    /// The body of a test runs on the test's own thread.
    static CURRENT: RefCell<Option<Timeline>> = const { RefCell::new(None) };
}

#[derive(Default)]
struct Timeline {
    /// Time that has passed in addition to real time.
    advanced: Duration,
    /// Start of a clock that does not run with the system's, Unix nanoseconds.
    standing_from_ns: Option<i64>,
    servers: Vec<TimeControl>,
}

/// The time of one test. It starts at the system's time and runs with it, so requests and their timeouts work as usual.
/// [`super::now_ns`] and [`super::wait_for`] follow it, too. Agents, commands and the times of files do not.
pub struct TestClock {
    _turn: MutexGuard<'static, ()>,
}

impl TestClock {
    /// Makes the clock of the calling test. Call it before any server starts.
    pub fn start() -> Self {
        // A test that failed has left nothing behind.
        let turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
        CURRENT.set(Some(Timeline::default()));
        Self { _turn: turn }
    }

    /// Like [`TestClock::start`], but the clock shows `start_ns` and moves only when it is advanced, so a busy host changes no time
    /// that a server reads. Timeouts still run.
    pub fn standing_at(start_ns: i64) -> Self {
        let clock = Self::start();
        CURRENT.set(Some(Timeline { standing_from_ns: Some(start_ns), ..Timeline::default() }));
        clock
    }

    /// A clock for code that the test calls itself. It does not follow later advances.
    pub fn current(&self) -> Clock {
        for_server()
    }

    /// Lets `duration` pass second by second, so that all happens as it would in real time.
    pub async fn advance(&self, duration: Duration) {
        self.advance_in_steps(duration, TICK).await;
    }

    /// Lets `duration` pass in steps, each of which is like a suspension of all servers: work that becomes due during a step is done
    /// once, at its end. The nodes of a cluster lose each other during a step of ten seconds or more.
    pub async fn advance_in_steps(&self, duration: Duration, step: Duration) {
        let mut left = duration;
        idle::wait().await;
        while !left.is_zero() {
            let step = step.min(left);
            jump(step).await;
            idle::wait().await;
            left -= step;
        }
    }
}

impl Drop for TestClock {
    fn drop(&mut self) {
        CURRENT.set(None);
    }
}

/// Whether the calling test has a [`TestClock`].
pub(super) fn exists() -> bool {
    CURRENT.with_borrow(Option::is_some)
}

/// Time by which the calling test has advanced its clock.
pub(super) fn advanced() -> Duration {
    CURRENT.with_borrow(|timeline| timeline.as_ref().map_or(Duration::ZERO, |timeline| timeline.advanced))
}

/// A new clock that shows the time of the test.
pub(super) fn for_server() -> Clock {
    let standing_from_ns = CURRENT.with_borrow(|timeline| timeline.as_ref()?.standing_from_ns);
    let clock = standing_from_ns.map_or_else(Clock::shifted, Clock::manual);
    clock.advance(advanced().as_nanos() as i64);
    clock
}

/// Advances `server` with the clock of the test from now on.
pub(super) fn add(server: TimeControl) {
    CURRENT.with_borrow_mut(|timeline| timeline.as_mut().unwrap().servers.push(server));
}

/// Lets one [`TICK`] pass, and returns when the servers have done its work.
pub(super) async fn tick() {
    idle::wait().await;
    jump(TICK).await;
    idle::wait().await;
}

/// Advances all servers at once. None goes on before all have the new time, or its requests would meet another one's jump.
async fn jump(step: Duration) {
    let mut jumps: Vec<_> = CURRENT.with_borrow_mut(|timeline| {
        let timeline = timeline.as_mut().unwrap();
        timeline.advanced += step;
        timeline.servers.iter().map(|server| server.jump(step)).collect()
    });
    for jump in &mut jumps {
        jump.arrival().await;
    }
}
