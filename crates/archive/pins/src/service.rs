//! Creates and removes pins within the limits of their tenant.

use crate::pin::Pin;
use crate::size::{self, MEMORY_BYTES_MAX, Stores};
use crate::store::{PinEdit, PinStore, memory_bytes};
use base::metrics::{Metric, Registry};
use base::unit::MS_NS;
use base::{ByteBudget, Clock, Error, ErrorKind, Result};
use label_access::Policy;
use model::{BoxFuture, Tenant};
use quota::{Limit, ObjectKind, Quotas, limit};
use std::sync::Arc;

static PINNED_BYTES: Metric = Metric::gauge(
    "trefoil_pinned_bytes",
    "Estimated uncompressed size of pinned data in bytes. Only the node that compacts logs reports it.",
    &["tenant", "source"],
);

/// How long after the end of a range its data has usually arrived.
const ARRIVAL_MS: i64 = 60_000;

/// The pins of all tenants.
pub struct PinService {
    pub store: Arc<PinStore>,
    pub stores: Stores,
    /// Memory for measuring pins.
    pub query_memory: ByteBudget,
    pub quotas: Quotas,
    pub clock: Clock,
    pub registry: Registry,
}

impl PinService {
    pub(crate) fn now_ms(&self) -> i64 {
        self.clock.now_ns() / MS_NS
    }

    /// The confirmed current time, which decides when expired pins are removed. Retention then deletes their data.
    pub(crate) fn confirmed_ms(&self) -> i64 {
        self.clock.confirmed_ns() / MS_NS
    }

    /// Returns the pins that have not expired, newest first.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`], [`ErrorKind::Corrupt`].
    pub fn list<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, Result<Vec<Arc<Pin>>>> {
        Box::pin(async move {
            let pins = self.store.read(tenant).await?;
            let now_ms = self.now_ms();
            Ok(pins.into_iter().rev().filter(|pin| pin.expires_ms > now_ms).collect())
        })
    }

