use super::*;

fn whole(offset: u64) -> Position {
    Position { offset, is_filtered: false }
}

#[test]
fn positions_are_kept_for_each_server() {
    let directory = tempfile::tempdir().unwrap();
    let path = Some(directory.path().join("new/import.json"));
    let block = Source { path: "/a".into(), kind: SourceKind::Block, bytes: 5 };
    let log = Source { path: "/wal".into(), kind: SourceKind::Log { from_ms: 0 }, bytes: 5 };
    let mut positions = Positions::at(path.clone(), "server", "", false);
    positions.set(&block, whole(7));
    positions.set(&log, whole(7));
    positions.freeze();
    positions.set(&block, whole(8));
    positions.save();
    let positions = Positions::at(path.clone(), "server", "", false);
    assert_eq!((positions.get(&block), positions.get(&log)), (whole(7), whole(0)));
    assert_eq!(positions.get(&Source { bytes: 6, ..block.clone() }), whole(0));
    assert_eq!(Positions::at(path.clone(), "other", "", false).get(&block), whole(0));
    assert_eq!(Positions::at(path, "server", "", true).get(&block), whole(0));
}

#[test]
fn a_filtered_source_is_read_again_under_another_filter() {
    let directory = tempfile::tempdir().unwrap();
    let open =
        |filter: &str| Positions::at(Some(directory.path().join("import.json")), "server", filter, false);
    let [old, new] =
        ["/old", "/new"].map(|path| Source { path: path.into(), kind: SourceKind::Block, bytes: 5 });
    let filtered = Position { offset: 7, is_filtered: true };
    let mut positions = open("15d");
    positions.set(&old, filtered);
    positions.set(&new, whole(7));
    positions.save();
    assert_eq!(open("15d").get(&old), filtered);
    assert_eq!((open("1y").get(&old), open("1y").get(&new)), (whole(0), whole(7)));
}

#[test]
fn a_rewritten_file_of_the_same_size_is_read_again() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let source = Source { path: file.path().to_owned(), kind: SourceKind::Text, bytes: 0 };
    let mut positions = Positions::at(None, "server", "", false);
    positions.set(&source, whole(1));
    assert_eq!(positions.get(&source), whole(1));
    file.as_file().set_modified(UNIX_EPOCH).unwrap();
    assert_eq!(positions.get(&source), whole(0));
}
