//! Changes of the stored rules of a tenant.

use super::{Content, IngestRuleStore, PARSED_FACTOR, RuleList, SaveTimes};
use crate::{HashKey, IngestRule, RuleSet, configured_rules};
use base::{Error, ErrorKind, Result};
use model::go_regex::within_total;
use model::{BoxFuture, Tenant};
use quota::{Limit, ObjectKind};
use serde_json::json;
use std::collections::HashSet;
use std::sync::Arc;

/// Size of all rules of a tenant as JSON.
pub const TEXT_BYTES: Limit = Limit::fixed(256 << 10);

/// Maximum number of save times that are remembered for each rule.
const SAVE_TIMES_MAX: usize = 4;

/// A change of the rules of a tenant.
#[derive(Clone, Debug)]
pub enum Edit {
    /// Replaces all rules.
    ReplaceAll(Vec<IngestRule>),
    /// Appends a rule whose name is new.
    Add(IngestRule),
    /// Replaces the rule with this name, or appends the rule if there is none.
    Set(String, IngestRule),
    /// Removes the rule with this name.
    Remove(String),
}

impl Edit {
    /// Text for the audit log.
    pub fn describe(&self) -> String {
        match self {
            Self::ReplaceAll(rules) => format!("replaced all ingest rules by {}", json!(rules)),
            Self::Add(rule) => format!("added the ingest rule {}", json!(rule)),
            Self::Set(name, rule) => format!("set the ingest rule {name:?} to {}", json!(rule)),
            Self::Remove(name) => format!("deleted the ingest rule {name:?}"),
        }
    }

    /// Whether `rules` already reflect this edit.
    fn is_applied(&self, rules: &[IngestRule]) -> bool {
        let has_name = |name: &str| rules.iter().any(|rule| rule.name == name);
        match self {
            Self::ReplaceAll(all) => all == rules,
            Self::Add(rule) => rules.contains(rule),
            Self::Set(name, rule) => rules.contains(rule) && (*name == rule.name || !has_name(name)),
            Self::Remove(name) => !has_name(name),
        }
    }

    fn apply(&self, list: &RuleList) -> Result<Vec<IngestRule>> {
        let position =
            |name: &str| list.check_intact().map(|()| list.rules.iter().position(|rule| rule.name == name));
        let mut rules = list.rules.to_vec();
        match self {
            Self::ReplaceAll(all) => rules.clone_from(all),
            Self::Add(rule) if position(&rule.name)?.is_some() => {
                let text = format!("the ingest rule {:?} exists already; choose another name", rule.name);
                return Err(Error::new(ErrorKind::Conflict, text));
            }
            Self::Add(rule) => rules.push(rule.clone()),
            Self::Set(name, rule) => match position(name)? {
                Some(at) => rules[at] = rule.clone(),
                None if *name == rule.name => rules.push(rule.clone()),
                None => return Err(missing(name)),
            },
            Self::Remove(name) => drop(rules.remove(position(name)?.ok_or_else(|| missing(name))?)),
        }
        Ok(rules)
    }
}

/// Returns the save times from `before`, with `now_ns` added for the `rules` that are new or changed.
fn save_times(before: &RuleList, rules: &[IngestRule], now_ns: i64) -> SaveTimes {
    let times = |rule: &IngestRule| {
        let old = before.rules.iter().find(|old| old.name == rule.name);
        let mut times = old.map(|old| before.saved_ns(&old.name)).unwrap_or_default();
        times.extend((old != Some(rule)).then_some(now_ns));
        (rule.name.clone(), times.split_off(times.len().saturating_sub(SAVE_TIMES_MAX)))
    };
    rules.iter().map(times).collect()
}

fn missing(name: &str) -> Error {
    Error::new(ErrorKind::Missing, format!("there is no stored ingest rule {name:?}"))
}

impl IngestRuleStore {
    /// Applies `edit`, and returns the new rules; `None` if the current version is not `expected`.
    ///
    /// # Errors
    /// An invalid rule, a limit, a name that exists or is missing, and errors of the bucket.
    pub fn edit<'a>(
        &'a self,
        tenant: &'a Tenant,
        edit: &'a Edit,
        expected: Option<u64>,
        author: &'a str,
        key: &'a HashKey,
    ) -> BoxFuture<'a, Result<Option<Arc<RuleList>>>> {
        // The closure returns `None` to be run again, `Some(None)` if the version is not `expected`, and
        // `Some(Some(rules))` on success.
        Box::pin(self.documents.change(tenant.as_str(), move |turn| async move {
            let before = self.load(tenant).await?;
            if expected.is_some_and(|version| version != before.version) {
                return Ok(Some(None));
            }
            // An earlier attempt may have been stored although it seemed to fail.
            if turn.is_repeated() && before.damage.is_none() && edit.is_applied(&before.rules) {
                return Ok(Some(Some(before)));
            }
            let rules = edit.apply(&before)?;
            if before.damage.is_none() && *rules == *before.rules {
                self.documents.check_current()?;
                return Ok(Some(Some(before)));
            }
            let updated_ns = self.clock.now_ns();
            let saved_ns = save_times(&before, &rules, updated_ns);
            let content = Content { rules, updated_ns, updated_by: author.to_owned(), saved_ns };
            let text = json!(content).to_string();
            // A removal must work also while other rules are invalid, as after the loss of the hash key.
            if !matches!(edit, Edit::Remove(_)) {
                self.check_growth(tenant, &before, content.rules.len(), text.len() as u64)?;
                let all = self.after_file_rules(tenant, &before, content.rules)?;
                let key = key.clone();
                // Only a change is bounded: refusing rules that are already stored would stop all pushes.
                let check = move || within_total(|| RuleSet::compile(&all, &key).map(drop));
                base::task::run_blocking(check).await?;
            }
            if !turn.replace(before.version, text.as_bytes()).await? {
                return Ok(None);
            }
            self.install(tenant, before.version + 1, &text);
            Ok(Some(Some(self.known(tenant))))
        }))
    }

    fn check_growth(&self, tenant: &Tenant, before: &RuleList, count: usize, bytes: u64) -> Result<()> {
        let kind = ObjectKind::IngestRule;
        let added_bytes = bytes.saturating_sub(before.text_bytes);
        if count > before.rules.len() {
            self.quotas.check_count(tenant, kind, count)?;
        }
        if added_bytes > 0 {
            self.quotas.check(tenant, kind, TEXT_BYTES, bytes, "the size of all ingest rules in bytes")?;
        }
        self.quotas.charge(tenant, kind).resize(added_bytes * PARSED_FACTOR)
    }

    /// Checks the names of `rules`, and returns the list that pushes would compile.
    fn after_file_rules(
        &self,
        tenant: &Tenant,
        before: &RuleList,
        rules: Vec<IngestRule>,
    ) -> Result<Vec<IngestRule>> {
        let mut all = configured_rules(&self.quotas.limits(tenant))?;
        let mut names = HashSet::new();
        for IngestRule { name, .. } in &rules {
            let is_in = |rules: &[IngestRule]| rules.iter().any(|rule| rule.name == *name);
            let problem = if !names.insert(name) {
                "two ingest rules have the name"
            } else if is_in(&all) && !is_in(&before.rules) {
                "an ingest rule in the configuration has the name"
            } else if name == "." || name == ".." {
                "the URL of an ingest rule cannot have the name"
            } else {
                continue;
            };
            return Err(Error::invalid(format!("{problem} {name:?}; choose another name")));
        }
        all.extend(rules);
        Ok(all)
    }
}
