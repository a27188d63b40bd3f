use super::*;
use crate::RunSlice;
use model::{Labels, LineFilter, Needle, Predicate, Projection, RowColumns, RowRef, TimeRange};
use proptest::prelude::*;
use std::collections::BTreeSet;

/// The bits of `key` that an index stores.
fn stored(key: u64) -> u64 {
    key >> 24 << 24
}

/// Keys and missing classes of a block of `size_bytes` with the label `app` and one page.
fn collect(signal: Signal, slices: &[RunSlice<'_>], size_bytes: u64) -> (Vec<u64>, u8) {
    let mut keys = BlockKeys::new(signal, 4 * size_bytes);
    keys.add_label("app", "shop");
    keys.add_page(slices, None);
    keys.finish(size_bytes)
}

fn absent_classes(signal: Signal) -> u8 {
    u8::from(signal != Signal::Span) << 7
}

fn keys_of(signal: Signal, body: &[u8], metadata: &Labels) -> Vec<u64> {
    let rows = RowColumns::from_rows([RowRef { ts_ns: 0, body, metadata: metadata.as_ref() }]);
    let (keys, missing) = collect(signal, &[RunSlice::new(&rows, 0..1)], 1 << 20);
    assert_eq!(missing, absent_classes(signal));
    keys
}

/// The same keys with all their bits, row by row as the format describes them.
fn naive_keys<'r>(signal: Signal, rows: impl Iterator<Item = RowRef<'r>>) -> BTreeSet<u64> {
    let label = [Kind::LabelName.key(xxh3_64(b"app")), Kind::Label.key(xxh3_64(b"app\xffshop"))];
    let mut keys = BTreeSet::from(label);
    for RowRef { ts_ns, body, metadata } in rows {
        for (name, value) in metadata.pairs() {
            keys.insert(Kind::MetadataName.key(xxh3_64(name)));
            keys.insert(Kind::Metadata.key(xxh3_64(&[name, b"\xff", value].concat())));
        }
        if signal == Signal::Span {
            keys.extend(model::span::trace_id_of(body).map(|id| Kind::Body.key(xxh3_64(&id))));
            if let Some(duration_ns @ 300_000_000_001..) = model::span::duration_ns_of(body) {
                let bits = [42, 46, 50].into_iter().find(|bits| duration_ns < 1 << bits).unwrap_or(63u64);
                let key = |ns: i64| Kind::Period.key(ns.cast_unsigned() / (1 << bits) * 256 + bits);
                keys.extend([ts_ns, ts_ns.saturating_add(duration_ns)].map(key));
            }
            continue;
        }
        keys.extend(word::needle_keys(body).into_iter().map(|gram| Kind::Word.key(gram)));
        keys.extend(number::numbers(body).map(|place| number_key(&body[place]).hash));
        let lowercase = body.to_ascii_lowercase();
        let runs = lowercase.split(|byte| !gram::is_id_byte(*byte));
        for id in runs.filter(|run| run.iter().any(u8::is_ascii_digit)) {
            for (kind, window_bytes, gram_bytes) in [(Kind::ShortId, 16, 12), (Kind::LongId, 32, 16)] {
                let least = |window: &[u8]| window.windows(gram_bytes).map(xxh3_64).min().unwrap();
                keys.extend(id.windows(window_bytes).map(|window| kind.key(least(window))));
            }
        }
    }
    keys
}

/// [`naive_keys`], and for logs those of the searched values of metadata, with the marks that say so.
fn all_naive_keys<'r>(signal: Signal, rows: impl Iterator<Item = RowRef<'r>>) -> BTreeSet<u64> {
    let rows = Vec::from_iter(rows);
    let mut keys = naive_keys(signal, rows.iter().copied());
    if signal == Signal::Line {
        let pairs = rows.iter().flat_map(|row| row.metadata.pairs());
        let values = pairs.filter(|(name, value)| model::filter::is_indexed(name, value));
        let as_line = |(_, body)| RowRef { ts_ns: 0, body, metadata: model::LabelsRef::EMPTY };
        keys.extend(naive_keys(signal, values.map(as_line)));
        keys.extend([0, 1].map(|number| Kind::Mark.key(number)));
    }
    keys
}

fn required(signal: Signal, predicate: Predicate) -> Vec<KeyCondition> {
    required_keys(signal, &[], Some(&ScanRequest::new(TimeRange::ALL, &[predicate], Projection::ALL)))
}

fn may_match(keys: &[u64], conditions: &[KeyCondition]) -> bool {
    let holds = |key: &Key| keys.contains(&stored(key.hash)) != key.is_absent;
    conditions.iter().all(|any| any.iter().any(|all| all.iter().all(holds)))
}

