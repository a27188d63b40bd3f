//! The file `meta.json` of a block.

use base::{Error, Result};
use model::time::parse_rfc3339;
use serde::Deserialize;
use std::ops::Range;

const META_BYTES_MAX: usize = 1 << 20;

/// A block format that can be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Version {
    /// vParquet3.
    V3,
    /// vParquet4, which adds columns for arrays, links and the attributes of events and scopes.
    V4,
    /// vParquet5, which replaces the fixed columns with more kinds of dedicated columns.
    V5,
}

/// The description of a block.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BlockMeta {
    format: String,
    start_time: String,
    end_time: String,
    /// Size of `data.parquet`.
    #[serde(default, rename = "size")]
    pub size_bytes: u64,
    /// The result of a compaction has a higher level than its inputs.
    #[serde(default)]
    pub compaction_level: u32,
    dedicated_columns: Option<Vec<DedicatedColumn>>,
    /// The time range, in Unix nanoseconds, for which Tempo searches the block. Spans that arrived late may start earlier.
    #[serde(skip)]
    pub range: Range<i64>,
}

/// An attribute with a column of its own. Older versions of Tempo write the long names of the fields.
#[derive(Clone, Debug, Deserialize)]
struct DedicatedColumn {
    #[serde(alias = "n")]
    name: String,
    #[serde(alias = "s")]
    scope: Option<String>,
    #[serde(alias = "t")]
    r#type: Option<String>,
    #[serde(alias = "o")]
    options: Option<Vec<String>>,
}

impl BlockMeta {
    /// Parses the description of a block of any format.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] and [`base::ErrorKind::Limit`].
    pub fn parse(json: &[u8]) -> Result<Self> {
        if json.len() > META_BYTES_MAX {
            return Err(Error::limit(format!(
                "meta.json has {} bytes; the limit is {META_BYTES_MAX}",
                json.len()
            )));
        }
        let damaged = |reason: String| Error::corrupt(format!("meta.json is damaged: {reason}"));
        let mut meta: Self = serde_json::from_slice(json).map_err(|error| damaged(error.to_string()))?;
        // A block without times has the year 1, which does not fit into nanoseconds.
        let time = |text: &str| {
            if text.starts_with("0001-") {
                Ok(0)
            } else {
                parse_rfc3339(text).map_err(|error| damaged(error.to_string()))
            }
        };
        let start_ns = time(&meta.start_time)?;
        let end_ns = time(&meta.end_time)?;
        // Tempo rounds both times down to seconds.
        meta.range = start_ns.min(end_ns)..start_ns.max(end_ns).saturating_add(1_000_000_000);
        Ok(meta)
    }

    /// Returns the format.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if it cannot be read.
    pub fn version(&self) -> Result<Version> {
        match self.format.as_str() {
            "vParquet3" => Ok(Version::V3),
            "vParquet4" => Ok(Version::V4),
            "vParquet5" => Ok(Version::V5),
            other => Err(Error::limit(format!(
                "its format is {other:?}, but only vParquet3, vParquet4 and vParquet5 can be read"
            ))),
        }
    }

    /// Lists the attributes of a scope and a type in the order of their dedicated columns.
    pub(crate) fn dedicated(&self, scope: &str, kind: &str) -> Vec<&str> {
        let has_options = matches!(self.version(), Ok(Version::V5));
        let columns = self.dedicated_columns.iter().flatten().filter(|column| {
            column.scope.as_deref().unwrap_or("span") == scope
                && column.r#type.as_deref().unwrap_or("string") == kind
                && (has_options || column.options.as_ref().is_none_or(Vec::is_empty))
        });
        columns.map(|column| column.name.as_str()).collect()
    }
}
