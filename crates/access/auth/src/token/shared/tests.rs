use super::*;
use crate::token::tests::token;
use crate::token::{Permission, Restriction};

fn entry(token: &Token, files: &[&str], revoked: bool) -> SharedToken {
    SharedToken { token: token.clone(), files: files.iter().map(|disk| (*disk).into()).collect(), revoked }
}

fn file(token: Option<&Token>) -> BTreeMap<String, Token> {
    token.into_iter().map(|token| (token.sha256.clone(), token.clone())).collect()
}

/// The entries that result from `before` and the edits of `decide`, which pass through their stored form.
fn after(before: Option<SharedToken>, decide: impl Fn(&SharedEntries) -> Vec<Edit>) -> Vec<SharedToken> {
    let mut entries = SharedEntries::default();
    before.into_iter().for_each(|entry| entries.apply(Edit::Set(entry)));
    for edit in decide(&entries) {
        entries.apply(Edit::from_record(&edit.to_record()).unwrap());
    }
    assert!(decide(&entries).is_empty(), "the same change is not written again");
    entries.iter().cloned().collect()
}

#[test]
fn the_memory_estimate_follows_the_size_of_each_part() {
    let plain = token("a").1;
    let tenants =
        |count, width| Vec::from_iter((0..count).map(|at| Tenant::new(&format!("{at:0width$}")).unwrap()));
    let selectors = vec!["a".repeat(8000)];
    for token in [
        plain.clone(),
        Token { name: "a".repeat(200), ..plain.clone() },
        Token { tenants: tenants(500, 3_usize), ..plain.clone() },
        Token { tenants: tenants(500, 100), ..plain.clone() },
        Token { restriction: Restriction { selectors, hide: Vec::new() }, ..plain.clone() },
    ] {
        // The entry, the accepted token and the stored record each have the texts.
        let entry = entry(&token, &[], false);
        let copies_bytes = 3 * (entry.to_record().content.len() + token.tenants.len() * size_of::<Tenant>());
        let ratio = entry.memory_bytes() as f64 / copies_bytes as f64;
        assert!((0.9..3.0).contains(&ratio), "{ratio} for {copies_bytes} bytes");
    }
}

#[test]
fn counts_and_indexes_follow_the_edits() {
    let [a, ab] = ["a", "ab"].map(|name| token(name).1);
    let mut entries = SharedEntries::default();
    let [first, replaced, other] = [entry(&a, &[], false), entry(&a, &["x"], true), entry(&ab, &[], false)];
    [&first, &other, &replaced].into_iter().for_each(|entry| entries.apply(Edit::Set(entry.clone())));
    assert_eq!(
        (entries.count(), entries.memory_bytes()),
        (2, replaced.memory_bytes() + other.memory_bytes())
    );
    assert_eq!(Vec::from_iter(entries.named("a")), [&replaced]);
    assert_eq!(Vec::from_iter(entries.with_hash(&ab.sha256)), [&other]);
    let removal = Edit::Remove(first.key());
    assert_eq!(removal.sha256(), a.sha256);
    entries.apply(removal);
    assert_eq!((entries.count(), entries.memory_bytes()), (1, other.memory_bytes()));
    assert_eq!((entries.named("a").count(), entries.with_hash(&a.sha256).count()), (0, 0));
}

#[test]
fn the_document_follows_the_file_of_a_node_unless_the_api_has_decided() {
    let a = token("a").1;
    let changed = Token { permissions: [Permission::Write].into(), ..a.clone() };
    let active = |files: &[&str]| Some(entry(&a, files, false));
    let revoked = |files: &[&str]| Some(entry(&a, files, true));
    for (before, in_file, expected) in [
        (None, Some(&a), active(&["own"])),
        (active(&["own"]), Some(&a), active(&["own"])),
        (active(&["other"]), Some(&a), active(&["other", "own"])),
        (active(&["other"]), None, active(&["other"])),
        (active(&["other", "own"]), None, None),
        (active(&["own"]), Some(&changed), Some(entry(&changed, &["own"], false))),
        (active(&[]), Some(&changed), active(&[])),
        (revoked(&["own"]), Some(&changed), revoked(&["own"])),
        (revoked(&["other", "own"]), None, revoked(&["other"])),
        (revoked(&["own"]), None, None),
    ] {
        let found = after(before.clone(), |entries| entries.share_file(&file(in_file), &"own".into()));
        assert_eq!(found, Vec::from_iter(expected), "{before:?} {in_file:?}");
    }
}

#[test]
fn a_revoked_token_is_remembered_only_if_a_file_could_bring_it_back() {
    let a = token("a").1;
    for (before, in_file, expected) in [
        (Some(entry(&a, &[], false)), None, None),
        (Some(entry(&a, &[], false)), Some(&a), Some(entry(&a, &[], true))),
        (Some(entry(&a, &["other"], false)), None, Some(entry(&a, &["other"], true))),
        (None, Some(&a), Some(entry(&a, &[], true))),
    ] {
        let file = file(in_file);
        let expected = Vec::from_iter(expected);
        assert_eq!(after(before.clone(), |entries| entries.revoke("a", &file)), expected);
        assert_eq!(after(before.clone(), |entries| entries.revoke_tenant(&a.tenants[0], &file).0), expected);
        assert_eq!(after(before.clone(), |entries| entries.revoke("b", &file)), Vec::from_iter(before));
    }
}

#[test]
fn a_document_of_a_later_version_is_rejected() {
    let document =
        |version| serde_json::json!({"version": version, "tokens": [entry(&token("a").1, &[], false)]});
    assert_eq!(SharedEntries::decode(document(1).to_string().as_bytes()).unwrap().count(), 1);
    assert!(SharedEntries::decode(document(2).to_string().as_bytes()).is_err());
}
