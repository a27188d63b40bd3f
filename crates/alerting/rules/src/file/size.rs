//! Estimates the memory that a rule group takes when it is parsed and evaluated. Only its texts are scanned,
//! so that a group can be rejected before its regular expressions are compiled. The constants below are
//! estimates in bytes, unless their names say otherwise.

use super::slo::SLO_TARGET;
use super::{Rule, RuleGroup};
use crate::regex_size::regex_bytes;
use std::collections::{BTreeMap, HashSet};
use xxhash_rust::xxh3::xxh3_64;

/// The task of a group, its metrics, and its entries in the ruler and the store.
const GROUP_BYTES: u64 = 18_000;

/// Copies of the name and the namespace: in keys, records and labels of metrics.
const NAME_COPIES: u64 = 16;

/// A rule as written and as parsed, with its state and status.
const RULE_BYTES: u64 = 900;

/// Copies of a text: as written, with the labels of the group, as parsed, and as YAML.
const TEXT_COPIES: u64 = 4;

/// The overhead of a map of labels or annotations (two copies, each with one tree node), and of each entry in
/// it.
const MAP_BYTES: u64 = 1200;
const ENTRY_BYTES: u64 = 200;

/// A name, number or text in an expression, with its node in the syntax tree.
const TOKEN_BYTES: u64 = 150;

/// The overhead of a template with its predefined variables, of each command in it, and of each operand.
const TEMPLATE_BYTES: u64 = 5000;
const COMMAND_BYTES: u64 = 500;
const OPERAND_BYTES: u64 = 100;

/// A use of a regular expression with its caches. Equal expressions share their program.
const REGEX_USE_BYTES: u64 = 1500;

/// Maximum estimated size of a compiled program that equal expressions share. Larger programs are compiled
/// for each use.
const SHARED_PROGRAM_BYTES_MAX: u64 = 64 << 10;

/// The measures of a group that have limits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GroupSize {
    /// Number of rules, including rules that are generated from SLOs.
    pub rules: usize,
    pub slos: usize,
    /// Estimated memory.
    pub bytes: u64,
    /// Upper bound on the number of keys, values, lists and maps in the group's YAML.
    pub yaml_nodes: u64,
}

impl GroupSize {
    pub fn of(namespace: &str, group: &RuleGroup) -> Self {
        let mut counter = SizeCounter::new(namespace, &group.name, &group.labels, &group.source_tenants);
        group.rules.iter().for_each(|rule| counter.add(rule));
        counter.size
    }
}

/// Adds up the size of a group rule by rule.
pub(super) struct SizeCounter {
    pub size: GroupSize,
    /// Every rule has a copy of the labels of its group, and an alerting rule parses them.
    group_label_bytes: u64,
    group_template_bytes: u64,
    /// Hashes of the regular expressions whose compiled program has already been counted.
    programs: HashSet<u64>,
}

impl SizeCounter {
    pub fn new(namespace: &str, name: &str, labels: &BTreeMap<String, String>, tenants: &[String]) -> Self {
        let group_label_bytes = map_bytes(labels);
        let tenant_bytes: u64 = tenants.iter().map(|tenant| ENTRY_BYTES + text_bytes(tenant)).sum();
        let name_bytes = NAME_COPIES * (namespace.len() + name.len()) as u64;
        let size = GroupSize {
            bytes: GROUP_BYTES + name_bytes + group_label_bytes + tenant_bytes,
            yaml_nodes: (20 + 2 * labels.len() + tenants.len()) as u64,
            ..GroupSize::default()
        };
        let group_template_bytes = labels.values().map(|text| template_bytes(text)).sum();
        Self { size, group_label_bytes, group_template_bytes, programs: HashSet::new() }
    }

    pub fn add(&mut self, rule: &Rule) {
        let mut bytes = RULE_BYTES + text_bytes(rule.name()) + self.group_label_bytes;
        bytes += map_bytes(&rule.labels) + map_bytes(&rule.annotations);
        if rule.is_alert() {
            let texts = rule.labels.values().chain(rule.annotations.values());
            let templates = texts.filter(|text| text.contains("{{"));
            // Each template has a copy of the name.
            bytes += templates.map(|text| template_bytes(text) + rule.alert.len() as u64).sum::<u64>();
            bytes += self.group_template_bytes;
            bytes += (self.group_template_bytes / TEMPLATE_BYTES).saturating_mul(rule.alert.len() as u64);
        }
        let bytes = bytes.saturating_add(self.expression_bytes(&rule.expr));
        self.size.rules += 1;
        self.size.slos += usize::from(rule.record == SLO_TARGET);
        self.size.bytes = self.size.bytes.saturating_add(bytes);
        self.size.yaml_nodes += (13 + 2 * (rule.labels.len() + rule.annotations.len())) as u64;
    }

