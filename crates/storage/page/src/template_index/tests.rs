use super::*;
use crate::rows::RunSlice;
use crate::scan_request::ScanRequest;
use crate::template_mask::Masker;
use bytes::Bytes;
use model::go_regex::GoRegex;
use model::{
    DETECTED_LEVEL, Labels, LineFilter, Needle, Predicate, Projection, RowColumns, RowRef, TimeRange,
};
use proptest::prelude::*;

/// Each line is repeated so often that its template is worth its bytes.
const REPEATS: i64 = 80;

fn naive_template(line: &[u8]) -> Vec<u8> {
    let is_part = |byte: &u8| byte.is_ascii_hexdigit() || b".:-".contains(byte);
    let runs = line.chunk_by(|a, b| is_part(a) == is_part(b));
    runs.flat_map(|run| if run.iter().any(u8::is_ascii_digit) { b"0" } else { run }).copied().collect()
}

/// A run that repeats `line`, one row every 20 seconds.
fn run_of(line: &[u8], level: &str) -> RowColumns {
    let metadata = Labels::from_pairs([(DETECTED_LEVEL, level)]);
    let row = |at: i64| RowRef { ts_ns: at * 20_000_000_000, body: line, metadata: metadata.as_ref() };
    RowColumns::from_rows((0..REPEATS).map(row))
}

fn build(pages: &[&[RowColumns]]) -> Option<Bytes> {
    let mut builder = TemplateIndexBuilder::default();
    for runs in pages {
        builder.add_page(&Vec::from_iter(runs.iter().map(|rows| RunSlice::new(rows, 0..rows.len()))));
    }
    builder.finish().map(|(raw, _)| raw.into())
}

fn request(filters: &[LineFilter]) -> ScanRequest {
    let predicates = Vec::from_iter(filters.iter().cloned().map(Predicate::Line));
    ScanRequest::new(TimeRange::ALL, &predicates, Projection::ALL)
}

fn containing(needle: Needle) -> LineFilter {
    LineFilter { negated: false, any: vec![needle] }
}

fn regex(expression: &str) -> Needle {
    Needle::Regex(GoRegex::new(expression).unwrap().into())
}

/// Texts with many borders between variables and other bytes.
fn text(pieces_max: usize) -> impl Strategy<Value = String> {
    let pieces = vec![
        "fa", "il", "ed", "E", "rror", " ", " ", "1", "0", "42", ".", ":", "-", "x", "K", "\u{212A}", "ü",
    ];
    prop::collection::vec(prop::sample::select(pieces), 0..pieces_max).prop_map(|pieces| pieces.concat())
}

/// A filter for a part of one of `lines`, as a text or in an expression.
fn filter(lines: Vec<String>) -> impl Strategy<Value = LineFilter> {
    let forms = vec!["", "", "", "@", "(?i)@", "@\\d", "^@", "@\\b", "@|rror ", "x*@.", "(?i)k@"];
    let needle = (prop::sample::select(lines), 0..20usize, 0..9usize, prop::sample::select(forms)).prop_map(
        |(line, start, len, form)| {
            let part: String = line.chars().skip(start).take(len).collect();
            if form.is_empty() {
                Needle::text(part.as_bytes())
            } else {
                regex(&form.replace('@', &regex::escape(&part)))
            }
        },
    );
    (prop::bool::weighted(0.3), prop::collection::vec(needle, 1..3))
        .prop_map(|(negated, any)| LineFilter { negated, any })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1000))]

    #[test]
    fn templates_equal_naive_ones(text in text(150), bytes in prop::collection::vec(any::<u8>(), 0..200), long in "[a-f]{0,140}1?[a-f]{0,140}") {
        let mut masker = Masker::default();
        for line in [text.as_bytes(), &bytes, long.as_bytes()] {
            let mut template = Vec::new();
            masker.append_template(line, &mut template);
            prop_assert_eq!(template, naive_template(line));
        }
    }

    #[test]
    fn an_answer_of_the_index_is_that_of_the_lines(
        (lines, filters) in prop::collection::vec(text(16), 1..12)
            .prop_flat_map(|lines| (Just(lines.clone()), prop::collection::vec(filter(lines), 1..3))),
    ) {
        let runs = Vec::from_iter(lines.iter().map(|line| run_of(line.as_bytes(), "info")));
        let index = TemplateIndex::read(&build(&[&runs]).unwrap(), [runs.len()].into_iter()).unwrap();
        let matches = index.search(&request(&filters)).unwrap();
        for (position, run) in (0..).zip(&runs) {
            let is_match = filters.iter().all(|filter| Predicate::Line(filter.clone()).matches(&run.row(0)));
            match matches.of_run(0, position, TimeRange::ALL) {
                RunMatch::None => prop_assert!(!is_match, "{}", lines[position as usize]),
                RunMatch::Counted => {
                    prop_assert!(is_match, "{}", lines[position as usize]);
                    prop_assert_eq!(matches.counts(0).unwrap().rows_of(position), REPEATS as u64);
                }
                RunMatch::Undecided => {}
            }
        }
    }
}

