//! Identifies protective keys: those that control authentication, encryption, who can see which data, and what tenants can reach or
//! consume. They are derived from the setting declarations, so a new setting with one of the usual words in its name is covered
//! automatically.

use crate::effect::KeyEffect;
use crate::spelling::{self, Spelling};
use crate::tree;
use crate::walk::{self, Table};
use config::Config;
use serde_json::Value;

/// Words that make a key protective if they occur in its name or in the name of its section.
const WORDS: &[&str] = &[
    "allowed",
    "audit",
    "auth",
    "authorization",
    "blocked",
    "ca",
    "credentials",
    "enforced",
    "firewall",
    "insecure",
    "key",
    "lbac",
    "oauth2",
    "password",
    "protected",
    "required",
    "secret",
    "sse",
    "tls",
    "token",
];

/// Name prefixes of other protective keys.
const NAMES: &[&str] = &[
    "alerting_enabled",
    "alertmanager_max_",
    "alertmanager_notification_rate_limit",
    "anonymous_permissions",
    "backfill",
    "connection_string",
    "deletion_mode",
    "enable_admin_api",
    "enable_api",
    "enable_lifecycle",
    "grpc_listen_address",
    "hidden_fields",
    "http_listen_address",
    "ingest_rules",
    "minimum_labels_number",
    "response_headers",
    "role_bindings",
    "ruler_max_",
    "ruler_min_",
    "service_account",
    "trusted_networks",
    "webhook_url",
];

/// The key that names the file with per-tenant limits.
const RUNTIME_FILE: &str = "runtime_config.file";

/// A section that is protective as a whole. Its keys have common names such as `url`, which mean nothing in other places.
const SIGN_IN: &str = "trefoil.sign_in";

/// The switch that keeps tenants apart, and its name in Mimir and Tempo.
pub const TENANTS: &str = "auth_enabled";
pub const MIMIR_TENANTS: &str = "multitenancy_enabled";

/// The only secret whose absence leaves the server unprotected. If any other secret is missing, the server merely cannot
/// authenticate to another service.
const CLUSTER_SECRET: &str = "trefoil.cluster_secret";

/// Key names that are meaningless without their section.
const VAGUE_NAMES: [&str; 3] = ["enabled", "file", "type"];

/// Sections whose keys have names that no other section of any product has, and the exceptions among these names.
const SECTIONS_WITH_UNIQUE_NAMES: [&str; 4] = ["", "lbac", "limits_config", "trefoil"];
const COMMON_NAMES: [&str; 4] = ["allowed_origins", "response_headers", "s3_sse_", "token_file"];

/// Protective flags whose names differ from their keys, or that have no key.
const FLAGS: &[&str] = &[
    "-auth.label-access-control-enabled",
    "-auth.multitenancy-enabled",
    "-config.file",
    "-server.grpc-tls-ca-path",
    "-server.grpc-tls-cert-path",
    "-server.grpc-tls-client-auth",
    "-server.grpc-tls-key-path",
    "-server.http-tls-ca-path",
    "-server.http-tls-cert-path",
    "-server.http-tls-client-auth",
    "-server.http-tls-key-path",
    "--web.config.file",
    "--web.listen-address",
];

/// Spellings that users know from other programs, each with the key that is meant.
const ALIASES: [(&str, &str); 9] = [
    (MIMIR_TENANTS, TENANTS),
    ("limits_config.ingestion_rules", "limits_config.ingest_rules"),
    ("runtime_config.path", RUNTIME_FILE),
    ("server.grpc_listen_addr", "server.grpc_listen_address"),
    ("server.http_listen_addr", "server.http_listen_address"),
    ("server.listen_addr", "server.http_listen_address"),
    ("server.listen_address", "server.http_listen_address"),
    ("config", "-config.file"),
    ("web.config", "--web.config.file"),
];

/// One way to write a protective key.
#[derive(Clone, Debug)]
pub struct ProtectiveKey {
    pub spelling: Spelling,
    /// The key to write instead of a misspelling.
    pub meant: String,
    /// Whether `meant` is a valid key in the file being reviewed.
    pub is_in_file: bool,
    /// How many trailing names in the path identify the key when it appears in another place.
    name_length: usize,
    /// Whether no other key of any product has this name.
    pub is_unique: bool,
    /// Whether `false` is the value that protects.
    pub protects_when_off: bool,
}

impl ProtectiveKey {
    /// The key `own` of Trefoil, written as `path`.
    fn new(own: &str, path: &str, meant: &str) -> Self {
        let (section, name) = own.rsplit_once('.').unwrap_or(("", own));
        let is_common = COMMON_NAMES.iter().any(|common| name.starts_with(common));
        Self {
            spelling: Spelling::of(path),
            meant: meant.to_owned(),
            is_in_file: true,
            name_length: 1 + usize::from(VAGUE_NAMES.contains(&name)),
            is_unique: SECTIONS_WITH_UNIQUE_NAMES.contains(&section) && !is_common,
            protects_when_off: name.starts_with("enable_"),
        }
    }

