//! Sorts alerts into notification groups, and schedules when each group is notified.
//!
//! `Dispatcher::insert` adds an alert to one group for each matching route. A new group is due after the
//! route's `group_wait`. `take_some_due` returns the due groups and reschedules each after its
//! `group_interval`. Once the receiver has been notified, `remove_resolved` drops the resolved alerts, and a
//! group is removed with its last alert.
//!
//! Groups wait in *lanes*: each receiver has up to 64 queues, chosen by a hash of the alert name, so that an
//! alert storm or a slow receiver does not delay other alerts. A *departed* alert no longer belongs to its
//! group, for example after the routes have changed, but is kept there so that the group's recipients learn
//! when it ends.

use crate::alert::{Alert, Occurrence};
use crate::route::Route;
use base::Result;
use model::{Labels, Tenant};
use quota::{Charge, ObjectKind, Quotas, limit};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Bound;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// Memory of a group besides the texts of its identity, and of each alert in it.
const GROUP_BYTES: u64 = 560;
const MEMBER_BYTES: u64 = 44;

/// Number of queues among which the groups of a receiver are divided by their topics.
const LANES: u64 = 64;

/// Identity of a group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct GroupId {
    /// Name of the receiver.
    pub receiver: String,
    /// Key of the route.
    pub route: String,
    /// Labels that all alerts of the group have.
    pub labels: Labels,
    /// See [`Route::ordinal`]. Groups that differ only in this have the same displayed key, and so share their entries in the log of
    /// notifications: the receiver gets each message once.
    pub ordinal: u32,
}

/// The form that webhooks get: `{}/{severity="page"}:{alertname="A"}`.
impl std::fmt::Display for GroupId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}", self.route, self.labels)
    }
}

impl GroupId {
    fn memory_bytes(&self) -> u64 {
        GROUP_BYTES + (self.receiver.len() + self.route.len() + self.labels.bytes().len()) as u64
    }

    /// The hash by which the stored state of an alert refers to this group.
    pub(crate) fn stored_hash(&self) -> u64 {
        xxh3_64(format!("{}/{}/{self}", self.receiver, self.ordinal).as_bytes())
    }

    /// Reconstructs a group of `receiver` from its displayed `key` and the `labels` of one of its alerts. The
    /// key does not contain the ordinal, which is set to 0.
    pub fn from_key(receiver: &str, key: &str, labels: &Labels) -> Option<Self> {
        // The key lists the group's labels in sorted order. So strip the alert's labels from the end of the key, last label
        // first; each one that matches belongs to the group.
        let mut rest = key.strip_suffix('}')?;
        let mut pairs = Vec::new();
        for pair in labels.iter().collect::<Vec<_>>().into_iter().rev() {
            let text = Labels::from_pairs([pair]).to_string();
            let before = rest.strip_suffix(text.strip_prefix('{')?.strip_suffix('}')?);
            if let Some(before) = before.filter(|before| before.ends_with(['{', ',', ' '])) {
                rest = before.trim_end_matches([',', ' ']);
                pairs.push(pair);
            }
        }
        let route = rest.strip_suffix(":{")?.to_owned();
        Some(Self {
            receiver: receiver.to_owned(),
            route,
            labels: Labels::from_pairs(pairs.into_iter().rev()),
            ordinal: 0,
        })
    }

    /// Whether the routes below `root` put an alert with `labels` into a group with this receiver and displayed key.
    pub fn gets(&self, root: &Route, labels: &Labels) -> bool {
        self.route_of(root, labels).is_some()
    }

    fn route_of<'a>(&self, root: &'a Route, labels: &Labels) -> Option<&'a Route> {
        let is_same = |route: &&Route| Self { ordinal: self.ordinal, ..Self::of(route, labels) } == *self;
        root.matching(labels).into_iter().find(is_same)
    }

    /// The group of an alert with `labels` on `route`.
    pub(crate) fn of(route: &Route, labels: &Labels) -> Self {
        Self {
            receiver: route.receiver.clone(),
            route: route.key.clone(),
            labels: route.group_labels(labels),
            ordinal: route.ordinal,
        }
    }
}

