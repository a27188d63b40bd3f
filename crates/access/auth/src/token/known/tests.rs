use super::*;
use crate::token::Permission;
use crate::token::shared::SharedToken;
use crate::token::tests::{request, token};

fn set(token: &Token, files: &[&str], revoked: bool) -> Edit {
    let files = files.iter().map(|disk| (*disk).into()).collect();
    Edit::Set(SharedToken { token: token.clone(), files, revoked })
}

fn file(tokens: &[&Token]) -> BTreeMap<String, Token> {
    tokens.iter().map(|token| (token.sha256.clone(), (*token).clone())).collect()
}

#[test]
fn each_valid_token_is_listed_once_with_its_source() {
    let [api, local, revoked, shared] = ["api", "local", "revoked", "shared"].map(|name| token(name).1);
    let mut known = KnownTokens::default();
    known.set_file(file(&[&local, &revoked, &shared]));
    known.edit_shared(vec![set(&api, &[], false), set(&revoked, &["a"], true), set(&shared, &["a"], false)]);
    let listed =
        Vec::from_iter(known.list().into_iter().map(|listed| (listed.token.name, listed.is_in_file)));
    assert_eq!(listed, [("api".into(), false), ("local".into(), true), ("shared".into(), true)]);
    for token in [api, local, revoked, shared] {
        let is_valid = token.name != "revoked";
        assert_eq!(
            (known.has_name(&token.name), known.accepted(&token.sha256).is_some()),
            (is_valid, is_valid)
        );
    }
}

#[test]
fn the_tenancy_follows_every_change_of_the_accepted_tokens() {
    let [shop, till] =
        ["shop", "till"].map(|id| Token::create(request(id, &[id], &[Permission::Push]), 0).unwrap().1);
    let mut known = KnownTokens::default();
    let tenancy = Tenancy::default();
    known.set_file(file(&[&shop, &till]));
    known.set_tenancy(tenancy.clone());
    assert!(tenancy.has_several());
    known.set_file(file(&[&shop]));
    assert!(!tenancy.has_several());
    known.edit_shared(vec![set(&till, &[], false)]);
    assert!(tenancy.has_several());
    known.set_shared(SharedEntries::default());
    assert!(!tenancy.has_several());
}
