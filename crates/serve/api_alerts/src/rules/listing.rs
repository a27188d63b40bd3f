//! Streams groups, rules and alerts as JSON in pieces, because one rule can have more alerts than a response may hold in memory.

use super::data_source::RuleScope;
use api_common::context::Context;
use api_common::error::HttpResult;
use api_common::list_reply::ListReply;
use api_common::missing_data::MissingData;
use api_common::ownership::may_see_group;
use api_common::tenant::Tenants;
use base::Lease;
use label_access::{AlertView, Policy};
use model::time::rfc3339;
use query::shared::go::format_float;
use rules::alert::{Alert, AlertState};
use rules::group::{Group, GroupKey, GroupSource, GroupStatus, ParsedRule, RuleStatus};
use rules::owner::Owner;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::iter::once;
use std::sync::Arc;
use std::time::Duration;

/// Time of an evaluation that has not taken place: Go's zero time.
const NEVER: &str = "0001-01-01T00:00:00Z";

/// Longest time for which a request waits for a server that has just started to load its rules.
const FIRST_LOAD_PATIENCE: Duration = Duration::from_secs(1);

/// Lazily generated fragments of a JSON document.
pub type Parts = Box<dyn Iterator<Item = String> + Send>;

/// A group in a list.
pub struct ListedGroup {
    pub group: Arc<Group>,
    interval_ns: i64,
    /// Policy of the reader.
    policy: Policy,
    /// Results of another ruler.
    other: Option<Arc<GroupStatus>>,
    has_conditions: bool,
}

/// The rule groups of one or more tenants, with memory leases for the results received from other rulers.
pub struct Listing {
    pub groups: Vec<ListedGroup>,
    leases: Vec<Lease>,
    /// Reasons why the results of some groups may be missing or old.
    warnings: Vec<String>,
}

impl Listing {
    /// The groups that the caller may see, wherever they are evaluated.
    pub async fn gather(context: &Context, tenants: &Tenants, missing: &MissingData) -> HttpResult<Self> {
        let mut listing = Self::gather_all(context, tenants, missing).await?;
        listing.groups.retain(|listed| may_see_group(&listed.group, tenants));
        Ok(listing)
    }

    /// Answers with the alerts that the caller may see, whichever group in `scope` has made them.
    pub async fn reply_alerts(
        context: &Context,
        tenants: &Tenants,
        scope: RuleScope,
        missing: &MissingData,
    ) -> HttpResult {
        let mut listing = Self::gather_all(context, tenants, missing).await?;
        listing.groups.retain(|listed| scope.contains(&listed.group));
        listing.reply(context, tenants, ("alerts", String::new()), Box::new(ListedGroup::alerts)).await
    }

    async fn gather_all(context: &Context, tenants: &Tenants, missing: &MissingData) -> HttpResult<Self> {
        let mut listing = Self { groups: Vec::new(), leases: Vec::new(), warnings: Vec::new() };
        let Some(rules) = &context.services().rules else { return Ok(listing) };
        if !rules.ruler.wait_for_first_load(FIRST_LOAD_PATIENCE).await {
            missing.completeness().report_doubt(
                "this node has not loaded all rule groups since its start, so some may be missing; try again later".into(),
            );
        }
        for tenant in tenants.all() {
            let mut lease = context.request_resources(tenant).memory.lease(0)?;
            let mut others: BTreeMap<_, _> = match &rules.others {
                Some(others) => {
                    others.statuses(tenant, &mut lease, missing.completeness()).await?.into_iter().collect()
                }
                None => BTreeMap::new(),
            };
            let mut groups = rules.ruler.groups(tenant);
            let is_lacking = |key: &&GroupKey| {
                key.source() == GroupSource::Files
                    && groups.binary_search_by(|group| group.key.cmp(key)).is_err()
            };
            let lacking = Vec::from_iter(others.keys().filter(is_lacking).cloned());
            if let Some(rulers) = rules.others.as_ref().filter(|_| !lacking.is_empty()) {
                groups.extend(rulers.file_groups(lacking, &mut lease, missing.completeness()).await?);
                groups.sort_by(|a, b| a.key.cmp(&b.key));
            }
            if tenants.policy(tenant).is_unrestricted() {
                for file in rules.ruler.invalid_files(tenant) {
                    missing.completeness().report_doubt(format!(
                        "the rule file {file} cannot be loaded, so this node runs none of its rules; `trefoil rules check` shows why"
                    ));
                }
            }
            let limits = context.quotas().limits(tenant);
            listing.leases.push(lease);
            listing.groups.extend(groups.into_iter().map(|group| ListedGroup {
                interval_ns: group.limited_interval_ns(&limits),
                policy: tenants.policy(tenant).clone(),
                // After a change, the other ruler has another version of the group until both have read the bucket.
                other: others.remove(&group.key).map(|status| group.align_status(Arc::new(status))),
                group,
                has_conditions: false,
            }));
        }
        listing.warnings = missing.tell();
        Ok(listing)
    }

