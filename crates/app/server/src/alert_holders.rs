//! Passes delete requests and removed tenants to the ruler and to the Alertmanager.

use alertmanager::AlertmanagerService;
use api::context::{Context, RuleServices};
use base::{Clock, Result};
use futures_util::future::BoxFuture;
use model::Tenant;
use std::future::ready;
use std::sync::Arc;
use tenant_state::{Erasure, Holder, Holders, StateKind};

/// Registers the services in `context` that keep alerts, so that deletions reach them.
pub fn add(holders: &mut Holders, context: &Context) {
    let services = context.services();
    if let Some(rules) = services.rules.clone() {
        let alertmanager = services.alertmanager.clone();
        let clock = context.clock().clone();
        holders.add(StateKind::RuleAlerts, Arc::new(RuleAlerts { rules, alertmanager, clock }));
    }
    if let Some(service) = services.alertmanager.clone() {
        holders.add(StateKind::Alerts, Arc::new(Alerts(service)));
    }
}

/// The alerts in the ruler, and those that wait to be sent to external Alertmanagers.
struct RuleAlerts {
    rules: RuleServices,
    alertmanager: Option<Arc<AlertmanagerService>>,
    clock: Clock,
}

impl Holder for RuleAlerts {
    fn erase<'a>(&'a self, erasure: &'a Erasure) -> BoxFuture<'a, Result<()>> {
        if let Some(notifier) = &self.rules.notifier {
            notifier.erase(erasure, self.clock.now_ns());
        }
        self.rules.ruler.erase(erasure);
        Box::pin(ready(Ok(())))
    }

    fn forget_tenant<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            self.rules.ruler.forget_tenant(tenant).await;
            if let Some(notifier) = &self.rules.notifier {
                notifier.forget_tenant(tenant);
            }
            // The holders run concurrently, so the last evaluation may have sent alerts after the Alertmanager's own holder
            // removed the tenant.
            if let Some(alertmanager) = &self.alertmanager {
                alertmanager.forget_tenant(tenant);
            }
        })
    }
}

/// The alerts and notifications in the built-in Alertmanager.
struct Alerts(Arc<AlertmanagerService>);

impl Holder for Alerts {
    fn erase<'a>(&'a self, erasure: &'a Erasure) -> BoxFuture<'a, Result<()>> {
        self.0.erase(erasure);
        Box::pin(ready(Ok(())))
    }

    fn forget_tenant<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, ()> {
        self.0.forget_tenant(tenant);
        Box::pin(ready(()))
    }
}
