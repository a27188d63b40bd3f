//! Starts and stops the source for the state of Kubernetes.

use super::{Agent, State, change_task};
use crate::graph::{Graph, GraphInput};
use crate::source::kubernetes_state::{self, StateSettings, StateSource};
use agent_config::AgentConfig;
use base::Result;
use kubernetes::ObjectQuery;
use model::Signal;
use std::sync::Arc;

/// Checks the settings and the way of the samples.
pub fn check(config: &AgentConfig, graph: &Arc<Graph>) -> Result<()> {
    let config = &config.kubernetes_state;
    kubernetes_state::check(config)?;
    match config.send_to.as_ref().filter(|_| config.enabled) {
        Some(to) => graph.check_series(&graph.route(to, Signal::Sample)?),
        None => Ok(()),
    }
}

/// The objects of the kind `ServiceMonitor` that the agents follow.
fn followed_monitors(config: &AgentConfig) -> Option<ObjectQuery> {
    let monitors = &config.prometheus_operator.service_monitors;
    (config.prometheus_operator.enabled && monitors.enabled).then(|| ObjectQuery {
        namespaces: monitors.namespaces.clone(),
        label_selector: monitors.selector.clone(),
        ..ObjectQuery::new("monitoring.coreos.com/v1", "servicemonitors")
    })
}

impl Agent {
    /// Follows the settings of `kubernetes_state` from now on.
    pub(super) async fn change_kubernetes_state(
        &self,
        state: &mut State,
        config: &AgentConfig,
    ) -> Result<()> {
        if !config.kubernetes_state.enabled {
            super::stop_task(state.kubernetes_state.take()).await;
            return Ok(());
        }
        let settings = StateSettings {
            config: config.kubernetes_state.clone(),
            cluster: config.kubernetes_group.cluster(),
            monitors: followed_monitors(config),
        };
        let graph_input = GraphInput::new(&state.graph, settings.config.send_to.as_ref())?;
        let scraper = self.scraper(graph_input.clone(), base::Pool::new(1)?, false);
        change_task(&mut state.kubernetes_state, Some(&settings), |settings, stop| {
            let source = StateSource {
                settings,
                group: self.group.clone(),
                scraper,
                intake: self.intake.clone(),
                graph_input,
                sources: self.facts.sources.clone(),
                clock: self.options.clock.clone(),
            };
            let source = Arc::new(source);
            task::spawn_restarting("kubernetes_state", move || {
                let (source, stop) = (source.clone(), stop.clone());
                async move { source.run(stop).await }
            })
        })
        .await;
        Ok(())
    }
}
