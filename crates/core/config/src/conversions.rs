//! Converts large sections from and to YAML trees. These functions are not generic, so the serde code for
//! these sections is compiled only in this crate.

use crate::alerting::{AlertmanagerTargetConfig, RelabelConfig};
use crate::scrape::{GlobalConfig, RemoteWriteConfig, ScrapeConfig};
use crate::yaml::{self, ToTree, Tree};
use crate::{Config, Limits};
use serde_json::Value;

impl Config {
    /// Reads the keys that [`yaml::parse`] has given.
    ///
    /// # Errors
    /// The errors of [`yaml::read`].
    pub fn from_value(keys: Value) -> Result<Self, yaml::Error> {
        yaml::read(keys)
    }

    /// All keys with their defaults.
    pub fn default_keys() -> Value {
        Self::default().to_value().unwrap_or_default()
    }
}

impl ScrapeConfig {
    /// Reads the keys that [`yaml::parse`] has given.
    ///
    /// # Errors
    /// The errors of [`yaml::read`].
    pub fn from_value(keys: Value) -> Result<Self, yaml::Error> {
        yaml::read(keys)
    }
}

macro_rules! to_tree {
    ($($type:ty),*) => {$(
        impl ToTree for $type {
            fn to_tree(&self) -> base::Result<Tree> {
                Tree::of(self)
            }
        }
    )*};
}

to_tree!(
    AlertmanagerTargetConfig,
    Config,
    GlobalConfig,
    Limits,
    RelabelConfig,
    RemoteWriteConfig,
    ScrapeConfig
);
