use super::provider::{Provider, new_key};
use super::*;
use crate::providers::oidc::Claims;
use auth::token::Permission;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use futures_util::future::join_all;
use jsonwebtoken::{EncodingKey, Header};

const NOW: i64 = START_NS / SECOND_NS;

#[tokio::test]
async fn a_sign_in_may_pass_three_nodes_and_returns_only_to_this_site() {
    let (provider, cluster) = Provider::start().await;
    let [first, second, third] = [(); 3].map(|()| cluster.node());
    let home = "https://trefoil.example.org/ui/";
    for (asked, expected) in [
        ("/ui/logs?q={a}#x", "/ui/logs?q={a}#x"),
        ("/\\other.example.org", "/%5Cother.example.org"),
        ("//other.example.org", home),
        ("/\t/other.example.org", home),
        ("https://other.example.org", home),
        (&"/a".repeat(2000), home),
    ] {
        let (session, to) =
            provider.follow(&second, first.start_oidc(asked).await.unwrap(), "1").await.unwrap();
        assert_eq!((&*to, role(&third, &session).await), (expected, EDITOR));
    }
    let (_, stored) = cluster.stored().await;
    assert!(
        stored.contains("shop-editor") && !stored.contains("refresh-") && !stored.contains("trefoil_session"),
        "{stored}"
    );
}

#[tokio::test]
async fn a_callback_counts_once_and_only_in_the_browser_that_began_it() {
    let (provider, cluster) = Provider::start().await;
    let node = cluster.node();
    let own = node.start_oidc("/").await.unwrap();
    let other = node.start_oidc("/").await.unwrap();
    let callback = provider.authorize(&own, "1");
    for cookie in ["", &other.cookie, &own.cookie[4..]] {
        assert_fails(node.finish_oidc(&callback, cookie, None, CLIENT).await, "another browser");
    }
    let foreign_code = [provider.authorize(&other, "2").remove(0), callback[1].clone()];
    assert_fails(node.finish_oidc(&foreign_code, &own.cookie, None, CLIENT).await, "invalid_grant");
    let foreign_issuer =
        [&callback[..], &[("iss".to_owned(), "https://other.example.org".to_owned())]].concat();
    assert_fails(node.finish_oidc(&foreign_issuer, &own.cookie, None, CLIENT).await, "from the issuer");
    assert!(node.finish_oidc(&callback, &own.cookie, None, CLIENT).await.is_ok());
    assert_fails(node.finish_oidc(&callback, &own.cookie, None, CLIENT).await, "invalid_grant");
    cluster.advance(15 * 60);
    assert_fails(provider.follow(&node, other, "2").await, "has expired");
}

#[tokio::test]
async fn every_claim_of_an_id_token_is_checked_and_clocks_may_be_two_minutes_off() {
    let (provider, cluster) = Provider::start().await;
    let node = cluster.node();
    for (claims, reason) in [
        (json!({"iss": "https://other.example.org"}), "has the issuer"),
        (json!({"iss": "accounts.google.com"}), "has the issuer"),
        (json!({"aud": "other"}), "has the audience"),
        (json!({"aud": null}), "has the audience"),
        (json!({"aud": ["trefoil", "other"], "azp": "other"}), "issued to the client"),
        (json!({"exp": NOW - 181}), "expired 181 s ago"),
        (json!({"exp": null}), "lacks the claim"),
        (json!({"sub": ""}), "lacks the claim"),
        (json!({"sub": "2"}), "another subject"),
        (json!({"nbf": NOW + 181}), "valid only in 181 s"),
        (json!({"nonce": null}), "nonce"),
    ] {
        provider.0.lock().claims = claims;
        assert_fails(provider.sign_in(&node, "1").await, reason);
    }
    for now in [NOW - 120, NOW + 120] {
        provider.0.lock().claims = json!({"iat": now, "nbf": now, "exp": now + 10});
        provider.sign_in(&node, "1").await.unwrap();
    }
}

