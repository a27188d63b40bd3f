use super::*;
use futures_util::{FutureExt, StreamExt};
use model::{BatchBuilder, Labels, LabelsRef, RowRef, Signal};

fn batch(tenant: &Tenant, bytes: usize) -> Batch {
    let mut batch = BatchBuilder::new(tenant.clone(), Signal::Line, 0);
    let text = vec![b'x'; bytes];
    let row = RowRef { ts_ns: 1, body: &text, metadata: LabelsRef::EMPTY };
    batch.add_rows(Labels::from_pairs([("app", "a")]).as_ref(), [row]);
    batch.build()
}

/// Number of received batches, and of batches that were reported as missed.
fn received(following: &mut Pin<Box<dyn Stream<Item = FollowEvent> + Send>>) -> (u64, u64) {
    let mut batches = 0;
    let mut missed = 0;
    while let Some(Some(followed)) = following.next().now_or_never() {
        match followed {
            FollowEvent::Batch(_) => batches += 1,
            FollowEvent::Missed(count) => missed += count,
        }
    }
    (batches, missed)
}

#[test]
fn a_follower_receives_new_batches_of_its_tenant() {
    let followers = Followers::default();
    let mine = Tenant::single();
    let other = Tenant::new("other").unwrap();
    followers.publish(&batch(&mine, 1));
    let mut following = followers.follow(&mine);
    followers.publish(&batch(&mine, 1));
    followers.publish(&batch(&other, 1));
    assert_eq!(received(&mut following), (1, 0));
}

#[test]
fn a_slow_follower_receives_the_number_of_missed_batches() {
    let followers = Followers::default();
    let tenant = Tenant::single();
    let mut following = followers.follow(&tenant);
    let total = QUEUE_BATCHES as u64 + 10;
    for _ in 0..total {
        followers.publish(&batch(&tenant, 1));
    }
    assert_eq!(received(&mut following), (QUEUE_BATCHES as u64, 10), "without waiting for another batch");
    followers.publish(&batch(&tenant, 1));
    assert_eq!(received(&mut following), (1, 0));
}

#[test]
fn the_queue_of_a_follower_is_bounded_in_bytes() {
    let followers = Followers::default();
    let tenant = Tenant::single();
    let mut following = followers.follow(&tenant);
    for _ in 0..5 {
        followers.publish(&batch(&tenant, 5 << 20));
    }
    assert_eq!(received(&mut following), (3, 2));
    followers.publish(&batch(&tenant, 5 << 20));
    assert_eq!(received(&mut following), (1, 0));
}

#[test]
fn closed_followers_are_removed() {
    let followers = Followers::default();
    let tenant = Tenant::single();
    drop(followers.follow(&tenant));
    followers.publish(&batch(&tenant, 1));
    assert_eq!(followers.followers.read().len(), 0);
}
