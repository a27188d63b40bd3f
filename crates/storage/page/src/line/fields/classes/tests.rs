use crate::line::fields::{FieldTester, text_at};
use crate::line::tests::{encode_sections, with_reader};
use model::FieldProjection;
use model::fields::{LineFormat, TestedField};
use proptest::prelude::*;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

const NAMES: [&str; 3] = ["a", "b", "c"];

/// One of `count` outcomes, which depends on each byte of `text`. Some texts have none if `has_errors`.
fn outcome(text: &str, (count, has_errors): (u32, bool)) -> Option<u8> {
    let hash = text.bytes().fold(7u32, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into()));
    (!has_errors || !hash.is_multiple_of(101)).then_some((hash % count) as u8)
}

fn projection(outcome: impl Fn(&str) -> Option<u8> + Send + Sync + 'static) -> FieldProjection {
    let outcome = Arc::new(outcome);
    let tested = |name: &str| TestedField {
        name: name.to_owned(),
        description: String::new(),
        outcome: outcome.clone(),
        comparisons: None,
    };
    let fields = FieldProjection::new(LineFormat::Logfmt, NAMES.map(str::to_owned).into());
    FieldProjection { tested: NAMES.map(tested).into(), ..fields }
}

/// The projected line of each of `rows`.
fn project(
    lines: &[String],
    fields: &FieldProjection,
    testers: &[FieldTester],
    rows: Option<&[u32]>,
) -> Vec<String> {
    let texts: Vec<Vec<u8>> = lines.iter().map(|line| line.clone().into_bytes()).collect();
    with_reader(&encode_sections(&texts).unwrap(), |reader| {
        let lines = reader.project_fields(fields, testers, rows).unwrap().unwrap();
        let text = |id: &u32| String::from_utf8(text_at(&lines.bytes, &lines.ends, *id as usize).to_vec());
        lines.ids.ids.iter().map(|id| text(id).unwrap()).collect()
    })
}

fn values(line: &str) -> impl Iterator<Item = (&str, &str)> {
    line.split(' ').filter_map(|pair| pair.split_once('=')).filter(|(name, _)| NAMES.contains(name))
}

/// Value of row `at` in a column of this `kind`. The kinds get different encodings.
fn value(kind: u8, at: usize, random: u32) -> String {
    match kind {
        0 => (random % 200).to_string(),
        1 => (3900 + random % 2000).to_string(),
        2 => (random % 90_000).to_string(),
        3 => ((1 << 18) - 300 + random % 600).to_string(),
        4 => (20_000 + 90 * at as u32 + random % 9).to_string(),
        5 => format!("{:04}", random % 700),
        6 => [200, 404, 500, 70_000][random as usize % 4].to_string(),
        7 => format!("{}ms", random % 90),
        8 => format!("{}.{}", random % 900, random % 11),
        9 => format!("{}.{}000000{}", random % 9, random % 2, random % 5),
        _ => format!("{random:08x}"),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    #[test]
    fn projected_values_have_the_outcomes_of_their_rows(
        kinds in prop::collection::vec([0u8..11, 0u8..11, 0u8..11], 1..3),
        randoms in prop::collection::vec(any::<[u32; 4]>(), 300..500),
        tests in (prop::sample::select(vec![1u32, 2, 2, 7, 256]), any::<bool>()),
        template_count in 1u32..4,
        step in 1usize..4,
    ) {
        let fields = projection(move |text| outcome(text, tests));
        let testers: Vec<FieldTester> = fields.tested.iter().map(FieldTester::new).collect();
        // The second page finds the outcomes of the first one in the tables.
        for [a, b, c] in kinds {
            let line = |(at, random): (usize, &[u32; 4])| {
                let a = value(a, at, random[0]);
                let b = value(b, at, random[1]);
                let c = value(c, at, random[2]);
                match random[3] % template_count {
                    0 => format!("a={a} b={b} c={c}"),
                    1 => format!("a={a} b={b} c={c} slow"),
                    _ => format!("a={a} c={c} c={b}"),
                }
            };
            let lines: Vec<String> = randoms.iter().enumerate().map(line).collect();
            let rows: Vec<u32> = (0..lines.len() as u32).step_by(step).collect();
            let projected = project(&lines, &fields, &testers, Some(&rows));
            prop_assert_eq!(projected.len(), rows.len());
            for (line, projected) in lines.iter().step_by(step).zip(&projected) {
                let outcomes = |line: &str| -> Vec<(String, Result<u8, String>)> {
                    let test = |text: &str| outcome(text, tests).ok_or_else(|| text.to_owned());
                    values(line).map(|(name, text)| (name.to_owned(), test(text))).collect()
                };
                prop_assert_eq!(outcomes(line), outcomes(projected), "{} as {}", line, projected);
            }
        }
    }
}

#[test]
fn a_request_tests_a_number_or_a_short_text_once_for_all_pages() {
    let calls = Arc::new(AtomicUsize::new(0));
    let counted = calls.clone();
    let fields = projection(move |text| {
        counted.fetch_add(1, Ordering::Relaxed);
        Some(u8::from(text.trim_end_matches("ms").parse::<u32>().ok()? > 50))
    });
    let testers: Vec<FieldTester> = fields.tested.iter().map(FieldTester::new).collect();
    let line = |n: usize| format!("a={} b={}ms c={}", n * 7919 % 2000, n * 31 % 101, n * 104_729 % 90_000);
    let lines: Vec<String> = (0..3000).map(line).collect();
    let first = project(&lines, &fields, &testers, None);
    assert!(first.iter().collect::<BTreeSet<_>>().len() <= 8);
    assert_eq!(calls.swap(0, Ordering::Relaxed), 2000 + 101 + 3000);
    assert_eq!(project(&lines, &fields, &testers, None), first);
    // The table remembers only the first of the texts that have the same position.
    assert!(calls.load(Ordering::Relaxed) < 10, "{calls:?}");
}
