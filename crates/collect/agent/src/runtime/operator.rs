//! Scrapes what the objects of the Prometheus operator describe.

use super::{Agent, RunningTask, State, stop_task};
use crate::graph::{Graph, GraphInput};
use crate::source::stop::Stop;
use crate::status::SourceRegistry;
use agent_config::{AgentConfig, PrometheusOperatorConfig};
use base::{Pool, Result};
use config::scrape::GlobalConfig;
use futures_util::future::join_all;
use scrape::Scraper;
use scrape::operator::{MonitorKind, Monitors, Rejections};
use std::sync::Arc;

/// Everything that the jobs depend on.
pub type OperatorSettings = (PrometheusOperatorConfig, GlobalConfig);

/// One kind of objects, with the way of its samples and whether its targets are divided.
pub struct FollowedKind {
    kind: MonitorKind,
    monitors: Monitors,
    graph_input: GraphInput,
    is_divided: bool,
}

/// The kinds that `config` asks for.
pub fn kinds(config: &AgentConfig, graph: &Arc<Graph>) -> Result<Vec<FollowedKind>> {
    let kinds = MonitorKind::enabled(&config.prometheus_operator).map(|(kind, own)| {
        let monitors = Monitors::new(kind, &config.prometheus_operator, &config.prometheus.global)?;
        Ok(FollowedKind {
            kind,
            monitors,
            graph_input: GraphInput::new(graph, own.send_to.as_ref())?,
            is_divided: own.divided,
        })
    });
    kinds.collect()
}

impl Agent {
    /// Follows these kinds from now on.
    pub(super) async fn change_operator(
        &self,
        state: &mut State,
        config: &AgentConfig,
        kinds: Vec<FollowedKind>,
    ) -> Result<()> {
        let config = (config.prometheus_operator.clone(), config.prometheus.global.clone());
        if state.operator.as_ref().is_some_and(|running| running.config == config) {
            return Ok(());
        }
        stop_task(state.operator.take()).await;
        if kinds.is_empty() {
            return Ok(());
        }
        let (pool, (stop, stopped)) = (Pool::new(1)?, Stop::new());
        let kinds = kinds.into_iter().map(|FollowedKind { kind, monitors, graph_input, is_divided }| {
            let mut scraper = self.scraper(graph_input, pool.clone(), is_divided);
            if kind == MonitorKind::Probe {
                scraper = scraper.with_prober(Arc::new(self.own_prober.clone()));
            }
            (kind.name(), monitors, scraper)
        });
        let (kinds, sources) = (kinds.collect::<Arc<[_]>>(), self.facts.sources.clone());
        let task = task::spawn_restarting("prometheus_operator", move || {
            let (kinds, sources, stopped) = (kinds.clone(), sources.clone(), stopped.clone());
            async move {
                let mut all = Vec::new();
                for (kind, monitors, scraper) in kinds.iter() {
                    all.push(follow(kind, monitors, scraper, &sources, stopped.clone()));
                }
                join_all(all).await;
            }
        });
        state.operator = Some(RunningTask { config, stop, task });
        Ok(())
    }
}

async fn follow(
    kind: &'static str,
    monitors: &Monitors,
    scraper: &Scraper,
    sources: &SourceRegistry,
    mut stop: Stop,
) {
    // After a panic it has jobs of objects that may be gone.
    scraper.shutdown().await;
    let mut known = Rejections::new();
    let mut report = |rejections: &Rejections| {
        sources.remove_job(kind);
        sources.update(kind, "all", |_| {});
        for (name, error) in rejections {
            let object = if name.is_empty() { "all" } else { name };
            sources.update(kind, object, |source| source.error = Some(error.clone()));
            if known.get(name) != Some(error) {
                tracing::warn!(kind, object, error, "an object of the Prometheus operator is left out");
            }
        }
        known.clone_from(rejections);
    };
    tokio::select! {
        () = monitors.follow(scraper, &mut report) => {}
        () = stop.wait() => {}
    }
    scraper.shutdown().await;
    sources.remove_job(kind);
}
