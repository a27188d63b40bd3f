//! Translates the names that a service graph gives to databases, if it does not store their product and address.

use crate::observations::{Name, PeerKind, Span};
use model::semconv::DB_NAMESPACE;
use std::collections::BTreeMap;

/// Maps each database name, schema and host in the spans of calls, and then each calling service, to the
/// database that the caller means. The value is `None` if the caller uses that name for several databases.
#[derive(Clone, Default)]
pub struct Aliases(BTreeMap<Name, BTreeMap<Name, Option<Name>>>);

impl Aliases {
    pub fn with_calls(mut self, spans: &[Span]) -> Self {
        for call in spans {
            let Some((PeerKind::Database, database)) = &call.peer else { continue };
            let names = call
                .attributes
                .iter()
                .filter(|one| DB_NAMESPACE.contains(&&*one.0) || &*one.0 == "server.address");
            for alias in names.map(|one| &one.1).chain([database]) {
                let callers = self.0.entry(alias.clone()).or_default();
                let known =
                    callers.entry(call.source.service.clone()).or_insert_with(|| Some(database.clone()));
                known.take_if(|known| known != database);
            }
        }
        self
    }

    /// Returns the database that `caller` means by `name`. A caller that is missing from the sampled spans gets the database on which all
    /// other callers agree.
    pub fn database(&self, caller: &str, name: &str) -> Option<Name> {
        let callers = self.0.get(name)?;
        let common = || callers.values().next().filter(|first| callers.values().all(|other| other == *first));
        callers.get(caller).or_else(common)?.clone()
    }
}
