use super::*;
use base::{ByteBudget, Clock};
use bucket::{Bucket, Connection};
use model::memory_store::MemoryStore;
use model::{
    Append as _, BatchBuilder, Completeness, Direction, Labels, LabelsRef, RowRef, ScanStats, Signal, Tenant,
    TimeRange,
};
use tenant_state::{Documents, StateKind};

fn selection() -> Selection {
    Selection {
        tenant: Tenant::single(),
        signal: Signal::Line,
        range: TimeRange::ALL,
        matchers: Vec::new(),
        predicates: Vec::new(),
        projection: Projection::ALL,
        reduction: None,
        direction: Direction::Forward,
        fields: Vec::new(),
        limit_hint: None,
        row_limit: Some(1),
        shard: None,
        running_at_ns: None,
        budget: ByteBudget::unbounded("query"),
        stats: Arc::new(ScanStats::default()),
        completeness: model::Completeness::REQUIRED,
    }
}

async fn lines(store: &VisibleRows) -> Vec<String> {
    let runs: Vec<Run> = store.select(selection()).try_collect().await.unwrap();
    let lines =
        runs.iter().flat_map(|run| run.rows.rows().map(|row| String::from_utf8_lossy(row.body).into_owned()));
    lines.collect()
}

fn streams() -> StreamQuery {
    StreamQuery {
        tenant: Tenant::single(),
        signal: Signal::Line,
        range: TimeRange::ALL,
        matchers: Vec::new(),
        completeness: Completeness::REQUIRED,
        budget: ByteBudget::unbounded("streams"),
        arrived_within_ns: None,
        keeps_runs: false,
    }
}

async fn push(store: &MemoryStore, received_ns: i64, app: &str, texts: &[&str]) {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, received_ns);
    let rows = (1..).zip(texts);
    let rows = rows.map(|(ts_ns, text)| RowRef { ts_ns, body: text.as_bytes(), metadata: LabelsRef::EMPTY });
    batch.add_rows(Labels::from_pairs([("app", app)]).as_ref(), rows);
    store.append(batch.build()).await.unwrap();
}

#[tokio::test]
async fn requests_hide_their_lines_at_once() {
    let store = Arc::new(MemoryStore::new());
    let tenant = Tenant::single();
    push(&store, 0, "a", &["one", "two"]).await;
    push(&store, 0, "b", &["one", "three"]).await;
    let bucket = Bucket::memory();
    bucket.set_connection(Connection::Refuses);
    let requests = Arc::new(DeleteRequests::new(
        Documents::open(&bucket, StateKind::DeleteRequests),
        Clock::manual(1_000_000),
    ));
    let visible = VisibleRows::new(store, requests.clone(), Pool::new(1).unwrap());
    assert!(visible.select(selection()).next().await.unwrap().is_err(), "the requests are not read yet");
    bucket.set_connection(Connection::Works);
    requests.refresh().await.unwrap();
    assert_eq!(visible.label_values(streams(), "app").await.unwrap(), ["a", "b"]);

    requests
        .add(&tenant, &[(Signal::Line, "{app=~\".+\"} |= \"one\"")], TimeRange::new(0, 10))
        .await
        .unwrap();
    let mut left = lines(&visible).await;
    left.sort();
    assert_eq!(left, ["three", "two"]);
    requests.add(&tenant, &[(Signal::Line, "{app=\"b\"}")], TimeRange::new(0, 10)).await.unwrap();
    assert_eq!(lines(&visible).await, ["two"]);
    assert_eq!(visible.label_values(streams(), "app").await.unwrap(), ["a"]);
    assert_eq!(visible.label_names(streams()).await.unwrap(), ["app"]);
}

