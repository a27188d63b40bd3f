//! Estimates of the memory that a configuration takes. They are made before the memory is taken, because a short text can stand for
//! a large configuration: aliases, `global` and parent routes are copied to each place that uses them.

use config::yaml::Tree;
use std::collections::BTreeMap;

/// A receiver without its integrations, with its entries in the maps of receivers.
const RECEIVER_BYTES: usize = 1500;

/// Memory of an integration with its default texts. It is held twice: in the configuration, and in the list
/// from which notifications are sent.
const INTEGRATION_BYTES: usize = 5000;

/// Copies of each text: as a setting, in an integration, in the masked text and among the secrets.
const TEXT_COPIES: usize = 4;

/// Any other section or list, such as a route or a time interval.
const SECTION_BYTES: usize = 150;

/// The built-in templates.
const DEFAULT_TEMPLATES_BYTES: usize = 100 << 10;

/// Memory of the syntax tree of a template action (`{{ ... }}`): a fixed part, and a part for each byte of
/// the action.
const ACTION_BYTES: usize = 300;
const BYTES_PER_ACTION_BYTE: usize = 20;

/// Memory of the configuration in `tree`, without its parsed routes and matchers.
pub fn of_tree(tree: &Tree) -> usize {
    let section = |name: &'static str| {
        tree.children().filter(move |(key, _)| *key == name).flat_map(|(_, section)| section.children())
    };
    // The size of the `global` values that each kind of integration copies. The prefix of a key names the
    // kind: `slack_api_url` counts for `slack_configs`, and `smtp_from` for `email_configs`.
    let mut inherited: BTreeMap<&str, usize> = BTreeMap::new();
    for (key, value) in section("global") {
        let kind = key.split('_').next().unwrap_or_default();
        *inherited.entry(if kind == "smtp" { "email" } else { kind }).or_default() += value.text_bytes();
    }
    let of_list = |(key, list): (&str, &Tree)| {
        let Some(kind) = key.strip_suffix("_configs") else { return 0 };
        list.children().count().saturating_mul(INTEGRATION_BYTES + 2 * inherited.get(kind).unwrap_or(&0))
    };
    let receivers =
        section("receivers").map(|(_, one)| RECEIVER_BYTES + one.children().map(of_list).sum::<usize>());
    receivers.sum::<usize>() + tree.text_bytes() * TEXT_COPIES + sections(tree) * SECTION_BYTES
}

/// Counts the nodes without a key, such as list items, at all depths of `tree`.
fn sections(tree: &Tree) -> usize {
    tree.children().map(|(key, child)| usize::from(key.is_empty()) + sections(child)).sum()
}

/// Memory of template `files`, as texts and parsed together with the built-in ones.
pub fn of_templates(files: &BTreeMap<String, String>) -> usize {
    let of_action = |rest: &str| ACTION_BYTES + rest.find("}}").unwrap_or(rest.len()) * BYTES_PER_ACTION_BYTE;
    let of_file = |(name, text): (&String, &String)| {
        name.len() + 2 * text.len() + text.split("{{").skip(1).map(of_action).sum::<usize>()
    };
    DEFAULT_TEMPLATES_BYTES + files.iter().map(of_file).sum::<usize>()
}
