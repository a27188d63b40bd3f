use super::*;
use crate::member::{Member, Role};
use crate::membership::Membership;
use base::unit::HOUR_NS;
use bucket::Connection;

fn disk(id: &str, least: usize) -> Disk {
    numbered(id, 7, least)
}

fn numbered(id: &str, number: u64, least: usize) -> Disk {
    let copies = vec![CopySet { disks: vec!["x".into(), "y".into()], least }];
    Disk { id: id.into(), node: format!("node of {id}").into(), number, copies }
}

#[tokio::test]
async fn the_newest_object_of_each_disk_counts() {
    let bucket = Bucket::memory();
    let clock = Clock::manual(9);
    assert_eq!([2, 9].map(|last| DiskList::new(bucket.clone(), clock.clone()).next_number(last)), [9, 10]);
    let a = DiskList::new(bucket.clone(), clock.clone());
    let b = DiskList::new(bucket.clone(), clock);
    a.write(&disk("a", 1), Vec::new()).await.unwrap();
    b.write(&disk("b", 1), Vec::new()).await.unwrap();
    let newer = numbered("a", 8, 2);
    a.write(&newer, Vec::new()).await.unwrap();
    a.delete_outdated("a").await;
    assert_eq!(b.read().await.unwrap(), [newer, disk("b", 1)]);
    assert_eq!(bucket.list(PREFIX).await.unwrap().len(), 2, "earlier objects are deleted");
    // The disk has reported something new since `b` has read the list.
    b.remove("a", 7).await.unwrap();
    assert_eq!(a.read().await.unwrap().len(), 2);
    b.remove("a", 8).await.unwrap();
    assert_eq!(a.read().await.unwrap(), [disk("b", 1)]);
}

#[tokio::test]
async fn a_node_has_its_disk_until_its_record_tells_another_one() {
    let clock = Clock::manual(9);
    let list = DiskList::new(Bucket::memory(), clock.clone());
    let members = Members::new(Member::new("own", "own", vec![Role::Ingester]), clock);
    list.write(&disk("a", 1), Vec::new()).await.unwrap();
    let owner = disk("a", 1).node;
    let name = &*owner;
    let first = Member { disk: "a".into(), ..Member::new(name, name, vec![Role::Ingester]) };
    let replaced = Member { version: 2, disk: "b".into(), ..first.clone() };
    for (record, missing) in [(first, 0), (replaced, 1)] {
        let news = Membership::new(record, 9).news_of(&[name.into()], 9);
        members.merge(news).unwrap();
        list.find_missing(&members).await.unwrap();
        assert_eq!(members.view().missing_disks().len(), missing);
    }
}

#[tokio::test]
async fn a_server_remembers_the_newest_of_its_lost_disks() {
    let clock = Clock::manual(9);
    let list = DiskList::new(Bucket::memory(), clock.clone());
    let members = Members::new(Member::new("own", "own", vec![Role::Ingester]), clock);
    for number in 0..15 {
        let copies = vec![CopySet::default()];
        let id: Arc<str> = format!("{:02}", 14 - number).into();
        list.write(&Disk { node: id.clone(), id, number, copies }, Vec::new()).await.unwrap();
    }
    list.write(&disk("with copies", 1), Vec::new()).await.unwrap();
    list.find_missing(&members).await.unwrap();
    list.forget_oldest(&members).await.unwrap();
    let left: Vec<_> = list.read().await.unwrap().into_iter().map(|disk| disk.id).collect();
    assert_eq!((left.len(), &*left[0], &*left[9], &*left[10]), (11, "00", "09", "with copies"));
    assert_eq!(members.view().missing_disks().len(), 11);
}

/// A node that has read a list with the missing disk `a`, and has a local copy.
async fn node_beside_a_missing_disk(bucket: &Bucket, clock: &Clock) -> (DiskList, Members) {
    bucket.set_local_copy(Bucket::memory());
    let (list, members) = start(bucket, clock).await;
    list.write(&disk("a", 1), Vec::new()).await.unwrap();
    list.find_missing(&members).await.unwrap();
    list.remember(&members).await;
    (list, members)
}

