use super::provider::{Provider, new_key};
use super::*;
use bucket::Connection;
use futures_util::future::join_all;
use std::time::Duration;

async fn signed_in() -> (Provider, Cluster, Arc<SignIn>, Proof) {
    let (provider, cluster) = Provider::start().await;
    let node = cluster.node();
    let session = provider.sign_in(&node, "1").await.unwrap();
    (provider, cluster, node, session)
}

#[tokio::test(flavor = "multi_thread")]
async fn twenty_panels_on_three_nodes_use_a_refresh_token_once() {
    let (provider, cluster, node, laptop) = signed_in().await;
    let sessions = [laptop, provider.sign_in(&node, "1").await.unwrap()];
    let nodes = [node, cluster.node(), cluster.node()];
    for round in 1..=4 {
        cluster.advance(55);
        let roles = join_all((0..20).map(|panel| role(&nodes[panel % 3], &sessions[panel % 2]))).await;
        assert_eq!((roles, provider.0.lock().refreshes), ([EDITOR; 20].into(), round));
        provider.0.lock().key = new_key();
    }
}

#[tokio::test]
async fn a_round_costs_two_writes_for_all_active_people_and_none_for_idle_ones() {
    let (provider, cluster, node, _idle) = signed_in().await;
    let mut sessions = Vec::new();
    for subject in 2..32 {
        sessions.push(provider.sign_in(&node, &subject.to_string()).await.unwrap());
    }
    let (version, _) = cluster.stored().await;
    for seconds in [30, 25] {
        cluster.advance(seconds);
        for session in &sessions {
            assert_eq!(role(&node, session).await, EDITOR);
        }
    }
    assert_eq!((cluster.stored().await.0 - version, provider.0.lock().refreshes), (2, 30));
}

#[tokio::test]
async fn a_lost_group_and_a_removal_hold_within_a_minute_also_for_personal_tokens() {
    let (provider, cluster, node, session) = signed_in().await;
    let token = personal_token(&node, &session).await.unwrap();
    provider.0.lock().claims = json!({"groups": ["staff"]});
    cluster.advance(50);
    assert_eq!((role(&cluster.node(), &token).await, role(&node, &session).await), (VIEWER, VIEWER));
    provider.0.lock().error = Some((400, "invalid_grant"));
    // The very first request after a pause is rejected.
    cluster.advance(86_400);
    assert_rejected(&node, &session, "has ended").await;
    assert_rejected(&node, &token, "invalid_grant").await;
    provider.0.lock().error = None;
    provider.sign_in(&node, "1").await.unwrap();
    assert_eq!(role(&node, &token).await, VIEWER);
    assert_rejected(&node, &session, "has ended").await;
}

#[tokio::test]
async fn dexs_status_500_for_a_removed_user_is_no_outage() {
    let (provider, cluster, node, session) = signed_in().await;
    for error in [(500, "invalid_request"), (503, "")] {
        provider.0.lock().error = Some(error);
        cluster.advance(50);
        assert_rejected(&node, &session, "500 invalid_request").await;
    }
    provider.0.lock().error = None;
    cluster.advance(50);
    assert_eq!(role(&node, &session).await, EDITOR);
}

