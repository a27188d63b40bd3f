use super::*;

#[test]
fn numbers_tell_the_order_of_rotated_files() {
    for (name, number) in [
        ("app.log.3.gz", Some(3)),
        ("app.log.12", Some(12)),
        ("app.log.20261220", None),
        ("app-3.log", None),
        ("app.log.old", None),
    ] {
        assert_eq!(number_of(Path::new(name)), number, "{name}");
    }
}

#[test]
fn rotated_files_are_known_by_their_names() {
    for other in [
        "app.log.1",
        "app.log.12.gz",
        "app.log-20261220",
        "app.log-20261220-1766188800.zst",
        "app-2026-12-20.log",
        "app.1.log",
        "app.log.old",
        "app-2026-12-20T10.log.gz",
    ] {
        assert!(is_rotated_name("app.log", other), "{other}");
    }
    for other in
        ["app.log", "app-error.log", "app.log.bak1", "apple.log", "app2.log", "other.log.1", "app.txt"]
    {
        assert!(!is_rotated_name("app.log", other), "{other}");
    }
    assert!(is_rotated_name("syslog", "syslog.1") && !is_rotated_name("syslog", "syslog2"));
}

#[test]
fn names_that_other_logs_can_have_need_evidence() {
    let scheme = |other: &str| doubtful_scheme(Path::new("/l/app.log"), &Path::new("/l").join(other));
    for other in ["app.log.1", "app.log.12.gz", "app.log-20261220", "app-2026-12-20.log", "app.log.old"] {
        assert_eq!(scheme(other), None, "{other}");
    }
    for other in ["app-1.log", "app_8080.log", "app_192.168.100.200.log", "app.log.10.0.0.1", "old/app.log.1"]
    {
        assert!(scheme(other).is_some(), "{other}");
    }
    assert_eq!(scheme("app.1.log"), scheme("app.12.log.gz"));
    assert_ne!(scheme("app.1.log"), scheme("app-1.log"));
}
