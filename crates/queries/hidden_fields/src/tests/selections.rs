//! Compares the wrapper with its twin on random selections.

use super::data::*;
use super::*;
use base::{ByteBudget, ErrorKind};
use futures_util::TryStreamExt as _;
use model::go_regex::GoRegex;
use model::{
    Direction, LineFilter, MatchOp, Matcher, Needle, Predicate, Projection, Reduction, Run, RunRows,
    ScanCounts, Selection, Signal, SpanColumns, SpanFields, SpanRows,
};
use std::collections::BTreeSet;

const STREAM_LABELS: [&str; 3] = ["app", "peer", "user_name"];
const RESOURCE_LABELS: [&str; 4] =
    ["resource.peer", "resource.password", "resource.password\x1fi", "resource.hosts\x1fx"];
const ROW_LABELS: [&str; 9] = [
    "to",
    "password",
    "zone",
    "pan",
    "pan\x1fi",
    "password\x1fi",
    "password\x1fx",
    "list\x1fx",
    "cart of secret@example.com\x1fi",
];

fn matcher(random: &mut StdRng, names: &[&str]) -> Matcher {
    let name = pick(random, names);
    let op = pick(random, &[MatchOp::Equal, MatchOp::NotEqual, MatchOp::Regex, MatchOp::NotRegex]);
    let pseudonym =
        format!("***:80{}", pseudonym_key().suffix(&model::Tenant::single(), name, "10.77.0.1:80"));
    let value = match op {
        MatchOp::Equal | MatchOp::NotEqual => pick(
            random,
            &[
                "",
                "",
                "shop",
                "cart:80",
                "10.77.0.1:80",
                "secret",
                "7777",
                "1",
                "5",
                MASK,
                "***:80",
                &pseudonym,
            ],
        ),
        _ => pick(
            random,
            &[".*", ".+", "s.*", "10.*|", r"\*.*", ".*:80.*", "shop|a|cart:80", "secret|b", ".{3}", "77.*"],
        ),
    };
    Matcher::new(name, op, value).unwrap()
}

fn predicate(random: &mut StdRng, signal: Signal) -> Predicate {
    let needle = |random: &mut StdRng| {
        if random.random() {
            Needle::text(
                pick(
                    random,
                    &[
                        "secret",
                        "secret@example.com",
                        "status",
                        MASK,
                        "\"pan\":\"",
                        "=*** s",
                        "\",\"status",
                        "",
                    ],
                )
                .as_bytes(),
            )
        } else {
            Needle::Regex(Arc::new(
                GoRegex::new(pick(random, &["sec.et", "200|500", "word=.{3} ", "(?i)GET", r"\d{4}", r"\*+"]))
                    .unwrap(),
            ))
        }
    };
    match (signal, random.random_range(0..4)) {
        (Signal::Line, 0) if random.random() => {
            let word =
                pick(random, &["secret", "SECRET@", "status", MASK, "7777", "77", "a", "10.77", "200"]);
            Predicate::Record(Arc::new(
                model::RecordFilter::of_words(&[word], random.random_bool(0.3)).unwrap(),
            ))
        }
        (Signal::Line, 0..3) => {
            let any = (0..random.random_range(1..3)).map(|_| needle(random)).collect();
            Predicate::Line(LineFilter { negated: random.random_bool(0.3), any })
        }
        (Signal::Span, 0) => Predicate::Key([random.random_range(1..30); 16]),
        (Signal::Span, _) => Predicate::Metadata(matcher(random, &ROW_LABELS)),
        _ => Predicate::Metadata(matcher(random, &ROW_LABELS[..3])),
    }
}

fn stream_labels(signal: Signal) -> &'static [&'static str] {
    if signal == Signal::Span { &RESOURCE_LABELS } else { &STREAM_LABELS }
}

fn selection(random: &mut StdRng, signal: Signal) -> Selection {
    let fields = SpanFields { durations: true, parents: true, details: true, ..SpanFields::default() };
    let has_columns = signal == Signal::Span && random.random();
    Selection {
        matchers: (0..random.random_range(0..3)).map(|_| matcher(random, stream_labels(signal))).collect(),
        predicates: (0..random.random_range(0..3)).map(|_| predicate(random, signal)).collect(),
        projection: Projection {
            body: has_columns || random.random(),
            metadata: has_columns || random.random(),
        },
        reduction: has_columns.then(|| Arc::new(Reduction { spans: Some(fields), ..Reduction::default() })),
        direction: pick(random, &[Direction::Forward, Direction::Backward]),
        row_limit: (signal == Signal::Line && random.random_bool(0.3)).then_some(3),
        ..all_rows(signal)
    }
}