#[test]
fn only_variables_leave_a_line_undecided() {
    use RunMatch::{Counted, None, Undecided};
    let runs = [run_of(br#"12:00:07 job 4f3a: "Failed to spawn" after 31 ms"#, "error")];
    let index = TemplateIndex::read(&build(&[&runs]).unwrap(), [1].into_iter()).unwrap();
    let text = |text: &str| Needle::text(text.as_bytes());
    for (needle, expected) in [
        (text("Failed to spawn"), Counted),
        (text("failed to spawn"), None),
        (text("to sleep"), None),
        (text("error"), None),
        (text("after 31"), Undecided),
        (text("before 31"), None),
        (text("f3a"), Undecided),
        (regex("(?i)failed|refused"), Counted),
        (regex("(?i)refused"), None),
        (regex(r"after \d\d\d"), Undecided),
        (regex(r"\bspawn"), Undecided),
    ] {
        let filter = containing(needle);
        let matches = index.search(&request(std::slice::from_ref(&filter))).unwrap();
        assert_eq!(matches.of_run(0, 0, TimeRange::ALL), expected, "{filter:?}");
        assert_eq!(matches.of_run(0, 0, TimeRange::new(1 << 50, 1 << 51)), None);
        let is_searched = |page_bytes| {
            index.search_instead_of(page_bytes, &request(std::slice::from_ref(&filter))).unwrap().is_some()
        };
        assert_eq!([1, 1 << 20].map(is_searched), [expected != Undecided, true], "{filter:?}");
    }
}

/// `count` rows with different words.
fn unique_rows(count: u64, first: u64) -> RowColumns {
    let word = |row: u64| format!("{row:o}").bytes().map(|digit| digit - b'0' + b'k').collect::<Vec<u8>>();
    let lines = Vec::from_iter((first..first + count).map(word));
    RowColumns::from_rows(lines.iter().map(|line| RowRef {
        ts_ns: 1,
        body: line,
        metadata: model::LabelsRef::EMPTY,
    }))
}

#[test]
fn pages_whose_templates_do_not_repeat_are_left_out() {
    let given_up = [unique_rows(600, 0)];
    let costly = [unique_rows(300, 1000)];
    let usual = [run_of(b"took 5 ms", "info")];
    assert_eq!(build(&[&given_up, &costly]), None);
    let raw = build(&[&given_up, &usual, &costly, &given_up]).unwrap();
    assert!(raw.len() < 200, "{}", raw.len());
    let index = TemplateIndex::read(&raw, [1; 4].into_iter()).unwrap();
    let matches = index.search(&request(&[containing(Needle::text(b"took"))])).unwrap();
    assert_eq!([0, 1, 2, 3].map(|page| matches.has_page(page)), [false, true, false, false]);
}

#[test]
fn the_golden_index_is_written_and_read_and_damage_causes_no_panic() {
    let first = [run_of(b"GET /cart took 5 ms", "info"), run_of(b"job 4f3a failed", "error")];
    let second = [run_of(b"GET /cart took 31 ms", "info"), run_of(b"GET /cart took 900 ms", "warn")];
    let raw = build(&[&first, &second]).unwrap();
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src/template_index/golden-v1.section");
    if std::env::var_os("TREFOIL_WRITE_GOLDEN").is_some() {
        std::fs::write(&path, &raw).unwrap();
    }
    let golden = Bytes::from(std::fs::read(&path).unwrap());
    assert_eq!(raw, golden);
    let request = request(&[containing(Needle::text(b"/cart"))]);
    let rows = |raw: &Bytes| {
        let index = TemplateIndex::read(raw, [2; 2].into_iter()).ok()?;
        let matches = index.search(&request).ok()?;
        let rows_of = |(page, run)| {
            matches.of_run(page, run, TimeRange::ALL);
            matches.counts(page).map_or(0, |table| table.rows_of(run))
        };
        Some([(0, 0), (0, 1), (1, 0), (1, 1)].map(rows_of))
    };
    assert_eq!(rows(&golden), Some([80, 0, 80, 80]));
    for at in 0..golden.len() {
        assert_eq!(rows(&golden.slice(..at)), None);
        for bits in [0x01, 0x10, 0x80] {
            let mut damaged = golden.to_vec();
            damaged[at] ^= bits;
            rows(&damaged.into());
        }
    }
}
