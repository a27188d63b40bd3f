//! Determines which metric rules have not yet been applied to series that are sampled repeatedly, so that no rule is applied twice.

use crate::hash_key::HashKey;
use crate::rule::IngestRule;
use crate::rule_set::RuleSet;
use base::Result;
use model::Signal;
use std::sync::{Arc, Mutex, PoisonError};
use xxhash_rust::xxh3::xxh3_64;

pub struct SampleRules {
    key: HashKey,
    /// Each rule with two ids: a hash of its name and a hash of its content. Either identifies the rule, so it may be renamed or edited.
    rules: Vec<(IngestRule, [u64; 2])>,
    /// The last result of [`SampleRules::except`], because many series lack the same rules.
    compiled: Mutex<Option<(Vec<IngestRule>, Arc<RuleSet>)>>,
}

impl SampleRules {
    pub fn new(rules: &[IngestRule], key: HashKey) -> Self {
        let with_ids = |rule: &IngestRule| {
            let content = IngestRule { name: String::new(), description: String::new(), ..rule.clone() };
            (
                rule.clone(),
                [&rule.name, &serde_json::json!(content).to_string()].map(|text| xxh3_64(text.as_bytes())),
            )
        };
        let rules =
            rules.iter().filter(|rule| rule.parse_signal().is_ok_and(Signal::has_series) && !rule.disabled);
        Self { key, rules: rules.map(with_ids).collect(), compiled: Mutex::default() }
    }

    pub fn ids(&self) -> Vec<u64> {
        self.rules.iter().flat_map(|(_, ids)| *ids).collect()
    }

    /// Compiles the rules that have neither of their IDs in `applied`. Returns `None` if there are no such
    /// rules.
    pub fn except(&self, applied: &[u64]) -> Result<Option<Arc<RuleSet>>> {
        let new = self.rules.iter().filter(|(_, ids)| !ids.iter().any(|id| applied.contains(id)));
        let new: Vec<IngestRule> = new.map(|(rule, _)| rule.clone()).collect();
        if new.is_empty() {
            return Ok(None);
        }
        let mut compiled = self.compiled.lock().unwrap_or_else(PoisonError::into_inner);
        if compiled.as_ref().is_none_or(|(rules, _)| *rules != new) {
            let set = Arc::new(RuleSet::compile(&new, &self.key)?);
            *compiled = Some((new, set));
        }
        Ok(compiled.as_ref().map(|(_, set)| set.clone()))
    }
}
