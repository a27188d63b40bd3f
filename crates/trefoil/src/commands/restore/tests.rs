use super::*;

#[test]
fn another_user_than_the_owner_of_the_storage_is_warned() {
    let directory = tempfile::tempdir().unwrap();
    let owner = directory.path().metadata().unwrap().uid();
    assert_eq!(owner_warning(directory.path(), owner), None);
    assert!(owner_warning(directory.path(), owner + 1).unwrap().contains("chown -R"));
}

#[test]
fn nothing_is_handed_over_in_a_directory_of_the_same_user() {
    let directory = tempfile::tempdir().unwrap();
    assert!(Handover::prepare(&directory.path().join("data/bucket")).is_none());
}

#[test]
#[ignore = "needs root"]
fn root_gives_what_it_has_restored_to_the_owner_and_follows_no_link() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    std::os::unix::fs::chown(directory.path(), Some(4321), Some(4321)).unwrap();
    std::fs::write(path("other"), "").unwrap();
    for tenant in ["data/bucket/first", "data/bucket/second"] {
        let handover = Handover::prepare(&path("data/bucket")).unwrap();
        let block = format!("{tenant}/block");
        std::fs::create_dir_all(path(tenant)).unwrap();
        std::fs::write(path(&block), "").unwrap();
        std::os::unix::fs::symlink(path("other"), path(tenant).join("link")).unwrap();
        handover.apply().unwrap();
        let owners = ["data", tenant, &block, "other"].map(|name| path(name).metadata().unwrap().uid());
        assert_eq!(owners, [4321, 4321, 4321, 0]);
    }
}
