//! Services of recent spans that are no clients. They identify the caller of a server whose client sends no
//! span.

use super::RequestKey;
use hashbrown::HashMap;
use model::Labels;
use std::collections::VecDeque;
use std::sync::Arc;

/// Maximum number of spans that are remembered, for each span that may wait for its counterpart. They take less memory.
const PARENTS_PER_WAITING: usize = 4;

/// Service of a span.
#[derive(Clone, Debug)]
pub struct Parent {
    pub service: Arc<str>,
    /// Labels by which access policies choose the span.
    pub access: Labels,
    /// Whether filter policies reject the span.
    pub is_filtered: bool,
    /// Whether the span waits under its own id for a client with that id.
    pub is_shared: bool,
}

/// Remembers the service of each recent span that may be the parent of a server span.
#[derive(Debug, Default)]
pub struct Parents {
    services: HashMap<RequestKey, Parent>,
    /// Spans in the order of arrival, with the time until which they are remembered.
    deadlines: VecDeque<(i64, RequestKey)>,
}

impl Parents {
    /// Remembers the service of a span until `deadline_ns`, or until there are too many newer ones.
    pub fn add(&mut self, key: RequestKey, parent: &Parent, max_waiting: usize, deadline_ns: i64) {
        while self.deadlines.len() >= max_waiting.saturating_mul(PARENTS_PER_WAITING).max(1) {
            self.forget_oldest();
        }
        if self.services.insert(key, parent.clone()).is_none() {
            self.deadlines.push_back((deadline_ns, key));
        }
    }

    /// Service of a span.
    pub fn get(&self, key: &RequestKey) -> Option<Parent> {
        self.services.get(key).cloned()
    }

    /// Forgets spans whose time is over.
    pub fn expire(&mut self, now_ns: i64) {
        while self.deadlines.front().is_some_and(|(deadline_ns, _)| *deadline_ns <= now_ns) {
            self.forget_oldest();
        }
    }

    fn forget_oldest(&mut self) {
        if let Some((_, key)) = self.deadlines.pop_front() {
            self.services.remove(&key);
        }
    }

    /// Whether no span is remembered.
    pub fn is_empty(&self) -> bool {
        self.services.is_empty()
    }
}
