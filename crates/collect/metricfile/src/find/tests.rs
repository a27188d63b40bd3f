use super::*;

#[test]
fn files_are_known_by_their_content() {
    let directory = tempfile::tempdir().unwrap();
    for (content, kind) in [
        (&b"# TYPE a counter\n"[..], SourceKind::Text),
        (b"{\"metric\":{}}", SourceKind::VictoriaJson),
        (b"\0\0\x01\x02", SourceKind::VictoriaNative),
    ] {
        let path = directory.path().join("a");
        std::fs::write(&path, content).unwrap();
        assert_eq!(find(&path).unwrap()[0].kind, kind);
    }
    let error = find(directory.path()).unwrap_err().to_string();
    assert!(error.contains("has neither blocks nor a log of Prometheus"), "{error}");
}
