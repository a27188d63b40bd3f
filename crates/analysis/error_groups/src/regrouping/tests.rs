//! `golden/former-errors.json` was written by a release with the former fingerprints. It ignores "provider answered HTTP 401", and
//! resolves "GET /products/red-shoes failed".

use crate::tests::{NOW_NS, World, ago, last_hour};
use crate::{MarkStore, Marks, Request, State, Subject, Watch};
use base::Clock;
use model::{Tenant, TimeRange};
use tenant_state::{Documents, Edit, StateKind};

const IGNORED_ID: &str = "abe831356269bab4";

struct Installation {
    world: World,
    store: MarkStore,
}

impl Installation {
    /// A server that was upgraded ten minutes ago, with the `lines` of so many minutes ago.
    async fn new(document: &'static str, lines: &[(i64, &str)]) -> Self {
        let world = World::new();
        let documents = Documents::in_memory(StateKind::Marks);
        let content = |_| Ok(Edit::Replace(document.as_bytes().to_vec(), ()));
        documents.update(&format!("{}/errors", Tenant::single()), content).await.unwrap();
        for (minutes, line) in lines {
            let level = if line.starts_with("INFO") { "info" } else { "error" };
            world.line("shop", ago(*minutes), line, &[("detected_level", level)]).await;
        }
        Self { world, store: MarkStore::new(documents, quota::Quotas::default(), Clock::manual(ago(10))) }
    }

    async fn with_marks(lines: &[(i64, &str)]) -> Self {
        Self::new(include_str!("../golden/former-errors.json"), lines).await
    }

    async fn marks(&self) -> Marks {
        let mut marks = self.store.list(&Tenant::single(), Subject::Error).await.unwrap();
        self.store.add_upgrade_time(&mut marks);
        marks
    }

    /// Lists and settles, as a request does.
    async fn states(&self, request: &Request) -> Vec<String> {
        let list = self.world.reader.list(request, &self.marks().await).await.unwrap();
        self.store.settle(&Tenant::single(), &list.settled).await.unwrap();
        let mut states =
            Vec::from_iter(list.errors.iter().map(|one| format!("{} {:?}", one.message, one.state)));
        states.sort();
        states
    }

    /// The titles of the news that may begin an alert.
    async fn alerts(&self) -> Vec<String> {
        let news = self.world.reader.news(&mut Watch::default(), &self.marks().await, NOW_NS).await.unwrap();
        news.into_iter().map(|news| news.title).collect()
    }
}

#[tokio::test]
async fn failures_from_before_the_upgrade_stay_ignored_and_a_later_one_is_seen() {
    let [old, hidden, new] = ["401", "503", "429"].map(|code| format!("provider answered HTTP {code}"));
    let mut upgraded =
        Installation::with_marks(&[(90, &old), (12, &hidden), (4, &hidden), (3, &old), (2, &new)]).await;
    assert_eq!(upgraded.alerts().await, [&*new]);
    let detail =
        upgraded.world.reader.detail(IGNORED_ID, &last_hour(), &upgraded.marks().await).await.unwrap();
    assert_eq!(
        (&detail.group.message, detail.group.state, detail.occurrences.len()),
        (&hidden, State::Ignored, 2)
    );
    assert!(detail.notes[0].contains("now form 3 groups"), "{:?}", detail.notes);
    let open = Request { state: Some(State::Unresolved), ..last_hour() };
    assert_eq!(upgraded.states(&open).await, [format!("{new} Unresolved")]);
    let expected = [format!("{old} Ignored"), format!("{new} Unresolved"), format!("{hidden} Ignored")];
    assert_eq!(upgraded.states(&last_hour()).await, expected);

    // The decisions outlive the occurrences that led to them.
    upgraded.world = Installation::with_marks(&[(9, &new), (1, &old), (1, &hidden)]).await.world;
    assert_eq!(upgraded.states(&last_hour()).await, expected);
    upgraded.store.remove(&Tenant::single(), Subject::Error, &detail.group.id).await.unwrap();
    assert_eq!(upgraded.states(&open).await, [format!("{new} Unresolved"), format!("{hidden} Unresolved")]);
}

#[tokio::test]
async fn a_failure_stays_ignored_unless_it_is_known_to_have_begun_later() {
    let [one, other] = ["provider answered HTTP 401", "provider answered HTTP 503"];
    for lines in [&[(90, "INFO fine"), (2, one)][..], &[(9, one), (8, other), (1, one), (1, other)]] {
        let upgraded = Installation::with_marks(lines).await;
        assert_eq!(upgraded.alerts().await, [""; 0]);
        assert_eq!(
            upgraded.states(&Request { state: Some(State::Unresolved), ..last_hour() }).await,
            [""; 0]
        );
    }
}

#[tokio::test]
async fn joined_groups_take_the_state_of_a_part() {
    let upgraded =
        Installation::with_marks(&[(90, "GET /products/red-shoes failed"), (5, "GET /products/hat failed")])
            .await;
    assert_eq!(upgraded.states(&last_hour()).await, ["GET /products/hat failed Regressed"]);
    let time_ns = upgraded.marks().await[IGNORED_ID].time_ms * base::unit::MS_NS - base::unit::HOUR_NS;
    upgraded.world.line("shop", time_ns, "GET /products/red-shoes failed", &[]).await;
    let before_mark = Request::new(TimeRange::new(time_ns, time_ns + 1));
    assert_eq!(upgraded.states(&before_mark).await, ["GET /products/red-shoes failed Resolved"]);
}

