//! Starts and stops the scrapers of `prometheus.scrape_configs`.

use super::{Agent, State};
use crate::graph::GraphInput;
use crate::hostname::hostname;
use crate::source::scrape::ScrapedSamples;
use agent_config::{AgentConfig, SendTo};
use base::{Pool, Result};
use config::scrape::ScrapeConfig;
use model::Tenant;
use scrape::Scraper;
use std::sync::Arc;

/// Settings in which the jobs of one scraper are equal.
#[derive(PartialEq)]
pub struct ScraperKey {
    /// Clients and steps that get the samples; `None` for all clients.
    to: Option<SendTo>,
    /// Whether targets are divided in the group.
    is_divided: bool,
}

impl Agent {
    /// Scrapes the programs of the configuration from now on.
    pub(super) async fn change_scrapers(&self, state: &mut State, config: &AgentConfig) -> Result<()> {
        let mut groups: Vec<(ScraperKey, Vec<ScrapeConfig>)> = Vec::new();
        for job in &config.prometheus.scrape_configs {
            let to = config.prometheus.send_to.get(&job.job_name).cloned();
            let key = ScraperKey { to, is_divided: config.prometheus.divided_jobs.contains(&job.job_name) };
            match groups.iter_mut().find(|(other, _)| *other == key) {
                Some((_, jobs)) => jobs.push(job.clone()),
                None => groups.push((key, vec![job.clone()])),
            }
        }
        for (key, scraper) in std::mem::take(&mut state.scrapers) {
            if groups.iter().any(|(other, _)| *other == key) {
                state.scrapers.push((key, scraper));
            } else {
                scraper.shutdown().await;
            }
        }
        for (key, jobs) in groups {
            let known = state.scrapers.iter().find(|(other, _)| *other == key);
            let scraper = match known {
                Some((_, scraper)) => scraper.clone(),
                None => {
                    let graph_input = GraphInput::new(&state.graph, key.to.as_ref())?;
                    let scraper = Arc::new(self.scraper(graph_input, Pool::new(1)?, key.is_divided));
                    state.scrapers.push((key, scraper.clone()));
                    scraper
                }
            };
            scraper.apply(&config.prometheus.global, &jobs)?;
        }
        Ok(())
    }

    /// A scraper without jobs, whose samples go this way.
    pub(super) fn scraper(&self, graph_input: GraphInput, pool: Pool, is_divided: bool) -> Scraper {
        let clock = self.options.clock.clone();
        let environment = scrape::Environment {
            receiver: Arc::new(ScrapedSamples::new(self.intake.clone(), graph_input, clock.clone())),
            tenant: Tenant::single(),
            pool,
            clock,
            registry: self.options.registry.clone(),
            seed: if is_divided { 0 } else { model::stream::fingerprint(hostname().as_bytes()) },
        };
        if is_divided {
            Scraper::in_group(environment, self.group.clone())
        } else {
            Scraper::new(environment)
        }
    }
}
