//! Alerts that wait for an Alertmanager. A newer message about an alert replaces the older one.

use crate::alert::AlertMessage;
use model::{Labels, Tenant};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Message about an alert of a tenant.
#[derive(Clone, Debug, PartialEq)]
pub struct QueuedAlert {
    /// Owner of the rule.
    pub tenant: Tenant,
    pub message: AlertMessage,
}

/// Queue with a limited number of alerts.
#[derive(Debug)]
pub struct AlertQueue {
    capacity: usize,
    /// Number of the next alert.
    next: u64,
    /// Alerts by their numbers, oldest first.
    alerts: BTreeMap<u64, Arc<QueuedAlert>>,
    /// Number of each alert by tenant and labels.
    numbers: BTreeMap<(Tenant, Labels), u64>,
}

impl AlertQueue {
    /// Creates a queue for `capacity` alerts.
    pub fn new(capacity: usize) -> Self {
        Self { capacity, next: 0, alerts: BTreeMap::new(), numbers: BTreeMap::new() }
    }

    /// Adds an alert at the end, or at the place of an older message about it. Returns whether another one was dropped
    /// because the queue is full.
    pub fn push(&mut self, alert: Arc<QueuedAlert>) -> bool {
        let key = (alert.tenant.clone(), alert.message.texts.labels.clone());
        if let Some(number) = self.numbers.get(&key) {
            self.alerts.insert(*number, alert);
            return false;
        }
        let is_full = self.alerts.len() >= self.capacity;
        if is_full && let Some((_, oldest)) = self.alerts.pop_first() {
            self.numbers.remove(&(oldest.tenant.clone(), oldest.message.texts.labels.clone()));
        }
        self.alerts.insert(self.next, alert);
        self.numbers.insert(key, self.next);
        self.next += 1;
        is_full
    }

    /// Takes up to `count` of the oldest alerts, all of one tenant.
    pub fn take(&mut self, count: usize) -> Vec<Arc<QueuedAlert>> {
        let Some(tenant) = self.alerts.first_key_value().map(|(_, alert)| alert.tenant.clone()) else {
            return Vec::new();
        };
        let of_tenant = self.alerts.iter().filter(|(_, alert)| alert.tenant == tenant).take(count);
        let numbers: Vec<u64> = of_tenant.map(|(number, _)| *number).collect();
        let taken = numbers.iter().filter_map(|number| self.alerts.remove(number));
        let taken: Vec<_> = taken.collect();
        for alert in &taken {
            self.numbers.remove(&(tenant.clone(), alert.message.texts.labels.clone()));
        }
        taken
    }

    /// Puts alerts back that could not be sent, except those with a newer message.
    pub fn put_back(&mut self, alerts: Vec<Arc<QueuedAlert>>) {
        for alert in alerts {
            let key = (alert.tenant.clone(), alert.message.texts.labels.clone());
            if !self.numbers.contains_key(&key) {
                self.push(alert);
            }
        }
    }

    /// Number of alerts.
    pub fn len(&self) -> usize {
        self.alerts.len()
    }
}

#[cfg(test)]
mod tests;