/// Group that must be notified now.
#[derive(Clone, Debug)]
pub struct DueGroup {
    /// Identity.
    pub id: GroupId,
    /// Route with the timing of the group.
    pub route: Arc<Route>,
    /// All alerts of the group, sorted by labels.
    pub alerts: Vec<Arc<Alert>>,
    /// Alerts that were notified in this group, and that changed routes have put elsewhere or that nobody reports any more.
    pub departed: Vec<Arc<Alert>>,
    /// Hash of the `alertname` of the group's first alert, which selects its lane. The many groups of an
    /// alert storm share a few topics.
    pub topic: u64,
    /// The event alerts that this notification handles.
    pub(crate) events: Vec<Occurrence>,
}

/// Alerts of a group.
#[derive(Debug)]
pub struct AlertGroup {
    /// Identity.
    pub id: Arc<GroupId>,
    /// Route with the timing of the group.
    pub route: Arc<Route>,
    alerts: BTreeMap<Labels, Arc<Alert>>,
    /// See [`DueGroup::departed`]. Later messages about these alerts do not arrive here.
    departed: BTreeMap<Labels, Arc<Alert>>,
    /// Whether the group was created only for departed alerts. Its `route` may then be the root route as a
    /// substitute, and is replaced when a regular alert arrives.
    is_retired: bool,
    /// Memory of the alerts, which a notification copies.
    alerts_bytes: u64,
    /// See [`DueGroup::topic`].
    topic: u64,
    next_ns: i64,
    has_been_notified: bool,
}

/// A receiver, and the number of one of its queues.
pub type Lane = (String, u64);

impl AlertGroup {
    fn lane(&self) -> Lane {
        (self.id.receiver.clone(), self.topic % LANES)
    }

    /// All alerts, with the departed ones.
    pub fn into_alerts(self) -> Vec<Arc<Alert>> {
        self.alerts.into_values().chain(self.departed.into_values()).collect()
    }

    /// Alerts sorted by labels, from the first one after `labels` on.
    pub fn alerts_after(&self, labels: Option<&Labels>) -> impl Iterator<Item = &Arc<Alert>> + use<'_> {
        let start = labels.map_or(Bound::Unbounded, Bound::Excluded);
        self.alerts.range::<Labels, _>((start, Bound::Unbounded)).map(|(_, alert)| alert)
    }
}

/// Groups by lane and by the time at which they are due, so that neither a slow receiver nor a storm delays other alerts.
#[derive(Debug, Default)]
struct Queues(BTreeMap<Lane, Queue>);

type Queue = BTreeSet<(i64, Arc<GroupId>)>;

impl Queues {
    fn set_due(&mut self, group: &mut AlertGroup, next_ns: i64) {
        let queue = self.0.entry(group.lane()).or_default();
        queue.remove(&(group.next_ns, group.id.clone()));
        queue.insert((next_ns, group.id.clone()));
        group.next_ns = next_ns;
    }

    fn remove(&mut self, group: &AlertGroup) {
        if let Some(queue) = self.0.get_mut(&group.lane()) {
            queue.remove(&(group.next_ns, group.id.clone()));
        }
    }

    /// Time at which the next group of each lane is due.
    fn next_times_ns(&self) -> impl Iterator<Item = i64> {
        self.0.values().filter_map(|queue| Some(queue.first()?.0))
    }
}

/// Groups of a tenant. All calls must name the same tree of routes; another tree needs another dispatcher.
#[derive(Debug)]
pub struct Dispatcher {
    groups: BTreeMap<Arc<GroupId>, AlertGroup>,
    queues: Queues,
    /// A shared copy of each route for its groups, keyed by the route's memory address in the tree.
    routes: HashMap<usize, Arc<Route>>,
    quotas: Quotas,
    tenant: Tenant,
    charge: Charge,
}

impl Dispatcher {
    /// A dispatcher under the limits of `tenant`.
    pub fn new(quotas: &Quotas, tenant: &Tenant) -> Self {
        Self {
            groups: BTreeMap::new(),
            queues: Queues::default(),
            routes: HashMap::new(),
            quotas: quotas.clone(),
            tenant: tenant.clone(),
            charge: quotas.charge(tenant, ObjectKind::Alert),
        }
    }

