//! Rows that are left out by their positions: the results equal those of testing every row, and no page is searched twice.

use super::*;
use base::unit::MINUTE_NS;
use model::deletion::{DeletionId, DeletionPrefilter};
use model::fields::LineFormat;
use model::span::Span;
use model::{
    DETECTED_LEVEL, FieldProjection, LineFilter, Needle, Predicate, Reduction, RowColumns, RunRows,
    ScanCounts, SpanFields, TimeGrid,
};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

const APPS: [&str; 4] = ["a", "b", "c", "d"];
const LENGTH_NS: i64 = 20 * MINUTE_NS;
const START_NS: i64 = NOW_NS - NOW_NS % MINUTE_NS - LENGTH_NS;

/// Deletes the rows of some applications in a time range: all, or those with a predicate.
struct TestDeletion {
    id: DeletionId,
    tenant: Tenant,
    range: TimeRange,
    matchers: Vec<Matcher>,
    predicate: Option<Predicate>,
    /// Number of rows that it has been asked about.
    tested_rows: AtomicUsize,
}

impl TestDeletion {
    fn new(apps: &str, range: TimeRange, predicate: Option<Predicate>) -> Arc<Self> {
        let matchers = vec![Matcher::new("app", MatchOp::Regex, apps).unwrap()];
        let id = DeletionId::unique();
        let tested_rows = AtomicUsize::new(0);
        Arc::new(Self { id, tenant: Tenant::single(), range, matchers, predicate, tested_rows })
    }
}

impl Deletion for TestDeletion {
    fn tenant(&self) -> &Tenant {
        &self.tenant
    }

    fn range(&self) -> TimeRange {
        self.range
    }

    fn matchers(&self) -> &[Matcher] {
        &self.matchers
    }

    fn id(&self) -> Option<DeletionId> {
        Some(self.id)
    }

    fn prefilters(&self) -> Vec<DeletionPrefilter> {
        vec![DeletionPrefilter { matchers: Vec::new(), predicates: self.predicate.iter().cloned().collect() }]
    }

    fn removes_streams(&self) -> bool {
        self.predicate.is_none()
    }

    fn remaining(&self, _: LabelsRef<'_>, rows: &RowColumns) -> Option<RowColumns> {
        self.tested_rows.fetch_add(rows.len(), Relaxed);
        let is_kept = |row: &RowRef<'_>| {
            !self.range.contains(row.ts_ns)
                || self.predicate.as_ref().is_some_and(|predicate| !predicate.matches(row))
        };
        Some(RowColumns::from_rows(rows.rows().filter(is_kept))).filter(|kept| kept.len() < rows.len())
    }
}

fn with_text(text: &str) -> Predicate {
    Predicate::Line(LineFilter { negated: false, any: vec![Needle::text(text.as_bytes())] })
}

fn with_user(user: i64) -> Predicate {
    Predicate::Metadata(Matcher::new("user", MatchOp::Equal, &format!("u{user}")).unwrap())
}

struct Dice(u64);

impl Dice {
    fn below(&mut self, end: i64) -> i64 {
        self.0 = model::stream::fingerprint(&self.0.to_le_bytes());
        (self.0 >> 1) as i64 % end
    }

    fn range(&mut self) -> TimeRange {
        let start_ns = START_NS + self.below(LENGTH_NS);
        [TimeRange::ALL, TimeRange::new(start_ns, start_ns + self.below(LENGTH_NS))][self.below(2) as usize]
    }

    fn apps(&mut self) -> &'static str {
        [".+", ".+", "a", "b|c"][self.below(4) as usize]
    }
}

