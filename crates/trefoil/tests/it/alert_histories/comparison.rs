//! Compares the sequences of messages of each group. Numbers in comments are those of the intended differences in the README.

use super::recording::{History, Message, Plan, Recording};
use jiff::Timestamp;
use regex::Regex;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;

/// Distance between equal messages in the dense part, where both come from the same flush.
const DENSE_TOLERANCE_S: i64 = 30;

/// Reloads and restarts shift the flushes of a group by up to the longest group interval of the histories, seven minutes.
const SPARSE_TOLERANCE_S: i64 = 8 * 60;

/// In the sparse part, all histories send at once, and the requests of one flush can be recorded so far apart.
const BURST_S: i64 = 100;

/// Time by which a restart may delay the start or the end of an alert (2).
const RESTART_DELAY_S: i64 = 4 * 60;

/// A restart delays only events at most so long after it, which is the longest `for` of the histories.
const RESTART_REACH_S: i64 = 5 * 60;

/// Fields that one side sends as texts, and the other as numbers or booleans (7).
const UNTYPED_FIELDS: [&str; 4] = ["chat_id", "disable_web_page_preview", "num_firing", "num_resolved"];

#[derive(Default)]
pub struct Report {
    histories_count: usize,
    recorded_count: usize,
    /// Recorded messages that must be equal. The others follow a muted end.
    compared_count: usize,
    /// The first difference of each group, by history.
    pub differences: BTreeMap<String, Vec<String>>,
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { histories_count, recorded_count, compared_count, differences } = self;
        differences.values().flatten().try_for_each(|difference| writeln!(f, "{difference}"))?;
        write!(f, "{} of {histories_count} histories differ; ", differences.len())?;
        write!(f, "{recorded_count} recorded messages, {compared_count} of them compared in full")
    }
}

/// The messages about one group from one side.
#[derive(Default)]
struct Group {
    /// Messages to the plain webhook that each receiver has.
    witness: Vec<Message>,
    /// Messages to the receiver's random integration.
    service: Vec<Message>,
}

impl Group {
    /// Removes messages of the witness, which it returns, and those of the same flushes to the service.
    fn remove(&mut self, plan: &Plan, range: Range<usize>) -> Vec<Message> {
        let is_tail = range.end == self.witness.len();
        let removed: Vec<_> = self.witness.drain(range).collect();
        if let Some((first, last)) = removed.first().zip(removed.last()) {
            let spread_s = |message: &Message| {
                if message.at_s < plan.sparse_from_s { DENSE_TOLERANCE_S } else { BURST_S }
            };
            let end_s = if is_tail { i64::MAX } else { last.at_s + spread_s(last) };
            self.service.retain(|message| !(first.at_s - spread_s(first)..end_s).contains(&message.at_s));
        }
        removed
    }
}

pub fn compare(recording: &Recording, sent: Vec<Message>) -> Report {
    let Recording { plan, histories } = recording;
    let recorded: Vec<_> = histories.iter().flat_map(|history| history.messages.clone()).collect();
    let mut report =
        Report { histories_count: histories.len(), recorded_count: recorded.len(), ..Report::default() };
    let mut expected = by_group(recorded);
    let mut actual = by_group(sent);
    for name in expected.keys().chain(actual.keys()).cloned().collect::<BTreeSet<_>>() {
        let history = histories.iter().find(|history| name.split('.').next() == Some(&history.name)).unwrap();
        let [mut expected, mut actual] =
            [&mut expected, &mut actual].map(|side| side.remove(&name).unwrap_or_default());
        let outlines = format!("  Alertmanager:\n{}  Trefoil:\n{}", outline(&expected), outline(&actual));
        let difference = remove_muted_incidents(plan, history, &mut expected, &mut actual)
            .err()
            .or_else(|| sequence_difference(plan, &expected.witness, &actual.witness))
            .map(|difference| format!("{name}: {difference}\n{outlines}"))
            .or_else(|| {
                Some(format!(
                    "{name}, service: {}",
                    sequence_difference(plan, &expected.service, &actual.service)?
                ))
            });
        report.compared_count += expected.witness.len() + expected.service.len();
        if let Some(difference) = difference {
            report.differences.entry(history.name.clone()).or_default().push(difference);
        }
    }
    report
}