    /// Whether `written` ends with the name of this key. The words of the name may be separated by dots, as in flags.
    pub fn has_name_of(&self, written: &Spelling) -> bool {
        let name = self.spelling.end(self.name_length);
        (1..=3).any(|count| spelling::is_near(written.end(count), name))
    }
}

/// Whether the key of Trefoil at `path` is protective.
pub fn is_protective(path: &str) -> bool {
    let name = path.rsplit('.').next().unwrap_or(path);
    path.split(['.', '_']).any(|word| WORDS.contains(&word))
        || NAMES.iter().any(|start| name.starts_with(start))
        || path == RUNTIME_FILE
}

/// The protective keys that Trefoil has. Lists are left out, because any unknown key in their items is an error.
pub fn own_paths() -> Vec<String> {
    let schema = Config::default_keys();
    let mut paths = tree::paths(&schema);
    // Keys of gRPC come last: the first of several equal matches is suggested, and most servers encrypt HTTP before gRPC.
    paths.sort_by_key(|path| path.contains("grpc"));
    paths.retain(|path| is_protective(path) && !tree::at(&schema, path).is_some_and(tree::is_section));
    paths.push(SIGN_IN.to_owned());
    paths
}

/// Returns the Trefoil keys that must not be null because their defaults are unprotected, each with the advice to give when it is rejected.
pub fn keys_that_need_values() -> Vec<(String, &'static str)> {
    let defaults = Config::default_keys();
    let is_open_by_default = |path: &String| {
        let name = path.rsplit('.').next().unwrap_or(path);
        let opens_when_on = name.starts_with("enable_") || name.contains("insecure");
        tree::at(&defaults, path).and_then(Value::as_bool) == Some(opens_when_on)
    };
    let switches = own_paths().into_iter().filter(is_open_by_default);
    let advice = "write the secret in quotes, because YAML drops one that begins with `!`, `&` or `#`, or write \"\" to take it from \
                  TREFOIL_CLUSTER_SECRET or to have none";
    switches
        .map(|path| (path, "write `true` or `false`"))
        .chain([(CLUSTER_SECRET.to_owned(), advice)])
        .collect()
}

/// Returns the paths that `table` rejects, such as protective limits and switches that Trefoil lacks. Only
/// keys directly in `SECTIONS_WITH_UNIQUE_NAMES` are included.
fn refused_paths(table: &Table<'_>) -> Vec<String> {
    let refused = table.iter().filter(|(_, effect)| matches!(effect, KeyEffect::Refused(_)));
    let paths = refused.flat_map(|(entry, _)| walk::paths_of(entry));
    let section = |path: &str| path.rsplit_once('.').map_or("", |(section, _)| section).to_owned();
    paths.filter(|path| SECTIONS_WITH_UNIQUE_NAMES.contains(&section(path).as_str())).collect()
}

/// All ways to write the protective keys in a file that `table` translates. `others` has the keys that Trefoil lacks.
pub fn keys(table: &Table<'_>, others: &Table<'_>) -> Vec<ProtectiveKey> {
    let mut keys = Vec::new();
    for own in own_paths().into_iter().chain(refused_paths(others)) {
        let paths = walk::paths_for(table, &own);
        let meant = paths.first().unwrap_or(&own);
        let aliases = ALIASES.iter().filter(|(_, key)| *key == own).map(|(alias, _)| *alias);
        for path in aliases.chain([own.as_str()]).filter(|path| !paths.iter().any(|known| known == path)) {
            keys.push(ProtectiveKey {
                is_in_file: !paths.is_empty(),
                ..ProtectiveKey::new(&own, path, meant)
            });
        }
        // Recommend a single location for a limit, even if a file may also have it in Cortex's section.
        let is_limit = own.starts_with("limits_config.");
        keys.extend(
            paths.iter().map(|path| ProtectiveKey::new(&own, path, if is_limit { meant } else { path })),
        );
    }
    keys.extend(refused_paths(table).iter().map(|path| ProtectiveKey::new(path, path, path)));
    keys
}

/// Returns the protective flag of which `written` is probably a misspelling.
pub fn nearest_flag(written: &Spelling) -> Option<&'static str> {
    let aliases = ALIASES.into_iter().filter(|(_, meant)| meant.starts_with('-'));
    let flags = FLAGS.iter().map(|flag| (*flag, *flag)).chain(aliases);
    let flags = flags.map(|(path, flag)| (Spelling::of(path), flag));
    let near = flags.filter(|(spelling, _)| written.is_near(spelling));
    near.min_by_key(|(spelling, _)| written.rank(spelling)).map(|(_, flag)| flag)
}
