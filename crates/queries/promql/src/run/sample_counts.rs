//! Counts the samples that a query uses, in the way that Prometheus reports them for the `stats` parameter.

use super::sample::Window;
use super::sample::range::FloatWindow;
use query_shared::eval::window::Steps;

/// Numbers of samples by step.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SampleCounts {
    /// Samples in all windows and lookbacks of each step.
    pub queryable: Vec<u64>,
    /// Samples of each step, without those that a range function has already used at the previous step.
    pub read: Vec<u64>,
    /// Peak number of samples held at once.
    pub peak: u64,
}

impl SampleCounts {
    /// Counts for a query with `steps`.
    pub(super) fn new(steps: &Steps) -> Self {
        let zeros = vec![0; steps.count() as usize];
        Self { queryable: zeros.clone(), read: zeros, peak: 0 }
    }

    /// Adds samples that are used at `step`.
    pub(super) fn add(&mut self, step: u32, queryable: u64, read: u64) {
        if let (Some(all), Some(new)) =
            (self.queryable.get_mut(step as usize), self.read.get_mut(step as usize))
        {
            *all += queryable;
            *new += read;
        }
    }

    /// Adds the samples of `window` at each step that it stands for.
    #[inline]
    pub(super) fn add_floats(&mut self, window: FloatWindow) {
        let steps = window.step as usize..window.step as usize + window.steps as usize;
        for (counts, count) in [(&mut self.queryable, window.sample_count()), (&mut self.read, window.new)] {
            counts.get_mut(steps.clone()).unwrap_or_default().iter_mut().for_each(|all| *all += count as u64);
        }
    }

    /// Adds the counts of other series at the same steps.
    pub(super) fn add_all(&mut self, other: &Self) {
        for (step, (queryable, read)) in (0..).zip(other.queryable.iter().zip(&other.read)) {
            self.add(step, *queryable, *read);
        }
    }

    /// Appends the counts of the next steps.
    pub(super) fn append(&mut self, mut later: Self) {
        self.queryable.append(&mut later.queryable);
        self.read.append(&mut later.read);
    }

    /// Counts the samples that pruning omitted from `window`. `before_ns` is the end of the previous step's
    /// window.
    pub(super) fn add_omitted(&mut self, step: u32, window: &Window<'_>, before_ns: i64) {
        let new = window.omitted.iter().rev().take_while(|omitted| omitted.0 > before_ns);
        self.add(step, window.omitted_count() as u64, new.map(|omitted| u64::from(omitted.1.count)).sum());
    }

    /// Counts the samples that `window` holds. `before_ns` is the end of the previous step's window.
    pub(super) fn add_window(&mut self, step: u32, window: &Window<'_>, before_ns: i64) {
        let new_floats = window.floats.iter().rev().take_while(|sample| sample.0 > before_ns).count() as u64;
        let histograms = window.histograms.iter().rev().map(|sample| (sample.0, sample.1.sample_count()));
        let mut all = window.floats.len() as u64;
        let mut new = new_floats;
        for (ts_ns, count) in histograms {
            all += count;
            new += if ts_ns > before_ns { count } else { 0 };
        }
        self.add(step, all, new);
    }
}
