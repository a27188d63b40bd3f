//! How often the alerts of each rule have fired, from the history that evaluations write to the logs.

use base::unit::MINUTE_NS;
use base::{ByteBudget, Error, ErrorKind, Result};
use futures_util::StreamExt as _;
use label_access::Policy;
use model::stream::fingerprint;
use model::{BoxFuture, Labels, OwnStream, Projection, Select, Selection, Signal, Tenant, TimeRange};
use serde::Deserialize;
use std::collections::{BTreeMap, HashMap};

/// Alerts that resolve within this time need no human action.
pub const SHORT_NS: i64 = 5 * MINUTE_NS;

/// At most this many alert state changes are counted.
const CHANGES_MAX: usize = 5_000_000;

/// Memory of an alert in the maps that count it, besides its name.
const ALERT_BYTES: usize = 120;

/// Alerts of one rule, or of all rules with its name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RuleNoise {
    pub name: String,
    /// Alerts that began to fire.
    pub alerts: u64,
    /// Number of these alerts that were resolved within [`SHORT_NS`].
    pub short: u64,
    /// Total firing time of the alerts whose start and resolution are both in the history.
    pub firing_ns: i64,
    /// Total firing time, up to the end of the range, of the alerts whose resolution is not in the history.
    pub open_ns: i64,
    /// Time at which the last alert began to fire.
    pub last_ns: i64,
}

/// Part of a line of the history.
#[derive(Deserialize)]
struct HistoryLine {
    state: String,
    labels: Labels,
}

/// Change of an alert: its time, the alert as a hash of its labels, and whether it began to fire.
type Change = (i64, u64, bool);

/// Counts the alerts of `tenant` in `range` that `policy` permits, noisiest rule first. Everything that it
/// reads and keeps is counted on `memory`.
///
/// # Errors
/// Errors of the store, and [`ErrorKind::Limit`] for too many changes.
pub fn noise<'a>(
    select: &'a dyn Select,
    tenant: &'a Tenant,
    range: TimeRange,
    memory: &'a ByteBudget,
    policy: &'a Policy,
) -> BoxFuture<'a, Result<Vec<RuleNoise>>> {
    Box::pin(async move {
        let mut runs = select.select(Selection {
            matchers: vec![OwnStream::AlertHistory.matcher()?],
            projection: Projection { body: true, metadata: false },
            ..Selection::new(tenant.clone(), Signal::Line, range, memory.clone())
        });
        let mut changes = Vec::<Change>::new();
        let mut names = HashMap::<u64, String>::new();
        let mut lease = memory.lease(0)?;
        while let Some(run) = runs.next().await {
            let mut bytes = 0;
            for row in run?.rows.rows() {
                // Other lines may have been pushed to the stream.
                let Ok(HistoryLine { state, labels }) = serde_json::from_slice(row.body) else { continue };
                let alert = fingerprint(labels.bytes());
                let Some(labels) = policy.alert_labels(&labels) else { continue };
                names.entry(alert).or_insert_with(|| {
                    let name = labels.get("alertname").unwrap_or_default();
                    bytes += ALERT_BYTES + 2 * name.len();
                    name.to_owned()
                });
                bytes += size_of::<Change>();
                changes.push((row.ts_ns, alert, state == "firing"));
            }
            lease.grow(bytes as u64)?;
            if changes.len() > CHANGES_MAX {
                let text = format!(
                    "there are more than {CHANGES_MAX} changes of alerts; choose a shorter time range"
                );
                return Err(Error::new(ErrorKind::Limit, text));
            }
        }
        // Sort the changes, because runs arrive only roughly in order. At equal times an end sorts before a
        // start, because an alert can end and begin again in one evaluation.
        Ok(base::task::run_blocking(move || {
            let _held = lease;
            changes.sort_unstable();
            count(&changes, &names, range.end_ns)
        })
        .await)
    })
}

fn count(changes: &[Change], names: &HashMap<u64, String>, end_ns: i64) -> Vec<RuleNoise> {
    let mut rules: BTreeMap<&str, RuleNoise> = BTreeMap::new();
    let mut firing: HashMap<u64, i64> = HashMap::new();
    for (ts_ns, alert, begins) in changes {
        let name = names.get(alert).map_or("", String::as_str);
        let rule =
            rules.entry(name).or_insert_with(|| RuleNoise { name: name.to_owned(), ..RuleNoise::default() });
        if *begins {
            (rule.alerts, rule.last_ns) = (rule.alerts + 1, *ts_ns);
            firing.insert(*alert, *ts_ns);
        } else if let Some(fired_ns) = firing.remove(alert) {
            rule.short += u64::from(ts_ns - fired_ns <= SHORT_NS);
            rule.firing_ns += ts_ns - fired_ns;
        }
    }
    for (alert, fired_ns) in firing {
        if let Some(rule) = names.get(&alert).and_then(|name| rules.get_mut(name.as_str())) {
            rule.open_ns = rule.open_ns.saturating_add(end_ns.saturating_sub(fired_ns));
        }
    }
    let mut rules: Vec<_> = rules.into_values().filter(|rule| rule.alerts > 0).collect();
    rules.sort_unstable_by(|a, b| b.alerts.cmp(&a.alerts).then_with(|| a.name.cmp(&b.name)));
    rules
}

#[cfg(test)]
mod tests;
