//! Joins and leaves the group of the agents in a cluster.

use super::{Agent, RunningTask, State, stop_task};
use crate::hostname::hostname;
use crate::source::stop::Stop;
use base::{Error, Result};
use config::kubernetes::KubernetesGroupConfig;
use kubernetes::{GroupView, Membership};

/// Name of the group in the status.
const NAME: &str = "kubernetes_group";

/// Creates the agent's membership in its group; `None` if the group is disabled, or is optional and cannot be
/// set up.
pub fn membership(config: &KubernetesGroupConfig) -> Result<Option<Membership>> {
    if !config.enabled {
        return Ok(None);
    }
    Membership::check(config)?;
    match Membership::new(config, &hostname()) {
        Err(error) if config.optional => {
            tracing::warn!(%error, "this agent is in no group, and scrapes all targets of its file");
            Ok(None)
        }
        membership => membership.map(Some),
    }
}

impl Agent {
    /// Joins or leaves the group if its settings have changed. Must run before sources start, because they
    /// would otherwise do the work of the whole group.
    pub(super) async fn change_group(
        &self,
        state: &mut State,
        config: &KubernetesGroupConfig,
        new: Option<Membership>,
    ) {
        if state.membership.as_ref().is_some_and(|running| running.config == *config) {
            return;
        }
        stop_task(state.membership.take()).await;
        self.facts.sources.remove_job(NAME);
        let Some(membership) = new else { return self.group.set(GroupView::Alone) };
        self.group.set(membership.first_view());
        let group = self.group.clone();
        let sources = self.facts.sources.clone();
        let name = config.name.clone();
        let report = move |error: Option<&Error>| {
            let error = error.map(Error::to_string);
            sources.update(NAME, &name, |source| {
                if let Some(error) = error.as_ref().filter(|_| source.error != error) {
                    tracing::warn!(error, "cannot take part in the group of agents; trying again");
                }
                source.error = error;
            });
        };
        let (stop, mut stopped) = Stop::new();
        let stopped = Box::pin(async move { stopped.wait().await });
        let task = base::task::spawn("agent_group", membership.run(group, stopped, Box::new(report)));
        state.membership = Some(RunningTask { config: config.clone(), stop, task });
    }
}
