//! The route that data takes after the stages.

use std::sync::Arc;

/// Names of the servers that receive the data; `None` means all servers.
pub type Servers = Option<Arc<[String]>>;

/// Where data go next.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Route {
    /// Servers; `None` if all get the data.
    pub servers: Servers,
    /// The next steps, as indexes into the graph.
    pub nodes: Vec<usize>,
}

impl Route {
    /// Whether data go nowhere.
    pub fn is_empty(&self) -> bool {
        self.nodes.is_empty() && self.servers.as_ref().is_some_and(|servers| servers.is_empty())
    }

    /// Whether data pass further steps.
    pub fn has_steps(&self) -> bool {
        !self.nodes.is_empty()
    }
}
