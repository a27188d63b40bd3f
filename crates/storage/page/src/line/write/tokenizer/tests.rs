use super::super::byte_classes::PAIR_VALUE;
use super::*;
use proptest::prelude::*;

/// Values of `text` in [`TokenizerMode::Words`], found byte by byte.
fn naive(text: &[u8]) -> Vec<Range<usize>> {
    let has_class = |at: usize, class: u8| text.get(at).is_some_and(|byte| classes(*byte) & class != 0);
    let run_end = |mut at: usize, class: u8| {
        while at < text.len() && has_class(at, class) {
            at += 1;
        }
        at
    };
    let mut at = 0;
    let mut may_have_quotes = true;
    let mut values = Vec::new();
    while at < text.len() {
        let (value, next) = if has_class(at, WORD) {
            let end = run_end(at, WORD);
            let mut from = at;
            let mut to = end;
            while from < to && has_class(from, JOINER) {
                from += 1;
            }
            while from < to && has_class(to - 1, JOINER) {
                to -= 1;
            }
            let has_digit = (from..to).any(|at| has_class(at, DIGIT));
            (if has_digit { from..to } else { 0..0 }, end)
        } else if has_class(at, QUOTE) && may_have_quotes {
            let mut close = at + 1;
            while close < text.len() && text[close] != b'"' {
                close += 1 + usize::from(text[close] == b'\\');
            }
            may_have_quotes = close < text.len();
            match (may_have_quotes, text.get(close + 1)) {
                (false, _) => (0..0, at + 1),
                (true, Some(b':')) => (0..0, close + 1),
                (true, _) => (at + 1..close, close + 1),
            }
        } else if has_class(at, EQUALS) {
            let end = run_end(at + 1, PAIR_VALUE);
            (at + 1..end, end)
        } else {
            (0..0, at + 1)
        };
        if !value.is_empty() {
            let is_last = values.len() + 1 == VALUES_MAX;
            values.push(if is_last { value.start..text.len() } else { value });
            if is_last {
                break;
            }
        }
        at = next;
    }
    values
}

fn values(text: &[u8], mode: TokenizerMode) -> Vec<Range<usize>> {
    let mut values = Vec::new();
    tokenize(text, Span::new(0..text.len()), mode, &mut values);
    values.into_iter().map(Span::range).collect()
}

#[test]
fn name_parts_are_runs_of_letters_and_digits() {
    let text = b"kube-system/web_1-04f3a--x9.";
    let parts: Vec<_> =
        values(text, TokenizerMode::NameParts).into_iter().map(|range| &text[range]).collect();
    assert_eq!(parts, [&b"kube"[..], b"system", b"web_1", b"04f3a", b"x9"]);
    assert!(values(b"--", TokenizerMode::NameParts).is_empty());
    let many = "ab-".repeat(VALUES_MAX + 10);
    let parts = values(many.as_bytes(), TokenizerMode::NameParts);
    assert_eq!((parts.len(), parts[VALUES_MAX - 1].end), (VALUES_MAX, many.len()));
}

proptest! {
    #[test]
    fn values_are_those_of_a_scan_byte_by_byte(
        parts in proptest::collection::vec("[a-z]{1,4}|[0-9a-f]{1,20}|[.:/@-]|[ =\",]|\\\\|\"[a-z0-9 ]{0,30}\":?|[^ ]", 0..60),
        bytes in proptest::collection::vec(any::<u8>(), 0..80),
        many in 100..200usize,
    ) {
        let words = |text: &[u8]| values(text, TokenizerMode::Words);
        let text = parts.concat();
        prop_assert_eq!(words(text.as_bytes()), naive(text.as_bytes()), "{}", text);
        prop_assert_eq!(words(&bytes), naive(&bytes));
        let repeated = text.repeat(many / parts.len().max(1));
        prop_assert_eq!(words(repeated.as_bytes()), naive(repeated.as_bytes()));
    }
}

#[test]
fn values_of_a_line_are_words_with_digits_strings_and_pair_values() {
    let text = br#"GET /a?id=17&x= "k1":"v \" 2" ts=2025-03-10T21:00 (v2.1.) abc "open 7"#;
    let values: Vec<_> = values(text, TokenizerMode::Words)
        .into_iter()
        .map(|range| String::from_utf8_lossy(&text[range]))
        .collect();
    assert_eq!(values, ["17", r#"v \" 2"#, "2025-03-10T21:00", "v2.1", "7"]);
}
