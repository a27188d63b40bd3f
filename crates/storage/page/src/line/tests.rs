use super::*;
use crate::filter::word;
use crate::section::{PageBody, SectionWriter};
use bytes::Bytes;
use proptest::prelude::*;

/// Lines without separators, and their lengths.
fn join(lines: &[Vec<u8>]) -> (Vec<u8>, Vec<u32>) {
    (lines.concat(), lines.iter().map(|line| line.len() as u32).collect())
}

/// Sections of the encoded lines; `None` if they have too few templates in common.
pub(super) fn encode_sections(lines: &[Vec<u8>]) -> Option<SectionWriter> {
    let (text, lengths) = join(lines);
    let encoded = encode(&text, &lengths, true)?;
    let mut out = SectionWriter::default();
    encoded.write(&mut out).unwrap();
    Some(out)
}

pub(super) fn with_reader<T>(sections: &SectionWriter, read: impl FnOnce(&Reader<'_>) -> T) -> T {
    let parts = [Bytes::copy_from_slice(&sections.bytes)];
    let body = PageBody {
        sections: &sections.sections,
        run_rows: &[],
        starts: &[0],
        parts: &parts,
        has_checksums: true,
        cache: None,
    };
    read(&Reader::open(&body).unwrap())
}

/// Asserts that lines are restored as they were. Returns false if they were not encoded.
fn assert_restored(lines: &[Vec<u8>]) -> bool {
    let Some(sections) = encode_sections(lines) else { return false };
    let (text, _) = join(lines);
    with_reader(&sections, |reader| {
        let mut restored = b"previous content".to_vec();
        reader.rebuild(text.len(), &mut restored).unwrap();
        assert!(restored == text, "{:?}", String::from_utf8_lossy(&text));
    });
    true
}

/// Lines as programs write them, with values for each column encoding.
fn any_line() -> impl Strategy<Value = String> {
    let number = prop_oneof![
        "[0-9]{1,20}",
        "0[0-9]{3}",
        (0u32..300).prop_map(|n| n.to_string()),
        Just(u64::MAX.to_string()),
        Just("999999999999999999".to_owned()),
    ];
    let id = prop_oneof![
        "[a-f0-9]{16}",
        "[A-F0-9]{9}",
        "[a-z0-9]{6}-[0-9]{2}",
        "[a-z]{2}[0-9]{1,3}(,[0-9]{1,3}){0,3}"
    ];
    let value = prop_oneof![number.clone(), id.clone(), "[a-c ]{0,3}", "a=[0-9]{2} b=[0-9] c"];
    prop_oneof![
        (number.clone(), value.clone()).prop_map(|(n, v)| format!("GET /items/{n} took {v}ms")),
        (id.clone(), value.clone())
            .prop_map(|(n, v)| format!("{{\"id\":\"{n}\",\"value\":\"{v}\",\"list\":[{n},{n}]}}")),
        (id, value.clone()).prop_map(|(n, v)| format!("level=info id={n} msg=\"{v}\" n=")),
        value,
        number,
        "[a\"=\\\\0:é\n]{0,12}",
    ]
}

/// Copy of the sections without compression.
fn uncompressed(sections: &SectionWriter) -> SectionWriter {
    let parts = [Bytes::copy_from_slice(&sections.bytes)];
    let body = PageBody {
        sections: &sections.sections,
        run_rows: &[],
        starts: &[0],
        parts: &parts,
        has_checksums: true,
        cache: None,
    };
    let mut plain = SectionWriter::default();
    for section in &sections.sections {
        let mut raw = Vec::new();
        body.decode(section.tag, &mut raw).unwrap();
        let store = |out: &mut Vec<u8>| {
            out.extend_from_slice(&raw);
            Ok(crate::Codec::None)
        };
        plain.add(section.tag, raw.len(), store).unwrap();
    }
    plain
}

/// A needle: a part of one of the lines, perhaps with a changed byte, or another text.
#[derive(Clone, Debug)]
enum AnyNeedle {
    PartOfLine { line: usize, start: usize, len: usize, changed: Option<(usize, u8)> },
    Other(String),
}

impl AnyNeedle {
    fn resolve(self, lines: &[Vec<u8>]) -> Vec<u8> {
        match self {
            Self::Other(text) => text.into_bytes(),
            Self::PartOfLine { line, start, len, changed } => {
                let line = &lines[line % lines.len()];
                let start = start % (line.len() + 1);
                let mut part = line[start..(start + len).min(line.len())].to_vec();
                if let Some((at, byte)) = changed
                    && !part.is_empty()
                {
                    let at = at % part.len();
                    part[at] = byte;
                }
                if part.is_empty() { b"=".to_vec() } else { part }
            }
        }
    }
}

fn any_needle() -> impl Strategy<Value = AnyNeedle> {
    let changed = prop::option::of((any::<usize>(), prop::sample::select(b"0159af= \"x".to_vec())));
    prop_oneof![
        (any::<usize>(), any::<usize>(), 1usize..30, changed)
            .prop_map(|(line, start, len, changed)| AnyNeedle::PartOfLine { line, start, len, changed }),
        "[0-9a]{1,4}|[a-c =\"]{1,3}|id=|\",\"".prop_map(AnyNeedle::Other),
    ]
}

/// Asserts that the search finds exactly the lines that contain `needle`.
fn assert_found(lines: &[Vec<u8>], needle: &[u8]) {
    let Some(sections) = encode_sections(lines) else { return };
    let finder = memchr::memmem::Finder::new(needle);
    let found = with_reader(&sections, |reader| reader.find_within_budget(&finder, u64::MAX).unwrap());
    // With too many alignments there is no result.
    let Some(found) = found else { return };
    for (row, line) in lines.iter().enumerate() {
        assert_eq!(
            found.contains(row),
            finder.find(line).is_some(),
            "{:?} in {:?}",
            String::from_utf8_lossy(needle),
            String::from_utf8_lossy(line)
        );
    }
}

/// Asserts the same in any letter case, and that all certain matches are matches.
fn assert_found_in_any_case(lines: &[Vec<u8>], needle: &[u8]) {
    let Some(sections) = encode_sections(lines) else { return };
    let needle = needle.to_ascii_lowercase();
    let finder = memchr::memmem::Finder::new(&needle);
    let contains_needle = |text: &[u8]| finder.find(&text.to_ascii_lowercase()).is_some();
    let (found, certain) = with_reader(&sections, |reader| {
        let found = reader.to_lowercase().unwrap().find_within_budget(&finder, u64::MAX).unwrap();
        (found, reader.find_certain_matches(&|part| contains_needle(part), AnchorPlaces::Anywhere).unwrap())
    });
    for (row, line) in lines.iter().enumerate() {
        if let Some(found) = &found {
            assert_eq!(found.contains(row), contains_needle(line), "{:?}", String::from_utf8_lossy(line));
        }
        assert!(!certain.contains(row) || contains_needle(line), "{:?}", String::from_utf8_lossy(line));
    }
}

#[test]
fn certain_matches_lie_in_literals_and_dictionaries() {
    let lines: Vec<Vec<u8>> = (0..300)
        .map(|n| format!("Request {n} level={} ended", ["Warn", "info", "error"][n % 3]).into_bytes())
        .collect();
    let sections = encode_sections(&lines).unwrap();
    let count_matches = |part: &[u8]| {
        let is_match = |text: &[u8]| memchr::memmem::find(text, part).is_some();
        with_reader(&sections, |reader| {
            reader.find_certain_matches(&is_match, reader.anchor_places(part).unwrap()).unwrap().count()
        })
    };
    assert_eq!(count_matches(b"Warn"), 100);
    assert_eq!(count_matches(b"quest "), 300);
    assert_eq!(count_matches(b"warn"), 0);
}

#[test]
fn a_tail_begins_with_the_literal_or_the_value_that_has_its_word() {
    let state = |n: usize| ["held", "free"][n % 2];
    let lines =
        Vec::from_iter((0..300).map(|n| format!("{n} lock {n} state={} for {n} ms", state(n)).into_bytes()));
    let sections = encode_sections(&lines).unwrap();
    let tail = |word: &[u8]| with_reader(&sections, |reader| reader.rebuild_tails(&[42], word).unwrap());
    assert_eq!(tail(b"lock").unwrap().0, b" lock 42 state=held for 42 ms");
    assert_eq!(tail(b"held").unwrap().0, b"held for 42 ms");
    assert_eq!(tail(b"face"), None, "an id could hold this word");
}

/// Words of any shape with different separators.
fn any_words() -> impl Strategy<Value = String> {
    let word =
        prop_oneof!["[a-zA-Z]{1,9}", "[a-zA-Z]{1,5}[0-9]{1,3}[a-z]{0,6}", "[A-F0-9]{8}", "[g-kG-K]{5}é"];
    let separator = prop::sample::select(vec![" ", "=", "\"", "\":\"", "/", "-", ".", "_", "\\", "\n", ""]);
    prop::collection::vec((word, separator), 1..7).prop_map(|pieces| {
        pieces.into_iter().flat_map(|(word, separator)| [word, separator.to_owned()]).collect()
    })
}

proptest! {
    /// Templates and columns never split a word of letters, so the encoder finds the grams of the whole
    /// lines.
    #[test]
    fn word_grams_are_those_of_the_lines(
        lines in prop::collection::vec(prop_oneof![any_words(), any_line()], 1..20),
        repeats in 1usize..12,
    ) {
        let texts: Vec<Vec<u8>> = (0..repeats).flat_map(|_| lines.iter().map(|l| l.clone().into_bytes())).collect();
        let (text, lengths) = join(&texts);
        if let Some(encoded) = encode(&text, &lengths, true) {
            let mut found = encoded.word_grams.keys().unwrap().to_vec();
            found.sort_unstable();
            let mut naive: Vec<u64> = lines.iter().flat_map(|l| word::needle_keys(l.as_bytes())).collect();
            naive.sort_unstable();
            naive.dedup();
            prop_assert_eq!(found, naive);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(300))]

    #[test]
    fn tails_have_all_occurrences_of_their_word(
        distinct in prop::collection::vec(prop_oneof![any_words(), any_line()], 1..20),
        (repeats, step, choice) in (1usize..12, 1usize..4, any::<prop::sample::Index>()),
    ) {
        let numbered = |n: usize| distinct.iter().map(move |line| format!("{} {line}", n * 37).into_bytes());
        let lines: Vec<Vec<u8>> = (0..repeats).flat_map(numbered).collect();
        let words = distinct.iter().flat_map(|line| line.split(|c: char| !c.is_ascii_alphabetic()));
        let word = choice.get(&Vec::from_iter(words)).as_bytes();
        let rows = Vec::from_iter((0..lines.len() as u32).step_by(step));
        let Some(sections) = encode_sections(&lines) else { return Ok(()) };
        let Some((bytes, ends)) = with_reader(&sections, |reader| reader.rebuild_tails(&rows, word).unwrap()) else {
            return Ok(());
        };
        let mut start = 0;
        for (row, end) in rows.iter().zip(ends) {
            let line = &lines[*row as usize];
            let tail = &bytes[std::mem::replace(&mut start, end as usize)..end as usize];
            let first = memchr::memmem::find(line, word).unwrap_or(line.len());
            prop_assert!(line.ends_with(tail) && tail.len() >= line.len() - first, "{:?}", tail);
        }
    }

    #[test]
    fn lines_are_restored(lines in prop::collection::vec(any_line(), 1..200)) {
        assert_restored(&lines.into_iter().map(String::into_bytes).collect::<Vec<_>>());
    }

    #[test]
    fn search_agrees_with_a_scan_of_the_lines(
        lines in prop::collection::vec(any_line(), 1..60),
        needle in any_needle(),
    ) {
        let texts: Vec<Vec<u8>> = lines.into_iter().map(String::into_bytes).collect();
        let needle = needle.resolve(&texts);
        assert_found(&texts, &needle);
        assert_found_in_any_case(&texts, &needle);
    }

    /// The templates share columns, so the values of those that are left out must still be counted.
    #[test]
    fn a_few_of_many_templates_are_searched_and_restored(
        rows in prop::collection::vec((0u8..64, 0u8..12, 0usize..3), 400..500),
        needle in any_needle(),
        wanted in 0u8..64,
    ) {
        let line = |(template, number, word): &(u8, u8, usize)| {
            let name = [template / 8, template % 8].map(|digit| char::from(b'k' + digit));
            let state = ["up", "gone away", "slow"][*word];
            format!("{}{} reports the state of its node as \"{state}\" after {number} tries", name[0], name[1]).into_bytes()
        };
        let lines: Vec<Vec<u8>> = rows.iter().map(line).collect();
        assert_found(&lines, &needle.resolve(&lines));
        assert_found(&lines, &line(&(wanted, 1, 1))[..50]);
        let selected = Vec::from_iter((0u32..).zip(&rows).filter(|(_, row)| row.0 / 4 == wanted / 4).map(|(at, _)| at));
        let (text, _) = with_reader(&encode_sections(&lines).unwrap(), |reader| reader.rebuild_rows(&selected).unwrap());
        prop_assert_eq!(text, Vec::from_iter(selected.iter().flat_map(|row| lines[*row as usize].clone())));
    }

    #[test]
    fn selected_rows_are_restored(
        lines in prop::collection::vec(any_line(), 1..60),
        chosen in prop::collection::vec(any::<bool>(), 60),
    ) {
        let texts: Vec<Vec<u8>> = lines.into_iter().map(String::into_bytes).collect();
        let Some(sections) = encode_sections(&texts) else { return Ok(()) };
        let rows: Vec<u32> = (0..texts.len()).filter(|row| chosen[*row]).map(|row| row as u32).collect();
        let expected: Vec<Vec<u8>> = rows.iter().map(|row| texts[*row as usize].clone()).collect();
        let (bytes, ends) = with_reader(&sections, |reader| reader.rebuild_rows(&rows).unwrap());
        let mut start = 0;
        let restored: Vec<Vec<u8>> = ends
            .iter()
            .map(|end| bytes[std::mem::replace(&mut start, *end as usize)..*end as usize].to_vec())
            .collect();
        prop_assert_eq!(restored, expected);
        prop_assert_eq!(start, bytes.len());
    }

    /// Damage that compression and checksums do not notice may give an error or other lines, but no panic.
    #[test]
    fn damaged_sections_cause_no_panic(
        lines in prop::collection::vec(any_line(), 1..80),
        damage in prop::collection::vec((any::<usize>(), any::<u8>()), 1..4),
    ) {
        let texts: Vec<Vec<u8>> = lines.into_iter().map(String::into_bytes).collect();
        let Some(sections) = encode_sections(&texts) else { return Ok(()) };
        let mut plain = uncompressed(&sections);
        for (at, byte) in damage {
            let at = at % plain.bytes.len();
            plain.bytes[at] = byte;
        }
        let parts = [Bytes::from(plain.bytes)];
        let body = PageBody { sections: &plain.sections, run_rows: &[], starts: &[0], parts: &parts, has_checksums: false, cache: None };
        let Ok(reader) = Reader::open(&body) else { return Ok(()) };
        let _ = reader.rebuild(texts.concat().len(), &mut Vec::new());
        let _ = reader.rebuild_rows(&[0, 2, 3, 50]);
        for needle in ["=", "17", "a3", "items/1 took"] {
            let _ = reader.find_within_budget(&memchr::memmem::Finder::new(needle), 1 << 20);
        }
    }

    #[test]
    fn any_bytes_are_restored(texts in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..40), 0..60)) {
        assert_restored(&texts);
    }
}