proptest! {
    /// Ids and numbers at the ends of neighbouring lines touch each other in the text of a page.
    #[test]
    fn a_page_has_the_keys_of_its_rows(
        rows in prop::collection::vec(("([0-9]{1,9}|[0-9a-fZ_-]{10,70}|[a-zA-Z]{1,20}|[ ./:@`{\\[é]){0,6}", "[ab]{0,2}|[0-9]{6}[a-z]{0,12}"), 1..12),
        (skipped, cut) in (0..3usize, 0..12usize),
        signal in prop::sample::select(vec![Signal::Line, Signal::Span]),
    ) {
        let labels = |value: &str| Labels::from_pairs([(value, "1"), ("name", value)].into_iter().filter(|_| !value.is_empty()));
        let metadata: Vec<_> = rows.iter().map(|(_, value)| labels(value)).collect();
        let columns = RowColumns::from_rows(rows.iter().zip(&metadata).map(|((line, _), metadata)| {
            RowRef { ts_ns: 0, body: line.as_bytes(), metadata: metadata.as_ref() }
        }));
        let skipped = skipped.min(rows.len());
        let end = rows.len();
        let slices = [skipped..cut.clamp(skipped, end), cut.clamp(skipped, end)..end].map(|range| RunSlice::new(&columns, range));
        let expected: Vec<_> = all_naive_keys(signal, columns.rows().skip(skipped)).into_iter().map(stored).collect();
        prop_assert_eq!(collect(signal, &slices, 1 << 20), (expected, absent_classes(signal)));
    }

    #[test]
    fn a_long_span_has_a_key_of_each_time_at_which_it_runs(start_ns: i64, random in 0..i64::MAX, shift in 0..28u32, part in 1..9i64) {
        let duration_ns = random >> shift;
        let mut body = Vec::new();
        model::span::Span { duration_ns, ..Default::default() }.encode_body(&mut body);
        let rows = RowColumns::from_rows([i64::MIN, start_ns].map(|ts_ns| RowRef { ts_ns, body: &body, metadata: model::LabelsRef::EMPTY }));
        let (keys, _) = collect(Signal::Span, &[RunSlice::new(&rows, 1..2)], 1 << 20);
        prop_assert!(naive_keys(Signal::Span, rows.rows().skip(1)).into_iter().map(stored).eq(keys.iter().copied()));
        let is_found = may_match(&keys, &[running_keys(start_ns.saturating_add(duration_ns / part))]);
        prop_assert_eq!(is_found, duration_ns > model::span::LONG_SPAN_NS);
    }

    #[test]
    fn a_line_has_the_keys_of_each_of_its_parts(line in "([0-9a-zA-Z_-]{1,70}[ =é]){1,3}", start in 0..60usize, len in 0..80usize) {
        let keys = keys_of(Signal::Line, line.as_bytes(), &Labels::default());
        let part: String = line.chars().skip(start).take(len).collect();
        let any_case = model::go_regex::GoRegex::new(&format!("(?i){}|nothing", part.to_uppercase())).unwrap();
        for needle in [Needle::text(part.as_bytes()), Needle::Regex(any_case.into())] {
            let filter = Predicate::Line(LineFilter { negated: false, any: vec![needle] });
            prop_assert!(may_match(&keys, &required(Signal::Line, filter)));
        }
    }

    #[test]
    fn numbers_are_the_short_words_that_end_with_six_digits(line in "([0-9]{1,9}|[aB_]{1,4}|[ .-]){0,12}") {
        let ends_with_digits = |word: &&str| word.bytes().rev().take_while(u8::is_ascii_digit).count() >= 6;
        let words = line.split([' ', '.', '-']).filter(ends_with_digits).filter(|word| word.len() < 16);
        prop_assert!(number::numbers(line.as_bytes()).map(|place| &line[place]).eq(words));
    }

    #[test]
    fn a_line_has_the_keys_of_the_expressions_that_match_it(
        line in "([0-9]{1,9}|[aB_]{1,4}|[ .-]){1,8}",
        (start, len) in (0..12usize, 6..20usize),
        [before, after] in prop::array::uniform2(prop::sample::select(vec!["", r"\b", r"\B", "^", "$", r"\d*\b"])),
    ) {
        let keys = keys_of(Signal::Line, line.as_bytes(), &Labels::default());
        let part: String = line.chars().skip(start).take(len).collect();
        for needle in [Needle::text(part.as_bytes()), regex(&format!("{before}{}{after}", part.replace('.', r"\.")))] {
            let is_match = needle.is_match(line.as_bytes());
            prop_assert!(!is_match || may_match(&keys, &required(Signal::Line, passing(needle))));
        }
    }
}

