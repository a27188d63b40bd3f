use super::*;
use crate::testing::{Folder, source};

#[test]
fn a_magic_number_needs_a_page_that_exists() {
    let project = Folder::with_files(&[("docs/internals/format/wal.md", "")]);
    let findings = |docs: &str| {
        let text = format!("//! {docs}\nconst MAGIC: u32 = 7;");
        check(&project.0, &[source("crates/core/wal/src/a.rs", &text)])
    };
    assert_eq!(findings("See `docs/internals/format/wal.md`."), [""; 0]);
    assert_eq!(
        findings("See `docs/internals/format/log.md`."),
        ["crates/core/wal/src/a.rs: refers to docs/internals/format/log.md, which does not exist"]
    );
    assert_eq!(
        findings("Records."),
        ["crates/core/wal/src/a.rs: declares a magic number, but refers to no page in docs/internals/format"]
    );
}
