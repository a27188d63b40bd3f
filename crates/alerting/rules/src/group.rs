//! Groups of rules that are evaluated, with their newest results.

use crate::alert::{Alert, AlertTiming};
use crate::blind::{BlindSelector, NOTIFY_IF_BLIND};
use crate::engines::Engines;
use crate::expand::{AlertTemplates, METRIC_NAME};
use crate::expression::{Ambiguous, Expression};
use crate::failure::WAIT_FOR_CAUSE;
use crate::file::{Rule, RuleGroup, separate_by_owner};
use crate::sources::{Source, sources, witnesses};
use base::Result;
use label_access::{Policy, Provenance};
use limits::Limits;
use model::{Labels, LabelsBuilder, Tenant};
use parking_lot::Mutex;
use quota::Charge;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::{Arc, OnceLock};
use tenant_state::KnownErasures;
use tokio::sync::Notify;
use xxhash_rust::xxh3::Xxh3;

/// Where a group comes from. A client sees and changes only the groups created through the API that it uses, so that synchronizing Loki
/// rules does not delete Mimir rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Origin {
    /// Rule files on this host.
    File,
    LokiApi,
    PrometheusApi,
}

/// Annotation that pauses an alerting rule while its value is `true`. It is an annotation so that Prometheus
/// tools preserve it.
pub const PAUSED: &str = "trefoil_paused";

/// Defaults for groups that do not set these values.
#[derive(Clone, Copy, Debug)]
pub struct GroupDefaults {
    pub interval_ns: i64,
    /// Language of ambiguous expressions in rule files.
    pub ambiguous: Ambiguous,
}

impl GroupDefaults {
    pub fn every(interval_ns: i64) -> Self {
        Self { interval_ns, ambiguous: Ambiguous::default() }
    }
}

/// Identity of a group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct GroupKey {
    /// Owner of the group, to whose metrics results are written.
    pub tenant: Tenant,
    pub origin: Origin,
    /// Path of the file, or namespace in the API.
    pub namespace: String,
    pub name: String,
}

/// Namespace of the groups that the setting of this name enables.
pub const SETTING_NAMESPACE: &str = "integrations.enable_alerts";

/// The sources from which a ruler loads groups. Each is loaded independently.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum GroupSource {
    Files,
    Objects,
    Integrations,
    Api,
}

impl GroupKey {
    pub fn new(tenant: &Tenant, origin: Origin, namespace: &str, name: &str) -> Self {
        Self { tenant: tenant.clone(), origin, namespace: namespace.to_owned(), name: name.to_owned() }
    }

    /// Encodes the key as JSON, which identifies the stored state of the group.
    pub fn encode(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    pub fn source(&self) -> GroupSource {
        match self.origin {
            Origin::File if self.is_of_object() => GroupSource::Objects,
            Origin::File if self.is_of_integration_setting() => GroupSource::Integrations,
            Origin::File => GroupSource::Files,
            Origin::LokiApi | Origin::PrometheusApi => GroupSource::Api,
        }
    }

    /// Whether the group comes from `integrations.enable_alerts`.
    pub fn is_of_integration_setting(&self) -> bool {
        self.origin == Origin::File && self.namespace == SETTING_NAMESPACE
    }
}

/// Namespace and name, as in metrics of Prometheus.
impl fmt::Display for GroupKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{};{}", self.namespace, self.name)
    }
}

/// Group with its parsed rules and their newest results.
#[derive(Debug)]
pub struct Group {
    pub key: GroupKey,
    /// Group as written.
    pub definition: RuleGroup,
    pub interval_ns: i64,
    /// Tenants whose data the rules read.
    pub source_tenants: Vec<Tenant>,
    /// Language of ambiguous expressions.
    pub ambiguous: Ambiguous,
    /// Rules in the order of evaluation.
    pub rules: Vec<ParsedRule>,
    status: Mutex<Arc<GroupStatus>>,
    /// The delete requests that apply to the status, once a ruler has the group.
    erasures: OnceLock<Arc<KnownErasures>>,
    /// Wakes the task of the group after a delete request.
    pub(crate) has_erasure: Notify,
    /// Memory of the group, for as long as an evaluation or a request uses it.
    charge: Option<Charge>,
}

/// Rule that is ready to be evaluated.
#[derive(Clone, Debug)]
pub struct ParsedRule {
    /// Rule with the labels of its group.
    pub definition: Rule,
    /// Hash of kind, name, labels and policy. A rule keeps its state in a new version of its group while the hash is the same.
    pub id: u64,
    pub expression: Expression,
    /// A warning if the expression probably does not do what its author means.
    pub expression_warning: Option<String>,
    pub reads_logs_or_spans: bool,
    /// Parsed templates of an alerting rule; `None` for a recording rule.
    pub templates: Option<Arc<AlertTemplates>>,
    /// Durations of an alerting rule.
    pub timing: AlertTiming,
    /// Whether the rule is paused: it is not evaluated, and its alerts resolve.
    pub is_paused: bool,
    /// Whether its alerts notify only if they outlive the alert of their cause.
    pub waits_for_cause: bool,
    /// Whether a blind selector notifies even if no new name was found.
    pub notifies_if_blind: bool,
    /// The policy of the rule, and the texts of its alerts that other readers may see.
    pub provenance: Arc<Provenance>,
}