#[tokio::test]
async fn an_outage_of_the_provider_is_visible_and_bounded_and_locks_nobody_out() {
    let (provider, cluster, node, session) = signed_in().await;
    let token = personal_token(&node, &session).await.unwrap();
    for error in [(500, "unknown_error"), (429, "slow_down"), (401, "invalid_client"), (403, ""), (200, "")] {
        provider.0.lock().error = Some(error);
        cluster.advance(50);
        assert_eq!(role(&node, &session).await, EDITOR, "{error:?}");
        let problem = node.list().await.unwrap()[0].1.status.problem().unwrap().to_owned();
        assert_eq!(problem.contains("raise its rate limit"), error.0 == 429, "{problem}");
    }
    provider.0.lock().is_down = true;
    cluster.advance(86_400);
    assert_eq!(role(&cluster.node(), &session).await, EDITOR);
    assert!(node.list().await.unwrap()[0].1.status.problem().unwrap().contains("502"));
    assert!(cluster.registry.render().contains(r#"trefoil_sign_in_checks_total{result="unavailable"} 6"#));
    cluster.advance(6 * 86_400);
    assert_rejected(&node, &token, "last confirmed").await;
}

#[tokio::test]
async fn no_refresh_token_is_used_without_the_bucket() {
    let (provider, cluster, node, session) = signed_in().await;
    provider.0.lock().claims = json!({"groups": ["staff"]});
    cluster.bucket.set_connection(Connection::Refuses);
    cluster.advance(50);
    assert_eq!((role(&node, &session).await, provider.0.lock().refreshes), (EDITOR, 0));
    assert_eq!(role(&node, &Proof::Credential("new".to_owned())).await.unwrap_err().status(), 503);
    cluster.bucket.set_connection(Connection::Works);
    cluster.advance(15);
    assert_eq!(role(&node, &session).await, VIEWER);
}

#[tokio::test]
async fn the_lease_of_a_dead_node_is_taken_over_whatever_its_clock_showed() {
    let (provider, cluster, node, session) = signed_in().await;
    let lease = format!(r#""lease":{{"id":"dead","taken_ns":{}}}"#, START_NS - 120 * SECOND_NS);
    cluster.edit_stored(r#""lease":null"#, &lease).await;
    cluster.advance(50);
    assert!(tokio::time::timeout(Duration::from_secs(1), role(&node, &session)).await.is_err());
    assert_eq!(provider.0.lock().refreshes, 0);
    cluster.advance(25);
    assert_eq!((role(&node, &session).await, provider.0.lock().refreshes), (EDITOR, 1));
}

#[tokio::test]
async fn a_node_whose_clock_is_two_minutes_ahead_delays_no_removal() {
    let (provider, cluster, node, session) = signed_in().await;
    let ahead = Cluster { clock: Clock::manual(START_NS + 120 * SECOND_NS), ..cluster.clone() };
    assert_eq!(role(&ahead.node(), &session).await, EDITOR);
    provider.0.lock().error = Some((400, "invalid_grant"));
    cluster.advance(55);
    assert_rejected(&node, &session, "has ended").await;
}

#[tokio::test]
async fn consent_is_asked_for_once_and_the_userinfo_stands_in_for_a_refresh_token() {
    let (provider, cluster) = Provider::start().await;
    let node = cluster.node();
    provider.0.lock().needs_consent = true;
    let with_token = provider.sign_in(&node, "1").await.unwrap();
    provider.0.lock().issues_refresh_tokens = false;
    let with_id_groups = provider.sign_in(&node, "2").await.unwrap();
    provider.0.lock().userinfo = json!({"groups": ["shop", "staff"]});
    let with_userinfo = provider.sign_in(&node, "3").await.unwrap();
    provider.0.lock().userinfo = json!({"groups": ["staff"]});
    cluster.advance(240);
    assert_eq!((role(&node, &with_token).await, provider.0.lock().refreshes), (EDITOR, 1));
    assert_rejected(&node, &with_id_groups, "has ended").await;
    assert_eq!(role(&node, &with_userinfo).await, VIEWER);
    provider.0.lock().error = Some((401, "invalid_token"));
    cluster.advance(50);
    assert_rejected(&node, &with_userinfo, "has ended").await;
}

#[tokio::test]
async fn grants_follow_the_key_file_and_a_changed_secret() {
    let (provider, mut cluster) = Provider::start().await;
    let data = tempfile::tempdir().unwrap();
    cluster.config.common.path_prefix = data.path().display().to_string();
    cluster.config.trefoil.cluster_secret = Default::default();
    let session = provider.sign_in(&cluster.node(), "1").await.unwrap();
    for (secret, previous, is_readable) in
        [("", "", true), ("a", "", true), ("b", "a", true), ("b", "", true), ("c", "", false)]
    {
        let settings = &mut cluster.config.trefoil;
        [settings.cluster_secret, settings.previous_cluster_secret] =
            [secret, previous].map(|text| config::Secret::new(text.repeat(16)));
        cluster.advance(50);
        assert_eq!(role(&cluster.node(), &session).await.is_ok(), is_readable, "{secret} after {previous}");
    }
}

#[tokio::test]
async fn the_last_group_is_lost_although_the_userinfo_fails() {
    for userinfo in [Value::Null, json!({"groups": ["shop", "staff"]})] {
        let (provider, cluster) = Provider::start().await;
        provider.0.lock().userinfo = userinfo;
        let node = cluster.node();
        let session = provider.sign_in(&node, "1").await.unwrap();
        provider.0.lock().has_userinfo = false;
        provider.0.lock().claims = json!({"groups": null});
        cluster.advance(50);
        assert_eq!(role(&node, &session).await, Ok(None));
    }
}

#[tokio::test]
async fn no_refresh_token_is_sent_to_a_provider_that_hangs() {
    let (provider, cluster, node, session) = signed_in().await;
    for (hangs, refreshes) in [(true, 0), (false, 1)] {
        provider.0.lock().hangs = hangs;
        cluster.advance(50);
        assert_eq!((role(&node, &session).await, provider.0.lock().refreshes), (EDITOR, refreshes));
    }
}
