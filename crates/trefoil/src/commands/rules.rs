//! `trefoil rules`: checks and tests rule files, shows or backfills what their rules would have produced, and finds rules that fire too
//! often.

mod backfill;
mod import;
mod noise;

use super::client::Client;
use super::metric_result::{self, ResultSeries};
use super::query::range_series;
use crate::args::{Language, RulesCommand, RulesEvalOptions, RulesTestOptions};
use crate::terminal::{Colors, print_table, time_text};
use anyhow::{Context as _, Result, bail};
use base::Pool;
use base::unit::MINUTE_NS;
use model::{LabelsBuilder, Tenant};
use query::promql::run::MetricSeries;
use rules::expression::{Ambiguous, Expression, Syntax};
use rules::file::{RuleFile, RuleGroup, parse_file};
use rules::group::{Group, GroupDefaults, GroupKey, Origin, ParsedRule};
use rules::history::alert_periods;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Runs `trefoil rules`.
pub async fn run(command: RulesCommand) -> Result<()> {
    match command {
        RulesCommand::Check(options) => check(&options.files),
        RulesCommand::Test(options) => test(&options).await,
        RulesCommand::Eval(options) => eval(&options).await,
        RulesCommand::Backfill(options) => backfill::run(&options).await,
        RulesCommand::Import(options) => import::run(&options),
        RulesCommand::Noise(options) => noise::noise(&options).await,
        RulesCommand::Replay(options) => noise::replay(&options).await,
    }
}

/// Runs `trefoil rules check`.
pub fn check(files: &[PathBuf]) -> Result<()> {
    let mut invalid = 0;
    for path in files {
        println!("Checking {}", path.display());
        match load(path)? {
            Ok(file) => {
                let rules: Vec<_> = file.groups.iter().flat_map(|group| &group.rules).collect();
                println!("  {}: {} rules found", Colors::stdout().success("SUCCESS"), rules.len());
                file.groups.iter().for_each(|group| print_warnings(group, Ambiguous::default()));
                let mut known = BTreeSet::new();
                for rule in rules {
                    if !known.insert((rule.name(), &rule.labels)) {
                        let name = rule.name();
                        println!(
                            "  {}: {name} has another rule with the same labels",
                            Colors::stdout().warning("duplicate")
                        );
                    }
                }
            }
            Err(errors) => {
                invalid += 1;
                println!("  {}:", Colors::stdout().error("FAILED"));
                errors.iter().for_each(|error| println!("{}:{error}", path.display()));
            }
        }
    }
    if invalid > 0 {
        bail!("{invalid} of {} files are invalid", files.len());
    }
    Ok(())
}

/// Names the filters in `group` that select other lines than in Loki, and the rules that cannot notice missing lines.
pub fn print_warnings(group: &RuleGroup, ambiguous: Ambiguous) {
    for rule in &group.rules {
        for (filter, difference) in query::logql::parse::loki_differences::find(&rule.expr) {
            let mark = Colors::stdout().warning("differs from Loki");
            println!("  {mark}: {filter} in the rule {}: {}", rule.name(), difference.advice());
        }
        let expression = Expression::parse(&rule.expr, ambiguous).ok();
        if let Some(warning) = expression.and_then(|expression| expression.absence_warning(ambiguous)) {
            println!("  {} in the rule {}: {warning}", Colors::stdout().warning("warning"), rule.name());
        }
    }
}

