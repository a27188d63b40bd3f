use super::*;

fn only(paths: &[&str]) -> Folders {
    Folders::Only(Arc::new(paths.iter().map(ToString::to_string).collect()))
}

#[test]
fn folders_are_compared_by_whole_segments() {
    let folders = only(&["shop/checkout", "bank"]);
    for (path, is_permitted, has_any_below) in [
        ("shop", false, true),
        ("sho", false, false),
        ("shop/check", false, false),
        ("shop/checkout", true, false),
        ("shop/checkout/cards/eu", true, false),
        ("shop/checkouts", false, false),
        ("bank/loans", true, false),
        ("other/bank", false, false),
    ] {
        assert_eq!(
            (folders.permits(path), folders.has_any_below(path)),
            (is_permitted, has_any_below),
            "{path}"
        );
        assert!(Folders::All.permits(path) && Folders::All.has_any_below(path), "{path}");
    }
    assert!(Folders::All.permits("") && !folders.permits(""));
}

#[test]
fn a_union_has_the_folders_of_both() {
    assert_eq!(only(&["b", "c"]).union(&only(&["a", "b"])).names(), ["a", "b", "c"]);
    assert_eq!(only(&["a"]).union(&Folders::All), Folders::All);
    assert_eq!(Folders::All.union(&only(&["a"])), Folders::All);
    assert!(Folders::All.names().is_empty());
}

#[test]
fn each_role_includes_those_before_it() {
    for pair in Role::ALL.windows(2) {
        assert!(pair[0] < pair[1]);
        assert!(pair[0].permissions().given().all(|permission| pair[1].permissions().permit(permission)));
    }
    for role in Role::ALL {
        assert_eq!(serde_json::json!(role), role.name());
    }
}
