use super::*;
use crate::testing::Folder;

fn clone_of(origin: &Folder) -> Folder {
    let clone = Folder::empty();
    clone.git(&["clone", "--quiet", origin.0.to_str().unwrap(), "."]);
    clone
}

/// The base of a run that begins, and does not pass.
fn base(cache: &Folder, checkout: &Folder) -> String {
    let checked = CheckedCommits::new(&cache.0, &checkout.0);
    let base = checked.base(None).unwrap();
    checked.add_base(&base).unwrap();
    base.commit
}

#[test]
#[ignore = "needs git"]
fn local_work_is_compared_with_what_has_landed_also_in_a_clone_of_it() {
    let cache = Folder::empty();
    let origin = Folder::repository();
    origin.commit("old", 0);
    let landed = origin.commit("landed", 10);
    let work = clone_of(&origin);
    work.commit("first", 11);
    let second = work.commit("second", 12);
    assert_eq!(base(&cache, &work), landed);
    assert_eq!(base(&cache, &clone_of(&work)), landed);

    work.git(&["remote", "remove", "origin"]);
    assert_eq!(base(&Folder::empty(), &work), landed);

    CheckedCommits::new(&cache.0, &work.0).add_passed(&second).unwrap();
    work.commit("third", 13);
    assert_eq!(base(&cache, &work), second);
}

#[test]
#[ignore = "needs git"]
fn a_new_clone_does_not_trust_its_own_commit() {
    let cache = Folder::empty();
    let origin = Folder::repository();
    let only = origin.commit("only", 0);
    assert!(CheckedCommits::new(&cache.0, &origin.0).base(None).err().unwrap().ends_with("pass --all"));
    let commits = [("old", 5), ("recent", 9), ("last", 10)].map(|(file, hour)| origin.commit(file, hour));
    let clone = clone_of(&origin);
    assert_eq!(base(&cache, &clone), commits[0]);

    let checked = CheckedCommits::new(&cache.0, &clone.0);
    assert_eq!(checked.base(Some("HEAD~3")).unwrap().commit, only);
    assert!(checked.base(Some("missing")).is_err());
    assert_eq!(checked.unchanged_head().as_ref(), commits.last());
    clone.write("untracked", "");
    assert_eq!(checked.unchanged_head(), None);
    assert_eq!(base(&cache, &clone), commits[2]);
    fs::remove_file(clone.0.join("untracked")).unwrap();
    assert_eq!(base(&cache, &clone), commits[0]);
}