fn load(path: &Path) -> Result<Result<RuleFile, Vec<rules::file::RuleError>>> {
    let text = base::text_file::read(path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(parse_file(&text))
}

async fn test(options: &RulesTestOptions) -> Result<()> {
    let pool = Pool::new(0)?;
    let mut failed = 0;
    let is_chosen = |name: &str| options.run.as_ref().is_none_or(|pattern| pattern.is_match(name));
    for path in &options.files {
        println!("Unit Testing:  {}", path.display());
        let analysis = std::sync::Arc::new(alert_analysis::Analyzer::default());
        let failures = rules::unit_test::run(path, &is_chosen, &pool, Some(analysis)).await?;
        if failures.is_empty() {
            println!("  {}", Colors::stdout().success("SUCCESS"));
        } else {
            failed += 1;
            println!("  {}:\n{}", Colors::stdout().error("FAILED"), failures.join("\n"));
        }
    }
    if failed > 0 {
        bail!("the tests in {failed} of {} files failed", options.files.len());
    }
    Ok(())
}

/// The groups of a rule file, ready to be evaluated.
fn read_groups(path: &Path, prefer_promql: bool) -> Result<Vec<Group>> {
    let file = load(path)?.map_err(|errors| {
        let errors: Vec<_> = errors.iter().map(|error| format!("{}:{error}", path.display())).collect();
        anyhow::anyhow!(errors.join("\n"))
    })?;
    let groups = file.groups.into_iter().map(|definition| {
        let key = GroupKey {
            tenant: Tenant::single(),
            origin: Origin::File,
            namespace: String::new(),
            name: definition.name.clone(),
        };
        let ambiguous = Ambiguous::preferring(prefer_promql);
        Ok(Group::new(key, definition, GroupDefaults { interval_ns: MINUTE_NS, ambiguous })?)
    });
    groups.collect()
}

async fn eval(options: &RulesEvalOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let range = options.time_range.resolve(base::Clock::System.now_ns())?;
    for group in read_groups(&options.file, options.prefer_promql)? {
        let times = evaluation_times(&group, range)?;
        let range = (times[0], times[times.len() - 1]);
        let is_wanted =
            |rule: &&ParsedRule| options.rule.as_ref().is_none_or(|wanted| wanted == rule.definition.name());
        for rule in group.rules.iter().filter(is_wanted) {
            println!("{}", Colors::stdout().bold(rule.definition.name()));
            let text = &rule.expression.text;
            let step_ns = group.interval_ns;
            let series =
                range_series(&client, language(&rule.expression), text, range, step_ns, |_| {}).await?;
            if rule.definition.is_alert() {
                print_alerts(rule, &times, &rule_series(&series))?;
            } else {
                metric_result::print_plot(&series, range, step_ns);
            }
            println!();
        }
    }
    Ok(())
}

fn language(expression: &Expression) -> Language {
    match expression.syntax {
        Syntax::PromQl(_) => Language::Promql,
        Syntax::LogQl => Language::Logql,
        Syntax::TraceQl(_) => Language::Traceql,
    }
}

/// Evaluation times of `group` in a time range: the multiples of its interval, at least one.
///
/// # Errors
/// The range is shorter than the interval.
fn evaluation_times(group: &Group, (start_ns, end_ns): (i64, i64)) -> Result<Vec<i64>> {
    let interval_ns = group.interval_ns;
    let first_ns = start_ns.div_euclid(interval_ns) * interval_ns + interval_ns;
    let times = (0..).map(|step| first_ns + step * interval_ns).take_while(|time_ns| *time_ns <= end_ns);
    let times: Vec<i64> = times.collect();
    if times.is_empty() {
        bail!("the time range is shorter than the interval of the group {:?}", group.key.name);
    }
    Ok(times)
}

/// The series in the form that rules get, with numbers only.
fn rule_series(series: &[ResultSeries]) -> Vec<MetricSeries> {
    let number = |value: &Value| value.as_f64().or_else(|| value.as_str()?.parse().ok());
    let series = series.iter().map(|series| {
        let mut labels = LabelsBuilder::default();
        for (name, value) in series.labels.iter() {
            // Names of attributes have dots.
            labels.set(&name.replace(|c: char| !c.is_ascii_alphanumeric(), "_"), value);
        }
        let points = series.points.iter();
        let points = points.filter_map(|(ts_ns, value)| Some((*ts_ns, number(value)?.into())));
        MetricSeries { labels: labels.build(), points: points.collect() }
    });
    series.collect()
}

fn print_alerts(rule: &ParsedRule, times: &[i64], series: &[MetricSeries]) -> Result<()> {
    let periods = alert_periods(rule, times, series)?;
    if periods.is_empty() {
        println!("no alerts");
        return Ok(());
    }
    let time = |ns: Option<i64>| ns.map_or("–".to_owned(), time_text);
    let rows = periods.iter().map(|period| {
        let fired = time(period.fired_ns);
        let resolved = time(period.resolved_ns);
        vec![period.labels.to_string(), time_text(period.active_ns), fired, resolved]
    });
    print_table(&["alert", "pending", "firing", "resolved"], rows.collect());
    Ok(())
}
