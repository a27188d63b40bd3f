//! Describes the differences between the compactors' retention settings. The texts name neither tenants nor
//! selectors, because the status is readable without a token.

use super::settings::{RetentionSettings, TenantRetention};
use base::unit::{ByteSize, DAY_NS, Period};
use cluster::disks::names_text;
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::Arc;

/// Keys in the order of [`model::Signal::ALL`].
const PERIOD_KEYS: [&str; 3] = ["retention_period", "compactor_blocks_retention_period", "block_retention"];
const SIZE_KEYS: [&str; 3] = ["logs_retention_size", "blocks_retention_size", "traces_retention_size"];
/// Maximum number of tenants that the log names.
const TENANTS_MAX: usize = 20;

/// Compactors with equal settings.
pub(super) struct Group {
    pub settings: Arc<RetentionSettings>,
    /// The compactors that have not left the cluster, whether they are running or missing.
    pub staying: Vec<Arc<str>>,
    left: Vec<Arc<str>>,
}

impl Group {
    /// Adds `node` to the group that has these `settings`, and creates that group if necessary.
    pub fn add(groups: &mut Vec<Self>, settings: &Arc<RetentionSettings>, node: &Arc<str>, has_left: bool) {
        let at = groups.iter().position(|group| group.settings == *settings).unwrap_or_else(|| {
            groups.push(Self { settings: settings.clone(), staying: Vec::new(), left: Vec::new() });
            groups.len() - 1
        });
        let nodes = if has_left { &mut groups[at].left } else { &mut groups[at].staying };
        nodes.push(node.clone());
    }
}

/// The value of one key. `identity` is used to compare values, and `shown` is the text that is safe to
/// publish.
struct Entry {
    key: &'static str,
    identity: String,
    shown: String,
}

/// Returns the notes for the status, and some of the tenants whose overrides differ. The settings of the nodes in `unknown` cannot be read.
pub(super) fn describe(groups: &[Group], unknown: &[Arc<str>]) -> (Vec<String>, Vec<String>) {
    let mut notes = Vec::new();
    let tenants = differing_tenants(groups);
    if groups.len() > 1 {
        let mut parts = differences(groups, |settings| {
            [size_entries(settings), entries(&settings.defaults)].into_iter().flatten().collect()
        });
        if let Some(tenant) = tenants.first() {
            let of_tenant = differences(groups, |settings| entries(settings.of(tenant))).join("; ");
            parts.push(match tenants.len() {
                1 => format!("for one tenant, which the log names, {of_tenant}"),
                count => format!("for the first of {count} tenants, which the log names, {of_tenant}"),
            });
        }
        notes.push(format!(
            "the compactors disagree about retention, so the longest period holds: {}",
            parts.join("; ")
        ));
        let left = Vec::from_iter(
            groups.iter().filter(|group| group.staying.is_empty()).flat_map(|group| group.left.clone()),
        );
        notes.extend((!left.is_empty()).then(|| {
            format!(
                "the retention of {} holds for up to an hour after leaving the cluster, or until `trefoil cluster forget NODE`",
                names_text(&left)
            )
        }));
    }
    if !unknown.is_empty() && groups.iter().any(|group| *group.settings != RetentionSettings::default()) {
        notes.push(format!(
            "retention waits for the settings of {}, which has not stored them yet",
            names_text(unknown)
        ));
    }
    (notes, tenants.into_iter().take(TENANTS_MAX).map(str::to_owned).collect())
}

/// The tenants that have an override on some compactor, and not the same retention on all.
fn differing_tenants(groups: &[Group]) -> BTreeSet<&str> {
    let overridden = groups.iter().flat_map(|group| group.settings.overrides.keys()).map(String::as_str);
    let differs = |tenant: &&str| {
        groups.windows(2).any(|pair| pair[0].settings.of(tenant) != pair[1].settings.of(tenant))
    };
    overridden.filter(differs).collect()
}

/// Returns one text for each key that differs, such as `retention_period is 90d on a, b, but 3d on c`.
/// `entries_of` must return the same keys in the same order for every group.
fn differences(groups: &[Group], entries_of: impl Fn(&RetentionSettings) -> Vec<Entry>) -> Vec<String> {
    let all: Vec<Vec<Entry>> = groups.iter().map(|group| entries_of(&group.settings)).collect();
    let describe_key = |at: usize| {
        // Each distinct value of this key, with the nodes that have it.
        let mut values: Vec<(&Entry, Vec<Arc<str>>)> = Vec::new();
        for (group, entry) in groups.iter().zip(all.iter().map(|entries| &entries[at])) {
            let nodes = group.staying.iter().chain(&group.left).cloned();
            match values.iter_mut().find(|(known, _)| known.identity == entry.identity) {
                Some((_, known)) => known.extend(nodes),
                None => values.push((entry, nodes.collect())),
            }
        }
        values.iter_mut().for_each(|(_, nodes)| nodes.sort());
        values.sort_by(|a, b| a.1.cmp(&b.1));
        let text = |(at, (entry, nodes)): (usize, &(&Entry, Vec<Arc<str>>))| {
            // Two different lists of rules can have the same public text, such as `one rule`.
            let looks_equal = values[..at].iter().any(|(earlier, _)| earlier.shown == entry.shown);
            format!("{} on {}", if looks_equal { "different" } else { &entry.shown }, names_text(nodes))
        };
        let texts: Vec<_> = values.iter().enumerate().map(text).collect();
        (values.len() > 1).then(|| format!("{} is {}", values[0].0.key, texts.join(", but ")))
    };
    (0..all.first().map_or(0, Vec::len)).filter_map(describe_key).collect()
}

fn size_entries(settings: &RetentionSettings) -> Vec<Entry> {
    let of_all = [
        ("retention_free_space", settings.free_bytes),
        ("retention.total", settings.total_bytes.unwrap_or(0)),
    ];
    let sizes = SIZE_KEYS.into_iter().zip(settings.size_bytes).chain(of_all);
    let entry = |(key, bytes): (&'static str, u64)| {
        let shown = if bytes == 0 { "off".to_owned() } else { ByteSize(bytes).to_string() };
        Entry { key, identity: bytes.to_string(), shown }
    };
    sizes.map(entry).collect()
}

fn entries(retention: &TenantRetention) -> Vec<Entry> {
    let plain = |key, shown: String| Entry { key, identity: shown.clone(), shown };
    let periods =
        PERIOD_KEYS.into_iter().zip(retention.periods).map(|(key, period)| plain(key, period_text(period)));
    let sampling = retention.trace_sampling.map_or("off".to_owned(), |(after, millionths)| {
        format!("{} with a share of {}", period_text(after), f64::from(millionths) / 1e6)
    });
    let others = [
        rules("retention_stream", &retention.streams),
        rules("downsampling", &retention.downsampling),
        rules("label_aggregation", &retention.label_aggregation),
        plain("trace_sampling_after", sampling),
    ];
    periods.chain(others).collect()
}

fn rules(key: &'static str, rules: &[impl Debug]) -> Entry {
    let shown = match rules.len() {
        0 => "empty".to_owned(),
        1 => "one rule".to_owned(),
        count => format!("a list of {count} rules"),
    };
    Entry { key, identity: format!("{rules:?}"), shown }
}

fn period_text(period: Period) -> String {
    match period.ns() {
        0 => "unlimited".to_owned(),
        ns if ns % DAY_NS == 0 => format!("{}d", ns / DAY_NS),
        _ => period.to_string(),
    }
}