/// The needed rows as texts, in the order of the selection. Checks the promises of runs on the way.
async fn rows(store: &dyn Select, selection: &Selection) -> Vec<(i64, String)> {
    let runs: Vec<Run> = store.select(selection.clone()).try_collect().await.unwrap();
    let streams: BTreeSet<_> = runs.iter().map(|run| &run.stream.labels).collect();
    assert_eq!(runs.iter().map(|run| run.new_streams as usize).sum::<usize>(), streams.len());
    let rank = |ts_ns: i64| if selection.direction == Direction::Forward { ts_ns } else { !ts_ns };
    let mut all = Vec::new();
    let mut bound = i64::MIN;
    for Run { stream, rows, bound_ns, .. } in runs {
        assert!(!rows.is_empty() && rows.ts_ns().iter().all(|ts_ns| rank(*ts_ns) >= bound));
        bound = rank(bound_ns);
        let spans = match rows {
            RunRows::Spans(spans) => spans,
            rows if selection.reduction.is_some() => {
                SpanRows::new(SpanColumns::from_rows(&rows.into_plain()).unwrap())
            }
            rows => {
                for (at, row) in rows.rows().enumerate() {
                    let body = String::from_utf8_lossy(row.body);
                    let length = rows.as_ref().body_len(at);
                    all.push((rank(row.ts_ns), format!("{stream:?} {body} {length} {}", row.metadata)));
                }
                continue;
            }
        };
        all.extend(
            spans.spans().map(|span| (rank(span.start_ns()), format!("{stream:?} {:?}", span.to_span()))),
        );
    }
    all.sort();
    all.truncate(selection.row_limit.unwrap_or(usize::MAX));
    all
}

async fn lists(store: &dyn Select, selection: &Selection, name: &str) -> [Vec<String>; 3] {
    let query = || selection.stream_query();
    let streams =
        store.streams(query()).await.unwrap().iter().map(|stats| format!("{:?}", stats.stream)).collect();
    [streams, store.label_names(query()).await.unwrap(), store.label_values(query(), name).await.unwrap()]
}

