//! The settings that a reload applies, and the names of the changed ones that need a restart.

use config::Config;

/// Generates both the list of reloadable keys and the function that copies them, from one declaration.
macro_rules! reloaded {
    ($( $first:ident $(. $rest:ident)* ),* $(,)?) => {
        /// Keys and sections that a reload applies. All others need a restart.
        pub const RELOADED_KEYS: &[&str] = &[$( concat!(stringify!($first) $(, ".", stringify!($rest))*) ),*];

        /// Returns the configuration in effect after a reload: `running`, with the reloadable keys taken from
        /// `loaded`.
        pub fn after_reload(running: &Config, loaded: &Config) -> Config {
            let mut config = running.clone();
            $( config.$first$(.$rest)* = Clone::clone(&loaded.$first$(.$rest)*); )*
            config
        }
    };
}

reloaded![
    retention,
    compactor.retention_enabled,
    compactor.logs_retention_size,
    compactor.blocks_retention_size,
    compactor.traces_retention_size,
    compactor.retention_free_space,
    limits_config,
    runtime_config.file,
    trefoil.backup,
    trefoil.sign_in.users,
    trefoil.basic_auth_users,
    trefoil.role_bindings,
    global,
    scrape_configs,
    scrape_config_files,
    remote_write,
    rule_files,
    ruler.external_labels,
    alertmanager.webhook_url,
    alertmanager.fallback_config_file,
];

/// Prefixes of the keys that decide whom a user or role binding refers to, and what it hides. A change of
/// these keys blocks the reload. Bindings written for the new values could permit too much under the old
/// ones, and a successful reload would make the operator believe that a removed permission has ended.
const ACCESS_KEYS: [&str; 5] =
    ["trefoil.audit_queries", "trefoil.hidden_fields", "trefoil.require_token", "trefoil.sign_in", "lbac"];

/// Keys that decide which data a retention applies to.
const DATA_KEYS: [&str; 4] = ["auth_enabled", "common.path_prefix", "common.storage", "storage_config"];

/// Returns the keys that differ between the configuration `in_force` and the `loaded` one. `started` is the
/// configuration with which the server started.
pub fn pending_keys(started: &Config, in_force: &Config, loaded: &Config) -> Vec<String> {
    let mut keys = Vec::new();
    for section in loaded.changed_keys(in_force) {
        match keys_below(section, in_force, loaded) {
            Some(below) => keys.extend(below.iter().map(|key| format!("{section}.{key}"))),
            None => keys.push(section.to_owned()),
        }
    }
    // The sign-in endpoints exist only if the server started with a sign-in method. They remain when the last
    // user is removed.
    if !started.trefoil.sign_in.is_enabled() && loaded.trefoil.sign_in.is_enabled() {
        keys.push("trefoil.sign_in".to_owned());
    }
    // The ruler's remote write keeps the external labels that it started with.
    if loaded.ruler.remote_write.enabled && started.global.external_labels != loaded.global.external_labels {
        keys.push("ruler.remote_write".to_owned());
    }
    keys.sort();
    keys.dedup();
    keys
}

/// Returns the changed keys within `section`, or `None` if the section is reported as a whole.
fn keys_below(section: &str, old: &Config, new: &Config) -> Option<Vec<&'static str>> {
    macro_rules! sections {
        ($($name:ident),*) => {
            $( if section == stringify!($name) { return Some(new.$name.changed_keys(&old.$name)); } )*
        };
    }
    sections!(alertmanager, common, compactor, distributor, ingester, lbac, memberlist, querier, ruler);
    sections!(runtime_config, server, trefoil);
    None
}

/// Returns the `pending` keys that block the whole reload. `changes_retention` says whether the new
/// configuration would delete different data.
pub fn blocking_keys(pending: &[String], changes_retention: bool) -> Vec<&str> {
    let of_data = if changes_retention { &DATA_KEYS[..] } else { &[] };
    let blocks = |key: &&str| ACCESS_KEYS.iter().chain(of_data).any(|start| key.starts_with(start));
    pending.iter().map(String::as_str).filter(blocks).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::unit::{Period, SECOND_NS};

    fn pending(change: impl FnOnce(&mut Config)) -> Vec<String> {
        let old = Config::default();
        let mut new = Config::default();
        change(&mut new);
        pending_keys(&old, &after_reload(&old, &new), &new)
    }

    #[test]
    fn only_the_keys_that_need_a_restart_are_named() {
        let keys = pending(|new| {
            new.rule_files.push("rules.yml".to_owned());
            new.global.external_labels.insert("region".to_owned(), "us".to_owned());
            new.ruler.external_labels.clone_from(&new.global.external_labels);
            new.ruler.evaluation_interval = Period(SECOND_NS);
            new.compactor.retention_enabled = true;
            new.server.http_listen_port = 1;
            new.trefoil.cluster_secret = config::Secret::new("another");
        });
        assert_eq!(keys, ["ruler.evaluation_interval", "server.http_listen_port", "trefoil.cluster_secret"]);
        assert_eq!(blocking_keys(&keys, true), [""; 0]);
    }

    #[test]
    fn the_first_user_and_a_retention_for_other_storage_need_a_restart_of_the_whole_file() {
        let keys = pending(|new| _ = new.trefoil.sign_in.users.entry("ann".to_owned()).or_default());
        assert_eq!(blocking_keys(&keys, false), ["trefoil.sign_in"]);
        let keys = pending(|new| new.common.storage.filesystem.chunks_directory = "staging".to_owned());
        assert_eq!(blocking_keys(&keys, false), [""; 0]);
        assert_eq!(blocking_keys(&keys, true), ["common.storage"]);
    }

    #[test]
    fn the_reference_lists_each_reloaded_key() {
        let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/reference/configuration-files.md");
        let page = std::fs::read_to_string(page).unwrap();
        for key in RELOADED_KEYS.iter().chain(&ACCESS_KEYS).chain(&DATA_KEYS) {
            assert!(page.contains(&format!("`{key}`")), "{key}");
        }
    }
}
