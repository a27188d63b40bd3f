//! Translates Loki's flags (`-config.file=x`, `-target all`, `-server.http-listen-port=3200`) into options of
//! this program, so that command lines and unit files written for Loki keep working. Prometheus' flags are in
//! [`prometheus`].

mod alloy;
pub mod prometheus;

use crate::{product, tree};
use config::{Config, Limits};

/// Flags that are options of the server. All other flags with a dot are keys of the configuration.
const SERVER_FLAGS: &[&str] = &[
    "config.file",
    "config.expand-env",
    "config.from",
    "target",
    "verify-config",
    "print-config-stderr",
    "version",
    "help",
];

/// Flags whose configuration key has a different name. Limits belong in `limits_config`, whatever the prefix of their flags.
const KEYS_OF_FLAGS: &[(&str, &str)] = &[
    ("auth.enabled", "auth_enabled"),
    ("auth.label-access-control-enabled", "label_access_control_enabled"),
    ("auth.multitenancy-enabled", "auth_enabled"),
    ("common.storage.filesystem.chunk-directory", "common.storage.filesystem.chunks_directory"),
    ("distributor.drop-label", "limits_config.drop_labels"),
    ("distributor.ingestion-rate-limit-mb", "limits_config.ingestion_rate_mb"),
    ("distributor.ingestion-rate-limit-strategy", "limits_config.ingestion_rate_strategy"),
    ("ingester.chunks-idle-period", "ingester.chunk_idle_period"),
    ("ingester.flush-on-shutdown", "ingester.wal.flush_on_shutdown"),
    ("ingester.wal-dir", "ingester.wal.dir"),
    ("ingester.wal-enabled", "ingester.wal.enabled"),
    ("log.level", "server.log_level"),
    ("memberlist.join", "memberlist.join_members"),
    ("positions.file", "positions.filename"),
    ("querier.align-querier-with-step", "query_range.align_queries_with_step"),
    ("querier.cache-results", "query_range.cache_results"),
    ("querier.max-samples", "limits_config.max_query_samples"),
    ("querier.max-streams-matcher-per-query", "limits_config.max_streams_matchers_per_query"),
    ("querier.shard-aggregations", "query_range.shard_aggregations"),
    ("querier.timeout", "limits_config.query_timeout"),
    ("query-frontend.cache-results", "query_range.cache_results"),
    ("ruler.alertmanager-discovery", "ruler.enable_alertmanager_discovery"),
    ("ruler.external.url", "ruler.external_url"),
    ("runtime-config.reload-period", "runtime_config.period"),
    ("server.http-conn-limit", "server.http_listen_conn_limit"),
    ("server.http-idle-timeout", "server.http_server_idle_timeout"),
    ("server.http-read-timeout", "server.http_server_read_timeout"),
    ("server.http-write-timeout", "server.http_server_write_timeout"),
    ("server.path-prefix", "server.http_path_prefix"),
    ("store.retention", "limits_config.retention_period"),
    ("validation.create-grace-period", "limits_config.creation_grace_period"),
    ("validation.increment-duplicate-timestamps", "limits_config.increment_duplicate_timestamp"),
    ("validation.max-entries-limit", "limits_config.max_entries_limit_per_query"),
    ("validation.max-length-label-name", "limits_config.max_label_name_length"),
    ("validation.max-length-label-value", "limits_config.max_label_value_length"),
    ("validation.reject-old-samples.max-age", "limits_config.reject_old_samples_max_age"),
];

/// Flag name fragments that are spelled differently in the corresponding key.
const PARTS: &[(&str, &str)] = &[
    ("common.storage.ring.", "common.ring."),
    ("server.http-tls-ca-path", "server.http_tls_config.client_ca_file"),
    ("server.grpc-tls-ca-path", "server.grpc_tls_config.client_ca_file"),
    ("-tls-client-auth", "_tls_config.client_auth_type"),
    ("-tls-cert-path", "_tls_config.cert_file"),
    ("-tls-key-path", "_tls_config.key_file"),
    ("blocks-storage.s3.sse.", "common.storage.s3.sse."),
    ("s3.url", "s3.s3"),
    ("s3.buckets", "s3.bucketnames"),
    ("s3.force-path-style", "s3.s3forcepathstyle"),
    ("gcs.bucketname", "gcs.bucket_name"),
];