#[tokio::test]
async fn the_same_name_and_mail_address_do_not_make_the_same_person() {
    let (provider, mut cluster) = Provider::start().await;
    let node = cluster.node();
    let first = provider.sign_in(&node, "1").await.unwrap();
    provider.0.lock().claims = json!({"groups": []});
    let second = provider.sign_in(&node, "2").await.unwrap();
    assert_eq!((role(&node, &first).await, role(&node, &second).await), (EDITOR, Ok(None)));
    assert_fails(personal_token(&node, &second).await, "has a role");
    cluster.config.trefoil.sign_in.oidc.issuer.push_str("/other");
    assert_rejected(&cluster.node(), &first, "no longer configured").await;
}

#[tokio::test]
async fn groups_come_from_the_userinfo_and_from_entras_roles() {
    let (provider, cluster) = Provider::start().await;
    let node = cluster.node();
    provider.0.lock().claims =
        json!({"groups": null, "_claim_names": {"groups": "src1"}, "roles": ["staff"]});
    assert_eq!(role(&node, &provider.sign_in(&node, "1").await.unwrap()).await, VIEWER);
    assert!(node.list().await.unwrap()[0].1.warning.contains("more than 200"));
    let many: Vec<_> = (0..5000).map(|number| format!("group-{number}")).chain(["shop".to_owned()]).collect();
    provider.0.lock().userinfo = json!({ "groups": many });
    assert_eq!(role(&node, &provider.sign_in(&node, "1").await.unwrap()).await, EDITOR);
    assert!(cluster.stored().await.1.len() < 6000);
    provider.0.lock().issuer = "https://login.microsoftonline.com/{tenantid}/v2.0".to_owned();
    assert_fails(cluster.node().start_oidc("/").await, "your own Entra tenant");
}

#[test]
fn a_token_of_entra_in_version_1_is_rejected_with_the_setting_that_changes_it() {
    let oidc = json!({"issuer": "https://login.microsoftonline.com/7/v2.0"});
    let oidc = config(json!({ "oidc": oidc })).trefoil.sign_in.oidc;
    for (issuer, has_advice) in [("https://sts.windows.net/7/", true), ("https://other.example.org", false)] {
        let failure = Claims::from(json!({"iss": issuer})).check(&oidc, &[], 0).unwrap_err();
        assert_eq!(format!("{failure:?}").contains("requestedAccessTokenVersion"), has_advice);
    }
}

#[test]
fn googles_domain_and_verified_address_can_be_groups() {
    let oidc = json!({"issuer": "https://accounts.google.com", "groups_claims": ["hd", "email", "realm.roles", "example.org/teams"]});
    let oidc = config(json!({ "oidc": oidc })).trefoil.sign_in.oidc;
    let groups = |claims: Value| Claims::from(claims).profile(&oidc).groups;
    assert_eq!(
        groups(json!({"hd": "example.org", "email": "a@example.org", "email_verified": true})),
        ["example.org", "a@example.org"]
    );
    assert_eq!(groups(json!({"email": "a@gmail.com", "email_verified": true})), ["a@gmail.com"]);
    assert!(groups(json!({"email": "a@example.org", "email_verified": true})).is_empty());
    assert_eq!(
        groups(json!({"email": "a@example.org", "realm": {"roles": ["a", 1]}, "example.org/teams": "b"})),
        ["a", "b"]
    );
    let claims = Claims::from(json!({"iss": "accounts.google.com", "aud": "id", "sub": "1", "exp": 1}));
    assert_eq!(claims.check(&oidc, &["id".to_owned()], 0), Ok(()));
}

