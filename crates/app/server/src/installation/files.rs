//! Tells when the files of a configuration have changed.

use super::Installation;
use crate::config_source::ConfigSource;
use config::Config;
use model::path_pattern::matching_files;
use model::stream::fingerprint;
use std::path::{Path, PathBuf};

/// Fingerprint of the configuration file; `None` without one that can be read again. The content counts, because Kubernetes and
/// tools for deployment replace files and links without a useful time.
pub fn of_main_file(source: &ConfigSource) -> Option<u64> {
    source.config_file.as_deref().and_then(of_file)
}

fn of_file(path: &Path) -> Option<u64> {
    // A pipe can be read only once.
    path.is_file().then(|| std::fs::read(path).ok()).flatten().map(|content| fingerprint(&content))
}

impl Installation {
    /// A number that changes with the configuration file and with the files that it includes in `config`. `None` if the server has not
    /// started with a file that can be read again.
    pub(crate) fn fingerprint(&self, config: &Config) -> Option<u64> {
        self.file_at_start.map(|_| self.with_included_files(of_main_file(&self.source), config))
    }

    /// Like [`Installation::fingerprint`], for the file as the start has read it. It may have changed since.
    pub(crate) fn fingerprint_at_start(&self, config: &Config) -> u64 {
        self.with_included_files(self.file_at_start, config)
    }

    fn with_included_files(&self, main: Option<u64>, config: &Config) -> u64 {
        let pairs = self.source.set.iter().chain(&self.source.loki_flags);
        let web = pairs.filter_map(|pair| pair.strip_prefix(migrate::WEB_CONFIG_FLAG)?.strip_prefix('='));
        let jobs =
            config.scrape_config_files.iter().flat_map(|pattern| matching_files(pattern).unwrap_or_default());
        let included = web.map(PathBuf::from).chain(jobs).map(|path| of_file(&path));
        let all = std::iter::once(main).chain(included).flat_map(|file| file.unwrap_or(0).to_le_bytes());
        fingerprint(&all.collect::<Vec<u8>>())
    }

    /// Whether the configuration file has no content, as after a writer has failed.
    pub(crate) fn has_empty_file(&self) -> bool {
        let content = self.source.config_file.as_ref().and_then(|path| std::fs::read(path).ok());
        content.is_some_and(|content| content.trim_ascii().is_empty())
    }
}
