//! The durable part of a disk. A server works on real files, and each of its syncs copies the content of one file, or the entries of
//! one directory. As in POSIX, nothing else is durable, however long ago it was written.

use fastrand::Rng;
use std::collections::{BTreeMap, BTreeSet, btree_map};
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{DirEntryExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct InodeNumber(u64);

type Entries = BTreeMap<OsString, InodeNumber>;

pub struct Disk {
    root: PathBuf,
    inodes: BTreeMap<InodeNumber, Inode>,
    sync_count: u64,
}

struct Inode {
    /// Keeps the number in use, and the content readable after a removal.
    handle: File,
    synced: Content,
}

#[derive(Default)]
struct Content {
    /// Grows with each sync that begins, because syncs may overtake each other.
    version: u64,
    bytes: Vec<u8>,
    entries: Entries,
}

pub struct PendingSync(InodeNumber, Content);

/// The content of a file or directory.
#[derive(Clone, Debug)]
pub enum Image {
    File(Vec<u8>, SystemTime),
    Directory(BTreeMap<OsString, Image>),
}

/// Decides which unsynced changes survive.
pub struct Luck {
    random: Rng,
    percent: u8,
    /// All names of a file share their fate, so that a rename is atomic.
    of_names: BTreeMap<InodeNumber, bool>,
}

impl Disk {
    /// Replaces the directory `root` by `image`, all of which is durable.
    pub fn create(root: &Path, image: &Image) -> io::Result<Self> {
        if root.exists() {
            fs::remove_dir_all(root)?;
        }
        let mut disk = Self { root: root.to_owned(), inodes: BTreeMap::new(), sync_count: 0 };
        disk.write(root, image)?;
        Ok(disk)
    }

    fn write(&mut self, path: &Path, image: &Image) -> io::Result<()> {
        match image {
            Image::File(bytes, modified) => {
                let mut file = File::create(path)?;
                file.write_all(bytes)?;
                file.set_modified(*modified)?;
            }
            Image::Directory(entries) => {
                fs::create_dir(path)?;
                entries.iter().try_for_each(|(name, image)| self.write(&path.join(name), image))?;
            }
        }
        self.sync(path)
    }

    fn sync(&mut self, path: &Path) -> io::Result<()> {
        let sync = self.begin_sync(path)?;
        self.end_sync(sync);
        Ok(())
    }

    pub fn begin_sync(&mut self, path: &Path) -> io::Result<PendingSync> {
        let metadata = path.metadata()?;
        let number = InodeNumber(metadata.ino());
        self.keep_open(number, path)?;
        self.sync_count += 1;
        let mut content = Content { version: self.sync_count, ..Content::default() };
        if metadata.is_dir() {
            content.entries = self.list(path)?;
        } else {
            content.bytes = fs::read(path)?;
        }
        Ok(PendingSync(number, content))
    }

    pub fn end_sync(&mut self, PendingSync(number, content): PendingSync) {
        if let Some(inode) =
            self.inodes.get_mut(&number).filter(|inode| inode.synced.version < content.version)
        {
            inode.synced = content;
        }
    }

    /// The content of the disk after a power cut at this moment.
    pub fn image(&mut self, mut luck: Luck) -> io::Result<Image> {
        self.image_of(InodeNumber(self.root.metadata()?.ino()), &mut luck)
    }

    fn image_of(&mut self, number: InodeNumber, luck: &mut Luck) -> io::Result<Image> {
        let inode = &self.inodes[&number];
        let path = PathBuf::from(format!("/dev/fd/{}", inode.handle.as_raw_fd()));
        let metadata = inode.handle.metadata()?;
        if !metadata.is_dir() {
            return Ok(Image::File(luck.bytes(&inode.synced.bytes, &fs::read(path)?), metadata.modified()?));
        }
        let synced = inode.synced.entries.clone();
        let current = self.list(&path)?;
        let mut entries = BTreeMap::new();
        for name in synced.keys().chain(current.keys()).collect::<BTreeSet<_>>() {
            if let Some(number) = luck.entry(synced.get(name).copied(), current.get(name).copied()) {
                entries.insert(name.clone(), self.image_of(number, luck)?);
            }
        }
        Ok(Image::Directory(entries))
    }

    fn list(&mut self, directory: &Path) -> io::Result<Entries> {
        let mut entries = Entries::new();
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            self.keep_open(InodeNumber(entry.ino()), &entry.path())?;
            entries.insert(entry.file_name(), InodeNumber(entry.ino()));
        }
        Ok(entries)
    }

    fn keep_open(&mut self, number: InodeNumber, path: &Path) -> io::Result<()> {
        if let btree_map::Entry::Vacant(new) = self.inodes.entry(number) {
            new.insert(Inode { handle: File::open(path)?, synced: Content::default() });
        }
        Ok(())
    }
}

impl Image {
    pub const EMPTY: Self = Self::Directory(BTreeMap::new());
}

impl Luck {
    pub fn new(mut random: Rng) -> Self {
        Self { percent: [0, 0, 50, 90][random.usize(..4)], random, of_names: BTreeMap::new() }
    }

    fn survives(&mut self) -> bool {
        self.random.u8(..100) < self.percent
    }

    fn entry(&mut self, synced: Option<InodeNumber>, current: Option<InodeNumber>) -> Option<InodeNumber> {
        let survives = self.survives();
        if *self.of_names.entry(current.or(synced)?).or_insert(survives) { current } else { synced }
    }

    /// Unsynced writes are lost, survive, or are torn. A torn file may have its new length, with zeros at its end.
    fn bytes(&mut self, synced: &[u8], current: &[u8]) -> Vec<u8> {
        if !self.survives() {
            return synced.to_vec();
        }
        if self.random.bool() {
            return current.to_vec();
        }
        let first_change = synced.iter().zip(current).take_while(|(old, new)| old == new).count();
        let tear = self.random.usize(first_change..=current.len());
        let mut bytes = [&current[..tear], synced.get(tear..).unwrap_or_default()].concat();
        if self.random.bool() {
            bytes.resize(current.len(), 0);
        }
        bytes
    }
}

#[cfg(test)]
mod tests;