/// The flag prefix of each object store, with the configuration section of that store.
const STORES: &[(&str, &str)] =
    &[("s3.", "storage_config.aws."), ("azure.", "storage_config.azure."), ("gcs.", "storage_config.gcs.")];

/// Promtail flags that are options of `trefoil agent`. Each entry has the flag, the agent's name for it (empty if the agent does not need
/// it), and whether it takes a value.
const AGENT_FLAGS: &[(&str, &str, bool)] = &[
    ("config.file", "config.file", true),
    ("client.url", "server", true),
    ("client.tenant-id", "org-id", true),
    ("config.expand-env", "config.expand-env", false),
    ("check-syntax", "verify-config", false),
    ("verify-config", "verify-config", false),
    ("print-config-stderr", "print-config-stderr", false),
    ("stdin", "stdin", false),
    ("dry-run", "dry-run", false),
    ("inspect", "inspect", false),
    ("log-config-reverse-order", "", false),
    ("version", "version", false),
    ("help", "help", false),
];

/// Translates the arguments after the program name. For commands other than `run`, `demo`, `config` and `agent`, only the flags that name
/// the configuration file are translated.
pub fn translate(args: Vec<String>) -> Vec<String> {
    let args = alloy::translate(&args).unwrap_or(args);
    let first = args.first().map(String::as_str);
    match first {
        Some("agent") => agent_arguments(args),
        Some(command) if !command.starts_with('-') && !["run", "demo", "config"].contains(&command) => {
            let of_file = |arg: &str| arg.starts_with("-config.");
            args.into_iter().map(|arg| if of_file(&arg) { format!("-{arg}") } else { arg }).collect()
        }
        _ => server_arguments(args),
    }
}

/// Translates the flags of a server.
pub(crate) fn server_arguments(args: Vec<String>) -> Vec<String> {
    let mut translated = Vec::with_capacity(args.len());
    let mut settings = Vec::new();
    let mut remaining = args.into_iter().peekable();
    while let Some(arg) = remaining.next() {
        let Some(flag) = foreign_flag(&arg) else {
            translated.push(arg);
            continue;
        };
        let (name, value) = name_and_value(flag);
        if SERVER_FLAGS.contains(&name) {
            translated.push(format!("--{flag}"));
            continue;
        }
        // A flag without `=` takes the next argument, or is boolean when another flag follows.
        let next = || remaining.next_if(|next| !next.starts_with('-')).unwrap_or("true".to_owned());
        let value = value.map_or_else(next, str::to_owned);
        match prometheus::settings(name, &value) {
            Some(known) => settings.push((prometheus::WINNERS.contains(&name), known)),
            None => settings.push((false, vec![(key_of_flag(name), value)])),
        }
    }
    // Flags that take precedence go last, so that they overwrite the others. The sort is stable.
    settings.sort_by_key(|(is_winner, _)| *is_winner);
    let settings = settings.iter().flat_map(|(_, settings)| settings);
    translated.extend(settings.map(|(key, value)| format!("--loki-flag={key}={value}")));
    translated
}

