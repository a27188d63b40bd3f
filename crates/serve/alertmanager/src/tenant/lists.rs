//! Lists of a tenant that are documents of JSON in the bucket.

use super::documents::{CHANGE_ATTEMPTS, DocumentState, changes_too_often};
use super::{AlertmanagerState, State};
use base::{Error, Result};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;

/// A list with its places in the bucket and in memory.
pub(super) struct List<T> {
    /// Name of the document below the tenant.
    pub name: &'static str,
    pub in_state: fn(&mut State) -> &mut DocumentState<Vec<T>>,
}

impl AlertmanagerState {
    fn list_name<T>(&self, list: &List<T>) -> String {
        format!("{}/{}", self.tenant, list.name)
    }

    pub(super) async fn read_list<T: DeserializeOwned>(&self, list: &List<T>) -> Result<()> {
        let name = self.list_name(list);
        if let Some(document) = self.environment.documents.read(&name).await? {
            let corrupt =
                |error| Error::corrupt(format!("the document {name} cannot be read")).with_source(error);
            let value = serde_json::from_slice(&document.content).map_err(corrupt)?;
            self.apply_list(list, DocumentState { version: document.version, value });
        }
        Ok(())
    }

    /// Reads the list if `versions`, the newest ones by name, have a newer one.
    pub(super) async fn refresh_list<T: DeserializeOwned>(
        &self,
        list: &List<T>,
        versions: &BTreeMap<String, u64>,
    ) -> Result<()> {
        let known = (list.in_state)(&mut self.state.lock()).version;
        match versions.get(&self.list_name(list)).is_some_and(|version| *version > known) {
            true => self.read_list(list).await,
            false => Ok(()),
        }
    }

    fn apply_list<T>(&self, list: &List<T>, document: DocumentState<Vec<T>>) {
        let mut state = self.state.lock();
        let known = (list.in_state)(&mut state);
        if document.version > known.version {
            *known = document;
        }
    }

    /// Changes a list in storage and in memory. If another server changes it first, `change` is applied to its version.
    pub(super) async fn change_list<T: Clone + Serialize + DeserializeOwned>(
        &self,
        list: &List<T>,
        change: impl Fn(&mut Vec<T>) -> Result<()>,
    ) -> Result<()> {
        self.check_ready()?;
        for _ in 0..CHANGE_ATTEMPTS {
            let DocumentState { version, mut value } = (list.in_state)(&mut self.state.lock()).clone();
            change(&mut value)?;
            let content = serde_json::to_vec(&value).unwrap_or_default();
            if self.environment.documents.replace(&self.list_name(list), version, &content).await? {
                self.apply_list(list, DocumentState { version: version + 1, value });
                return Ok(());
            }
            self.read_list(list).await?;
        }
        Err(changes_too_often(&format!("the list of {}", list.name)))
    }
}
