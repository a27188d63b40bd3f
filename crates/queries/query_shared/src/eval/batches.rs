//! Divides the steps of a LogQL or PromQL query into batches, and chooses into how many shards series are
//! divided.
//!
//! Each batch selects its series again and reads the windows of its steps, so small batches repeat work and
//! large ones use more memory. After a batch succeeds, `advance` sizes the next one from the memory that it
//! used. After a batch runs out of memory, `reduce` first shortens it down to the length of one window, then
//! adds shards, and only then makes it shorter than a window.

use super::window::Steps;
use base::ByteBudget;

/// Minimum length of the first batch, in windows, so that little data is read twice.
const FIRST_BATCH_WINDOWS: i64 = 4;
/// The samples and points of a batch should take the query's memory limit divided by this number.
const MEMORY_PARTS: u64 = 8;
/// Maximum number of bytes that the samples and points of a batch should take.
const TARGET_BYTES_MAX: u64 = 256 << 20;
/// Maximum factor by which a batch grows. A batch without series says little about the next one.
const GROWTH_MAX: u64 = 16;
/// Factor by which a batch is divided when it does not fit.
const DIVISOR: u32 = 4;
/// Maximum number of times that a sample may be read. Sharding and batches shorter than a window both cause repeated reads. A query that
/// needs more fails immediately with the memory limit error instead of timing out.
const READS_MAX: u64 = 64;

/// Whether enough memory is free that shrinking the next batch could help. A smaller batch cannot free the memory held by earlier results,
/// so with little memory left it would only postpone the error.
pub fn has_room(budget: &ByteBudget) -> bool {
    budget.used_bytes() <= budget.limit_bytes() / 4 * 3
}

/// Memory that a batch has held.
#[derive(Clone, Copy, Debug, Default)]
pub struct BatchBytes {
    /// Bytes of the series without their samples. A smaller batch would need nearly as many.
    pub labels: u64,
    /// Samples and intermediate results.
    pub points: u64,
}

/// The batches that remain.
#[derive(Debug)]
pub struct StepBatches {
    all: Steps,
    /// Number of steps that were evaluated.
    pub done: u32,
    /// Number of steps of a batch, at least one.
    steps: u32,
    /// Number of shards in which functions of range selectors are evaluated.
    pub shards: u32,
    /// Number of steps in the longest window. A batch with fewer steps still holds nearly as many samples.
    window_steps: u32,
    /// Upper limit for the steps of all further batches. It is lowered when a batch does not fit.
    steps_max: u32,
    target_bytes: u64,
}

impl StepBatches {
    /// Batches of a query that may take `limit_bytes`. The first one covers at least `first_ns`.
    pub fn new(all: Steps, first_ns: i64, longest_window_ns: i64, limit_bytes: u64) -> Self {
        let steps_in =
            |length_ns: i64| u32::try_from((length_ns / all.step_ns).saturating_add(1)).unwrap_or(u32::MAX);
        Self {
            all,
            done: 0,
            steps: steps_in(first_ns.max(longest_window_ns.saturating_mul(FIRST_BATCH_WINDOWS))),
            shards: 1,
            window_steps: steps_in(longest_window_ns).min(all.count()).max(1),
            steps_max: u32::MAX,
            target_bytes: (limit_bytes / MEMORY_PARTS).min(TARGET_BYTES_MAX),
        }
    }

    /// Steps of the next batch.
    pub fn current(&self) -> Steps {
        let end = self.done.saturating_add(self.steps);
        let end_ns = if end >= self.all.count() { self.all.end_ns } else { self.all.ts_ns(end - 1) };
        Steps { start_ns: self.all.ts_ns(self.done), end_ns, ..self.all }
    }

    /// Ends the current batch, which has held `bytes`, and adapts the size. Returns false after the last one.
    pub fn advance(&mut self, bytes: BatchBytes) -> bool {
        self.done += self.current().count();
        let steps = u64::from(self.steps);
        let held_bytes = (bytes.labels + bytes.points).max(1);
        // Scale the number of steps by the ratio of the allowed memory to the memory that was used.
        let fitting = (steps * (bytes.labels + self.target_bytes).min(u64::from(u32::MAX)) / held_bytes)
            .min(steps * GROWTH_MAX);
        self.steps = u32::try_from(fitting).unwrap_or(u32::MAX).max(self.window_steps).min(self.steps_max);
        self.done < self.all.count()
    }

    /// Makes the current batch smaller after it did not fit. Returns false if that is not possible.
    pub fn reduce(&mut self, can_shard: bool) -> bool {
        let steps = self.current().count();
        self.shorten_to_window(steps) || can_shard && self.add_shards() || self.shorten(steps)
    }

    /// Reduces the size after a batch of `steps` did not fit, but not below the steps of one window. Returns false if the batch
    /// was no longer than a window.
    fn shorten_to_window(&mut self, steps: u32) -> bool {
        steps > self.window_steps && self.limit_steps((steps / DIVISOR).max(self.window_steps))
    }

    /// Chooses fewer steps than the `steps` that did not fit. Returns false if there cannot be fewer.
    fn shorten(&mut self, steps: u32) -> bool {
        let fewer = (steps / DIVISOR).max(1);
        steps > 1 && self.reads(fewer, self.shards) <= READS_MAX && self.limit_steps(fewer)
    }

    /// Estimates how often each sample is read if a batch has `steps` steps and `shards` shards.
    fn reads(&self, steps: u32, shards: u32) -> u64 {
        u64::from(self.window_steps.div_ceil(steps)) * u64::from(shards)
    }

    /// Sets the batch size to `steps`, and prevents it from growing again. Always returns true, for use in a
    /// chain of `&&`.
    fn limit_steps(&mut self, steps: u32) -> bool {
        (self.steps, self.steps_max) = (steps, steps);
        true
    }

    /// Increases the number of shards. Returns false if that would exceed [`READS_MAX`].
    fn add_shards(&mut self) -> bool {
        let can_add = self.reads(self.steps, self.shards * DIVISOR) <= READS_MAX;
        self.shards *= if can_add { DIVISOR } else { 1 };
        can_add
    }
}