    /// Responds with a list named `key`, which contains the items that `items` produces for each group. The fields in `more` are added next
    /// to the list.
    pub async fn reply(
        self,
        context: &Context,
        tenants: &Tenants,
        (key, more): (&str, String),
        items: Box<dyn Fn(ListedGroup) -> Box<dyn Iterator<Item = Parts> + Send> + Send>,
    ) -> HttpResult {
        let tenant = tenants.all().first().map_or_else(|| tenants.single(), Ok)?;
        // The reply holds the results of one group at a time, which outlive the next evaluation if the client is slow.
        let (held_bytes, Self { groups, leases, warnings }) = base::task::run_blocking(move || {
            let largest = self.groups.iter().map(ListedGroup::held_bytes).max().unwrap_or(0);
            (largest + size_of_val(self.groups.as_slice()) as u64, self)
        })
        .await;
        // A tenant can always list its alerts, if only with one request at a time.
        let held_bytes = held_bytes.min(context.request_resources(tenant).memory.limit_bytes() / 2);
        let reply = ListReply::new(context, tenant, held_bytes)?;
        let open = format!(r#"{{"status":"success","data":{{{more}"{key}":["#);
        let warnings =
            if warnings.is_empty() { String::new() } else { format!(r#","warnings":{}"#, json!(warnings)) };
        let close = format!(r#"]}},"errorType":"","error":""{warnings}}}"#);
        let mut parts = list(open, Box::new(groups.into_iter().flat_map(items)), close);
        let write = move |buffer: &mut Vec<u8>| {
            let _held = &leases;
            Ok(parts.next().map(|part| buffer.extend_from_slice(part.as_bytes())).is_some())
        };
        reply.parts("application/json", Box::new(write)).await
    }
}

impl ListedGroup {
    /// Adds the field `condition` to each rule.
    pub fn with_conditions(self) -> Self {
        Self { has_conditions: true, ..self }
    }

    /// The group's latest results, from this process or from another ruler.
    fn status(&self) -> Arc<GroupStatus> {
        let own = self.group.shared_status();
        self.other
            .clone()
            .filter(|other| other.evaluated_ns > own.evaluated_ns || own.rules.is_empty())
            .unwrap_or(own)
    }

    /// Estimates the memory for one copy of the group's texts: about a third of the quota that the group and its alerts use.
    fn held_bytes(&self) -> u64 {
        let status = self.group.shared_status();
        let alerts: usize = status.rules.iter().flat_map(|rule| &rule.alerts).map(Alert::bytes).sum();
        (alerts as u64 + self.group.charged_bytes()) / 3
    }

    /// The pending and firing alerts of all rules.
    fn alerts(self) -> Box<dyn Iterator<Item = Parts> + Send> {
        let status = self.status();
        Box::new(
            (0..status.rules.len())
                .flat_map(move |at| alerts_of(&self.group, status.clone(), at, &self.policy)),
        )
    }

    /// The field `owner` with a comma after it; empty for a group that stores none.
    pub fn owner_field(&self) -> String {
        let Some(Owner { name, policy }) = &self.group.definition.owner else { return String::new() };
        let name = self.policy.hidden().mask_text(name);
        let hidden = Vec::from_iter(policy.hidden().names());
        format!(r#""owner":{},"#, json!({"name": name, "selectors": policy.selectors(), "hidden": hidden}))
    }

    /// The group as in Prometheus' answer, with the rules at the positions `rules`, and with the fields of `more` first.
    pub fn parts(self, rules: Vec<usize>, with_alerts: bool, more: &str) -> Parts {
        let status = self.status();
        let group = self.group;
        let fields = json!({
            "name": group.key.name,
            "file": group.key.namespace,
            "interval": seconds(self.interval_ns),
            "limit": group.definition.limit,
            "evaluationTime": status.seconds,
            "lastEvaluation": status.evaluated_ns.map_or(NEVER.to_owned(), rfc3339),
        });
        let rules = rules.into_iter().filter_map(move |at| -> Option<Parts> {
            let rule = group.rules.get(at)?;
            let mut fields = rule_json(rule, status.rules.get(at).unwrap_or(&RuleStatus::default()));
            if self.has_conditions {
                fields["condition"] = super::condition::of_expression(&rule.expression);
            }
            if !rule.definition.is_alert() {
                return Some(Box::new(once(fields.to_string())));
            }
            let alerts = if with_alerts {
                alerts_of(&group, status.clone(), at, &self.policy)
            } else {
                Box::new(std::iter::empty())
            };
            Some(list(open_list(&fields, "", "alerts"), alerts, "]}".to_owned()))
        });
        list(open_list(&fields, more, "rules"), Box::new(rules), "]}".to_owned())
    }
}

/// Yields `open`, then the items separated by commas, then `close`.
fn list(open: String, items: Box<dyn Iterator<Item = Parts> + Send>, close: String) -> Parts {
    let items =
        items.enumerate().flat_map(|(at, item)| (at > 0).then(|| ",".to_owned()).into_iter().chain(item));
    Box::new(once(open).chain(items).chain(once(close)))
}

/// Begins a JSON object whose last field is the list `key`, as in `{"name":"a","rules":[`. The fields in `more` come before `fields`.
fn open_list(fields: &Value, more: &str, key: &str) -> String {
    let text = fields.to_string();
    let fields = text.strip_prefix('{').and_then(|text| text.strip_suffix('}')).unwrap_or_default();
    format!(r#"{{{more}{fields},"{key}":["#)
}

fn alerts_of(
    group: &Group,
    status: Arc<GroupStatus>,
    rule: usize,
    policy: &Policy,
) -> Box<dyn Iterator<Item = Parts> + Send> {
    let count = status.rules.get(rule).map_or(0, |rule| rule.alerts.len());
    let provenance = group.rules.get(rule).map(|rule| rule.provenance.clone());
    let policy = policy.clone();
    Box::new((0..count).filter_map(move |at| -> Option<Parts> {
        let alert = status.rules.get(rule)?.alerts.get(at)?;
        let view = policy.view_alert(&alert.texts.labels, provenance.as_deref())?;
        Some(Box::new(once(alert_json(alert, &view).to_string())))
    }))
}

/// A rule without its alerts.
fn rule_json(rule: &ParsedRule, status: &RuleStatus) -> Value {
    let definition = &rule.definition;
    let mut fields = json!({
        "name": definition.name(),
        "query": definition.expr,
        "labels": definition.labels,
        "health": status.health(),
        // Clients show no other message for a rule, so warnings go here too. `health` distinguishes them from errors.
        "lastError": status.error.as_deref().or(status.warning.as_deref()).unwrap_or(""),
        "evaluationTime": status.seconds,
        "lastEvaluation": status.evaluated_ns.map_or(NEVER.to_owned(), rfc3339),
        "type": if definition.is_alert() { "alerting" } else { "recording" },
    });
    if !status.blind.is_empty() {
        fields["blind"] = status.blind.iter().map(rules::blind::BlindSelector::to_json).collect();
    }
    if let Some(since_ns) = status.frozen_since_ns {
        fields["frozenSince"] = rfc3339(since_ns).into();
    }
    if definition.is_alert() {
        let state = status.alerts.iter().map(|alert| alert.state).max().unwrap_or(AlertState::Inactive);
        fields["state"] = state.name().into();
        fields["duration"] = seconds(rule.timing.hold_ns).into();
        fields["keepFiringFor"] = seconds(rule.timing.keep_firing_ns).into();
        fields["annotations"] = json!(definition.annotations);
    }
    fields
}

fn alert_json(alert: &Alert, view: &AlertView<'_>) -> Value {
    let annotations: Map<String, Value> = alert
        .annotations()
        .filter_map(|(name, text)| Some((name.clone(), view.annotation(name, text)?.into())))
        .collect();
    let mut fields = json!({
        "labels": view.labels,
        "annotations": annotations,
        "state": alert.state.name(),
        "activeAt": rfc3339(alert.active_ns),
        "value": format_float(if view.shows_series { alert.value } else { f64::NAN }, b'e', -1),
    });
    if let Some(since_ns) = alert.keep_firing_since_ns {
        fields["keepFiringSince"] = rfc3339(since_ns).into();
    }
    fields
}

fn seconds(ns: i64) -> f64 {
    ns as f64 / 1e9
}
