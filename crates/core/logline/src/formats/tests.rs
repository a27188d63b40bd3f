use super::*;
use crate::{LevelReader, Line};
use model::LabelsRef;
use model::log_level::LogLevel;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

/// Stands for a message or a value in the examples.
const TEXT: &str = "TEXT";

/// The examples, each as a line and its reading.
fn examples() -> Vec<(String, &'static str)> {
    let lines =
        include_str!("examples.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let lines = Vec::from_iter(lines);
    let pairs = lines.as_chunks().0.iter();
    pairs.map(|[line, reading]| (line.replace('⏎', "\n").replace('⇥', "\t"), reading.trim())).collect()
}

fn reading(text: &str) -> String {
    let line = Line::parse(text.as_bytes());
    let mut reading = format!("{:?} {}", line.format(), line.level().map_or("unknown", LogLevel::name));
    line.fields(
        |_| true,
        |name, value| reading += &format!(" {name}={}", String::from_utf8_lossy(&value.text())),
    );
    reading.replace('"', "")
}

#[test]
fn examples_have_their_format_level_and_fields() {
    let wrong = examples().into_iter().filter(|(line, expected)| reading(line) != *expected);
    let wrong = Vec::from_iter(wrong.map(|(line, _)| format!("{line}\n    {}", reading(&line))));
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n"));
}

#[test]
fn every_row_compiles_and_has_an_example() {
    assert_eq!(TABLE.patterns.len(), ROWS.len());
    let mut lacking = Vec::from_iter(ROWS.iter().map(|row| row.pattern));
    for (line, _) in examples() {
        let mut text = line.as_bytes();
        while let Some(layer) = read(text, &mut Captures::new(text)) {
            lacking.retain(|pattern| *pattern != layer.row.pattern);
            let Some(inner) = layer.found.inner.filter(|_| layer.found.level.is_none()) else { break };
            text = text[inner..].trim_ascii_start();
        }
    }
    assert_eq!(lacking, [""; 0]);
}

#[test]
fn lines_that_are_cut_anywhere_can_be_read() {
    for (text, _) in examples() {
        for end in 0..text.len() {
            let line = Line::parse(&text.as_bytes()[..end]);
            line.fields(|_| true, |_, value| assert!(value.text().len() <= 3 * end));
            assert!(line.message().len() <= end);
            let _ = (line.level(), line.time(), line.trace_id(), line.request(LabelsRef::EMPTY));
        }
    }
}

/// Words, and parts of the headers of other lines.
fn misleading_text() -> impl Strategy<Value = String> {
    let parts = Vec::from_iter(examples().into_iter().map(|(line, _)| line));
    let part = prop_oneof![
        4 => "(error|ERROR|WARN|\\[debug\\]|fatal:|LOG: |level=error|severity=critical|\"level\":\"trace\"|status=500|\" 500 ) ?",
        2 => "[a-z0-9 =\"'\\\\{}\\[\\]:,|\n\t-]{0,4}",
        1 => proptest::sample::select(parts),
    ];
    proptest::collection::vec(part, 0..6).prop_map(|parts| parts.concat())
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn no_text_in_a_message_or_value_changes_the_level(text in misleading_text()) {
        let quoted = serde_json::to_string(&text).unwrap();
        let level = |line: &str| LevelReader::standard().read(line.as_bytes()).map(|found| found.level);
        for (line, _) in examples().into_iter().filter(|(line, _)| line.contains(TEXT)) {
            let is_in_quotes = line.split(TEXT).next().unwrap().matches('"').count() % 2 == 1;
            let changed = line.replace(TEXT, if is_in_quotes { &quoted[1..quoted.len() - 1] } else { &text });
            prop_assert_eq!(level(&changed), level(&line), "{}", changed);
        }
    }
}
