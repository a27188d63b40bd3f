//! The running sources that measure containers and probe other servers.

use super::{Agent, RunningTask, stop_task};
use crate::graph::{Graph, GraphInput};
use crate::source::series_writer::SampleOutput;
use crate::source::stop::Stop;
use crate::source::{containers, host, probes};
use agent_config::{AgentConfig, ContainerMetricsConfig, ProbesConfig, SendTo};
use base::{Error, Result};
use probe::Prober;
use std::sync::Arc;

/// The modules of probes.
pub struct Probers {
    sections: Vec<(ProbesConfig, Arc<Prober>)>,
    /// Modules for Probe objects, if the agent is their prober.
    own: Option<Prober>,
}

/// Checks the settings of the machine, of containers and of probes, and reads the files with modules.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for settings that cannot be used.
pub fn prepare(config: &AgentConfig) -> Result<Probers> {
    super::hosts(config).try_for_each(host::check)?;
    config.container_sections().try_for_each(containers::check)?;
    if config.probes_jobs.iter().any(|section| section.serve) {
        return Err(Error::invalid(
            "probes_jobs: only the section probes can serve /probe; move serve and its modules there",
        ));
    }
    if config.probes.serve && config.server.disable {
        return Err(Error::invalid("probes.serve needs the port of the agent; remove server.disable"));
    }
    let prepared = |section: &ProbesConfig| {
        probes::targets(section)?;
        Ok((section.clone(), Arc::new(Prober::new(section)?)))
    };
    let is_own = config.prometheus_operator.local_prober == scrape::OWN_PROBER;
    Ok(Probers {
        sections: config.probe_sections().map(prepared).collect::<Result<_>>()?,
        own: is_own.then(|| Prober::new(&config.probes)).transpose()?,
    })
}

/// The tasks of containers and probes.
#[derive(Default)]
pub struct Measurements {
    containers: Vec<RunningTask<ContainerMetricsConfig>>,
    probes: Vec<RunningTask<()>>,
}

impl Measurements {
    /// Whether none runs.
    pub fn is_empty(&self) -> bool {
        self.containers.is_empty() && self.probes.is_empty()
    }

    /// Stops all.
    pub async fn stop(&mut self) {
        stop_all(&mut self.containers).await;
        stop_all(&mut self.probes).await;
    }

    /// Runs those of `config` from now on.
    pub async fn change(
        &mut self,
        agent: &Agent,
        graph: &Arc<Graph>,
        config: &AgentConfig,
        probers: Probers,
    ) {
        if !self.containers.iter().map(|running| &running.config).eq(config.container_sections()) {
            stop_all(&mut self.containers).await;
            for (at, config) in config.container_sections().enumerate() {
                let output = agent.sample_output("container metrics", at, graph, config.send_to.as_ref());
                let (stop, stopped) = Stop::new();
                let own = config.clone();
                let task = task::spawn_restarting("container_metrics", move || {
                    containers::run(own.clone(), output.clone(), stopped.clone())
                });
                self.containers.push(RunningTask { config: config.clone(), stop, task });
            }
        }
        // The file with the modules may have changed, although the settings have not.
        stop_all(&mut self.probes).await;
        agent.own_prober.set(probers.own);
        *agent.served_prober.lock() =
            probers.sections.iter().find(|(config, _)| config.serve).map(|(_, prober)| prober.clone());
        for (at, (config, prober)) in probers.sections.into_iter().enumerate() {
            let output = agent.sample_output("probes", at, graph, config.send_to.as_ref());
            let (stop, stopped) = Stop::new();
            let task = task::spawn_restarting("probes", move || {
                probes::run(config.clone(), prober.clone(), output.clone(), stopped.clone())
            });
            self.probes.push(RunningTask { config: (), stop, task });
        }
    }
}

async fn stop_all<T>(tasks: &mut Vec<RunningTask<T>>) {
    for running in std::mem::take(tasks) {
        stop_task(Some(running)).await;
    }
}

impl Agent {
    /// The modules of `/probe`; `None` unless it is turned on.
    pub fn served_prober(&self) -> Option<Arc<Prober>> {
        self.served_prober.lock().clone()
    }

    /// The output of the section at position `at` among those of its `kind`.
    pub(super) fn sample_output(
        &self,
        kind: &str,
        at: usize,
        graph: &Arc<Graph>,
        to: Option<&SendTo>,
    ) -> SampleOutput {
        SampleOutput {
            name: if at == 0 { kind.to_owned() } else { format!("{kind} {}", at + 1) },
            intake: self.intake.clone(),
            // The names were checked.
            graph_input: GraphInput::new(graph, to).unwrap_or_default(),
            sources: self.facts.sources.clone(),
            clock: self.options.clock.clone(),
        }
    }
}
