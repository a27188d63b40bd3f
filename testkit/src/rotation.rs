//! A log that is rotated in the ways of real loggers.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

const LOG: &str = "a.log";
/// Longer than a step of the times of files.
const TICK: Duration = Duration::from_millis(15);

#[derive(Clone, Copy, Debug)]
enum Naming {
    /// logrotate, Docker, Python's `RotatingFileHandler`
    FallingCounter,
    /// Logback's `FixedWindowRollingPolicy`
    FallingCounterInStem,
    /// Log4j 2
    RisingCounter,
    /// logrotate's `dateext`, the kubelet, Python's `TimedRotatingFileHandler`
    Date,
    /// Logback in Spring Boot
    DateAndCounter,
    /// Log4j 2
    DateAndCounterInStem,
    /// Logback without `file`, Tomcat, `rotatelogs`: each file has its date from the start, and is a log of its own.
    DatedLog,
}

const NAMINGS: [Naming; 7] = [
    Naming::FallingCounter,
    Naming::FallingCounterInStem,
    Naming::RisingCounter,
    Naming::Date,
    Naming::DateAndCounter,
    Naming::DateAndCounterInStem,
    Naming::DatedLog,
];

impl Naming {
    /// The name of the file `index` among `count` rotated ones, the oldest first.
    fn name(self, index: usize, count: usize) -> String {
        let day = 10 + index / 4;
        let counter = 8 + index % 4;
        match self {
            Self::FallingCounter => format!("a.log.{}", count - index),
            Self::FallingCounterInStem => format!("a.{}.log", count - index),
            Self::RisingCounter => format!("a.log.{}", index + 1),
            Self::Date => format!("a.log.202612{day}-{counter:02}0000"),
            Self::DateAndCounter => format!("a.log.2026-12-{day}.{counter}"),
            Self::DateAndCounterInStem | Self::DatedLog => format!("a-2026-12-{day}-{counter}.log"),
        }
    }
}

/// Writes numbered lines into a log, and rotates it.
#[derive(Debug)]
pub struct Logger {
    folder: PathBuf,
    naming: Naming,
    gzip: fn(&[u8]) -> Vec<u8>,
    /// Number of the newest rotated files that are not compressed.
    plain_count: usize,
    /// Number of the oldest rotated files that stay plain, because compression was turned on later.
    old_plain_count: usize,
    /// Whether an archive gets the time of its original.
    keeps_times: bool,
    /// Whether the log is copied and truncated instead of renamed.
    copies: bool,
    /// Whether a rotation creates the next file. Otherwise the next line does, as with logrotate's `nocreate`.
    creates: bool,
    rotation_count: usize,
    line_count: usize,
}

impl Logger {
    /// Creates a log in `folder`, with some rotated files that are an hour old. Any number `scheme` chooses their names, and `pick`
    /// returns a random number below its argument.
    ///
    /// # Errors
    /// Errors of the file system.
    pub fn new(
        folder: &Path,
        scheme: usize,
        pick: &mut dyn FnMut(usize) -> usize,
        gzip: fn(&[u8]) -> Vec<u8>,
    ) -> io::Result<Self> {
        let naming = NAMINGS[scheme % NAMINGS.len()];
        let old_count = pick(4);
        // Log4j 2 cannot delay the compression.
        let delay = usize::from(!matches!(naming, Naming::RisingCounter));
        let is_dated = matches!(naming, Naming::DatedLog);
        let mut logger = Self {
            folder: folder.to_owned(),
            naming,
            gzip,
            // Old plain files would match the pattern of dated logs.
            plain_count: if is_dated { 0 } else { [0, delay, usize::MAX][pick(3)] },
            old_plain_count: if is_dated { 0 } else { old_count * pick(2) },
            keeps_times: pick(2) == 0,
            copies: pick(4) == 0 && !is_dated,
            creates: pick(2) == 0,
            rotation_count: 0,
            line_count: 0,
        };
        fs::create_dir_all(folder)?;
        for _ in 0..old_count {
            logger.write(3)?;
            logger.rotate()?;
        }
        for entry in fs::read_dir(folder)? {
            let file = File::options().append(true).open(entry?.path())?;
            file.set_modified(file.metadata()?.modified()? - Duration::from_secs(3600))?;
        }
        Ok(logger)
    }