    /// Measures a user's pin, and stores it unless this is a dry run. Its range is capped at the current time, because the size of future
    /// data is unknown. A retry replaces the pin from the earlier attempt.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`], [`ErrorKind::Limit`], and errors of the stores and the bucket.
    pub fn add<'a>(
        &'a self,
        tenant: &'a Tenant,
        mut pin: Pin,
        is_dry_run: bool,
    ) -> BoxFuture<'a, Result<Pin>> {
        Box::pin(async move {
            let now_ms = self.now_ms();
            (pin.created_ms, pin.end_ms) = (now_ms, pin.end_ms.min(now_ms));
            pin.complete(&self.quotas.limits(tenant), now_ms)?;
            self.select_services(tenant, &mut pin).await?;
            self.measure(tenant, &mut pin).await?;
            if is_dry_run {
                self.check_room(tenant, &self.list(tenant).await?, &pin, true)?;
                return Ok(pin);
            }
            // Receives the id under which the pin is stored. For a retry, that is the id of the earlier pin.
            let id = parking_lot::Mutex::new(String::new());
            let put = |pins: &[Arc<Pin>]| {
                let earlier = pins.iter().map(|stored| &**stored).find(|stored| pin.retries(stored));
                let pin = Pin { id: earlier.unwrap_or(&pin).id.clone(), ..pin.clone() };
                id.lock().clone_from(&pin.id);
                self.plan_put(tenant, pins, earlier, &pin)
            };
            self.store.change(tenant, self.confirmed_ms(), &put).await?;
            Ok(Pin { id: id.into_inner(), ..pin })
        })
    }

    /// Removes the pin `id` for a caller with `policy`, and returns it.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`], also for a pin that the caller may not access, and errors of the bucket.
    pub fn remove<'a>(
        &'a self,
        tenant: &'a Tenant,
        id: &'a str,
        policy: &'a Policy,
    ) -> BoxFuture<'a, Result<Arc<Pin>>> {
        Box::pin(async move {
            let found = self
                .list(tenant)
                .await?
                .into_iter()
                .find(|pin| pin.id == id && policy.may_access(&pin.policy));
            let found =
                found.ok_or_else(|| Error::new(ErrorKind::Missing, "there is no pin with this id"))?;
            let remove = |pins: &[Arc<Pin>]| {
                Ok(pins
                    .iter()
                    .filter(|pin| pin.id == id)
                    .map(|pin| PinEdit::Remove(pin.id.clone()))
                    .collect())
            };
            self.store.change(tenant, self.confirmed_ms(), &remove).await?;
            Ok(found)
        })
    }

    pub(crate) async fn measure(&self, tenant: &Tenant, pin: &mut Pin) -> Result<()> {
        pin.measured_ms = self.now_ms();
        size::measure(&self.stores, &self.query_memory, tenant, pin).await
    }

    /// Stores `pin` as a new one, or in place of `previous`.
    pub(crate) async fn put(&self, tenant: &Tenant, previous: Option<&Pin>, pin: &Pin) -> Result<()> {
        self.store
            .change(tenant, self.confirmed_ms(), &|pins| self.plan_put(tenant, pins, previous, pin))
            .await
    }

    /// Returns the edits that store `pin`, given the currently stored `pins`. Fails if the stored version is
    /// no longer `previous`, or if a new or larger pin exceeds a limit.
    fn plan_put(
        &self,
        tenant: &Tenant,
        pins: &[Arc<Pin>],
        previous: Option<&Pin>,
        pin: &Pin,
    ) -> Result<Vec<PinEdit>> {
        let stored = pins.iter().find(|stored| stored.id == pin.id).map(|stored| &**stored);
        // A write that seemed to fail may have been stored.
        if stored == Some(pin) {
            return Ok(Vec::new());
        }
        if stored != previous {
            return Err(Error::new(ErrorKind::Conflict, "the pin was changed at the same time"));
        }
        if previous.is_none_or(|previous| pin.bytes > previous.bytes || pin.subjects != previous.subjects) {
            self.check_room(tenant, pins, pin, false)?;
            let growth_bytes = memory_bytes(pin).saturating_sub(previous.map_or(0, memory_bytes));
            self.quotas.charge(tenant, ObjectKind::Pin).resize(growth_bytes)?;
        }
        Ok(vec![PinEdit::Set(Arc::new(pin.clone()))])
    }

    /// Checks that `pin` fits beside `pins`. Alerts get half of each limit, so that they cannot keep people from pinning.
    pub(crate) fn check_room(
        &self,
        tenant: &Tenant,
        pins: &[Arc<Pin>],
        pin: &Pin,
        is_dry_run: bool,
    ) -> Result<()> {
        let limits = self.quotas.limits(tenant);
        let all =
            Vec::from_iter(pins.iter().map(|other| &**other).filter(|other| other.id != pin.id).chain([pin]));
        let check = |limit: Limit, unit: &str, amount: fn(&Pin) -> u64| {
            let others = || all.iter().copied();
            let of_alerts: u64 = others().filter(|other| other.is_of_alert()).map(amount).sum();
            // `share` names the pins whose limit is exceeded, and `room` is that limit.
            let (share, room) = if !limit.allows(others().map(amount).sum()) {
                ("all pins", limit.value)
            } else if pin.is_of_alert() && !limit.allows(of_alerts.saturating_mul(2)) {
                ("the pins of alerts", limit.value / 2)
            } else {
                return Ok(());
            };
            if !is_dry_run {
                self.quotas.count_refusal(tenant, ObjectKind::Pin, limit.setting);
            }
            let raise = if limit.setting == Limit::FIXED {
                String::new()
            } else {
                format!(", or raise {}", limit.setting)
            };
            // The used amount is left out, because it includes the pins of other teams.
            Err(Error::limit(format!(
                "this pin would add {} to the {unit} of {share}, which would exceed the limit of {room}; pin less or remove pins{raise}",
                amount(pin)
            )))
        };
        check(limit!(limits.max_pinned_size_bytes, bytes), "bytes", |pin| pin.bytes)?;
        check(limit!(limits.max_pins_count), "number", |_| 1)?;
        check(Limit::fixed(MEMORY_BYTES_MAX), "bytes of memory for the selectors", |pin| pin.memory_bytes)
    }

    /// Deletes expired pins, measures the pins whose range has ended, and updates the metrics.
    ///
    /// One process of a cluster should be active; the others only reset their metrics. `reported` keeps,
    /// between calls, the tenants whose metrics this process has set.
    pub fn maintain<'a>(&'a self, is_active: bool, reported: &'a mut Vec<Tenant>) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            if !is_active {
                return reported.drain(..).for_each(|tenant| self.report(&tenant, &[]));
            }
            let versions = match self.store.versions().await {
                Ok(versions) => versions,
                Err(error) => return tracing::warn!(%error, "cannot list the pins; will try again"),
            };
            *reported = versions.keys().cloned().collect();
            for (tenant, version) in &versions {
                if let Err(error) = self.maintain_tenant(tenant, *version).await {
                    tracing::warn!(%tenant, %error, "cannot update the pins; will try again");
                }
            }
        })
    }

    /// Maintains the pins of one tenant. Sends no request unless a pin has changed, has expired or must be
    /// measured.
    async fn maintain_tenant(&self, tenant: &Tenant, version: u64) -> Result<()> {
        let now_ms = self.now_ms();
        let confirmed_ms = self.confirmed_ms();
        let (_, mut pins) = self.store.read_listed(tenant, version).await?;
        if pins.iter().any(|pin| pin.expires_ms <= confirmed_ms) {
            // Every change removes the expired pins, even a change without edits.
            self.store.change(tenant, confirmed_ms, &|_| Ok(Vec::new())).await?;
            pins.retain(|pin| pin.expires_ms > confirmed_ms);
        }
        let mut result = Ok(());
        for pin in &mut pins {
            if pin.measured_ms < pin.end_ms && pin.end_ms < now_ms - ARRIVAL_MS {
                result = self
                    .measure_again(tenant, pin)
                    .await
                    .map(|measured| *pin = Arc::new(measured))
                    .and(result);
            }
        }
        self.report(tenant, &pins);
        result
    }

    /// Measures an alert's pin again to include the minutes after the alert. If the pin no longer fits the limits, its range is cut at the
    /// previous measurement.
    async fn measure_again(&self, tenant: &Tenant, previous: &Pin) -> Result<Pin> {
        let mut pin = previous.clone();
        self.measure(tenant, &mut pin).await?;
        match self.put(tenant, Some(previous), &pin).await {
            Err(error) if error.kind() == ErrorKind::Limit => {
                tracing::warn!(%tenant, alert = pin.alert, %error, "the minutes after an alert are not pinned");
                let pin = Pin { end_ms: previous.measured_ms, truncated: true, ..previous.clone() };
                self.put(tenant, Some(previous), &pin).await.map(|()| pin)
            }
            stored => stored.map(|()| pin),
        }
    }

    fn report(&self, tenant: &Tenant, pins: &[Arc<Pin>]) {
        for (source, is_of_alert) in [("alert", true), ("user", false)] {
            let bytes: u64 =
                pins.iter().filter(|pin| pin.is_of_alert() == is_of_alert).map(|pin| pin.bytes).sum();
            self.registry.gauge(&PINNED_BYTES, &[tenant.as_str(), source]).set(bytes as f64);
        }
    }
}