    /// Memory of the groups, without that of their alerts.
    pub fn memory_bytes(&self) -> u64 {
        self.charge.bytes()
    }

    /// Adds an alert to its groups below `root`.
    ///
    /// # Errors
    /// The first limit that keeps the alert out of a group. Groups that already contain the alert are updated
    /// regardless.
    pub fn insert(&mut self, root: &Route, alert: &Arc<Alert>, now_ns: i64) -> Result<()> {
        self.insert_except(root, alert, &[], now_ns)
    }

    /// Like [`Dispatcher::insert`], but leaves the `skipped` groups out.
    ///
    /// # Errors
    /// The errors of [`Dispatcher::insert`].
    pub fn insert_except(
        &mut self,
        root: &Route,
        alert: &Arc<Alert>,
        skipped: &[GroupId],
        now_ns: i64,
    ) -> Result<()> {
        self.insert_until(root, alert, skipped, &|route| {
            let wait_ns = route.group_wait.ns();
            // An alert that is already older than `group_wait`, as after a restart, is due at once.
            if alert.starts_ns.saturating_add(wait_ns) < now_ns {
                now_ns
            } else {
                now_ns.saturating_add(wait_ns)
            }
        })
    }

    /// Adds an alert whose last report predates an interruption. The alert may have ended in the meantime, so
    /// its new groups wait for the alert's validity period, by which time its sender should have reported the
    /// end.
    ///
    /// # Errors
    /// The errors of [`Dispatcher::insert`].
    pub fn insert_unconfirmed(&mut self, root: &Route, alert: &Arc<Alert>, now_ns: i64) -> Result<()> {
        self.insert_until(root, alert, &[], &|_| now_ns.saturating_add(alert.valid_ns()))
    }

    /// Adds an alert to its groups, except the `skipped` ones. A group that has never been notified becomes
    /// due no later than the time that `due_ns` returns for its route.
    fn insert_until(
        &mut self,
        root: &Route,
        alert: &Arc<Alert>,
        skipped: &[GroupId],
        due_ns: &dyn Fn(&Route) -> i64,
    ) -> Result<()> {
        let mut result = Ok(());
        for route in root.matching(&alert.labels) {
            let id = GroupId::of(route, &alert.labels);
            if skipped.contains(&id) {
                continue;
            }
            // Reserve memory for the alert, and create the group if necessary. After the first error no more
            // groups are created, but existing groups are still updated.
            let made = match self.groups.get(&id) {
                Some(group) if group.alerts.contains_key(&alert.labels) => Ok(()),
                Some(_) => self.charge.grow(MEMBER_BYTES),
                None if result.is_err() => continue,
                None => self.add_group(id.clone(), route, alert),
            };
            let Some(group) = self.groups.get_mut(&id).filter(|_| made.is_ok()) else {
                result = result.and(made);
                continue;
            };
            // A group that held only departed alerts starts afresh, with the matching route and its
            // `group_wait`.
            if std::mem::take(&mut group.is_retired) {
                (group.route, group.has_been_notified) = (shared_route(&mut self.routes, route), false);
            }
            if !group.has_been_notified && due_ns(route) < group.next_ns {
                self.queues.set_due(group, due_ns(route));
            }
            let older = group.alerts.insert(alert.labels.clone(), alert.clone());
            group.alerts_bytes += alert.memory_bytes();
            group.alerts_bytes -= older.map_or(0, |older| older.memory_bytes());
            self.remove_departed(&id, &alert.labels);
        }
        result
    }

    /// Keeps an alert in the group `id` of an earlier configuration or process, so that the recipients of that group learn of its end.
    ///
    /// # Errors
    /// The limit that keeps it out of the group.
    pub fn insert_departed(
        &mut self,
        root: &Route,
        id: &GroupId,
        alert: &Arc<Alert>,
        now_ns: i64,
    ) -> Result<()> {
        let is_new = !self.groups.contains_key(id);
        match self.groups.get(id) {
            Some(group)
                if [&group.alerts, &group.departed].iter().any(|all| all.contains_key(&alert.labels)) =>
            {
                return Ok(());
            }
            Some(_) => self.charge.grow(MEMBER_BYTES)?,
            None => self.add_group(id.clone(), id.route_of(root, &alert.labels).unwrap_or(root), alert)?,
        }
        if let Some(group) = self.groups.get_mut(id) {
            group.departed.insert(alert.labels.clone(), alert.clone());
            group.alerts_bytes += alert.memory_bytes();
            if is_new {
                group.is_retired = true;
                self.queues.set_due(group, now_ns);
            }
        }
        Ok(())
    }

