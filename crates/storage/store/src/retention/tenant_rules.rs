//! Retention rules of all tenants, from their current limits.

use crate::retention_rules::{RetentionRules, SelectorParser};
use limits::{Limits, TenantLimits};
use model::{Signal, Tenant};
use std::sync::Arc;

/// Rules of several tenants, read one after the other. Most tenants share their limits, so the rules are
/// parsed again only when the limits differ from the previous tenant's.
pub struct RulesByTenant<'l> {
    limits: &'l TenantLimits,
    signal: Signal,
    parse_selector: SelectorParser,
    last_tenant: Option<Tenant>,
    last: Option<(Arc<Limits>, Option<Arc<RetentionRules>>)>,
}

impl<'l> RulesByTenant<'l> {
    /// Reads the rules for `signal` in `limits`.
    pub fn new(limits: &'l TenantLimits, signal: Signal, parse_selector: SelectorParser) -> Self {
        Self { limits, signal, parse_selector, last_tenant: None, last: None }
    }

    /// Rules of `tenant`. `None` if they are invalid; nothing may be deleted then.
    pub fn get(&mut self, tenant: &Tenant) -> Option<Arc<RetentionRules>> {
        if self.last_tenant.replace(tenant.clone()).as_ref() == Some(tenant) {
            return self.last.as_ref()?.1.clone();
        }
        let limits = (self.limits)(tenant);
        if let Some((_, rules)) = self.last.as_ref().filter(|(last, _)| Arc::ptr_eq(last, &limits)) {
            return rules.clone();
        }
        let signal = self.signal;
        let default = limits.retention(signal);
        let streams = limits.stream_retention(signal);
        let rules = match RetentionRules::new(default, &streams, |text| (self.parse_selector)(signal, text)) {
            Ok(rules) => Some(Arc::new(rules)),
            Err(error) => {
                tracing::error!(
                    %tenant, %error,
                    "invalid retention_stream; no data of this tenant is deleted"
                );
                None
            }
        };
        self.last = Some((limits, rules.clone()));
        rules
    }
}
