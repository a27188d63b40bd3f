//! Review of keys without effect. A misspelt or misplaced protective key is rejected, because the server would be open without it. Other
//! unknown keys get the name of the key that they resemble.
//!
//! | a key is taken for a protective one if | example |
//! |---|---|
//! | its whole path is nearly that key's | `memberlist.tls_enable`, `trefiol.requireToken` |
//! | it has nearly that key's name, which no other key has | `server.require_token` |
//! | it has nearly that key's name, which is common, and is in a file where no product has such a key | `server.tls.cert_file` |
//! | it has `firewall` in its path | `alertmanager.receivers_firewall.block.private_addresses` |
//!
//! A protective key without a value is rejected, too, unless its default protects. So is a misspelling of a key that decides which data
//! are kept, where, or for how long.

use crate::effect::{Effects, KeyEffect, Reason, not_needed};
use crate::protective::{self, ProtectiveKey};
use crate::spelling::{self, Spelling};
use crate::tree;
use crate::walk::{self, Table};
use config::Config;
use config::yaml::{self, Mismatch};
use serde_json::Value;

const UNKNOWN_KEY: Reason = Reason::unknown_key("unknown key");

/// The section that no other product has, so that each unknown key in it is a mistake.
const OWN_SECTION: &str = "trefoil.";

/// Prefixes of top-level keys that by convention only hold YAML anchors. Their content is reviewed where it is used.
const ANCHOR_PREFIXES: [&str; 2] = ["x-", "."];

/// Substrings that identify the keys which decide what data is kept, where, and for how long.
const KEEPING: [&str; 14] = [
    "retention",
    "relabel",
    "drop_labels",
    "filter_policies",
    "policy_",
    "sampling",
    "label_aggregation",
    "otlp_config",
    "block_ingestion",
    "max_pin",
    "bucketnames",
    "common.path_prefix",
    "chunks_directory",
    "storage_prefix",
];

/// Sections and lists that select what is collected, evaluated or passed on. Without one of them, all of that stops.
const SELECTING: [&str; 5] =
    ["scrape_configs", "scrape_config_files", "rule_files", "remote_write", "alerting"];

const FIREWALL: &str = "firewall";

const MIMIR_KEY: &str = "this is a key of Mimir and Tempo, but the file is read as Trefoil's own, because it has `trefoil`, \
                         `auth_enabled` or a section of Loki";

const CONSEQUENCE: &str = "The server would be less protected than intended; correct or remove the key";

/// The keys that one kind of file can have.
pub struct Review {
    protective: Vec<ProtectiveKey>,
    /// Paths of all keys and sections.
    known: Vec<(String, Spelling)>,
    /// Paths of the keys that keep or select data.
    keeping: Vec<(String, Spelling)>,
    /// Paths of the keys that must not be null, each with the advice for its rejection.
    need_values: Vec<(String, &'static str)>,
    /// Effect of keys that are in no table.
    unknown: KeyEffect,
}

/// The context of a key without effect. It also applies to all keys below that key.
#[derive(Clone, Copy)]
struct Place<'a> {
    /// Whether no product is known to have the key.
    is_unknown: bool,
    /// The keys that flags have set.
    flags: &'a Value,
}

impl Review {
    /// Creates the review for files that are translated with these tables.
    pub fn new(table: &Table<'_>, others: &Table<'_>, unknown: KeyEffect) -> Self {
        let own = tree::paths(&Config::default_keys());
        let mut known: Vec<String> = own.iter().flat_map(|own| walk::paths_for(table, own)).collect();
        let sections = known.iter().filter_map(|path| Some(path.rsplit_once('.')?.0.to_owned()));
        known.extend(sections.collect::<Vec<_>>());
        known.sort();
        known.dedup();
        let known = known.into_iter().map(|path| (path.clone(), Spelling::of(&path))).collect();
        let keeping = own.iter().filter(|own| KEEPING.iter().any(|part| own.contains(part)));
        let keeping = keeping.flat_map(|own| walk::paths_for(table, own));
        let keeping = keeping.map(|path| (path.clone(), Spelling::of(&path))).collect();
        let need_values = protective::keys_that_need_values()
            .into_iter()
            .flat_map(|(own, advice)| {
                walk::paths_for(table, &own).into_iter().map(move |path| (path, advice))
            })
            .collect();
        Self { protective: protective::keys(table, others), known, keeping, need_values, unknown }
    }

    /// Rejects the protective keys in `effects` that have no value, except those in `safe`, for which the product has a default that
    /// protects.
    pub fn refuse_nulls(&self, effects: &mut Effects, safe: &[&str]) {
        for (path, effect) in effects {
            if *effect == walk::NO_VALUE
                && !safe.contains(&path.as_str())
                && let Some((_, advice)) = self.need_values.iter().find(|(key, _)| key == path)
            {
                let reason = format!(
                    "the key has no value, and its default does not protect the server; {advice}. If the value is a variable, set it"
                );
                *effect = KeyEffect::Refused(reason.into());
            }
        }
    }

