//! Routing tree: decides which receivers get an alert, and how alerts are grouped.

use crate::matchers::Matchers;
use crate::matchers::{all_matchers, estimated_bytes};
use base::unit::{HOUR_NS, MINUTE_NS, Period};
use base::{Error, Result};
use model::Labels;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};

/// Name in `group_by` that stands for all labels.
const ALL_LABELS: &str = "...";

/// A node in the routing tree, as written. Missing values are inherited from the parent.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RouteConfig {
    receiver: Option<String>,
    group_by: Option<Vec<String>>,
    #[serde(rename = "match")]
    equal: BTreeMap<String, String>,
    match_re: BTreeMap<String, String>,
    matchers: Vec<String>,
    mute_time_intervals: Vec<String>,
    active_time_intervals: Vec<String>,
    labels: BTreeMap<String, String>,
    #[serde(rename = "continue")]
    continues: bool,
    routes: Vec<Self>,
    group_wait: Option<Period>,
    group_interval: Option<Period>,
    repeat_interval: Option<Period>,
    wait_for_cause: Option<bool>,
}

impl RouteConfig {
    /// Estimates the memory of the parsed tree. Each node holds a copy of the `inherited` bytes of its
    /// ancestors.
    pub(crate) fn estimated_bytes(&self, inherited: usize) -> usize {
        let in_map = |text: &String| text.len() + 2 * size_of::<String>();
        let maps = [&self.labels, &self.equal, &self.match_re]
            .into_iter()
            .flatten()
            .flat_map(|(name, value)| [name, value]);
        let texts = maps.chain(self.group_by.iter().flatten()).chain(&self.receiver).chain(&self.matchers);
        let inherited = inherited + texts.map(in_map).sum::<usize>();
        let own =
            size_of::<Route>() + inherited + estimated_bytes(&self.equal, &self.match_re, &self.matchers);
        self.routes.iter().map(|route| route.estimated_bytes(inherited)).fold(own, usize::saturating_add)
    }
}

/// A node of the routing tree, with inherited values filled in.
#[derive(Clone, Debug)]
pub struct Route {
    /// Matchers of this node and of those above it. Part of the stored identity of groups, so its spelling must not change.
    pub key: String,
    /// `key` in Alertmanager's spelling, which is sent to receivers.
    sent_key: String,
    /// Number of earlier nodes with the same key and receiver. Each of these nodes has its own groups,
    /// because their timing settings can differ.
    pub ordinal: u32,
    /// Name of the receiver.
    pub receiver: String,
    /// Labels by which alerts are grouped; `None` for all.
    pub group_by: Option<BTreeSet<String>>,
    /// Time that a new group waits for more alerts.
    pub group_wait: Period,
    /// Time between two notifications of a group that changes.
    pub group_interval: Period,
    /// Time after which an unchanged group is notified again.
    pub repeat_interval: Period,
    /// Whether an alert with a known cause is held back unless it outlives the alert of that cause. `None`
    /// leaves this to the alert's rule.
    pub wait_for_cause: Option<bool>,
    /// Names of the intervals in which no notification is sent.
    pub mute_time_intervals: Vec<String>,
    /// Names of the only intervals in which notifications are sent; empty for all times.
    pub active_time_intervals: Vec<String>,
    /// Route labels, which the notifications of this node's groups can use. The values are templates.
    pub labels: BTreeMap<String, String>,
    /// Nodes below this one.
    pub routes: Vec<Self>,
    /// Conditions on the labels of alerts.
    pub matchers: Matchers,
    /// Whether alerts that match this node are also tested against its following siblings (`continue`).
    pub continues: bool,
}

impl Route {
    /// Parses a tree.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`], with Alertmanager's error message for the checks that it has too.
    pub fn parse(config: &RouteConfig) -> Result<Self> {
        let receiver = config.receiver.clone().filter(|receiver| !receiver.is_empty());
        let receiver =
            receiver.ok_or_else(|| Error::invalid("root route must specify a default receiver"))?;
        let has_matchers =
            !config.equal.is_empty() || !config.match_re.is_empty() || !config.matchers.is_empty();
        if has_matchers {
            return Err(Error::invalid("root route must not have any matchers"));
        }
        let defaults = Self {
            key: String::new(),
            sent_key: String::new(),
            ordinal: 0,
            receiver,
            group_by: Some(BTreeSet::new()),
            group_wait: Period::seconds(30),
            group_interval: Period(5 * MINUTE_NS),
            repeat_interval: Period(4 * HOUR_NS),
            wait_for_cause: None,
            mute_time_intervals: Vec::new(),
            active_time_intervals: Vec::new(),
            labels: BTreeMap::new(),
            routes: Vec::new(),
            matchers: Matchers::default(),
            continues: false,
        };
        let mut root = Self::with_parent(config, &defaults)?;
        root.set_ordinals();
        Ok(root)
    }

