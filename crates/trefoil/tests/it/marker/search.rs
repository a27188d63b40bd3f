//! Bytes that were collected from many places, and the search for a marker in them.

use crate::harness::zstd_frames;
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD};
use memchr::memmem;
use std::collections::BTreeMap;

/// Bytes on each side of a marker in an excerpt.
const CONTEXT_BYTES: usize = 50;

/// The contents of places. A place is named `route PATH`, `stream JOB`, `file PATH`, `rows SIGNAL` or `notification STATUS`.
#[derive(Default)]
pub struct Contents(Vec<(String, Vec<u8>)>);

impl Contents {
    /// Adds `bytes`, and all that is compressed in them with zstd.
    pub fn add(&mut self, place: &str, bytes: Vec<u8>) {
        self.0.extend(zstd_frames(&bytes).map(|frame| (place.to_owned(), frame)));
        self.0.push((place.to_owned(), bytes));
    }

    pub fn and(mut self, other: Self) -> Self {
        self.0.extend(other.0);
        self
    }

    /// The places that have `marker`, each with an excerpt.
    pub fn places_with(&self, marker: &str) -> BTreeMap<&str, String> {
        let spellings = spellings(marker);
        let mut places = BTreeMap::new();
        let finders: Vec<_> = spellings.iter().map(memmem::Finder::new).collect();
        for (place, bytes) in &self.0 {
            if let Some(start) = finders.iter().find_map(|finder| finder.find(bytes)) {
                let end = bytes.len().min(start + marker.len() + CONTEXT_BYTES);
                let excerpt = bytes[start.saturating_sub(CONTEXT_BYTES)..end].iter();
                let printable = |byte: &u8| if byte.is_ascii_graphic() { char::from(*byte) } else { ' ' };
                places.entry(place.as_str()).or_insert_with(|| excerpt.map(printable).collect());
            }
        }
        places
    }
}

/// The forms that `marker` can have inside a longer text. It consists of letters, which the escapes of URLs, JSON and HTML leave as
/// they are, however many layers there are.
fn spellings(marker: &str) -> Vec<String> {
    assert!(marker.bytes().all(|byte| byte.is_ascii_alphabetic()), "{marker} could be escaped");
    let mut spellings = vec![marker.to_owned(), base::hex::encode(marker.as_bytes())];
    // Base64 encodes groups of three bytes, and only the groups that lie wholly in the marker are known.
    for skipped in 0..3 {
        let rest = &marker.as_bytes()[skipped..];
        let groups = &rest[..rest.len() / 3 * 3];
        spellings.extend([STANDARD_NO_PAD.encode(groups), URL_SAFE_NO_PAD.encode(groups)]);
    }
    spellings.dedup();
    spellings
}

/// Whether `pattern` stands for `place`. A `*` in it stands for any text.
pub fn is_match(pattern: &str, place: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == place };
    place.strip_prefix(start).is_some_and(|end| (0..=end.len()).any(|at| is_match(rest, &end[at..])))
}

#[test]
fn a_marker_is_found_under_every_encoding() {
    let marker = "wantedmarker";
    let mut contents = Contents::default();
    for before in ["", "a", "ab"] {
        let text = format!("{before}\"user\": \"{marker}\"").repeat(20);
        let url = reqwest::Url::parse_with_params("http://host/", [("query", &text)]).unwrap();
        let compressed = zstd::encode_all(text.as_bytes(), 3).unwrap();
        for (encoding, bytes) in [
            ("base64", STANDARD_NO_PAD.encode(format!("{before}{marker}?")).into_bytes()),
            ("hex", base::hex::encode(text.as_bytes()).into_bytes()),
            ("JSON", serde_json::to_vec(&text).unwrap()),
            ("URL", url.to_string().into_bytes()),
            ("zstd", [b"head", &compressed[..], b"tail"].concat()),
        ] {
            contents.add(&format!("{encoding} after {before:?}"), bytes);
        }
    }
    assert_eq!(contents.places_with(marker).len(), 15);
    assert!(contents.places_with("anothermarker").is_empty());
}
