//! Tests of the scans that decode less than whole columns.

use super::*;
use crate::CachedPage;
use model::attribute::TextType;
use model::stream::fingerprint;

fn random(seed: u64, below: u64) -> u64 {
    fingerprint(&seed.to_le_bytes()) % below
}

/// Three runs with 30 traces. Parents are missing, in any run, or not in the page.
fn runs(attributes: impl Fn(u64) -> Vec<(String, Value)>) -> Vec<RowColumns> {
    let id = |number: u64| fingerprint(&number.to_be_bytes()).to_be_bytes();
    let row = |number: u64| {
        let parent_id =
            if random(number, 9) == 0 { [0; 8] } else { id(number % 30 + 30 * random(!number, 14)) };
        Row::from_span(&Span {
            trace_id: trace_id(1 + (number % 30) as u8),
            span_id: id(number),
            parent_id,
            start_ns: random(number << 10, 100) as i64,
            attributes: attributes(number),
            ..Span::default()
        })
    };
    (0..3).map(|run| sorted_run(&(100 * run..100 * run + 100).map(row).collect::<Vec<_>>())).collect()
}

/// Scans a page that has only the byte ranges which the requests so far needed.
fn scan_spans(
    (sealed, cached): (&SealedPage, &CachedPage),
    selected: &[u32],
    request: &ScanRequest,
) -> Vec<model::SpanRows> {
    for part in sealed.page.needed_ranges(request) {
        cached.add(part.start, &sealed.body[part.start as usize..part.end as usize]);
    }
    let runs = sealed.page.scan_cached(cached, selected, &[], request, &ScanStats::default()).unwrap();
    let spans = runs.into_iter().map(|(_, rows)| match rows {
        RunRows::Spans(spans) => spans,
        _ => panic!("rows instead of columns"),
    });
    spans.collect()
}

#[test]
fn parents_of_a_few_traces_are_those_of_their_rows() {
    let runs = runs(|_| Vec::new());
    let sealed = seal_runs_with(&runs, summary(true));
    let cached = CachedPage::default();
    let spans = Some(SpanFields { parents: true, ..SpanFields::default() });
    let reduction = std::sync::Arc::new(Reduction { spans, ..Reduction::default() });
    // Many traces come late, because their scan caches all parents.
    for (first, count) in (1..28).map(|first| (first, 1 + first % 3)).chain([(1, 20), (4, 1)]) {
        let predicates = [Predicate::Keys((first..first + count).map(trace_id).collect())];
        for (range, selected) in [(TimeRange::ALL, &[0, 1, 2][..]), (TimeRange::new(30, 90), &[0, 2])] {
            let request =
                ScanRequest::new(range, &predicates, Projection::ALL).with_reduction(Some(reduction.clone()));
            let found = scan_spans((&sealed, &cached), selected, &request);
            let found: Vec<Span> = found.iter().flat_map(|run| run.spans().map(SpanRef::to_span)).collect();
            let expected = selected.iter().flat_map(|run| {
                let rows = naive_scan(&runs[*run as usize], range, &predicates, Projection::ALL);
                rows.rows().map(|row| Span::decode(&row).unwrap()).collect::<Vec<_>>()
            });
            assert_eq!(found, expected.collect::<Vec<_>>(), "{first} {count} {range:?}");
        }
    }
}

#[test]
fn values_of_an_attribute_come_from_its_dictionary() {
    for rare_names in [0, 70] {
        let attributes = |number: u64| {
            let mixed =
                if number.is_multiple_of(2) { Value::Int(number as i64 % 3) } else { Value::Bool(true) };
            let mut all = vec![
                ("route".to_owned(), Value::String(format!("/{}", random(number, 5)))),
                ("unique".to_owned(), Value::Int(number as i64)),
                ("mixed".to_owned(), mixed),
            ];
            all.extend((number < 2 * rare_names).then(|| (format!("rare{}", number / 2), Value::Int(7))));
            all
        };
        let sealed = seal_runs_with(&runs(attributes), summary(true));
        let cached = CachedPage::default();
        let rare = (0..rare_names).map(|number| format!("rare{number}"));
        for name in ["route", "unique", "mixed", "missing"].map(str::to_owned).into_iter().chain(rare) {
            let spans =
                Some(SpanFields { distinct_values: true, ignores_span_ids: true, ..SpanFields::default() });
            let names = Some(TextType::labels_of(&name).collect());
            let request = ScanRequest::all()
                .with_reduction(Some(Reduction { names, spans, ..Reduction::default() }.into()));
            let [found] = &scan_spans((&sealed, &cached), &[0, 1, 2], &request)[..] else { panic!("{name}") };
            let texts = found.spans().filter_map(|span| Some(span.attribute(&name)?.text.to_owned()));
            let expected = (0..300).flat_map(attributes).filter(|(other, _)| *other == name);
            let expected: BTreeSet<String> =
                expected.map(|(_, value)| value.to_label("").1.into_owned()).collect();
            assert_eq!(texts.collect::<BTreeSet<_>>(), expected, "{name}");
            assert!(name != "route" || found.len() == 5, "{} rows", found.len());
        }
    }
}
