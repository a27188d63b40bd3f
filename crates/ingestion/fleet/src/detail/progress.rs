//! Counts of the log lines and spans that the agents of one tenant have sent for its open requests.

use quota::{Charge, Limit};
use std::collections::HashMap;
use wire::agents::{DetailProgress, DetailRequest};

/// Memory of an agent besides its name, and of its counts for one request.
const AGENT_BYTES: u64 = 100;
const PROGRESS_BYTES: u64 = size_of::<DetailProgress>() as u64 + 32;

/// The counts in the newest report of each agent that has sent something.
#[derive(Debug)]
pub struct Progress {
    by_agent: HashMap<String, Vec<DetailProgress>>,
    /// Ids of the requests that were open at the last report.
    open: Vec<String>,
    /// Whether an agent's counts were dropped for lack of space. It is reset when a request ends and no
    /// counts remain.
    pub is_incomplete: bool,
    charge: Charge,
}

impl Progress {
    pub fn new(charge: Charge) -> Self {
        Self { by_agent: HashMap::new(), open: Vec::new(), is_incomplete: false, charge }
    }

    /// Replaces the counts of the agent `name`. If the new counts would exceed the tenant's memory or
    /// `agents_max`, the agent is left without counts and `is_incomplete` is set.
    pub fn note(
        &mut self,
        name: &str,
        mut sent: Vec<DetailProgress>,
        open: &[DetailRequest],
        agents_max: Limit,
    ) {
        let is_open = |progress: &DetailProgress| open.iter().any(|request| request.id == progress.id);
        // All agents are visited only when a request has ended, not for each report.
        if self.open.iter().any(|id| open.iter().all(|request| request.id != *id)) {
            self.by_agent.retain(|_, sent| {
                sent.retain(is_open);
                !sent.is_empty()
            });
            self.by_agent.shrink_to_fit();
            self.charge.set(self.by_agent.iter().map(|(name, sent)| memory_bytes(name, sent)).sum());
            self.is_incomplete &= !self.by_agent.is_empty();
        }
        self.open = open.iter().map(|request| request.id.clone()).collect();
        if let Some(before) = self.by_agent.remove(name) {
            self.charge.shrink(memory_bytes(name, &before));
        }
        sent.retain(is_open);
        sent.truncate(open.len());
        sent.shrink_to_fit();
        if sent.is_empty() {
            return;
        }
        if agents_max.allows(self.by_agent.len() as u64 + 1)
            && self.charge.grow(memory_bytes(name, &sent)).is_ok()
        {
            self.by_agent.insert(name.to_owned(), sent);
        } else {
            self.is_incomplete = true;
        }
    }

    /// The counts of all agents.
    pub fn all(&self) -> impl Iterator<Item = &DetailProgress> {
        self.by_agent.values().flatten()
    }
}

fn memory_bytes(name: &str, sent: &[DetailProgress]) -> u64 {
    AGENT_BYTES + name.len() as u64 + PROGRESS_BYTES * sent.len() as u64
}
