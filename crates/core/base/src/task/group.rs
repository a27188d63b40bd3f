//! Tasks that end with their owner.

use crate::task::panics::OnPanic;
use crate::task::{restart_after_panics, watch};
use tokio::task::{AbortHandle, JoinError, JoinSet};

/// Tasks that are aborted when the group is dropped. The `spawn` methods handle panics like the functions of the same names in
/// [`crate::task`].
#[derive(Debug)]
pub struct Group<T = ()>(JoinSet<T>);

impl<T> Default for Group<T> {
    fn default() -> Self {
        Self(JoinSet::new())
    }
}

impl<T: Send + 'static> Group<T> {
    /// Makes a group without tasks.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a task that the process needs; see [`crate::task::spawn`].
    pub fn spawn(
        &mut self,
        name: &'static str,
        future: impl Future<Output = T> + Send + 'static,
    ) -> AbortHandle {
        self.0.spawn(watch(name, OnPanic::EndProcess, Box::pin(future)))
    }

    /// Adds a task for one request, connection or attempt; see [`crate::task::spawn_job`].
    pub fn spawn_job(
        &mut self,
        name: &'static str,
        future: impl Future<Output = T> + Send + 'static,
    ) -> AbortHandle {
        self.0.spawn(watch(name, OnPanic::FailJob, Box::pin(future)))
    }

    /// Waits until a task ends, and returns its result. Returns `None` if the group is empty.
    pub async fn join_next(&mut self) -> Option<Result<T, JoinError>> {
        self.0.join_next().await
    }

    /// The result of a task that has ended, if there is one.
    pub fn try_join_next(&mut self) -> Option<Result<T, JoinError>> {
        self.0.try_join_next()
    }

    /// Aborts all tasks and waits until they have ended.
    pub async fn shutdown(&mut self) {
        self.0.shutdown().await;
    }

    /// Number of tasks whose results have not been taken.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether all results have been taken.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Group {
    /// Adds a task that starts again after a panic; see [`crate::task::spawn_restarting`].
    pub fn spawn_restarting<F: Future<Output = ()> + Send + 'static>(
        &mut self,
        name: &'static str,
        mut make: impl FnMut() -> F + Send + 'static,
    ) -> AbortHandle {
        self.0.spawn(restart_after_panics(name, Box::new(move || Box::pin(make()))))
    }
}
