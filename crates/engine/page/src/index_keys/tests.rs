use super::*;
use model::{Labels, LineFilter, Needle, Predicate, Projection, RowRef, TimeRange};
use proptest::prelude::*;

fn keys_of(signal: Signal, body: &[u8], metadata: &Labels) -> Vec<u64> {
    let mut keys = BlockKeys::new(signal, 1 << 20);
    keys.add_label("app", "shop");
    keys.add_page(&[RowColumns::from_rows([RowRef { ts_ns: 0, body, metadata: metadata.as_ref() }])]);
    let (mut keys, missing) = keys.finish();
    assert_eq!(missing, Class::Unused.bit());
    keys.sort_unstable();
    keys
}

fn required(signal: Signal, predicate: Predicate) -> Vec<KeyCondition> {
    required_keys(signal, &[], Some(&ScanRequest::new(TimeRange::ALL, &[predicate], Projection::ALL)))
}

fn may_match(keys: &[u64], conditions: &[KeyCondition]) -> bool {
    conditions.iter().all(|any| any.iter().any(|all| all.iter().all(|key| keys.contains(&key.hash))))
}

proptest! {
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
fn too_many_fractions_leave_other_numbers_in_the_index() {
    let mut keys = BlockKeys::new(Signal::Line, 64);
    let row =
        RowRef { ts_ns: 0, body: b"1.123456 2.234567 order 7654321", metadata: model::LabelsRef::EMPTY };
    keys.add_page(&[RowColumns::from_rows([row])]);
    let (keys, missing) = keys.finish();
    assert_eq!(missing, Class::Unused.bit() | Class::Fractions.bit());
    assert!(keys.contains(&number_key(b"7654321").hash));
    assert_eq!(number_keys(&[b".123456 ".to_vec()])[0].classes & missing, Class::Fractions.bit());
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
    let (line, metadata) = (b"Paid 4bf92f3577b34da6a3ce929d0e0e4736", Labels::from_pairs([("user", "7")]));
    let keys = [Signal::Line, Signal::Span].map(|signal| keys_of(signal, line, &metadata)).concat();
    let bytes: Vec<u8> = keys.iter().flat_map(|key| key.to_le_bytes()).collect();
    assert_eq!((keys.len(), xxh3_64(&bytes)), (18, 3_069_870_154_306_769_285));
    assert_eq!(
        (number_key(b"Ord123456").hash, Kind::Escape.key(0)),
        (5_726_953_885_735_303_490, 3_834_715_411_384_664_024)
    );
}
