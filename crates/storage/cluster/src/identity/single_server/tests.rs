use super::*;
use crate::member::Member;
use base::Clock;
use bucket::Connection;
use tokio::task::JoinHandle;

/// A running server, which is killed when this is dropped.
struct Server {
    claim: Arc<SingleServerClaim>,
    running: JoinHandle<Error>,
}

impl Drop for Server {
    fn drop(&mut self) {
        self.running.abort();
    }
}

/// Starts the server with this `number` on the disk `disk`.
async fn start(bucket: &Bucket, number: u64, disk: &str) -> Result<Server> {
    start_refusing(bucket, number, disk, None).await
}

/// Like [`start`], with the `refusal` of an empty bucket.
async fn start_refusing(bucket: &Bucket, number: u64, disk: &str, refusal: Option<String>) -> Result<Server> {
    let own = Member {
        incarnation: number,
        disk: disk.into(),
        ..Member::new(&format!("server-{number}"), "", Vec::new())
    };
    let members = Members::new(own, Clock::System);
    let record = InstallationRecord::open(bucket).await;
    let claim = SingleServerClaim::open(bucket, &members, "", DiskFacts::default(), record, refusal).await?;
    let kept = claim.clone();
    Ok(Server { claim, running: tokio::spawn(async move { kept.run().await }) })
}

#[tokio::test(start_paused = true)]
async fn the_later_of_two_servers_stops_and_never_deletes() {
    let ways = [
        ("other", Connection::Works),
        ("first", Connection::Works),
        ("other", Connection::Refuses),
        ("first", Connection::Hangs),
    ];
    for (disk, connection) in ways {
        for delay_s in [1, 7, 19, 20, 21, 61, 4000] {
            let bucket = Bucket::memory();
            let case = format!("{disk} {connection:?} {delay_s}");
            let first = start(&bucket, 1, "first").await.unwrap();
            sleep(Duration::from_secs(delay_s)).await;
            let of_second = bucket.reconnect();
            of_second.set_connection(connection);
            let refusal = match start(&of_second, 2, disk).await {
                Err(refusal) => refusal,
                Ok(mut second) => {
                    assert_ne!(
                        (disk, connection),
                        ("other", Connection::Works),
                        "this start can know at once"
                    );
                    of_second.set_connection(Connection::Works);
                    while !second.running.is_finished() {
                        assert!(!second.claim.is_undisputed(), "{case}");
                        sleep(Duration::from_millis(200)).await;
                    }
                    second.claim.withdraw().await;
                    (&mut second.running).await.unwrap()
                }
            };
            assert!(
                refusal.to_string().starts_with("the single server server-1 is running"),
                "{case}: {refusal}"
            );
            sleep(Duration::from_secs(120)).await;
            assert!(first.claim.is_undisputed() && !first.running.is_finished(), "{case}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn of_two_servers_that_start_together_one_stays() {
    let bucket = Bucket::memory();
    let first = start(&bucket, 1, "a").await.unwrap();
    let second = start(&bucket.reconnect(), 2, "b").await.unwrap();
    sleep(Duration::from_secs(60)).await;
    assert_eq!([first.running.is_finished(), second.running.is_finished()], [false, true]);
}

#[tokio::test(start_paused = true)]
async fn a_successor_keeps_the_id_and_waits_only_for_a_server_that_may_be_running() {
    for (is_killed, disk, waited_s) in [(false, "new", 0), (true, "first", 0), (true, "new", 24)] {
        let bucket = Bucket::memory();
        let first = start(&bucket, 1, "first").await.unwrap();
        sleep(Duration::from_secs(5)).await;
        let claim = first.claim.clone();
        let started = Instant::now();
        drop(first);
        if !is_killed {
            claim.withdraw().await;
        }
        let second = start(&bucket, 2, disk).await.unwrap();
        assert_eq!(started.elapsed().as_secs(), waited_s);
        assert_eq!(second.claim.installation_id().unwrap(), claim.installation_id().unwrap());
        sleep(Duration::from_secs(61)).await;
        assert!(second.claim.is_undisputed() && !second.running.is_finished());
    }
}

#[tokio::test(start_paused = true)]
async fn a_server_starts_without_the_bucket() {
    let bucket = Bucket::memory();
    let started = Instant::now();
    bucket.set_connection(Connection::Hangs);
    let server = start(&bucket, 1, "a").await.unwrap();
    assert_eq!((started.elapsed().as_secs(), server.claim.is_undisputed()), (3, false));
    bucket.set_connection(Connection::Works);
    sleep(Duration::from_secs(90)).await;
    assert!(server.claim.is_undisputed() && server.claim.installation_id().is_some());
}

#[tokio::test(start_paused = true)]
async fn a_late_bucket_that_must_have_data_is_refused_only_if_it_is_empty() {
    for is_empty in [true, false] {
        let bucket = Bucket::memory();
        if !is_empty {
            bucket.put("catalogue/1", "x".into()).await.unwrap();
        }
        let of_server = bucket.reconnect();
        of_server.set_connection(Connection::Refuses);
        let server = start_refusing(&of_server, 1, "a", Some("it is empty".to_owned())).await.unwrap();
        of_server.set_connection(Connection::Works);
        sleep(Duration::from_secs(90)).await;
        assert_eq!(server.running.is_finished(), is_empty);
        assert_eq!(bucket.list("cluster").await.unwrap().is_empty(), is_empty);
    }
}
