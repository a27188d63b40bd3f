//! The way of alerts to the node that runs the Alertmanager of their tenant.

use alertmanager::AlertmanagerService;
use alertmanager::tenant::PostedAlert;
use api::alerts::work_name;
use base::{Error, Result};
use bytes::Bytes;
use cluster::Members;
use cluster::member::Role;
use cluster::rpc::{Client, Services, is_refused};
use cluster::transport::{Request, Service, Transport as _};
use futures_util::future::BoxFuture;
use model::Tenant;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

/// Name of the operation that takes alerts.
const ALERTS: &str = "alerts";

/// Time for an answer.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Attempts to deliver alerts, with a pause between them. Later, the rules send them again.
const ATTEMPTS_MAX: u32 = 10;
const PAUSE: Duration = Duration::from_secs(1);

/// Alerts of one tenant.
#[derive(Serialize, Deserialize)]
struct AlertsMessage {
    tenant: Tenant,
    alerts: Vec<PostedAlert>,
}

/// Tells which node runs the Alertmanager of a tenant, and sends alerts to it. Clones share their connections.
#[derive(Clone)]
pub struct AlertmanagerOwners {
    members: Members,
    /// `None` for a process without a cluster.
    network: Option<(Arc<Client>, Services)>,
}

impl AlertmanagerOwners {
    pub(super) fn new(members: Members, network: Option<(Arc<Client>, Services)>) -> Self {
        Self { members, network }
    }

    /// Whether this process runs the Alertmanager of a tenant.
    pub fn is_owner(&self) -> Arc<dyn Fn(&Tenant) -> bool + Send + Sync> {
        let members = self.members.clone();
        match self.network {
            Some(_) => Arc::new(move |tenant| members.owns(Role::Ruler, &work_name(tenant))),
            None => Arc::new(|_| true),
        }
    }

    /// Lets other nodes send alerts to `service`.
    pub fn serve(&self, service: &Arc<AlertmanagerService>) {
        if let Some((_, services)) = &self.network {
            services.add(ALERTS, Arc::new(AlertsService(service.clone())));
        }
    }

    /// Sends alerts to the owner of `tenant`, which may become `service`, the one of this process.
    pub async fn send(self, service: Arc<AlertmanagerService>, tenant: Tenant, alerts: Vec<PostedAlert>) {
        for _ in 0..ATTEMPTS_MAX {
            let Err(error) = self.try_send(&service, &tenant, &alerts).await else { return };
            tracing::debug!(%tenant, %error, "cannot send alerts to the Alertmanager of the tenant; will try again");
            tokio::time::sleep(PAUSE).await;
        }
        tracing::warn!(%tenant, alerts = alerts.len(), "the Alertmanager of the tenant cannot be reached; the rules will send their alerts again");
    }

    async fn try_send(
        &self,
        service: &AlertmanagerService,
        tenant: &Tenant,
        alerts: &[PostedAlert],
    ) -> Result<()> {
        let owner = self.members.owner(Role::Ruler, &work_name(tenant));
        let owner = owner.ok_or_else(|| Error::unavailable("there is no active ruler"))?;
        let Some((client, _)) = self.network.as_ref().filter(|_| !self.members.view().is_own(&owner.name))
        else {
            return service.put(tenant, alerts.to_vec());
        };
        let message = AlertsMessage { tenant: tenant.clone(), alerts: alerts.to_vec() };
        let body =
            serde_json::to_vec(&message).map_err(|e| Error::bug("alerts have no JSON").with_source(e))?;
        let request = Request { operation: ALERTS, body: body.into(), timeout: TIMEOUT };
        let sent = client.send(&owner.address, request).await;
        if let Err(error) = &sent
            && is_refused(error)
        {
            self.members.suspect(&owner.name);
        }
        sent.map(drop)
    }
}

/// Answers the operation [`ALERTS`].
struct AlertsService(Arc<AlertmanagerService>);

impl Service for AlertsService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let AlertsMessage { tenant, alerts } = serde_json::from_slice(&body)
                .map_err(|e| Error::invalid("cannot read the alerts of another node").with_source(e))?;
            self.0.put(&tenant, alerts)?;
            Ok(Bytes::new())
        })
    }
}
