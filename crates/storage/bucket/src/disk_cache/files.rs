//! Files of the disk cache, within a budget of bytes that follows the free space of the disk.

use super::page::{self, HEADER_BYTES, Header, PAGE_BYTES, PageKey};
use base::disk::DiskSpace;
use base::metrics::Gauge;
use base::{Error, Result};
use parking_lot::{Mutex, RwLock};
use quick_cache::sync::Cache;
use quick_cache::{DefaultHashBuilder, Lifecycle, Weighter};
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};
use tokio::time::Instant;

/// The files below one directory. Which of them are evicted is decided by S3-FIFO: one long scan does not evict
/// pages that are read every day.
#[derive(Debug)]
pub struct CacheFiles {
    directory: PathBuf,
    index: Cache<PageKey, Entry, FileLength, DefaultHashBuilder, EvictionList>,
    /// Striped locks that keep a page's file from being opened while it is replaced. A file never changes once it is open.
    locks: [RwLock<()>; LOCKS],
    evicted: EvictionList,
    bytes_max: u64,
    bytes: AtomicU64,
    bytes_gauge: Gauge,
    /// Time of the last logged disk error.
    last_warning: Mutex<Option<Instant>>,
}

/// A file in the index.
#[derive(Clone, Copy, Debug)]
struct Entry {
    /// Length in bytes.
    length: u32,
    /// One bit for each chunk that it has.
    mask: u64,
}

/// Weighs a file by its length.
#[derive(Clone, Copy, Debug)]
struct FileLength;

impl Weighter<PageKey, Entry> for FileLength {
    fn weight(&self, _: &PageKey, entry: &Entry) -> u64 {
        u64::from(entry.length)
    }
}

/// Collects evicted files, so that they are deleted after the locks of the index are released.
#[derive(Clone, Debug, Default)]
struct EvictionList(Arc<Mutex<Vec<(PageKey, u32)>>>);

impl Lifecycle<PageKey, Entry> for EvictionList {
    type RequestState = ();

    fn on_evict(&self, (): &mut (), key: PageKey, entry: Entry) {
        self.0.lock().push((key, entry.length));
    }
}

const LOCKS: usize = 32;

/// Disk errors are logged at most once in this time.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

impl CacheFiles {
    /// Opens `directory` for at most `bytes_max` of files, without looking for existing ones.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the directory cannot be created.
    pub fn open(directory: &Path, bytes_max: u64, bytes_gauge: Gauge) -> Result<Self> {
        fs::create_dir_all(directory).map_err(|e| {
            Error::unavailable(format!("cannot create the cache directory {}", directory.display()))
                .with_source(e)
        })?;
        let items = bytes_max / PAGE_BYTES as u64 + 1;
        let items = usize::try_from(items).unwrap_or(usize::MAX);
        let evicted = EvictionList::default();
        Ok(Self {
            directory: directory.to_owned(),
            index: Cache::with(items, bytes_max, FileLength, DefaultHashBuilder::default(), evicted.clone()),
            locks: Default::default(),
            evicted,
            bytes_max,
            bytes: AtomicU64::new(0),
            bytes_gauge,
            last_warning: Mutex::new(None),
        })
    }

    /// Evicts files if the disk has become too full for them, and lets the cache grow again otherwise.
    pub fn follow_free_space(&self) {
        if let Some(space) = DiskSpace::of(&self.directory) {
            self.fit_into(space.free_bytes);
        }
    }

    /// Limits the cache to half of its own size plus `free_bytes`, so that it is never larger than the space
    /// that remains free. The cache therefore shrinks to nothing before the disk is full, which leaves room
    /// for the write-ahead log.
    pub(super) fn fit_into(&self, free_bytes: u64) {
        let usable_bytes = free_bytes.saturating_add(self.bytes.load(Ordering::Relaxed));
        self.index.set_capacity(self.bytes_max.min(usable_bytes / 2));
        self.delete_evicted();
    }

    /// Returns a mask with one bit for each cached chunk of the page. This does not count as an access for eviction.
    pub fn mask(&self, key: PageKey) -> u64 {
        self.index.peek(&key).map_or(0, |entry| entry.mask)
    }

    /// Opens the file of a cached page. A file that is damaged or has another version is removed.
    pub fn open_page(&self, key: PageKey) -> Option<(File, Header)> {
        let reading = self.lock(key).read();
        self.index.get(&key)?;
        let opened = self.read_header(key);
        drop(reading);
        match opened {
            Ok((file, Some(header))) if header.key == key => return Some((file, header)),
            Ok(_) => {}
            Err(e) => self.warn("read from", &e),
        }
        self.remove(key);
        None
    }

    /// Opens the file of `key`. The caller holds its lock.
    fn read_header(&self, key: PageKey) -> io::Result<(File, Option<Header>)> {
        let mut file = File::open(self.path(key))?;
        let mut header = [0; HEADER_BYTES];
        let length = file.read(&mut header)?;
        Ok((file, header.get(..length).and_then(Header::decode)))
    }

