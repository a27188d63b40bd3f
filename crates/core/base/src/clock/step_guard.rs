//! Protects deletion by age, which cannot be undone, from steps of the wall clock.
//!
//! A step is a change of the wall clock that the monotonic clock does not share. The guard remembers the
//! confirmed offset between the two clocks. The confirmed time is the monotonic time plus that offset, but
//! never later than the wall clock. If the wall clock is set a year ahead, the confirmed time keeps running
//! as before, until `set` confirms a new offset. If `set` was never called, a step is also accepted after it
//! has lasted for a day.

use super::{Reading, TOLERANCE_NS};
use crate::unit::{DAY_NS, MINUTE_NS, SECOND_NS};
use parking_lot::Mutex;

/// How long a step of the wall clock must last before a process that has no other evidence accepts it.
const CONFIRMATION_NS: i64 = DAY_NS;

/// If the confirmed time advances by more than this relative to the monotonic clock, that counts as a jump.
const GAIN_MAX_NS: i64 = MINUTE_NS;

/// The confirmed time at one moment.
pub(super) struct Confirmation {
    pub confirmed_ns: i64,
    pub unconfirmed_ns: i64,
    pub since_jump_ns: i64,
}

/// Compares the wall clock with the monotonic clock. An offset is a Unix time minus the monotonic time; it changes noticeably
/// only when the wall clock is stepped.
#[derive(Debug, Default)]
pub(super) struct StepGuard(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    source: Source,
    /// Offset of the confirmed time that was last returned.
    last_offset_ns: Option<i64>,
    /// Monotonic time at which that offset last jumped forward.
    jumped_ns: Option<i64>,
}

/// Where the confirmed time comes from.
#[derive(Debug, Default)]
enum Source {
    /// The clock has not been read yet. The first reading is trusted.
    #[default]
    Unread,
    Own(OwnJudgement),
    /// The offset that the owner of the clock has confirmed; `None` if no time is confirmed.
    Set(Option<i64>),
}

/// Accepts small corrections of the wall clock at once, and steps after [`CONFIRMATION_NS`].
#[derive(Debug)]
struct OwnJudgement {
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
        Self(Mutex::new(State { source: Source::Unread, last_offset_ns: None, jumped_ns: None }))
    }

    /// Returns the confirmed time: the wall clock, or the time it would show without an unconfirmed step, whichever is earlier.
    pub fn read(&self, read: impl FnOnce() -> Reading) -> Confirmation {
        let mut state = self.0.lock();
        let Reading { wall_ns, monotonic_ns } = read();
        let confirmed_ns = state
            .source
            .confirmed_offset_ns(wall_ns.saturating_sub(monotonic_ns), monotonic_ns)
            .map_or(0, |offset_ns| wall_ns.min(monotonic_ns.saturating_add(offset_ns)));
        let offset_ns = confirmed_ns.saturating_sub(monotonic_ns);
        let last_offset_ns = state.last_offset_ns.replace(offset_ns);
        if last_offset_ns.is_some_and(|last_ns| offset_ns.saturating_sub(last_ns) > GAIN_MAX_NS) {
            state.jumped_ns = Some(monotonic_ns);
        }
        Confirmation {
            confirmed_ns,
            unconfirmed_ns: wall_ns.saturating_sub(confirmed_ns),
            since_jump_ns: state.jumped_ns.map_or(i64::MAX, |jumped_ns| monotonic_ns - jumped_ns),
        }
    }

    pub fn set(&self, confirmed: Option<Reading>) {
        let offset_ns = confirmed.map(|at| at.wall_ns.saturating_sub(at.monotonic_ns));
        self.0.lock().source = Source::Set(offset_ns);
    }

    /// Runs `change` while no clock is being read.
    pub fn between_readings<T>(&self, change: impl FnOnce() -> T) -> T {
        let _state = self.0.lock();
        change()
    }
}

impl Source {
    /// Returns the confirmed offset, given the current offset `offset_ns` of the wall clock.
    fn confirmed_offset_ns(&mut self, offset_ns: i64, monotonic_ns: i64) -> Option<i64> {
        match self {
            Self::Unread => {
                *self = Self::Own(OwnJudgement { confirmed_offset_ns: offset_ns, step: None });
                Some(offset_ns)
            }
            Self::Own(judgement) => {
                judgement.observe(offset_ns, monotonic_ns);
                Some(judgement.confirmed_offset_ns)
            }
            Self::Set(offset_ns) => *offset_ns,
        }
    }
}

impl OwnJudgement {
    fn observe(&mut self, offset_ns: i64, monotonic_ns: i64) {
        let is_near = |other_ns: i64| offset_ns.abs_diff(other_ns) <= TOLERANCE_NS.unsigned_abs();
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
                    "the system clock has kept its step for 24 hours; deletion by age follows it from now on"
                );
                *self = Self { confirmed_offset_ns: offset_ns, step: None };
            }
            Some(_) => {}
            None => {
                tracing::warn!(
                    step_seconds,
                    "the system clock has stepped; deletion by age uses the earlier of the old and the new time for 24 hours or until \
                     a restart. If the new time is wrong, correct it before you restart this process"
                );
                self.step = Some(Step { offset_ns, seen_ns: monotonic_ns });
            }
        }
    }
}