/// Each kind of line in a page of its own, so that columns are long enough for each encoding.
#[test]
fn each_column_encoding_is_restored_and_searched() {
    let line = |n: u64| -> Vec<String> {
        let hash = xxhash_rust::xxh3::xxh3_64(&n.to_le_bytes());
        vec![
            format!("constant 17 of {}", n % 7),
            format!("id {hash:016x} and {:X}", hash | 1 << 63),
            format!("odd {:07x}", hash & 0xfff_ffff | 1 << 24),
            format!("count {n} down {} wide {}", 1_000_000 - n, hash % 1_000_000_000_000_000_000),
            format!("fixed {:05} {:02}", hash % 10_000, n % 60),
            format!("user=u{} name=\"{} {}\"", hash % 9, hash % 5, n),
            format!("path=/a{}/b-{}.html?x={}", hash % 4, hash % 100, n % 3),
            format!("list {}", (0..n % 200).map(|i| (i * n).to_string()).collect::<Vec<_>>().join(",")),
            format!(
                "raw=\"{}\"",
                char::from(b'a' + (hash % 26) as u8).to_string().repeat(1 + (n % 5) as usize)
            ),
            format!(
                "fixed=\"{}{}\"",
                char::from(b'a' + (hash % 26) as u8),
                char::from(b'a' + (hash / 31 % 26) as u8)
            ),
        ]
    };
    for kind in 0..10 {
        let texts: Vec<Vec<u8>> = (0..700).map(|n| line(n)[kind].clone().into_bytes()).collect();
        assert!(assert_restored(&texts), "kind {kind}");
        for row in (0..700).step_by(97) {
            let text = &texts[row];
            for (start, len) in [(0, 5), (2, 9), (4, 60), (6, 7), (8, 3), (10, 12)] {
                let needle = &text[start.min(text.len() - 1)..(start + len).min(text.len())];
                assert_found(&texts, needle);
            }
        }
    }
    let texts: Vec<Vec<u8>> = (0..300).flat_map(line).map(String::into_bytes).collect();
    assert!(assert_restored(&texts));
}

