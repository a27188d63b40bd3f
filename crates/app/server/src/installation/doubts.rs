//! Refuses a start that could begin to delete data by mistake.
//!
//! That takes three facts: the directory has data, no record shows how the configuration was read there, and
//! the possible readings differ in what they delete. The operator then chooses one. The start records it, so
//! the flag is needed only once.

use super::last_run::DirectoryUse;
use super::retention::{keep_the_same, keeps_everything, of_metrics};
use super::{DEFAULT_FILE_VARIABLE, Installation};
use crate::config_source::ConfigSource;
use anyhow::{Result, bail};
use config::Config;
use migrate::Product;

/// The readings of a command line that lead to the same data directory, and that no flag rules out.
#[derive(Clone, Copy, Debug)]
pub struct OtherReadings {
    /// The file may be Prometheus', with or without its default retention.
    pub as_prometheus: bool,
    /// The file is only the default file, so it may not be meant for this data.
    pub without_file: bool,
}

impl Installation {
    /// Fails if it is in doubt whether the retention of `config` is meant for the data in the directory.
    pub(crate) fn check_retention_is_meant(&self, config: &Config) -> Result<()> {
        if matches!(self.directory.usage, DirectoryUse::Unrecorded { .. }) {
            self.check_default_of_prometheus()?;
            self.check_default_file(config)?;
        }
        self.check_retention_key(config)
    }

    fn check_default_of_prometheus(&self) -> Result<()> {
        if !self.other_readings.as_prometheus {
            return Ok(());
        }
        // No server can have run with a reading that is invalid.
        let Ok(with_default) = self.source.load_as(Product::Prometheus, true) else { return Ok(()) };
        let without_default = self.source.load_as(Product::Prometheus, false)?;
        if of_metrics(&with_default.config) == of_metrics(&without_default.config) {
            return Ok(());
        }
        bail!(
            "{0} has data but no usable record of how its server was run, and as a file of Prometheus the configuration would delete \
             metrics after 15 days. Start once with `-config.from=prometheus` for that and port 9090, or choose a period with \
             --storage.tsdb.retention.time, where 0 keeps them forever. `-config.from=trefoil --data {0}` keeps them too, on port 3100",
            self.directory.path.display()
        )
    }

    fn check_default_file(&self, config: &Config) -> Result<()> {
        let Some(file) = &self.source.config_file else { return Ok(()) };
        if !self.other_readings.without_file || keeps_everything(config) {
            return Ok(());
        }
        let without_file = ConfigSource { config_file: None, ..self.source.clone() };
        if keep_the_same(&without_file.load_as(Product::Trefoil, false)?.config, config) {
            return Ok(());
        }
        let directory = std::path::absolute(&self.directory.path)?;
        bail!(
            "{0} has data but no usable record that its server has run with {1}, whose retention would delete data. To apply the file, \
             start once with `-config.file={1} --data {0}`. To run without it, set {DEFAULT_FILE_VARIABLE} to an empty value",
            directory.display(),
            file.display()
        )
    }

    fn check_retention_key(&self, config: &Config) -> Result<()> {
        let may_have_been_ignored = match &self.directory.usage {
            DirectoryUse::Recorded { last_run, .. } => {
                !last_run.reads_retention && last_run.had_file_of(&self.source)
            }
            DirectoryUse::Unrecorded { damage } => damage.is_none(),
            DirectoryUse::New | DirectoryUse::Restored => false,
        };
        // No key is ever ignored in `--set` or in a file of Prometheus.
        let is_confirmed =
            self.product == Product::Prometheus || self.source.set.iter().any(|pair| sets_retention(pair));
        let deletes_data = config.retention.is_set() && !keeps_everything(config);
        if may_have_been_ignored && deletes_data && !is_confirmed {
            bail!(
                "{} has data but no record that the key `retention` has applied to it, and the key would delete data now. Confirm it \
                 once with `--set retention=VALUE`, or start without the key and add it while the server runs",
                self.directory.path.display()
            );
        }
        Ok(())
    }
}

fn sets_retention(pair: &str) -> bool {
    pair.starts_with("retention=") || pair.starts_with("retention.")
}

#[cfg(test)]
mod tests;
