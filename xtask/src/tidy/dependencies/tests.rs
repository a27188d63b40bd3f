use super::*;
use crate::tidy::testing::{Project, source};

#[test]
fn a_dependency_is_reported_unless_its_own_crate_uses_it() {
    let project =
        Project::new(&[("crates/core/wal/Cargo.toml", "[dependencies]\ncrc-fast.workspace = true")]);
    let findings = |path, text| check(&project.root, &[source(path, text)]);
    let unused = ["crates/core/wal: nothing uses the dependency crc-fast; remove it"];
    assert_eq!(findings("crates/core/wal/src/lib.rs", "use crc_fast::Digest;"), [""; 0]);
    assert_eq!(findings("crates/core/wal/src/lib.rs", "use own_crc_fast::Digest;"), unused);
    assert_eq!(findings("crates/core/base/src/lib.rs", "use crc_fast::Digest;"), unused);
}
