use super::*;
use crate::member::Role;
use crate::membership::Membership;

fn disk(id: &str, least: usize) -> Disk {
    numbered(id, 7, least)
}

fn numbered(id: &str, number: u64, least: usize) -> Disk {
    let copies = vec![CopySet { disks: vec!["x".into(), "y".into()], least }];
    Disk { id: id.into(), node: format!("node of {id}").into(), number, copies }
}

#[tokio::test]
async fn the_newest_object_of_each_disk_counts() {
    let (bucket, clock) = (Bucket::memory(), Clock::manual(9));
    assert_eq!([2, 9].map(|last| DiskList::new(bucket.clone(), clock.clone()).next_number(last)), [9, 10]);
    let (a, b) = (DiskList::new(bucket.clone(), clock.clone()), DiskList::new(bucket.clone(), clock));
    a.write(&disk("a", 1)).await.unwrap();
    b.write(&disk("b", 1)).await.unwrap();
    let newer = numbered("a", 8, 2);
    a.write(&newer).await.unwrap();
    assert_eq!(b.read().await.unwrap(), [newer, disk("b", 1)]);
    assert_eq!(bucket.list(PREFIX).await.unwrap().len(), 2, "earlier objects are deleted");
    // The disk has told something new since `b` has read the list.
    b.remove("a", 7).await.unwrap();
    assert_eq!(a.read().await.unwrap().len(), 2);
    b.remove("a", 8).await.unwrap();
    assert_eq!(a.read().await.unwrap(), [disk("b", 1)]);
}

#[tokio::test]
async fn a_node_has_its_disk_until_its_record_tells_another_one() {
    let clock = Clock::manual(9);
    let (list, members) = (
        DiskList::new(Bucket::memory(), clock.clone()),
        Members::new(Member::new("own", "own", vec![Role::Ingester]), clock),
    );
    list.write(&disk("a", 1)).await.unwrap();
    let owner = disk("a", 1).node;
    let name = &*owner;
    // A node of an older release passes the record on without its disk.
    let cut = Member::new(name, name, vec![Role::Ingester]);
    for (record, missing) in [
        (cut.clone(), 0),
        (Member { version: 2, disk: "a".into(), ..cut.clone() }, 0),
        (Member { version: 3, disk: "b".into(), ..cut }, 1),
    ] {
        let news = Membership::new(record, 9).news_of(&[name.into()], 9);
        members.merge(news).unwrap();
        list.find_missing(&members).await.unwrap();
        assert_eq!(members.view().missing_disks().len(), missing);
    }
}

#[tokio::test]
async fn a_server_remembers_the_newest_of_its_lost_disks() {
    let clock = Clock::manual(9);
    let (list, members) = (
        DiskList::new(Bucket::memory(), clock.clone()),
        Members::new(Member::new("own", "own", vec![Role::Ingester]), clock),
    );
    for number in 0..15 {
        let copies = vec![CopySet::default()];
        let id: Arc<str> = format!("{:02}", 14 - number).into();
        list.write(&Disk { node: id.clone(), id, number, copies }).await.unwrap();
    }
    list.write(&disk("with copies", 1)).await.unwrap();
    list.find_missing(&members).await.unwrap();
    list.forget_oldest(&members).await.unwrap();
    let left: Vec<_> = list.read().await.unwrap().into_iter().map(|disk| disk.id).collect();
    assert_eq!((left.len(), &*left[0], &*left[9], &*left[10]), (11, "00", "09", "with copies"));
    assert_eq!(members.view().missing_disks().len(), 11);
}

#[test]
fn objects_stay_readable() {
    let golden: &[u8] = include_bytes!("disk-1.txt");
    assert_eq!(decode("a", 7, golden).unwrap(), disk("a", 1));
    assert_eq!(encode(&disk("a", 1)).unwrap(), golden);
}

#[test]
fn damaged_objects_are_refused() {
    let good = encode(&disk("a", 1)).unwrap();
    for at in 0..good.len() {
        let mut bad = good.clone();
        bad[at] ^= 1;
        assert!(decode("a", 7, &bad).is_err(), "byte {at}");
        assert!(decode("a", 7, &good[..at]).is_err(), "{at} bytes");
    }
    let newer = String::from_utf8(good).unwrap().replacen("disk 1 ", "disk 2 ", 1);
    assert_eq!(decode("a", 7, newer.as_bytes()).unwrap_err().kind(), ErrorKind::Invalid);
}
