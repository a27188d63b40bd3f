//! Connects the scrapers of a cluster, so that each target is scraped by only one node.

use super::ClusterNode;
use base::{Error, Result};
use bytes::Bytes;
use cluster::Members;
use cluster::transport::{Request, Service, Transport};
use model::BoxFuture;
use scrape::{Peers, Scraper, WeakScraper};
use std::sync::Arc;
use std::time::Duration;

/// Name of the operation.
const OPERATION: &str = "scrape-targets";

impl ClusterNode {
    /// Whether other nodes may have the same scrape jobs.
    pub fn shares_targets(&self) -> bool {
        self.network.is_some()
    }

    /// Lets `scraper` divide its targets with the other nodes.
    pub fn share_targets(&self, scraper: Scraper) -> Scraper {
        let Some(network) = &self.network else { return scraper };
        let peers = ScrapePeers { members: self.members.clone(), transport: network.client.clone() };
        let scraper = scraper.with_peers(Arc::new(peers));
        network.services.add(OPERATION, Arc::new(ScrapeService(scraper.downgrade())));
        scraper
    }
}

struct ScrapePeers {
    members: Members,
    transport: Arc<dyn Transport>,
}

impl Peers for ScrapePeers {
    fn own_name(&self) -> Arc<str> {
        self.members.view().own_name().clone()
    }

    fn is_fit(&self) -> bool {
        let view = self.members.judged_view();
        view.member(view.own_name()).is_some_and(|own| own.member.unfitness.is_none())
    }

    fn share_loopback(&self) -> bool {
        scrape::is_loopback(&format!("http://{}", self.members.own().address))
    }

    fn names(&self) -> Vec<Arc<str>> {
        let view = self.members.view();
        let healthy = view.members().iter().filter(|status| status.is_healthy);
        healthy.map(|status| status.member.name.clone()).filter(|name| !view.is_own(name)).collect()
    }

    fn send(&self, name: &str, body: Bytes, timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        match self.members.view().member(name) {
            Some(peer) => {
                self.transport.send(&peer.member.address, Request { operation: OPERATION, body, timeout })
            }
            None => Box::pin(std::future::ready(Err(Error::unavailable("it has left the cluster")))),
        }
    }
}

/// Answers the operation [`OPERATION`].
struct ScrapeService(WeakScraper);

impl Service for ScrapeService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let scraper = self.0.upgrade().ok_or_else(|| Error::unavailable("the node is stopping"))?;
            scraper.answer(&body).await
        })
    }
}