fn agent_arguments(args: Vec<String>) -> Vec<String> {
    let mut translated = Vec::with_capacity(args.len());
    let mut remaining = args.into_iter().peekable();
    while let Some(arg) = remaining.next() {
        let Some(flag) = foreign_flag(&arg) else {
            translated.push(arg);
            continue;
        };
        let (name, value) = name_and_value(flag);
        let known = AGENT_FLAGS.iter().find(|(known, ..)| *known == name);
        if known.is_none() && !name.contains('.') {
            translated.push(arg);
            continue;
        }
        let has_value = known.is_none_or(|(.., has_value)| *has_value);
        let next = || remaining.next_if(|next| has_value && !next.starts_with('-'));
        let value = value.map(str::to_owned).or_else(next);
        translated.extend(match (known, value) {
            (Some((_, "", _)), _) => Vec::new(),
            (Some((_, option, _)), None) => vec![format!("--{option}")],
            (Some((_, option, _)), Some(value)) => vec![format!("--{option}={value}")],
            (None, Some(value)) if name == "client.external-labels" => {
                value.split(',').map(|pair| format!("--label={pair}")).collect()
            }
            // Other flags of Promtail are keys of its configuration.
            (None, value) => {
                vec![format!("--set={}={}", key_of_flag(name), value.as_deref().unwrap_or("true"))]
            }
        });
    }
    translated
}

fn name_and_value(flag: &str) -> (&str, Option<&str>) {
    flag.split_once('=').map_or((flag, None), |(name, value)| (name, Some(value)))
}

/// Returns the text after the dashes if `arg` is a flag of another product.
fn foreign_flag(arg: &str) -> Option<&str> {
    let dashes = arg.len() - arg.trim_start_matches('-').len();
    let flag = &arg[dashes..];
    let (name, _) = name_and_value(flag);
    match dashes {
        // A single letter is a short option of this program.
        1 => (flag.len() > 1).then_some(flag),
        2 => {
            let has_dot = name.contains('.') && !SERVER_FLAGS.contains(&name);
            (has_dot || prometheus::FLAGS_WITHOUT_DOT.contains(&name)).then_some(flag)
        }
        _ => None,
    }
}

/// Returns the configuration key that the flag `name` sets.
///
/// The tables of exceptions are tried first. Otherwise hyphens become underscores, so that
/// `server.http-listen-port` sets `server.http_listen_port`. If Trefoil has no such key but a limit of that
/// name, the flag sets the limit in `limits_config`.
fn key_of_flag(name: &str) -> String {
    if let Some((_, key)) = KEYS_OF_FLAGS.iter().find(|(flag, _)| *flag == name) {
        return (*key).to_owned();
    }
    if let Some(key) = key_of_ring_store(name) {
        return format!("common.ring.kvstore.{key}");
    }
    let part = PARTS.iter().find(|(part, _)| name.contains(part));
    let renamed = part.map_or_else(|| name.to_owned(), |(part, key)| name.replace(part, key));
    let store =
        STORES.iter().find_map(|(store, section)| Some(format!("{section}{}", renamed.strip_prefix(store)?)));
    let key = store.unwrap_or(renamed).replace('-', "_");
    match limit_of_key(&key) {
        Some(limit) if !tree::has_key(&Config::default_keys(), &key) => format!("limits_config.{limit}"),
        _ => key,
    }
}

/// Returns the key below `kvstore` if `name` is a flag of the ingester ring's store. In Trefoil, that ring lists all members.
fn key_of_ring_store(name: &str) -> Option<String> {
    let in_ring =
        ["common.storage.ring.", "ingester.ring.", "ring."].iter().find_map(|ring| name.strip_prefix(ring));
    match (in_ring, in_ring.unwrap_or(name)) {
        (_, "consul.hostname") => Some("consul.host".to_owned()),
        (Some(key @ ("store" | "prefix")), _) => Some(key.to_owned()),
        (_, key) => (key.starts_with("etcd.") || key.starts_with("consul.")).then(|| key.replace('-', "_")),
    }
}

/// The limit that a flag sets, if `key` is its name with underscores.
fn limit_of_key(key: &str) -> Option<String> {
    let is_limit = |name: &str| Limits::SETTINGS.iter().any(|setting| setting.name == name);
    // The limits of these components begin with the component's name, which their flags have before the dot.
    if let Some((component @ ("alertmanager" | "ruler"), name)) = key.split_once('.') {
        let limit = format!("{component}_{name}");
        if is_limit(&limit) || product::is_other_limit(&limit) {
            return Some(limit);
        }
    }
    key.rsplit('.').next().filter(|name| is_limit(name)).map(str::to_owned)
}

#[cfg(test)]
mod tests;
