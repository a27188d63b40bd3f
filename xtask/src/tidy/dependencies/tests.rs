use super::*;
use crate::testing::{Folder, source};

#[test]
fn a_dependency_is_reported_unless_its_own_crate_uses_it() {
    let project =
        Folder::with_files(&[("crates/core/wal/Cargo.toml", "[dependencies]\ncrc-fast.workspace = true")]);
    let findings = |path, text| check(&project.0, &[source(path, text)]);
    let unused = ["crates/core/wal: nothing uses the dependency crc-fast; remove it"];
    assert_eq!(findings("crates/core/wal/src/lib.rs", "use crc_fast::Digest;"), [""; 0]);
    assert_eq!(findings("crates/core/wal/src/lib.rs", "use own_crc_fast::Digest;"), unused);
    assert_eq!(findings("crates/core/base/src/lib.rs", "use crc_fast::Digest;"), unused);
}
