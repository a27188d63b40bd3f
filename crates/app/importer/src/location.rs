//! Finds the buckets that a folder, a URL or a configuration file names.

use crate::{Options, Product};
use base::{Error, Result};
use bucket::ReadOnlyBucket;
use config::storage::StorageConfig;
use migrate::source_stores;
use serde_json::Value;
use std::path::Path;

/// The storage of the old system.
pub struct Location {
    /// The buckets; at least one. Loki can have several.
    pub buckets: Vec<ReadOnlyBucket>,
    /// The configuration file, or null.
    pub file: Value,
}

impl Location {
    pub fn open(options: &Options) -> Result<Self> {
        let text = options.location.as_str();
        let mut file = Value::Null;
        let stores = if Path::new(text).is_file() {
            file = migrate::read_yaml(Path::new(text), options.expand_env)
                .map_err(|error| Error::invalid(format!("{error:#}")))?;
            let stores = match options.product {
                Product::Loki(_) => source_stores::of_loki(&file),
                Product::Tempo => source_stores::of_tempo(&file).map(|store| vec![store]),
                Product::Mimir => source_stores::of_mimir_objects(&file),
            };
            let own = match options.product {
                Product::Mimir => ["ruler_storage", "alertmanager_storage"],
                _ => ["storage_config", "storage"],
            };
            let sections = [&file["common"]["storage"], &file[own[0]], &file[own[1]]];
            if !options.expand_env && sections.iter().any(|section| section.to_string().contains("${")) {
                return Err(Error::invalid(format!(
                    "the storage settings in {text} have variables; add --expand-env"
                )));
            }
            stores.map_err(|error| Error::invalid(format!("cannot use {text}: {error:#}")))?
        } else {
            vec![parse(text)?]
        };
        let buckets = stores.into_iter().map(|store| open(store, options)).collect::<Result<Vec<_>>>()?;
        if !(1..=usize::from(u8::MAX)).contains(&buckets.len()) {
            return Err(Error::invalid(format!(
                "{text} names {} buckets, but must name 1 to 255",
                buckets.len()
            )));
        }
        Ok(Self { buckets, file })
    }

    pub fn address(&self) -> String {
        self.buckets.iter().map(ReadOnlyBucket::address).collect::<Vec<_>>().join(" and ")
    }
}

pub fn open(mut store: StorageConfig, options: &Options) -> Result<ReadOnlyBucket> {
    // The address identifies the state, so it must not depend on the working directory.
    if let Ok(path) = Path::new(&store.filesystem.chunks_directory).canonicalize() {
        let state = std::path::absolute(&options.state_directory).unwrap_or_default();
        let existing = state.ancestors().find_map(|ancestor| ancestor.canonicalize().ok());
        if existing.is_some_and(|state| state.starts_with(&path)) {
            let state = state.display();
            let path = path.display();
            return Err(Error::invalid(format!(
                "the state directory {state} lies within {path}, which must not change; set --state-dir"
            )));
        }
        store.filesystem.chunks_directory = path.display().to_string();
    }
    ReadOnlyBucket::open(&store)
}

/// Parses a folder or a URL.
pub fn parse(text: &str) -> Result<StorageConfig> {
    let mut store = StorageConfig::default();
    let (scheme, rest) = text.split_once("://").unwrap_or(("file", text));
    if scheme == "file" {
        std::fs::metadata(rest).map_err(|error| Error::invalid(format!("cannot open {rest}: {error}")))?;
        rest.clone_into(&mut store.filesystem.chunks_directory);
        return Ok(store);
    }
    // The URL may hold a secret, so the error does not repeat it.
    store.at_url(text).ok_or_else(|| {
        Error::invalid(
            "the source must be a folder, a configuration file, s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or \
             azure://CONTAINER/PREFIX; credentials and endpoints of URLs come from the environment, such as AWS_ENDPOINT_URL",
        )
    })
}
