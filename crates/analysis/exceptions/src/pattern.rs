//! Reduces a message to its constant part, so that messages which differ only in their values are equal.
//!
//! For example, `order 17 of "Ann" failed` becomes `order <_> of <_> failed`, and `GET /api/products/hat`
//! becomes `GET /api/products/<_>`.

use crate::{MESSAGE_BYTES_MAX, cut};

/// Stands for a value in a pattern, as in the patterns of logs.
pub const PLACEHOLDER: &str = "<_>";

/// Markers in the names of Java classes that are generated at run time. A random or numbered suffix follows each marker.
pub(crate) const GENERATED_CLASSES: [&str; 7] =
    ["$HibernateProxy", "$ByteBuddy", "$MockitoMock", "_$$_", "$$Enhancer", "$$FastClass", "$$SpringCGLIB"];
const DATE_WORDS: [&str; 23] = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec", "Mon", "Tue", "Wed",
    "Thu", "Fri", "Sat", "Sun", "AM", "PM", "UTC", "GMT",
];
/// Prefixes of file system paths. Such paths stay in the pattern, because each file is a separate failure.
const FILE_ROOTS: [&str; 11] =
    ["/var/", "/etc/", "/usr/", "/srv/", "/opt/", "/run/", "/mnt/", "/home/", "/proc/", "/sys/", "/dev/"];
/// Segments that name a collection although they do not end with `s`.
const SINGULAR_COLLECTIONS: [&str; 5] = ["product", "item", "user", "category", "tag"];

/// Returns the first line of `message` with [`PLACEHOLDER`] in place of words with digits, dates, email addresses, quoted text, the values
/// of key-value pairs, the ends of paths, and generated names. Values separated only by punctuation become one placeholder, so lists and
/// addresses of any length give the same pattern.
pub fn pattern_of(message: &str) -> String {
    let line = cut(message, MESSAGE_BYTES_MAX).trim().lines().next().unwrap_or("");
    if !line.contains(['/', '$']) {
        return words_pattern(line);
    }
    let mut numbered = String::with_capacity(line.len());
    let is_end = |c: char| c.is_whitespace() || "\"'`()[]<>,;".contains(c) || is_unspaced(c);
    for piece in line.split_inclusive(is_end) {
        let word = piece.trim_end_matches(is_end).trim_end_matches(['.', ':']);
        match variable_start(word).filter(|start| *start < word.len()) {
            // The variable part is replaced by a number, which later becomes a placeholder like any other value.
            Some(start) => numbered.extend([&word[..start], "0", &piece[word.len()..]]),
            None => numbered.push_str(piece),
        }
    }
    words_pattern(&numbered)
}

/// Returns the position from which `word` varies, if it is the name of a generated class, a URL or a path. A
/// position at or past its end means that nothing varies.
fn variable_start(word: &str) -> Option<usize> {
    if let Some(at) = GENERATED_CLASSES.iter().find_map(|mark| word.find(mark)) {
        return Some(at + word[at..].find('$')? + 1);
    }
    let mut start = match word.find("://") {
        Some(at) => at + 3 + word[at + 3..].find('/')? + 1,
        None if word.starts_with('/') => 1,
        None => word.find("=/")? + 2,
    };
    if FILE_ROOTS.iter().any(|root| word[start - 1..].starts_with(root)) && !word.contains("://") {
        return None;
    }
    // Slugs, collection members (as in `/api/products/hat`) and query parameters vary. Other segments name the operation.
    loop {
        let end = word[start..].find(['/', '?', '#']).map_or(word.len(), |length| start + length);
        let segment = &word[start..end];
        if segment.matches('-').count() > 1 {
            return Some(start);
        }
        if segment.ends_with('s') || SINGULAR_COLLECTIONS.contains(&segment) || !word[end..].starts_with('/')
        {
            return Some(end + 1);
        }
        start = end + 1;
    }
}

/// [`pattern_of`] without its rules for paths and generated names. The former fingerprint depends on it.
pub(crate) fn words_pattern(message: &str) -> String {
    let mut rest = cut(message, MESSAGE_BYTES_MAX).trim().lines().next().unwrap_or("");
    let mut pattern = String::with_capacity(rest.len());
    // The length of the pattern after the last placeholder, or `None` once a constant word has followed. If
    // another value comes first, the pattern is cut back to this length, so that both share one placeholder.
    let mut value_end = None;
    while let Some(first) = rest.chars().next() {
        let (length, is_value) = if first.is_alphanumeric() {
            let is_end = |c: char| {
                (!c.is_alphanumeric() && !"_-.@+%".contains(c)) || is_unspaced(c) != is_unspaced(first)
            };
            let end = rest.find(is_end);
            let word = rest[..end.unwrap_or(rest.len())].trim_end_matches('.');
            let is_value = pattern.ends_with('=')
                || DATE_WORDS.contains(&word)
                || word.contains(|c: char| c.is_ascii_digit() || c == '@');
            value_end = value_end.filter(|_| is_value);
            (word.len(), is_value)
        } else if matches!(first, '"' | '\'' | '`')
            && !pattern.ends_with(char::is_alphanumeric)
            && let Some(inner) = rest[1..].find(first)
        {
            (inner + 2, true)
        } else {
            let is_sign = first == '-' && rest[1..].starts_with(|c: char| c.is_ascii_digit());
            (first.len_utf8(), is_sign)
        };
        match value_end {
            _ if !is_value => pattern.push_str(&rest[..length]),
            Some(end) => pattern.truncate(end),
            None => {
                pattern.push_str(PLACEHOLDER);
                value_end = Some(pattern.len());
            }
        }
        rest = &rest[length..];
    }
    pattern
}

/// Whether `c` belongs to a script that does not separate all words by spaces: Thai, Lao, Chinese, Japanese,
/// or Korean, which attaches particles. A number in such text must not turn the whole sentence into a value.
fn is_unspaced(c: char) -> bool {
    matches!(c, '\u{e00}'..='\u{eff}' | '\u{2e80}'..='\u{d7af}')
}
