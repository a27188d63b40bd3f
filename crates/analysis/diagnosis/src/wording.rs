//! Numbers, durations and lists as parts of sentences.

use crate::report::Unit;
use crate::timeline::Timeline;
use std::ops::Range;

/// Maximum number of characters quoted from a message.
const QUOTE_CHARS_MAX: usize = 220;
/// Minimum number of hexadecimal digits in a word that `quote_line` replaces with `<id>`. This is the length
/// of a span id.
const ID_DIGITS_MIN: usize = 16;

/// Formats a number from 10 upwards without decimals, and a smaller positive one with two significant digits
/// and at most four decimals: 1234.4 becomes `1234`, and 0.01234 becomes `0.012`.
pub fn number(value: f64) -> String {
    let decimals =
        if value >= 10.0 || value <= 0.0 { 0 } else { (1.0 - value.log10().floor()).min(4.0) as usize };
    let text = format!("{value:.decimals$}");
    if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.').to_owned() } else { text }
}

/// A number with its unit.
pub fn amount(value: f64, unit: Unit) -> String {
    let (scale, name) = match unit {
        Unit::Share => (0.01, "%"),
        Unit::Seconds if value < 1.0 => (0.001, " ms"),
        Unit::Seconds => (1.0, " s"),
        Unit::PerSecond => (1.0, "/s"),
        Unit::Bytes if value < 1e9 => (1e6, " MB"),
        Unit::Bytes => (1e9, " GB"),
        Unit::Cores => (1.0, " cores"),
        Unit::Number => (1.0, ""),
    };
    format!("{}{name}", number(value / scale))
}

/// A count with its noun, such as "1 time" or "3 times".
pub fn counted(count: f64, noun: &str) -> String {
    let count = count.round();
    format!("{count:.0} {noun}{}", if count == 1.0 { "" } else { "s" })
}

pub fn duration(seconds: f64) -> String {
    match seconds {
        ..100.0 => counted(seconds, "second"),
        ..7_200.0 => counted(seconds / 60.0, "minute"),
        ..172_800.0 => counted(seconds / 3_600.0, "hour"),
        _ => counted(seconds / 86_400.0, "day"),
    }
}

/// Lists distinct names in order, such as "cart, search and web" or "cart, search, users and 4 more".
pub fn names<'a>(all: impl Iterator<Item = &'a str>) -> String {
    let all: Vec<&str> = all.collect::<std::collections::BTreeSet<_>>().into_iter().collect();
    match &all[..] {
        [first @ .., last] if (1..4).contains(&first.len()) => format!("{} and {last}", first.join(", ")),
        [a, b, c, rest @ ..] => format!("{a}, {b}, {c} and {} more", rest.len()),
        _ => all.concat(),
    }
}

/// Describes the time window of a measurement: "in the last 12 minutes" or "during 4 minutes".
pub fn window(timeline: &Timeline, steps: &Range<usize>) -> String {
    if steps.end + 1 >= timeline.settled {
        format!("in the last {}", duration(timeline.seconds_of(&(steps.start..timeline.steps))))
    } else {
        format!("during {}", duration(timeline.seconds_of(steps)))
    }
}

/// States the highest value of a gauge. The value of a long step is a mean, which can lie far below the highest sample.
pub fn highest(value: f64, unit: Unit, step_seconds: f64) -> String {
    let text = amount(value, unit);
    if step_seconds > 60.0 { format!("{text} (averaged over {})", duration(step_seconds)) } else { text }
}

/// The words of a text that have no digits.
pub fn words_of(text: &str) -> Vec<&str> {
    let words = text.split(|character: char| !character.is_alphanumeric());
    words.filter(|word| !word.is_empty() && !word.contains(|c: char| c.is_ascii_digit())).collect()
}

/// The first line of a message, shortened and in quotation marks.
pub fn quote(text: &str) -> String {
    format!("“{}”", shorten(text.trim().lines().next().unwrap_or_default(), QUOTE_CHARS_MAX))
}

/// Cuts the middle out of a text of more than `chars_max` characters. Its start says what failed, and its end says why, because
/// programs append the cause of an error to their own message.
pub fn shorten(text: &str, chars_max: usize) -> String {
    let count = text.chars().count();
    if count <= chars_max {
        return text.to_owned();
    }
    let start_chars = chars_max * 2 / 5;
    let end_chars = (chars_max - start_chars).saturating_sub(1);
    let start = text.chars().take(start_chars);
    let end = text.chars().skip(count - end_chars);
    start.chain(['…']).chain(end).collect()
}

/// Quotes a log line as an example of many. Its leading timestamp and its ids are left out, because they describe only that line and would
/// crowd out the message.
pub fn quote_line(text: &str) -> String {
    let is_time = |word: &&str| {
        word.matches([':', '-', '/']).count() >= 2
            && word.chars().all(|c| c.is_ascii_digit() || "-:/.,+TZ[]".contains(c))
    };
    let is_id = |word: &str| word.len() >= ID_DIGITS_MIN && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    let words = text.trim().lines().next().unwrap_or_default().split_whitespace().skip_while(is_time);
    let words: Vec<&str> = words.map(|word| if is_id(word) { "<id>" } else { word }).collect();
    if words.is_empty() { quote(text) } else { quote(&words.join(" ")) }
}

#[cfg(test)]
mod tests;
