use super::*;

/// Files that the extension `file_storage` has written with bbolt 1.3, compressed: one with few keys, and one with several pages of them.
const STORAGES: [&[u8]; 2] =
    [include_bytes!("golden/file_storage.db.zst"), include_bytes!("golden/large_file_storage.db.zst")];

#[test]
fn positions_of_the_collector_are_taken_over() {
    for storage in STORAGES {
        let dir = tempfile::tempdir().unwrap();
        let storages = dir.path().join("storage");
        let logs = dir.path().join("logs");
        std::fs::create_dir(&storages).unwrap();
        std::fs::create_dir(&logs).unwrap();
        let content = zstd::decode_all(storage).unwrap();
        std::fs::write(storages.join("receiver_filelog_"), &content).unwrap();
        std::fs::write(storages.join("other"), "no database").unwrap();
        let mut imported = OldPositions::default();
        imported.add(&storages);
        assert!(imported.has_storage_of("filelog") && !imported.has_storage_of("filelog/other"));
        for (text, offset) in [
            ("first line of a\nsecond line\nthird\n", Some(16)),
            ("first line of b\n", Some(16)),
            ("first line of c\n", None),
            ("first", None),
        ] {
            let log = logs.join("x.log");
            std::fs::write(&log, text).unwrap();
            assert_eq!(imported.offset_by_head(&log), offset, "{text}");
        }
        // Damaged files are no positions, and nothing worse.
        for at in (0..content.len()).step_by(97) {
            let mut damaged = content.clone();
            damaged[at] ^= 0x41;
            bolt::pairs(&damaged);
            bolt::pairs(&damaged[..at]);
        }
    }
}

#[test]
fn a_page_that_names_itself_is_damage() {
    let mut file = zstd::decode_all(STORAGES[0]).unwrap();
    assert!(bolt::pairs(&file).is_some());
    // Each page becomes a leaf with two buckets: an empty one in its value, and one that begins at this page.
    for (number, page) in file.chunks_mut(4096).enumerate().skip(2) {
        page.fill(0);
        (page[8], page[10]) = (2, 2);
        (page[16], page[20], page[28]) = (1, 100, 32);
        (page[32], page[36], page[44], page[232]) = (1, 200, 16, number as u8);
    }
    assert_eq!(bolt::pairs(&file), None);
}

#[test]
fn positions_of_alloy_are_taken_over() {
    let dir = tempfile::tempdir().unwrap();
    let folder = dir.path().join("alloy/loki.source.file.logs");
    std::fs::create_dir_all(&folder).unwrap();
    let log = dir.path().join("a.log");
    std::fs::write(&log, "12345").unwrap();
    let entry = |labels: &str, offset: u64| {
        format!("  ? path: {}\n    labels: '{labels}'\n  : \"{offset}\"\n", log.display())
    };
    let cursor = "  ? path: cursor-journal\n    labels: ''\n  : s=abc\n";
    let text = format!("positions:\n{}{}{cursor}", entry("{job=\"a\"}", 4), entry("{job=\"b\"}", 3));
    std::fs::write(folder.join(ALLOY_FILE), text).unwrap();
    let mut imported = OldPositions::default();
    imported.add(&dir.path().join("alloy"));
    let offset = |labels: &str| {
        imported.of_file(&log, "loki.source.file.logs", &[labels.to_owned()]).map(|position| position.value)
    };
    assert_eq!(offset("{job=\"a\"}"), Some(4));
    assert_eq!(offset("{job=\"c\"}"), Some(3), "without an entry of its own, a target skips no line");
}

#[test]
fn files_of_alloy_may_be_empty_or_have_folded_labels() {
    assert!(parse_alloy("positions: {}\n").unwrap().is_empty());
    let text = "positions:\n  ? path: /a.log\n    labels: '{a=\"b\n      : c\n      ? d\"}'\n  : \"7\"\n";
    let found = parse_alloy(text).unwrap();
    assert_eq!(
        found.iter().map(|entry| (&*entry.path, &*entry.offset)).collect::<Vec<_>>(),
        [("/a.log", "7")]
    );
    assert!(parse_alloy("positions:\n  /a.log: \"7\"\n").is_err());
}

#[test]
fn a_file_of_promtail_with_only_a_comment_has_no_positions() {
    assert!(parse("# nothing yet\n").unwrap().is_empty());
}

#[test]
fn unreadable_positions_of_every_agent_are_reported() {
    let dir = tempfile::tempdir().unwrap();
    let path = |name: &str| dir.path().join(name);
    for name in [ALLOY_FILE, "receiver_filelog_", "other"] {
        std::fs::write(path(name), b"\xff").unwrap();
    }
    let failed = |place: &Path| Vec::from_iter(OldPositions::default().add_readable(place).into_keys());
    assert_eq!(failed(dir.path()), [path(ALLOY_FILE), path("receiver_filelog_")]);
    assert_eq!(failed(&path("other")), [path("other")]);
    assert!(failed(&path("missing")).is_empty());
}