    /// Returns the key and effect to report, if they differ from `path` and from the `effect` that the tables give it.
    pub fn key(
        &self,
        path: &str,
        value: &Value,
        effect: &KeyEffect,
        flags: &Value,
    ) -> Option<(String, KeyEffect)> {
        let is_unknown = *effect == self.unknown || effect.is_unknown_key();
        let is_refused = matches!(effect, KeyEffect::Refused(_));
        let off = || (!value.is_null()).then(|| (path.to_owned(), not_needed("it is off")));
        if is_refused && !is_unknown {
            return is_unset(value).then(off).flatten();
        }
        let holds_anchors = ANCHOR_PREFIXES.iter().any(|prefix| path.starts_with(prefix));
        if !holds_anchors && let Some((path, meant)) = self.find(path, value, 0, Place { is_unknown, flags })
        {
            let is_of_mimir = path == protective::MIMIR_TENANTS
                && self.known.iter().any(|(known, _)| known == protective::TENANTS);
            let fault = if is_of_mimir { MIMIR_KEY.into() } else { UNKNOWN_KEY };
            return Some((path, KeyEffect::Refused(fault.with_advice(&format!("{meant} {CONSEQUENCE}")))));
        }
        if !holds_anchors
            && !matches!(effect, KeyEffect::Used)
            && tree::at(flags, path).is_none()
            && let Some((path, meant)) = self.find_keeping(path, value, is_unknown)
        {
            let advice = format!(
                "did you mean `{meant}`? Data would not be kept as intended; correct or remove the key"
            );
            return Some((path, KeyEffect::Refused(UNKNOWN_KEY.with_advice(&advice))));
        }
        let (KeyEffect::Ignored(reason) | KeyEffect::Refused(reason)) = effect else { return None };
        let reason = || match self.nearest(path) {
            Some(meant) => reason.with_advice(&format!("did you mean `{meant}`?")),
            None => reason.clone(),
        };
        match (is_unknown, is_refused) {
            (false, _) => None,
            _ if path.starts_with(OWN_SECTION) || !holds_anchors && self.misspells_section(path, value) => {
                Some((path.to_owned(), KeyEffect::Refused(reason())))
            }
            // Prometheus rejects such a key with any value.
            (true, true) if is_unset(value) && *effect != self.unknown => off(),
            (true, true) => (!tree::is_off(value)).then(|| (path.to_owned(), KeyEffect::Refused(reason()))),
            (true, false) => (!value.is_null()).then(|| (path.to_owned(), KeyEffect::Ignored(reason()))),
        }
    }

    /// Whether `path` has content and is a misspelling of a whole section in [`SELECTING`], such as
    /// `scrape_config`. Ignoring it would drop that content.
    fn misspells_section(&self, path: &str, value: &Value) -> bool {
        let meant = spelling::nearest(path, SELECTING);
        !tree::is_empty(value) && meant.is_some() && meant == self.nearest(path)
    }

    /// Finds the first key at or below `path` that is a misspelling of a key that retains or selects data, and returns both. An unknown key
    /// may also be a misplaced one.
    fn find_keeping(&self, path: &str, value: &Value, is_unknown: bool) -> Option<(String, &str)> {
        if let Value::Object(keys) = value {
            return keys
                .iter()
                .find_map(|(key, value)| self.find_keeping(&tree::joined(path, key), value, false));
        }
        let written = Spelling::of(path);
        let misplaced = is_unknown.then(|| self.nearest(path)).flatten();
        let near = self
            .keeping
            .iter()
            .filter(|(key, spelling)| key != path && (written.is_near(spelling) || misplaced == Some(key)));
        let (meant, _) = near.min_by_key(|(_, spelling)| written.rank(spelling))?;
        (!tree::is_empty(value)).then(|| (path.to_owned(), meant.as_str()))
    }

    /// Finds the first key at or below `path` that was probably meant as a protective key, and returns it with a hint that names that key.
    /// `depth` counts the enclosing sections that also have no effect.
    fn find(&self, path: &str, value: &Value, depth: usize, place: Place<'_>) -> Option<(String, String)> {
        // If the colon or the space in `key: value` is missing, YAML reads both as the key. The value may be a secret.
        if let (Some((path, value)), Value::Null) = (path.split_once(tree::KEY_ENDS), value) {
            let is_right = self.protective.iter().any(|key| key.meant == path);
            let question =
                || (path.to_owned(), format!("did you mean `{path}`? A colon and a space must follow it."));
            return is_right.then(question).or_else(|| self.find(path, &value.into(), depth, place));
        }
        if let Some(meant) = self.meant(path, value, depth, place) {
            return Some((path.to_owned(), meant));
        }
        let sections = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        let mut keys = sections.iter().filter_map(Value::as_object).flatten();
        keys.find_map(|(key, value)| self.find(&tree::joined(path, key), value, depth + 1, place))
    }

