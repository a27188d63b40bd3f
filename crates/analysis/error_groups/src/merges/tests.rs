use crate::tests::{NOW_NS, STACK, World, ago, last_hour};
use crate::{MarkState, MarkStore, Marks, Request, State, Subject, Watch};
use base::{Clock, ErrorKind};
use model::{Tenant, TimeRange};
use tenant_state::{Documents, StateKind};

fn store() -> MarkStore {
    MarkStore::new(Documents::in_memory(StateKind::Marks), quota::Quotas::default(), Clock::manual(NOW_NS))
}

async fn stored(store: &MarkStore) -> Marks {
    store.list(&Tenant::single(), Subject::Error).await.unwrap()
}

#[tokio::test]
async fn merged_groups_share_counts_history_state_and_alerts_until_they_are_separated() {
    let world = World::new();
    let store = store();
    let tenant = Tenant::single();
    let mut watch = Watch::default();
    for (minutes, line) in [(200, STACK), (40, STACK), (30, STACK), (5, "sold out")] {
        world.line("shop", ago(minutes), line, &[]).await;
    }
    let list =
        async |request: &Request| world.reader.list(request, &stored(&store).await).await.unwrap().errors;
    let [new, old] = <[_; 2]>::try_from(list(&last_hour()).await).unwrap();
    assert_eq!(world.reader.news(&mut watch, &Marks::new(), NOW_NS).await.unwrap().len(), 1);

    store.merge(&tenant, &old.id, std::slice::from_ref(&new.id)).await.unwrap();
    let [merged] = <[_; 1]>::try_from(list(&last_hour()).await).unwrap();
    assert_eq!((&merged.id, merged.count, &*merged.message), (&old.id, 3, "no stock"));
    assert_eq!(merged.merged_ids, [&*old.id, &*new.id]);
    let detail = world.reader.detail(&new.id, &last_hour(), &stored(&store).await).await.unwrap();
    assert_eq!((&detail.group.id, detail.occurrences.len()), (&old.id, 3));
    assert_eq!(world.reader.news(&mut watch, &stored(&store).await, NOW_NS).await.unwrap(), []);

    store.set(&tenant, Subject::Error, &old.id, MarkState::Ignored, "").await.unwrap();
    let without_target = list(&Request::new(TimeRange::new(ago(10), NOW_NS))).await.remove(0);
    assert_eq!((without_target.state, without_target.is_new), (State::Ignored, false));

    store.unmerge(&tenant, &new.id).await.unwrap();
    let states = Vec::from_iter(list(&last_hour()).await.iter().map(|group| (group.count, group.state)));
    assert_eq!(states, [(1, State::Unresolved), (2, State::Ignored)]);
    assert_eq!(world.reader.news(&mut watch, &stored(&store).await, NOW_NS).await.unwrap().len(), 1);
}

#[tokio::test]
async fn merges_form_bounded_sets_and_keep_their_stored_form() {
    let store = store();
    let tenant = Tenant::single();
    let id = crate::id::format_id;
    store.merge(&tenant, &id(0xbb), &[id(0xaa)]).await.unwrap();
    store.settle(&tenant, &Marks::new()).await.unwrap();
    let text = serde_json::to_string(&stored(&store).await).unwrap();
    assert_eq!(text, include_str!("../golden/merged-errors.json").trim());

    store.merge(&tenant, &id(0xaa), &[id(0xbb), id(0xcc)]).await.unwrap();
    assert_eq!(super::Merges::of(&stored(&store).await).set_of(0xcc).len(), 3);
    for (ids, text) in [(vec![], "no other group"), (vec!["x".to_owned()], "not the id")] {
        assert!(store.merge(&tenant, &id(1), &ids).await.unwrap_err().to_string().contains(text));
    }
    let error = store.merge(&tenant, &id(0xaa), &Vec::from_iter((0..98).map(id))).await.unwrap_err();
    assert!(error.to_string().contains("101 groups"), "{error}");
    store.unmerge(&tenant, &id(0xcc)).await.unwrap();
    assert_eq!(store.unmerge(&tenant, &id(0xaa)).await.unwrap_err().kind(), ErrorKind::Missing);
}
