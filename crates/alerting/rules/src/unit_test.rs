//! Tests of rules in the format of Prometheus' unit tests (`promtool test rules`): series go in, alerts and results of
//! expressions are compared.

mod compare;
mod file;
mod fixture;

use crate::analysis::Analysis;
use crate::file::{RuleGroup, parse_file};
use crate::source::read_text;
use base::unit::Period;
use base::{Error, Pool, Result};
use file::{TestCase, TestFile};
use fixture::Fixture;
use model::BoxFuture;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

type Filter<'a> = &'a (dyn Fn(&str) -> bool + Sync);

/// Runs the tests in the file `path` whose names pass `is_chosen`, and returns the failures, each with several lines of text.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a malformed test file, and for rule files that cannot be read.
pub fn run<'a>(
    path: &'a Path,
    is_chosen: Filter<'a>,
    pool: &'a Pool,
    analysis: Option<Arc<dyn Analysis>>,
) -> BoxFuture<'a, Result<Vec<String>>> {
    Box::pin(async move {
        let file = file::parse(&read_text(path)?)?;
        let groups = load_groups(&file, path.parent().unwrap_or(Path::new("")))?;
        run_cases(&file, &groups, is_chosen, pool, analysis).await
    })
}

/// Runs `tests` on the alerts of `group`, and returns the failures.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a malformed test or alert.
pub fn run_on_group<'a>(
    group: RuleGroup,
    tests: &'a [serde_json::Value],
    pool: &'a Pool,
) -> BoxFuture<'a, Result<Vec<String>>> {
    Box::pin(async move {
        let mut file = file::parse("{}")?;
        for (at, test) in tests.iter().enumerate() {
            let invalid = |problem: String| Error::invalid(format!("tests[{at}]: {problem}"));
            let case: TestCase =
                config::yaml::read(test.clone()).map_err(|error| invalid(error.to_string()))?;
            let mut names = case.alert_rule_test.iter().map(|test| &test.alertname);
            // A test that expects no alerts would pass with any name.
            if let Some(name) = names.find(|name| !group.rules.iter().any(|rule| rule.alert == **name)) {
                return Err(invalid(format!("there is no alert {name:?}; correct alertname")));
            }
            file.tests.push(case);
        }
        run_cases(&file, &[group], &|_| true, pool, None).await
    })
}

async fn run_cases(
    file: &TestFile,
    groups: &[RuleGroup],
    is_chosen: Filter<'_>,
    pool: &Pool,
    analysis: Option<Arc<dyn Analysis>>,
) -> Result<Vec<String>> {
    let mut failures = Vec::new();
    for case in file.tests.iter().filter(|case| is_chosen(&case.name)) {
        let name = if case.name.is_empty() { String::new() } else { format!("    name: {},\n", case.name) };
        let fixture = Fixture::new(file, case, groups, pool, analysis.clone()).await?;
        let found = run_case(file, case, fixture).await?;
        failures.extend(found.into_iter().map(|failure| format!("{name}{failure}")));
    }
    Ok(failures)
}

/// Groups of the rule files, in the order in which they are evaluated. Paths are relative to the test file.
fn load_groups(file: &TestFile, directory: &Path) -> Result<Vec<RuleGroup>> {
    let patterns = file.rule_files.iter().map(|pattern| directory.join(pattern).display().to_string());
    let mut groups: Vec<RuleGroup> = Vec::new();
    for pattern in patterns {
        for path in model::path_pattern::matching_files(&pattern)? {
            let parsed = parse_file(&read_text(&path)?).map_err(|errors| {
                let errors: Vec<_> =
                    errors.iter().map(|error| format!("{}:{error}", path.display())).collect();
                Error::invalid(errors.join("\n"))
            })?;
            groups.extend(parsed.groups);
        }
    }
    let position = |group: &RuleGroup| file.group_eval_order.iter().position(|name| *name == group.name);
    // Groups that are not in the order come last, as they are in the files.
    groups.sort_by_key(|group| position(group).unwrap_or(usize::MAX));
    Ok(groups)
}

async fn run_case(file: &TestFile, case: &TestCase, mut fixture: Fixture) -> Result<Vec<String>> {
    let interval_ns = file.evaluation_interval.ns().max(1_000_000);
    let alert_times: BTreeSet<Period> = case.alert_rule_test.iter().map(|test| test.eval_time).collect();
    let times = alert_times.iter().copied().chain(case.promql_expr_test.iter().map(|test| test.eval_time));
    let end_ns = times.max().unwrap_or_default().ns();
    let mut failures = Vec::new();
    let mut now_ns = 0;
    while now_ns <= end_ns {
        failures.extend(fixture.evaluate(case.start_ns + now_ns).await);
        let is_due = |time: &&Period| now_ns <= time.ns() && time.ns() < now_ns.saturating_add(interval_ns);
        for time in alert_times.iter().filter(is_due) {
            let tests = case.alert_rule_test.iter().filter(|test| test.eval_time == *time);
            failures.extend(tests.filter_map(|test| compare::alerts(test, &fixture.alerts(&test.alertname))));
        }
        now_ns = now_ns.saturating_add(interval_ns);
    }
    for test in &case.promql_expr_test {
        let result = fixture.query(&test.expr, case.start_ns + test.eval_time.ns()).await;
        failures.extend(compare::expression(test, result, file.fuzzy_compare)?);
    }
    Ok(failures)
}

#[cfg(test)]
pub(crate) mod tests;
