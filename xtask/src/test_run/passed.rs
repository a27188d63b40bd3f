//! The tests that have passed in an earlier run of continuous integration, with the inputs that they have now.

use super::Test;
use crate::inputs::Inputs;
use crate::needs::Need;
use crate::records::{Record, Records};
use std::collections::BTreeMap;

/// The record of each package. There are none outside of continuous integration, so every test runs.
#[derive(Default)]
pub struct PassedTests(BTreeMap<String, Record>);

impl PassedTests {
    pub fn of_environment() -> Result<Self, String> {
        let Some(records) = Records::of_environment() else { return Ok(Self::default()) };
        let inputs = Inputs::read()?;
        let mut passed = Self::default();
        for package in &inputs.packages {
            let subject = format!("tests of {}\n{}", package.name, inputs.of_tests(package));
            passed.0.insert(package.name.clone(), records.open(&subject)?);
        }
        Ok(passed)
    }

    /// The full length of a campaign stands for its short one, too.
    pub fn contains(&self, test: &Test) -> bool {
        self.record_of(test).is_some_and(|record| {
            [true, test.is_full].iter().any(|is_full| record.contains(&line(test, *is_full)))
        })
    }

    pub fn add(&self, test: &Test) {
        if let Some(record) = self.record_of(test) {
            record.add(&line(test, test.is_full));
        }
    }

    fn record_of(&self, test: &Test) -> Option<&Record> {
        // A corpus can change without a change of the repository.
        self.0.get(&test.package).filter(|_| test.need.and_then(Need::corpus_variable).is_none())
    }
}

fn line(test: &Test, is_full: bool) -> String {
    format!("{} {} {}", test.program_name(), test.name, if is_full { "full" } else { "short" })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Folder;

    #[test]
    #[ignore = "needs git"]
    fn a_short_campaign_does_not_stand_for_the_full_one_and_a_corpus_is_always_read() {
        let folder = Folder::empty();
        let records = Records::create(&folder.0).unwrap();
        let read = || PassedTests(BTreeMap::from([("wal".to_owned(), records.open("wal").unwrap())]));
        let test = |name: &str, is_full: bool| {
            let mut test = Test::named(name);
            test.is_full = is_full;
            test.need = (name == "wal/corpus").then(|| Need::find("Loghub's samples").unwrap());
            test
        };
        for passed in [test("wal/short", false), test("wal/full", true), test("wal/corpus", true)] {
            read().add(&passed);
        }
        let lengths = |name| [false, true].map(|is_full| read().contains(&test(name, is_full)));
        assert_eq!(["wal/short", "wal/full"].map(lengths), [[true, false], [true, true]]);
        assert_eq!(["wal/corpus", "wal/other", "base/full"].map(lengths), [[false; 2]; 3]);
    }
}
