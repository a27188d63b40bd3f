//! `trefoil rules noise` and `trefoil rules replay`: how often rules have fired, and how often they would with other settings.

use crate::args::{RulesNoiseOptions, RulesReplayOptions, TimeRangeOptions};
use crate::commands::client::Client;
use crate::terminal::{Colors, duration_text, print_table, time_text};
use anyhow::{Context as _, Result, bail};
use base::unit::SECOND_NS;
use model::time::parse_rfc3339;
use reqwest::Method;
use serde_json::{Value, json};

const NOISE_PATH: &str = "/trefoil/api/v1/noise";
const RULES_PATH: &str = "/trefoil/api/v1/rules";

/// Characters with which a comparison operator can end.
const OPERATOR_ENDS: [char; 3] = ['>', '<', '='];

/// Start and end of the last `since` as parameters of a request.
fn range(since: &str) -> Result<[(&'static str, String); 2]> {
    let options = TimeRangeOptions { since: since.to_owned(), from: None, to: None };
    let (start_ns, end_ns) = options.resolve(base::Clock::System.now_ns())?;
    Ok([("start", start_ns.to_string()), ("end", end_ns.to_string())])
}

/// Runs `trefoil rules noise`.
pub async fn noise(options: &RulesNoiseOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let answer = client.get(NOISE_PATH, &range(&options.since)?).await?;
    let short = duration_text(answer["shortSeconds"].as_i64().unwrap_or(0) * SECOND_NS);
    let rules = answer["rules"].as_array().map(Vec::as_slice).unwrap_or_default();
    let rows = rules.iter().map(|rule| {
        let firing_ns = rule["firingSeconds"].as_i64().unwrap_or(0) * SECOND_NS;
        let number = |name: &str| rule[name].to_string();
        vec![
            text(&rule["name"]),
            number("alerts"),
            number("short"),
            number("acknowledged"),
            number("messages"),
            duration_text(firing_ns),
            time(&rule["last"]),
        ]
    });
    print_table(
        &["rule", "alerts", &format!("over within {short}"), "acknowledged", "messages", "firing", "last"],
        rows.collect(),
    );
    Ok(())
}

/// Runs `trefoil rules replay`.
pub async fn replay(options: &RulesReplayOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let answer = client.get(RULES_PATH, &[]).await?;
    let groups = answer["data"]["groups"].as_array().map(Vec::as_slice).unwrap_or_default();
    let (source, group) = group_with(groups, &options.rule, options.group.as_deref())?;
    let changed = changed(&group, options)?;
    let body = json!({"source": source, "groups": [group, changed]});
    let [start, end] = range(&options.since)?;
    let path = format!("{NOISE_PATH}/replay?{}={}&{}={}", start.0, start.1, end.0, end.1);
    let (status, text) = client.send(Method::POST, &path, Some(&body)).await?;
    if status != 200 {
        bail!("{}", text.trim());
    }
    let answer: Value = serde_json::from_str(&text).context("the server does not answer with JSON")?;
    let outcomes = [&answer["groups"][0], &answer["groups"][1]];
    let count = |name: &str| outcomes.map(|outcome| outcome[name].as_array().map_or(0, Vec::len));
    let row = |title: &str, [before, after]: [String; 2]| vec![title.to_owned(), before, after];
    print_table(
        &[&options.rule, "as it is", "changed"],
        vec![
            row("alerts", count("alerts").map(|count| count.to_string())),
            row("of them over within 5 minutes", outcomes.map(|outcome| outcome["short"].to_string())),
            row("messages", count("messages").map(|count| count.to_string())),
        ],
    );
    print_alerts(outcomes);
    Ok(())
}

/// Prints each alert and how the change would affect it. An alert is paired with the first alert after the
/// change that has the same labels and overlaps it in time.
fn print_alerts([before, after]: [&Value; 2]) {
    let alerts = |outcome: &Value| outcome["alerts"].as_array().cloned().unwrap_or_default();
    let before = alerts(before);
    let mut after = alerts(after);
    let mut rows = Vec::new();
    for alert in &before {
        let same = after.iter().position(|other| overlap(alert, other));
        let other = same.map(|at| after.remove(at));
        let change = match &other {
            None if alert["end"].is_null() => Colors::stdout().dim("not yet"),
            None => Colors::stdout().dim("does not fire"),
            Some(other) => shift_text(nanoseconds(&other["start"]) - nanoseconds(&alert["start"])),
        };
        rows.push(vec![labels_text(&alert["labels"]), time(&alert["start"]), time(&alert["end"]), change]);
    }
    rows.extend(after.iter().map(|alert| {
        vec![
            labels_text(&alert["labels"]),
            time(&alert["start"]),
            time(&alert["end"]),
            "fires only then".to_owned(),
        ]
    }));
    if !rows.is_empty() {
        println!();
        print_table(&["alert", "began", "ended", "changed"], rows);
    }
}

/// Whether two alerts with the same labels fire at the same time.
fn overlap(a: &Value, b: &Value) -> bool {
    let end_ns = |alert: &Value| if alert["end"].is_null() { i64::MAX } else { nanoseconds(&alert["end"]) };
    a["labels"] == b["labels"] && nanoseconds(&a["start"]) < end_ns(b) && nanoseconds(&b["start"]) < end_ns(a)
}

fn shift_text(shift_ns: i64) -> String {
    match shift_ns {
        0 => "the same".to_owned(),
        later if later > 0 => format!("{} later", duration_text(later)),
        earlier => format!("{} earlier", duration_text(-earlier)),
    }
}

/// The source and the definition of the group with the alerting rule `name`, without its other rules.
///
/// # Errors
/// No group has it, or several do and `group` names none of them.
fn group_with(groups: &[Value], name: &str, group: Option<&str>) -> Result<(Value, Value)> {
    let has_rule = |found: &&Value| {
        let rules = found["definition"]["rules"].as_array();
        rules.into_iter().flatten().any(|rule| rule["alert"] == name)
            && group.is_none_or(|group| found["name"] == group)
    };
    let found: Vec<&Value> = groups.iter().filter(has_rule).collect();
    match found.as_slice() {
        [] => {
            bail!("the server has no alerting rule {name:?}; trefoil rules noise lists those that have fired")
        }
        [found] => {
            let mut definition = found["definition"].clone();
            if let Some(rules) = definition["rules"].as_array_mut() {
                rules.retain(|rule| rule["alert"] == name);
                rules.truncate(1);
            }
            Ok((found["source"].clone(), definition))
        }
        several => {
            let names: Vec<String> = several.iter().map(|found| text(&found["name"])).collect();
            bail!("the groups {} have a rule {name:?}; choose one with --group", names.join(", "))
        }
    }
}

/// `group` with the changes that `options` name.
///
/// # Errors
/// There is no change, or the expression does not end with a number to compare with.
fn changed(group: &Value, options: &RulesReplayOptions) -> Result<Value> {
    let mut changed = group.clone();
    let rule = &mut changed["rules"][0];
    if let Some(hold) = &options.hold {
        rule["for"] = hold.as_str().into();
    }
    if let Some(keep) = &options.keep_firing_for {
        rule["keep_firing_for"] = keep.as_str().into();
    }
    if let Some(threshold) = options.threshold {
        let expr = text(&rule["expr"]);
        let Some(changed) = with_threshold(&expr, threshold) else {
            bail!(
                "the expression does not end with a comparison with a number, so --threshold cannot change it: {expr}"
            );
        };
        rule["expr"] = changed.into();
    }
    if changed == *group {
        bail!("nothing would change; name another value for --threshold, --for or --keep-firing-for")
    } else {
        Ok(changed)
    }
}

/// Replaces the number at the end of `expr` with `threshold`. Returns `None` if `expr` does not end in a comparison with a number.
fn with_threshold(expr: &str, threshold: f64) -> Option<String> {
    let expr = expr.trim_end();
    let (_, number) = expr.rsplit_once(|c: char| c.is_whitespace() || OPERATOR_ENDS.contains(&c))?;
    number.parse::<f64>().ok()?;
    let at = expr.len() - number.len();
    let before = expr[..at].trim_end();
    let operator = before.strip_suffix("bool").map_or(before, str::trim_end);
    // A comparison in parentheses is not the last operation.
    let depth = before.matches('(').count() == before.matches(')').count();
    (operator.ends_with(OPERATOR_ENDS) && depth).then(|| format!("{}{threshold}", &expr[..at]))
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn nanoseconds(time: &Value) -> i64 {
    parse_rfc3339(time.as_str().unwrap_or_default()).unwrap_or(0)
}

fn time(value: &Value) -> String {
    if value.is_null() { "–".to_owned() } else { time_text(nanoseconds(value)) }
}

fn labels_text(labels: &Value) -> String {
    let pairs = labels.as_object().into_iter().flatten().filter(|(name, _)| *name != "alertname");
    pairs.map(|(name, value)| format!("{name}={}", text(value))).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn thresholds_are_changed_at_the_end_of_an_expression() {
        for (expr, expected) in [
            ("rate(errors[5m]) > 5", Some("rate(errors[5m]) > 0.5")),
            ("a / b>=1e-3 ", Some("a / b>=0.5")),
            ("up == bool 0", Some("up == bool 0.5")),
            ("(a > 5)", None),
            ("sum(a > 5", None),
            ("absent(up)", None),
            ("absent(up{job=\"a\u{a0}b\"})", None),
            ("a > b", None),
            ("a + 5", None),
        ] {
            assert_eq!(with_threshold(expr, 0.5).as_deref(), expected, "{expr}");
        }
    }
}
