//! Decides whether a server replaces a Prometheus server. If so, it imports Prometheus' history and allows
//! only what Prometheus allowed. Only the first start in a directory decides this, so that a server never
//! begins to reject pushes that it used to accept.

use super::Installation;
use super::directory::Directory;
use super::last_run::DirectoryUse;
use crate::config_source::ConfigSource;
use config::Config;
use migrate::Product;
use migrate::product::PROMETHEUS_DATA_DIRECTORY;
use std::path::{Path, PathBuf};

/// The directory in which Prometheus would have its data, if the server has its own in `data`.
fn adjacent_directory(data: &Path) -> Option<PathBuf> {
    let data = std::path::absolute(data).ok()?;
    data.parent().filter(|_| data.ends_with(PROMETHEUS_DATA_DIRECTORY)).map(Path::to_owned)
}

/// Whether the server replaces a Prometheus server. Keys that merely resemble Prometheus' are not enough: the
/// operator must name Prometheus as the product, or Prometheus' data must be present.
pub fn replaces_prometheus(source: &ConfigSource, product: Product, directory: &Directory) -> bool {
    if product != Product::Prometheus {
        return false;
    }
    if directory.usage != DirectoryUse::New {
        return directory.usage.last_run().is_some_and(|last| last.replaces_prometheus);
    }
    // Files that cannot be read are data too.
    let has_data = |path: PathBuf| {
        path.is_dir() && !importer::metric_files::find_own(&path).is_ok_and(|found| found.is_empty())
    };
    // A new node must behave like the others of its cluster.
    let is_single = || source.load_as(product, false).is_ok_and(|loaded| !loaded.config.joins_cluster());
    (source.product.is_some() || adjacent_directory(&directory.path).is_some_and(has_data)) && is_single()
}

impl Installation {
    /// Returns the data directory of the Prometheus whose history the server imports. A cluster node imports
    /// nothing, because the other nodes would not know which samples are still missing.
    pub(crate) fn prometheus_directory(&self, config: &Config) -> Option<PathBuf> {
        adjacent_directory(&self.directory.path)
            .filter(|_| self.replaces_prometheus && !config.joins_cluster())
    }
}