#[tokio::test]
async fn new_errors_begin_an_alert_on_both_sides_of_the_upgrade() {
    let crash =
        |text| format!("INFO placed\npanic: {text}\n\ngoroutine 1 [running]:\nmain.main()\n\t/a.go:7 +0x4b");
    let early = crash("early");
    let late = crash("late");
    let lines =
        [(90, "HTTP 401"), (12, "HTTP 503"), (12, &early), (12, "fresh"), (5, "HTTP 429"), (5, &late)];
    let mut alerts = Installation::new("{}", &lines).await.alerts().await;
    alerts.sort();
    assert_eq!(alerts, ["HTTP 429", "HTTP 503", "fresh", "panic: early", "panic: late"]);
}

#[tokio::test]
async fn a_mark_from_before_hosts_were_told_apart_covers_only_the_hosts_of_its_time() {
    let [old, new] =
        ["orders", "catalog"].map(|host| format!("Error: http://{host}\n    at call (/app/web.js:6:25)"));
    let upgraded = Installation::with_marks(&[(90, &old), (30, &old), (3, &old), (2, &new)]).await;
    let previous = exceptions::Exception::of_log(&old, []).previous_fingerprints()[0].unwrap();
    let id = crate::id::format_id(exceptions::group_number("shop", previous));
    upgraded.store.set(&Tenant::single(), Subject::Error, &id, crate::MarkState::Ignored, "").await.unwrap();
    assert_eq!(upgraded.states(&last_hour()).await, ["http://catalog Unresolved", "http://orders Ignored"]);
}

fn failed_connection(reason: &str) -> String {
    format!(
        "Traceback (most recent call last):\n  File \"/srv/db.py\", line 7, in open\n    connect()\n\
         psycopg2.OperationalError: connection to server failed: {reason}"
    )
}

/// The id that the releases which read three words of a database's message give to every [`failed_connection`].
const CONNECTION_ID: &str = "0dedc269fa62c50c";

#[tokio::test]
async fn a_mark_from_before_the_errors_of_a_database_were_told_apart_covers_only_those_of_its_time() {
    let [old, new] = ["Connection refused", "wrong password"].map(failed_connection);
    let upgraded = Installation::new("{}", &[(90, &old), (30, &old), (3, &old), (2, &new)]).await;
    assert_eq!(upgraded.alerts().await, ["OperationalError: connection to server failed: wrong password"]);
    upgraded
        .store
        .set(&Tenant::single(), Subject::Error, CONNECTION_ID, crate::MarkState::Ignored, "")
        .await
        .unwrap();
    let expected = ["Connection refused Ignored", "wrong password Unresolved"];
    assert_eq!(
        upgraded.states(&last_hour()).await,
        expected.map(|end| format!("connection to server failed: {end}"))
    );
}

#[test]
fn a_state_that_an_earlier_release_has_declined_stays_declined() {
    let ignored = crate::Mark { state: crate::MarkState::Ignored, ..crate::Mark::neutral(7) };
    let marks =
        Marks::from([("oldest".to_owned(), ignored), ("previous".to_owned(), crate::Mark::neutral(7))]);
    for ids in [["oldest", "previous"], ["previous", "oldest"]] {
        let former = ids.map(|id| crate::Aliases { everywhere: id.to_owned(), ..Default::default() }).into();
        assert_eq!(crate::marks::of_error(&marks, &crate::Aliases { former, ..Default::default() }), None);
    }
}

#[tokio::test]
async fn the_query_of_a_database_error_names_its_reason() {
    let upgraded = Installation::new("{}", &[(3, &failed_connection("wrong password for \"ann\""))]).await;
    let list = upgraded.world.reader.list(&last_hour(), &Marks::new()).await.unwrap();
    assert!(list.errors[0].query.text.ends_with(r#"failed: wrong password for""#), "{:?}", list.errors);
    assert_eq!(list.errors[0].system, Some("postgresql"));
}

#[tokio::test]
async fn a_mark_from_when_a_message_had_a_part_of_its_header_still_applies() {
    let line = "2027/01/10 01:50:55 [error] 15#15: *8 connect() failed";
    let upgraded = Installation::new("{}", &[(90, line), (3, line)]).await;
    let former =
        exceptions::Exception { message: "15#15: *8 connect() failed".to_owned(), ..Default::default() };
    let id = former.group_id("shop");
    upgraded.store.set(&Tenant::single(), Subject::Error, &id, crate::MarkState::Ignored, "").await.unwrap();
    assert_eq!(upgraded.states(&last_hour()).await, ["connect() failed Ignored"]);
}

#[tokio::test]
async fn errors_that_were_stored_without_a_level_and_failed_requests_begin_no_alert() {
    let celery = "[2027-01-10 01:53:09,573: ERROR/MainProcess] no broker";
    let request = r#"10.0.0.1 - - [10/Jan/2027:01:50:55 +0000] "GET /users/17 HTTP/1.1" 502 157"#;
    let upgraded = Installation::new("{}", &[(3, celery), (3, request), (3, "fresh")]).await;
    upgraded.world.line("shop", ago(90), celery, &[("detected_level", "unknown")]).await;
    assert_eq!(upgraded.alerts().await, ["fresh"]);
    let list = upgraded.world.reader.list(&last_hour(), &Marks::new()).await.unwrap();
    let failure = list.errors.iter().find(|one| one.message == "GET /users/{id} answered 502").unwrap();
    let stages = r#"| parse | status="502" | method="GET" | route="/users/{id}""#;
    assert!(failure.query.text.ends_with(stages), "{failure:?}");
}
