//! The person and the level in the title of a calendar's event.

use std::collections::{BTreeSet, HashMap};

/// Maximum number of words of a name within a longer title.
const NAME_WORDS_MAX: usize = 6;

/// Splits off the level of Grafana OnCall, as in `[L1] anna`. A title without one has level 0.
pub fn split_level(title: &str) -> (u16, &str) {
    let marked = title.trim_start().strip_prefix("[L").and_then(|rest| rest.split_once(']'));
    marked.and_then(|(level, rest)| Some((level.parse().ok()?, rest))).unwrap_or((0, title))
}

/// Names of receivers by their form without case and punctuation.
pub struct People<'a>(HashMap<String, Vec<&'a str>>);

fn normalize(text: &str) -> String {
    let parts = text.split(|c: char| !c.is_alphanumeric()).filter(|part| !part.is_empty());
    parts.collect::<Vec<_>>().join(" ").to_lowercase()
}

impl<'a> People<'a> {
    pub fn new(names: impl Iterator<Item = &'a str>) -> Self {
        let mut people = HashMap::<_, Vec<_>>::new();
        names.for_each(|name| people.entry(normalize(name)).or_default().push(name));
        Self(people)
    }

    /// The people whose whole name is in `title`. Neither `anna-maria` nor `anna.lee@example.org` names
    /// `anna`.
    ///
    /// The whole title is tried first. Otherwise its words are scanned from the left: at each position the
    /// longest run of words that is a name wins, or else the part of an email address before the `@`.
    pub fn named_in(&self, title: &str) -> Vec<&'a str> {
        if let Some(names) = self.called(title.trim()) {
            return names;
        }
        let words = title.split(|c: char| !c.is_alphanumeric() && !"-._+@'’".contains(c));
        let words = words.map(|word| word.trim_matches(|c: char| !c.is_alphanumeric()));
        let words: Vec<&str> = words
            .map(|word| word.trim_end_matches("'s").trim_end_matches("’s"))
            .filter(|word| !word.is_empty())
            .collect();
        let mut named = BTreeSet::new();
        let mut rest = &words[..];
        while let Some(word) = rest.first() {
            let mut counts = (1..=rest.len().min(NAME_WORDS_MAX)).rev();
            let longest = counts.find_map(|count| Some((count, self.called(&rest[..count].join(" "))?)));
            let by_address = || Some((1, self.called(word.split_once('@')?.0)?));
            let (count, names) = longest.or_else(by_address).unwrap_or((1, Vec::new()));
            named.extend(names);
            rest = &rest[count..];
        }
        named.into_iter().collect()
    }

    /// The receivers called `text`: the exact match if there is one, or else all that differ only in case and
    /// punctuation.
    fn called(&self, text: &str) -> Option<Vec<&'a str>> {
        let similar = self.0.get(&normalize(text))?;
        Some(similar.iter().find(|name| **name == text).map_or_else(|| similar.clone(), |name| vec![*name]))
    }
}

#[cfg(test)]
mod tests;
