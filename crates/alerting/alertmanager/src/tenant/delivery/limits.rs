//! Limits on the notifications of a tenant: their rate, the memory of those that wait or are being sent, and the firewall.
//!
//! This memory is not charged to the tenant's objects, because a tenant whose alerts fill its share must still be notified.

use super::window::{Place, Window};
use crate::notification_log::NotificationKey;
use crate::receiver::Clients;
use base::unit::SECOND_NS;
use base::{Error, ErrorKind, Result, TokenBucket};
use limits::Limits;
use network::Firewall;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{Arc, Weak};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit};

/// Memory limits, per tenant and per receiver, for groups that wait to be notified or retried. The second
/// limit keeps a receiver that is down from starving the others.
const WAITING_BYTES_MAX: usize = 64 << 20;
const RECEIVER_WAITING_BYTES_MAX: usize = 32 << 20;

/// Memory that each receiver may use for small groups, even when the limits above are reached.
const RECEIVER_WAITING_BYTES_MIN: usize = 64 << 10;

/// Memory limit, in KiB, for the notifications that a tenant formats and sends at once. Each counts as at
/// least 1 MiB until it is formatted.
const SENDING_KIB_MAX: u32 = 64 << 10;

/// Memory of a connection that waits for its answer.
const CONNECTION_KIB: usize = 96;

/// Memory in KiB for formatting and sending the large notifications of all tenants. Small notifications do not use it, so they
/// never wait for the slow receivers of another tenant.
static LARGE_SENDING_KIB: Semaphore = Semaphore::const_new(128 << 10);
const LARGE_KIB_MIN: u32 = 2 << 10;

/// Number of integrations that may each send one small notification beyond [`SENDING_KIB_MAX`], so that
/// hanging integrations do not delay the others.
const FIRST_SENDINGS_MAX: usize = 64;

/// State of the notifications of a tenant.
pub(in crate::tenant) struct DeliveryState {
    clients: Mutex<Arc<Clients>>,
    /// By kind of integration.
    rates: Mutex<HashMap<String, TokenBucket>>,
    waiting: Mutex<Waiting>,
    sending_kib: Semaphore,
    first_sendings: Semaphore,
    /// By receiver and integration.
    windows: WeakMap<(String, String), Window>,
    /// Lets one notification at a time queue for a slot, keyed by the address of a window and by topic.
    gates: WeakMap<(usize, u64), Semaphore>,
    /// Serialises the notifications of one group to one integration.
    orders: WeakMap<NotificationKey, Semaphore>,
}

#[derive(Default)]
struct Waiting {
    bytes: usize,
    by_receiver: HashMap<String, usize>,
    /// When it was last logged that a group got no memory for retries.
    reported_ns: Option<i64>,
}

/// Memory that is reserved for a waiting group. Dropping it releases the bytes.
pub(super) struct Room<'a> {
    state: &'a DeliveryState,
    receiver: &'a str,
    bytes: usize,
}

/// The permission to format and send one notification.
pub(super) struct Slot<'a> {
    pub place: Place,
    of_tenant: Mutex<Option<SemaphorePermit<'a>>>,
    _other_memory: [Option<SemaphorePermit<'a>>; 2],
}

impl Default for DeliveryState {
    fn default() -> Self {
        Self {
            clients: Mutex::default(),
            rates: Mutex::default(),
            waiting: Mutex::default(),
            sending_kib: Semaphore::new(SENDING_KIB_MAX as usize),
            first_sendings: Semaphore::new(FIRST_SENDINGS_MAX),
            windows: Mutex::default(),
            gates: Mutex::default(),
            orders: Mutex::default(),
        }
    }
}

impl DeliveryState {
    /// Returns clients that apply the firewall in `limits`. If the firewall has changed, open connections are
    /// not reused.
    pub(super) fn clients(&self, limits: &Limits) -> Arc<Clients> {
        let firewall = Firewall::of_receivers(limits);
        let mut clients = self.clients.lock();
        if clients.firewall != firewall {
            *clients = Arc::new(Clients::behind(firewall));
        }
        clients.clone()
    }

    /// Counts an attempt of an integration of `kind` against its rate limit. As in Mimir, the burst size is
    /// one second's worth of attempts.
    pub(super) fn take_rate(&self, limits: &Limits, kind: &str, now_ns: i64) -> Result<()> {
        let (setting, per_second) =
            match limits.alertmanager_notification_rate_limit_per_integration.get(kind) {
                Some(rate) => ("alertmanager_notification_rate_limit_per_integration", *rate),
                None => ("alertmanager_notification_rate_limit", limits.alertmanager_notification_rate_limit),
            };
        let take = || {
            let burst = per_second.floor().max(1.0);
            let mut rates = self.rates.lock();
            let bucket = rates.entry(kind.to_owned()).or_insert(TokenBucket::full(burst, now_ns));
            bucket.fill(per_second, burst, now_ns);
            bucket.try_take(1.0)
        };
        // A rate of 0 means no limit, and a negative rate rejects everything.
        if per_second == 0.0 || (per_second > 0.0 && take()) {
            return Ok(());
        }
        let text = format!(
            "too many notifications by {kind}: the limit is {} in a second; group more alerts together, or raise {setting} for this tenant",
            per_second.max(0.0)
        );
        Err(Error::new(ErrorKind::Rate, text))
    }