/// A rule with its group, which decides what the rule may read.
#[derive(Clone, Debug)]
pub(crate) struct GroupRule {
    pub group: Arc<Group>,
    at: usize,
}

impl GroupRule {
    /// The rule at the position `at`, which `group` must have.
    pub fn new(group: Arc<Group>, at: usize) -> Self {
        Self { group, at }
    }

    pub fn parsed(&self) -> &ParsedRule {
        &self.group.rules[self.at]
    }

    /// The streams whose silence after an outage means that the rule lacks data.
    pub fn sources(&self) -> Vec<Source> {
        let expression = &self.parsed().expression;
        sources(expression).into_iter().chain(witnesses(expression)).collect()
    }
}

/// Compares by key and position, because two versions of a group coexist briefly and must count as one.
impl PartialEq for GroupRule {
    fn eq(&self, other: &Self) -> bool {
        self.at == other.at && self.group.key == other.group.key
    }
}

/// Newest evaluation of a group.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct GroupStatus {
    /// Time for which the group was evaluated last; `None` before the first evaluation.
    pub evaluated_ns: Option<i64>,
    pub seconds: f64,
    /// Results of the rules in their order; empty before the first evaluation.
    pub rules: Vec<RuleStatus>,
    /// [`ParsedRule::id`] of each of these rules.
    pub rule_ids: Vec<u64>,
}

/// Newest evaluation of a rule.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RuleStatus {
    /// Time of the evaluation; `None` before the first one.
    pub evaluated_ns: Option<i64>,
    pub seconds: f64,
    /// Error of the evaluation; `None` if it succeeded.
    pub error: Option<String>,
    /// A warning for the user, such as a changed interval or truncated annotations. It does not fail the
    /// evaluation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
    /// First evaluation since which the rule is frozen, because data that it reads may be missing. `error` has the reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub frozen_since_ns: Option<i64>,
    /// Selectors of the rule that have stopped matching.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub blind: Vec<BlindSelector>,
    /// Pending and firing alerts.
    pub alerts: Vec<Alert>,
}

impl RuleStatus {
    /// Health in answers of the API: `ok`, `err` or `unknown`.
    pub fn health(&self) -> &'static str {
        match (self.evaluated_ns, &self.error) {
            (None, _) => "unknown",
            (_, Some(_)) => "err",
            (_, None) => "ok",
        }
    }
}

impl Group {
    /// Parses the rules of `definition`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an expression or template that cannot be parsed.
    pub fn new(key: GroupKey, definition: RuleGroup, defaults: GroupDefaults) -> Result<Self> {
        // Ambiguous expressions get the language of the product whose API created the group.
        let ambiguous = match key.origin {
            Origin::File if !key.is_of_object() => defaults.ambiguous,
            Origin::File | Origin::PrometheusApi => Ambiguous::PromQl,
            Origin::LokiApi => Ambiguous::LogQl,
        };
        let interval_ns = definition.interval.map_or(defaults.interval_ns, |interval| interval.ns());
        // Samples have a resolution of a millisecond.
        let interval_ns = interval_ns.max(1_000_000);
        let rules =
            definition.rules.iter().map(|rule| ParsedRule::new(&definition, rule, ambiguous, interval_ns));
        let rules = rules.collect::<Result<_>>()?;
        let source_tenants = match definition.source_tenants.as_slice() {
            [] => vec![key.tenant.clone()],
            tenants => tenants.iter().map(|tenant| Tenant::new(tenant)).collect::<Result<_>>()?,
        };
        let status = Mutex::default();
        let erasures = OnceLock::new();
        let has_erasure = Notify::new();
        Ok(Self {
            key,
            definition,
            interval_ns,
            source_tenants,
            ambiguous,
            rules,
            status,
            erasures,
            has_erasure,
            charge: None,
        })
    }

    /// Whether a caller with `policy` may read all that the group reads, and so may see and change the group.
    pub fn is_within(&self, policy: &Policy) -> bool {
        policy.may_access(&self.definition.policy())
    }

