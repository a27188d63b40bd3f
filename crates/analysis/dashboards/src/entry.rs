//! The parts of a dashboard, folder or saved view that lists show.

use crate::json::Json;

/// Annotation with the folder of a dashboard or of another folder, in Grafana's objects.
pub const FOLDER_ANNOTATION: &str = "grafana.app/folder";

/// Size limits for a summary, which stays in memory. The document itself keeps longer texts and additional tags.
const TITLE_BYTES_MAX: usize = 1024;
const WORD_BYTES_MAX: usize = 256;
const TAGS_MAX: usize = 100;

/// The memory overhead of one allocation.
const ALLOCATION_BYTES: usize = 16;

/// A document in a list.
#[derive(Clone, Debug, PartialEq)]
pub struct Entry {
    pub name: String,
    pub summary: Summary,
    /// Whether the document comes from a file that the operator provides.
    pub read_only: bool,
    /// Newest version; 0 for a file.
    pub version: u64,
    /// Size of the content.
    pub bytes: u64,
}

impl Entry {
    /// Builds the entry for a document. This parses all of `content`, so call it on a blocking thread.
    pub fn new(name: &str, version: u64, content: &[u8]) -> Self {
        let summary = Summary::of(Json::of(content));
        let bytes = content.len() as u64;
        Self { name: name.to_owned(), summary, read_only: version == 0, version, bytes }
    }

    /// The uid of the document, or its name if it has none.
    pub fn uid(&self) -> &str {
        if self.summary.uid.is_empty() { &self.name } else { &self.summary.uid }
    }

    /// Returns the uid if the document's name cannot be derived from it. The UI chooses the names of its dashboards independently
    /// of their uids.
    pub(crate) fn alias(&self) -> Option<&str> {
        (name_of(self.uid()) != self.name).then(|| self.uid())
    }

    pub(crate) fn memory_bytes(&self) -> u64 {
        let Summary { title, uid, tags, folder } = &self.summary;
        let texts = [&self.name, title, uid, folder].into_iter().chain(tags);
        let texts: usize = texts.map(|text| text.len() + ALLOCATION_BYTES).sum();
        (size_of::<Self>() + tags.capacity() * size_of::<String>() + texts) as u64
    }
}

/// Parts of a document that lists show.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Summary {
    pub title: String,
    /// Name in Grafana's API; empty if the document has none.
    pub uid: String,
    pub tags: Vec<String>,
    /// The uid of the parent folder; empty at the top level.
    pub folder: String,
}

impl Summary {
    /// The summary of a dashboard as Grafana exports it: alone, in an envelope, or as an object with metadata.
    pub fn of(document: Json<'_>) -> Self {
        let [title, uid, tags, folder, dashboard, spec, metadata] =
            document.pick(["title", "uid", "tags", "folder", "dashboard", "spec", "metadata"]);
        let inner = [dashboard, spec].into_iter().find(|inner| inner.is_object());
        let [inner_title, inner_uid, inner_tags, inner_folder] =
            inner.unwrap_or(Json::NULL).pick(["title", "uid", "tags", "folder"]);
        let [name, annotations] = inner.map_or(Json::NULL, |_| metadata).pick(["name", "annotations"]);
        Self {
            title: first_text(&[inner_title, title], TITLE_BYTES_MAX),
            uid: first_text(&[name, inner_uid, uid], WORD_BYTES_MAX),
            tags: Some(words(inner_tags)).filter(|tags| !tags.is_empty()).unwrap_or_else(|| words(tags)),
            folder: first_text(&[annotations.get(FOLDER_ANNOTATION), inner_folder, folder], WORD_BYTES_MAX),
        }
    }
}

/// Returns the first non-empty string in `values`, truncated to `bytes_max`.
fn first_text(values: &[Json<'_>], bytes_max: usize) -> String {
    let text = values.iter().map(|value| value.text()).find(|text| !text.is_empty()).unwrap_or_default();
    let end = (0..=bytes_max.min(text.len())).rfind(|end| text.is_char_boundary(*end));
    text[..end.unwrap_or(0)].to_owned()
}

fn words(array: Json<'_>) -> Vec<String> {
    let mut words = Vec::new();
    array.for_each_item(&mut |item| {
        if item.is_text() && words.len() < TAGS_MAX {
            words.push(first_text(&[item], WORD_BYTES_MAX));
        }
    });
    words
}

/// Returns the document name for a uid. Names cannot contain capital letters or underscores, so a number is added to keep such uids
/// distinct.
pub fn name_of(uid: &str) -> String {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    if uid.chars().all(is_plain) {
        return uid.to_owned();
    }
    let plain: String = uid.to_ascii_lowercase().chars().map(|c| if is_plain(c) { c } else { '-' }).collect();
    format!("{plain}-{:08x}", number_of(uid))
}

/// Returns a numeric id for a uid, which clients of Grafana's older API expect. It is the FNV-1a hash without the highest bit.
pub fn number_of(uid: &str) -> u32 {
    base::fnv32::fnv1a(uid.bytes()) & 0x7fff_ffff
}
