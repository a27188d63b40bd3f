//! The files of the manual as the UI loads them: all pages in one JSON object, and each other file by its name.

use crate::gzip::gzip;
use bytes::Bytes;
use flate2::Compression;
use hashbrown::HashMap;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

/// The path below `docs` and the content of each file.
pub type ManualFiles = &'static [(&'static str, &'static [u8])];

/// Name of the JSON file that holds each page's Markdown, keyed by its path without the extension.
const PAGES: &str = "pages.json";

pub struct ManualFile {
    pub content: Bytes,
    pub compressed: Option<Bytes>,
    /// A weak ETag, because it covers both the plain and the compressed encoding.
    pub etag: String,
}

impl ManualFile {
    fn new(name: &str, content: Bytes) -> Self {
        let mut hasher = DefaultHasher::new();
        content.hash(&mut hasher);
        let is_text = matches!(name.rsplit('.').next(), Some("json" | "svg"));
        let compressed = is_text.then(|| gzip(&content, Compression::default()).ok()).flatten();
        Self {
            content,
            compressed: compressed.map(Bytes::from),
            etag: format!("W/\"{:x}\"", hasher.finish()),
        }
    }
}

/// The served files by name.
pub struct Manual(HashMap<&'static str, ManualFile>);

impl Manual {
    pub fn new(files: ManualFiles) -> Self {
        let mut pages = BTreeMap::new();
        let mut served = HashMap::new();
        for &(path, content) in files {
            if let Some(page) = path.strip_suffix(".md") {
                pages.insert(page, String::from_utf8_lossy(content));
            } else {
                let name = path.rsplit('/').next().unwrap_or(path);
                served.insert(name, ManualFile::new(name, Bytes::from_static(content)));
            }
        }
        served.insert(PAGES, ManualFile::new(PAGES, serde_json::to_vec(&pages).unwrap_or_default().into()));
        Self(served)
    }

    pub fn file(&self, name: &str) -> Option<&ManualFile> {
        self.0.get(name)
    }
}

/// The address of `section`, such as `guide/alert/slos#names`, in the UI of the server at `server_url`.
pub fn section_url(server_url: &str, section: &str) -> String {
    format!("{server_url}/ui/manual?page={section}")
}