async fn start(bucket: &Bucket, clock: &Clock) -> (DiskList, Members) {
    let list = DiskList::new(bucket.clone(), clock.clone());
    let members = Members::new(Member::new("own", "own", vec![Role::Ingester]), clock.clone());
    list.recall(&members).await;
    (list, members)
}

async fn expire(bucket: &Bucket) {
    for object in bucket.list(PREFIX).await.unwrap() {
        bucket.delete(&object.name).await.unwrap();
    }
}

#[tokio::test]
async fn only_a_mark_releases_a_disk_and_a_vanished_object_is_put_back() {
    let bucket = Bucket::memory();
    let clock = Clock::manual(9);
    let (list, members) = node_beside_a_missing_disk(&bucket, &clock).await;
    expire(&bucket).await;
    assert_eq!(list.find_missing(&members).await.unwrap().removed, []);
    assert_eq!(members.view().missing_disks(), [disk("a", 1)]);
    assert_eq!((list.read().await.unwrap(), bucket.repairs()[0].count), (vec![disk("a", 1)], 1));
    // The bucket takes the mark, and refuses to delete the object.
    bucket.put(&mark_name("a", 7, 9), bytes::Bytes::new()).await.unwrap();
    assert_eq!(list.read().await.unwrap(), []);
    assert_eq!(list.find_missing(&members).await.unwrap().removed, [(disk("a", 1).node, "a".into())]);
    members.release(&disk("a", 1).node, "a");
    clock.advance(25 * HOUR_NS);
    let (list, members) = start(&bucket, &clock).await;
    list.find_missing(&members).await.unwrap();
    assert_eq!(bucket.list(PREFIX).await.unwrap(), [], "old marks are deleted");
}

#[tokio::test]
async fn the_local_copy_stands_in_for_the_list_and_an_old_one_brings_nothing_back() {
    for (age_ns, kept) in [(HOUR_NS, 1), (30 * HOUR_NS, 0)] {
        let bucket = Bucket::memory();
        let clock = Clock::manual(9);
        node_beside_a_missing_disk(&bucket, &clock).await;
        expire(&bucket).await;
        clock.advance(age_ns);
        let (list, members) = start(&bucket, &clock).await;
        assert!(members.view().knows_disks());
        assert_eq!(members.view().missing_disks(), [disk("a", 1)]);
        list.find_missing(&members).await.unwrap();
        assert_eq!((members.view().missing_disks().len(), list.read().await.unwrap().len()), (kept, kept));
    }
}