/// Pushes the rows with `numbers` to each application. Two share each time, and some lie on whole minutes.
async fn push_rows(store: &Store, signal: Signal, numbers: std::ops::Range<i64>) {
    let mut batch = BatchBuilder::new(Tenant::single(), signal, NOW_NS);
    for (at, app) in (0..).zip(APPS) {
        for number in numbers.clone() {
            let user = (number * 7 + at) % 23;
            let level = ["info", "warn", "error"][(number % 5 % 3) as usize];
            let ts_ns =
                START_NS + if signal == Signal::Sample { number * 2 } else { number / 2 * 4 } * SECOND_NS;
            let name = format!("u{user}");
            let mut body = Vec::new();
            let metadata = match signal {
                Signal::Line => {
                    // Only a page that compresses badly enough can afford a table of counts.
                    let mut dice = Dice((number * 4 + at) as u64);
                    let ids = [(); 6].map(|()| format!("{:x}", dice.below(i64::MAX))).concat();
                    body = format!("status={} by=u{user}; order={ids}", 200 + number % 2).into_bytes();
                    Labels::from_pairs([(DETECTED_LEVEL, level), ("user", name.as_str())])
                }
                Signal::Sample => {
                    body.extend(model::float_body(number as f64));
                    Labels::default()
                }
                Signal::Span => {
                    let trace_id = (number as u128 + 1).to_be_bytes();
                    let span_id = (number + 1).to_be_bytes();
                    Span { trace_id, span_id, start_ns: ts_ns, duration_ns: number, ..Span::default() }
                        .encode_body(&mut body);
                    Labels::from_pairs([("user", name.as_str())])
                }
            };
            batch.add_row(RowRef { ts_ns, body: &body, metadata: metadata.as_ref() });
        }
        batch.end_stream(Labels::from_pairs([("app", app)]).as_ref());
    }
    assert_eq!(store.append(batch.build()).await.unwrap().rejected, []);
}

/// The parts of its rows that a selection needs.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Needs {
    Count,
    CountByLevel,
    CountByField,
    /// A count that the template index can answer.
    CountOfPhrase,
    Newest,
    Floats,
    Durations,
}

const GRID: TimeGrid = TimeGrid { edge_ns: 0, width_ns: 5 * MINUTE_NS };
const ROW_LIMIT: usize = 7;

impl Needs {
    fn selection(self, signal: Signal, apps: &str, range: TimeRange) -> Selection {
        let matchers = vec![Matcher::new("app", MatchOp::Regex, apps).unwrap()];
        let all = Selection { signal, matchers, range, ..selection(Direction::Backward) };
        let counts = |names: &[&str]| Reduction {
            names: Some(names.iter().map(|name| (*name).to_owned()).collect()),
            grid: Some(GRID),
            ..Reduction::default()
        };
        let fields = Some(FieldProjection::new(LineFormat::Logfmt, vec!["status".to_owned()]));
        let spans = Some(SpanFields { durations: true, ..SpanFields::default() });
        let (body, metadata, reduction) = match self {
            Self::Count => (false, false, counts(&[])),
            Self::CountOfPhrase => {
                return Selection {
                    predicates: vec![with_text("order=")],
                    ..Self::Count.selection(signal, apps, range)
                };
            }
            Self::CountByLevel => (false, true, counts(&[DETECTED_LEVEL])),
            Self::CountByField => (true, false, Reduction { fields, ..counts(&[]) }),
            Self::Newest => {
                return Selection { row_limit: Some(ROW_LIMIT), limit_hint: Some(ROW_LIMIT), ..all };
            }
            Self::Floats => (true, false, Reduction::floats()),
            Self::Durations => (true, true, Reduction { spans, ..Reduction::default() }),
        };
        Selection { projection: Projection { body, metadata }, reduction: Some(Arc::new(reduction)), ..all }
    }

