//! Clocks of nodes that jump. Linux has one clock for all processes, so a small library in C adds an offset for each node.

use std::path::{Path, PathBuf};
use std::process::Command;

const SOURCE: &str = include_str!("clock.c");

/// The clock of one node.
pub struct NodeClock {
    library: PathBuf,
    /// File with the seconds that are added to the time of day.
    offset: PathBuf,
}

/// Compiles the library into `dir`. `None` without a C compiler: then no clock jumps.
pub fn compile(dir: &Path) -> Option<PathBuf> {
    let source = dir.join("clock.c");
    let library = dir.join("clock.so");
    std::fs::write(&source, SOURCE).unwrap();
    let compiled =
        Command::new("cc").args(["-shared", "-fPIC", "-O1", "-o"]).args([&library, &source]).status();
    let is_compiled = compiled.is_ok_and(|status| status.success());
    if !is_compiled {
        eprintln!("no clock will jump: there is no C compiler");
    }
    is_compiled.then_some(library)
}

impl NodeClock {
    /// The clock of the node whose files are in `dir`. It is right at first.
    pub fn new(library: PathBuf, dir: &Path) -> Self {
        let clock = Self { library, offset: dir.join("clock") };
        clock.jump(0);
        clock
    }

    /// Sets the clock `offset_s` seconds after the right time.
    pub fn jump(&self, offset_s: i64) {
        // The node has mapped the file into its memory, so it must stay the same file.
        let file = std::fs::OpenOptions::new().create(true).truncate(false).write(true).open(&self.offset);
        std::os::unix::fs::FileExt::write_all_at(&file.unwrap(), &offset_s.to_ne_bytes(), 0).unwrap();
    }

    /// Lets `command` start a process with this clock.
    pub fn apply(&self, command: &mut Command) {
        command.env("LD_PRELOAD", &self.library).env("TREFOIL_CHAOS_CLOCK", &self.offset);
    }
}