#[tokio::test]
async fn the_first_query_after_a_pause_or_a_restart_in_an_outage_knows_the_requests() {
    let store = Arc::new(MemoryStore::new());
    let bucket = Bucket::memory();
    let copy = Bucket::memory();
    push(&store, 0, "a", &["one", "two"]).await;
    let clock = Clock::manual(1_000_000);
    let start = |connection| {
        let bucket = bucket.reconnect();
        bucket.set_local_copy(copy.clone());
        bucket.set_connection(connection);
        bucket.set_clock(clock.clone());
        let requests =
            Arc::new(DeleteRequests::new(Documents::open(&bucket, StateKind::DeleteRequests), clock.clone()));
        (
            VisibleRows::new(store.clone(), requests, Pool::new(1).unwrap()),
            tokio::spawn(tenant_state::keep_documents(&bucket)),
        )
    };
    let (paused, background) = start(Connection::Works);
    assert_eq!(lines(&paused).await[0], "one");
    while copy.size("deletes-received/@complete").await.and(copy.size("deletes/@complete").await).is_err() {
        tokio::task::yield_now().await;
    }
    background.abort();
    let other = DeleteRequests::new(Documents::open(&bucket, StateKind::DeleteRequests), clock.clone());
    other.refresh().await.unwrap();
    let query = [(Signal::Line, r#"{app="a"} |= "one""#)];
    other.add(&Tenant::single(), &query, TimeRange::new(0, 10)).await.unwrap();
    clock.advance(2 * base::unit::MINUTE_NS);
    assert_eq!(lines(&paused).await, ["two"]);
    assert_eq!(lines(&start(Connection::Refuses).0).await, ["two"]);
}

#[tokio::test]
async fn filters_see_the_alert_history_as_a_request_for_traces_has_rewritten_it() {
    let store = Arc::new(MemoryStore::new());
    let tenant = Tenant::single();
    let line = r#"{"annotations":{"evidence":"ada"},"labels":{"user":"7"}}"#;
    OwnStream::AlertHistory.write(&*store, &tenant, &[(1, line.to_owned())], 1).await.unwrap();
    push(&store, 0, "a", &["ada"]).await;
    let documents = Documents::in_memory(StateKind::DeleteRequests);
    let requests = Arc::new(DeleteRequests::new(documents, Clock::manual(1_000_000)));
    requests.refresh().await.unwrap();
    let visible = VisibleRows::new(store, requests.clone(), Pool::new(1).unwrap());
    let history = [model::Matcher::new("job", model::MatchOp::Equal, "trefoil/alerts").unwrap()];
    let count = async |matchers: &[model::Matcher], text: &str| {
        let predicates = vec![Predicate::Line(model::LineFilter {
            negated: false,
            any: vec![model::Needle::text(text.as_bytes())],
        })];
        let selection = Selection { matchers: matchers.to_vec(), predicates, row_limit: None, ..selection() };
        let runs: Vec<Run> = visible.select(selection).try_collect().await.unwrap();
        runs.iter().map(|run| run.rows.len()).sum::<usize>()
    };
    let counts =
        async || [count(&history, "ada").await, count(&history, "[deleted]").await, count(&[], "ada").await];
    assert_eq!(counts().await, [1, 0, 2]);
    let id =
        requests.add(&tenant, &[(Signal::Span, r#"{ span.user = "7" }"#)], TimeRange::ALL).await.unwrap();
    assert_eq!(counts().await, [0, 1, 1]);
    requests.cancel(&tenant, &id, i64::MAX).await.unwrap();
    assert_eq!(counts().await, [1, 0, 2]);
}

#[test]
fn selectors_that_contradict_each_other_share_no_stream() {
    let matchers = |text| logql_syntax::parse_selector(text).unwrap();
    for (one, other, may_share) in [
        (r#"{app="a"}"#, r#"{app="b"}"#, false),
        (r#"{app=~"a|c", pod="1"}"#, r#"{app="b"}"#, false),
        (r#"{app=~".+"}"#, r#"{app="b"}"#, true),
        (r#"{app=~"a.*"}"#, r#"{app=~".*b"}"#, true),
        (r#"{app="a"}"#, r#"{pod="b"}"#, true),
    ] {
        assert_eq!(may_share_streams(&matchers(one), &matchers(other)), may_share, "{one} {other}");
        assert_eq!(may_share_streams(&matchers(other), &matchers(one)), may_share, "{other} {one}");
    }
}

#[tokio::test]
async fn a_dry_run_counts_the_lines_that_its_request_hides_and_says_when_it_is_cut() {
    use crate::deletes::preview::{DryRun, MatchingRows, READ_BYTES_MAX};
    let store = Arc::new(MemoryStore::new());
    let tenant = Tenant::single();
    push(&store, 0, "a", &[r#"{"app":"b"}"#, r#"{"user":"7"}"#, r#"{"user":"7","cut"#, "user=7", "other"])
        .await;
    push(&store, 0, "b", &[r#"{"app":"b"}"#, r#"{"user":7}"#]).await;
    let requests = Arc::new(DeleteRequests::new(
        Documents::in_memory(StateKind::DeleteRequests),
        Clock::manual(1_000_000),
    ));
    requests.refresh().await.unwrap();
    let visible = Arc::new(VisibleRows::new(store, requests.clone(), Pool::inline()));
    // The later queries also match lines of the first, and a line of the last passes two of its prefilters.
    let queries =
        [r#"{app=~".+"} | json | user="7""#, r#"{app=~".+"} |= "user""#, r#"{app=~".+"} | json | app="b""#];
    let queries = queries.map(|query| (Signal::Line, query));
    let store_of = |_: Signal| -> Arc<dyn Select> { visible.clone() };
    let count = async |read_bytes_max| {
        let budget = ByteBudget::unbounded("test");
        let pool = Pool::inline();
        let dry_run = DryRun { tenant: tenant.clone(), range: TimeRange::ALL, budget, pool, read_bytes_max };
        dry_run.count(&queries, &store_of).await.unwrap()
    };
    assert!(count(1).await[0].is_cut);
    let predicted = count(READ_BYTES_MAX).await;
    assert_eq!(
        predicted,
        [(3, 2), (1, 1), (1, 1)].map(|(rows, streams)| MatchingRows { rows, streams, is_cut: false })
    );
    let mut left = 7;
    for (query, predicted) in queries.into_iter().zip(predicted) {
        left -= predicted.rows;
        requests.add(&tenant, &[query], TimeRange::ALL).await.unwrap();
        assert_eq!(lines(&visible).await.len() as u64, left, "{query:?}");
    }
}

#[tokio::test]
async fn filters_and_projections_apply_to_all_streams_that_are_read_beside_a_rewritten_one() {
    let store = Arc::new(MemoryStore::new());
    let tenant = Tenant::single();
    let lines = [(1, r#"{"state":"wanted"}"#.to_owned()), (2, r#"{"state":"other"}"#.to_owned())];
    for stream in [OwnStream::AlertHistory, OwnStream::Audit] {
        stream.write(&*store, &tenant, &lines, 1).await.unwrap();
    }
    let documents = Documents::in_memory(StateKind::DeleteRequests);
    let requests = Arc::new(DeleteRequests::new(documents, Clock::manual(1_000_000)));
    requests.refresh().await.unwrap();
    requests.add(&tenant, &[(Signal::Span, "{}")], TimeRange::ALL).await.unwrap();
    let visible = VisibleRows::new(store, requests, Pool::inline());
    let wanted = Predicate::Line(model::LineFilter {
        negated: false,
        any: vec![model::Needle::text("wanted".as_bytes())],
    });
    for selector in [r#"{job=~"trefoil/.+"}"#, r#"{job=~".+"}"#] {
        for (predicates, count) in [(vec![wanted.clone()], 2), (vec![], 4)] {
            for body in [true, false] {
                let selection = Selection {
                    matchers: logql_syntax::parse_selector(selector).unwrap(),
                    predicates: predicates.clone(),
                    projection: Projection { body, ..Projection::ALL },
                    row_limit: None,
                    ..selection()
                };
                let runs: Vec<Run> = visible.select(selection).try_collect().await.unwrap();
                let have_bodies = runs.iter().flat_map(|run| run.rows.rows()).map(|row| !row.body.is_empty());
                assert_eq!(Vec::from_iter(have_bodies), vec![body; count], "{selector}");
            }
        }
    }
}

#[test]
fn a_deletion_concerns_only_selections_that_share_times_and_streams_with_it() {
    use crate::deletes::condition::RowDeletion;
    let deletion =
        RowDeletion::new(Signal::Line, &Tenant::single(), r#"{app="a"}"#, TimeRange::new(10, 20)).unwrap();
    for (app, start_ns, end_ns, expected) in [
        ("a", 0, 10, false),
        ("a", 0, 11, true),
        ("a", 19, 30, true),
        ("a", 20, 30, false),
        ("b", 0, 30, false),
    ] {
        let matchers = vec![Matcher::new("app", MatchOp::Equal, app).unwrap()];
        let selection = Selection { matchers, range: TimeRange::new(start_ns, end_ns), ..selection() };
        assert_eq!(may_concern(&deletion, &selection), expected, "{app} {start_ns} {end_ns}");
    }
}