    /// Numbers of rows by time and by what else is needed.
    fn result(self, runs: Vec<Run>) -> BTreeMap<(i64, String), u32> {
        let mut result = BTreeMap::new();
        for Run { stream, rows, .. } in runs {
            if let RunRows::Spans(spans) = &rows {
                let starts_ns = spans.starts_ns().iter();
                result.extend(
                    starts_ns.zip(spans.spans()).map(|(ts_ns, span)| {
                        ((*ts_ns, format!("{} {}", stream.labels, span.duration_ns())), 1)
                    }),
                );
                continue;
            }
            let rows = rows.with_texts();
            for (at, row) in rows.rows().enumerate() {
                let text = String::from_utf8_lossy(row.body);
                let cell_ns = GRID.cell_end_ns(row.ts_ns);
                let key = match self {
                    Self::Count | Self::CountOfPhrase => (cell_ns, String::new()),
                    Self::CountByLevel => (cell_ns, row.metadata.get(DETECTED_LEVEL).unwrap().to_owned()),
                    Self::CountByField => (
                        cell_ns,
                        text.split(' ').find(|field| field.starts_with("status=")).unwrap().to_owned(),
                    ),
                    Self::Newest | Self::Floats => (row.ts_ns, format!("{} {:?}", stream.labels, row.body)),
                    Self::Durations => {
                        (row.ts_ns, format!("{} {}", stream.labels, Span::decode(&row).unwrap().duration_ns))
                    }
                };
                *result.entry(key).or_default() += rows.as_ref().count(at);
            }
        }
        if self == Self::Newest {
            // Which of the rows with one time a store returns is its choice.
            let newest = result.into_keys().rev().take(ROW_LIMIT);
            return (0..).zip(newest).map(|(rank, (ts_ns, _))| ((ts_ns, format!("{rank}")), 1)).collect();
        }
        result
    }
}

/// Checks `selection` against complete rows that were tested one by one. Returns its work, and the number of rows that the deletions
/// were asked about.
async fn check(
    store: &Store,
    needs: Needs,
    selection: Selection,
    deletions: &[Arc<TestDeletion>],
) -> (ScanCounts, usize) {
    let all: Deletions = deletions.iter().map(|deletion| deletion.clone() as Arc<dyn Deletion>).collect();
    let complete = runs(store, Selection { stats: Arc::default(), ..selection.clone() }.complete()).await;
    let expected = needs.result(complete.into_iter().filter_map(|run| run.without(&all)).collect());
    for deletion in deletions {
        deletion.tested_rows.store(0, Relaxed);
    }
    let stats = selection.stats.clone();
    let range = selection.range;
    let found = store.select_remaining(selection, all).map(|run| run.unwrap()).collect().await;
    assert_eq!(needs.result(found), expected, "{needs:?} in {range:?}");
    (ScanCounts::from(&*stats), deletions.iter().map(|deletion| deletion.tested_rows.load(Relaxed)).sum())
}

const LINE_NEEDS: [Needs; 4] = [Needs::Count, Needs::CountByLevel, Needs::CountByField, Needs::Newest];

async fn open(setup: &TestSetup, signal: Signal) -> Store {
    let store = Store::open(signal, setup.shared()).await.unwrap();
    store.started().await.unwrap();
    store
}

#[tokio::test]
async fn results_equal_those_of_testing_every_row_while_deletions_come_and_go() {
    for (signal, all_needs) in [
        (Signal::Line, &LINE_NEEDS[..]),
        (Signal::Line, &[Needs::CountOfPhrase]),
        (Signal::Sample, &[Needs::Floats]),
        (Signal::Span, &[Needs::Durations]),
    ] {
        let setup = TestSetup::new();
        let store = open(&setup, signal).await;
        let mut dice = Dice(1);
        // The second and the third block overlap, and the last rows stay in the head.
        for numbers in [0..300, 300..450, 440..560] {
            push_rows(&store, signal, numbers).await;
            store.flush(None).await.unwrap();
        }
        push_rows(&store, signal, 550..600).await;
        let mut deletions = Vec::new();
        for _ in 0..30 {
            let predicate = match (signal, dice.below(4)) {
                (Signal::Sample, _) | (_, 0) => None,
                (Signal::Line, 1) => Some(with_text(&format!("by=u{};", dice.below(23)))),
                _ => Some(with_user(dice.below(23))),
            };
            let apps = if predicate.is_none() { APPS[dice.below(4) as usize] } else { dice.apps() };
            deletions.push(TestDeletion::new(apps, dice.range(), predicate));
            if deletions.len() > 3 {
                deletions.remove(dice.below(4) as usize);
            }
            for needs in all_needs {
                let selection = needs.selection(signal, dice.apps(), dice.range());
                check(&store, *needs, selection, &deletions).await;
                // The second one finds the counts in groups.
                for _ in 0..2 {
                    check(&store, *needs, needs.selection(signal, ".+", TimeRange::ALL), &deletions).await;
                }
            }
        }
    }
}