fn by_group(messages: Vec<Message>) -> BTreeMap<String, Group> {
    let marker = Regex::new("GROUP(.*?)END").unwrap();
    let mut groups = BTreeMap::<_, Group>::new();
    for mut message in messages {
        let text = message.request.to_string();
        let name = &marker.captures(&text).unwrap_or_else(|| panic!("a message of no group: {text}"))[1];
        let group = groups.entry(name.to_owned()).or_default();
        normalize(&mut message.request);
        let is_witness = message.request["path"].as_str().unwrap().starts_with("/witness");
        if is_witness { group.witness.push(message) } else { group.service.push(message) }
    }
    groups
}

/// Removes the intended differences from the fields of a request.
fn normalize(value: &mut Value) {
    match value {
        // (6)
        Value::String(text) => *text = text.replace("&#43;", "+"),
        Value::Array(items) => items.iter_mut().for_each(normalize),
        Value::Object(fields) => {
            fields.values_mut().for_each(normalize);
            // (5)
            if fields.get("truncatedAlerts").is_some_and(|count| count != 0) {
                fields.retain(|name, _| name != "status" && !name.starts_with("common"));
            }
            // (6)
            fields.remove("generatorURL");
            // (7)
            fields.retain(|_, value| ![json!(null), json!(""), json!(false)].contains(value));
            if let Some(kind) = fields.remove("@type") {
                fields.insert("type".to_owned(), kind);
            }
            for (name, value) in fields {
                if UNTYPED_FIELDS.contains(&name.as_str()) && !value.is_string() {
                    *value = value.to_string().into();
                }
            }
        }
        _ => {}
    }
}

/// Once Trefoil has told an end that Alertmanager has muted (3), the two remember different things about the receiver. This removes
/// the messages from there until both resolve the group, and checks only that they have no false end and lack no page.
fn remove_muted_incidents(
    plan: &Plan,
    history: &History,
    expected: &mut Group,
    actual: &mut Group,
) -> Result<(), String> {
    let recorded: Vec<Value> = expected.witness.iter().flat_map(alerts).cloned().collect();
    let is_muted_end = |alert: &Value| has_end(&history.ends, alert) && !has_end(&recorded, alert);
    let is_equal = |one, other| message_difference(plan, one, other).is_none();
    let at =
        expected.witness.iter().zip(&actual.witness).take_while(|(one, other)| is_equal(one, other)).count();
    let Some([previous, first, ..]) = at.checked_sub(1).map(|at| &actual.witness[at..]) else {
        return Ok(());
    };
    let notified: BTreeSet<_> = actual.witness[..at].iter().flat_map(firing).collect();
    if !alerts(first).any(|alert| is_muted_end(alert) && notified.contains(&identity(alert))) {
        return Ok(());
    }
    if alerts(first).all(is_muted_end) && !firing(previous).is_subset(&alerts(first).map(identity).collect())
    {
        return Err(format!("the message at {} resolves a group with an open alert", minute(first)));
    }
    let mut resolutions =
        (at..expected.witness.len()).filter(|one| firing(&expected.witness[*one]).is_empty());
    let common_end = resolutions.find_map(|one| {
        let other = (at..actual.witness.len())
            .find(|other| is_equal(&expected.witness[one], &actual.witness[*other]))?;
        Some((one + 1, other + 1))
    });
    let (expected_end, actual_end) = common_end.unwrap_or((expected.witness.len(), actual.witness.len()));
    check_incident(
        plan,
        history,
        &expected.remove(plan, at..expected_end),
        &actual.remove(plan, at..actual_end),
    )?;
    remove_muted_incidents(plan, history, expected, actual)
}

/// Checks that each end in `actual` is true, and that the receiver knows each firing alert of `expected` at about the same time.
fn check_incident(
    plan: &Plan,
    history: &History,
    expected: &[Message],
    actual: &[Message],
) -> Result<(), String> {
    let is_false_end = |alert: &Value| alert["status"] == "resolved" && !has_end(&history.ends, alert);
    if let Some(message) = actual.iter().find(|message| alerts(message).any(is_false_end)) {
        return Err(format!("the message at {} has a false end", minute(message)));
    }
    for message in expected {
        let newest =
            actual.iter().rposition(|sent| sent.at_s < message.at_s - SPARSE_TOLERANCE_S).unwrap_or(0);
        let until_s = message.at_s + SPARSE_TOLERANCE_S + restart_delay_s(plan, message.at_s);
        let known =
            actual[newest..].iter().take_while(|sent| sent.at_s <= until_s).flat_map(firing).collect();
        if !firing(message).is_subset(&known) {
            return Err(format!("a page at {} is missing", minute(message)));
        }
    }
    Ok(())
}