    /// Estimates the memory of a parsed expression with a rough scan that charges for each word, `(` and `-`.
    /// A string that follows `~`, as in `=~` or `!~`, is charged as a regular expression.
    fn expression_bytes(&mut self, text: &str) -> u64 {
        let is_word = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b':' | b'.');
        let mut bytes = text_bytes(text);
        let mut rest = text.as_bytes();
        let mut previous = b' ';
        while let Some((&first, after)) = rest.split_first() {
            rest = after;
            let more = match first {
                b'"' | b'\'' | b'`' => {
                    let (literal, after) = rest.split_at(literal_length(rest, first));
                    rest = after.get(1..).unwrap_or_default();
                    if previous == b'~' { self.regex_use_bytes(literal) } else { 0 }
                }
                // A quotation mark in a comment does not start a string.
                b'#' => {
                    rest = rest.split_at(rest.iter().take_while(|byte| **byte != b'\n').count()).1;
                    continue;
                }
                b'(' | b'-' => TOKEN_BYTES,
                _ if is_word(first) => {
                    rest = rest.split_at(rest.iter().take_while(|byte| is_word(**byte)).count()).1;
                    TOKEN_BYTES
                }
                _ if first.is_ascii_whitespace() => continue,
                _ => 0,
            };
            (bytes, previous) = (bytes.saturating_add(more), first);
        }
        bytes
    }

    fn regex_use_bytes(&mut self, pattern: &[u8]) -> u64 {
        let program_bytes = regex_bytes(pattern);
        let is_shared = program_bytes <= SHARED_PROGRAM_BYTES_MAX && !self.programs.insert(xxh3_64(pattern));
        REGEX_USE_BYTES.saturating_add(if is_shared { 0 } else { program_bytes })
    }
}

/// Length of the text up to its closing `quote`.
fn literal_length(text: &[u8], quote: u8) -> usize {
    let mut at = 0;
    while let Some(byte) = text.get(at).filter(|byte| **byte != quote) {
        at += if *byte == b'\\' && quote != b'`' { 2 } else { 1 };
    }
    at.min(text.len())
}

fn template_bytes(text: &str) -> u64 {
    if !text.contains("{{") {
        return 0;
    }
    let count = |text: &str, bytes: &[u8]| text.bytes().filter(|byte| bytes.contains(byte)).count() as u64;
    let actions = text.split("{{").skip(1).map(|rest| {
        // `}}` can occur in a string or a comment, so an action with one may reach up to the last `}}`.
        let action = rest.rsplit_once("}}").map_or(rest, |(action, _)| action).trim();
        COMMAND_BYTES * (1 + count(action, b"|(")) + OPERAND_BYTES * count(action, b" \t\r\n.")
    });
    TEMPLATE_BYTES + text.len() as u64 + actions.sum::<u64>()
}

fn text_bytes(text: &str) -> u64 {
    TEXT_COPIES * text.len() as u64
}

fn map_bytes(map: &BTreeMap<String, String>) -> u64 {
    let entries = map.iter().map(|(name, value)| ENTRY_BYTES + text_bytes(name) + text_bytes(value));
    if map.is_empty() { 0 } else { MAP_BYTES + entries.sum::<u64>() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bytes_of(expr: &str) -> u64 {
        let rule = Rule { record: "r".to_owned(), expr: expr.to_owned(), ..Rule::default() };
        GroupSize::of("", &RuleGroup { rules: vec![rule], ..RuleGroup::default() }).bytes
    }

    #[test]
    fn short_regular_expressions_with_large_programs_count() {
        assert!(bytes_of(r#"up{a=~"api|web.*", b="(\\pL{50}){10}"}"#) < 60_000);
        for large in [r#"up{a=~"(\\pL{50}){10}"}"#, "up # it's\n{a !~ `[\\pLx]{1,500}`}"] {
            assert!((20 << 20..40 << 20).contains(&bytes_of(large)), "{large}: {}", bytes_of(large));
        }
        for odd in ["\"", "a=~\"\\", "a=~'))]]{9999999999}{9}([('", "a=~'([)](]){2}'"] {
            assert!(bytes_of(odd) > GROUP_BYTES);
        }
    }
}
