use super::*;
use model::{MatchOp, Matcher, Signal};
use tenant_state::{ErasureStage, Holder as _};

/// Makes a request for the series of the user `secret`, a second after the last push and a second before the next one.
fn request(world: &World) -> Erasure {
    let matchers = vec![Matcher::new("user", MatchOp::Equal, "secret").unwrap()];
    let created_ns = world.clock.now_ns() + SECOND_NS;
    world.clock.advance(2 * SECOND_NS);
    Erasure::of_streams(Tenant::single(), Signal::Sample, matchers, created_ns)
}

fn has_sampled_secret(world: &World) -> bool {
    world.samples.lock().keys().any(|name| name.contains("secret"))
}

#[tokio::test(start_paused = true)]
async fn deleted_series_get_no_sample_and_no_stale_marker_until_they_are_pushed_again() {
    for next_owner in [0, 1] {
        let world = World::new(Limits::default());
        let nodes = [world.node(0), world.node(1)];
        nodes[0].send("PUT", "job/a", "m{user=\"secret\"} 1\nm{user=\"other\"} 2").await.unwrap();
        nodes[0].send("PUT", "job/b/user/secret", "m 3").await.unwrap();
        world.next_round().await;
        *world.erasures.lock() = vec![request(&world)];
        world.samples.lock().clear();
        world.owner.store(next_owner, Relaxed);
        nodes[next_owner].send("POST", "job/a", "n 4").await.unwrap();
        assert_eq!(nodes[next_owner].list().await.len(), 1);
        world.next_round().await;
        assert_eq!(world.current(), ["m a other 2", "n a 4"]);
        assert!(!has_sampled_secret(&world));
        nodes[next_owner].send("PUT", "job/b/user/secret", "m 5").await.unwrap();
        world.owner.store(1 - next_owner, Relaxed);
        world.next_round().await;
        world.samples.lock().clear();
        world.next_round().await;
        assert_eq!(world.current(), ["m a other 2", "m b secret 5", "n a 4"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_without_groups_erases_all_versions_when_a_request_is_due() {
    for is_journal in [false, true] {
        let (world, node) = world_with_secret(is_journal).await;
        let erasure = Erasure { stage: ErasureStage::Due, ..request(&world) };
        world.erasures.lock().push(erasure.clone());
        world.samples.lock().clear();
        GroupHolder { documents: world.documents(), service: None }.erase(&erasure).await.unwrap();
        assert!(!world.has_stored("secret").await);
        node.send("PUT", "job/b", "m 2").await.unwrap();
        world.next_round().await;
        assert!(!world.has_stored("secret").await && !has_sampled_secret(&world));
        assert_eq!((world.current(), node.list().await.len()), (vec!["m b 2".to_owned()], 3));
    }
}

#[tokio::test(start_paused = true)]
async fn a_removed_tenant_gets_no_further_sample() {
    let (world, node) = world_with_secret(true).await;
    tenant_state::Documents::open(&world.bucket, tenant_state::StateKind::Pins)
        .empty_all_kinds(&Tenant::single())
        .await
        .unwrap();
    let holder = GroupHolder { documents: world.documents(), service: Some(node.0.clone()) };
    holder.forget_tenant(&Tenant::single()).await;
    world.samples.lock().clear();
    world.next_round().await;
    assert!(world.samples.lock().is_empty() && node.list().await.is_empty());
    node.send("PUT", "job/b", "m 2").await.unwrap();
    holder.forget_tenant(&Tenant::single()).await;
    assert_eq!(node.list().await.len(), 1, "a late call leaves the groups of a new tenant");
    assert!(!world.has_stored("secret").await);
}

#[tokio::test(start_paused = true)]
async fn a_post_before_the_owner_learns_of_a_request_saves_no_other_metric() {
    for next_owner in [0, 1] {
        let world = World::new(Limits::default());
        let nodes = [world.node(0), world.node(1)];
        nodes[0].send("PUT", "job/a", "m{user=\"secret\"} 1").await.unwrap();
        let erasure = request(&world);
        for body in ["n{user=\"secret\"} 4", "o 5"] {
            nodes[0].send("POST", "job/a", body).await.unwrap();
        }
        *world.erasures.lock() = vec![erasure];
        world.owner.store(next_owner, Relaxed);
        world.next_round().await;
        world.samples.lock().clear();
        world.next_round().await;
        assert_eq!(world.current(), ["n a secret 4", "o a 5"]);
    }
}
