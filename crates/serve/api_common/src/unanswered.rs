//! Tracks calls that let the server choose a new object's name, but ended without a successful response.
//!
//! In Grafana's and Prometheus' APIs, two identical calls create two objects, so an identical call is not
//! always a retry. But if a call failed or its client disconnected, no client knows the name that the server
//! chose. The next identical call reuses that name, and so completes the earlier call.
//!
//! The router holds a `DeliveryGuard` while a request runs. The handler gets its name from `Choices::choose`,
//! which registers a callback on the request's `Delivery`. If the guard is dropped without a successful
//! response, the callback remembers the name under a hash of the request.

use auth::token::Token;
use http::StatusCode;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::hash::{BuildHasher as _, Hash, RandomState};
use std::sync::Arc;
use tenant_state::RETRY_WINDOW_NS;
use tokio::sync::OwnedMutexGuard;

/// Number of calls of each kind that are remembered.
const CALLS_MAX: usize = 256;

/// The unanswered calls of a process.
#[derive(Default)]
pub struct UnansweredCalls {
    /// Uids of dashboards and folders, and names of snapshots.
    pub names: Choices<String>,
    /// Tokens with their secrets.
    pub tokens: Choices<(String, Token)>,
}

/// A request extension for requests that change state. Their handlers run to completion even if the client
/// has disconnected, so only the router knows whether the response is delivered.
#[derive(Clone, Default)]
pub struct Delivery(Arc<Mutex<DeliveryState>>);

#[derive(Default)]
struct DeliveryState {
    has_failed: bool,
    on_failure: Option<Box<dyn FnOnce() + Send>>,
}

/// Marks its [`Delivery`] as failed when dropped, unless it has seen a successful response.
#[derive(Default)]
pub struct DeliveryGuard(Delivery);

impl DeliveryGuard {
    pub fn delivery(&self) -> Delivery {
        self.0.clone()
    }

    /// Records that the client receives a response with `status`. A success cancels the failure callback
    /// before the guard is dropped.
    pub fn answer(self, status: StatusCode) {
        if status.is_success() {
            self.0.0.lock().on_failure = None;
        }
    }
}

impl Drop for DeliveryGuard {
    fn drop(&mut self) {
        let mut state = self.0.0.lock();
        state.has_failed = true;
        state.on_failure.take().into_iter().for_each(|on_failure| on_failure());
    }
}

impl Delivery {
    /// Runs `action` when the delivery fails, or immediately if it has already failed.
    fn on_failure(&self, action: impl FnOnce() + Send + 'static) {
        let mut state = self.0.lock();
        if state.has_failed {
            action();
        } else {
            state.on_failure = Some(Box::new(action));
        }
    }
}

/// The choices of unanswered calls, oldest first.
pub struct Choices<T> {
    hasher: RandomState,
    calls: Arc<Mutex<VecDeque<Call<T>>>>,
}

struct Call<T> {
    hash: u64,
    began_ns: i64,
    choice: Arc<tokio::sync::Mutex<T>>,
}

impl<T> Default for Choices<T> {
    fn default() -> Self {
        Self { hasher: RandomState::new(), calls: Arc::default() }
    }
}

impl<T: Send + 'static> Choices<T> {
    /// Returns the value chosen for an earlier unanswered call with the same `request`, or `new` if there is none. `request` must also
    /// identify the caller. Waits until the earlier call's handler has released the value.
    pub async fn choose(
        &self,
        delivery: &Delivery,
        request: impl Hash,
        new: T,
        now_ns: i64,
    ) -> OwnedMutexGuard<T> {
        let hash = self.hasher.hash_one(request);
        let earlier = {
            let mut calls = self.calls.lock();
            calls.retain(|call| now_ns.saturating_sub(call.began_ns) < RETRY_WINDOW_NS);
            calls.iter().position(|call| call.hash == hash).and_then(|at| calls.remove(at))
        };
        let choice = earlier.map_or_else(|| Arc::new(new.into()), |call| call.choice);
        let calls = self.calls.clone();
        let call = Call { hash, began_ns: now_ns, choice: choice.clone() };
        delivery.on_failure(move || {
            let mut calls = calls.lock();
            if calls.len() >= CALLS_MAX {
                calls.pop_front();
            }
            calls.push_back(call);
        });
        choice.lock_owned().await
    }
}
