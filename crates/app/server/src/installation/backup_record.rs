//! Carries the product of a configuration file through a backup, if the file alone would suggest another one.

use super::directory::Directory;
use super::last_run::{self, DirectoryUse};
use super::retention::DefaultRetention;
use super::{Basis, Installation, choose_product};
use anyhow::{Context as _, Result, bail};
use config::Config;
use migrate::Product;
use std::path::{Path, PathBuf};

fn has_never_run(directory: &Directory) -> bool {
    matches!(directory.usage, DirectoryUse::New | DirectoryUse::Restored)
}

impl Installation {
    /// Whether only the data directory leads to the product, so that a new one would get another product.
    fn needs_record_for_product(&self) -> bool {
        let anew = self
            .source
            .read_file()
            .and_then(|keys| choose_product(&self.source, Product::of(&keys), &keys, None));
        self.basis == Basis::LastRun && anew.is_ok_and(|(product, _)| product != self.product)
    }

    /// The file of the record in `directory`.
    pub fn record_path(directory: &Path) -> PathBuf {
        directory.join(last_run::FILE)
    }

    /// Records the product in `directory` if a new data directory would get another one, and removes an outdated record.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn save_product(&self, config: &Config, directory: &Path) -> Result<()> {
        let path = Self::record_path(directory);
        let failure = || format!("cannot change {}", path.display());
        if self.needs_record_for_product() || self.replaces_prometheus {
            base::file::create_directory(directory).with_context(failure)?;
            self.last_run(config).write(directory)?;
        } else if !has_never_run(&self.directory) && path.exists() {
            std::fs::remove_file(&path).with_context(failure)?;
        }
        Ok(())
    }

    /// Takes the product that [`Installation::save_product`] has recorded in `saved`, unless the command line or an earlier run
    /// decides it. Returns whether the new data directory needs a record.
    ///
    /// # Errors
    /// A damaged record, and one for a file of another name, which may or may not be the same file.
    pub fn adopt_product(&mut self, saved: &Path) -> Result<bool> {
        let is_new = has_never_run(&self.directory);
        let has_changed = self.adopt_other_product(saved)?;
        if is_new {
            let has_replaced =
                DirectoryUse::of(saved).last_run().is_some_and(|last| last.replaces_prometheus);
            self.replaces_prometheus = has_replaced && self.product == Product::Prometheus;
        }
        Ok(has_changed || (is_new && self.replaces_prometheus))
    }

    fn adopt_other_product(&mut self, saved: &Path) -> Result<bool> {
        if self.basis == Basis::CommandLine || !has_never_run(&self.directory) {
            return Ok(false);
        }
        let usage = DirectoryUse::of(saved);
        if let DirectoryUse::Unrecorded { damage: Some(damage), .. } = &usage {
            bail!("{damage}; name the product of the configuration file with -config.from");
        }
        let Some(last) = usage.last_run().filter(|last| last.product != self.product) else {
            return Ok(false);
        };
        let (product, file) = (last.product, Path::new(last.config_file.as_deref().unwrap_or_default()));
        let directory = Directory::at(self.source.data_directory(product, &self.source.read_file()?));
        if file.file_name() != self.source.config_file.as_deref().and_then(Path::file_name)
            || !has_never_run(&directory)
        {
            bail!(
                "the server of the backup has read {} as a configuration of {product}, but this file suggests {}. Pass \
                 -config.from={} or -config.from={} to this command and to the restored server",
                file.display(),
                self.product,
                product.name(),
                self.product.name()
            );
        }
        self.default_retention = DefaultRetention::of(&self.source, product, &usage);
        (self.product, self.basis, self.directory) = (product, Basis::LastRun, directory);
        Ok(true)
    }
}

#[cfg(test)]
mod tests;
