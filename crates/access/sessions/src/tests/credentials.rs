use super::*;
use crate::DevicePoll;
use crate::records::Entries;
use auth::token::Permission;
use futures_util::future::join_all;
use http::HeaderMap;
use std::time::Duration;

const USER: &str = "shop-editor";

async fn signed_in() -> (Cluster, Arc<SignIn>, Proof) {
    let cluster = Cluster::new(json!({"users": {USER: {"password_hash": HASH, "groups": ["shop"]}}}));
    let node = cluster.node();
    let session = with_password(&node, USER, "secret").await.unwrap().unwrap();
    (cluster, node, session)
}

#[tokio::test(start_paused = true)]
async fn a_sign_out_reaches_other_nodes_and_leaves_nothing_stored() {
    let (cluster, node, session) = signed_in().await;
    assert_eq!(role(&node, &session).await, EDITOR);
    cluster.bucket.set_other_servers(|| bucket::OtherServers::Announcing);
    tokio::spawn(node.clone().follow());
    tokio::time::sleep(Duration::from_secs(1)).await;
    cluster.node().sign_out(&session, CLIENT).await.unwrap();
    tokio::time::sleep(Duration::from_secs(8)).await;
    assert_rejected(&node, &session, "has ended").await;
    assert_eq!(cluster.stored().await.1, r#"{"version":1,"entries":[]}"#);
}

#[tokio::test]
async fn the_first_request_after_a_pause_knows_of_a_sign_out() {
    let (cluster, node, session) = signed_in().await;
    assert_eq!(role(&node, &session).await, EDITOR);
    cluster.node().sign_out(&session, CLIENT).await.unwrap();
    cluster.advance(21);
    assert_rejected(&node, &session, "has ended").await;
}

#[tokio::test]
async fn personal_tokens_lose_a_removed_tenant() {
    let mut cluster = Cluster::new(json!({"users": {USER: {"password_hash": HASH, "groups": ["shop"]}}}));
    cluster.config.trefoil.role_bindings[0].tenants = vec!["shop".to_owned(), "till".to_owned()];
    cluster.config.auth_enabled = true;
    let node = cluster.node();
    let session = with_password(&node, USER, "secret").await.unwrap().unwrap();
    let shop = Tenant::new("shop").unwrap();
    let till = Tenant::new("till").unwrap();
    for (name, tenants) in
        [("all", vec![]), ("one", vec![shop.clone()]), ("two", vec![shop.clone(), till.clone()])]
    {
        let token = PersonalToken { name: name.to_owned(), tenants, ..PersonalToken::default() };
        node.create_token(&session, token, None, CLIENT).await.unwrap();
    }
    node.revoke_tenant(&shop, None, CLIENT).await.unwrap();
    let tokens =
        node.list().await.unwrap().into_iter().filter_map(|(credential, _)| credential.token.clone());
    let mut tokens = Vec::from_iter(tokens.map(|token| (token.name, token.tenants)));
    tokens.sort();
    assert_eq!(tokens, [("all".to_owned(), vec![]), ("two".to_owned(), vec![till])]);
}

#[tokio::test]
async fn credentials_of_local_users_follow_the_configuration() {
    let (mut cluster, node, session) = signed_in().await;
    let token = personal_token(&node, &session).await.unwrap();
    cluster.config.trefoil.sign_in.users.get_mut(USER).unwrap().groups = vec!["staff".to_owned()];
    cluster.advance(7 * 86_400);
    assert_rejected(&node, &session, "expired").await;
    assert_eq!(role(&cluster.node(), &token).await, VIEWER);
    let mut without_tokens = cluster.clone();
    without_tokens.config.trefoil.sign_in.personal_token_lifetime.0 = 0;
    assert_rejected(&without_tokens.node(), &token, "expired").await;
    cluster.config.trefoil.sign_in.users.get_mut(USER).unwrap().password_hash =
        config::Secret::new(HASH.replace("$2b$", "$2y$"));
    let node = cluster.node();
    assert_rejected(&node, &token, "new password").await;
    with_password(&node, USER, "secret").await.unwrap().unwrap();
    assert_rejected(&node, &token, "has ended").await;
}

#[tokio::test]
async fn guesses_are_limited_without_locking_the_user_out_elsewhere() {
    let (cluster, node, _) = signed_in().await;
    let guesses = join_all(
        [USER, "Shop-Editor "].repeat(10).into_iter().map(|user| with_password(&node, user, "guess")),
    )
    .await;
    assert_eq!(guesses.iter().filter(|guess| matches!(guess, Ok(None))).count(), 5);
    assert_fails(with_password(&node, USER, "secret").await, "too many wrong passwords");
    // One other address may share the counter by chance.
    let elsewhere =
        join_all(["10.0.0.2", "10.0.0.3"].map(|client| node.sign_in_with_password(USER, "secret", client)))
            .await;
    assert!(elsewhere.iter().any(|session| matches!(session, Ok(Some(_)))));
    cluster.advance(60);
    assert!(with_password(&node, USER, "secret").await.unwrap().is_some());
}

#[tokio::test]
async fn personal_tokens_are_narrow_and_bounded() {
    let (cluster, node, session) = signed_in().await;
    let wanted = PersonalToken {
        name: "ci".to_owned(),
        tenants: Vec::new(),
        permissions: [Permission::Read, Permission::Push, Permission::Admin].into(),
    };
    assert_fails(
        node.create_token(&session, wanted.clone(), Some(i64::MAX), CLIENT).await,
        "personal_token_lifetime",
    );
    let token =
        Proof::of_personal_token(&node.create_token(&session, wanted, None, CLIENT).await.unwrap().secret)
            .unwrap();
    assert_eq!(node.principal(&token).unwrap().permissions(&Tenant::single()).to_string(), "read");
    assert_fails(personal_token(&node, &token).await, "in the browser");
    for _ in 1..50 {
        personal_token(&node, &session).await.unwrap();
    }
    assert_fails(personal_token(&node, &session).await, "50 personal tokens");
    for _ in 0..20 {
        cluster.advance(1);
        with_password(&node, USER, "secret").await.unwrap();
    }
    assert_rejected(&node, &session, "has ended").await;
    assert_eq!(cluster.node().list().await.unwrap().len(), 70);
}

#[tokio::test]
async fn a_device_gets_one_token_and_only_after_approval() {
    let (cluster, node, session) = signed_in().await;
    let start = async || cluster.node().start_device("laptop", CLIENT).await.unwrap();
    let poll = async |code: &str| cluster.node().poll_device(code).await.unwrap();
    let approved = start().await;
    let denied = start().await;
    let late = start().await;
    assert!(matches!(poll(&approved.device_code).await, DevicePoll::Pending));
    node.decide_device(&session, &approved.user_code.replace('-', " ").to_lowercase(), true, CLIENT)
        .await
        .unwrap();
    node.decide_device(&session, &denied.user_code, false, CLIENT).await.unwrap();
    assert_fails(node.decide_device(&session, &denied.user_code, true, CLIENT).await, "no program waits");
    assert!(matches!(poll(&denied.device_code).await, DevicePoll::Denied));
    let polls = join_all([(); 3].map(|()| poll(&approved.device_code))).await;
    let tokens: Vec<_> = polls
        .iter()
        .filter_map(|poll| {
            if let DevicePoll::Approved(token) = poll {
                Proof::of_personal_token(&token.secret)
            } else {
                None
            }
        })
        .collect();
    assert_eq!((tokens.len(), role(&node, &tokens[0]).await), (1, EDITOR));
    assert_fails(node.decide_device(&tokens[0], &late.user_code, true, CLIENT).await, "in the browser");
    cluster.advance(600);
    assert!(matches!(poll(&late.device_code).await, DevicePoll::Expired));
    assert_fails(
        join_all([(); 11].map(|()| node.device_request(&session, "BBBB"))).await.remove(10),
        "too many wrong codes",
    );
}

#[tokio::test]
async fn only_a_trusted_proxy_names_a_person_and_their_tokens_follow_it() {
    let cluster =
        Cluster::new(json!({"proxy": {"trusted_networks": "10.0.0.7/32", "groups_header": "X-Groups"}}));
    let node = cluster.node();
    let ask = async |peer: &str, users: &[&str], groups: &str| {
        let pairs = users
            .iter()
            .map(|user| ("x-webauth-user", *user))
            .chain([("x-groups", groups), ("x-forwarded-for", "10.0.0.7")]);
        let headers: HeaderMap = pairs
            .map(|(name, value)| (name.parse::<http::HeaderName>().unwrap(), value.parse().unwrap()))
            .collect();
        node.proxy_proof(peer.parse().unwrap(), &headers).await
    };
    assert_eq!(
        (ask("10.0.0.8", &[USER], "shop").await, ask("10.0.0.7", &[""], "shop").await),
        (Ok(None), Ok(None))
    );
    assert_fails(ask("10.0.0.7", &["admin", USER], "shop").await, "once");
    let token =
        personal_token(&node, &ask("::ffff:10.0.0.7", &[USER], "staff, shop").await.unwrap().unwrap())
            .await
            .unwrap();
    assert_eq!(role(&node, &token).await, EDITOR);
    ask("10.0.0.7", &[USER], "staff").await.unwrap();
    let follows = async {
        while role(&node, &token).await != VIEWER {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), follows).await.unwrap();
    cluster.advance(7 * 86_400);
    assert_rejected(&node, &token, "last confirmed").await;
}

#[tokio::test]
async fn the_golden_document_stays_readable_and_a_newer_one_admits_nobody() {
    let golden = include_str!("../golden/v1.json");
    let entries = Entries::decode(golden.as_bytes()).unwrap();
    let written: Vec<Value> =
        entries.to_records().iter().map(|record| serde_json::from_slice(&record.content).unwrap()).collect();
    assert_eq!(json!({"version": 1, "entries": written}), serde_json::from_str::<Value>(golden).unwrap());
    let (cluster, node, session) = signed_in().await;
    let cipher = crate::secrets::Cipher::open(&cluster.config).unwrap();
    let grant = |purpose| {
        cipher.unseal::<crate::providers::oidc::Grant>(purpose, &entries.account("a1").unwrap().grant)
    };
    assert!(grant("a1").unwrap().refresh_token == "refresh" && grant("a2").is_none());
    cluster.edit_stored(r#""token":null"#, r#""token":null,"networks":[]"#).await;
    assert_fails(role(&node, &session).await, "a newer program");
}