    /// Returns the labels of a series or alert about the group itself. The labels that the owner's policy tests are added if the
    /// group defines their values.
    pub(crate) fn own_labels(&self, labels: Labels) -> Labels {
        let Some(policy) = self.definition.owner.as_ref().map(|owner| &owner.policy) else { return labels };
        let mut all = LabelsBuilder::from(labels.as_ref());
        for name in policy.matchers().iter().flatten().map(|matcher| label_access::label_name(&matcher.name))
        {
            if let (None, Some(value)) = (labels.get(&name), self.definition.labels.get(&name)) {
                all.set(&name, value);
            }
        }
        policy.confine(all.build()).unwrap_or(labels)
    }

    /// Provenance of the alerts about the group itself.
    pub(crate) fn provenance(&self) -> Arc<Provenance> {
        Arc::new(Provenance::opaque(self.definition.policy()))
    }

    #[must_use]
    pub(crate) fn with_charge(self, charge: Charge) -> Self {
        Self { charge: Some(charge), ..self }
    }

    pub fn charged_bytes(&self) -> u64 {
        self.charge.as_ref().map_or(0, Charge::bytes)
    }

    /// Time between two evaluations for a tenant with `limits`.
    pub fn limited_interval_ns(&self, limits: &Limits) -> i64 {
        self.interval_ns.max(limits.ruler_min_rule_evaluation_interval.ns())
    }

    /// The view of `engines` that reads what the owner of the group may read.
    pub(crate) fn restrict(&self, engines: &Engines) -> Engines {
        let owner = self.definition.owner.as_ref();
        owner.map_or_else(|| engines.clone(), |owner| engines.restricted(owner.policy.clone()))
    }

    /// Time of the data that an evaluation for `ts_ns` reads and writes.
    pub(crate) fn data_ns(&self, limits: &Limits, ts_ns: i64) -> i64 {
        ts_ns - self.definition.query_offset.unwrap_or(limits.ruler_evaluation_delay_duration).ns()
    }

    /// A copy of the newest results of this process, with one for each rule.
    pub fn status(&self) -> GroupStatus {
        let mut status = GroupStatus::clone(&self.shared_status());
        status.rules.resize_with(self.rules.len(), RuleStatus::default);
        status
    }

    /// Newest results of this process, without what delete requests have removed since.
    pub fn shared_status(&self) -> Arc<GroupStatus> {
        let results = self.internal_status();
        let (Some(known), mut shown) = (self.erasures.get(), results.clone()) else { return results };
        for (at, (rule, status)) in self.rules.iter().zip(&results.rules).enumerate() {
            for (position, alert) in status.alerts.iter().enumerate() {
                if let Some(erased) =
                    alert.erased(known, &self.key.tenant, &rule.provenance.plain_annotations)
                {
                    Arc::make_mut(&mut shown).rules[at].alerts[position] = erased;
                }
            }
        }
        shown
    }

    /// Newest results as they were evaluated. The labels identify the alerts, and may have deleted values.
    pub(crate) fn internal_status(&self) -> Arc<GroupStatus> {
        self.status.lock().clone()
    }

    /// Applies the delete requests in `known` to the status from now on.
    pub(crate) fn follow_erasures(&self, known: &Arc<KnownErasures>) {
        self.erasures.get_or_init(|| known.clone());
    }

    /// Removes the blind selectors from the newest results, because their summaries quote rows.
    pub(crate) fn clear_blind(&self) {
        if self.internal_status().rules.iter().any(|rule| !rule.blind.is_empty()) {
            self.set_blind(std::iter::repeat(Vec::new()));
        }
    }

    /// Replaces the alerts of all rules in the newest results.
    pub fn set_alerts(&self, alerts: impl Iterator<Item = Vec<Alert>>) {
        for (rule, alerts) in Arc::make_mut(&mut self.status.lock()).rules.iter_mut().zip(alerts) {
            rule.alerts = alerts;
        }
    }

    /// Replaces the blind selectors of all rules in the newest results.
    pub(crate) fn set_blind(&self, blind: impl Iterator<Item = Vec<BlindSelector>>) {
        for (rule, blind) in Arc::make_mut(&mut self.status.lock()).rules.iter_mut().zip(blind) {
            rule.blind = blind;
        }
    }

    pub fn set_status(&self, status: GroupStatus) {
        let rule_ids = self.rules.iter().map(|rule| rule.id).collect();
        *self.status.lock() = Arc::new(GroupStatus { rule_ids, ..status });
    }

    /// Shows the results of `previous`, an older version of the group, until the next evaluation.
    pub(crate) fn inherit_status(&self, previous: &Self) {
        let status = self.align_status(previous.internal_status());
        *self.status.lock() = status;
    }

