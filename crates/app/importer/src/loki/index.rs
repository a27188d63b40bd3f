//! Reads the TSDB index files into the inventory.

use super::LokiOptions;
use super::inventory::{Fact, IndexedChunk, Inventory, TENANTS_MAX, times_ns};
use crate::loki_files::{Object, Series};
use crate::source::Context;
use crate::state::failed;
use base::unit::DAY_NS;
use base::{Error, ErrorKind, Result};
use bucket::ReadOnlyBucket;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use model::Labels;
use std::collections::BTreeSet;
use std::fs::File;
use std::io::Seek as _;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;

/// Maximum number of concurrent file downloads.
const DOWNLOADS_MAX: usize = 16;
/// Bytes of a file that one request fetches.
const PART_BYTES: usize = 4 << 20;
/// Maximum number of times that a table is listed while the compactor keeps replacing its files.
const ATTEMPTS_MAX: usize = 5;

struct IndexFile {
    object: bucket::Object,
    /// `None` for a file with all tenants.
    tenant: Option<String>,
}

/// Returns the folders that hold the tables.
pub fn prefixes(context: &Context, options: &LokiOptions) -> BTreeSet<String> {
    let file = &context.location.file;
    let default =
        file["storage_config"]["tsdb_shipper"]["shared_store_key_prefix"].as_str().unwrap_or("index");
    let prefixes = match (&options.index_prefix, file["schema_config"]["configs"].as_array()) {
        (Some(prefix), _) => vec![prefix.as_str()],
        (None, Some(periods)) => {
            periods.iter().map(|period| period["index"]["path_prefix"].as_str().unwrap_or(default)).collect()
        }
        (None, None) => vec![default],
    };
    prefixes.into_iter().map(|prefix| prefix.trim_matches('/').to_owned()).collect()
}

/// Reads the index files below all prefixes. A table in which a file disappears during the read is listed and
/// read again, up to `ATTEMPTS_MAX` times in total.
pub async fn read_all(inventory: &mut Inventory<'_>) -> Result<()> {
    let context = inventory.context;
    let mut folders = prefixes(context, inventory.options);
    for _ in 0..ATTEMPTS_MAX {
        for folder in std::mem::take(&mut folders) {
            for bucket in &context.location.buckets {
                folders.extend(read_folder(inventory, bucket, &folder).await?);
            }
        }
    }
    for table in folders {
        inventory.problems.add(format!("the index files in {table} kept changing while they were read"));
    }
    Ok(())
}

/// Reads the index files below `folder` that belong to the selected tenants and days. Returns the tables in
/// which a file has disappeared, which means that the compactor has replaced the file.
async fn read_folder(
    inventory: &mut Inventory<'_>,
    bucket: &ReadOnlyBucket,
    folder: &str,
) -> Result<BTreeSet<String>> {
    let context = inventory.context;
    let mut changed = BTreeSet::new();
    let days = context.range.start / DAY_NS..=context.range.end / DAY_NS;
    let mut pages = bucket.scan(folder, None).try_chunks(1000);
    while let Some(page) = pages.next().await {
        let mut files = Vec::new();
        for object in page.map_err(|error| error.1)? {
            match Object::parse(&object.name) {
                Object::Index { day, tenant } => {
                    inventory.index_files += 1;
                    let is_selected = match &tenant {
                        Some(tenant) => inventory.add_tenant(tenant).await?,
                        None => true,
                    };
                    files
                        .extend((is_selected && days.contains(&day)).then_some(IndexFile { object, tenant }));
                }
                Object::BoltIndex { day } => _ = inventory.bolt_days.insert(day),
                _ => {}
            }
        }
        let start = |file: &IndexFile| {
            let directory = context.options.state_directory.clone();
            base::task::spawn_job("import_index", download(bucket.clone(), file.object.clone(), directory))
        };
        let mut downloads = stream::iter(&files).map(start).buffered(DOWNLOADS_MAX).zip(stream::iter(&files));
        while let Some((download, file)) = downloads.next().await {
            let name = &file.object.name;
            // The name is `TABLE/TENANT/FILE`, or `TABLE/FILE` for a file with all tenants.
            let table = name.rsplitn(2 + usize::from(file.tenant.is_some()), '/').last().unwrap_or_default();
            context.report_planning(&format!("reading {table}"));
            match download.map_err(|error| Error::bug("a download failed").with_source(error))? {
                Err(error) if error.kind() == ErrorKind::Missing => _ = changed.insert(table.to_owned()),
                content => read_file(inventory, file, &content?).await?,
            }
        }
    }
    Ok(changed)
}

