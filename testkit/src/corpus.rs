//! Test data that is not part of the repository. An environment variable names the folder of each corpus.

use std::path::PathBuf;
use std::process::Command;

/// An outside corpus. Tests only read it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Corpus {
    /// Requests, the answers of a real Loki, and the Python programs that compare with them.
    LokiAnswers,
    /// The `*.log` files of Loghub, with real log lines of sixteen systems.
    Loghub,
    /// The folder `promql/promqltest/testdata` of Prometheus' sources.
    PrometheusScripts,
    /// The folder `pkg/logql/internal/logqltest/testdata` of Loki's sources.
    LokiScripts,
}

impl Corpus {
    /// The environment variable that names the folder.
    pub const fn variable(self) -> &'static str {
        match self {
            Self::LokiAnswers => "TREFOIL_LOKI_ANSWERS",
            Self::Loghub => "TREFOIL_LOGHUB",
            Self::PrometheusScripts => "TREFOIL_PROMQLTEST",
            Self::LokiScripts => "TREFOIL_LOGQLTEST",
        }
    }

    /// Returns the folder. Its path must be absolute, because each test runs in the folder of its package.
    pub fn folder(self) -> Result<PathBuf, String> {
        let variable = self.variable();
        match std::env::var_os(variable).map(PathBuf::from) {
            Some(folder) if folder.is_absolute() && folder.is_dir() => Ok(folder),
            Some(other) => {
                Err(format!("{variable} is {other:?}, which is not the absolute path of a folder"))
            }
            None => Err(format!("{variable} is not set; tests/README.md says which folder it must name")),
        }
    }

    /// Returns the sorted files with this `extension`. Fails if there are none, so that no test passes without data.
    pub fn files(self, extension: &str) -> Result<Vec<PathBuf>, String> {
        let folder = self.folder()?;
        let mut files: Vec<PathBuf> = std::fs::read_dir(&folder)
            .and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect())
            .map_err(|error| format!("cannot read {}: {error}", folder.display()))?;
        files.retain(|file| file.extension().is_some_and(|found| found == extension));
        files.sort();
        if files.is_empty() {
            return Err(format!(
                "{} names {}, which has no *.{extension} file",
                self.variable(),
                folder.display()
            ));
        }
        Ok(files)
    }
}

/// The interpreter for the Python programs of a corpus: `TREFOIL_TEST_PYTHON`, or else `python3`. It writes no bytecode into
/// the corpus.
pub fn python() -> Command {
    let mut python = Command::new(std::env::var_os("TREFOIL_TEST_PYTHON").unwrap_or("python3".into()));
    python.arg("-B");
    python
}
