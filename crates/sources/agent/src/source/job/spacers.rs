//! The state that gives equal log lines distinct timestamps.

use crate::entry::{Entry, SourceId};
use logfile::DuplicateSpacer;
use std::collections::HashMap;
use std::sync::Arc;

/// Identifies the route of an entry. Copies of a line on different routes are not duplicates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(in crate::source) enum RouteKey {
    /// The entry has no route, and goes to all servers.
    AllServers,
    /// The address of the route in memory, which all entries of one route share.
    Address(usize),
}

impl RouteKey {
    pub(in crate::source) fn of(entry: &Entry) -> Self {
        entry.route.as_ref().map_or(Self::AllServers, |route| Self::Address(Arc::as_ptr(route).addr()))
    }
}

/// One spacer for each source and route.
#[derive(Default)]
pub(super) struct Spacers(HashMap<SourceId, HashMap<RouteKey, DuplicateSpacer>>);

impl Spacers {
    pub(super) fn get_or_create(&mut self, source: SourceId, route: RouteKey) -> &mut DuplicateSpacer {
        self.0.entry(source).or_default().entry(route).or_default()
    }

    /// Discards the spacers of all routes of `source`.
    pub(super) fn remove_source(&mut self, source: SourceId) {
        self.0.remove(&source);
    }
}

impl std::fmt::Debug for Spacers {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Spacers of {} sources", self.0.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_source_that_ends_leaves_no_spacer_on_any_route() {
        let mut spacers = Spacers::default();
        let ended = 1;
        let running = 2;
        for source in [ended, running] {
            spacers.get_or_create(source, RouteKey::AllServers);
            spacers.get_or_create(source, RouteKey::Address(8));
        }
        spacers.remove_source(ended);
        assert!(!spacers.0.contains_key(&ended));
        assert_eq!(spacers.0[&running].len(), 2);
    }
}
