use super::{Files, scan};
use std::fs;
use std::os::unix::fs::MetadataExt as _;

#[test]
fn a_replaced_file_with_the_same_size_and_time_is_read_again() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("a.json");
    let next = directory.path().join("next");
    let deploy = |title: &str| {
        fs::write(&next, format!(r#"{{"title":"{title}"}}"#)).unwrap();
        fs::File::options().write(true).open(&next).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
        fs::rename(&next, &path).unwrap();
        let file = fs::metadata(&path).unwrap();
        (file.ctime(), file.ctime_nsec())
    };
    let first_change = deploy("old");
    let before = scan(directory.path(), None);
    // The clock of a file system advances in ticks of a few milliseconds.
    while deploy("new") == first_change {
        std::thread::yield_now();
    }
    let after = scan(directory.path(), Some(&before));
    assert_eq!(after.entries.by_name.get("file-a").unwrap().summary.title, "new");
}

#[test]
fn a_dangling_link_is_not_listed() {
    let directory = tempfile::tempdir().unwrap();
    std::os::unix::fs::symlink("missing", directory.path().join("a.json")).unwrap();
    assert!(scan(directory.path(), None).entries.by_name.is_empty());
}

#[tokio::test]
async fn subdirectories_are_folders() {
    let directory = tempfile::tempdir().unwrap();
    let files = [
        ("a.json", "{}"),
        ("shop/a.json", "{}"),
        ("shop/databases/a.json", r#"{"title":"A"}"#),
        ("shop/own.json", r#"{"folder":"other"}"#),
        ("..data/a.json", "{}"),
    ];
    for (name, content) in files {
        let path = directory.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
    std::os::unix::fs::symlink("..", directory.path().join("shop/cycle")).unwrap();
    let entries = scan(directory.path(), None).entries;
    let folders: Vec<_> = entries.by_name.iter().map(|(name, one)| (&**name, &*one.summary.folder)).collect();
    let expected = [
        ("file-a", ""),
        ("file-shop:a", "shop"),
        ("file-shop:databases:a", "shop/databases"),
        ("file-shop:own", "other"),
    ];
    assert_eq!(folders, expected);

    let files = Files::new(directory.path().to_str().unwrap());
    let memory = base::ByteBudget::unbounded("test");
    let content = files.read("file-shop:databases:a", &memory).await.unwrap().unwrap();
    assert_eq!(content, r#"{"title":"A","folder":"shop/databases"}"#);
    assert_eq!(files.read("file-..data:a", &memory).await.unwrap(), None);
}
