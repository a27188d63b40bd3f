use super::*;
use crate::disk_list::DiskList;
use crate::format_record::{FormatRecord, Wait};
use crate::member::Role;
use crate::membership::Membership;
use crate::transport::NoTransport;
use base::Clock;
use bucket::Bucket;

fn member(name: &str, zone: &str) -> Member {
    Member { zone: zone.to_owned(), state: State::Active, ..Member::new(name, name, vec![Role::Ingester]) }
}

/// Followers of `own` among `members` with their zones.
fn row(own: &str, members: &[(&str, &str)], dead: &[&str], suspects: &[&str]) -> Vec<String> {
    let zone = members.iter().find(|(name, _)| *name == own).unwrap().1;
    let mut membership = Membership::new(member(own, zone), 0);
    for (name, zone) in members.iter().filter(|(name, _)| *name != own) {
        let other = Membership::new(member(name, zone), 0);
        membership.merge(other.news_of(&[(*name).into()], 0), 0).unwrap();
    }
    dead.iter().for_each(|name| membership.suspect(name));
    let suspects: Vec<Arc<str>> = suspects.iter().map(|name| (*name).into()).collect();
    let view = View::new(&membership, 0);
    followers(&view, &suspects).iter().map(|status| status.member.name.to_string()).collect()
}

#[test]
fn followers_are_the_next_by_name() {
    let members = [("a", ""), ("b", ""), ("c", ""), ("d", "")];
    assert_eq!(row("a", &members, &[], &[]), ["b", "c", "d"]);
    assert_eq!(row("c", &members, &[], &[]), ["d", "a", "b"]);
    assert_eq!(row("c", &members, &["d"], &[]), ["a", "b"]);
    assert_eq!(row("c", &members, &[], &["d"]), ["a", "b", "d"]);
    assert_eq!(row("a", &members[..1], &[], &[]), [] as [&str; 0]);
}

#[test]
fn a_release_that_cannot_read_the_format_version_gets_no_copies() {
    for (stored, expected) in [(4, &["b", "c"][..]), (5, &["c"])] {
        let member = |name, reads| {
            let format =
                FormatRecord { release: String::new(), reads, stored: Some(stored), wait: Wait::default() };
            Member { format: Some(format), ..member(name, "") }
        };
        let mut membership = Membership::new(member("a", 5), 0);
        for (name, reads) in [("b", 4), ("c", 5)] {
            membership.merge(Membership::new(member(name, reads), 0).news_of(&[name.into()], 0), 0).unwrap();
        }
        let view = View::new(&membership, 0);
        let names: Vec<&str> = followers(&view, &[]).iter().map(|status| &*status.member.name).collect();
        assert_eq!(names, expected);
    }
}

#[test]
fn other_zones_come_first() {
    let members = [("a1", "a"), ("a2", "a"), ("b1", "b"), ("b2", "b"), ("c1", "c"), ("c2", "c")];
    assert_eq!(row("a1", &members, &[], &[]), ["b1", "c1", "b2", "c2", "a2"]);
    assert_eq!(row("a2", &members, &[], &[]), ["b2", "c2", "b1", "c1", "a1"]);
    assert_eq!(row("a1", &members, &["c1", "c2"], &[]), ["b1", "b2", "a2"]);
    assert_eq!(row("a1", &members, &[], &["b1", "b2", "c1"]), ["c2", "b1", "c1", "b2", "a2"]);
    assert_eq!(row("a1", &members[..4], &[], &[]), ["b1", "a2", "b2"]);
}

#[tokio::test]
async fn no_plan_relies_on_the_own_zone() {
    let members = Members::new(member("a1", "a"), Clock::manual(0));
    let list = Arc::new(DiskList::new(Bucket::memory(), Clock::manual(0)));
    let announcements = Announcements::new(members.clone(), list);
    let known = members.clone();
    let registry = Registry::default();
    let replicator =
        Replicator::new(Arc::new(NoTransport), known, Suspects::default(), 3, announcements, &registry);
    for (name, zone) in [("a2", "a"), ("b1", "b"), ("c1", "c")] {
        let other = member(name, zone);
        replicator.0.receipts.lock().insert(other.name.clone(), (other.incarnation, other.disk_id()));
        members.merge(Membership::new(other, 0).news_of(&[name.into()], 0)).unwrap();
    }
    members.suspect("c1");
    let planned = CopySet { disks: vec!["disk of b1".into()], least: 1 };
    assert_eq!(replicator.0.plan(&members.view()), (2, planned));
}

#[tokio::test(start_paused = true)]
async fn rows_that_were_taken_alone_stay_announced_until_they_are_stored() {
    let members = Members::new(Member { disk: "1c".into(), ..member("a", "") }, Clock::manual(0));
    members.set_missing_disks(Vec::new());
    let list = Arc::new(DiskList::new(Bucket::memory(), Clock::manual(0)));
    let announcements = Announcements::new(members.clone(), list);
    let known = members.clone();
    let registry = Registry::default();
    let replicator =
        Replicator::new(Arc::new(NoTransport), known, Suspects::default(), 3, announcements, &registry);
    let log = LogName(7);
    let state = |stored_to, last| {
        let at = |sequence| RecordPosition { segment: 1, sequence };
        let name = Some(log.to_string().into());
        [LogState { name, replayed: None, last: at(last), stored_to: at(stored_to) }]
    };
    assert!(replicator.is_needed(), "the first row is announced");
    let record = LogCopy { log, segment: 1, sequence: 1, batch: Bytes::new() };
    replicator.copy(record).await.unwrap();
    assert!(!replicator.is_needed(), "the second row is taken alone");
    let other = Membership::new(member("b", ""), 0);
    members.merge(other.news_of(&["b".into()], 0)).unwrap();
    // A flush has stored the first row.
    replicator.prune(&state(1, 2)).await;
    assert_eq!(replicator.announced_copies(), [CopySet::default()]);
    assert_eq!(replicator.rows_in_memory(&state(1, 2))[0], BTreeSet::from([Disks::new()]));
    tokio::time::advance(LOG_TIMEOUT).await;
    replicator.prune(&state(1, 2)).await;
    assert_eq!(replicator.announced_copies(), [CopySet::default()]);
    replicator.prune(&state(2, 2)).await;
    assert_eq!(replicator.announced_copies(), Vec::<CopySet>::new());
}
