use super::*;
use crate::testing::source;

#[test]
fn each_broken_rule_is_reported() {
    for (path, text, advice) in [
        ("crates/serve/api/src/utils.rs", "//! A.", "name the module after its content"),
        ("crates/serve/api/tests/common/server.rs", "", "name the module after its content"),
        ("crates/serve/api/src/push.rs", "fn a() {}", "add module docs"),
        ("crates/core/wal/src/a.rs", "//! A.\nconst A: Signal = Signal::Span;", "uses Signal::Span"),
        ("crates/core/wal/src/a.rs", "//! A.\npub struct LinesWriter;", "type LinesWriter is named after"),
    ] {
        let findings = check(&[source(path, text)]);
        assert!(matches!(&findings[..], [finding] if finding.contains(advice)), "{path}: {findings:?}");
    }
}

#[test]
fn tests_and_other_crates_may_name_signals() {
    let sources = [
        source("crates/serve/api/src/a.rs", "//! A.\nstruct Line;\nconst A: Signal = Signal::Span;"),
        source("crates/core/wal/src/a/tests.rs", "const A: Signal = Signal::Span;"),
        source("crates/core/wal/src/a.rs", "//! A.\nstruct LinearBackoff;"),
    ];
    assert_eq!(check(&sources), [""; 0]);
}