    /// Adds the chunks in `bytes`, which begin at the offset `start` of the page, to its file. Evicts other files when the budget is
    /// exceeded. A disk error is logged.
    pub fn write(&self, key: PageKey, start: usize, bytes: &[u8]) {
        let path = self.path(key);
        let _writing = self.lock(key).write();
        let keeps_chunks = bytes.len() < PAGE_BYTES && self.index.contains_key(&key);
        let earlier = if keeps_chunks { fs::read(&path).unwrap_or_default() } else { Vec::new() };
        let decoded = page::decode(&earlier).filter(|(found, _)| *found == key);
        let mut chunks = decoded.map(|(_, chunks)| chunks).unwrap_or_default();
        chunks.extend(page::divide(start, bytes));
        // Readers may have the earlier file open, so it must not be overwritten.
        let _ = fs::remove_file(&path);
        let file = page::encode(key, &chunks);
        let header = Header::decode(&file).filter(|_| self.create(&path, &file));
        if let Some((_, earlier)) = self.index.remove(&key) {
            self.bytes.fetch_sub(u64::from(earlier.length), Ordering::Relaxed);
        }
        if let Some(header) = header {
            self.add(key, Entry { length: file.len() as u32, mask: header.mask });
            self.follow_free_space();
        }
        self.update_gauge();
    }

    /// Writes a file, and returns whether that has worked.
    fn create(&self, path: &Path, file: &[u8]) -> bool {
        let written = fs::write(path, file).or_else(|e| match (e.kind(), path.parent()) {
            (io::ErrorKind::NotFound, Some(parent)) => {
                fs::create_dir_all(parent)?;
                fs::write(path, file)
            }
            _ => Err(e),
        });
        if let Err(e) = &written {
            self.warn("write to", e);
            let _ = fs::remove_file(path);
        }
        written.is_ok()
    }

    /// Deletes the file of a page.
    pub fn remove(&self, key: PageKey) {
        let _writing = self.lock(key).write();
        if let Some((_, entry)) = self.index.remove(&key) {
            self.delete(key, entry.length);
        }
    }

    /// Adds an existing file to the index and deletes those that are evicted.
    fn add(&self, key: PageKey, entry: Entry) {
        if self.index.contains_key(&key) {
            return;
        }
        self.bytes.fetch_add(u64::from(entry.length), Ordering::Relaxed);
        self.index.insert(key, entry);
        self.delete_evicted();
        self.update_gauge();
    }

    fn delete_evicted(&self) {
        let evicted = std::mem::take(&mut *self.evicted.0.lock());
        for (key, length) in evicted {
            self.delete(key, length);
        }
    }

    /// Deletes the files of all pages for which `is_kept` is false.
    pub fn retain(&self, is_kept: impl Fn(PageKey) -> bool) {
        let removed = Mutex::new(Vec::new());
        self.index.retain(|key, entry| {
            let is_kept = is_kept(*key);
            if !is_kept {
                removed.lock().push((*key, entry.length));
            }
            is_kept
        });
        for (key, length) in removed.into_inner() {
            self.delete(key, length);
        }
    }

    fn delete(&self, key: PageKey, length: u32) {
        self.bytes.fetch_sub(u64::from(length), Ordering::Relaxed);
        let _ = fs::remove_file(self.path(key));
        self.update_gauge();
    }

    fn update_gauge(&self) {
        self.bytes_gauge.set(self.bytes.load(Ordering::Relaxed) as f64);
    }

    /// Adds the files that an earlier process left to the index, oldest first, so that the oldest are evicted if there are too many.
    pub fn load_existing(&self) {
        let mut files = match existing_files(&self.directory) {
            Ok(files) => files,
            Err(e) => return self.warn("list", &e),
        };
        files.sort_unstable();
        for (_, key, length) in &files {
            let _writing = self.lock(*key).write();
            // Only a file shorter than a page can lack chunks.
            let header = (*length < PAGE_BYTES as u32).then(|| self.read_header(*key).ok()?.1).flatten();
            self.add(*key, Entry { length: *length, mask: header.map_or(u64::MAX, |header| header.mask) });
        }
        tracing::debug!(files = files.len(), directory = %self.directory.display(), "loaded the disk cache");
    }

    fn lock(&self, key: PageKey) -> &RwLock<()> {
        &self.locks[(key.object as usize ^ key.page as usize) % LOCKS]
    }

    fn path(&self, key: PageKey) -> PathBuf {
        let name = format!("{:032x}-{:08x}", key.object, key.page);
        // Some file systems are slow with a million files in one directory.
        self.directory.join(&name[..2]).join(name)
    }

    /// Logs a disk error, unless another one was logged recently.
    pub fn warn(&self, action: &str, error: &io::Error) {
        let mut last_warning = self.last_warning.lock();
        if last_warning.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
            *last_warning = Some(Instant::now());
            tracing::warn!(%error, "cannot {action} the cache directory {}", self.directory.display());
        }
    }
}

/// Time of the last write, key and length of each cache file below `directory`. Files with other names are
/// ignored.
fn existing_files(directory: &Path) -> io::Result<Vec<(SystemTime, PageKey, u32)>> {
    let mut found = Vec::new();
    for group in fs::read_dir(directory)? {
        let group = group?;
        if !group.file_type()?.is_dir() {
            continue;
        }
        for file in fs::read_dir(group.path())? {
            let file = file?;
            let Some(key) = file.file_name().to_str().and_then(parse_name) else { continue };
            // The file may have been evicted since the directory was read.
            let Ok(metadata) = file.metadata() else { continue };
            let length = u32::try_from(metadata.len()).unwrap_or(u32::MAX);
            found.push((metadata.modified()?, key, length));
        }
    }
    Ok(found)
}

fn parse_name(name: &str) -> Option<PageKey> {
    let (object, page) = name.split_once('-')?;
    if object.len() != 32 || page.len() != 8 {
        return None;
    }
    Some(PageKey {
        object: u128::from_str_radix(object, 16).ok()?,
        page: u32::from_str_radix(page, 16).ok()?,
    })
}