    /// Adds an ended alert to those of its existing groups for which `is_owed` holds, as far as there is memory.
    pub fn insert_ended(&mut self, root: &Route, alert: &Arc<Alert>, is_owed: impl Fn(&GroupId) -> bool) {
        for id in root.matching(&alert.labels).into_iter().map(|route| GroupId::of(route, &alert.labels)) {
            if let Some(group) = self.groups.get_mut(&id)
                && [&group.alerts, &group.departed].iter().all(|all| !all.contains_key(&alert.labels))
                && is_owed(&id)
                && self.charge.grow(MEMBER_BYTES).is_ok()
            {
                group.alerts.insert(alert.labels.clone(), alert.clone());
                group.alerts_bytes += alert.memory_bytes();
            }
        }
    }

    /// Removes a departed alert whose end nobody waits for.
    pub fn remove_departed(&mut self, id: &GroupId, labels: &Labels) {
        if let Some(group) = self.groups.get_mut(id)
            && let Some(alert) = group.departed.remove(labels)
        {
            group.alerts_bytes -= alert.memory_bytes();
            self.charge.shrink(MEMBER_BYTES);
            self.remove_if_empty(id);
        }
    }

    /// The groups, which are no longer charged.
    pub fn into_groups(self) -> impl Iterator<Item = AlertGroup> {
        self.groups.into_values()
    }

    /// Adds an empty group, with the memory for its `first` alert.
    fn add_group(&mut self, id: GroupId, route: &Route, first: &Alert) -> Result<()> {
        let limits = self.quotas.limits(&self.tenant);
        let limit = limit!(limits.alertmanager_max_dispatcher_aggregation_groups);
        let count = self.groups.len();
        self.quotas.check(
            &self.tenant,
            ObjectKind::Alert,
            limit,
            count as u64 + 1,
            "the number of alert groups",
        )?;
        self.charge.grow(id.memory_bytes() + MEMBER_BYTES)?;
        let mut group = AlertGroup {
            id: Arc::new(id),
            route: shared_route(&mut self.routes, route),
            alerts: BTreeMap::new(),
            departed: BTreeMap::new(),
            is_retired: false,
            alerts_bytes: 0,
            topic: xxh3_64(first.labels.get("alertname").unwrap_or_default().as_bytes()),
            next_ns: i64::MAX,
            has_been_notified: false,
        };
        self.queues.set_due(&mut group, i64::MAX);
        self.groups.insert(group.id.clone(), group);
        Ok(())
    }

    /// Time at which the next group is due; `None` without groups.
    pub fn next_ns(&self) -> Option<i64> {
        self.queues.next_times_ns().min()
    }

    /// Like [`Dispatcher::next_ns`], but ignores the lanes that have a group which was already due at `time_ns`.
    pub fn next_ns_after(&self, time_ns: i64) -> Option<i64> {
        self.queues.next_times_ns().filter(|next_ns| *next_ns > time_ns).min()
    }

    /// Brings the due time of a group forward to `due_ns`, unless it is already earlier.
    pub fn hasten(&mut self, id: &GroupId, due_ns: i64) {
        if let Some(group) = self.groups.get_mut(id).filter(|group| due_ns < group.next_ns) {
            self.queues.set_due(group, due_ns);
        }
    }

    /// Handles a clock that was set back: each group that has been notified before becomes due at most one
    /// `group_interval` after `now_ns`.
    pub fn date_back(&mut self, now_ns: i64) {
        for group in self.groups.values_mut().filter(|group| group.has_been_notified) {
            let due_ns = now_ns.saturating_add(group.route.group_interval.ns());
            if due_ns < group.next_ns {
                self.queues.set_due(group, due_ns);
            }
        }
    }

