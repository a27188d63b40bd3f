//! Waiting for a condition.

use super::clock;
use std::fmt::Debug;
use std::time::{Duration, Instant};

/// Longest wait for a condition. It is generous, because the host may be busy with other tests.
pub const TIMEOUT: Duration = Duration::from_secs(90);
const SHORTEST_PAUSE: Duration = Duration::from_millis(50);
const LONGEST_PAUSE: Duration = Duration::from_millis(200);

/// The result of checking a condition. It is met by `true`, `Some` and `Ok`. An `Err` says what was found instead.
pub trait Outcome {
    type Value;

    fn into_result(self) -> Result<Self::Value, String>;
}

impl Outcome for bool {
    type Value = ();

    fn into_result(self) -> Result<(), String> {
        self.then_some(()).into_result()
    }
}

impl<T> Outcome for Option<T> {
    type Value = T;

    fn into_result(self) -> Result<T, String> {
        self.ok_or_else(|| "the condition is not met".to_owned())
    }
}

impl<T> Outcome for Result<T, String> {
    type Value = T;

    fn into_result(self) -> Self {
        self
    }
}

/// Repeats `check` until its condition is met, and returns its value. `what` names the condition if the test fails.
///
/// A [`super::TestClock`] is advanced between the checks, by at most [`TIMEOUT`]. What does not follow it gets that long in real time.
pub async fn wait_for<O: Outcome>(what: &str, mut check: impl AsyncFnMut() -> O) -> O::Value {
    let started = Instant::now();
    let advanced_max = clock::advanced() + TIMEOUT;
    loop {
        match check().await.into_result() {
            Ok(value) => return value,
            Err(found) => {
                assert!(started.elapsed() < TIMEOUT, "timed out after {TIMEOUT:?}: {what}: {found}");
            }
        }
        if clock::exists() && clock::advanced() < advanced_max {
            clock::tick().await;
        } else {
            tokio::time::sleep((started.elapsed() / 10).clamp(SHORTEST_PAUSE, LONGEST_PAUSE)).await;
        }
    }
}

/// Waits until `read` returns `expected`.
pub async fn wait_for_value<T: PartialEq + Debug>(what: &str, expected: T, read: impl AsyncFn() -> T) {
    wait_for(what, async || {
        let found = read().await;
        if found == expected { Ok(()) } else { Err(format!("{found:?} instead of {expected:?}")) }
    })
    .await;
}

/// Waits until `read` returns a text that contains `part`.
pub async fn wait_for_text(part: &str, read: impl AsyncFn() -> String) {
    wait_for(&format!("{part:?}"), async || {
        let text = read().await;
        if text.contains(part) { Ok(()) } else { Err(format!("it is not in {text:?}")) }
    })
    .await;
}
