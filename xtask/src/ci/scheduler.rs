//! Decides which step starts next.

use super::steps::{Kind, SUITE_SLOTS, Step};

#[derive(Clone, Copy, PartialEq)]
enum State {
    Waiting,
    Running,
    Passed,
    /// It has failed, or a step that it needs has.
    Failed,
}

/// The states of the steps of a run. A step's needs are among the steps before it.
pub struct Scheduler(Vec<(Step, State)>);

impl Scheduler {
    pub fn new(steps: impl Iterator<Item = Step>) -> Self {
        Self(steps.map(|step| (step, State::Waiting)).collect())
    }

    /// Marks the first step that can start now as running, and returns its position.
    pub fn start_next(&mut self) -> Option<usize> {
        let running = self.0.iter().filter(|(_, state)| *state == State::Running);
        let free_slots = SUITE_SLOTS - running.map(|(step, _)| slots(step)).sum::<usize>();
        let index = self.0.iter().position(|(step, state)| {
            let is_prepared = step.needs.iter().all(|need| self.is(need, State::Passed));
            *state == State::Waiting && is_prepared && slots(step) <= free_slots
        })?;
        self.0[index].1 = State::Running;
        Some(index)
    }

    /// Records the end of a step, and returns the steps that can no longer run.
    pub fn finish(&mut self, index: usize, has_passed: bool) -> Vec<Step> {
        self.0[index].1 = if has_passed { State::Passed } else { State::Failed };
        let mut skipped = Vec::new();
        for later in index..self.0.len() {
            let (step, state) = self.0[later];
            if state == State::Waiting && step.needs.iter().any(|need| self.is(need, State::Failed)) {
                self.0[later].1 = State::Failed;
                skipped.push(step);
            }
        }
        skipped
    }

    fn is(&self, name: &str, expected: State) -> bool {
        self.0.iter().any(|(step, state)| step.name == name && *state == expected)
    }
}

fn slots(step: &Step) -> usize {
    if let Kind::Suite { slots } = step.kind { slots } else { 0 }
}

#[cfg(test)]
mod tests;
