use crate::head::{Head, HeadBudget};
use crate::label_set::{LabelPart, TextSet};
use base::ByteBudget;
use model::{
    BatchBuilder, Completeness, Labels, LabelsRef, MatchOp, Matcher, RowRef, Signal, StreamQuery, Tenant,
    TimeRange, float_body,
};
use wal::Position;

fn matcher(name: &str, op: MatchOp, value: &str) -> Matcher {
    Matcher::new(name, op, value).unwrap()
}

/// Adds the streams `numbers` with one row each, and their labels to `all`.
fn grow(head: &Head, numbers: std::ops::Range<usize>, all: &mut Vec<Labels>) {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, 0);
    for number in numbers {
        let metric = format!("m{}", number % 7);
        let instance = format!("10.0.0.{}", number % 97);
        let labels = Labels::from_pairs([
            ("__name__", metric.as_str()),
            ("instance", &instance),
            ("number", &number.to_string()),
        ]);
        batch.add_row(RowRef { ts_ns: 5, body: &float_body(1.0), metadata: LabelsRef::EMPTY });
        batch.end_stream(labels.as_ref());
        all.push(labels);
    }
    head.insert(&batch.build(), Position { segment: 1, sequence: 1 });
}

#[test]
fn lists_find_what_a_search_of_all_streams_finds() {
    let head = Head::new(HeadBudget::new(1 << 30));
    let mut all = Vec::new();
    let name = || matcher("__name__", MatchOp::Equal, "m3");
    let selectors = [
        vec![],
        vec![name()],
        vec![name(), matcher("instance", MatchOp::Equal, "10.0.0.4")],
        vec![name(), matcher("instance", MatchOp::Regex, "10.0.0.1.*")],
        vec![name(), matcher("instance", MatchOp::NotRegex, "10.0.0.1.*")],
        vec![matcher("__name__", MatchOp::Regex, "m[12]")],
    ];
    // The head grows between queries, by few and by many streams.
    for numbers in [0..100, 100..1000, 1000..1010, 1010..2500] {
        grow(&head, numbers, &mut all);
        for matchers in &selectors {
            let matches = |labels: &&Labels| matchers.iter().all(|one| one.matches_labels(labels.as_ref()));
            let mut expected: Vec<&Labels> = all.iter().filter(matches).collect();
            expected.sort();
            let mut views = head.view(matchers, TimeRange::ALL);
            views.sort_by(|one, other| one.stream.labels.cmp(&other.stream.labels));
            assert_eq!(views.iter().map(|view| &view.stream.labels).collect::<Vec<_>>(), expected);
            if let Some(quick) = head.quick_view(matchers, TimeRange::ALL) {
                assert_eq!(quick.len(), expected.len(), "{matchers:?}");
            }
            let query = StreamQuery {
                tenant: Tenant::single(),
                signal: Signal::Sample,
                range: TimeRange::ALL,
                matchers: matchers.clone(),
                completeness: Completeness::REQUIRED,
                budget: ByteBudget::unbounded("streams"),
                arrived_within_ns: None,
                keeps_runs: false,
            };
            for part in [LabelPart::Names, LabelPart::Values("instance".to_owned())] {
                let [mut listed, mut searched] = [TextSet::default(), TextSet::default()];
                head.add_label_texts(&query, &part, &mut listed);
                expected.iter().for_each(|labels| part.add_of(labels.as_ref(), &mut searched));
                assert_eq!(listed.into_sorted(), searched.into_sorted(), "{part:?} of {matchers:?}");
            }
        }
    }
}
