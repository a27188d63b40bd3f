//! An alerting rule and its receiver, as a ruler evaluates them on each answer. Every row is the condition of one alert, which stays true.

use super::Broken;
use std::collections::BTreeSet;

/// Answer of a node to a query for all rows.
pub struct Answer {
    /// Rows that were acknowledged before the query.
    pub expected: BTreeSet<String>,
    pub found: BTreeSet<String>,
    /// Reasons why rows may be missing.
    pub warnings: Vec<String>,
}

#[derive(Default)]
pub struct Rule {
    /// Alerts that the receiver was notified of. Each is sent once, because none leaves this set.
    firing: BTreeSet<String>,
}

impl Rule {
    /// Evaluates the rule, unless `answer` freezes it.
    ///
    /// # Errors
    /// A false message, or a true one that was not sent.
    pub fn evaluate(&mut self, answer: &Answer, broken: Broken) -> Result<(), String> {
        if !answer.warnings.is_empty() && broken != Broken::RulesIgnoreWarnings {
            return Ok(());
        }
        if answer.found.is_empty() && !answer.expected.is_empty() {
            return Err("absent() fires although rows were acknowledged".to_owned());
        }
        if let Some(alert) = self.firing.difference(&answer.found).next() {
            return Err(format!("the true alert {alert} is sent as resolved"));
        }
        // A row that was not acknowledged may vanish.
        self.firing.extend(answer.found.intersection(&answer.expected).cloned());
        match answer.expected.difference(&self.firing).next() {
            Some(alert) => {
                Err(format!("the true alert {alert} is not sent, although its rule is not frozen"))
            }
            None => Ok(()),
        }
    }
}
