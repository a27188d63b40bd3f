//! The needs of ignored tests. Each has `#[ignore = "needs X"]`, where X is a row of [`NEEDS`]. The reasons come from the test programs
//! themselves, and an unknown reason fails, so no test can be overlooked.

use crate::command;
use crate::test_build::Program;
use std::collections::BTreeMap;
use std::process::Command;
use testkit::Corpus;

/// When continuous integration can provide a need. A row of `suites::SUITES` then runs its tests.
#[derive(Clone, Copy, Debug, PartialEq)]
enum When {
    /// Packages provide it; `.ci/servers` and `.ci/clients` install them.
    Always,
    AsRoot,
    /// Root gives up its right to read every file.
    WithFilePermissions,
    /// The environment variable of this corpus names its folder.
    Named(Corpus),
    /// It is a program built from source, much time, or another system. Its tests run only when they are named.
    Never,
}

const NEEDS: &[(&str, When)] = &[
    ("an S3 server", When::Always),
    ("Azurite", When::Always),
    ("SeaweedFS", When::Always),
    ("Prometheus", When::Always),
    ("Alertmanager", When::Always),
    ("etcd", When::Always),
    ("slapd", When::Always),
    ("kcat", When::Always),
    ("Apache Kafka", When::Always),
    ("git", When::Always),
    ("the Python clients", When::Always),
    ("the Node clients", When::Always),
    ("Chromium and the packages of the UI", When::Always),
    ("MinIO, nftables and user namespaces", When::Always),
    ("a file system with creation times", When::Always),
    ("root", When::AsRoot),
    ("a user who cannot read every file", When::WithFilePermissions),
    ("Loki's recorded answers", When::Named(Corpus::LokiAnswers)),
    ("Loghub's samples", When::Named(Corpus::Loghub)),
    ("Loki's test scripts", When::Named(Corpus::LokiScripts)),
    ("Prometheus' test scripts", When::Named(Corpus::PrometheusScripts)),
    // These tests are ignored only on other systems.
    ("Linux", When::Never),
    ("Linux with glibc", When::Never),
    ("the storage testbench", When::Never),
    ("public calendars", When::Never),
    ("a Kubernetes API server", When::Never),
    ("a control group of 1 GB", When::Never),
    ("an optimised program in TREFOIL_BINARY", When::Never),
    ("the program of a new release", When::Never),
    ("the program of the previous release", When::Never),
    ("three nodes of Apache Kafka", When::Never),
    ("a long run in a process of its own", When::Never),
    ("a long run: cargo x kafka", When::Never),
    ("a long run: cargo x chaos --replace", When::Never),
];

/// A row of [`NEEDS`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Need(usize);

impl Need {
    pub fn find(name: &str) -> Result<Self, String> {
        NEEDS.iter().position(|(known, _)| *known == name).map(Self).ok_or_else(|| {
            let known: Vec<&str> = NEEDS.iter().map(|(known, _)| *known).collect();
            format!("unknown need {name:?}; NEEDS in xtask/src/needs.rs has {known:?}")
        })
    }

    /// All needs that continuous integration can provide.
    pub fn all_for_ci() -> impl Iterator<Item = Self> {
        (0..NEEDS.len()).filter(|index| NEEDS[*index].1 != When::Never).map(Self)
    }

    pub fn name(self) -> &'static str {
        NEEDS[self.0].0
    }

    /// The environment variable that names its folder, if it is a corpus.
    pub fn corpus_variable(self) -> Option<&'static str> {
        if let When::Named(corpus) = NEEDS[self.0].1 { Some(corpus.variable()) } else { None }
    }

    pub fn is_provided_in_ci(self) -> bool {
        match NEEDS[self.0].1 {
            When::Always | When::WithFilePermissions => true,
            When::AsRoot => command::is_root(),
            When::Named(corpus) => std::env::var_os(corpus.variable()).is_some(),
            When::Never => false,
        }
    }

    pub fn is_file_permissions(self) -> bool {
        NEEDS[self.0].1 == When::WithFilePermissions
    }
}

/// A line for each distinct one of `needs`, with its count.
pub fn count(needs: impl Iterator<Item = Need>) -> String {
    let mut counts = BTreeMap::<Need, usize>::new();
    for need in needs {
        *counts.entry(need).or_default() += 1;
    }
    let line = |(need, count): (Need, usize)| {
        let variable = need.corpus_variable().map(|name| format!(" in {name}")).unwrap_or_default();
        format!("{count:>5}  needs {}{variable}", need.name())
    };
    counts.into_iter().map(line).collect::<Vec<_>>().join("\n")
}

/// The needs of the ignored tests of `program`, by their names.
pub fn of_program(program: &Program) -> Result<BTreeMap<String, Need>, String> {
    let names = program.list_tests(&["--ignored"])?;
    if names.is_empty() {
        return Ok(BTreeMap::new());
    }
    // The list has no reasons, but a run that ignores the tests prints them.
    let report =
        command::output(Command::new(&program.path).args(["--color=never", "--exact"]).args(&names))?;
    names.into_iter().map(|name| need_in(&report, &name).map(|need| (name, need))).collect()
}

fn need_in(report: &str, test: &str) -> Result<Need, String> {
    let start = format!("test {test} ... ignored, needs ");
    let need = report.lines().find_map(|line| line.strip_prefix(&start));
    let need = need.ok_or_else(|| format!("{test}: the reason of #[ignore] must begin with \"needs \""))?;
    Need::find(need).map_err(|error| format!("{test}: {error}"))
}

#[cfg(test)]
mod tests;
