//! The tests that a command line chooses.

use super::{PROCESS_TESTS, Test};
use crate::packages::{PROGRAM, Package};
use crate::source;

/// Packages, each with a module or a test in it, or with `None` for all of its tests. Without any, all tests are chosen.
pub struct Parts<'a>(Vec<(&'a str, Option<&'a str>)>);

impl<'a> Parts<'a> {
    pub fn parse(args: &[&'a str], packages: &[Package]) -> Result<Self, String> {
        let parse = |arg: &&'a str| {
            let (name, path) = arg.split_once('/').map_or((*arg, None), |(name, path)| (name, Some(path)));
            if packages.iter().any(|package| package.name == name) {
                Ok((name, path))
            } else {
                Err(format!("{arg} names no package; write PACKAGE, PACKAGE/MODULE or PACKAGE/MODULE::TEST"))
            }
        };
        args.iter().map(parse).collect::<Result<_, _>>().map(Self)
    }

    /// The `packages` that a part names.
    pub fn packages<'b>(&self, packages: &'b [Package]) -> Vec<&'b Package> {
        packages.iter().filter(|package| self.0.iter().any(|(name, _)| *name == package.name)).collect()
    }

    /// Whether a part is this very test.
    pub fn names(&self, test: &Test) -> bool {
        self.0.contains(&(&test.package, Some(&test.name)))
    }

    /// Removes the tests that no part contains. Fails if a module or a test does not exist.
    pub fn keep_chosen(&self, tests: &mut Vec<Test>) -> Result<(), String> {
        let contains = |&(package, path): &(&str, Option<&str>), test: &Test| {
            // A module of the process tests brings the program's unit tests, for which there is no other part.
            let brings_unit_tests = |path| {
                package == PROGRAM && source::root().join(format!("{PROCESS_TESTS}{path}.rs")).exists()
            };
            test.package == package
                && path.is_none_or(|path| {
                    test.is_within(path) || !test.is_integration_test() && brings_unit_tests(path)
                })
        };
        let is_empty =
            |part: &&(&str, Option<&str>)| part.1.is_some() && !tests.iter().any(|test| contains(part, test));
        if let Some((package, Some(path))) = self.0.iter().find(is_empty) {
            return Err(format!("{package}/{path} is no test, and no module with tests"));
        }
        tests.retain(|test| self.0.is_empty() || self.0.iter().any(|part| contains(part, test)));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(args: &[&str]) -> Result<Vec<String>, String> {
        let mut tests =
            ["base/a::one", "base/ab::one", "base/a::one_more", "wal/a::one"].map(Test::named).to_vec();
        Parts::parse(args, &crate::packages::all())?.keep_chosen(&mut tests)?;
        Ok(tests.iter().map(Test::to_string).collect())
    }

    #[test]
    fn a_part_is_a_package_a_module_or_a_test() {
        assert_eq!(chosen(&[]).unwrap().len(), 4);
        assert_eq!(chosen(&["base/a"]).unwrap(), ["base/a::one", "base/a::one_more"]);
        assert_eq!(chosen(&["base/a::one", "wal"]).unwrap(), ["base/a::one", "wal/a::one"]);
    }

    #[test]
    fn a_misspelt_part_fails() {
        for part in ["bsae", "base/b", "wal/ab", "--ignored"] {
            assert!(chosen(&["base", part]).unwrap_err().starts_with(part));
        }
    }
}
