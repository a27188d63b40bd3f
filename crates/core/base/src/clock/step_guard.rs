//! Keeps a step of the wall clock away from deletion by age, which cannot be undone.

use crate::unit::{DAY_NS, MINUTE_NS, SECOND_NS};
use parking_lot::Mutex;

/// Largest change of the wall clock against the monotonic one that counts as a correction, and is followed at once.
const CORRECTION_MAX_NS: u64 = 5 * MINUTE_NS as u64;

/// Time for which the wall clock must keep a step before it is believed. An operator has that long to correct it.
const CONFIRMATION_NS: i64 = DAY_NS;

/// Both clocks at one moment.
#[derive(Clone, Copy)]
pub(super) struct Reading {
    pub wall_ns: i64,
    pub monotonic_ns: i64,
}

/// Compares the wall clock with the monotonic one. An offset is the first minus the second, which only a step changes much.
#[derive(Debug, Default)]
pub(super) struct StepGuard(Mutex<Option<State>>);

#[derive(Debug)]
struct State {
    confirmed_offset_ns: i64,
    step: Option<Step>,
}

/// A step that is not confirmed yet.
#[derive(Debug)]
struct Step {
    offset_ns: i64,
    /// Monotonic time at which it was first seen.
    seen_ns: i64,
}

impl StepGuard {
    pub const fn new() -> Self {
        Self(Mutex::new(None))
    }

    /// The earlier of the wall clock and the time that it would show without an unconfirmed step.
    pub fn confirmed_ns(&self, read: impl FnOnce() -> Reading) -> i64 {
        let mut state = self.0.lock();
        let Reading { wall_ns, monotonic_ns } = read();
        let offset_ns = wall_ns.saturating_sub(monotonic_ns);
        let state = state.get_or_insert(State { confirmed_offset_ns: offset_ns, step: None });
        state.observe(offset_ns, monotonic_ns);
        wall_ns.min(monotonic_ns.saturating_add(state.confirmed_offset_ns))
    }

    /// Runs `change` while no clock is being read.
    pub fn between_readings<T>(&self, change: impl FnOnce() -> T) -> T {
        let _state = self.0.lock();
        change()
    }
}

impl State {
    fn observe(&mut self, offset_ns: i64, monotonic_ns: i64) {
        let is_near = |other_ns: i64| offset_ns.abs_diff(other_ns) <= CORRECTION_MAX_NS;
        if is_near(self.confirmed_offset_ns) {
            self.confirmed_offset_ns = offset_ns;
            if self.step.take().is_some() {
                tracing::info!("the system clock is back at its earlier time");
            }
            return;
        }
        let step_seconds = offset_ns.saturating_sub(self.confirmed_offset_ns) / SECOND_NS;
        match self.step.as_ref().filter(|step| is_near(step.offset_ns)) {
            Some(step) if monotonic_ns - step.seen_ns >= CONFIRMATION_NS => {
                tracing::warn!(
                    step_seconds,
                    "the system clock has kept its step for 24 hours; retention follows it from now on"
                );
                *self = Self { confirmed_offset_ns: offset_ns, step: None };
            }
            Some(_) => {}
            None => {
                tracing::warn!(
                    step_seconds,
                    "the system clock has stepped; retention uses the earlier of the old and the new time for 24 hours or until \
                     a restart. If the new time is wrong, correct it before you restart the server"
                );
                self.step = Some(Step { offset_ns, seen_ns: monotonic_ns });
            }
        }
    }
}
