use super::*;
use crate::testing::source;

/// The findings in a crate in which `a` imports `b` and `b` imports `c`, with one more file.
fn findings_with(path: &str, text: &str) -> Vec<String> {
    check(&[
        source("crates/core/wal/src/a.rs", "use crate::b::B;"),
        source("crates/core/wal/src/b/inner.rs", "use crate::{Error, b::B, c::C};"),
        source(path, text),
    ])
}

#[test]
fn a_cycle_is_reported_once_with_its_modules() {
    assert_eq!(
        findings_with("crates/core/wal/src/c.rs", "fn c() { crate::a::run() }"),
        ["crate wal: modules import each other: a -> b -> c -> a"]
    );
}

#[test]
fn comments_tests_and_other_crates_close_no_cycle() {
    for (path, text) in [
        ("crates/core/wal/src/c.rs", "/// See [`crate::a`]."),
        ("crates/core/wal/src/c.rs", "use other_crate::a;"),
        ("crates/core/wal/src/c/tests.rs", "use crate::a;"),
        ("crates/core/base/src/c.rs", "use crate::a;"),
    ] {
        assert_eq!(findings_with(path, text), [""; 0], "{path}: {text}");
    }
}
