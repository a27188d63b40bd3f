//! The log file of a program.

use std::fs::File;
use std::path::{Path, PathBuf};

/// Lines that a failed test prints.
const TAIL_LINES: usize = 40;

/// A log that grows over all starts of a program. Its end is printed when a failing test drops it, so it must be dropped before its
/// directory.
pub struct Log {
    /// The program that writes it, such as "the server".
    writer: &'static str,
    path: PathBuf,
}

impl Log {
    pub fn new(writer: &'static str, path: PathBuf) -> Self {
        Self { writer, path }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Opens the file for appending.
    pub fn open(&self) -> File {
        File::options().create(true).append(true).open(&self.path).unwrap()
    }

    /// The whole log. It is empty before the first start.
    pub fn text(&self) -> String {
        std::fs::read_to_string(&self.path).unwrap_or_default()
    }

    /// The last lines.
    pub fn tail(&self) -> String {
        let text = self.text();
        let lines: Vec<&str> = text.lines().collect();
        lines[lines.len().saturating_sub(TAIL_LINES)..].join("\n")
    }
}

impl Drop for Log {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("the log of {}:\n{}", self.writer, self.tail());
        }
    }
}