    /// Returns a hint that names the protective key that `path` was probably meant to be.
    fn meant(&self, path: &str, value: &Value, depth: usize, place: Place<'_>) -> Option<String> {
        // These Prometheus flags only enable endpoints, so misspelling one does not weaken protection.
        if tree::is_empty(value) || path.starts_with("--web.enable-") {
            return None;
        }
        let written = Spelling::of(path);
        let is_off = is_unset(value);
        let is_flag = tree::at(place.flags, path).is_some();
        if is_flag
            && !is_off
            && !value.is_object()
            && let Some(flag) = protective::nearest_flag(&written)
        {
            return Some(format!("did you mean `{flag}`?"));
        }
        // The products have far more flags than the tables name, and many clients with passwords and certificates of their own.
        let is_stray = place.is_unknown && !is_flag && !value.is_object();
        let is_in_client =
            depth > 0 && path.rsplit('.').nth(1).is_some_and(|section| section.contains("client"));
        let stands_for = |key: &&ProtectiveKey| {
            let has_section = || spelling::is_near(written.end(2), key.spelling.end(2));
            let may_be_misplaced =
                key.is_unique || is_stray && (depth <= 1 && !is_in_client || has_section());
            written.is_near(&key.spelling) || may_be_misplaced && key.has_name_of(&written)
        };
        let keys =
            self.protective.iter().filter(|key| (!is_off || key.protects_when_off) && key.meant != path);
        // A section without effect may contain a label with this name. In Cortex, the firewall was in the `alertmanager` section.
        let may_be_firewall =
            !is_off && !value.is_object() && (place.is_unknown || path.starts_with("alertmanager."));
        let key = keys.filter(stands_for).min_by_key(|key| written.rank(&key.spelling));
        let key = key.or_else(|| self.firewall_key(path).filter(|_| may_be_firewall))?;
        Some(if key.is_in_file {
            format!("did you mean `{}`?", key.meant)
        } else {
            format!("did you mean `{0}`? This file cannot have it; use --set {0}=VALUE.", key.meant)
        })
    }

    /// Returns the firewall key that `path` was probably meant to be, if `path` contains the word "firewall".
    fn firewall_key(&self, path: &str) -> Option<&ProtectiveKey> {
        let path = path.to_lowercase();
        if !path.contains(FIREWALL) {
            return None;
        }
        let has_networks = |path: &str| path.contains("cidr") || path.contains("network");
        self.protective
            .iter()
            .find(|key| key.meant.contains(FIREWALL) && has_networks(&key.meant) == has_networks(&path))
    }

    /// The known key that `path` is a misspelling of, or else the only one that has its name at another level.
    pub fn nearest(&self, path: &str) -> Option<&str> {
        let written = Spelling::of(path);
        let others = || self.known.iter().filter(|(known, _)| known != path);
        let near = others().filter(|(_, known)| written.is_near(known));
        let mut namesakes = others().filter(|(known, spelling)| {
            spelling.end(1) == written.end(1)
                && (known.starts_with("limits_config.") || known.ends_with(path) || path.ends_with(known))
        });
        let only_namesake = || namesakes.next().filter(|_| namesakes.next().is_none() && path.contains('_'));
        near.min_by_key(|(_, known)| written.rank(known))
            .or_else(only_namesake)
            .map(|(known, _)| known.as_str())
    }

    /// The protective key of Trefoil whose name is nearly `name`, if no other key has that name.
    pub fn unique_key(&self, name: &str) -> Option<&str> {
        let written = Spelling::of(name);
        let keys = self.protective.iter().filter(|key| key.is_unique && key.has_name_of(&written));
        keys.min_by_key(|key| written.rank(&key.spelling)).map(|key| key.meant.as_str())
    }
}

/// Whether `value` turns nothing on: it is empty, false or zero, and so is every key in it. Files that list all defaults have many such
/// keys.
pub fn is_unset(value: &Value) -> bool {
    match value {
        Value::Object(keys) => keys.values().all(is_unset),
        Value::Number(number) => number.as_f64() == Some(0.0),
        Value::String(text) if ["0", "0s", "0B"].contains(&text.as_str()) => true,
        value => tree::is_off(value),
    }
}

/// The hint that names the key which was meant, for an error about an unknown key in a list; empty for other errors.
pub fn suggestion_for(error: &yaml::Error) -> String {
    let Some(Mismatch::UnknownKey { key, known }) = error.mismatch() else { return String::new() };
    let meant = spelling::nearest(tree::without_value(key), known.iter().copied());
    meant.map(|meant| format!("; did you mean `{meant}`?")).unwrap_or_default()
}

#[cfg(test)]
mod tests;
