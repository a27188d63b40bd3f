//! Recognises configuration files among logs, so that their credentials are not sent.

use super::Targets;
use std::io;
use std::path::Path;

const BYTES_MAX: u64 = 1 << 20;
/// JSON pointers to keys that occur only in the configuration of collectors and servers. `positions` is not
/// listed, because Promtail keeps a file with that key among the logs.
const KEYS: [&str; 10] = [
    "/clients/0/url",
    "/scrape_configs/0",
    "/service/pipelines",
    "/remote_write/0/url",
    "/receivers/0/name",
    "/common/storage",
    "/storage/trace",
    "/storage_config",
    "/blocks_storage",
    "/trefoil",
];

/// Whether the file at `path` is the configuration of a collector or a server.
pub fn is_configuration(path: &Path) -> bool {
    // Kernel pseudo-files have a size of 0 and are skipped, because reading one may block.
    !has_log_name(path)
        && path.metadata().is_ok_and(|file| (1..=BYTES_MAX).contains(&file.len()))
        && base::text_file::read(path).is_ok_and(|text| has_settings(path, &text))
}

/// Fails if a file that begins with `start` is a configuration, unless the job names exactly that file.
pub(super) fn check(targets: &Targets, path: &Path, start: &[u8]) -> io::Result<()> {
    let is_named = || targets.static_patterns().any(|pattern| Path::new(pattern) == path);
    if start.is_empty()
        || has_log_name(path)
        || !has_settings(path, &String::from_utf8_lossy(start))
        || is_named()
    {
        return Ok(());
    }
    Err(io::Error::other(
        "it is a configuration, which may have credentials; exclude it, or name exactly this file in __path__ to send it",
    ))
}

/// Whether `path` ends in `.log`. Such a file never counts as a configuration, because a program may print
/// its settings at the start of its log.
fn has_log_name(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "log")
}

/// Whether the file has an extension of Alloy's configuration, or `text` is YAML with one of the `KEYS`.
fn has_settings(path: &Path, text: &str) -> bool {
    let extension = path.extension().unwrap_or_default();
    let has_key = |key: &&str| {
        let section = key.split('/').nth(1).unwrap_or_default();
        text.contains(section)
            && match config::yaml::parse(text) {
                Ok(keys) => {
                    keys.pointer(key).is_some() && (keys[section].is_object() || keys[section].is_array())
                }
                // A configuration with a syntax error or with variables still contains credentials. Fall back
                // to searching a YAML file's text for the leading parts of the key, such as `service:` and
                // `pipelines:`.
                Err(_) => {
                    (extension == "yaml" || extension == "yml")
                        && key
                            .split(['/', '0'])
                            .take(3)
                            .all(|word| word.is_empty() || text.contains(&format!("{word}:")))
                }
            }
    };
    extension == "alloy" || extension == "river" || KEYS.iter().any(has_key)
}