#[tokio::test(flavor = "multi_thread")]
async fn selections_equal_those_of_the_twin() {
    let random = &mut StdRng::seed_from_u64(4);
    for signal in Signal::ALL {
        let ([real, twin], _folder) = view_and_twin(signal).await;
        let shuffled =
            personal().wrap(memory_store(batches(signal, Variant::Stored)).await, pool(), &pseudonym_key());
        let mut answered = 0;
        for view in [&real, &real, &shuffled].repeat(40) {
            let selection = selection(random, signal);
            let name = pick(random, stream_labels(signal));
            let found = rows(&**view, &selection).await;
            let expected = rows(&*twin, &selection).await;
            found.iter().zip(&expected).for_each(|(one, other)| assert_eq!(one, other, "{selection:?}"));
            assert_eq!(found.len(), expected.len(), "{selection:?}");
            assert_eq!(
                lists(&**view, &selection, name).await,
                lists(&*twin, &selection, name).await,
                "{selection:?}"
            );
            answered += usize::from(!found.is_empty());
        }
        assert!(answered > 40, "{answered}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn columns_that_a_query_does_not_name_have_no_hidden_value() {
    let (store, _folder) = real_store(batches(Signal::Span, Variant::Stored)).await;
    let view = personal().wrap(store.clone(), pool(), &pseudonym_key());
    for (names, trace_states) in [(&[][..], false), (&["zone", "to"], true)] {
        let names = names.iter().copied().map(str::to_owned).collect();
        let fields = SpanFields::default();
        let spans = Some(SpanFields { trace_states, ..fields });
        let reduction = Some(Arc::new(Reduction { names: Some(names), spans, ..Reduction::default() }));
        let selection = Selection { reduction, ..all_rows(Signal::Span) };
        // A head returns all columns.
        for (store, has_secrets) in [(&store, true), (&view, false)] {
            let found = rows(&**store, &selection).await;
            assert_eq!(found.len(), 240);
            for secret in ["secret", "10.77"] {
                assert_eq!(found.iter().any(|(_, span)| span.contains(secret)), has_secrets, "{secret}");
            }
            // Pseudonyms and fingerprints have 16 or more random digits, which can contain the number by chance.
            let mut numbers = found.iter().flat_map(|(_, span)| span.split(|c: char| !c.is_ascii_hexdigit()));
            assert_eq!(numbers.any(|number| number.len() < 16 && number.contains("7777")), has_secrets);
        }
    }
}

#[test]
fn batches_of_tails_equal_those_of_the_twin() {
    for signal in Signal::ALL {
        for (stored, masked) in batches(signal, Variant::Stored).iter().zip(batches(signal, Variant::Masked))
        {
            assert!(
                personal().mask_batch(stored, &pseudonym_key()).unwrap().bytes() == masked.bytes(),
                "{signal:?}"
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn statistics_and_estimates_do_not_confirm_a_guess() {
    for signal in Signal::ALL {
        let mut counts = Vec::new();
        for variant in [Variant::Stored, Variant::OtherSecrets] {
            let (store, _folder) = real_store(batches(signal, variant)).await;
            let view = personal().wrap(store, pool(), &pseudonym_key());
            let random = &mut StdRng::seed_from_u64(5);
            for _ in 0..50 {
                let selection = selection(random, signal);
                rows(&*view, &selection).await;
                let unfiltered =
                    view.estimate(Selection { predicates: Vec::new(), ..selection.clone() }).await.unwrap();
                assert_eq!(view.estimate(selection.clone()).await.unwrap(), unfiltered);
                assert!(unfiltered.heads.bytes.is_multiple_of(32));
                counts.push(ScanCounts::from(&*selection.stats));
            }
        }
        counts.iter().zip(&counts[50..]).for_each(|(one, other)| assert_eq!(one, other));
        assert!(counts.iter().any(|counts| counts.block_bytes > 0));
    }
}

#[tokio::test]
async fn copies_count_on_the_memory_budget() {
    let view =
        personal().wrap(memory_store(batches(Signal::Line, Variant::Stored)).await, pool(), &pseudonym_key());
    for (limit_bytes, error) in [(1000, Some(ErrorKind::Limit)), (1 << 20, None)] {
        let budget = ByteBudget::new("query", limit_bytes);
        let runs = view.select(Selection { budget: budget.clone(), ..all_rows(Signal::Line) });
        assert_eq!(runs.try_collect::<Vec<_>>().await.err().map(|error| error.kind()), error);
        assert_eq!(budget.used_bytes(), 0);
    }
}

/// Returns one run, and keeps the last selection.
struct SpyStore(Run, std::sync::Mutex<Option<Selection>>);

impl Select for SpyStore {
    fn select(&self, selection: Selection) -> model::RunStream {
        *self.1.lock().unwrap() = Some(selection);
        Box::pin(futures_util::stream::iter([Ok(self.0.clone())]))
    }

    fn streams(&self, _: model::StreamQuery) -> model::BoxFuture<'_, Result<Vec<model::StreamStats>>> {
        Box::pin(async { Err(base::Error::corrupt(r#"cannot read {password="secret"}"#)) })
    }
}

#[tokio::test]
async fn safe_work_is_pushed_down_and_clean_runs_are_not_copied() {
    let rows =
        model::RowColumns::from_rows([RowRef { ts_ns: 1, body: b"timeout", metadata: LabelsRef::EMPTY }]);
    let stream = Arc::new(model::Stream::new(Labels::from_pairs([("app", "shop")])));
    let spy = Arc::new(SpyStore(
        Run { stream, rows: rows.clone().into(), new_streams: 1, bound_ns: 0 },
        None.into(),
    ));
    let view = personal().wrap(spy.clone(), pool(), &pseudonym_key());
    let read = async |selection: Selection| {
        let runs: Vec<Run> = view.select(selection).try_collect().await.unwrap();
        (runs, spy.1.lock().unwrap().take().unwrap())
    };
    let search = |text: &[u8]| Selection {
        matchers: vec![Matcher::new("app", MatchOp::Regex, "shop|bank").unwrap()],
        predicates: vec![Predicate::Line(LineFilter { negated: false, any: vec![Needle::text(text)] })],
        ..all_rows(Signal::Line)
    };
    let (runs, stored) = read(search(b"time")).await;
    assert_eq!((stored.matchers, stored.predicates), (search(b"time").matchers, search(b"time").predicates));
    assert_eq!(runs[0].rows.as_ref().row(0).body.as_ptr(), rows.bodies.as_ptr());
    for guess in ["password=s", "t@e", "10.77", "4111 11", "ORD-7"] {
        assert_eq!(read(search(guess.as_bytes())).await.1.predicates, [], "{guess}");
    }

    let grid = Some(model::TimeGrid { edge_ns: 0, width_ns: 10 });
    let reduction = Some(Arc::new(Reduction { grid, ..Reduction::default() }));
    let projection = Projection { body: false, metadata: true };
    let (runs, stored) =
        read(Selection { projection, reduction: reduction.clone(), ..all_rows(Signal::Line) }).await;
    assert_eq!(
        (stored.projection, stored.reduction, runs[0].rows.as_ref().body_len(0)),
        (projection, reduction, 0)
    );

    let error = view.streams(search(b"").stream_query()).await.unwrap_err();
    assert_eq!(error.to_string(), r#"cannot read {password="***"}"#);
}
