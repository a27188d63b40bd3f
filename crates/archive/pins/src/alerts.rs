//! Pins the data from the minutes around the time at which an alert starts firing.
//!
//! `PinningSink` sees each alert message on its way to the next sink. `link_and_pin` derives pins from the
//! messages, and the sink queues those that it has not handled yet. A background task stores them with
//! `add_for_alert`.

use crate::alert_links::{add_absolute_link, pin_of, rule_link};
use crate::pin::Pin;
use crate::service::PinService;
use base::unit::{DAY_NS, HOUR_NS, MS_NS};
use base::{Error, ErrorKind, Result};
use model::Tenant;
use parking_lot::Mutex;
use quota::{Limit, ObjectKind};
use rules::alert::AlertMessage;
use rules::evaluator::{AlertSink, GroupState};
use rules::expression::Ambiguous;
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use tokio::sync::mpsc;

/// How long an alert's repeated messages keep retrying to pin its data.
const RETRY_NS: i64 = HOUR_NS;

/// Maximum number of pins of one rule for the same services in a day.
const DAILY_PINS_MAX: usize = 4;

const QUEUE_LENGTH: usize = 1024;

/// Maximum number of pins that are remembered as handled. Handling a forgotten pin again costs one read of
/// the stored pins.
const HANDLED_MAX: usize = 16_384;

/// Passes alerts on to another sink, and pins the data of new ones in the background.
pub struct PinningSink {
    service: Arc<PinService>,
    ambiguous: Ambiguous,
    queue: mpsc::Sender<(Tenant, Pin)>,
    /// Fingerprints of the pins that are queued, stored or rejected.
    handled: Arc<Mutex<HashSet<(Tenant, u64)>>>,
    next: Arc<dyn AlertSink>,
}

impl PinningSink {
    /// Starts the task that stores the pins.
    pub fn start(service: Arc<PinService>, ambiguous: Ambiguous, next: Arc<dyn AlertSink>) -> Self {
        let (queue, waiting) = mpsc::channel(QUEUE_LENGTH);
        let sink = Self { service: service.clone(), ambiguous, queue, handled: Arc::default(), next };
        let waiting = Arc::new(tokio::sync::Mutex::new(waiting));
        let handled = sink.handled.clone();
        base::task::spawn_restarting("alert_pins", move || {
            let service = service.clone();
            let waiting = waiting.clone();
            let handled = handled.clone();
            async move {
                let mut waiting = waiting.lock().await;
                while let Some((tenant, pin)) = waiting.recv().await {
                    let Err(error) = add_for_alert(&service, &tenant, pin.clone()).await else { continue };
                    let will_retry = !matches!(error.kind(), ErrorKind::Limit | ErrorKind::Invalid);
                    tracing::warn!(%tenant, alert = pin.alert, %error, will_retry, "cannot pin the data of an alert");
                    if will_retry {
                        handled.lock().remove(&(tenant, pin.fingerprint()));
                    }
                }
            }
        });
        sink
    }

    fn enqueue(&self, tenant: &Tenant, pin: Pin) {
        let key = (tenant.clone(), pin.fingerprint());
        let mut handled = self.handled.lock();
        if handled.len() >= HANDLED_MAX {
            handled.clear();
        }
        if handled.insert(key.clone()) && self.queue.try_send((tenant.clone(), pin)).is_err() {
            handled.remove(&key);
            self.service.quotas.count_refusal(tenant, ObjectKind::Pin, Limit::FIXED);
        }
    }
}

impl AlertSink for PinningSink {
    fn recall<'a>(
        &'a self,
        group: &'a rules::GroupKey,
        names: Vec<String>,
    ) -> model::BoxFuture<'a, (GroupState, bool)> {
        self.next.recall(group, names)
    }

    fn send(&self, tenant: &Tenant, mut messages: Vec<AlertMessage>, state: Option<GroupState>) {
        let limits = self.service.quotas.limits(tenant);
        let window_ms = limits.alert_pin_window.ns() / MS_NS;
        if limits.max_pinned_size_bytes.0 > 0 && window_ms > 0 {
            for pin in link_and_pin(&mut messages, self.ambiguous, window_ms, self.service.clock.now_ns()) {
                self.enqueue(tenant, pin);
            }
        }
        self.next.send(tenant, messages, state);
    }
}

