//! Removes quoted log data and deleted values from the texts of an alert. The ruler and the Alertmanager
//! share these rules.

use crate::{Erasures, Reading};
use model::Labels;

/// Placeholder for a deleted value.
pub const DELETED: &str = "[deleted]";

/// Placeholder for quoted data in a stored text.
pub const NOT_STORED: &str = "[not stored]";

/// Annotation with the title of a new error. Other annotations may repeat it.
pub const ERROR_TITLE: &str = "error_title";

const ALERT_NAME: &str = "alertname";

/// Whether the annotation `name` of the alert with `labels` quotes log data. `evidence_url` does so in its query string.
pub fn is_quote(labels: &Labels, name: &str) -> bool {
    matches!(name, "evidence" | "evidence_url" | ERROR_TITLE)
        || (name == "description" && labels.get(ALERT_NAME) == Some("RuleBlind"))
}

/// Returns `annotations` without those that quote rows. In the remaining ones, `placeholder` replaces the
/// title of the error.
pub fn without_quotes(labels: &Labels, annotations: &Labels, placeholder: &str) -> Labels {
    let title = annotations.get(ERROR_TITLE).filter(|title| !title.is_empty());
    let kept = annotations.iter().filter(|(name, _)| !is_quote(labels, name));
    map_values(kept, |_, text| {
        title.map_or_else(|| text.to_owned(), |title| text.replace(title, placeholder))
    })
}

fn map_values<'a>(
    pairs: impl Iterator<Item = (&'a str, &'a str)>,
    change: impl Fn(&str, &str) -> String,
) -> Labels {
    let pairs: Vec<_> = pairs.map(|(name, value)| (name, change(name, value))).collect();
    Labels::from_pairs(pairs.iter().map(|(name, value)| (*name, value.as_str())))
}

/// Removes deleted values from the texts of one alert.
pub struct AlertEraser {
    erasures: Erasures,
    labels: Labels,
    /// The labels with deleted values.
    deleted: Labels,
}

impl AlertEraser {
    /// Creates an eraser for the alert with `labels`, whose `reading` has missed `erasures`. Returns `None` if `erasures` is empty.
    pub fn new(erasures: Erasures, labels: &Labels, reading: &Reading) -> Option<Self> {
        if erasures.is_empty() {
            return None;
        }
        let names = erasures.deleted_labels(labels);
        let is_plain =
            |name: &str| name == ALERT_NAME || reading.plain_labels.iter().any(|plain| plain == name);
        let is_deleted =
            |(name, value): &(&str, &str)| names.contains(name) && !is_plain(name) && !value.is_empty();
        let deleted = Labels::from_pairs(labels.iter().filter(is_deleted));
        Some(Self { erasures, labels: labels.clone(), deleted })
    }

    /// Returns the labels whose values were deleted, with their original values.
    pub fn deleted_labels(&self) -> &Labels {
        &self.deleted
    }

    /// All labels, with [`DELETED`] for deleted values.
    pub fn labels(&self) -> Labels {
        let shown = |(name, value)| (name, if self.deleted.get(name).is_some() { DELETED } else { value });
        Labels::from_pairs(self.labels.iter().map(shown))
    }

    /// Returns `annotations` without deleted values. Any delete request removes all quotes, because a quote lacks the labels of
    /// its row, and may be only a part of a line. The annotations with the `plain` names come from the rule, and stay.
    pub fn annotations(&self, annotations: &Labels, plain: &[String]) -> Labels {
        map_values(without_quotes(&self.labels, annotations, DELETED).iter(), |name, text| {
            if plain.iter().any(|one| one == name) { text.to_owned() } else { self.text(text) }
        })
    }

    /// Returns `text` with [`DELETED`] in place of deleted label values. If the text still has deleted data
    /// in another form, such as URL-encoded, the whole text is replaced.
    pub fn text(&self, text: &str) -> String {
        let replaced = self.replace_values(text);
        let has_value = |part: &str| {
            let forms = [part.to_lowercase(), url_decoded(part).to_lowercase()];
            self.deleted.iter().any(|(_, value)| {
                forms.iter().any(|form| word_starts(form, &value.to_lowercase()).next().is_some())
            })
        };
        let is_covered = replaced.split(DELETED).any(has_value)
            || self.erasures.covers_text(&self.labels, &replaced)
            || self.erasures.covers_text(&self.labels, &url_decoded(&replaced));
        if is_covered && !text.is_empty() { DELETED.to_owned() } else { replaced }
    }

    /// Returns `url` without its query string if that contains deleted data, or an empty string if the rest of the URL does too. No
    /// placeholder is used, because receivers reject a link that is not a URL.
    pub fn url(&self, url: &str) -> String {
        let page = url.split_once('?').map_or(url, |(page, _)| page);
        [url, page].into_iter().find(|link| self.text(link) == *link).unwrap_or_default().to_owned()
    }

    fn replace_values(&self, text: &str) -> String {
        let mut values: Vec<&str> = self.deleted.iter().map(|(_, value)| value).collect();
        // Longer values are replaced first, because a short value may be a word of a longer one.
        values.sort_by_key(|value| std::cmp::Reverse(value.len()));
        let mut parts = vec![text];
        for value in values {
            parts = parts.into_iter().flat_map(|part| split_at_word(part, value)).collect();
        }
        parts.join(DELETED)
    }
}

/// The parts of `text` between the occurrences of `word`.
fn split_at_word<'a>(text: &'a str, word: &str) -> Vec<&'a str> {
    let mut parts = Vec::new();
    let mut part_start = 0;
    for start in word_starts(text, word) {
        parts.push(text.get(part_start..start).unwrap_or_default());
        part_start = start + word.len();
    }
    parts.push(text.get(part_start..).unwrap_or_default());
    parts
}

/// Returns the byte offsets at which `word` occurs in `text` as a whole word, and not as part of a longer
/// word, number or address such as `10.0.0.7`.
pub fn word_starts<'a>(text: &'a str, word: &'a str) -> impl Iterator<Item = usize> + 'a {
    let is_digit = |character: char| character.is_ascii_digit();
    let is_whole = move |start: &usize| {
        let before = text.split_at(*start).0;
        let after = text.split_at(start + word.len()).1;
        // A dot between digits continues a number: `0.7` is not a whole word in `10.0.0.7`.
        let goes_back = word.starts_with(is_digit)
            && before.strip_suffix('.').is_some_and(|rest| rest.ends_with(is_digit));
        let goes_on = word.ends_with(is_digit)
            && after.strip_prefix('.').is_some_and(|rest| rest.starts_with(is_digit));
        !(before.ends_with(char::is_alphanumeric)
            || after.starts_with(char::is_alphanumeric)
            || goes_back
            || goes_on)
    };
    text.match_indices(word).map(|(start, _)| start).filter(is_whole)
}

/// Decodes the percent escapes and `+` of a URL query in `text`. A percent sign that begins no escape stays.
fn url_decoded(text: &str) -> String {
    let text = text.replace('+', " ");
    let mut parts = text.split('%');
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        let escape =
            part.split_at_checked(2).and_then(|(hex, rest)| Some((u8::from_str_radix(hex, 16).ok()?, rest)));
        let (byte, rest) = escape.unwrap_or((b'%', part));
        bytes.push(byte);
        bytes.extend(rest.as_bytes());
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(test)]
mod tests;