#[tokio::test]
async fn access_tokens_need_their_audience_and_a_current_key() {
    let (provider, cluster) = Provider::start().await;
    let node = cluster.node();
    let for_api = json!({"aud": "api"});
    let token = |changes: &Value| provider.0.lock().token(changes);
    let old = token(&for_api);
    let proof = node.access_token_proof(&old).await.unwrap().unwrap();
    assert_eq!(role(&node, &proof).await, EDITOR);
    assert_fails(personal_token(&node, &proof).await, "in the browser");
    let claims = provider.0.lock().all_claims(&for_api);
    let unsigned = [r#"{"alg":"none"}"#, &claims.to_string(), ""]
        .map(|part| BASE64_URL_SAFE_NO_PAD.encode(part))
        .join(".");
    let symmetric =
        jsonwebtoken::encode(&Header::default(), &claims, &EncodingKey::from_secret(&[7; 32]).unwrap())
            .unwrap();
    for (wrong, reason) in [
        (token(&Value::Null), "has the audience"),
        (token(&json!({"aud": "api", "typ": "ID"})), "not an access token"),
        (token(&json!({"aud": "api", "cnf": {"jkt": "key"}})), "bound to a key"),
        (unsigned, r#"algorithm "none" is not supported"#),
        (symmetric, r#"algorithm "HS256" is not supported"#),
        (
            format!("{}.e30.AA", BASE64_URL_SAFE_NO_PAD.encode(r#"{"alg":"ES512"}"#)),
            r#""ES512" is not supported"#,
        ),
        ("a.b.c".to_owned(), "no JWT"),
    ] {
        assert_fails(node.access_token_proof(&wrong).await, reason);
    }
    provider.0.lock().key = new_key();
    assert!(node.access_token_proof(&token(&for_api)).await.unwrap().is_some());
    for result in join_all((0..20).map(|_| node.access_token_proof(&old))).await {
        assert_fails(result, "no key of the provider");
    }
    assert_eq!(provider.0.lock().key_reads, 3);
    cluster.advance(600);
    assert_rejected(&node, &proof, "expired").await;
    provider.0.lock().is_down = true;
    assert!(node.access_token_proof(&token(&for_api)).await.unwrap().is_some());
}

#[tokio::test]
async fn an_access_token_permits_only_what_its_audience_and_scopes_say() {
    let (provider, cluster) = Provider::start().await;
    let node = cluster.node();
    let mcp = "https://trefoil.example.org/mcp";
    for (claims, expected) in [
        (json!({"aud": "api", "scope": "openid read"}), "read, rules, silences, boards"),
        (json!({"aud": ["api", "https://other.example.org/mcp"]}), "read, rules, silences, boards"),
        (json!({"aud": mcp}), "read"),
        (json!({"aud": ["api", mcp], "scope": "trefoil:read trefoil:write"}), "read"),
        (json!({"aud": mcp, "scope": "trefoil:rules"}), ""),
        (json!({"aud": "api", "scope": "openid trefoil:write trefoil:admin"}), "rules, silences, boards"),
        (json!({"aud": "api", "scp": ["trefoil:read", "trefoil:dashboards"]}), "read, boards"),
    ] {
        let token = provider.0.lock().token(&claims);
        let proof = serde_json::to_string(&node.access_token_proof(&token).await.unwrap()).unwrap();
        // The limit also holds at the node to which the request is passed on.
        let principal = cluster.node().authenticate(&serde_json::from_str(&proof).unwrap()).await.unwrap();
        assert_eq!(principal.permissions(&Tenant::single()).to_string(), expected, "{claims}");
        assert_eq!(principal.scope(&Tenant::single(), Permission::Push), None);
    }
    let misspelt = provider.0.lock().token(&json!({"aud": "api", "scope": "trefoil:raed"}));
    assert_fails(node.access_token_proof(&misspelt).await, "trefoil:raed");
}

#[tokio::test]
async fn a_sign_in_leaves_out_only_the_default_scopes_that_the_provider_rejects() {
    for (is_keycloak, forbidden, attempts, accepted) in [
        (false, vec![], 1, "openid email groups offline_access"),
        (false, vec!["groups"], 2, "openid email offline_access"),
        (false, vec!["offline_access"], 3, "openid email groups"),
        (false, vec!["groups", "offline_access"], 4, "openid email"),
        (true, vec![], 1, "openid email groups"),
        (true, vec!["groups"], 2, "openid email"),
    ] {
        let (provider, cluster) = Provider::start().await;
        provider.0.lock().offered_scopes.push("groups");
        provider.0.lock().is_keycloak = is_keycloak;
        provider.0.lock().forbidden_scopes = forbidden;
        let node = cluster.node();
        assert_eq!(role(&node, &provider.sign_in(&node, "1").await.unwrap()).await, EDITOR);
        let requested = provider.0.lock().requested_scopes.clone();
        assert_eq!((requested.len(), &*requested[attempts - 1]), (attempts, accepted));
        assert_eq!(node.scopes().await.contains(&"groups".to_owned()), !is_keycloak);
    }
    let (provider, mut cluster) = Provider::start().await;
    provider.0.lock().forbidden_scopes = vec!["groups"];
    cluster.config.trefoil.sign_in.oidc.scopes = vec!["groups".to_owned()];
    assert_fails(provider.sign_in(&cluster.node(), "1").await, r#"scopes "openid groups"; permit them"#);
}

#[tokio::test]
async fn required_claims_hold_for_sign_ins_renewals_and_access_tokens() {
    let (provider, mut cluster) = Provider::start().await;
    let required = [("hd", "example.org"), ("account.active", "true")];
    cluster.config.trefoil.sign_in.oidc.required_claims =
        required.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    let node = cluster.node();
    provider.0.lock().claims = json!({"hd": ["example.com", "example.org"], "account": {"active": true}});
    let session = provider.sign_in(&node, "1").await.unwrap();
    for (claims, reason) in [
        (json!({"account": {"active": true}}), "lacks the claim hd"),
        (json!({"hd": "example.com", "account": {"active": true}}), "hd with the value example.com"),
        (json!({"hd": "example.org", "account": {"active": false}}), "account.active with the value false"),
    ] {
        provider.0.lock().claims = claims;
        assert_fails(provider.sign_in(&node, "2").await, reason);
        let token = provider.0.lock().token(&json!({"aud": "api"}));
        assert_fails(node.access_token_proof(&token).await, reason);
        cluster.advance(50);
        assert_rejected(&node, &session, reason).await;
    }
}

#[test]
fn groups_are_read_from_nested_claims_and_other_shapes_are_named() {
    let claims = Claims::from(json!({
        "resource_access": {"trefoil.example.org": {"roles": ["editor"]}, "trefoil": {"roles": ["admin"]}},
        "urn:zitadel:iam:org:project:roles": {"viewer": {"2893": "example.org"}},
        "teams": [{"id": 7, "name": "shop"}, {"id": 8, "name": "staff"}],
        "flags": {"admin": false}, "profiles": {"admin": {"state": "requested"}}, "groups": ["shop"],
    }));
    for (path, groups, shape) in [
        ("resource_access.trefoil.example.org.roles", "editor", None),
        ("resource_access.trefoil.roles", "admin", None),
        ("resource_access.other.roles", "", None),
        ("urn:zitadel:iam:org:project:roles", "viewer", None),
        ("teams.name", "shop staff", None),
        ("teams", "", Some(r#"an object with the keys ["id", "name"]"#)),
        ("teams.id", "", Some("a number")),
        ("resource_access", "", Some("an object")),
        ("flags", "", Some("an object")),
        ("profiles", "", Some("an object")),
        ("groups.name", "", Some("a single value")),
    ] {
        let oidc = config(json!({"oidc": {"groups_claims": [path]}})).trefoil.sign_in.oidc;
        assert_eq!(claims.profile(&oidc).groups.join(" "), groups, "{path}");
        let problem = claims.shape_problems(&oidc).pop().map(|(_, text)| text);
        match shape {
            Some(shape) => {
                assert!(problem.unwrap().contains(&format!("the claim {path} has {shape}")), "{path}");
            }
            None => assert_eq!(problem, None),
        }
    }
}

#[tokio::test]
async fn a_signed_userinfo_gives_groups() {
    let (provider, cluster) = Provider::start().await;
    provider.0.lock().claims = json!({"groups": null});
    provider.0.lock().userinfo = json!({"groups": ["shop"]});
    provider.0.lock().signs_userinfo = true;
    let node = cluster.node();
    assert_eq!(role(&node, &provider.sign_in(&node, "1").await.unwrap()).await, EDITOR);
}

#[tokio::test]
async fn the_refresh_token_is_revoked_with_the_last_credential_of_its_person() {
    let (provider, cluster) = Provider::start().await;
    let node = cluster.node();
    let session = provider.sign_in(&node, "1").await.unwrap();
    let token = personal_token(&node, &session).await.unwrap();
    for (proof, grants) in [(&session, 1), (&token, 0)] {
        node.sign_out(proof, CLIENT).await.unwrap();
        assert_eq!(provider.0.lock().grants.len(), grants);
    }
    let session = provider.sign_in(&node, "1").await.unwrap();
    provider.0.lock().is_down = true;
    node.sign_out(&session, CLIENT).await.unwrap();
    assert_rejected(&node, &session, "has ended").await;
}
