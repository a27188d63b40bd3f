//! The files of journals. All functions block.

use super::{Generation, Update};
use crate::journal_format::{Content, header};
use hashbrown::HashMap;
use model::sample::float_body;
use model::{Batch, BatchBuilder, Labels, LabelsRef, RowRef, Signal, Tenant};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

/// The files of one journal.
#[derive(Debug)]
pub struct Files {
    /// The path of a file without its extension, which is the generation.
    stem: PathBuf,
    header: Vec<u8>,
    paths: Vec<(Generation, PathBuf)>,
    /// The newest generation and its file. The file is `None` after a failed write, because frames after a torn frame would be unreadable.
    newest: Option<(Generation, Option<File>)>,
}

impl Files {
    pub(super) fn new(stem: PathBuf, tenant: &Tenant) -> Self {
        Self { stem, header: header(tenant), paths: Vec::new(), newest: None }
    }

    pub(super) fn adopt(&mut self, paths: Vec<PathBuf>) {
        self.paths.extend(paths.into_iter().map(|path| (Generation::RECOVERED, path)));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.paths.is_empty()
    }

    /// Appends the frames of `update`, and then removes the files that it does not need.
    ///
    /// # Errors
    /// The first error of the disk. The rest of the update is still done.
    pub fn apply(&mut self, Update { frames, needed }: Update) -> io::Result<()> {
        let mut result = Ok(());
        for (generation, bytes) in frames {
            result = result.and(self.append(generation, &bytes));
        }
        self.newest.take_if(|(generation, _)| !needed.contains(generation));
        for (_, path) in self.paths.extract_if(.., |(generation, _)| !needed.contains(generation)) {
            result = result.and(fs::remove_file(path));
        }
        result
    }

    fn append(&mut self, generation: Generation, frames: &[u8]) -> io::Result<()> {
        // Leave `None` in `newest` until the write has succeeded, so that a generation gets no more frames
        // after a failure.
        let (mut file, bytes) = match self.newest.replace((generation, None)) {
            Some((newest, Some(file))) if newest == generation => (file, frames),
            Some((newest, None)) if newest == generation => return Ok(()),
            _ => (self.create(generation)?, &*[&self.header, frames].concat()),
        };
        file.write_all(bytes)?;
        self.newest = Some((generation, Some(file)));
        Ok(())
    }

    fn create(&mut self, generation: Generation) -> io::Result<File> {
        let path = self.stem.with_extension(generation.0.to_string());
        let file = File::create(&path).or_else(|error| match path.parent() {
            Some(directory) if error.kind() == io::ErrorKind::NotFound => {
                base::file::create_directory(directory).and_then(|()| File::create(&path))
            }
            _ => Err(error),
        })?;
        self.paths.push((generation, path));
        Ok(file)
    }
}

/// The content of the journals that earlier processes have left.
#[derive(Debug, Default)]
pub struct Recovery {
    /// The samples of each tenant, and the files that have them.
    pub tenants: Vec<(Batch, Vec<PathBuf>)>,
    /// Whether a process had spans that no series counted yet.
    pub has_waiting_spans: bool,
    /// Whether a file could not be read to its end.
    pub is_damaged: bool,
}

/// The values of each series by their time.
type Samples = HashMap<Labels, BTreeMap<i64, f64>>;

/// Reads all files in `directory`, and removes those that are of no use.
pub fn recover(directory: &Path, now_ns: i64) -> Recovery {
    let mut recovered = Recovery::default();
    let mut tenants = BTreeMap::<Tenant, (Samples, Vec<PathBuf>)>::new();
    for path in fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path()) {
        let bytes = fs::read(&path).unwrap_or_default();
        let Some(content) = Content::decode(&bytes) else {
            recovered.is_damaged = true;
            // If the file stays, the next start reports it again.
            let _ = fs::remove_file(&path);
            continue;
        };
        recovered.is_damaged |= !content.is_whole;
        recovered.has_waiting_spans |= content.has_waiting_spans;
        let (samples, paths) = tenants.entry(content.tenant.clone()).or_default();
        for (labels, ts_ns, value) in content.samples() {
            samples.entry(labels.to_owned()).or_default().insert(ts_ns, value);
        }
        paths.push(path);
    }
    let with_batch = |(tenant, (samples, paths))| (batch_of(tenant, &samples, now_ns), paths);
    Recovery { tenants: tenants.into_iter().map(with_batch).collect(), ..recovered }
}

fn batch_of(tenant: Tenant, samples: &Samples, now_ns: i64) -> Batch {
    let mut batch = BatchBuilder::new(tenant, Signal::Sample, now_ns);
    for (labels, values) in samples {
        for (ts_ns, value) in values {
            batch.add_row(RowRef { ts_ns: *ts_ns, body: &float_body(*value), metadata: LabelsRef::EMPTY });
        }
        batch.end_stream(labels.as_ref());
    }
    batch.build()
}