    /// Sets [`Route::ordinal`] in the whole tree below this root.
    pub(crate) fn set_ordinals(&mut self) {
        let mut counts = BTreeMap::new();
        let mut nodes = vec![self];
        while let Some(Self { key, receiver, ordinal, routes, .. }) = nodes.pop() {
            let count = counts.entry((&*key, &*receiver)).or_insert(0);
            *ordinal = *count;
            *count += 1;
            nodes.extend(routes.iter_mut().rev());
        }
    }

    pub(crate) fn with_parent(config: &RouteConfig, parent: &Self) -> Result<Self> {
        let matchers = all_matchers(&config.equal, &config.match_re, &config.matchers)?;
        let group_by = match &config.group_by {
            None => parent.group_by.clone(),
            Some(names) if names.iter().any(|name| name == ALL_LABELS) => None,
            Some(names) => Some(names.iter().cloned().collect()),
        };
        for (name, period) in
            [("group_interval", config.group_interval), ("repeat_interval", config.repeat_interval)]
        {
            if period.is_some_and(Period::is_zero) {
                return Err(Error::invalid(format!("{name} cannot be zero")));
            }
        }
        let mut labels = parent.labels.clone();
        labels.extend(config.labels.clone());
        // Alertmanager anchors the patterns of `match_re`.
        let anchored =
            config.match_re.iter().map(|(name, pattern)| (name.clone(), format!("^(?:{pattern})$")));
        let own_key = if config.match_re.is_empty() {
            matchers.to_string()
        } else {
            all_matchers(&config.equal, &anchored.collect(), &config.matchers)?.to_string()
        };
        let mut texts: Vec<_> = matchers.0.iter().map(ToString::to_string).collect();
        texts.sort_unstable();
        let separator = if parent.key.is_empty() { "" } else { "/" };
        let mut route = Self {
            key: format!("{}{separator}{{{}}}", parent.key, texts.join(",")),
            sent_key: format!("{}{separator}{own_key}", parent.sent_key),
            ordinal: 0,
            receiver: config.receiver.clone().unwrap_or_else(|| parent.receiver.clone()),
            group_by,
            group_wait: config.group_wait.unwrap_or(parent.group_wait),
            group_interval: config.group_interval.unwrap_or(parent.group_interval),
            repeat_interval: config.repeat_interval.unwrap_or(parent.repeat_interval),
            wait_for_cause: config.wait_for_cause.or(parent.wait_for_cause),
            mute_time_intervals: config.mute_time_intervals.clone(),
            active_time_intervals: config.active_time_intervals.clone(),
            labels,
            routes: Vec::new(),
            matchers,
            continues: config.continues,
        };
        let routes = config.routes.iter().map(|child| Self::with_parent(child, &route));
        route.routes = routes.collect::<Result<_>>()?;
        Ok(route)
    }

    /// Converts the stored group `key` to Alertmanager's spelling. Returns `None` if its route is no longer
    /// in this tree.
    pub(crate) fn sent_group_key(&self, key: &str) -> Option<String> {
        match key.strip_prefix(&self.key)? {
            labels if labels.starts_with(':') => Some(format!("{}{labels}", self.sent_key)),
            _ => self.routes.iter().find_map(|route| route.sent_group_key(key)),
        }
    }

    /// Returns the routes that get an alert with `labels`: the first match on each level, and further matches
    /// where `continue` is set. As in access policies, a missing label is replaced by its alias, such as
    /// `k8s_namespace_name` for `namespace`.
    pub fn matching(&self, labels: &Labels) -> Vec<&Self> {
        self.matching_by(&|name| {
            let of_alias = || label_access::alias(name).and_then(|alias| labels.get(alias));
            labels.get(name).or_else(of_alias)
        })
    }

    /// Whether an alert with `labels` takes other routes than it would without aliases.
    pub(crate) fn depends_on_alias(&self, labels: &Labels) -> bool {
        let addresses = |routes: Vec<&Self>| Vec::from_iter(routes.into_iter().map(std::ptr::from_ref));
        labels.iter().any(|(name, _)| label_access::alias(name).is_some())
            && addresses(self.matching(labels)) != addresses(self.matching_by(&|name| labels.get(name)))
    }

    fn matching_by<'a>(&self, value: &dyn Fn(&str) -> Option<&'a str>) -> Vec<&Self> {
        if !self.matchers.0.iter().all(|matcher| matcher.matches(value(&matcher.name).unwrap_or_default())) {
            return Vec::new();
        }
        let mut found = Vec::new();
        for route in &self.routes {
            let matching = route.matching_by(value);
            let is_last = !matching.is_empty() && !route.continues;
            found.extend(matching);
            if is_last {
                break;
            }
        }
        if found.is_empty() {
            found.push(self);
        }
        found
    }

    /// Returns a copy of this node without its child routes, which groups do not need.
    pub fn without_children(&self) -> Self {
        Self { routes: Vec::new(), ..self.clone() }
    }

    /// Labels of the group that an alert with `labels` belongs to.
    pub fn group_labels(&self, labels: &Labels) -> Labels {
        let is_grouped = |name: &str| self.group_by.as_ref().is_none_or(|names| names.contains(name));
        Labels::from_pairs(labels.iter().filter(|(name, _)| is_grouped(name)))
    }
}

#[cfg(test)]
mod tests;
