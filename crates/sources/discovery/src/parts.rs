//! Targets that a discovery source returns in several responses: one for each DNS name, or for each service of a catalogue.

use base::{Error, Result};
use model::Labels;
use parking_lot::Mutex;
use std::collections::BTreeMap;

/// Targets of each part. A part that cannot be queried keeps its previous targets, and does not hide the
/// other parts.
#[derive(Debug, Default)]
pub struct Parts(Mutex<BTreeMap<String, Part>>);

#[derive(Debug, Default)]
struct Part {
    targets: Vec<Labels>,
    has_failed: bool,
}

impl Parts {
    /// Stores the latest result of each part, given by name, and returns the targets of all parts. Parts that
    /// are missing from `answers` are forgotten.
    ///
    /// # Errors
    /// The error of the last part, if all parts have failed.
    pub fn update(&self, answers: Vec<(String, Result<Vec<Labels>>)>) -> Result<Vec<Labels>> {
        let mut parts = self.0.lock();
        let mut known = std::mem::take(&mut *parts);
        let mut has_answer = answers.is_empty();
        let mut failure = None::<Error>;
        for (name, answer) in answers {
            let part = match answer {
                Ok(targets) => {
                    has_answer = true;
                    Part { targets, has_failed: false }
                }
                Err(error) => {
                    let part = known.remove(&name).unwrap_or_default();
                    if !part.has_failed {
                        tracing::warn!(name, %error, "cannot look for some targets; the known ones stay");
                    }
                    failure = Some(error);
                    Part { has_failed: true, ..part }
                }
            };
            parts.insert(name, part);
        }
        match failure {
            Some(error) if !has_answer => Err(error),
            _ => Ok(parts.values().flat_map(|part| part.targets.iter().cloned()).collect()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_that_fails_keeps_its_targets() {
        let parts = Parts::default();
        let update = |answers: [(&str, Result<&str, &str>); 2]| {
            let answers = answers.map(|(name, answer)| {
                let targets = |text| vec![Labels::from_pairs([("a", text)])];
                (name.to_owned(), answer.map(targets).map_err(Error::unavailable))
            });
            let found = parts.update(answers.into()).map_err(|error| error.to_string())?;
            Ok(found.iter().map(|labels| labels.get("a").unwrap().to_owned()).collect::<Vec<_>>())
        };
        let found = |texts: &[&str]| Ok::<_, String>(texts.iter().map(|text| (*text).to_owned()).collect());
        assert_eq!(update([("x", Err("away")), ("y", Err("away"))]), Err("away".to_owned()));
        assert_eq!(update([("x", Err("away")), ("y", Ok("1"))]), found(&["1"]));
        assert_eq!(update([("x", Ok("2")), ("y", Err("away"))]), found(&["2", "1"]));
        assert_eq!(update([("x", Err("away")), ("z", Ok("3"))]), found(&["2", "3"]));
        assert_eq!(parts.update(Vec::new()).unwrap(), Vec::<Labels>::new());
    }
}