    /// The pattern by which a job finds the log.
    pub fn pattern(&self) -> PathBuf {
        self.folder.join(if matches!(self.naming, Naming::DatedLog) { "a-*.log" } else { LOG })
    }

    fn path(&self) -> PathBuf {
        match self.naming {
            Naming::DatedLog => self.folder.join(self.naming.name(self.rotation_count, 0)),
            _ => self.folder.join(LOG),
        }
    }

    /// Returns the first pair of lines that differ. Dated logs are read side by side, so their order does not count.
    pub fn first_difference(&self, found: &[String], expected: &[String]) -> Option<[Option<String>; 2]> {
        let mut lists = [found.to_vec(), expected.to_vec()];
        if matches!(self.naming, Naming::DatedLog) {
            lists.iter_mut().for_each(|lines| lines.sort());
        }
        let mut pairs = (0..=found.len()).map(|at| lists.each_ref().map(|lines| lines.get(at).cloned()));
        pairs.find(|[found, expected]| found != expected)
    }

    /// Gives all rotated files new inodes and times, as `cp -r` does.
    ///
    /// # Errors
    /// Errors of the file system.
    pub fn copy_rotated(&self) -> io::Result<()> {
        let copy = self.folder.join("copy");
        for index in 0..self.rotation_count {
            let name = self.naming.name(index, self.rotation_count);
            let extension = if self.folder.join(&name).exists() { "" } else { ".gz" };
            let path = self.folder.join(name + extension);
            fs::copy(&path, &copy)?;
            fs::rename(&copy, &path)?;
            std::thread::sleep(TICK);
        }
        Ok(())
    }

    /// Appends `count` lines that no other folder has, and returns them.
    ///
    /// # Errors
    /// Errors of the file system.
    pub fn write(&mut self, count: usize) -> io::Result<Vec<String>> {
        let numbers = self.line_count..self.line_count + count;
        let shop = self.folder.display();
        let lines: Vec<String> =
            numbers.map(|number| format!("order {number} was placed in {shop}")).collect();
        self.line_count += count;
        File::options()
            .create(true)
            .append(true)
            .open(self.path())?
            .write_all((lines.join("\n") + "\n").as_bytes())?;
        std::thread::sleep(TICK);
        Ok(lines)
    }

    /// Rotates the log once.
    ///
    /// # Errors
    /// Errors of the file system.
    pub fn rotate(&mut self) -> io::Result<()> {
        let count = self.rotation_count;
        let path = |index, count, extension| self.folder.join(self.naming.name(index, count) + extension);
        for index in 0..count {
            let extension = if path(index, count, "").exists() { "" } else { ".gz" };
            fs::rename(path(index, count, extension), path(index, count + 1, extension))?;
        }
        let compressed = count.checked_sub(self.plain_count).filter(|index| *index >= self.old_plain_count);
        // Logback compresses a file under a temporary name.
        let is_temporary = matches!(self.naming, Naming::DateAndCounter) && compressed == Some(count);
        let ending = if is_temporary { "4711000123456.tmp" } else { "" };
        if self.copies {
            fs::copy(self.path(), path(count, count + 1, ending))?;
        } else {
            fs::rename(self.path(), path(count, count + 1, ending))?;
        }
        self.rotation_count += 1;
        if self.copies || self.creates {
            File::create(self.path())?;
        }
        if let Some(index) = compressed {
            self.compress(&path(index, count + 1, ending), &path(index, count + 1, ".gz"))?;
        }
        Ok(())
    }

    fn compress(&self, original: &Path, archive: &Path) -> io::Result<()> {
        let mut archive = File::create(archive)?;
        let packed = (self.gzip)(&fs::read(original)?);
        for half in packed.chunks(packed.len().div_ceil(2)) {
            archive.write_all(half)?;
            std::thread::sleep(TICK / 2);
        }
        if self.keeps_times {
            archive.set_modified(fs::metadata(original)?.modified()?)?;
        }
        fs::remove_file(original)
    }
}