async fn download(bucket: ReadOnlyBucket, object: bucket::Object, directory: PathBuf) -> Result<File> {
    let file = tempfile::tempfile_in(&directory).map_err(|error| failed(&directory, error))?;
    for start in (0..object.bytes).step_by(PART_BYTES) {
        let part = bucket
            .get_range(&object.name, object.bytes, start..object.bytes.min(start + PART_BYTES as u64))
            .await?;
        file.write_all_at(&part, start).map_err(|error| failed(&directory, error))?;
    }
    Ok(file)
}

/// Adds the series of one index file to the inventory.
///
/// A series can only be added once the server has been asked for the retention of its tenant, and the
/// synchronous callback cannot do that. So the series of new tenants are skipped, the tenants are added
/// afterwards, and the file is read again.
async fn read_file(inventory: &mut Inventory<'_>, file: &IndexFile, mut content: &File) -> Result<()> {
    loop {
        let mut new_tenants = BTreeSet::new();
        content.rewind().map_err(|error| failed(&inventory.context.options.state_directory, error))?;
        let result = crate::loki_files::read_index(content, &mut |series| {
            let tenant = series
                .tenant
                .or(file.tenant.as_deref())
                .ok_or_else(|| Error::corrupt("a series has no tenant"))?;
            if !inventory.tenants.contains_key(tenant) && new_tenants.len() <= TENANTS_MAX {
                new_tenants.insert(tenant.to_owned());
            }
            add_series(inventory, tenant, &series)
        });
        for tenant in &new_tenants {
            inventory.add_tenant(tenant).await?;
        }
        match result {
            Err(error) if error.kind() == ErrorKind::Unavailable => return Err(error),
            _ if !new_tenants.is_empty() => continue,
            // The chunk listing will still find the chunks of this file.
            Err(error) if inventory.options.list_chunks => {
                (inventory.context.progress.warn)(&format!(
                    "cannot read the index file {}: {error}",
                    file.object.name
                ));
            }
            Err(error) => inventory.problems.add(format!(
                "cannot read the index file {}: {error}; --list-chunks imports its chunks",
                file.object.name
            )),
            Ok(()) => {}
        }
        return Ok(());
    }
}

fn add_series(inventory: &mut Inventory<'_>, tenant: &str, series: &Series<'_>) -> Result<()> {
    let Some(Some(target)) = inventory.tenants.get(tenant) else { return Ok(()) };
    let value = |name: &str| series.labels.iter().find(|(label, _)| *label == name).map(|(_, value)| *value);
    let is_internal = series.is_internal();
    let is_detected =
        inventory.options.detection != super::Detection::Off && !target.service_labels.is_empty();
    // A retention rule of the server can name the label that the server adds.
    let added = (is_detected && !is_internal && value("service_name").is_none()).then(|| {
        (
            "service_name",
            target.service_labels.iter().find_map(|name| value(name)).unwrap_or("unknown_service"),
        )
    });
    inventory.adds_service_name |= added.is_some();
    let oldest_ns = target
        .retention
        .oldest_ns_of(Labels::from_pairs(series.labels.iter().copied().chain(added)).as_ref());
    series.chunks.iter().try_for_each(|entry| {
        let is_expired = *times_ns(entry.chunk).end() < oldest_ns;
        inventory.add(
            tenant,
            entry.chunk,
            Fact::Indexed(IndexedChunk { kilobytes: entry.kilobytes, is_internal, is_expired }),
        )
    })
}
