//! Each browser is confirmed by its own refresh token.

use super::provider::Provider;
use super::*;

async fn keycloak() -> (Provider, Cluster, Arc<SignIn>) {
    let (provider, cluster) = Provider::start().await;
    provider.0.lock().is_keycloak = true;
    let node = cluster.node();
    (provider, cluster, node)
}

async fn sign_in(provider: &Provider, node: &SignIn, browser: &mut Option<String>) -> Proof {
    provider.follow_in(browser, node, node.start_oidc("/").await.unwrap(), "1").await.unwrap().0
}

#[tokio::test]
async fn the_sign_in_after_a_password_reset_confirms_nothing_of_another_browser() {
    for has_noticed_reset in [false, true] {
        let (provider, cluster, node) = keycloak().await;
        let mut browser = None;
        let first = sign_in(&provider, &node, &mut browser).await;
        let stolen = sign_in(&provider, &node, &mut None).await;
        let own_token = personal_token(&node, &first).await.unwrap();
        let stolen_token = personal_token(&node, &stolen).await.unwrap();
        cluster.advance(50);
        for proof in [&first, &stolen, &own_token, &stolen_token] {
            assert_eq!(role(&node, proof).await, EDITOR);
        }

        provider.0.lock().grants.clear();
        cluster.advance(50);
        if has_noticed_reset {
            assert_rejected(&node, &own_token, "in the browser that has created this token").await;
        }
        let second = sign_in(&provider, &node, &mut browser).await;
        assert_eq!((role(&node, &second).await, role(&node, &own_token).await), (EDITOR, EDITOR));
        assert_rejected(&node, &stolen_token, "invalid_grant").await;
        for session in [&stolen, &first] {
            assert_rejected(&node, session, "has ended").await;
        }
    }
}

#[tokio::test]
async fn the_limit_on_sessions_counts_all_browsers_and_only_the_last_sign_out_revokes() {
    let (provider, cluster, node) = keycloak().await;
    let mut sessions = Vec::new();
    for _ in 0..21 {
        cluster.advance(60);
        sessions.push(sign_in(&provider, &node, &mut None).await);
    }
    assert_rejected(&node, &sessions[0], "has ended").await;
    for (session, grants) in sessions[1..].iter().zip([21; 19].into_iter().chain([20])) {
        node.sign_out(session, CLIENT).await.unwrap();
        assert_eq!(provider.0.lock().grants.len(), grants);
    }
}

#[tokio::test]
async fn a_token_of_a_shared_account_moves_to_the_next_browser() {
    let (provider, cluster) = Provider::start().await;
    let node = cluster.node();
    let token = personal_token(&node, &sign_in(&provider, &node, &mut None).await).await.unwrap();
    provider.0.lock().is_keycloak = true;
    provider.0.lock().grants.clear();
    let node = cluster.node();
    cluster.advance(50);
    assert_rejected(&node, &token, "invalid_grant").await;
    sign_in(&provider, &node, &mut None).await;
    cluster.advance(50);
    assert_eq!(role(&node, &token).await, EDITOR);
}
