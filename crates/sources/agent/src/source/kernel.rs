//! Reads the kernel's files in `/proc` and `/sys`. In a container, they are mounted at other paths.

use base::{Error, Result};
use model::go_regex::GoRegex;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

/// Clock ticks per second (`USER_HZ`), on every architecture that this program runs on.
pub const TICKS_PER_SECOND: f64 = 100.0;
/// Maximum number of bytes that are read of a file. The tables of sockets are the longest.
const FILE_BYTES_MAX: u64 = 64 << 20;

/// Paths of the host's root directory, `/proc` and `/sys`.
#[derive(Clone, Debug)]
pub struct KernelPaths {
    pub root: PathBuf,
    pub proc: PathBuf,
    pub sys: PathBuf,
}

impl KernelPaths {
    /// Resolves the settings `root_path`, `proc_path` and `sys_path`. Empty ones get their defaults.
    pub fn new(root: &str, proc: &str, sys: &str) -> Self {
        let root = PathBuf::from(if root.is_empty() { "/" } else { root });
        let or_below = |path: &str, name: &str| if path.is_empty() { root.join(name) } else { path.into() };
        Self { proc: or_below(proc, "proc"), sys: or_below(sys, "sys"), root }
    }

    /// Whether the host's `/proc` is mounted at another path, as it is for an agent in a container.
    pub fn is_mounted(&self) -> bool {
        self.proc != Path::new("/proc")
    }

    /// Maps an absolute path of the host to the path at which the agent sees it.
    pub fn below_root(&self, path: &str) -> PathBuf {
        self.root.join(path.trim_start_matches('/'))
    }

    /// A file in `/proc`; empty if it cannot be read.
    pub fn proc_text(&self, file: &str) -> String {
        text(self.proc.join(file))
    }

    /// Reads a file in `/proc/net`. That folder shows the reader's own network namespace, so in a container
    /// the namespace of the host's PID 1 is used.
    pub fn network_text(&self, file: &str) -> String {
        let of_first = self.proc.join("1/net");
        text(if self.is_mounted() && of_first.exists() { of_first } else { self.proc.join("net") }.join(file))
    }
}

/// The content of a file; empty if it cannot be read. Kernels differ in the files that they have.
pub fn text(path: impl AsRef<Path>) -> String {
    // These files report a size of 0, so without preallocation they would be read in many small steps.
    let mut bytes = Vec::with_capacity(4096);
    if File::open(path).and_then(|file| file.take(FILE_BYTES_MAX).read_to_end(&mut bytes)).is_err() {
        return String::new();
    }
    String::from_utf8(bytes).unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned())
}

/// The content of a file without spaces at its ends.
pub fn word(path: impl AsRef<Path>) -> String {
    text(path).trim().to_owned()
}

/// The number that is the content of a file, decimal or with `0x`.
pub fn number(path: impl AsRef<Path>) -> Option<f64> {
    let text = text(path);
    match text.trim().strip_prefix("0x") {
        Some(digits) => hexadecimal(digits),
        None => text.trim().parse().ok(),
    }
}

/// Parses hexadecimal digits without a prefix.
pub fn hexadecimal(digits: &str) -> Option<f64> {
    u64::from_str_radix(digits, 16).ok().map(|number| number as f64)
}

/// Parses the numbers at the start of `text`, up to the first word that is not a number.
pub fn numbers(text: &str) -> impl Iterator<Item = f64> + '_ {
    text.split_whitespace().map_while(|word| word.parse().ok())
}

/// The number in the line `NAME NUMBER`.
pub fn field(text: &str, name: &str) -> Option<f64> {
    let mut rests = text.lines().filter_map(|line| line.strip_prefix(name));
    numbers(rests.find(|rest| rest.starts_with([' ', '\t']))?).next()
}

/// Parses a pressure stall (PSI) file into total seconds: `waiting` for its `some` line, and `stalled` for
/// its `full` line.
pub fn pressure_seconds(text: &str) -> impl Iterator<Item = (&'static str, f64)> + '_ {
    text.lines().filter_map(|line| {
        let kind = if line.starts_with("full") { "stalled" } else { "waiting" };
        Some((kind, line.rsplit_once("total=")?.1.parse::<f64>().ok()? / 1e6))
    })
}

/// Names and paths in a folder, sorted.
pub fn entries(folder: impl AsRef<Path>) -> Vec<(String, PathBuf)> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut entries: Vec<_> =
        entries.map(|entry| (entry.file_name().to_string_lossy().into_owned(), entry.path())).collect();
    entries.sort_unstable();
    entries
}

/// Returns the entries of a folder that are named `prefix` plus a number, as pairs of that number and the
/// path.
pub fn numbered(folder: impl AsRef<Path>, prefix: &str) -> Vec<(String, PathBuf)> {
    let with_number = |(name, path): (String, PathBuf)| {
        let number = name.strip_prefix(prefix).filter(|number| number.parse::<u32>().is_ok())?;
        Some((number.to_owned(), path))
    };
    entries(folder).into_iter().filter_map(with_number).collect()
}

/// A setting that selects names by a regular expression. An empty expression matches nothing.
#[derive(Clone)]
pub struct NamePattern(Option<GoRegex>);

impl NamePattern {
    /// Compiles the setting `key` by `compile`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the key.
    pub fn new(key: &str, text: &str, compile: fn(&str) -> Result<GoRegex>) -> Result<Self> {
        let regex = (!text.is_empty()).then(|| compile(text)).transpose();
        regex.map(Self).map_err(|error| Error::invalid(format!("{key} {text:?}: {error}")))
    }

    /// Whether `name` is chosen.
    pub fn matches(&self, name: &str) -> bool {
        self.0.as_ref().is_some_and(|regex| regex.is_match(name.as_bytes()))
    }
}

/// Writes files below `root`.
#[cfg(test)]
pub fn write_files(root: &Path, files: &[(&str, &str)]) {
    for (file, text) in files {
        let path = root.join(file);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
}