/// Adds absolute links to `messages`, and returns the pins for the alerts that began less than `RETRY_NS`
/// ago. Alerts of one rule that began together share one pin.
pub fn link_and_pin(
    messages: &mut [AlertMessage],
    ambiguous: Ambiguous,
    window_ms: i64,
    now_ns: i64,
) -> Vec<Pin> {
    let mut pins = Vec::new();
    for of_rule in
        messages.chunk_by_mut(|a, b| a.generator_url == b.generator_url && a.provenance == b.provenance)
    {
        let Some(link) = rule_link(&of_rule[0].generator_url, ambiguous) else { continue };
        let mut by_start = BTreeMap::new();
        for alert in of_rule {
            add_absolute_link(alert, &link, window_ms);
            if now_ns.saturating_sub(alert.starts_ns) < RETRY_NS && !alert.is_outdated() {
                let pin = pin_of(alert, &link, window_ms);
                let empty = || Pin { subjects: Default::default(), ..pin.clone() };
                let merged = by_start.entry((pin.created_ms, pin.alert.clone())).or_insert_with(empty);
                merge(merged, pin);
            }
        }
        pins.extend(by_start.into_values());
    }
    pins
}

/// Extends `pin` to cover the range and subjects of `other`. Marks it as truncated if not all subjects fit.
fn merge(pin: &mut Pin, other: Pin) {
    (pin.start_ms, pin.end_ms) = (pin.start_ms.min(other.start_ms), pin.end_ms.max(other.end_ms));
    pin.truncated |= !pin.subjects.merge(other.subjects) || other.truncated;
}

/// Stores `pin`. If another alert from the same rule began less than a window apart, `pin` is merged into
/// that alert's pin instead. A repetition changes nothing, so another ruler can take over at any time.
pub async fn add_for_alert(service: &PinService, tenant: &Tenant, mut pin: Pin) -> Result<()> {
    let selectors = service.select_services(tenant, &mut pin).await?;
    let pins = service.list(tenant).await?;
    let limits = service.quotas.limits(tenant);
    let of_rule = Vec::from_iter(
        pins.iter()
            .map(|other| &**other)
            .filter(|other| other.alert == pin.alert && other.policy == pin.policy),
    );
    let is_within = |other: &Pin, ns: i64| (pin.created_ms - other.created_ms).abs() < ns / MS_NS;
    let previous = of_rule.iter().copied().rfind(|other| is_within(other, limits.alert_pin_window.ns()));
    if let Some(previous) = previous {
        let added = std::mem::replace(&mut pin, previous.clone());
        merge(&mut pin, added);
        // Move the expiry too, because a pin's age counts from the start of its range.
        pin.expires_ms -= previous.start_ms - pin.start_ms;
        if pin == *previous {
            return Ok(());
        }
    } else {
        // An earlier pin counts towards the daily limit if it is less than a day apart and covers all
        // services and queries of this one.
        let repeats = |other: &Pin| {
            is_within(other, DAY_NS)
                && pin.subjects.services.is_subset(&other.subjects.services)
                && selectors.queries().all(|query| other.subjects.queries().any(|known| known == query))
        };
        if of_rule.iter().filter(|other| repeats(other)).count() >= DAILY_PINS_MAX {
            service.quotas.count_refusal(tenant, ObjectKind::Pin, Limit::FIXED);
            return Err(Error::limit(format!(
                "the rule has reached the limit of {DAILY_PINS_MAX} pins a day for these services; give it keep_firing_for if it flaps"
            )));
        }
        pin.complete(&limits, service.now_ms())?;
        // Check the limits first, so that an alert storm triggers no measurements once the pins are at their limit.
        service.check_room(tenant, &pins, &pin, false)?;
    }
    service.measure(tenant, &mut pin).await?;
    service.put(tenant, previous, &pin).await?;
    tracing::info!(%tenant, alert = pin.alert, id = pin.id, bytes = pin.bytes, truncated = pin.truncated, "pinned the data of an alert");
    Ok(())
}
