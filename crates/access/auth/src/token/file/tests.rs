use super::*;
use crate::token::tests::token;
use std::os::unix::fs::PermissionsExt as _;

#[test]
fn the_first_token_creates_the_directory_and_a_file_that_the_server_can_read() {
    let dir = tempfile::tempdir().unwrap();
    let file = TokenFile::new(dir.path().join("data/access/tokens.json"));
    let token = token("a").1;
    assert!(file.read().unwrap().is_empty());
    file.add(token.clone()).unwrap();
    assert_eq!(file.read().unwrap(), [token]);
    assert_eq!(std::fs::metadata(file.path()).unwrap().permissions().mode() & 0o777, 0o644);
}

#[test]
fn a_change_locks_the_directory_of_the_file() {
    let dir = tempfile::tempdir().unwrap();
    let is_locked = || File::open(dir.path()).unwrap().try_lock().is_err();
    assert!(!is_locked());
    assert!(TokenFile::new(dir.path().join("tokens.json")).update(|_| Ok(is_locked())).unwrap());
}

#[test]
fn revoking_removes_only_the_named_tokens() {
    let dir = tempfile::tempdir().unwrap();
    let file = TokenFile::new(dir.path().join("tokens.json"));
    let tokens = ["a", "b"].map(|name| token(name).1);
    tokens.iter().for_each(|token| file.add(token.clone()).unwrap());
    assert_eq!(file.revoke(&["a".into(), "c".into()]).unwrap(), ["c"]);
    assert_eq!(file.read().unwrap(), tokens[1..]);
    file.revoke(&["b".into()]).unwrap();
    assert!(file.read().unwrap().is_empty());
}

#[test]
fn a_file_that_cannot_be_used_is_reported_and_left_unchanged() {
    let dir = tempfile::tempdir().unwrap();
    assert!(TokenFile::new(dir.path().to_owned()).read().is_err());
    let file = TokenFile::new(dir.path().join("tokens.json"));
    for text in ["{", r#"{"version": 0, "tokens": []}"#, r#"{"version": 4, "tokens": []}"#] {
        std::fs::write(file.path(), text).unwrap();
        assert!(file.add(token("a").1).unwrap_err().message().contains("tokens.json"), "{text}");
        assert_eq!(file.text().unwrap(), text);
    }
}
