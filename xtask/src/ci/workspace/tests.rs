use super::*;
use crate::testing::Folder;
use std::time::{Duration, SystemTime};

#[test]
#[ignore = "needs git"]
fn the_copy_follows_any_clone_and_keeps_the_times_of_equal_files() {
    let cache = Folder::empty();
    let first = Folder::repository();
    let second = Folder::repository();
    for (clone, version) in [(&first, "1"), (&second, "2")] {
        clone.write(".gitignore", "/target");
        clone.write("target/of-the-checkout", "");
        clone.commit("equal", 0);
        clone.write("changed", version);
    }
    first.commit("removed/file", 1);
    std::os::unix::fs::symlink("target", second.0.join("link")).unwrap();
    second.commit("deleted", 1);
    fs::remove_file(second.0.join("deleted")).unwrap();

    let copy = Workspace::update(&cache.0, &first.0).unwrap().folder;
    let revision = git::output(&copy, &["rev-parse", "HEAD"]);
    let long_ago = SystemTime::UNIX_EPOCH + Duration::from_hours(24);
    for file in ["equal", "changed"] {
        File::open(copy.join(file)).unwrap().set_modified(long_ago).unwrap();
    }
    cache.write("workspace/target/built", "");
    cache.write("workspace/left-by-a-test", "");

    let workspace = Workspace::update(&cache.0, &second.0).unwrap();
    let is_rewritten = |file: &str| copy.join(file).metadata().unwrap().modified().unwrap() != long_ago;
    assert_eq!(["equal", "changed"].map(is_rewritten), [false, true]);
    assert_eq!(fs::read_to_string(copy.join("changed")).unwrap(), "2");
    assert_eq!(git::files(&copy).unwrap(), [".gitignore", "changed", "equal", "link"]);
    assert!(copy.join("target/built").exists() && !copy.join("target/of-the-checkout").exists());
    assert_eq!(git::output(&copy, &["rev-parse", "HEAD"]), revision);

    assert!(Workspace::update(&cache.0, &first.0).err().unwrap().starts_with("another run uses"));
    drop(workspace);
}