/// Whether `recorded` resolves `alert` by the end that it names. After a restart, a muted end may have lost its exact time.
fn has_end(recorded: &[Value], alert: &Value) -> bool {
    let time = |value: &Value| value.as_str().unwrap().parse::<Timestamp>().unwrap();
    let life = time(&alert["startsAt"])..=time(&alert["endsAt"]);
    recorded.iter().any(|end| end["labels"] == alert["labels"] && life.contains(&time(&end["endsAt"])))
}

fn sequence_difference(plan: &Plan, expected: &[Message], actual: &[Message]) -> Option<String> {
    let of_pairs =
        expected.iter().zip(actual).find_map(|(expected, actual)| message_difference(plan, expected, actual));
    of_pairs
        .or_else(|| Some(format!("the message at {} is missing", minute(expected.get(actual.len())?))))
        .or_else(|| Some(format!("the message at {} is unexpected", minute(actual.get(expected.len())?))))
}

fn message_difference(plan: &Plan, expected: &Message, actual: &Message) -> Option<String> {
    let tolerance_s = if expected.at_s < plan.sparse_from_s { DENSE_TOLERANCE_S } else { SPARSE_TOLERANCE_S };
    let late_s = tolerance_s + restart_delay_s(plan, expected.at_s);
    if !(-tolerance_s..=late_s).contains(&(actual.at_s - expected.at_s)) {
        return Some(format!("a message came at {} instead of {}", minute(actual), minute(expected)));
    }
    Some(format!("at {}, {}", minute(expected), value_difference(plan, &expected.request, &actual.request)?))
}

/// The delay that restarts may cause for an event at `at_s`.
fn restart_delay_s(plan: &Plan, at_s: i64) -> i64 {
    let is_near = plan
        .restarts
        .iter()
        .any(|restart| (restart.stop_s..=restart.start_s + RESTART_REACH_S).contains(&at_s));
    if is_near { RESTART_DELAY_S } else { 0 }
}

/// The path to the first difference, with both values.
fn value_difference(plan: &Plan, expected: &Value, actual: &Value) -> Option<String> {
    let time_s =
        |value: &Value| Some(value.as_str()?.parse::<Timestamp>().ok()?.as_second() - plan.start_unix_s);
    match (expected, actual) {
        _ if expected == actual => None,
        (Value::Object(one), Value::Object(other)) => one.keys().chain(other.keys()).find_map(|name| {
            Some(format!(".{name}{}", value_difference(plan, &expected[name], &actual[name])?))
        }),
        (Value::Array(one), Value::Array(other)) if one.len() == other.len() => (0..one.len())
            .find_map(|at| Some(format!("[{at}]{}", value_difference(plan, &one[at], &other[at])?))),
        (Value::Array(one), Value::Array(other)) => {
            Some(format!(" has {} items instead of {}", other.len(), one.len()))
        }
        _ => match time_s(expected).zip(time_s(actual)) {
            Some((expected_s, actual_s))
                if (0..=restart_delay_s(plan, expected_s)).contains(&(actual_s - expected_s)) =>
            {
                None
            }
            _ => Some(format!(" is {actual} instead of {expected}")),
        },
    }
}

fn identity(alert: &Value) -> String {
    alert["labels"].to_string()
}

fn firing(message: &Message) -> BTreeSet<String> {
    alerts(message).filter(|alert| alert["status"] == "firing").map(identity).collect()
}

fn alerts(message: &Message) -> impl Iterator<Item = &Value> {
    message.request["body"]["alerts"].as_array().unwrap().iter()
}

fn minute(message: &Message) -> String {
    format!("{}m{:02}s", message.at_s / 60, message.at_s % 60)
}

/// One line for each message, with `+` before firing alerts and `-` before resolved ones.
fn outline(group: &Group) -> String {
    let name = |alert: &Value| {
        let labels =
            ["alertname", "job", "instance"].map(|name| alert["labels"][name].as_str().unwrap_or_default());
        format!(" {}{}", if alert["status"] == "firing" { '+' } else { '-' }, labels.join("/"))
    };
    let line =
        |message| format!("    {}{}\n", minute(message), alerts(message).map(name).collect::<String>());
    group.witness.iter().map(line).collect()
}
