//! Word filters: what it costs to build them, and how many pages they let a search open in vain.

use memchr::memmem;
use model::filter::Needle;
use model::{LineFilter, Predicate, Projection, RowColumns, TimeRange};
use page::{ScanRequest, SealedPage};
use std::collections::BTreeSet;
use std::time::Instant;

/// Pages with their lines, and needles taken from these.
pub struct FilteredPages {
    pages: Vec<(Vec<u8>, SealedPage)>,
    words: BTreeSet<Vec<u8>>,
    phrases: BTreeSet<Vec<u8>>,
}

/// Most words, and most phrases, that each page is searched for.
const NEEDLES_MAX: usize = 400;
/// Lines of each page from which needles are taken.
const NEEDLE_LINES: usize = 2000;

impl FilteredPages {
    pub fn new() -> Self {
        Self { pages: Vec::new(), words: BTreeSet::new(), phrases: BTreeSet::new() }
    }

    /// Adds a page. Takes from its lines words of five letters or more, but no hexadecimal ids, and phrases
    /// of three words.
    pub fn add(&mut self, rows: &RowColumns, sealed: SealedPage) {
        for row in rows.rows().take(NEEDLE_LINES) {
            let words: Vec<&[u8]> = row.body.split(|byte| *byte == b' ').collect();
            let is_needle = |word: &&[u8]| word.len() >= 5 && !word.iter().all(u8::is_ascii_hexdigit);
            let letters = row.body.split(|byte| !byte.is_ascii_alphabetic());
            self.words.extend(letters.filter(is_needle).map(<[u8]>::to_vec));
            let is_phrase = |words: &&[&[u8]]| {
                words
                    .iter()
                    .all(|word| word.iter().all(|byte| byte.is_ascii_alphabetic() || b".:,".contains(byte)))
            };
            let phrases = words.windows(3).filter(is_phrase).map(|words| words.join(&b' '));
            self.phrases.extend(phrases.filter(|phrase| phrase.len() >= 12));
        }
        self.pages.push((rows.bodies.to_vec(), sealed));
    }

    /// Prints the time to collect the grams of all lines.
    pub fn print_build_time(&self) {
        let before = crate::cpu_seconds(Instant::now());
        let mut bytes = 0;
        let mut gram_count = 0;
        for (text, _) in &self.pages {
            let mut grams = page::filter::word::WordGrams::default();
            grams.add(text);
            gram_count += grams.keys().map_or(0, <[u64]>::len);
            bytes += text.len();
        }
        let seconds = crate::cpu_seconds(Instant::now()) - before;
        println!("{gram_count} grams: {:.2} CPU s/GB of text", seconds / (bytes as f64 / 1e9));
    }

    /// Prints the share of opened pages among those without the needle.
    pub fn print_false_positives(&self) -> Result<(), base::Error> {
        for (name, needles) in [("words", &self.words), ("phrases", &self.phrases)] {
            let mut pages_without = 0u64;
            let mut opened = 0u64;
            let mut pages_with = 0u64;
            let step = needles.len().div_ceil(NEEDLES_MAX).max(1);
            for needle in needles.iter().step_by(step) {
                let finder = memmem::Finder::new(needle);
                let filter = LineFilter { negated: false, any: vec![Needle::text(needle)] };
                let request = ScanRequest::new(TimeRange::ALL, &[Predicate::Line(filter)], Projection::ALL);
                for (text, sealed) in &self.pages {
                    let is_opened = sealed.page.may_match(&sealed.search, &request)?;
                    if finder.find(text).is_some() {
                        pages_with += 1;
                        assert!(is_opened, "a page with {:?} was skipped", String::from_utf8_lossy(needle));
                    } else {
                        pages_without += 1;
                        opened += u64::from(is_opened);
                    }
                }
            }
            let share = 100.0 * opened as f64 / pages_without.max(1) as f64;
            println!(
                "{name}: {} needles, {pages_with} pages with one, {pages_without} without, of which {share:.2} % opened",
                needles.len().div_ceil(step)
            );
        }
        Ok(())
    }
}
