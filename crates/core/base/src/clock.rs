//! The current time. A server and an agent read it from the [`Clock`] that they are given, so that tests can set it. `cargo x tidy`
//! lists the few places that must read the system's clock.

mod step_guard;

use crate::unit::SECOND_NS;
use rustix::time::{ClockId, clock_gettime};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};
use step_guard::StepGuard;

/// A monotonic clock that also runs while the host is suspended, so that waking up is no step of the wall clock.
#[cfg(target_os = "linux")]
const MONOTONIC: ClockId = ClockId::Boottime;
#[cfg(not(target_os = "linux"))]
const MONOTONIC: ClockId = ClockId::Monotonic;

static SYSTEM_GUARD: StepGuard = StepGuard::new();

/// Source of the current time. Clones share their state.
#[derive(Clone, Debug)]
pub enum Clock {
    /// The clock of the operating system.
    System,
    /// A clock that stands still until [`Clock::advance`]. Unix nanoseconds.
    Manual(Arc<AtomicI64>),
    /// A clock for tests of whole servers, which runs with that of the system, and can be advanced and stepped.
    Shifted(Arc<Shift>),
}

/// The distance of a [`Clock::Shifted`] from the system's clock.
#[derive(Debug, Default)]
pub struct Shift {
    /// Time that has passed in addition, on the wall clock and on the monotonic one.
    advanced_ns: AtomicI64,
    /// Sum of the steps of the wall clock alone.
    stepped_ns: AtomicI64,
    guard: StepGuard,
}

impl Clock {
    /// Makes a manual clock that shows `now_ns`, Unix nanoseconds.
    pub fn manual(now_ns: i64) -> Self {
        Self::Manual(Arc::new(AtomicI64::new(now_ns)))
    }

    /// Makes a shifted clock that shows the system's time.
    pub fn shifted() -> Self {
        Self::Shifted(Arc::default())
    }

    /// The time of the wall clock, Unix nanoseconds.
    pub fn now_ns(&self) -> i64 {
        match self {
            Self::System => SystemTime::now()
                .duration_since(UNIX_EPOCH)
                .map_or(0, |d| i64::try_from(d.as_nanos()).unwrap_or(i64::MAX)),
            Self::Manual(now) => now.load(Ordering::Relaxed),
            Self::Shifted(shift) => {
                Self::System.now_ns()
                    + shift.advanced_ns.load(Ordering::Relaxed)
                    + shift.stepped_ns.load(Ordering::Relaxed)
            }
        }
    }

    /// Nanoseconds since an arbitrary moment. They do not follow when somebody sets the wall clock.
    pub fn monotonic_ns(&self) -> i64 {
        match self {
            Self::System => {
                let time = clock_gettime(MONOTONIC);
                time.tv_sec * SECOND_NS + time.tv_nsec
            }
            Self::Manual(now) => now.load(Ordering::Relaxed),
            Self::Shifted(shift) => Self::System.monotonic_ns() + shift.advanced_ns.load(Ordering::Relaxed),
        }
    }

    /// The time by which data is deleted or rewritten for its age, Unix nanoseconds. It is that of the wall clock, without a step
    /// forward that has not lasted for a day yet. The first call takes the wall clock to be right.
    pub fn confirmed_ns(&self) -> i64 {
        let guard = match self {
            Self::System => &SYSTEM_GUARD,
            Self::Manual(_) => return self.now_ns(),
            Self::Shifted(shift) => &shift.guard,
        };
        guard.confirmed_ns(|| step_guard::Reading {
            wall_ns: self.now_ns(),
            monotonic_ns: self.monotonic_ns(),
        })
    }

    /// Lets `by_ns` pass. Has no effect on the system clock.
    pub fn advance(&self, by_ns: i64) {
        match self {
            Self::System => {}
            Self::Manual(now) => {
                now.fetch_add(by_ns, Ordering::Relaxed);
            }
            Self::Shifted(shift) => {
                // A reading between the wall clock and the monotonic one would look like a step.
                shift.guard.between_readings(|| shift.advanced_ns.fetch_add(by_ns, Ordering::Relaxed));
            }
        }
    }

    /// Sets the wall clock of a shifted clock forward or back, while no time passes. Has no effect on other clocks.
    pub fn step(&self, by_ns: i64) {
        if let Self::Shifted(shift) = self {
            shift.stepped_ns.fetch_add(by_ns, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests;