    /// Takes the groups that are due at `now_ns`. Each is due again after its `group_interval`.
    pub fn take_due(&mut self, now_ns: i64) -> Vec<DueGroup> {
        self.take_some_due(now_ns, usize::MAX, &mut |_, _| true).0
    }

    /// Takes at most `count_max` groups that are due at `now_ns`. The groups of a lane are taken only as long as `admit` accepts
    /// the lane and the memory of the group's alerts. Also returns whether `count_max` was reached.
    pub fn take_some_due(
        &mut self,
        now_ns: i64,
        count_max: usize,
        admit: &mut dyn FnMut(&Lane, u64) -> bool,
    ) -> (Vec<DueGroup>, bool) {
        let mut due = Vec::new();
        for (lane, queue) in &mut self.queues.0 {
            while due.len() < count_max
                && let Some((_, id)) = queue.first().filter(|(next_ns, _)| *next_ns <= now_ns).cloned()
                && let Some(group) = self.groups.get_mut(&id)
                && admit(lane, group.alerts_bytes)
            {
                queue.pop_first();
                group.next_ns = now_ns.saturating_add(group.route.group_interval.ns());
                group.has_been_notified = true;
                let alerts = group.alerts.values().cloned().collect();
                let departed = group.departed.values().cloned().collect();
                let route = group.route.clone();
                let topic = group.topic;
                due.push(DueGroup {
                    id: GroupId::clone(&id),
                    route,
                    alerts,
                    departed,
                    topic,
                    events: Vec::new(),
                });
                queue.insert((group.next_ns, id));
            }
        }
        self.queues.0.retain(|_, queue| !queue.is_empty());
        let is_full = due.len() == count_max;
        (due, is_full)
    }

    /// Removes from a group those `notified` alerts that were resolved at `now_ns`. An alert that has fired
    /// again since then stays.
    pub fn remove_resolved(&mut self, id: &GroupId, notified: &[Arc<Alert>], now_ns: i64) {
        for alert in notified.iter().filter(|alert| alert.is_resolved(now_ns)) {
            self.remove_from(id, alert);
        }
    }

    /// Removes an alert from all its groups below `root`.
    pub fn remove(&mut self, root: &Route, alert: &Arc<Alert>) {
        for route in root.matching(&alert.labels) {
            self.remove_from(&GroupId::of(route, &alert.labels), alert);
        }
    }

    fn remove_from(&mut self, id: &GroupId, alert: &Arc<Alert>) {
        let Some(group) = self.groups.get_mut(id) else { return };
        if group.alerts.get(&alert.labels) == Some(alert) {
            group.alerts.remove(&alert.labels);
            group.alerts_bytes -= alert.memory_bytes();
            self.charge.shrink(MEMBER_BYTES);
            self.remove_if_empty(id);
        }
    }

    /// A group ends with its last alert. Otherwise the next alert would wait for `group_interval` instead of `group_wait`, and
    /// could end before anybody is notified.
    fn remove_if_empty(&mut self, id: &GroupId) {
        if self.groups.get(id).is_some_and(|group| group.alerts.is_empty() && group.departed.is_empty())
            && let Some(group) = self.groups.remove(id)
        {
            self.queues.remove(&group);
            self.charge.shrink(id.memory_bytes());
        }
    }

    /// Whether any group below `root` has the alert with `labels`.
    pub fn contains(&self, root: &Route, labels: &Labels) -> bool {
        let group = |route| self.groups.get(&GroupId::of(route, labels));
        root.matching(labels).into_iter().filter_map(group).any(|group| group.alerts.contains_key(labels))
    }

    /// Groups in the order of their identities, from `first` on.
    pub fn groups_from(&self, first: Option<&GroupId>) -> impl Iterator<Item = &AlertGroup> + use<'_> {
        let start = first.map_or(Bound::Unbounded, Bound::Included);
        self.groups.range::<GroupId, _>((start, Bound::Unbounded)).map(|(_, group)| group)
    }
}

fn shared_route(routes: &mut HashMap<usize, Arc<Route>>, route: &Route) -> Arc<Route> {
    routes
        .entry(std::ptr::from_ref(route).addr())
        .or_insert_with(|| Arc::new(route.without_children()))
        .clone()
}

#[cfg(test)]
mod tests;
