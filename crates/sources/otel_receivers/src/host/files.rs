//! Reads and parses the host's files, such as those below `/proc`.

use base::{Error, Result};
use std::path::{Path, PathBuf};

/// Where the directories of the host are mounted.
pub struct Host {
    pub root: PathBuf,
    pub proc: PathBuf,
    pub sys: PathBuf,
    pub dev: PathBuf,
}

impl Host {
    /// The variables `HOST_PROC`, `HOST_SYS` and `HOST_DEV` take precedence over `root`, as in the Collector.
    pub fn new(root: &str) -> Self {
        let root = PathBuf::from(if root.is_empty() { "/" } else { root });
        let [proc, sys, dev] = [("HOST_PROC", "proc"), ("HOST_SYS", "sys"), ("HOST_DEV", "dev")]
            .map(|(variable, name)| path_in(variable).unwrap_or_else(|| root.join(name)));
        Self { root, proc, sys, dev }
    }

    /// Reads a file below `/proc`.
    pub fn read(&self, name: &str) -> Result<String> {
        read(&self.proc.join(name))
    }

    /// The entries of a directory below `/proc` whose names are numbers.
    pub fn numbered(&self, name: &str) -> Result<Vec<i64>> {
        let path = self.proc.join(name);
        let entries = std::fs::read_dir(&path).map_err(|error| unreadable(&path, &error))?;
        Ok(entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok()).collect())
    }

    pub fn logical_cpus(&self) -> Result<i64> {
        Ok(cpu_lines(&self.read("stat")?).count() as i64)
    }
}

/// The path in an environment variable.
pub fn path_in(variable: &str) -> Option<PathBuf> {
    std::env::var_os(variable).filter(|path| !path.is_empty()).map(PathBuf::from)
}

pub fn read(path: &Path) -> Result<String> {
    let bytes = std::fs::read(path).map_err(|error| unreadable(path, &error))?;
    Ok(String::from_utf8(bytes)
        .unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned()))
}

pub fn unreadable(path: &Path, error: &std::io::Error) -> Error {
    Error::unavailable(format!("cannot read {}: {error}", path.display()))
}

/// The name and the times of each CPU in `/proc/stat`.
pub fn cpu_lines(stat: &str) -> impl Iterator<Item = (&str, &str)> {
    stat.lines()
        .filter_map(|line| line.split_once(' '))
        .filter(|(name, _)| name.len() > 3 && name.starts_with("cpu"))
}

/// The first `N` words as numbers. Other words, and missing ones, are 0. No number is negative, so differences cannot overflow.
pub fn numbers<const N: usize>(text: &str) -> [i64; N] {
    let mut words = text.split_ascii_whitespace();
    std::array::from_fn(|_| words.next().and_then(|word| word.parse().ok()).unwrap_or(0).max(0))
}

/// The rest of the line that begins with the word `name`.
pub fn field_text<'t>(text: &'t str, name: &str) -> &'t str {
    let rest = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix([':', ' ', '\t']));
    rest.unwrap_or_default().trim_start_matches([':', ' ', '\t'])
}

/// The number in the line that begins with the word `name`. Sizes are converted to bytes.
pub fn field(text: &str, name: &str) -> i64 {
    let rest = field_text(text, name);
    numbers::<1>(rest)[0].saturating_mul(if rest.ends_with("kB") { 1024 } else { 1 })
}

pub fn seconds(ticks: i64) -> f64 {
    ticks as f64 / rustix::param::clock_ticks_per_second() as f64
}

/// Returns `part / total`, rounded as in the Collector: to as many decimals as the larger operand has digits.
/// For example, 10 / 30 gives 0.33.
pub fn ratio(part: i64, total: i64) -> Option<f64> {
    let scale = 10_f64.powi(part.max(total).checked_ilog10()? as i32 + 1);
    (total > 0).then(|| (part as f64 / total as f64 * scale).round() / scale)
}
