//! Adaptive concurrency limit for an integration. It grows while the service responds quickly, so an alert
//! storm is sent as fast as the service accepts it. A service that queues requests gets no more than it can
//! answer before they time out.

use crate::notification_log::TURN_NS;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

const SIZE_MIN: usize = 16;
const SIZE_MAX: usize = 512;

/// Longest time for an answer that widens the window. A slower answer or a failure narrows it.
const QUICK_ANSWER: Duration = Duration::from_secs(5);

/// Time without any answer after which an integration counts as failing, whatever its timeout is.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// The window of one integration. It exists while the integration has something to send.
pub(super) struct Window {
    places: Arc<Semaphore>,
    state: Mutex<WindowState>,
}

struct WindowState {
    size: usize,
    succeeded_at: Option<Instant>,
    /// Whether the newest attempt that has ended was a failure.
    has_failed: bool,
    /// Start of the first attempt since the newest success.
    waiting_since: Option<Instant>,
}

/// The permit of one attempt in a window.
pub(super) struct Place {
    window: Arc<Window>,
    permit: Option<OwnedSemaphorePermit>,
    entered_at: Instant,
    /// Whether the integration sent nothing else when the attempt began.
    pub is_alone: bool,
}

impl Default for Window {
    fn default() -> Self {
        let state =
            WindowState { size: SIZE_MIN, succeeded_at: None, has_failed: false, waiting_since: None };
        Self { places: Arc::new(Semaphore::new(SIZE_MIN)), state: Mutex::new(state) }
    }
}

impl Window {
    pub async fn enter(self: Arc<Self>) -> Place {
        let permit = self.places.clone().acquire_owned().await.ok();
        let entered_at = Instant::now();
        let mut state = self.state.lock();
        state.waiting_since.get_or_insert(entered_at);
        let is_alone = self.places.available_permits() + 1 == state.size;
        Place { window: self.clone(), permit, entered_at, is_alone }
    }

    /// Whether the notifications that wait can be expected to be delivered. Single failures among successes do not count.
    pub fn makes_progress(&self) -> bool {
        let state = self.state.lock();
        if state.has_failed {
            state.succeeded_at.is_some_and(|at| at.elapsed() < Duration::from_nanos(TURN_NS.unsigned_abs()))
        } else {
            state.waiting_since.is_none_or(|since| since.elapsed() < SILENCE_MAX)
        }
    }
}

impl Place {
    /// Ends the attempt, and adapts the window to its result.
    pub fn leave(self, has_succeeded: bool) {
        let mut state = self.window.state.lock();
        state.has_failed = !has_succeeded;
        if has_succeeded {
            (state.succeeded_at, state.waiting_since) = (Some(Instant::now()), None);
        }
        let is_quick = has_succeeded && self.entered_at.elapsed() <= QUICK_ANSWER;
        if is_quick && state.size < SIZE_MAX {
            state.size += 1;
            self.window.places.add_permits(1);
        } else if let Some(permit) = self.permit.filter(|_| !is_quick && state.size > SIZE_MIN) {
            state.size -= 1;
            permit.forget();
        }
    }
}