    /// Puts results, which may belong to another version of the group, into the order of this version's rules.
    pub fn align_status(&self, status: Arc<GroupStatus>) -> Arc<GroupStatus> {
        let rule_ids: Vec<u64> = self.rules.iter().map(|rule| rule.id).collect();
        if status.rule_ids.is_empty() || status.rule_ids == rule_ids {
            return status;
        }
        let (rules, _) = self.match_rules(status.rule_ids.iter().copied().zip(&status.rules));
        let rules = rules.into_iter().map(|rule| rule.cloned().unwrap_or_default()).collect();
        Arc::new(GroupStatus { evaluated_ns: status.evaluated_ns, seconds: status.seconds, rules, rule_ids })
    }

    /// Matches `items` to the rules by id. Returns the item for each rule, and the unmatched items. Rules
    /// with equal ids are matched in order.
    pub(crate) fn match_rules<T>(&self, items: impl Iterator<Item = (u64, T)>) -> (Vec<Option<T>>, Vec<T>) {
        let mut by_id = BTreeMap::<u64, VecDeque<T>>::new();
        items.for_each(|(id, item)| by_id.entry(id).or_default().push_back(item));
        let matched = self.rules.iter().map(|rule| by_id.get_mut(&rule.id)?.pop_front()).collect();
        (matched, by_id.into_values().flatten().collect())
    }
}

impl ParsedRule {
    fn new(group: &RuleGroup, rule: &Rule, ambiguous: Ambiguous, interval_ns: i64) -> Result<Self> {
        let mut definition = rule.clone();
        for (name, value) in &group.labels {
            definition.labels.entry(name.clone()).or_insert_with(|| value.clone());
        }
        let is_set = |name: &str| rule.annotations.get(name).is_some_and(|value| value == "true");
        let mut annotations = definition.annotations.clone();
        annotations.remove(WAIT_FOR_CAUSE);
        annotations.remove(NOTIFY_IF_BLIND);
        let templates = if rule.is_alert() {
            let mut templates = AlertTemplates::parse(&definition.alert, &definition.labels, &annotations)?;
            templates.policy = group.policy();
            Some(Arc::new(templates))
        } else {
            None
        };
        let is_paused = is_set(PAUSED);
        let keep_firing_ns = if is_paused { 0 } else { rule.keep_firing_for.ns() };
        let text = separate_by_owner(&mut definition, &group.policy());
        let expression = Expression::parse_with_window(&text, ambiguous, interval_ns)?;
        let reads_logs_or_spans = sources(&expression).iter().any(|source| source.signal.has_events());
        let reports_events = reads_logs_or_spans && rule.is_alert() && rule.hold.is_zero();
        Ok(Self {
            id: rule_id(&definition, &group.policy()),
            provenance: Arc::new(Provenance { reports_events, ..provenance(&definition, group.policy()) }),
            notifies_if_blind: is_set(NOTIFY_IF_BLIND),
            expression_warning: (expression.absence_warning(ambiguous).map(str::to_owned))
                .or_else(|| query::logql::parse::size_warning(&expression.text)),
            expression,
            reads_logs_or_spans,
            templates,
            timing: AlertTiming { hold_ns: rule.hold.ns(), keep_firing_ns },
            is_paused,
            waits_for_cause: is_set(WAIT_FOR_CAUSE),
            definition,
        })
    }

    /// Memory for the link to the expression. Each alert message has its own copy.
    pub(crate) fn link_bytes(&self) -> usize {
        2 * self.definition.expr.len()
    }

    /// Returns the labels under which a recording rule stores the result series with `labels`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for labels outside the policy of the owner.
    pub fn recorded_labels(&self, labels: &Labels) -> Result<Labels> {
        let mut labels = LabelsBuilder::from(labels.as_ref());
        labels.set(METRIC_NAME, &self.definition.record);
        for (name, value) in &self.definition.labels {
            if value.is_empty() {
                labels.remove(name)
            } else {
                labels.set(name, value)
            };
        }
        self.provenance.policy.confine(labels.build())
    }
}

fn provenance(rule: &Rule, policy: Policy) -> Provenance {
    let mut provenance =
        Provenance { rule_labels: rule.labels.keys().cloned().collect(), ..Provenance::opaque(policy) };
    for (name, text) in &rule.annotations {
        match text.split_once("{{") {
            None => provenance.plain_annotations.push(name.clone()),
            // Only the function `query` reads other series, and a template cannot call it without spelling its name.
            Some((_, rest)) if rest.contains("query") => {}
            Some(_) => provenance.series_annotations.push(name.clone()),
        }
    }
    provenance
}

fn rule_id(rule: &Rule, policy: &Policy) -> u64 {
    let mut hash = Xxh3::new();
    hash.update(policy.stored_text().as_bytes());
    let labels = rule.labels.iter().flat_map(|(name, value)| [name, value]);
    for text in [&rule.record, &rule.alert].into_iter().chain(labels) {
        hash.update(&(text.len() as u64).to_le_bytes());
        hash.update(text.as_bytes());
    }
    hash.digest()
}