#[tokio::test]
async fn a_release_that_the_bucket_has_not_taken_reaches_others_and_is_repeated() {
    let bucket = Bucket::memory();
    let clock = Clock::manual(9);
    let (list, members) = node_beside_a_missing_disk(&bucket, &clock).await;
    let other = Members::new(Member::new("other", "other", vec![Role::Querier]), clock.clone());
    let other_list = DiskList::new(bucket.reconnect(), clock);
    other_list.find_missing(&other).await.unwrap();
    list.release(&disk("a", 1), &members);
    other.merge(members.read(|membership, now_ns| membership.news_of(&["own".into()], now_ns))).unwrap();
    assert_eq!(other_list.find_missing(&other).await.unwrap().removed.len(), 1);
    list.find_missing(&members).await.unwrap();
    assert_eq!((members.view().missing_disks().len(), other_list.read().await.unwrap().len()), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn a_replaced_disk_is_missed_without_the_bucket() {
    let bucket = Bucket::memory();
    let clock = Clock::manual(9);
    let (list, members) = start(&bucket, &clock).await;
    list.find_missing(&members).await.unwrap();
    bucket.set_connection(Connection::Hangs);
    let Disk { id, node, number, copies } = disk("a", 1);
    let first = Member { disk: id, ..Member::new(&node, &node, vec![Role::Ingester]) };
    let announced = Member { copies_number: number, copies, ..first.clone() };
    let replaced = Member { incarnation: 3, disk: "b".into(), ..first.clone() };
    for record in [announced, Member { incarnation: 2, ..first }, replaced] {
        assert_eq!(members.view().missing_disks(), []);
        members.merge(Membership::new(record, 9).news_of(std::slice::from_ref(&node), 9)).unwrap();
        assert!(list.find_missing(&members).await.is_err());
    }
    assert_eq!(members.view().missing_disks(), [disk("a", 1)]);
}

#[test]
fn a_released_disk_is_not_missed_again_when_its_node_returns_with_another_one() {
    let members = Members::new(Member::new("own", "own", vec![Role::Ingester]), Clock::manual(9));
    let Disk { id, node, number, copies } = disk("a", 1);
    let first = Member { disk: id, ..Member::new(&node, &node, vec![Role::Ingester]) };
    let news = |record| Membership::new(record, 9).news_of(std::slice::from_ref(&node), 9);
    members.merge(news(Member { copies_number: number, copies, ..first.clone() })).unwrap();
    members.release(&node, "a");
    members.merge(news(Member { incarnation: 3, disk: "b".into(), ..first })).unwrap();
    assert_eq!(members.view().missing_disks(), []);
}

#[tokio::test]
async fn the_local_copy_does_not_bring_back_what_the_own_disk_has_withdrawn() {
    let bucket = Bucket::memory();
    let clock = Clock::manual(9);
    let (list, _) = node_beside_a_missing_disk(&bucket, &clock).await;
    list.remove("a", 7).await.unwrap();
    let own = Member { disk: "a".into(), ..Member::new("own", "own", vec![Role::Ingester]) };
    let list = DiskList::new(bucket, clock.clone());
    let members = Members::new(own, clock);
    list.recall(&members).await;
    assert_eq!(members.announced_disks(), [disk("a", 1)]);
    list.find_missing(&members).await.unwrap();
    assert_eq!(members.announced_disks(), []);
}

#[tokio::test]
async fn the_report_of_a_lost_disk_ends_with_its_announcement() {
    let bucket = Bucket::memory();
    let clock = Clock::manual(9);
    let (list, _) = node_beside_a_missing_disk(&bucket, &clock).await;
    let is_reported = async || {
        let command = DiskList::new(bucket.reconnect(), clock.clone());
        command.read().await.unwrap().iter().any(|disk| command.is_reported_lost(disk))
    };
    assert!(!is_reported().await);
    list.report_loss(&disk("a", 1)).await;
    assert!(is_reported().await);
    list.write(&numbered("a", 8, 1), Vec::new()).await.unwrap();
    assert!(!is_reported().await);
    list.delete_outdated("a").await;
    assert_eq!(bucket.list(PREFIX).await.unwrap().len(), 1);
}

#[test]
fn objects_stay_readable() {
    assert_eq!(local_list::decode(include_bytes!("known-disks-1.txt")).unwrap(), [disk("a", 1)]);
    let golden: &[u8] = include_bytes!("disk-1.txt");
    assert_eq!(decode_entry("a", 7, golden).unwrap().0, disk("a", 1));
    assert_eq!(encode(&disk("a", 1), Vec::new()).unwrap(), golden);
}

#[test]
fn damaged_objects_are_refused() {
    let good = encode(&disk("a", 1), Vec::new()).unwrap();
    for at in 0..good.len() {
        let mut bad = good.clone();
        bad[at] ^= 1;
        assert!(decode_entry("a", 7, &bad).is_err(), "byte {at}");
        assert!(decode_entry("a", 7, &good[..at]).is_err(), "{at} bytes");
    }
    let newer = String::from_utf8(good).unwrap().replacen("disk 1 ", "disk 2 ", 1);
    assert_eq!(decode_entry("a", 7, newer.as_bytes()).unwrap_err().kind(), ErrorKind::Invalid);
}