#[tokio::test]
async fn a_hundred_deletions_add_no_work_after_the_first_selection() {
    for (signal, all_needs) in [
        (Signal::Line, &LINE_NEEDS[..]),
        (Signal::Sample, &[Needs::Floats]),
        (Signal::Span, &[Needs::Durations]),
    ] {
        let setup = TestSetup::new();
        let store = open(&setup, signal).await;
        push_rows(&store, signal, 0..600).await;
        store.flush(None).await.unwrap();
        // Three users exist, and one series.
        let deletion = |number: i64| match signal {
            Signal::Sample => {
                TestDeletion::new(if number == 20 { "a" } else { "other" }, TimeRange::ALL, None)
            }
            _ => TestDeletion::new(".+", TimeRange::ALL, Some(with_user(number))),
        };
        let deletions: Vec<_> = (20..120).map(deletion).collect();
        let mut first_rows = 0;
        for needs in all_needs {
            let selection = || needs.selection(signal, ".+", TimeRange::ALL);
            check(&store, *needs, selection(), &[]).await;
            let (usual, _) = check(&store, *needs, selection(), &[]).await;
            first_rows += check(&store, *needs, selection(), &deletions).await.1;
            let (work, tested_rows) = check(&store, *needs, selection(), &deletions).await;
            assert_eq!((tested_rows, work.fetched_bytes), (0, 0), "{needs:?}");
            assert_eq!(
                (work.pages_counted, work.pages_read),
                (usual.pages_counted, usual.pages_read),
                "{needs:?}"
            );
            assert!(
                work.block_rows <= usual.block_rows && work.compressed_bytes <= usual.compressed_bytes,
                "{needs:?}"
            );
            assert!(*needs != Needs::Count || work.pages_read == 0);
        }
        // Only the rows that pass a prefilter were tested, and only once.
        let hidden_rows =
            (0..600i64).flat_map(|number| (0..4i64).filter(move |at| (number * 7 + at) % 23 >= 20)).count();
        assert_eq!(first_rows, if signal == Signal::Sample { 0 } else { hidden_rows }, "{signal:?}");
    }
}

#[tokio::test]
async fn filters_and_labels_spare_a_page_its_search() {
    let setup = TestSetup::new();
    let store = open(&setup, Signal::Line).await;
    push_rows(&store, Signal::Line, 0..600).await;
    store.flush(None).await.unwrap();
    let block = store.engine.catalogue.state().all_blocks().next().unwrap().clone();
    let block = store
        .engine
        .block_cache
        .get(&block, &ScanStats::default(), &crate::block_cache::RoundTrips::default())
        .await
        .unwrap();
    let is_read = || {
        store.engine.block_cache.cached_page(&block, 0).page.held_bytes()
            > page::CachedPage::new(true).held_bytes()
    };
    for (apps, predicate, needs_rows) in [
        ("other", with_user(1), false),
        (".+", with_user(99), false),
        (".+", with_text("by=nobody"), false),
        (".+", with_user(1), true),
    ] {
        let deletions: Deletions = Arc::new([TestDeletion::new(apps, TimeRange::ALL, Some(predicate)) as _]);
        let counts =
            store.select_remaining(Needs::Count.selection(Signal::Line, ".+", TimeRange::ALL), deletions);
        assert!(counts.count().await > 0);
        assert_eq!(is_read(), needs_rows, "{apps}");
    }
}