    /// Reserves `bytes` for a waiting group of `receiver`. A group of any size is admitted as long as the
    /// limits have not been reached.
    pub(super) fn admit<'a>(&'a self, receiver: &'a str, bytes: usize) -> Result<Room<'a>> {
        let mut waiting = self.waiting.lock();
        let own = waiting.by_receiver.get(receiver).copied().unwrap_or(0);
        let fits = own < RECEIVER_WAITING_BYTES_MAX && waiting.bytes < WAITING_BYTES_MAX;
        if !fits && own + bytes > RECEIVER_WAITING_BYTES_MIN {
            return Err(Error::busy(format!(
                "notifications of {} bytes are waiting, {own} of them for this receiver, but the limits are {WAITING_BYTES_MAX} and \
                 {RECEIVER_WAITING_BYTES_MAX}; further groups get one attempt in each interval; group more alerts together",
                waiting.bytes
            )));
        }
        waiting.bytes += bytes;
        *waiting.by_receiver.entry(receiver.to_owned()).or_default() += receivers_share(bytes);
        Ok(Room { state: self, receiver, bytes })
    }

    /// Whether to log that a group got no memory for retries. Returns true at most once per second.
    pub(in crate::tenant) fn should_report(&self, now_ns: i64) -> bool {
        let reported_ns = &mut self.waiting.lock().reported_ns;
        let is_due = reported_ns.is_none_or(|reported_ns| now_ns - reported_ns >= SECOND_NS);
        if is_due {
            *reported_ns = Some(now_ns);
        }
        is_due
    }

    /// The concurrency window of `integration` of `receiver`.
    pub(super) fn window(&self, receiver: &str, integration: &str) -> Arc<Window> {
        shared(&self.windows, (receiver.to_owned(), integration.to_owned()), Window::default)
    }

    /// Waits until the integration with `window` may send a notification about `topic` that takes `bytes`. Only one notification
    /// of each topic is in the queue at a time, so the topics take turns, and a storm delays no other alert.
    pub(super) async fn slot(&self, window: Arc<Window>, topic: u64, bytes: usize) -> Slot<'_> {
        let gate = shared(&self.gates, (Arc::as_ptr(&window).addr(), topic), || Semaphore::new(1));
        let _gate = gate.acquire().await;
        let place = window.enter().await;
        let kib = u32::try_from(bytes >> 10).unwrap_or(u32::MAX).min(SENDING_KIB_MAX);
        let is_small = kib < LARGE_KIB_MIN;
        // A small notification that is alone in its window takes a `first_sendings` permit if one is free.
        // Any other waits for the tenant's memory, and a large one also for the memory that all tenants
        // share.
        let reserved = (place.is_alone && is_small).then(|| self.first_sendings.try_acquire().ok()).flatten();
        let of_tenant = if reserved.is_none() { self.sending_kib.acquire_many(kib).await.ok() } else { None };
        let of_all = if is_small { None } else { LARGE_SENDING_KIB.acquire_many(kib).await.ok() };
        Slot { place, of_tenant: Mutex::new(of_tenant), _other_memory: [reserved, of_all] }
    }

    /// Waits until earlier notifications of the same group to the same integration have ended.
    pub(super) async fn in_order(&self, key: &NotificationKey) -> Option<OwnedSemaphorePermit> {
        shared(&self.orders, key.clone(), || Semaphore::new(1)).acquire_owned().await.ok()
    }
}

impl Slot<'_> {
    /// Releases the memory that was reserved for formatting, once the notification has been rendered into
    /// requests of `bytes`.
    pub(super) fn shrink_to(&self, bytes: usize) {
        if let Some(permit) = &mut *self.of_tenant.lock() {
            // The alerts from which the requests were made stay in memory too.
            let kept_kib = CONNECTION_KIB + 3 * bytes.div_ceil(1 << 10);
            drop(permit.split(permit.num_permits().saturating_sub(kept_kib)));
        }
    }
}

/// A map whose values live only while somebody holds a reference to them.
type WeakMap<K, V> = Mutex<HashMap<K, Weak<V>>>;

/// Returns the live value for `key`, or creates one. Dead entries are purged whenever the map is full.
fn shared<K: Hash + Eq, V>(all: &WeakMap<K, V>, key: K, new: impl FnOnce() -> V) -> Arc<V> {
    let mut all = all.lock();
    if let Some(value) = all.get(&key).and_then(Weak::upgrade) {
        return value;
    }
    if all.len() == all.capacity() {
        all.retain(|_, value| value.strong_count() > 0);
    }
    let value = Arc::new(new());
    all.insert(key, Arc::downgrade(&value));
    value
}

/// Caps the bytes that one group is charged, so that a large group cannot block the other groups of its receiver.
fn receivers_share(bytes: usize) -> usize {
    bytes.min(RECEIVER_WAITING_BYTES_MAX / 2)
}

impl Drop for Room<'_> {
    fn drop(&mut self) {
        let mut waiting = self.state.waiting.lock();
        waiting.bytes -= self.bytes;
        if let Some(own) = waiting.by_receiver.get_mut(self.receiver) {
            *own -= receivers_share(self.bytes);
            if *own == 0 {
                waiting.by_receiver.remove(self.receiver);
            }
        }
    }
}