/// Lines that could take quadratic time, and lines that each have a template of their own.
#[test]
fn hostile_lines_take_little_time() {
    let escapes = vec!["\\\"".repeat(200_000).into_bytes(); 4];
    assert_restored(&escapes);
    assert_restored(&vec!["\"".repeat(100_001).into_bytes(); 4]);
    assert!(assert_restored(&vec![(0..50_000).map(|n| format!("{n},")).collect::<String>().into_bytes(); 8]));
    let letters = |n: u64| -> String {
        (0..12)
            .map(|at| {
                char::from(b'a' + (xxhash_rust::xxh3::xxh3_64(&(n * 16 + at).to_le_bytes()) % 26) as u8)
            })
            .collect()
    };
    let scattered: Vec<Vec<u8>> = (0..4000).map(|n| letters(n).into_bytes()).collect();
    assert!(encode_sections(&scattered).is_none(), "each line has a template of its own");
    let keys: Vec<Vec<u8>> = (0..300)
        .map(|n| (0..40).map(|k| format!("{}=1 ", letters(n * 40 + k))).collect::<String>().into_bytes())
        .collect();
    assert!(encode_sections(&keys).is_none());
}

/// Names such as `kube-system/web-04f3a` are split into name parts, which repeat.
#[test]
fn names_are_split_into_parts() {
    let mut state = 7u64;
    let mut below = |most: u64| {
        state = state.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(1);
        (state >> 33) % most
    };
    let mut line = || {
        let space = ["shop", "kube-system", "monitoring"][below(3) as usize];
        let set = below(40) * 2741;
        let pod = below(60) * 611;
        format!("pod=\"{space}/web-{set:05x}-{pod:05x}\" is up").into_bytes()
    };
    let lines: Vec<Vec<u8>> = (0..3000).map(|_| line()).collect();
    assert!(assert_restored(&lines));
    let sections = encode_sections(&lines).unwrap();
    assert!(sections.stored_bytes() < 3000 * 9 / 4, "{}", sections.stored_bytes());
    for needle in ["system/web-", "-00000\"", "op/web-00ab5", "web-1", "2fb4-"] {
        assert_found(&lines, needle.as_bytes());
        assert_found_in_any_case(&lines, needle.to_uppercase().as_bytes());
    }
}

/// The status codes 200, 404 and so on take a dictionary index, not two byte planes.
#[test]
fn few_distinct_numbers_take_less_than_a_byte() {
    let line = |n: u64| {
        let status = [200, 200, 200, 304, 404, 502][(n * n % 11 % 6) as usize];
        format!("status={status} took {n}ms").into_bytes()
    };
    let lines: Vec<Vec<u8>> = (0..4000).map(|n| line(n * 7919 % 4001)).collect();
    assert!(assert_restored(&lines));
    let [all, others] = [
        lines.clone(),
        (0..4000).map(|n| format!("status=200 took {}ms", n * 7919 % 4001).into_bytes()).collect(),
    ]
    .map(|lines: Vec<Vec<u8>>| encode_sections(&lines).unwrap().stored_bytes());
    assert!(all < others + 4000 * 3 / 8, "{all} {others}");
    for needle in ["=304", "status=5", "02 t"] {
        assert_found(&lines, needle.as_bytes());
    }
}
