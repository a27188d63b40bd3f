use super::*;
use crate::line::encode;
use model::FieldProjection;
use model::fields::{Comparisons, TestedField};
use std::sync::Arc;

const GOLDEN: &[u8] = include_bytes!("golden-bounds-v1.bytes");

fn bounds_of(lines: impl Iterator<Item = String>) -> FieldBounds {
    let lines = Vec::from_iter(lines);
    let lengths = Vec::from_iter(lines.iter().map(|line| line.len() as u32));
    let encoded = encode(lines.concat().as_bytes(), &lengths, true).unwrap();
    FieldBounds::new(&encoded.numeric_fields, |name| name == b"in_metadata")
}

fn records(bounds: &FieldBounds) -> Vec<String> {
    let mut input = bounds.bytes();
    let text = String::from_utf8_lossy;
    let describe = |Record { formats, name, unit, min, max }| {
        format!("{formats} {} {min}..{max}{}", text(name), text(unit))
    };
    std::iter::from_fn(|| Record::take(&mut input)).map(describe).collect()
}

/// The filter `name >= min` on whole milliseconds or seconds.
fn at_least(format: LineFormat, name: &str, min: f64) -> RangeFilter {
    let read = |text: &[u8]| {
        let text = std::str::from_utf8(text).ok()?.strip_suffix('s')?;
        text.strip_suffix('m').map_or(format!("{text}000"), str::to_owned).parse().ok()
    };
    let reader = NumberReader { name: "milliseconds", unit: "ms", read };
    let comparisons = Some(Comparisons { reader, thresholds: vec![min], required: Some(min..=f64::MAX) });
    let name = name.to_owned();
    let outcome = Arc::new(|_: &str| None);
    let tested = vec![TestedField { name: name.clone(), description: String::new(), outcome, comparisons }];
    RangeFilter::all_of(&FieldProjection { tested, ..FieldProjection::new(format, vec![name]) })
        .next()
        .unwrap()
}

#[test]
fn only_fields_that_are_always_numbers_have_bounds() {
    let line = |n: u32| match n {
        7 => r#"{"rare":"a 1","http":{"status":503},"odd":null,"twice":1,"twice":2}"#.to_owned(),
        8 => "no JSON 9".to_owned(),
        _ => format!(
            r#"{{"http":{{"status":{}}},"ms":"{n}.5","odd":{n},"twice":3,"in_metadata":{n},"less":-{n},"same":4}}"#,
            200 + n % 5
        ),
    };
    let expected = ["5 http_status 200..503", "5 ms 0.5..299.5", "5 same 4..4"];
    assert_eq!(records(&bounds_of((0..300).map(line))), expected);
    let cut = (0..300).map(line).chain([r#"{"ms":900,"#.to_owned()]);
    assert_eq!(bounds_of(cut), FieldBounds::default());
}

#[test]
fn stored_bounds_rule_out_a_page_only_if_those_of_each_unit_do() {
    let line = |n: u32| format!("took={} status=200", if n < 90 { format!("{n}ms") } else { "2.5s".into() });
    let bounds = bounds_of((0..100).map(line));
    assert_eq!(records(&bounds), ["6 took 0..89ms", "6 took 2.5..2.5s", "6 status 200..200"]);
    assert_eq!(bounds.bytes(), GOLDEN);
    let rule_out = |format, name, min| bounds.rule_out(&at_least(format, name, min));
    assert!(
        rule_out(LineFormat::Logfmt, "took", 3001.0) && rule_out(LineFormat::JsonAndLogfmt, "took", 3001.0)
    );
    assert!(!rule_out(LineFormat::Logfmt, "took", 2500.0));
    assert!(!rule_out(LineFormat::Json, "took", 3001.0));
    assert!(!rule_out(LineFormat::Logfmt, "other", 3001.0));
    assert!(!rule_out(LineFormat::Logfmt, "status", 3001.0), "its lines pass with an error");
    let cut = FieldBounds::from_bytes(&GOLDEN[..20]);
    assert!(!cut.rule_out(&at_least(LineFormat::Logfmt, "took", 100.0)));
}

#[test]
fn wide_lines_have_bounds_for_their_first_fields() {
    let line = |n: u32| (b'a'..=b'z').map(|key| format!("{}_milliseconds={n} ", char::from(key))).collect();
    let bounds = bounds_of((0..100).map(line));
    assert!(bounds.bytes().len() <= BYTES_MAX);
    assert_eq!(records(&bounds).last().unwrap(), "6 t_milliseconds 0..99");
}
