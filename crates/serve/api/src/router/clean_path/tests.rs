use super::*;

#[test]
fn paths_are_cleaned_as_by_go() {
    for (path, expected) in [
        ("/a/b", "/a/b"),
        ("/label//values", "/label/values"),
        ("//", "/"),
        ("/a/./b/../c/", "/a/c/"),
        ("/../..", "/"),
    ] {
        assert_eq!(clean(path), expected, "{path}");
    }
}
