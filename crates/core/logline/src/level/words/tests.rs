use super::*;
use proptest::prelude::*;

/// Reference implementation: compares each word at each position.
fn naive_words(line: &[u8]) -> &'static str {
    const WORDS: [(&str, &str); 10] = [
        ("SEVERE", "error"),
        ("trace", "trace"),
        ("debug", "debug"),
        ("fatal", "fatal"),
        ("critical", "critical"),
        ("error", "error"),
        ("err", "error"),
        ("warning", "warn"),
        ("warn", "warn"),
        ("info", "info"),
    ];
    let text: String = line.iter().copied().map(char::from).collect();
    let chars: Vec<char> = text.chars().collect();
    let is_word = |c: char| c == '_' || c.is_alphanumeric() && !"²³¹¼½¾".contains(c);
    let joins = |c: char| is_word(c) || "/\\-@%#&+~$=".contains(c);
    for start in 0..chars.len() {
        for (word, level) in WORDS {
            let end = start + word.len();
            let Some(found) = chars.get(start..end) else { continue };
            let found: String = found.iter().collect();
            if found.to_ascii_lowercase() != word && found != word {
                continue;
            }
            let before: String = chars[..start].iter().collect();
            let behind: String = chars[end..].iter().collect();
            let is_level = before.ends_with(['.', ':'])
                && behind.starts_with(':')
                && found == found.to_ascii_uppercase();
            let is_free = before.chars().last().is_none_or(|c| !joins(c) && !".:".contains(c));
            let mut next = behind.chars();
            let is_ended = match (next.next(), next.next()) {
                (Some('"' | '\''), Some(':')) => false,
                (Some('.'), second) => !second.is_some_and(is_word),
                (first, _) => !first.is_some_and(joins),
            };
            let has_space = String::from_utf8_lossy(&line[end..]).starts_with(char::is_whitespace);
            if (is_free || is_level) && (is_ended || has_space) {
                return level;
            }
        }
    }
    "unknown"
}

proptest! {
    #[test]
    fn one_pass_finds_what_a_search_for_each_word_finds(
        parts in proptest::collection::vec(prop_oneof![
            "(trace|SEVERE|severe|DEBUG|Fatal|critical|error|Err|warning|WARN|info)", "[a-z _.:/='é²ª\u{a0}-]{0,3}",
        ], 0..8),
        noise in proptest::collection::vec(any::<u8>(), 0..20),
    ) {
        let mut line = parts.concat().into_bytes();
        prop_assert_eq!(find(&line).map_or("unknown", LogLevel::name), naive_words(&line), "{}", parts.concat());
        line.extend(noise);
        prop_assert_eq!(find(&line).map_or("unknown", LogLevel::name), naive_words(&line));
    }
}
