use super::*;

#[test]
fn another_user_than_the_owner_of_the_storage_is_warned() {
    let directory = tempfile::tempdir().unwrap();
    let owner = directory.path().metadata().unwrap().uid();
    assert_eq!(owner_warning(directory.path(), owner), None);
    assert!(owner_warning(directory.path(), owner + 1).unwrap().contains("chown -R"));
}
