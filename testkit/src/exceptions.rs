//! The known differences from the expected answers of a corpus.

/// Cases that differ for one reason.
pub struct Exception {
    /// Why they differ.
    pub reason: &'static str,
    /// Names of the cases.
    pub cases: &'static [&'static str],
}

/// Asserts that exactly the cases of `exceptions` differ. Each of `differences` is the name of a case and a description.
///
/// # Panics
///
/// If a case differs that is not listed, or if a listed case no longer differs: its exception would hide a regression.
#[track_caller]
pub fn assert_only_exceptions_differ(differences: &[(String, String)], exceptions: &[Exception]) {
    let problems = problems(differences, exceptions);
    assert!(
        problems.is_empty(),
        "{} case(s) contradict the exceptions:\n{}",
        problems.len(),
        problems.join("\n")
    );
}

fn problems(differences: &[(String, String)], exceptions: &[Exception]) -> Vec<String> {
    let is_listed = |case: &str| exceptions.iter().any(|exception| exception.cases.contains(&case));
    let unlisted = differences.iter().filter(|(case, _)| !is_listed(case));
    let mut problems: Vec<String> = unlisted.map(|(case, how)| format!("{case} differs: {how}")).collect();
    for Exception { reason, cases } in exceptions {
        let equal = cases.iter().filter(|case| !differences.iter().any(|(other, _)| other == *case));
        problems.extend(equal.map(|case| format!("{case} does not differ; remove its exception ({reason})")));
    }
    problems
}

#[cfg(test)]
mod tests;
