//! Changes of single rules in a stored group, which do not overwrite what others change at the same time.

use super::document::Change;
use super::{GroupWrite, RuleStore, TenantRules, ownership, write};
use crate::file::{Rule, RuleGroup, to_yaml};
use crate::group::GroupKey;
use crate::owner::Caller;
use base::Result;
use model::BoxFuture;
use parking_lot::Mutex;
use tenant_state::Turn;

/// Changes the rules of a group. It runs again if another process has changed the group meanwhile.
pub type RuleEdit<'a> = &'a (dyn Fn(&mut Vec<Rule>) -> Result<()> + Sync);

impl RuleStore {
    /// Applies `edit` to the newest rules of the group `key`, which is created with its first rule and deleted with its last one.
    ///
    /// # Errors
    /// The errors of `edit` and of [`RuleStore::set_group`].
    pub fn edit_group<'a>(
        &'a self,
        key: &'a GroupKey,
        caller: &'a Caller<'a>,
        edit: RuleEdit<'a>,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.find(&key.tenant, key.origin)?;
            let rules = self.open(&key.tenant, key.origin);
            let result = self
                .documents
                .change(&rules.document, |turn| self.try_edit(turn, &rules, key, caller, edit))
                .await;
            self.close_if_unused(&rules);
            result
        })
    }

    async fn try_edit(
        &self,
        turn: Turn<'_>,
        rules: &TenantRules,
        GroupKey { namespace, name, .. }: &GroupKey,
        caller: &Caller<'_>,
        edit: RuleEdit<'_>,
    ) -> Result<Option<()>> {
        let mut collection = rules.collection.lock().await;
        self.read(rules, &mut collection).await?;
        let version = collection.version();
        let old = rules.index.lock().get(namespace, name);
        ownership::owner_after_save(old.as_deref(), caller)?;
        let new = || RuleGroup { name: name.clone(), ..RuleGroup::default() };
        let before = old.as_ref().map_or_else(new, |old| old.group.definition.clone());
        let mut group = before.clone();
        edit(&mut group.rules)?;
        if group == before {
            return Ok(Some(()));
        }
        let (record, change) = match old.filter(|_| group.rules.is_empty()) {
            Some(old) => {
                (old.deletion(), Change::Delete { namespace: namespace.clone(), name: name.clone() })
            }
            None => {
                let request =
                    GroupWrite { namespace, text: to_yaml(&group)?, caller, parsed: Mutex::default() };
                let stored = self.parse(rules, &mut collection, &request).await?;
                (stored.record.clone(), Change::Set(stored))
            }
        };
        // Parsing may read a newer version, which the edit has not seen.
        if collection.version() != version || !write(turn, rules, &mut collection, &[record]).await? {
            return Ok(None);
        }
        self.apply(rules, change);
        Ok(Some(()))
    }
}
