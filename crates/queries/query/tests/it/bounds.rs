//! The bounds of numeric fields skip only pages without a line that passes.

use crate::fields::evaluate;
use crate::page_store::PageStore;
use model::{Labels, RowColumns, RowRef, Stream};
use proptest::prelude::*;
use proptest::test_runner::TestRunner;
use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Forms of lines, in which `V` stands for the value. Most lines of a page have the first or the second form.
const FORMS: [&str; 14] = [
    r#"{"id":"x","v":"V"}"#,
    "id=x v=V",
    r#"{"w":true,"v":V}"#,
    r#"{"v":V,"v":99}"#,
    r#"{"v":null}"#,
    r#"{"v":{"w":V}}"#,
    r#"{"msg":"got v=99 again","v":"V"}"#,
    r#"{"v":99,"#,
    r#"w=1 v="V""#,
    "v=99 v=V",
    "v w=V",
    "v=-V",
    "text 5 v=99",
    r#"["v",99]"#,
];

/// Notations of values, in which `N` stands for a whole number. Each list has values of one kind.
const NOTATIONS: [&[&str]; 3] = [
    &["N", "N.1", "0.N", "0N", "N.00000000000000000001", "1677721N", "900719925474099N", "Ne1", "N."],
    &["Nms", "N.5s", "Nµs", "N.1h", "N.10h", "1mNs", "0"],
    &["NB", "N.1kB", "NKiB", "N", "0.NE"],
];

/// Lines of a page: its least number, the notations of its values, its usual form, and the form of its first line.
type PageOfValues = (u8, [u8; 2], bool, Option<usize>);

fn value(kind: usize, notation: u8, number: u8) -> String {
    NOTATIONS[kind][usize::from(notation) % NOTATIONS[kind].len()].replace('N', &number.to_string())
}

/// The field `v` is hidden by a label in the stream of the sixth page, and by metadata in a line of the fifth.
fn store(kind: usize, pages: &[PageOfValues]) -> Arc<PageStore> {
    let mut store = PageStore::new();
    for (page, (least, notations, is_logfmt, odd_form)) in pages.iter().enumerate() {
        let pod = page.to_string();
        let hiding = value(kind, 0, 7);
        let labels = [("app", "x"), ("pod", &pod), ("v", &hiding)];
        let stream = Stream::new(Labels::from_pairs(labels.into_iter().take(2 + usize::from(page == 5))));
        let line = |at: u8| {
            let form = odd_form.filter(|_| at == 0).unwrap_or(usize::from(*is_logfmt));
            let text = FORMS[form].replace('V', &value(kind, notations[usize::from(at % 2)], least + at % 3));
            (text, Labels::from_pairs((page == 4 && at == 1).then_some(("v", hiding.as_str()))))
        };
        let lines = Vec::from_iter((0..24).map(line));
        let rows = lines.iter().zip(0..).map(|((text, metadata), ts_ns)| RowRef {
            ts_ns,
            body: text.as_bytes(),
            metadata: metadata.as_ref(),
        });
        store.add(vec![(Arc::new(stream), RowColumns::from_rows(rows))]).unwrap();
    }
    Arc::new(store)
}

#[test]
fn skipped_pages_change_no_answer() {
    let page = (0u8..12, any::<[u8; 2]>(), any::<bool>(), prop::option::of(0..FORMS.len()));
    let parser = prop::sample::select(vec!["json", "logfmt", "json | logfmt", "logfmt --keep-empty"]);
    let operator = prop::sample::select(vec![">", ">=", "<", "<=", "==", "!="]);
    let query = (parser, operator, prop_oneof![9 => Just(0), 1 => 0usize..3], 0u8..3, 1u8..14);
    let cases = (0usize..3, prop::collection::vec(page, 6), prop::collection::vec(query, 8));
    let skipped_pages = Cell::new(0);
    let result = TestRunner::new(ProptestConfig::with_cases(200)).run(&cases, |(kind, pages, queries)| {
        let store = store(kind, &pages);
        for (parser, operator, other_kind, notation, number) in queries {
            let constant = value((kind + other_kind) % 3, notation, number);
            let log = format!("{{app=`x`}} | {parser} | v {operator} {constant} | drop __error__");
            let query = format!("sum by (pod) (count_over_time({log} [1s]))");
            let expected = evaluate(&store, &query, false).0;
            prop_assert!(!expected.contains("parse error"), "{}: {}", query, expected);
            prop_assert_eq!(evaluate(&store, &query, true).0, expected, "{}", query);
        }
        skipped_pages.set(skipped_pages.get() + store.skipped_pages.load(Ordering::Relaxed));
        Ok(())
    });
    result.unwrap();
    assert!(skipped_pages.get() > 100, "only {} pages were skipped", skipped_pages.get());
}
