//! The problems of a run. All are collected, so that one failure lists every place that leaks.

use super::kinds::{Markers, use_of};
use super::protocols::PROTOCOL_WORDS;
use super::rows::Customer;
use super::search::{Contents, is_match};
use company::expand;
use std::collections::BTreeMap;
use tenant_state::StateKind;

/// The patterns of places in a section of `places.txt`.
pub fn places(section: &str) -> Vec<String> {
    let text = &super::table("places.txt");
    let lines = text.split_once(&format!("\n[{section}]\n")).unwrap().1.lines();
    let rows = lines.take_while(|line| !line.starts_with('['));
    rows.filter(|line| !line.is_empty() && !line.starts_with('#')).flat_map(expand).collect()
}

/// The patterns of the places in which `kind` has the id of the customer.
pub fn places_with_copies(kind: StateKind, markers: &Markers) -> Vec<String> {
    with_documents(kind, use_of(kind, markers, "").copied)
}

/// Adds the documents of `kind` to `places`, in the bucket and in the local copy, unless there is no place.
fn with_documents(kind: StateKind, places: &[&str]) -> Vec<String> {
    let folders = kind.folder().filter(|_| !places.is_empty()).into_iter();
    let documents = folders
        .flat_map(|name| [format!("file bucket/{name}/*"), format!("file data/bucket-copy/*/{name}/*")]);
    places.iter().map(|place| (*place).to_owned()).chain(documents).collect()
}

#[derive(Default)]
pub struct Report {
    /// Where the run is, such as "after a restart".
    pub stage: &'static str,
    problems: Vec<String>,
}

impl Report {
    pub fn add(&mut self, problem: &str) {
        self.problems.push(format!("{}: {problem}", self.stage));
    }

    /// Each of `patterns` must stand for a place that has `marker`.
    pub fn expect_at(&mut self, contents: &Contents, marker: &str, patterns: &[String]) {
        let found = contents.places_with(marker);
        let missing: Vec<_> =
            patterns.iter().filter(|pattern| !found.keys().any(|place| is_match(pattern, place))).collect();
        if !missing.is_empty() {
            self.add(&format!("{marker} is MISSING at {missing:?}"));
        }
    }

    /// No place may have `marker`, except those that `allowed` stands for.
    pub fn expect_only_at(&mut self, contents: &Contents, marker: &str, allowed: &[String]) {
        let mut by_excerpt = BTreeMap::<_, Vec<_>>::new();
        for (place, excerpt) in contents.places_with(marker) {
            if !allowed.iter().any(|pattern| is_match(pattern, place)) {
                by_excerpt.entry(excerpt).or_default().push(place);
            }
        }
        for (excerpt, places) in by_excerpt {
            self.add(&format!("{marker} LEAKS at {}\n        {excerpt}", places.join(", ")));
        }
    }

    /// The rows of `customer` must be in the responses that show rows.
    pub fn expect_rows(&mut self, contents: &Contents, customer: &Customer) {
        self.expect_at(contents, &customer.id, &places("routes with the id"));
        self.expect_at(contents, &customer.mailbox, &places("routes with the mailbox"));
    }

    /// The text that people have written into `kind` must be in its places.
    pub fn expect_written(&mut self, contents: &Contents, markers: &Markers, kind: StateKind) {
        let places = with_documents(kind, use_of(kind, markers, "").written);
        self.expect_at(contents, &markers.written_into(kind), &places);
    }

    /// Each kind must have its markers in its places.
    pub fn expect_all_kinds(&mut self, contents: &Contents, markers: &Markers) {
        for kind in StateKind::ALL {
            self.expect_written(contents, markers, *kind);
            self.expect_at(contents, &markers.customer.id, &places_with_copies(*kind, markers));
        }
    }

    /// The rows of each protocol must be among the stored ones.
    pub fn expect_all_protocols(&mut self, contents: &Contents) {
        for (word, place) in PROTOCOL_WORDS {
            self.expect_at(contents, word, &[place.to_owned()]);
        }
    }

    /// Fails if there is any problem so far.
    pub fn assert_clean(&self) {
        assert!(self.problems.is_empty(), "{} problems:\n{}", self.problems.len(), self.problems.join("\n"));
    }
}
