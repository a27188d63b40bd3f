//! Alerts that wait for an Alertmanager. A newer message about an alert replaces the older one.

use crate::alert::AlertMessage;
use crate::expand::annotation_bytes;
use model::{Labels, Tenant};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Memory limit for the alerts in one queue. The queues of all Alertmanagers share the same alerts in memory.
const QUEUE_BYTES_MAX: usize = 64 << 20;

/// Size after which a batch ends.
const BATCH_BYTES_MAX: usize = 2 << 20;

/// Memory of an alert besides its texts.
const ALERT_BYTES: usize = 300;

/// Message about an alert of a tenant.
#[derive(Clone, Debug, PartialEq)]
pub struct QueuedAlert {
    /// Owner of the rule.
    pub tenant: Tenant,
    pub message: AlertMessage,
}

impl QueuedAlert {
    fn bytes(&self) -> usize {
        let AlertMessage { texts, generator_url, .. } = &self.message;
        ALERT_BYTES + texts.labels.bytes().len() + annotation_bytes(&texts.annotations) + generator_url.len()
    }
}

/// A queue that is bounded in count and size. When it is full, the oldest alert of the tenant with the
/// largest share is dropped.
#[derive(Debug)]
pub struct AlertQueue {
    capacity: usize,
    /// The sequence number for the next alert.
    next: u64,
    len: usize,
    bytes: usize,
    /// Tenants with at least one alert.
    /// Its kind is [`tenant_state::StateKind::RuleAlerts`].
    tenants: BTreeMap<Tenant, TenantQueue>,
}

#[derive(Debug, Default)]
struct TenantQueue {
    /// Alerts by their numbers, oldest first.
    alerts: BTreeMap<u64, Arc<QueuedAlert>>,
    /// Number of each alert by its labels.
    numbers: BTreeMap<Labels, u64>,
    bytes: usize,
}

impl AlertQueue {
    pub fn new(capacity: usize) -> Self {
        Self { capacity, next: 0, len: 0, bytes: 0, tenants: BTreeMap::new() }
    }

    /// Adds an alert at the end, or at the place of an older message about it. Returns the number of alerts that were dropped
    /// because the queue is full.
    pub fn push(&mut self, alert: Arc<QueuedAlert>) -> usize {
        let queue = self.tenants.entry(alert.tenant.clone()).or_default();
        let bytes = alert.bytes();
        let number = *queue.numbers.entry(alert.message.texts.labels.clone()).or_insert(self.next);
        let replaced = queue.alerts.insert(number, alert);
        let replaced_bytes = replaced.as_ref().map_or(0, |old| old.bytes());
        queue.bytes = queue.bytes + bytes - replaced_bytes;
        self.bytes = self.bytes + bytes - replaced_bytes;
        self.len += usize::from(replaced.is_none());
        self.next += 1;
        let len = self.len;
        while self.len > self.capacity || self.bytes > QUEUE_BYTES_MAX {
            let has_too_many = self.len > self.capacity;
            let part = |queue: &TenantQueue| if has_too_many { queue.alerts.len() } else { queue.bytes };
            let largest = self.tenants.iter().max_by_key(|(_, queue)| part(queue));
            let Some(tenant) = largest.map(|(tenant, _)| tenant.clone()) else { break };
            self.pop(&tenant);
        }
        len - self.len
    }

    /// Takes the oldest alert of `tenant`.
    fn pop(&mut self, tenant: &Tenant) -> Option<Arc<QueuedAlert>> {
        let queue = self.tenants.get_mut(tenant)?;
        let (_, alert) = queue.alerts.pop_first()?;
        queue.numbers.remove(&alert.message.texts.labels);
        queue.bytes -= alert.bytes();
        (self.len, self.bytes) = (self.len - 1, self.bytes - alert.bytes());
        if queue.alerts.is_empty() {
            self.tenants.remove(tenant);
        }
        Some(alert)
    }

    pub fn remove_tenant(&mut self, tenant: &Tenant) {
        while self.pop(tenant).is_some() {}
    }

    /// Takes a batch of up to `count` alerts, oldest first, from the tenant that has the oldest alert.
    pub fn take(&mut self, count: usize) -> Vec<Arc<QueuedAlert>> {
        let oldest = self.tenants.iter().min_by_key(|(_, queue)| queue.alerts.keys().next());
        let Some(tenant) = oldest.map(|(tenant, _)| tenant.clone()) else { return Vec::new() };
        let mut taken = Vec::new();
        let bytes = self.bytes;
        while taken.len() < count
            && bytes - self.bytes < BATCH_BYTES_MAX
            && let Some(alert) = self.pop(&tenant)
        {
            taken.push(alert);
        }
        taken
    }

    /// Requeues alerts that could not be sent, unless a newer message for the alert is queued. Returns the
    /// number of dropped alerts.
    pub fn put_back(&mut self, alerts: Vec<Arc<QueuedAlert>>) -> usize {
        let mut dropped = 0;
        for alert in alerts {
            let queue = self.tenants.get(&alert.tenant);
            if !queue.is_some_and(|queue| queue.numbers.contains_key(&alert.message.texts.labels)) {
                dropped += self.push(alert);
            }
        }
        dropped
    }

    pub fn len(&self) -> usize {
        self.len
    }
}

#[cfg(test)]
mod tests;
