//! Records of what has passed, each in a file that is named by the hash of its inputs.

use crate::needs::Need;
use crate::{command, git};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// Tells `cargo x test` where the records of this run are.
const VARIABLE: &str = "TREFOIL_CI_RECORDS";
/// The starts of the environment variables that can change the result of a test, such as seeds.
const SETTINGS: &[&str] = &["TREFOIL_", "PROPTEST_", "SEED", "RUSTFLAGS", "CARGO_PROFILE_"];
/// The variables that only say where a run keeps its files.
const PLACES: &str = "TREFOIL_CI_";
/// Installed programs are no part of the hash, so a record does not hold for ever.
const LIFETIME: Duration = Duration::from_hours(7 * 24);

/// The records for one compiler and one set of settings.
pub struct Records {
    /// The path of each record begins with this.
    stem: PathBuf,
}

impl Records {
    /// Opens the records in `folder` for the environment of this process, and removes those that have expired.
    pub fn create(folder: &Path) -> Result<Self, String> {
        let failed = |error: std::io::Error| format!("{}: {error}", folder.display());
        fs::create_dir_all(folder).map_err(failed)?;
        for entry in fs::read_dir(folder).map_err(failed)?.flatten() {
            let written = entry.metadata().and_then(|metadata| metadata.modified()).map_err(failed)?;
            if written.elapsed().is_ok_and(|age| age > LIFETIME) {
                fs::remove_file(entry.path()).map_err(failed)?;
            }
        }
        let compiler = command::output(Command::new("rustc").arg("-vV"))?;
        let variables = std::env::vars_os()
            .map(|(name, value)| (name.display().to_string(), value.display().to_string()));
        let environment = format!("{compiler}{}\n{:?}", command::is_root(), settings(variables));
        Ok(Self { stem: folder.join(git::hash(&environment)?) })
    }

    /// The records that [`Self::variable`] has passed on to this process.
    pub fn of_environment() -> Option<Self> {
        Some(Self { stem: std::env::var_os(VARIABLE)?.into() })
    }

    pub fn variable(&self) -> (&'static str, &Path) {
        (VARIABLE, &self.stem)
    }

    /// Reads the record of `subject`, which names a check and the hash of each of its input files.
    pub fn open(&self, subject: &str) -> Result<Record, String> {
        let path = self.stem.with_extension(git::hash(subject)?);
        let lines = fs::read_to_string(&path).unwrap_or_default().lines().map(str::to_owned).collect();
        Ok(Record { path, lines })
    }
}

/// The `variables` that can change a result. Tests of a corpus have no records, so its folder does not count.
fn settings(variables: impl Iterator<Item = (String, String)>) -> BTreeSet<(String, String)> {
    let is_corpus = |name: &str| Need::all_for_ci().any(|need| need.corpus_variable() == Some(name));
    let is_setting = |name: &str| SETTINGS.iter().any(|start| name.starts_with(start));
    variables.filter(|(name, _)| is_setting(name) && !name.starts_with(PLACES) && !is_corpus(name)).collect()
}

/// The checks that had passed with one set of inputs when the record was opened, a line each.
pub struct Record {
    path: PathBuf,
    lines: BTreeSet<String>,
}

impl Record {
    pub fn contains(&self, line: &str) -> bool {
        self.lines.contains(line)
    }

    /// Writes `line` at once, so that an interrupted run keeps it. Without it, the next run only repeats the work.
    pub fn add(&self, line: &str) {
        let file = File::options().create(true).append(true).open(&self.path);
        if let Err(error) = file.and_then(|mut file| file.write_all(format!("{line}\n").as_bytes())) {
            println!("{} cannot be written, so the next run repeats this: {error}", self.path.display());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Folder;
    use std::time::SystemTime;

    #[test]
    #[ignore = "needs git"]
    fn a_record_holds_for_equal_inputs_until_it_expires() {
        let folder = Folder::empty();
        let open = |subject: &str| Records::create(&folder.0).unwrap().open(subject).unwrap();
        open("a 1").add("passed");
        assert!(
            open("a 1").contains("passed")
                && !open("a 1").contains("other")
                && !open("a 2").contains("passed")
        );
        let file = File::options().append(true).open(open("a 1").path).unwrap();
        file.set_modified(SystemTime::now() - 2 * LIFETIME).unwrap();
        assert!(!open("a 1").contains("passed"));
    }

    #[test]
    fn seeds_are_inputs_but_folders_are_not() {
        let names = ["PROPTEST_RNG_SEED", "TREFOIL_CRASH_SEED", "TREFOIL_CI_CACHE", "TREFOIL_LOGHUB", "PWD"];
        let found = settings(names.iter().map(|name| ((*name).to_owned(), String::new())));
        assert_eq!(Vec::from_iter(found.iter().map(|(name, _)| name)), names[..2]);
    }
}
