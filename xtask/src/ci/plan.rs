//! The steps and suites of a run.

use super::steps::{self, Kind, STEPS, SUITE_SLOTS, Step, TESTS, Task};
use crate::suites::{self, Content, SUITES};
use crate::test_run::WITH_SUITE;
use std::fmt;

/// The parts that can run on separate machines.
const PARTS: [&str; 4] = ["checks", "tests", "suites", "busy-suites"];

/// The names of steps and suites, each with the reason for which it runs, if that is a choice.
pub struct Plan(Vec<(&'static str, Option<String>)>);

impl Plan {
    fn first_tier() -> Self {
        let steps = STEPS.iter().filter(|step| !step.is_preparation() && suites::find(step.name).is_none());
        Self(steps.map(|step| (step.name, None)).collect())
    }

    pub fn everything() -> Self {
        let mut plan = Self::first_tier();
        plan.0.extend(SUITES.iter().map(|suite| (suite.name, None)));
        plan
    }

    pub fn named(names: &[String]) -> Result<Self, String> {
        let find = |name: &String| match (suites::find(name), steps::find(name)) {
            (Some(suite), _) => Ok((suite.name, None)),
            (None, Ok(step)) => Ok((step.name, None)),
            (None, Err(_)) => Err(format!(
                "there is no step or suite `{name}`; choose among {}",
                Self::everything().names().join(", ")
            )),
        };
        names.iter().map(find).collect::<Result<_, _>>().map(Self)
    }

    /// The first tier, the suites that the `changes` select, and the first other one from the position `turn` on. Each change is a path
    /// and the code in that file.
    pub fn for_changes(changes: &[(&str, String)], turn: usize) -> Self {
        let mut plan = Self::first_tier();
        for suite in SUITES {
            if let Some((file, _)) = changes.iter().find(|(file, code)| suite.is_selected_by(file, code)) {
                plan.0.push((suite.name, Some(format!("for {file}"))));
            }
        }
        let mut rotation = SUITES.iter().cycle().skip(turn % SUITES.len()).take(SUITES.len());
        if let Some(suite) = rotation.find(|suite| !plan.contains(suite.name)) {
            plan.0.push((suite.name, Some("in rotation".to_owned())));
        }
        plan
    }

    /// Removes what belongs to other parts.
    pub fn keep_part(&mut self, part: &str) -> Result<(), String> {
        if !PARTS.contains(&part) {
            return Err(format!("there is no part `{part}`; choose among {}", PARTS.join(", ")));
        }
        self.0.retain(|(name, _)| part_of(name) == part);
        Ok(())
    }

    pub fn names(&self) -> Vec<&'static str> {
        self.0.iter().map(|(name, _)| *name).collect()
    }

    fn contains(&self, name: &str) -> bool {
        self.names().contains(&name)
    }

    /// The steps to run. Suites of Rust tests are options of the step `tests`, so that all Rust tests share one queue.
    pub fn tasks(&self) -> Vec<Task> {
        let suites =
            SUITES.iter().filter(|suite| suite.content != Content::Step && self.contains(suite.name));
        let options: Vec<String> = suites.map(|suite| format!("{WITH_SUITE}{}", suite.name)).collect();
        let task = |step: &Step| match step.name {
            TESTS if !options.is_empty() => {
                Some(Task { step: step.with_other_programs(), args: options.clone() })
            }
            name => self.contains(name).then(|| Task { step: *step, args: Vec::new() }),
        };
        STEPS.iter().filter_map(task).collect()
    }
}

fn part_of(name: &str) -> &'static str {
    let [checks, tests, suites, busy_suites] = PARTS;
    match steps::find(name).ok().filter(|step| step.name != TESTS).map(|step| step.kind) {
        None => tests,
        Some(Kind::Suite { slots: SUITE_SLOTS }) => busy_suites,
        Some(Kind::Suite { .. }) => suites,
        Some(_) => checks,
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fixed: Vec<&str> =
            self.0.iter().filter(|(_, reason)| reason.is_none()).map(|(name, _)| *name).collect();
        writeln!(f, "This run has:")?;
        if !fixed.is_empty() {
            writeln!(f, "  {}", fixed.join(", "))?;
        }
        for (name, reason) in &self.0 {
            reason.iter().try_for_each(|reason| writeln!(f, "  {name}, {reason}"))?;
        }
        let left: Vec<&str> =
            Self::everything().names().into_iter().filter(|name| !self.contains(name)).collect();
        if left.is_empty() {
            Ok(())
        } else {
            writeln!(f, "It leaves to `cargo x ci --all`: {}.", left.join(", "))
        }
    }
}

#[cfg(test)]
mod tests;
