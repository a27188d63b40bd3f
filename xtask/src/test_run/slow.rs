//! The tests that take over a second of CPU time. The README's test command leaves them to continuous integration.

use super::Test;
use std::collections::BTreeSet;

const LIST_PATH: &str = "xtask/slow-tests.txt";
const LIST: &str = include_str!("../../slow-tests.txt");

pub struct SlowTests<'a> {
    /// Packages that take long to compile, and all of whose tests count as slow.
    pub packages: Vec<&'a str>,
    /// Single tests, as `PACKAGE/MODULE::TEST`.
    names: BTreeSet<&'a str>,
}

impl<'a> SlowTests<'a> {
    pub fn listed() -> Self {
        Self::parse(LIST)
    }

    fn parse(list: &'a str) -> Self {
        let entries = list.lines().filter(|line| !line.starts_with('#'));
        let (names, packages): (Vec<&str>, _) = entries.partition(|entry| entry.contains('/'));
        Self { packages, names: names.into_iter().collect() }
    }

    /// Whether the list names this very test.
    pub fn contains(&self, test: &Test) -> bool {
        self.names.contains(test.to_string().as_str())
    }

    /// Fails if the list names a test that `all_tests` lacks, because a renamed test would silently return to the quick ones.
    pub fn check_names(&self, all_tests: &[Test]) -> Result<(), String> {
        let mut unknown = self.names.clone();
        for test in all_tests {
            unknown.remove(test.to_string().as_str());
        }
        if unknown.is_empty() {
            return Ok(());
        }
        let names = Vec::from_iter(unknown).join("\n");
        Err(format!("{LIST_PATH} names tests that do not exist; rename or remove these lines:\n{names}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_listed_tests_are_slow() {
        let slow = SlowTests::parse("# A comment.\nstore\nwal/a::one\n");
        assert_eq!(slow.packages, ["store"]);
        assert!(slow.contains(&Test::named("wal/a::one")));
        assert!(!slow.contains(&Test::named("wal/a::one_more")));
        assert!(!slow.contains(&Test::named("base/a::one")));
    }

    #[test]
    fn a_name_without_a_test_is_an_error() {
        let slow = SlowTests::parse("# A comment.\nwal/a::one\nwal/a::two\n");
        let tests = ["wal/a::one", "wal/a::two"].map(Test::named);
        assert_eq!(slow.check_names(&tests), Ok(()));
        assert!(slow.check_names(&tests[..1]).unwrap_err().ends_with(":\nwal/a::two"));
    }
}
