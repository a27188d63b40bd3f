//! Facts about recent spans, for the spans that refer to them later.

use super::RequestKey;
use hashbrown::HashMap;
use std::collections::VecDeque;

/// Remembers a value for each of a bounded number of spans.
#[derive(Debug)]
pub struct RecentSpans<T> {
    values: HashMap<RequestKey, T>,
    /// Spans in the order of arrival, with the time until which they are remembered.
    deadlines: VecDeque<(i64, RequestKey)>,
}

impl<T> Default for RecentSpans<T> {
    fn default() -> Self {
        Self { values: HashMap::new(), deadlines: VecDeque::new() }
    }
}

impl<T> RecentSpans<T> {
    /// Remembers `value` until `deadline_ns`, or until there are `len_max` newer ones.
    pub fn add(&mut self, key: RequestKey, value: T, len_max: usize, deadline_ns: i64) {
        while self.deadlines.len() >= len_max.max(1) {
            self.forget_oldest();
        }
        if self.values.insert(key, value).is_none() {
            self.deadlines.push_back((deadline_ns, key));
        }
    }

    pub fn get(&self, key: &RequestKey) -> Option<&T> {
        self.values.get(key)
    }

    /// Forgets spans whose time is over.
    pub fn expire(&mut self, now_ns: i64) {
        while self.deadlines.front().is_some_and(|(deadline_ns, _)| *deadline_ns <= now_ns) {
            self.forget_oldest();
        }
    }

    /// Forgets the spans whose value `is_deleted`.
    pub fn erase(&mut self, is_deleted: impl Fn(&T) -> bool) {
        self.values.retain(|_, value| !is_deleted(value));
    }

    fn forget_oldest(&mut self) {
        if let Some((_, key)) = self.deadlines.pop_front() {
            self.values.remove(&key);
        }
    }

    /// Whether no span is remembered.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }
}