fn regex(text: &str) -> Needle {
    Needle::Regex(model::go_regex::GoRegex::new(text).unwrap().into())
}

fn passing(needle: Needle) -> Predicate {
    Predicate::Line(LineFilter { negated: false, any: vec![needle] })
}

#[test]
fn a_number_rules_out_lines_only_as_a_whole_word() {
    let keys = keys_of(Signal::Line, b"order=91234567 paid", &Labels::default());
    let may_have = |needle| may_match(&keys, &required(Signal::Line, passing(needle)));
    assert!(may_have(regex(r"\b91234567\b")) && may_have(Needle::text(b"1234567 paid")));
    assert!(!may_have(regex(r"\b1234567\b")) && !may_have(Needle::text(b"=1234567 ")));
}

#[test]
fn a_field_is_in_the_text_in_an_escape_in_a_label_or_in_metadata() {
    let has = |line: &[u8], metadata: &Labels, value: &str| {
        let condition = field_keys(&FieldValue { name: "order".to_owned(), value: value.to_owned() });
        may_match(&keys_of(Signal::Line, line, metadata), &[condition.unwrap()])
    };
    let none = Labels::default();
    assert!(has(br#"{"order":"A-1234567"}"#, &none, "A-1234567"));
    assert!(!has(br#"{"order":"A-1234567","html":"\u003c"}"#, &none, "A-1234568"));
    assert!(has(br#"{"order":"\u0031234567"}"#, &none, "1234567"));
    assert!(has(b"paid", &Labels::from_pairs([("order", "1234567")]), "1234567"));
    assert!(field_keys(&FieldValue { name: "a".to_owned(), value: "1234567/8".to_owned() }).is_none());
}

#[test]
fn a_word_rules_out_only_blocks_that_have_the_keys_of_their_attributes() {
    let line = b"order failed";
    let metadata = Labels::from_pairs([("exception_message", "Deadlock detected")]);
    let may_have = |keys: &[u64], word: &str| {
        let filter = model::RecordFilter::of_words(&[word], false).unwrap();
        may_match(keys, &required(Signal::Line, Predicate::Record(filter.into())))
    };
    let keys = keys_of(Signal::Line, line, &metadata);
    assert_eq!(["failed", "deadlock", "timeout"].map(|word| may_have(&keys, word)), [true, true, false]);
    let row = RowRef { ts_ns: 0, body: line, metadata: metadata.as_ref() };
    let of_earlier_release =
        Vec::from_iter(naive_keys(Signal::Line, [row].into_iter()).into_iter().map(stored));
    assert!(may_have(&of_earlier_release, "deadlock"));
}

#[test]
fn a_field_rules_out_only_blocks_without_its_name_or_its_value() {
    let metadata = Labels::from_pairs([("detected_level", "error"), ("request_id", "7f3a9c2e41d8b6057")]);
    let keys = keys_of(Signal::Line, b"order failed", &metadata);
    let may_have = |(name, value): (&str, &str)| {
        let mut filter = model::RecordFilter::of_words(&[format!("{name}={value}").as_str()], false).unwrap();
        filter.add_field(&model::filter::FieldTerm { name, value, is_prefix: false }).unwrap();
        may_match(&keys, &required(Signal::Line, Predicate::Record(filter.into())))
    };
    assert_eq!([("request_id", "7F3A9C2E41D8B6057"), ("level", "error")].map(may_have), [true, true]);
    assert_eq!([("request_id", "11d8b60577f3a9c2e"), ("zone", "7")].map(may_have), [false, false]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    /// The pieces give each kind of column, and ids and numbers that reach from a literal into a value.
    #[test]
    fn the_encoder_finds_each_key_that_a_search_of_all_lines_does(
        templates in prop::collection::vec(prop::collection::vec(0usize..18, 1..7), 1..4),
        distinct in prop::sample::select(vec![1u64, 5, 1000]),
        is_dense: bool,
    ) {
        let line = |n: u64| -> String {
            let random = xxh3_64(&(n % distinct).to_le_bytes());
            let piece = |piece: &usize| match piece {
                0 => format!("{random:016x}"),
                1 => format!("{}", random % 10_000_000),
                2 => format!("{random:08x}-{:04x}", random % 999),
                3 => format!("00:00:{:02}.{:06}", n % 60, random % 1_000_000),
                4 => format!("{}", random % 10),
                _ => [" ", " ", ".", " .", "=", "\"", "\":", "-", "_", "order", "\\u0041", " long_name_of_a_function ", ","][piece - 5].to_owned(),
            };
            templates[n as usize % templates.len()].iter().map(piece).collect()
        };
        let lines: Vec<String> = (0..150).map(line).collect();
        let metadata = model::LabelsRef::EMPTY;
        let rows = RowColumns::from_rows(lines.iter().map(|line| RowRef { ts_ns: 0, body: line.as_bytes(), metadata }));
        let slices = [RunSlice::new(&rows, 0..lines.len())];
        let options = crate::SealOptions { is_dense, has_keys: true, ..Default::default() };
        let mut keys = BlockKeys::new(Signal::Line, 4 << 20);
        keys.add_label("app", "shop");
        keys.add_page(&slices, crate::seal_with(Signal::Line, &slices, options).unwrap().line_keys);
        let (found, missing) = keys.finish(1 << 20);
        let expected = collect(Signal::Line, &slices, 1 << 20);
        prop_assert_eq!(missing, expected.1);
        prop_assert!(expected.0.iter().all(|key| found.binary_search(key).is_ok()));
    }
}

#[test]
fn too_many_fractions_leave_other_numbers_in_the_index() {
    let row =
        RowRef { ts_ns: 0, body: b"1.123456 2.234567 order 7654321", metadata: model::LabelsRef::EMPTY };
    let (keys, missing) = collect(Signal::Line, &[RunSlice::new(&RowColumns::from_rows([row]), 0..1)], 64);
    assert_eq!(missing, Class::Periods.bit() | Class::Fractions.bit());
    assert!(keys.contains(&stored(number_key(b"7654321").hash)));
    assert_eq!(number_keys(&[b".123456 ".to_vec()])[0].classes & missing, Class::Fractions.bit());
}

#[test]
fn only_distinct_keys_count_for_the_limit_of_a_class() {
    let missing_with = |distinct: u64| {
        let lines: Vec<_> = (0..40_000).map(|at| (1_000_000 + at % distinct).to_string()).collect();
        let metadata = model::LabelsRef::EMPTY;
        let rows = RowColumns::from_rows(lines.iter().map(|line| RowRef {
            ts_ns: 0,
            body: line.as_bytes(),
            metadata,
        }));
        let mut keys = BlockKeys::new(Signal::Line, 16 * 9000);
        keys.add_page(&[RunSlice::new(&rows, 0..lines.len())], None);
        let (keys, missing) = keys.finish(16 * 9000);
        (keys.len() - attribute_marks().len(), missing & !Class::Periods.bit())
    };
    assert_eq!(missing_with(9000), (9000, 0));
    assert_eq!(missing_with(9001), (0, Class::Numbers.bit()));
    assert_eq!(missing_with(40_000), (0, Class::Numbers.bit()));
}

#[test]
fn a_span_has_the_key_of_its_trace_and_of_no_other() {
    let keys = keys_of(Signal::Span, &[7; 40], &Labels::default());
    assert!(may_match(&keys, &required(Signal::Span, Predicate::Key([7; 16]))));
    assert!(!may_match(&keys, &required(Signal::Span, Predicate::Key([8; 16]))));
    assert!(may_match(
        &keys,
        &required(Signal::Span, Predicate::Keys([[8; 16], [7; 16]].into_iter().collect()))
    ));
}

/// Stored indexes have these keys. With other ones, queries would miss rows.
#[test]
fn keys_never_change() {
    let line = b"Paid 4bf92f3577b34da6a3ce929d0e0e4736";
    let metadata = Labels::from_pairs([("user", "7")]);
    let row = RowRef { ts_ns: 0, body: line, metadata: metadata.as_ref() };
    let signals = [Signal::Line, Signal::Span];
    let keys: Vec<u64> =
        signals.into_iter().flat_map(|signal| naive_keys(signal, [row].into_iter())).collect();
    let mut collected = signals.map(|signal| keys_of(signal, line, &metadata)).concat();
    let marks = [0u64, 1].map(|number| stored(xxh3_64_with_seed(&number.to_le_bytes(), 11) >> 2));
    assert_eq!(collected.extract_if(.., |key| marks.contains(key)).count(), 2);
    assert!(keys.iter().copied().map(stored).eq(collected));
    let bytes: Vec<u8> = keys.iter().flat_map(|key| key.to_le_bytes()).collect();
    assert_eq!((keys.len(), xxh3_64(&bytes)), (18, 3_069_870_154_306_769_285));
    assert_eq!(period_key(5 << 42, 42), 3 << 62 | xxh3_64_with_seed(&[42, 5, 0, 0, 0, 0, 0, 0], 10) >> 2);
    assert_eq!(
        (number_key(b"Ord123456").hash, Kind::Escape.key(0)),
        (5_726_953_885_735_303_490, 3_834_715_411_384_664_024)
    );
}
